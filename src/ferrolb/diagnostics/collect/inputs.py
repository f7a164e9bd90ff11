"""Reads files, standard input and Kustomize's output, each up to a size limit."""

from __future__ import annotations

import json
import os
import shutil
import stat
import subprocess
import tempfile
from typing import IO, TYPE_CHECKING, Final

from ferrolb.diagnostics.collect.source import CollectError

if TYPE_CHECKING:
    from pathlib import Path

MAX_INPUT_BYTES: Final = 32 << 20
"""The size limit for input files.

10,000 Services are about 12 MB of YAML, and parsing a megabyte takes about a second.
"""

MAX_SAVED_JSON_BYTES: Final = 512 << 20
"""The size limit for a saved cluster in JSON.

A saved cluster with 10,000 Services and their Pods has about 200 MB; JSON is parsed faster.
"""

_PIECE_BYTES: Final = 1 << 16

_MAX_ERROR_BYTES: Final = 2048
"""How many bytes from the end of Kustomize's error output are shown to the user."""

_BUILDERS: Final = {"kubectl": "kustomize", "kustomize": "build"}
"""The commands that can build a kustomization; kubectl first, as it will apply the result."""


def read_stream(stream: IO[bytes], name: str, *, limit: int = MAX_INPUT_BYTES) -> bytes:
    """Read a stream to its end; raise `CollectError` as soon as it exceeds `limit` bytes."""
    pieces, size = [], 0
    while piece := stream.read(_PIECE_BYTES):
        pieces.append(piece)
        size += len(piece)
        if size > limit:
            raise too_large(name, limit)
    return b"".join(pieces)


def read_file(path: Path, *, json_limit: int = MAX_INPUT_BYTES) -> bytes:
    """Return a file's content; `json_limit` is for a regular file that begins like JSON.

    Raises:
        CollectError: it cannot be read, or is too large.
    """
    try:
        with path.open("rb") as file:
            info = os.fstat(file.fileno())
            limit = MAX_INPUT_BYTES
            if stat.S_ISREG(info.st_mode) and _is_like_json(file.peek()):
                limit = json_limit
            if info.st_size > limit:
                raise too_large(str(path), limit, json_limit=json_limit)
            return read_stream(file, str(path), limit=limit)
    except OSError as error:
        raise CollectError("badFile", f"{path} cannot be read: {error.strerror}.") from error
    except MemoryError:
        raise CollectError("badFile", f"{path} does not fit into the memory.") from None


def build_kustomization(folder: Path) -> bytes:
    """Return what `kubectl kustomize` prints; raise `CollectError` with its message if it fails."""
    found = ((path, word) for name, word in _BUILDERS.items() if (path := shutil.which(name)))
    builder = next(found, None)
    if builder is None:
        text = f"{folder} is a kustomization, and neither kubectl nor kustomize is on the PATH."
        raise CollectError("badFile", text)
    try:
        with (
            tempfile.TemporaryFile() as errors,
            subprocess.Popen(  # noqa: S603 - an absolute path cannot be taken for an option or URL
                [*builder, folder.absolute()],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=errors,
            ) as process,
        ):
            # if this raises, the pipe is closed, which ends the program
            output = read_stream(process.stdout, str(folder)) if process.stdout else b""
            if process.wait() == 0:
                return output
            errors.seek(max(0, errors.seek(0, os.SEEK_END) - _MAX_ERROR_BYTES))
            lines = errors.read().decode(errors="replace").splitlines()
    except OSError as error:
        raise CollectError("badFile", f"{builder[0]} cannot be run: {error.strerror}.") from error
    why = " ".join(line.strip() for line in lines if not line.startswith("#"))  # not its warnings
    why = why.removeprefix("error: ").removeprefix("Error: ") or f"status {process.returncode}"
    raise CollectError("badFile", f"Kustomize cannot build {folder}: {why}.")


def too_large(name: str, limit: int, *, json_limit: int = 0) -> CollectError:
    """Return the error for input beyond a limit."""
    other = f"; a JSON file may have {json_limit >> 20} MiB" if json_limit > limit else ""
    return CollectError("badFile", f"{name} is larger than the limit of {limit >> 20} MiB{other}.")


def _is_like_json(start: bytes) -> bool:
    return start.decode(json.detect_encoding(start), errors="ignore").lstrip().startswith("{")
