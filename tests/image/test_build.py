"""Building the container image: twice the same, and what is said when it cannot be built."""

import importlib
import shutil
import subprocess
import sys
from collections.abc import Sequence
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path
from threading import Thread
from typing import Final

import pytest
from tests.image.conftest import BUILDER, NAMES, REPOSITORY, BuiltImage

CACHE: Final = REPOSITORY / "build" / "image"
WITH_DISK: Final = 'mount -t tmpfs -o size="$0" small "$1"; shift; exec "$@"'


def refused(tmp_path: Path, *, disk: str, options: Sequence[str] = ()) -> str:
    """Build with so much room for downloads, and none there yet; return what is said."""
    private = ["unshare", "--map-root-user", "--mount", *options]
    done = subprocess.run(
        [*private, "sh", "-c", WITH_DISK, disk, CACHE, *BUILDER, f"--out={tmp_path}/a"],
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 1
    assert list(tmp_path.iterdir()) == []
    return done.stderr


def test_second_build_writes_the_same_bytes(image: BuiltImage, tmp_path: Path):
    """Also for another user, with the repository's environment in another place.

    Its clone has other modes: nothing is executable, and only the owner may read.
    """
    clone = tmp_path / "clone"
    for folder in ("charts", "deploy", "requirements", "scripts", "src"):
        shutil.copytree(
            REPOSITORY / folder, clone / folder, symlinks=True, copy_function=shutil.copyfile
        )
    subprocess.run(["chmod", "-R", "go=", clone], check=True)
    (clone / "build").symlink_to(CACHE.parent)
    (tmp_path / "elsewhere").symlink_to(sys.prefix)
    python = tmp_path / "elsewhere" / "bin" / "python"
    script = clone / "scripts" / "image.py"
    again = tmp_path / "again.tar"
    command = [python, script, f"--out={again}", *(f"--name={name}" for name in NAMES)]
    subprocess.run(command, check=True, cwd=tmp_path, umask=0o077)
    assert again.read_bytes() == image.archive.read_bytes()


def test_build_without_a_network_says_so(image: BuiltImage, tmp_path: Path):
    said = refused(tmp_path, disk="600m", options=["--net"])
    assert said.startswith("error: apt-get failed: Temporary failure resolving")
    assert said.count("\n") == 1


def test_a_python_with_another_checksum_is_refused(monkeypatch, tmp_path: Path):
    monkeypatch.syspath_prepend(REPOSITORY / "scripts")
    conda = importlib.import_module("image_conda")
    subdir, version, build, _ = (REPOSITORY / "requirements/python.txt").read_text().split()[:4]
    (tmp_path / subdir).mkdir()
    handler = partial(SimpleHTTPRequestHandler, directory=tmp_path)
    with HTTPServer(("127.0.0.1", 0), handler) as mirror:
        monkeypatch.setenv("CONDA_FORGE_MIRROR", f"http://me:secret@127.0.0.1:{mirror.server_port}")
        Thread(target=mirror.serve_forever, daemon=True).start()
        with pytest.raises(conda.ImageError, match=r"404.*CONDA_FORGE_MIRROR=URL") as missing:
            conda.fetch_python("amd64", tmp_path / "python", cache=tmp_path)
        (tmp_path / subdir / f"python-{version}-{build}.conda").write_text("other")
        with pytest.raises(conda.ImageError, match="does not have the checksum"):
            conda.fetch_python("amd64", tmp_path / "python", cache=tmp_path)
        mirror.shutdown()
    assert "secret" not in str(missing.value)
    assert not (tmp_path / "python").exists()


def test_build_on_a_full_disk_says_so(image: BuiltImage, tmp_path: Path):
    said = refused(tmp_path, disk="50m")
    assert said == f"error: {CACHE}: building takes 500 MB of disk, 52 MB are free\n"
