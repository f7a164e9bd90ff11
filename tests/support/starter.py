"""Starts `ferrolb` programs without waiting for their imports.

These take a second of a core each time, and the tests start hundreds of programs. What is started
here is forked from one process that has loaded everything (`tests.fakes.forking_programs`), and is
otherwise as if it had been started by its command. Tests of the command itself, of rights, limits
and networks start that.
"""

import atexit
import json
import os
import select
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Final

_LINE_BYTES: Final = 65_536


class Program:
    """A running program, with the methods of `subprocess.Popen` that tests use."""

    def __init__(self, starter: Starter, pid: int, arguments: Sequence[str]) -> None:
        self.pid = pid
        self.returncode: int | None = None
        self._starter = starter
        self._arguments = arguments

    def poll(self) -> int | None:
        return self._starter.status(self, within_s=0.0)

    def wait(self, timeout: float | None = None) -> int:
        status = self._starter.status(self, within_s=timeout)
        if status is None:
            raise subprocess.TimeoutExpired(["ferrolb", *self._arguments], timeout or 0.0)
        return status

    def send_signal(self, number: int) -> None:
        if self.poll() is None:
            os.kill(self.pid, number)

    def terminate(self) -> None:
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)


class Starter:
    """The process that forks, and what it has said."""

    def __init__(self, python: str = sys.executable) -> None:
        self._lock = threading.Lock()
        self._arguments: Sequence[str] = ()
        self._started: list[Program] = []
        self._running: dict[int, Program] = {}  # only these: a long run uses a pid twice
        self._rest = b""
        self._popen = subprocess.Popen(
            [python, "-m", "tests.fakes.forking_programs"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            cwd=Path(__file__).parents[2],
            bufsize=0,
        )
        atexit.register(self._popen.communicate)

    def start(
        self,
        arguments: Sequence[str],
        *,
        log: Path,
        env: Mapping[str, str],
        own_group: bool = False,
    ) -> Program:
        """Start `ferrolb ARGUMENTS`, which prints into `log`.

        A program that gets SIGSTOP needs `own_group`: if a process group with a stopped member is
        orphaned, the kernel sends SIGHUP to all members, which would include pytest.
        """
        log.touch()
        program = {
            "arguments": [*arguments],
            "log": str(log.resolve()),
            "env": dict(env),
            "own_group": own_group,
        }
        with self._lock:
            assert self._popen.stdin is not None
            self._arguments = arguments
            self._popen.stdin.write(json.dumps(program).encode() + b"\n")
            while not self._started:
                self._read(None)
            return self._started.pop()

    def status(self, program: Program, *, within_s: float | None) -> int | None:
        """Return how a program has ended; None if it has not within this time."""
        end = None if within_s is None else time.monotonic() + within_s
        with self._lock:
            while program.returncode is None:
                left_s = None if end is None else max(0.0, end - time.monotonic())
                if not self._read(left_s):
                    return None
            return program.returncode

    def _read(self, within_s: float | None) -> bool:
        """Take in what the process says within this time; False if it says nothing."""
        assert self._popen.stdout is not None
        if not select.select([self._popen.stdout], [], [], within_s)[0]:
            return False
        data = os.read(self._popen.stdout.fileno(), _LINE_BYTES)
        assert data, "the process that starts programs has ended"
        *lines, self._rest = (self._rest + data).split(b"\n")
        for line in lines:
            word, pid, *status = line.split()
            if word == b"started":
                program = self._running[int(pid)] = Program(self, int(pid), self._arguments)
                self._started.append(program)
            else:
                self._running.pop(int(pid)).returncode = int(status[0])
        return True


@cache
def starter(python: str = sys.executable) -> Starter:
    """Return the one of this process, which ends with it."""
    return Starter(python)
