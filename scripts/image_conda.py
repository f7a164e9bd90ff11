"""The image's Python: conda-forge's optimised build, pinned in requirements/python.txt.

    image_conda.py lock           pins the newest patch release
    image_conda.py unpack FOLDER  installs it for this machine, on the system's shared libraries

The Containerfile runs this with Debian's Python.
"""

import asyncio
import hashlib
import os
import platform
import re
import sys
import tempfile
from pathlib import Path
from typing import Final, NamedTuple

from image_tools import ImageError
from rattler import Channel, Gateway
from rattler.networking import Client
from rattler.package_streaming import download_to_path, extract

MACHINES: Final = {"x86_64": "amd64", "aarch64": "arm64"}

_WANTED: Final = "python 3.15.* *_cp315"
"""The build's name excludes the free-threaded and the debug build."""

_SUBDIRS: Final = {"amd64": "linux-64", "arm64": "linux-aarch64"}
_PINS: Final = Path(__file__).resolve().parent.parent / "requirements" / "python.txt"
_MIRROR: Final = "CONDA_FORGE_MIRROR"
_PATIENCE_S: Final = 600


class Pin(NamedTuple):
    """One package of conda-forge's Python; a line of the file."""

    subdir: str
    version: str
    build: str
    sha256: str


def fetch_python(architecture: str, folder: Path, *, cache: Path) -> Pin:
    """Unpack the pinned package into `folder`. Its archive is kept in `cache`.

    Raises:
        ImageError: It cannot be downloaded, or has another checksum.
    """
    pins = (Pin(*line.split()) for line in _PINS.read_text(encoding="utf-8").splitlines())
    [pin] = (one for one in pins if one.subdir == _SUBDIRS[architecture])
    archive = cache / "python.conda"
    if not _has_checksum(archive, pin):
        name = f"{pin.subdir}/python-{pin.version}-{pin.build}.conda"
        _download(name, archive)
        if not _has_checksum(archive, pin):
            raise ImageError(f"{name} does not have the checksum in {_PINS.name}")
    extract(archive, folder)
    return pin


def _has_checksum(archive: Path, pin: Pin) -> bool:
    return archive.exists() and hashlib.sha256(archive.read_bytes()).hexdigest() == pin.sha256


def _channel() -> Channel:
    return Channel(os.environ.get(_MIRROR) or "conda-forge")


def _download(name: str, target: Path) -> None:
    download = download_to_path(Client(), _channel().base_url + name, target)
    try:
        asyncio.run(asyncio.wait_for(download, _PATIENCE_S))
    except (RuntimeError, TimeoutError) as error:
        reason = re.sub(r"//[^/]*@", "//", str(error)) or f"no end after {_PATIENCE_S} s"
        raise ImageError(
            f"cannot download Python: {reason}; {_MIRROR}=URL names a mirror of conda-forge"
        ) from error


async def _newest(cache: Path) -> list[Pin]:
    gateway, pins = Gateway(cache_dir=cache), []
    for subdir in _SUBDIRS.values():
        [records] = await gateway.query([_channel()], [subdir], [_WANTED], recursive=False)
        newest = max(records)
        pins.append(Pin(subdir, str(newest.version), str(newest.build), newest.sha256.hex()))
    return pins


def main(arguments: list[str]) -> None:
    """Run one of the two commands."""
    with tempfile.TemporaryDirectory() as cache:
        match arguments:
            case ["lock"]:
                lines = [" ".join(pin) + "\n" for pin in asyncio.run(_newest(Path(cache)))]
                _PINS.write_text("".join(lines), encoding="utf-8")
            case ["unpack", folder]:
                fetch_python(MACHINES[platform.machine()], Path(folder), cache=Path(cache))
            case _:
                sys.exit(__doc__)


if __name__ == "__main__":
    try:
        main(sys.argv[1:])
    except ImageError as error:
        sys.exit(f"error: {error}")
