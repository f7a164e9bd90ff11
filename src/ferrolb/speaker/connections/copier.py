"""Decides when conntrack is copied for the rules on the uplinks, and reports a full set."""

from __future__ import annotations

import asyncio
import time
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import MAX_FACTS
from ferrolb.platform import clock
from ferrolb.platform.net import NetlinkError
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.platform.net import UplinkRules

PERIOD_S: Final = 60.0
"""Seconds between two copies at rest. The SYNs of so long a time must fit into one set."""

HURRIED_S: Final = 3.0
"""The same while closed connections, or a flood's SYNs, should leave the sets soon."""

REST_TIMES: Final = 49
"""Pause at least this many times as long as the event loop has used the CPU during a copy."""

HURRIED_REST_TIMES: Final = 19

DOUBT_REST_TIMES: Final = 4
"""The same while some packets cannot be passed on before the next copy."""

LOOK_S: Final = 0.5
"""Seconds between two checks whether a copy is due, or a set is full."""


class ConntrackCopier:
    """Paces the copies. It does nothing on a node whose rules need none."""

    def __init__(self, rules: UplinkRules, *, changed: Callable[[], None]) -> None:
        """`changed` is called when `overloaded` has changed."""
        self._rules = rules
        self._changed = changed
        self._is_needed = asyncio.Event()
        self._is_hurried = False
        self._ended_at = -inf
        self._cost_s = 0.0
        self._failure = ""
        self.overloaded: tuple[str, ...] = ()
        """Some of the addresses whose packets are not passed on because a set is full."""

    def start(self) -> None:
        """Begin to copy: the rules are on the uplinks."""
        self._is_needed.set()

    def hurry(self) -> None:
        """Make the next copy soon, so that the sets forget closed connections."""
        self._is_hurried = True

    async def run(self) -> None:
        """Copy until cancelled."""
        await self._is_needed.wait()
        while True:
            try:
                await self._report_overload()
                if clock.now() >= self._ended_at + self._rest_s():
                    await self._copy()
            except (OSError, NetlinkError) as error:
                if str(error) != self._failure:
                    self._failure = str(error)
                    get_logger().warning("conntrack cannot be copied", reason=self._failure)
            await asyncio.sleep(LOOK_S)

    def _rest_s(self) -> float:
        if self._rules.awaits_copy:
            return DOUBT_REST_TIMES * self._cost_s
        if self._is_hurried or self.overloaded:
            return max(HURRIED_S, HURRIED_REST_TIMES * self._cost_s)
        return max(PERIOD_S, REST_TIMES * self._cost_s)

    async def _copy(self) -> None:
        self._is_hurried = False
        began = time.thread_time()
        try:
            await self._rules.copy_conntrack()
        finally:
            self._cost_s = time.thread_time() - began
            self._ended_at = clock.now()

    async def _report_overload(self) -> None:
        found = await asyncio.to_thread(self._rules.overloaded)
        overloaded = tuple(sorted(map(str, found))[:MAX_FACTS])
        if overloaded and not self.overloaded:
            message = "too many connections: those of other nodes break if an address moves here"
            get_logger().warning(message, addresses=overloaded)
        if overloaded != self.overloaded:
            self.overloaded = overloaded
            self._changed()
