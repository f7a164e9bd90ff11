"""Debian's packages as a part of an image: unpacked without being installed."""

from collections.abc import Iterable
from pathlib import Path
from typing import Final

from image_tools import run

PACKAGES: Final = (
    *("base-files", "dash"),
    *("libc6", "libexpat1", "libffi8", "libmpdec4", "libssl3t64", "libuuid1", "libzstd1", "zlib1g"),
    *("libgcc-s1", "libstdc++6", "gcc-14-base"),  # the last has the licence of the others
)
"""A shell, and the shared libraries of Python and the wheels."""

STRIP_PACKAGES: Final = ("elfutils", "libelf1t64", "libdw1t64", "libbz2-1.0", "liblzma5")
"""What `eu-strip` needs besides. It reads the binaries of any architecture."""

_MERGED: Final = ("bin", "lib", "lib64", "sbin")
"""Folders that are links into /usr, as on every Debian since 12."""

_EMPTY: Final = ("dev", "proc", "run", "sys", "tmp")
"""Where a container gets something mounted: it cannot make them on a read-only root."""

_TAKEN: Final = {
    "base-files": (
        *("./etc/debian_version", "./etc/os-release", "./usr/lib/os-release"),
        *("./usr/share/common-licenses", "./usr/share/doc/base-files/copyright"),
    )
}
"""What is taken of a package, where that is not all of it."""

_LEFT_OUT: Final = (
    *("./usr/share/man", "./usr/share/lintian", "./usr/share/menu", "./usr/share/binfmts"),
    *("./usr/share/applications", "./usr/share/pixmaps", "./usr/share/debianutils"),
    *("./usr/share/gcc", "./usr/share/gdb"),
    *("./usr/share/doc/*/[!c]*", "./usr/share/doc/*/changelog*"),
    *("./usr/lib/*/gconv", "./usr/lib/*/audit", "./lib/*/gconv", "./lib/*/audit"),
)


def unpack(packages: Iterable[Path], root: Path) -> None:
    """Unpack packages below `root`, without manuals, and list them there as scanners expect it."""
    for name in _MERGED:
        (root / "usr" / name).mkdir(parents=True)
        (root / name).symlink_to(f"usr/{name}")
    for name in _EMPTY:
        (root / name).mkdir()
    (root / "tmp").chmod(0o1777)
    listed = root / "var/lib/dpkg/status.d"
    listed.mkdir(parents=True)
    left_out = [f"--exclude={pattern}" for pattern in _LEFT_OUT]
    tar = ("tar", "--extract", "--keep-directory-symlink", "--no-same-owner", *left_out)
    for package in packages:
        name = package.name.partition("_")[0]
        files = run("dpkg-deb", "--fsys-tarfile", package)
        run(*tar, *_TAKEN.get(name, ()), folder=root, given=files)
        (listed / name).write_bytes(run("dpkg-deb", "--field", package))
        # Scanners list a binary that no package claims once more, as unpatched upstream software.
        (listed / f"{name}.md5sums").write_bytes(run("dpkg-deb", "--info", package, "md5sums"))
