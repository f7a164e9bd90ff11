"""The programs of a lab: started as a user would start them, each with its log."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox import START_S
from ferrolb.sandbox.lab.errors import LabError
from ferrolb.sandbox.lab.network.namespaces import exec_argv
from ferrolb.sandbox.lab.status import ProgramStatus

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence

    from ferrolb.sandbox.lab.supervising.spares import Spare

STOP_S: Final = 3.0
"""Seconds for a program to end after SIGTERM before it is killed; each promises two."""


def ferrolb_argv(*arguments: str) -> list[str]:
    """Return the command that runs `ferrolb` as this process runs it."""
    return [sys.executable, "-m", "ferrolb", *arguments]


class Program:
    """One program, in one namespace or in the host's; started any number of times."""

    def __init__(
        self,
        name: str,
        argv: Sequence[str],
        log: Path,
        *,
        host: str = "",
        environment: Mapping[str, str] | None = None,
    ) -> None:
        self.name = name
        self._argv = [*argv]
        self._host = host
        self._log = log
        self._environment = {**os.environ, **(environment or {})}
        self._process: asyncio.subprocess.Process | Spare | None = None
        self._exit_status: int | None = None
        self._frozen: list[int] = []
        self._is_wanted = False
        self._starts = 0

    @property
    def is_running(self) -> bool:
        """Whether the process lives, frozen or not."""
        return self._process is not None and self._process.returncode is None

    @property
    def state(self) -> str:
        """One word, as in `ProgramStatus`."""
        if self.is_running:
            return "frozen" if self._frozen else "running"
        return "exited" if self._is_wanted else "stopped"

    def status(self) -> ProgramStatus:
        """Return what is known of it."""
        process = self._process
        if process is not None and process.returncode is not None:
            self._exit_status = process.returncode
        return ProgramStatus(
            name=self.name,
            state=self.state,
            pid=process.pid if process is not None and self.is_running else 0,
            exit_status=self._exit_status,
            starts=self._starts,
            log=str(self._log),
        )

    async def start(self, spares: list[Spare] | None = None) -> None:
        """Start it, unless it runs. A `ferrolb` program takes one of the spares, if any is left."""
        if self.is_running:
            return
        self.thaw()  # what it left behind if it was killed by others
        ours = ferrolb_argv()
        with self._log.open("ab") as sink:
            if spares and self._argv[: len(ours)] == ours:
                self._process = spare = spares.pop()
                arguments = self._argv[len(ours) :]
                spare.become(
                    arguments, host=self._host, log=self._log, environment=self._environment
                )
            else:
                self._process = await asyncio.create_subprocess_exec(
                    *(exec_argv(self._host, self._argv) if self._host else self._argv),
                    env=self._environment,
                    stdin=asyncio.subprocess.DEVNULL,
                    stdout=sink,
                    stderr=asyncio.subprocess.STDOUT,
                )
        self._is_wanted = True
        self._starts += 1

    async def reaches(
        self,
        is_reached: Callable[[], Awaitable[bool]],
        *,
        lacking: str,
        every_s: float,
        within_s: float = START_S,
    ) -> None:
        """Look again and again until it is as far as that; `lacking` says what is missing.

        Raises:
            LabError: it has ended, or takes too long.
        """
        try:
            async with asyncio.timeout(within_s):
                while not await is_reached():
                    if not self.is_running:
                        raise LabError(f"{self.name} did not start:\n{self.last_words()}")
                    await asyncio.sleep(every_s)
        except TimeoutError as error:
            text = f"{self.name} {lacking} within {within_s:.0f} s:\n{self.last_words()}"
            raise LabError(text) from error

    async def stop(self) -> None:
        """End it in order, by force if it takes more than `STOP_S`."""
        self._is_wanted = False
        await self._end(signal.SIGTERM)

    async def kill(self) -> None:
        """End it by SIGKILL."""
        self._is_wanted = False
        await self._end(signal.SIGKILL)

    def freeze(self) -> None:
        """Stop it where it is, with all that it has started: a real API server is a child."""
        self._signal(signal.SIGSTOP)
        if self._process is not None:
            self._frozen = [self._process.pid, *_stop_children(self._process.pid)]

    def thaw(self) -> None:
        """Resume it; this has no effect if it is not frozen."""
        for pid in self._frozen:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)
        self._frozen = []

    def last_words(self, lines: int = 10) -> str:
        """Return the end of its log."""
        try:
            text = self._log.read_text(encoding="utf-8", errors="replace")
        except OSError:
            return ""
        return "\n".join(text.splitlines()[-lines:])

    async def _end(self, number: signal.Signals) -> None:
        process = self._process
        if process is None or process.returncode is not None:
            return
        self._signal(number)
        self.thaw()  # to get the signal; after a kill there may be a child that cleans up
        try:
            async with asyncio.timeout(STOP_S):
                await process.wait()
        except TimeoutError:
            process.send_signal(signal.SIGKILL)
            await process.wait()

    def _signal(self, number: signal.Signals) -> None:
        if not self.is_running or self._process is None:
            raise LabError(f"{self.name} does not run")
        self._process.send_signal(number)


def _stop_children(pid: int) -> Iterator[int]:
    """Stop what a stopped process has started, whatever sessions it is in; return them."""
    for file in Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):  # its thread has ended
            for child in map(int, file.read_text(encoding="ascii").split()):
                os.kill(child, signal.SIGSTOP)
                yield child
                yield from _stop_children(child)


class Reaper:
    """Takes care of orphans: whatever loses its parent in the lab becomes the supervisor's child.

    A dead child that belongs to no program is reaped only when it has been seen twice: a child
    that has just been started may not be known yet.
    """

    _EVERY_S: Final = 5.0

    def __init__(self) -> None:
        self._seen = 0

    async def run(self) -> None:
        """Reap for ever."""
        while True:
            await asyncio.sleep(self._EVERY_S)
            self._reap()

    def _reap(self) -> None:
        """Reap the child that was dead already the last time.

        The waiting threads of programs take theirs within moments, so it is an orphan.
        """
        try:
            found = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
        except ChildProcessError:
            return
        if found is None:
            self._seen = 0
        elif found.si_pid == self._seen:
            os.waitpid(found.si_pid, os.WNOHANG)
            self._seen = 0
        else:
            self._seen = found.si_pid
