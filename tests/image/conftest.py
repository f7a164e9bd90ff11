"""The image as `make image` builds it, unpacked and started without a container tool."""

import fcntl
import json
import os
import subprocess
import sys
import tarfile
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import pytest

REPOSITORY: Final = Path(__file__).parents[2]
BUILDER: Final = (sys.executable, str(REPOSITORY / "scripts" / "image.py"))
NAMES: Final = ("localhost/ferrolb:test", "quay.io/metallb/speaker:test=/speaker")

IN_CONTAINER: Final = """
set -e
root=$0 volume=$1 user=$2
shift 2
mount --bind "$root" "$root"
mount --rbind /dev "$root/dev"
mount --bind "$volume" "$root/run"
mount -o remount,ro,bind "$root"
exec chroot $user "$root" "$@"
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class BuiltImage:
    """An archive, and the root file system that its layers make."""

    archive: Path
    root: Path

    def read(self, name: str) -> bytes:
        """Return a file of the archive."""
        with tarfile.open(self.archive) as tar:
            return tar.extractfile(name).read()

    def run(
        self, *command: str, volume: Path, uid: int = 65534
    ) -> subprocess.CompletedProcess[str]:
        """Run a command as `uid` on the root, where nothing but `volume` at /run can be written."""
        is_root = os.geteuid() == 0
        unshare = ["unshare", "--mount", *([] if is_root else ["--map-root-user"])]
        user = f"--userspec={uid}:{uid}" if is_root else ""
        return subprocess.run(
            [*unshare, "sh", "-c", IN_CONTAINER, self.root, volume, user, *command],
            capture_output=True,
            text=True,
            env={"PATH": os.environ["PATH"]},
            check=False,
        )


@pytest.fixture(scope="session")
def image(tmp_path_factory: pytest.TempPathFactory) -> BuiltImage:
    """One build for all tests, also where several processes run them."""
    shared = tmp_path_factory.getbasetemp()
    if "PYTEST_XDIST_WORKER" in os.environ:
        shared = shared.parent
    built = BuiltImage(archive=shared / "image.tar", root=shared / "image-root")
    with (shared / "image.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not built.root.exists():
            names = [f"--name={name}" for name in NAMES]
            subprocess.run([*BUILDER, f"--out={built.archive}", *names], check=True)
            _unpack(built)
    return built


def _unpack(image: BuiltImage) -> None:
    """Lay the layers over each other, as a container runtime does."""
    partial = image.root.with_name("image-unpacking")
    partial.mkdir()
    for layer in json.loads(image.read("manifest.json"))[0]["Layers"]:
        unpacking = ["tar", "--extract", "--gzip", "--keep-directory-symlink", "--same-permissions"]
        subprocess.run(unpacking, cwd=partial, input=image.read(layer), check=True)
    partial.rename(image.root)
