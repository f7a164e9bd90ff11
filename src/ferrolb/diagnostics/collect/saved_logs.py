"""The programs' logs from files: kubectl's output, a must-gather, or a node's /var/log/pods."""

from __future__ import annotations

import errno
import gzip
import io
import json
import re
import zlib
from functools import partial
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.collect.archive import MAX_LOG_BYTES, Archive, DamageError, find_archive
from ferrolb.diagnostics.collect.inputs import MAX_INPUT_BYTES, MAX_SAVED_JSON_BYTES
from ferrolb.diagnostics.collect.progress import Progress, each_reporting, unseen
from ferrolb.diagnostics.history import Log, Moves, find_moves

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

_MAX_LINE: Final = 1 << 20
"""Characters read at once: a file may have no line ends."""

_OURS: Final = re.compile("speaker|metallb|ferrolb|^controller", re.IGNORECASE)
_PREFIX: Final = re.compile(r"\[pod/([a-z0-9.-]{1,253})/")
_ROTATED: Final = re.compile(r"([._-]previous)?(\.log|\.txt|\.gz).*")
_IN_POD_FOLDER: Final = re.compile(r"(\d+|current|previous)(\.insecure)?\.log.*")


def read_saved_logs(root: Path, *, progress: Progress = unseen) -> tuple[list[Log], list[str]]:
    """Return the logs in a file or below a directory, and what could not be read.

    Raises:
        CollectError: it is an archive that cannot be opened.
    """
    if archive := find_archive(root):
        return _read_archived(archive, progress)
    logs: dict[str, Log] = {}
    unknown = []
    try:
        paths = sorted(filter(_may_be_log, root.rglob("*"))) if root.is_dir() else [root]
    except OSError as error:
        return [], [f"{root} cannot be read: {error.strerror}"]
    for path in each_reporting(paths, progress):
        own = _name_of(path)
        try:
            for line in _lines(path):
                name = found[1] if (found := _PREFIX.match(line)) else own
                if name not in logs:
                    logs[name] = Log(name)
                logs[name].add(line)
        except (OSError, EOFError, zlib.error) as error:
            unknown.append(f"{path} cannot be read: {getattr(error, 'strerror', None) or error}")
    ours = [log for log in logs.values() if log.entries or (log.first and _OURS.search(log.name))]
    ours = ours or [log for log in logs.values() if log.first]
    if not ours and not unknown:
        unknown.append(
            f"{root} has no log of a controller or speaker at --log-level=info "
            "(one JSON object per line, plain or gzipped)"
        )
    return ours, unknown


def read_saved_moves(root: Path) -> Moves:
    """Return the moves of addresses between nodes that saved logs record."""
    return find_moves(*read_saved_logs(root))


def _read_archived(archive: Archive, progress: Progress) -> tuple[list[Log], list[str]]:
    logs: dict[str, Log] = {}
    unknown = list(archive.index.missing_logs)
    room = MAX_SAVED_JSON_BYTES
    with archive.opened() as files:
        for name in each_reporting(archive.index.logs, progress):
            pod = name.removeprefix("logs/").removesuffix(".log").removesuffix(".previous")
            # rotation leaves a gap between the previous and the current log; show it
            has_gap = name.endswith(".previous.log") and not (pod in logs and logs[pod].has_start)
            log = logs[name if pod in logs else pod] = Log(f"{pod} (previous)" if has_gap else pod)
            try:
                for line in files.lines(name, limit=MAX_LOG_BYTES):
                    room -= len(line) * log.add(line.decode(errors="replace"))
            except DamageError as error:
                unknown.append(str(error))
            if room < 0:
                unknown.append(f"the logs after {name} are beyond the limit for all records")
                break
    return [log for log in logs.values() if log.first], unknown


def _may_be_log(path: Path) -> bool:
    return path.suffix.lower() not in {".yaml", ".yml"} and path.is_file()


def _name_of(path: Path) -> str:
    """Return one name for the current, previous and rotated files of a Pod."""
    if not _IN_POD_FOLDER.fullmatch(path.name):
        return _ROTATED.sub("", path.name)
    folders = path.absolute().parts[:-1]
    return next((folder for folder in reversed(folders) if "-" in folder), folders[-1])


def _lines(path: Path) -> Iterator[str]:
    with path.open("rb") as file:
        data = gzip.GzipFile(fileobj=file) if file.peek(2).startswith(b"\x1f\x8b") else file
        encoding = json.detect_encoding(data.peek(4)[:4])
        with io.TextIOWrapper(data, encoding, errors="replace") as text:
            length = 0
            for piece in iter(partial(text.readline, _MAX_LINE), ""):
                length = 0 if piece.endswith("\n") else length + len(piece)
                if length > MAX_INPUT_BYTES:
                    raise OSError(errno.EFBIG, f"a line is longer than {MAX_INPUT_BYTES >> 20} MiB")
                yield piece
