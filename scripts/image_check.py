"""Checks that an image's programs can start, before the image is written."""

import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from elftools.elf.elffile import ELFFile
from image_tools import ImageError, run

_IMPORT_ALL: Final = """
import importlib, pkgutil, ferrolb
for module in pkgutil.walk_packages(ferrolb.__path__, "ferrolb."):
    importlib.import_module(module.name)
"""
"""A program loads much of its code only after it has read its flags."""

_STARTS: Final = {
    "controller": ("/controller", "--help"),
    "speaker": ("/speaker", "--help"),
    "vip": ("/usr/local/bin/ferrolb", "vip", "--help"),
    "bgp": ("/usr/local/bin/ferrolb", "bgp", "--help"),
    "gather": ("/usr/bin/gather", "--help"),
    "cp-tool": ("/cp-tool", "/frr-metrics", "/tmp"),  # noqa: S108 - in a copy of the image
    "sleep": ("/usr/bin/sleep", "0"),
    "python3": ("/usr/bin/python3", "-I", "-c", _IMPORT_ALL),
}

_ENVIRONMENT: Final = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}

_CHROOTS: Final = (
    ("chroot", "--userspec=65534:65534"),
    ("unshare", "--map-root-user", "chroot"),
)
"""Ways into a root: as the controller's user, which needs root, or in a user namespace."""


def merge_layers(layers: list[Path], root: Path) -> None:
    """Lay folders over each other in `root`, as a container runtime does."""
    for layer in layers:
        shutil.copytree(layer, root, symlinks=True, dirs_exist_ok=True)


def check_libraries(root: Path) -> None:
    """Raise `ImageError` if a binary below `root`, of any architecture, lacks a shared library."""
    for binary in sorted(filter(_is_elf, root.rglob("*"))):
        if missing := ", ".join(_missing_libraries(binary, root)):
            raise ImageError(f"the image lacks {missing}, needed by /{binary.relative_to(root)}")


def start_programs(root: Path) -> bool:
    """Start each program inside `root`. Return False if this process may not enter a root.

    Raises:
        ImageError: A program fails.
    """
    chroot = next(filter(_is_allowed, _CHROOTS), None)
    if chroot is None:
        return False
    for name, command in _STARTS.items():
        try:
            run(*chroot, root, *command, environment=_ENVIRONMENT)
        except ImageError as error:
            raise ImageError(f"{name} does not start in the image: {error}") from error
    return True


def _is_allowed(chroot: tuple[str, ...]) -> bool:
    try:
        run(*chroot, "/", "true", environment=_ENVIRONMENT)
    except ImageError:
        return False
    return True


def _is_elf(path: Path) -> bool:
    if path.is_symlink() or not path.is_file():
        return False
    with path.open("rb") as file:
        return file.read(4) == b"\x7fELF"


def _missing_libraries(binary: Path, root: Path) -> Iterator[str]:
    with binary.open("rb") as file:
        elf = ELFFile(file)
        loaders = [segment.get_interp_name() for segment in elf.iter_segments("PT_INTERP")]
        tags = [tag for section in elf.iter_sections("SHT_DYNAMIC") for tag in section.iter_tags()]
    for loader in loaders:
        if not _is_inside(root / loader.lstrip("/"), root):
            yield loader
    folders = [root / "usr/lib", *root.glob("usr/lib/*-linux-gnu")]
    for tag in tags:
        # A wheel may bring libraries of its own, and name their folder relative to the binary.
        if search_path := getattr(tag, "runpath", "") or getattr(tag, "rpath", ""):
            folders += map(Path, search_path.replace("$ORIGIN", str(binary.parent)).split(":"))
    for name in (tag.needed for tag in tags if tag["d_tag"] == "DT_NEEDED"):
        if not any(_is_inside(folder / name, root) for folder in folders):
            yield name


def _is_inside(path: Path, root: Path) -> bool:
    """Return whether a file exists, and is no link to one of this machine."""
    return path.exists() and path.resolve().is_relative_to(root.resolve())
