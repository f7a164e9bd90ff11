"""Standard output and standard error that never block the program.

Another program reads the pipe behind them. While the container runtime restarts, a write may block
for minutes or fail, and so it may when the disk is full. So all output goes to a thread, which
alone may wait. The pipe is not made non-blocking: O_NONBLOCK would affect every process that shares
it, the user's shell included.
"""

from __future__ import annotations

import atexit
import io
import os
import select
import sys
import threading
from collections import deque
from contextlib import suppress
from time import monotonic
from typing import TYPE_CHECKING, Final, override

if TYPE_CHECKING:
    from collections.abc import Callable

    from _typeshed import ReadableBuffer

MAX_WAITING_BYTES: Final = 256 * 1024
"""Most output queued for the writer thread, about a thousand lines; the oldest are dropped
first. The thread may hold as much again."""

LAST_LINES_S: Final = 0.15
"""Seconds that an exiting program waits for its queued stdout and stderr to be written.

It is short because the whole shutdown must fit into two seconds.
"""


class PatientOutput(io.RawIOBase):
    """Accepts lines for a file descriptor without blocking or raising; it may drop them."""

    def __init__(self, descriptor: int, *, tell_gap: Callable[[int], str]) -> None:
        """Create a non-blocking writer for a file descriptor.

        `tell_gap` takes a number of dropped lines, and returns the notice to print in their place.
        """
        self.name = descriptor
        self._tell_gap = tell_gap
        # reentrant: what is printed while garbage is collected may come amid another line
        self._changed = threading.Condition(threading.RLock())
        self._waiting: deque[bytes] = deque()
        self._waiting_bytes = 0
        self._begun = b""  # a line whose end is still to come
        self._missing = 0  # lines dropped and not reported yet
        self._has_thread = False
        self._is_idle = True
        self._is_cut = False  # only the beginning of a line was written last
        self.dropped = 0
        """The total number of output lines that were dropped instead of written."""
        self.is_over = False
        """Further writes are discarded. At interpreter shutdown the writer thread stops,
        possibly while it holds the lock."""

    @override
    def writable(self) -> bool:
        return True

    @override
    def fileno(self) -> int:
        return self.name

    @override
    def isatty(self) -> bool:
        return os.isatty(self.name)

    @override
    def write(self, data: ReadableBuffer, /) -> int:
        """Queue complete lines for the writer thread, and buffer an incomplete one."""
        text = bytes(data)
        if self.is_over:
            return len(text)
        with self._changed:
            lines, newline, self._begun = (self._begun + text).rpartition(b"\n")
            if newline:
                self._put(lines + newline)
            elif len(self._begun) > MAX_WAITING_BYTES:
                self._put_begun()
        return len(text)

    def finish(self, *, until: float) -> bool:
        """Wait until all queued output is written or dropped; False if the deadline is first."""
        with self._changed:
            if self._begun:
                self._put_begun()
            return self._changed.wait_for(
                lambda: self._is_idle and not self._waiting, max(until - monotonic(), 0)
            )

    def _put_begun(self) -> None:
        begun, self._begun = self._begun, b""
        self._put(begun)

    def _put(self, lines: bytes) -> None:
        size = len(lines)
        self._waiting.append(lines)
        self._waiting_bytes += size
        while self._waiting_bytes > MAX_WAITING_BYTES:
            oldest = self._waiting.popleft()
            self._waiting_bytes -= len(oldest)
            self._drop(oldest)
        if not self._has_thread:
            self._has_thread = True
            try:
                threading.Thread(target=self._work, name="output", daemon=True).start()
            except RuntimeError:  # the thread limit may be reached; the next line tries again
                self._has_thread = False
        self._changed.notify_all()

    def _drop(self, lines: bytes) -> None:
        count = lines.count(b"\n") or 1
        self._missing += count
        self.dropped += count

    def _work(self) -> None:
        while True:
            lines, missing = self._take()
            if missing:
                gap = self._tell_gap(missing).encode()
                if self._write_out(b"\n" + gap if self._is_cut else gap):
                    with self._changed:
                        self._missing += missing
                        self._drop(lines)
                    continue
            rest = self._write_out(lines)
            if rest:
                with self._changed:
                    self._drop(rest)

    def _take(self) -> tuple[bytes, int]:
        """Wait for queued output lines; return them, and how many were dropped before them."""
        with self._changed:
            self._is_idle = True
            self._changed.notify_all()
            self._changed.wait_for(lambda: self._waiting)
            self._is_idle = False
            lines = b"".join(self._waiting)
            self._waiting.clear()
            self._waiting_bytes = 0
            missing, self._missing = self._missing, 0
        return lines, missing

    def _write_out(self, lines: bytes) -> bytes:
        """Write to the file descriptor, blocking if needed; return the bytes left by an error."""
        while lines:
            try:
                count = os.write(self.name, lines)
            except BlockingIOError:  # another process made the shared pipe non-blocking
                select.select((), (self.name,), ())
            except OSError:
                break
            else:
                self._is_cut = lines[count - 1 : count] != b"\n"
                lines = lines[count:]
        return lines


_outputs: Final[list[PatientOutput]] = []
"""The wrappers that `be_patient` has installed for standard output and standard error."""


def be_patient(*, tell_gap: Callable[[int], str]) -> None:
    """Make writes to `sys.stdout` and `sys.stderr` non-blocking; a second call does nothing.

    A stream that has already been replaced, for example by a test, is left alone.
    """
    if sys.stdout is sys.__stdout__:
        sys.stdout = _open_patient_output(sys.stdout, tell_gap)
    if sys.stderr is sys.__stderr__:
        sys.stderr = _open_patient_output(
            sys.stderr, lambda count: f"({count} lines are missing here)\n"
        )


def finish_output() -> None:
    """Wait briefly for queued output, then discard further writes; call before `os._exit`."""
    until = monotonic() + LAST_LINES_S
    for output in _outputs:
        output.finish(until=until)
        output.is_over = True


def lines_dropped() -> int:
    """Return how many printed lines this process has dropped."""
    return sum(output.dropped for output in _outputs)


def _open_patient_output(
    stream: io.TextIOBase | None, tell_gap: Callable[[int], str]
) -> io.TextIOWrapper:
    if stream is None:  # closed from the start: take the number, lest a socket gets it
        descriptor = os.open(os.devnull, os.O_WRONLY)
    else:
        descriptor = stream.fileno()
        with suppress(OSError):
            stream.flush()
    if not _outputs:
        atexit.register(finish_output)
    output = PatientOutput(descriptor, tell_gap=tell_gap)
    _outputs.append(output)
    return io.TextIOWrapper(output, "utf-8", errors="backslashreplace", write_through=True)
