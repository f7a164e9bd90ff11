"""A folder as a layer: a compressed tar archive that does not depend on the user or the time."""

from __future__ import annotations

import gzip
import hashlib
import io
import stat
import tarfile
from dataclasses import dataclass
from typing import TYPE_CHECKING, override

if TYPE_CHECKING:
    from pathlib import Path

    from _typeshed import ReadableBuffer


@dataclass(frozen=True, slots=True, kw_only=True)
class Layer:
    """A layer, compressed, as images share it."""

    data: bytes
    diff_id: str
    """The digest of the archive before its compression, by which a configuration names it."""


def pack_layer(folder: Path, *, compression: int = 6) -> Layer:
    """Pack what is below `folder`, owned by root.

    `compression` is gzip's: 9 takes five times as long as 6, for one per cent.
    """
    packed = io.BytesIO()
    with _HashingGzip(packed, compression) as raw:
        with tarfile.open(fileobj=raw, mode="w", format=tarfile.GNU_FORMAT) as tar:
            for entry in sorted(folder.iterdir()):
                tar.add(entry, arcname=entry.name, filter=_anonymous)
        digest = raw.digest.hexdigest()
    return Layer(data=packed.getvalue(), diff_id=f"sha256:{digest}")


def normalize_modes(folder: Path) -> None:
    """Give `folder` and everything below it the modes that they would have in a layer."""
    for path in (folder, *folder.rglob("*")):
        if not path.is_symlink():
            path.chmod(_plain_mode(path.stat().st_mode, is_folder=path.is_dir()))


class _HashingGzip(gzip.GzipFile):
    """Knows the digest of what it was given to compress."""

    def __init__(self, sink: io.BytesIO, level: int) -> None:
        super().__init__(fileobj=sink, mode="wb", compresslevel=level, mtime=0)
        self.digest = hashlib.sha256()

    @override
    def write(self, data: ReadableBuffer) -> int:
        self.digest.update(data)
        return super().write(data)


def _anonymous(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    """Leave out owner, time and what the umask did; a sticky folder stays one for all users."""
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    entry.mtime = 0
    entry.mode = _plain_mode(entry.mode, is_folder=entry.isdir())
    return entry


def _plain_mode(mode: int, *, is_folder: bool) -> int:
    if is_folder and mode & stat.S_ISVTX:
        return 0o1777
    return 0o755 if is_folder or mode & stat.S_IXUSR else 0o644
