"""Processes that wait with everything imported, and become the lab's `ferrolb` programs.

Imports take a third of a short lab's CPU time. With `FORK_VARIABLE` set, the supervisor pays for
them once. A forked program shares its memory and its command line with the supervisor, so only
tests use this. A restart always runs the command, so that it takes as long as it does for users.
"""

from __future__ import annotations

import asyncio
import gc
import importlib
import json
import os
import runpy
import subprocess
import sys
import threading
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final, NoReturn

from ferrolb.sandbox.lab.network.namespaces import exec_argv

if TYPE_CHECKING:
    import signal
    from collections.abc import Mapping, Sequence

FORK_VARIABLE: Final = "FERROLB_LAB_FORK"
"""Lists the modules to import before forking."""


class Spare:
    """A forked child, with the members of `asyncio.subprocess.Process` that a lab uses."""

    def __init__(self, pid: int, orders: int) -> None:
        self.pid: Final = pid
        self.orders: Final = orders
        """The pipe from which it learns what to become."""
        self.returncode: int | None = None
        self._ended = asyncio.Event()

    def become(
        self, arguments: Sequence[str], *, host: str, log: Path, environment: Mapping[str, str]
    ) -> None:
        """Let it run `ferrolb ARGUMENTS` in a namespace, or in the host's."""
        with os.fdopen(self.orders, "w", encoding="utf-8") as orders:
            json.dump([arguments, host, str(log), environment], orders)
        threading.Thread(target=self._reap, args=(asyncio.get_running_loop(),), daemon=True).start()

    async def wait(self) -> None:
        """Wait for its end."""
        await self._ended.wait()

    def send_signal(self, number: signal.Signals) -> None:
        """Send it a signal, unless it has ended."""
        if self.returncode is None:
            with suppress(ProcessLookupError):  # it is being reaped
                os.kill(self.pid, number)

    def _reap(self, loop: asyncio.AbstractEventLoop) -> None:
        self.returncode = os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])
        loop.call_soon_threadsafe(self._ended.set)


def fork_spares(count: int) -> list[Spare]:
    """Fork so many, if `FORK_VARIABLE` is set. Call this before any thread or loop starts."""
    spares: list[Spare] = []
    if not (modules := os.environ.get(FORK_VARIABLE, "").split()):
        return spares
    for module in modules:
        importlib.import_module(module)
    gc.freeze()
    sys.stdout.flush()
    for _ in range(count):
        reader, writer = os.pipe()
        if not (pid := os.fork()):
            for orders in (writer, *(spare.orders for spare in spares)):
                os.close(orders)
            _obey(reader)
        os.close(reader)
        spares.append(Spare(pid, writer))
    return spares


def _obey(reader: int) -> NoReturn:
    with os.fdopen(reader, encoding="utf-8") as orders:
        arguments, host, log, environment = json.load(orders)
    with Path(log).open("ab") as sink:
        for stream in (sys.stdout, sys.stderr):
            os.dup2(sink.fileno(), stream.fileno())
    if host:
        _enter(host)
    os.environ.clear()
    os.environ.update(environment)
    sys.argv = ["ferrolb", *arguments]
    runpy.run_module("ferrolb", run_name="__main__")
    sys.exit()


def _enter(host: str) -> None:
    """Join the network and the mounts that a command in this namespace gets."""
    folder = Path.cwd()
    argv = exec_argv(host, ["sh", "-c", "echo; read _"])
    reader, writer = os.pipe()
    with (
        subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=writer) as guide,
        os.fdopen(reader, "rb") as output,
    ):
        os.close(writer)
        output.readline()
        for kind in ("net", "mnt"):
            with Path(f"/proc/{guide.pid}/ns/{kind}").open("rb") as namespace:
                os.setns(namespace)
    os.chdir(folder)
