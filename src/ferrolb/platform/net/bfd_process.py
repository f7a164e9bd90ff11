"""Starts the BFD child process, sends it the wanted sessions, and reads their states."""

from __future__ import annotations

import asyncio
import socket
import sys
import time
from contextlib import suppress
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.platform.bfd import MAX_MESSAGE_BYTES, BfdReport, Order

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ferrolb.model import BfdProfile
    from ferrolb.platform.bfd import BfdPath

REPEAT_S: Final = 1.0
"""Seconds between two sends of the wanted sessions to the BFD process.

They show that the speaker works, and the replies refresh the counters.
"""

HUNG_S: Final = 30.0
"""Seconds without a message from the speaker, after which the BFD process ends all sessions.

The speaker's liveness probe tolerates a hang of the same length.
"""

MAX_UNANSWERED: Final = 10
"""Repeated orders without a report, after which the BFD process counts as hung.

It is a count and not a time, so that a pause of the whole node ends no process.
"""

MAX_UNANSWERED_AT_START: Final = 60
"""The same before the first report: with the Pod's CPU request, a start takes some 20 s."""


class BfdProcess:
    """Runs sessions in a child process."""

    def __init__(self, on_reports: Callable[[list[BfdReport]], None]) -> None:
        self._on_reports = on_reports
        self._order = Order(sessions=[], valid_s=HUNG_S)
        self._channel: socket.socket | None = None
        self._orders_left = 0

    def set_sessions(self, sessions: Mapping[BfdPath, BfdProfile]) -> None:
        """Make the BFD process run exactly these sessions, and end others with AdminDown."""
        self._order = msgspec.structs.replace(self._order, sessions=list(sessions.items()))
        self._send()

    def on_frr_removed(self) -> None:
        """Tell the BFD process that MetalLB's FRR has been removed from this node.

        It then binds the BFD ports as soon as FRR closes them, instead of leaving them free for a
        restart of FRR.
        """
        self._order = msgspec.structs.replace(self._order, frr_removed_at=time.monotonic())
        self._send()

    async def run(self) -> None:
        """Start the process, and end it when no session is left.

        Raises:
            OSError: it could not start, has ended by itself, or has hung.
        """
        ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET | socket.SOCK_NONBLOCK)
        with ours:
            with theirs:
                child = await asyncio.create_subprocess_exec(
                    *(sys.executable, "-I" if sys.flags.isolated else "-P"),
                    *("-m", "ferrolb.platform.bfd"),
                    stdin=theirs.fileno(),
                    process_group=0,  # signals are for the speaker, which then orders AdminDown
                )
            self._channel = ours
            repeating = asyncio.create_task(self._repeat(child), name="bfd orders")
            try:
                if not await self._read(ours):
                    ended = f"it has ended with status {await child.wait()}"
                    raise ChildProcessError("it has hung" if repeating.done() else ended)
            finally:
                self._channel = None
                repeating.cancel()
                with suppress(ProcessLookupError):
                    child.kill()
                await child.wait()

    async def _read(self, channel: socket.socket) -> bool:
        """Pass the BFD process's session reports to the `on_reports` callback.

        Return True once no session is running or wanted, or False if the process exits before that.
        """
        with suppress(ConnectionError):
            while data := await asyncio.get_running_loop().sock_recv(channel, MAX_MESSAGE_BYTES):
                self._orders_left = MAX_UNANSWERED
                reports = msgspec.json.decode(data, type=list[BfdReport])
                self._on_reports(reports)
                if not reports and not self._order.sessions:
                    return True
        return False

    async def _repeat(self, child: asyncio.subprocess.Process) -> None:
        """Repeat the order for as long as the process answers, and then kill it."""
        self._orders_left = MAX_UNANSWERED_AT_START
        while self._orders_left:
            self._orders_left -= 1
            self._send()
            await asyncio.sleep(REPEAT_S)
        with suppress(ProcessLookupError):
            child.kill()

    def _send(self) -> None:
        if self._channel is not None:
            with suppress(BlockingIOError, ConnectionError):  # repeated, or noticed by `_read`
                self._channel.send(msgspec.json.encode(self._order))
