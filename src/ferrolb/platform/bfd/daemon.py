"""The loop of the BFD process. It does without asyncio, which would double its CPU time.

Waking up costs more than a packet does. So sessions send together, and read their peers' packets at
the same wake-up. Reading late does not extend BFD's detection times, because they count from the
kernel's receive time stamps.
"""

from __future__ import annotations

import time
from contextlib import suppress
from math import inf
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.platform.bfd.driver import Driver
from ferrolb.platform.bfd.messages import MAX_MESSAGE_BYTES, Order
from ferrolb.platform.bfd.receiver import Receiver

if TYPE_CHECKING:
    import socket

    from ferrolb.model import BfdProfile
    from ferrolb.platform.bfd.messages import BfdPath

_MAX_WAIT_S: Final = 60.0

_MAX_READ_DELAY_S: Final = 0.05
"""The longest delay in reading BFD packets, so that several sessions can share one wake-up.

A peer's Down state or Poll bit is noticed at most this much later.
"""


class Daemon:
    """Runs the BFD sessions that the speaker last asked for. It never waits for the speaker."""

    def __init__(self, channel: socket.socket) -> None:
        self._channel = channel
        self._receiver = Receiver()
        self._receiver.watch(channel, self._read_order, is_urgent=True)
        self._wanted: dict[BfdPath, BfdProfile] = {}
        self._drivers: dict[tuple[str, str], Driver] = {}  # by address and device
        self._has_news = False
        self._end_at = inf
        self._read_delay_s = 0.0

    def run(self) -> None:
        """Run the BFD sessions until the speaker process exits or hangs.

        The routers then get no more BFD packets, and consider this node failed.
        """
        read_until = -inf
        while read_until < self._end_at:
            deadline = self._next_deadline()
            # taken before reading: after a stall, a timer must not overtake a queued packet
            read_until = time.monotonic()
            wait_s = min(max(deadline - read_until, 0), _MAX_WAIT_S)
            self._receiver.read(wait_s=wait_s, delay_s=self._read_delay_s)
            now = time.monotonic()
            if self._next_deadline() <= now:
                for driver in self._drivers.values():
                    driver.on_deadline(read_until=read_until, now=now)
            if self._has_news:
                self._apply(now)
                self._report()

    def _next_deadline(self) -> float:
        return min([self._end_at, *[driver.deadline for driver in self._drivers.values()]])

    def _read_order(self) -> None:
        if data := self._channel.recv(MAX_MESSAGE_BYTES):
            order = msgspec.json.decode(data, type=Order)
            self._wanted = dict(order.sessions)
            self._end_at = time.monotonic() + order.valid_s
            if order.frr_removed_at is not None:
                self._receiver.ports.history.frr_removed_at = order.frr_removed_at
            self._on_news()
        else:
            self._end_at = -inf

    def _on_news(self) -> None:
        self._has_news = True

    def _apply(self, now: float) -> None:
        """Start, update and shut down BFD sessions to match those that the speaker asked for.

        A new session with the same peer starts only once the old one has finished shutting down.
        """
        for key, driver in list(self._drivers.items()):
            profile = self._wanted.get(driver.path)
            if profile is None or profile.name != driver.profile.name:
                driver.shut_down(now=now)
            else:
                driver.configure(profile, now=now)
            if driver.is_finished:
                self._drivers.pop(key).close()
        for path, profile in self._wanted.items():
            if (key := (path.address, path.device)) not in self._drivers:
                driver = Driver(path, profile, receiver=self._receiver, changed=self._on_news)
                driver.configure(profile, now=now)
                self._drivers[key] = driver
        delays_s = [driver.read_delay_s for driver in self._drivers.values()]
        self._read_delay_s = min(_MAX_READ_DELAY_S, *delays_s) if len(delays_s) > 1 else 0.0

    def _report(self) -> None:
        self._has_news = False
        reports = [driver.report() for driver in self._drivers.values()]
        with suppress(BlockingIOError):  # the speaker is stalled; its next order asks again
            self._channel.send(msgspec.json.encode(reports))
