"""The format of `ferrolb gather`'s archive, and its reading within limits.

It is a ZIP file with the index, one file for each kind with an object on each line, and the logs.
It is never unpacked; one that somebody has unpacked is read in the same way.
"""

from __future__ import annotations

import io
import zipfile
import zlib
from contextlib import contextmanager
from datetime import datetime
from functools import partial
from typing import IO, TYPE_CHECKING, Final, override

import msgspec

from ferrolb.diagnostics.collect.source import CollectError
from ferrolb.diagnostics.report import name_some

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

FORMAT: Final = 1
STEM: Final = "ferrolb-gather"
INDEX: Final = f"{STEM}.json"

MAX_LOG_BYTES: Final = 64 << 20
"""The size limit for one container's log. Kubelets rotate at 10 MiB, OpenShift's at 50."""

_MAX_LINE_BYTES: Final = 8 << 20
"""The size limit for one line of an archived file.

The API server stores objects of up to 1.5 MiB; as JSON they can be several times larger.
"""

_MAX_DIRECTORY_BYTES: Final = 16 << 20
"""The size limit for the ZIP central directory: enough for the logs of 50,000 nodes."""

_DAMAGE: Final = (OSError, EOFError, ValueError, RuntimeError, zipfile.BadZipFile, zlib.error)

_AGAIN: Final = "copy it again, or repeat ferrolb gather"


class Listed(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, rename="camel"):
    """The outcome of one list request of `gather`, to tell an empty list from a refused one."""

    group: str = ""
    kind: str
    namespace: str = ""
    failure: str = ""
    is_undefined: bool = False


class Index(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """The table of contents of an archive: its files, and what could not be gathered."""

    format: int = FORMAT
    ferrolb: str
    time: datetime
    """The API server's time when the last objects, the Leases, were gathered."""
    lists: list[Listed]
    objects: list[str]
    logs: list[str]
    missing_logs: list[str]
    last_errors: dict[str, str] = {}
    """By Pod name, the last error in its log when the archive was written."""


class _Format(msgspec.Struct):
    format: int


class DamageError(Exception):
    """One file of an archive cannot be read; the others may be intact."""


def find_archive(root: Path) -> Archive | None:
    """Return the archive that `root` is, or has somewhere below it.

    Raises:
        CollectError: there are several, or its index cannot be read.
    """
    try:
        if root.is_dir():
            found = sorted(root.rglob(f"{STEM}*.zip")) or [
                path.parent for path in root.rglob(INDEX)
            ]
        elif root.is_file():
            with root.open("rb") as file:
                found = [root] if file.read(4) == b"PK\3\4" or root.suffix == ".zip" else []
        else:
            found = []
    except OSError as error:
        raise CollectError("badFile", f"{root} cannot be read: {error.strerror}.") from error
    if found[1:]:
        names = name_some([str(path) for path in found])
        raise CollectError("badFile", f"{root} has several archives; name one: {names}.")
    return Archive(found[0]) if found else None


class Archive:
    """An archive of `ferrolb gather`: a ZIP file, or the folder that it was unpacked to."""

    def __init__(self, path: Path) -> None:
        """Read the index; raise `CollectError` if that fails."""
        self.path: Final = path
        try:
            with self.opened() as files:
                data = b"".join(files.lines(INDEX, limit=_MAX_LINE_BYTES))
            if msgspec.json.decode(data, type=_Format).format != FORMAT:
                text = f"{path} was written by a newer FerroLB: update this command."
                raise CollectError("badFile", text)
            self.index: Final = msgspec.json.decode(data, type=Index)
        except DamageError as error:
            raise CollectError("badFile", f"{error}.") from error
        except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
            raise CollectError("badFile", f"{INDEX} in {path} is damaged: {_AGAIN}.") from error
        if self.index.time.tzinfo is None:
            raise CollectError("badFile", f"{INDEX} in {path} has a time without a zone.")

    @contextmanager
    def opened(self) -> Iterator[Members]:
        """Open the archive; raise `CollectError` if it is damaged or not from `ferrolb gather`."""
        if self.path.is_dir():
            yield Members(self.path, None)
            return
        try:
            file = _ShortReads(self.path)
        except OSError as error:
            text = f"{self.path} cannot be read: {error.strerror}."
            raise CollectError("badFile", text) from error
        with file:
            try:
                packed = zipfile.ZipFile(file)
            except _DAMAGE as error:
                text = f"{self.path} is incomplete or damaged: {_AGAIN}."
                raise CollectError("badFile", text) from error
            if INDEX not in packed.NameToInfo:
                text = f"{self.path} was not written by ferrolb gather: unpack it first."
                raise CollectError("badFile", text)
            yield Members(self.path, packed)


class Members:
    """Reads the files inside an open archive of `ferrolb gather`, line by line."""

    def __init__(self, path: Path, packed: zipfile.ZipFile | None) -> None:
        self._path = path
        self._packed = packed

    def lines(self, name: str, *, limit: int) -> Iterator[bytes]:
        """Yield the lines of one file; raise `DamageError`, also after `limit` bytes."""
        where = f"{name} in {self._path}"
        size = 0
        try:
            with self._open(name) as file:
                for line in iter(partial(file.readline, _MAX_LINE_BYTES), b""):
                    size += len(line)
                    if size > limit or len(line) >= _MAX_LINE_BYTES:
                        raise DamageError(f"{where} is larger than this command can read")
                    yield line
        except (KeyError, FileNotFoundError) as error:
            raise DamageError(f"{where} is missing: {_AGAIN}") from error
        except _DAMAGE as error:
            raise DamageError(f"{where} is damaged: {_AGAIN}") from error

    def _open(self, name: str) -> IO[bytes]:
        if self._packed is None:
            path = (self._path / name).resolve()
            if not (path.is_relative_to(self._path.resolve()) and path.is_file()):
                raise KeyError(name)
            return path.open("rb")
        info = self._packed.getinfo(name)
        if info.compress_type not in {zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED}:
            raise ValueError("zipfile expands other methods without a limit")
        return self._packed.open(info)


class _ShortReads(io.FileIO):
    """A file that refuses very large reads, which a damaged ZIP header could cause."""

    @override
    def read(self, size: int | None = -1, /) -> bytes:
        if size and size > _MAX_DIRECTORY_BYTES:
            raise ValueError("the list of files is too long")
        return super().read(-1 if size is None else size)
