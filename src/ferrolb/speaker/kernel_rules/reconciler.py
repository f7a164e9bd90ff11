"""Makes the kernel's rules what a component wants, and repairs them when others change them."""

from __future__ import annotations

import asyncio
import math
import time
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ferrolb.platform import clock
from ferrolb.platform.net import NetlinkError
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

CHECK_S: Final = 1.0
"""Seconds between two checks that the rules exist: a firewall's reload may remove them."""

UPDATE_S: Final = 2.0
"""Seconds after which the wanted rules are computed again, even if no change was signalled."""

REST_TIMES: Final = 9
"""Pause this many times as long as a piece of work took, to limit its share of CPU time."""

MAX_REST_S: Final = 0.5
"""The longest such pause after an update of the rules."""


class RuleReconciler[Rules]:
    """Reconciles one feature's rules. They stay when the speaker ends, for the next one."""

    def __init__(
        self,
        purpose: str,
        *,
        write: Callable[[Rules], None],
        are_intact: Callable[[], bool],
        renew_s: float = math.inf,
        checks_in_thread: bool = False,
    ) -> None:
        """`purpose` completes "the rules that" in the log. `renew_s` is for rules that expire.

        `checks_in_thread` is for nodes with large transactions: closing a netfilter socket waits
        for the kernel to finish them.
        """
        self._checks_in_thread = checks_in_thread
        self._purpose = purpose
        self._write = write
        self._are_intact = are_intact
        self._renew_s = renew_s
        self._valid_until: float | None = None
        self._is_due = asyncio.Event()
        self._has_warned = False
        self.written: Rules | None = None
        """What was last written with success."""
        self.error: OSError | NetlinkError | None = None
        """Why the last write has failed, if it has."""

    @property
    def is_in_force(self) -> bool:
        """Whether the kernel had `written` at the last check."""
        return self._valid_until is not None

    @property
    def is_current(self) -> bool:
        """Whether it is in force, and need not be renewed yet."""
        return self._valid_until is not None and clock.now() < self._valid_until

    def forget(self) -> None:
        """Note that the caller removes the rules."""
        self.written = self.error = self._valid_until = None

    def touch(self) -> None:
        """Schedule an update, because the wanted rules may have changed."""
        self._is_due.set()

    async def apply(self, wanted: Rules) -> None:
        """Write the rules unless the kernel has them; a failure is stored in `error`."""
        now = clock.now()
        if wanted == self.written and self.is_current:
            return
        self._valid_until = None
        try:
            # the kernel may load modules or wait for kube-proxy, and gossip must be answered
            await asyncio.to_thread(self._write, wanted)
        except (OSError, NetlinkError) as error:
            self.error = error
        else:
            self.written = wanted
            self.error = None
            self._valid_until = now + self._renew_s

    async def run(
        self, update: Callable[[], Awaitable[None]], *, is_used: Callable[[], bool] = lambda: True
    ) -> None:
        """Call `update`, which calls `apply`, whenever that may be needed, until cancelled.

        While the feature is not used and has no rules, only `touch` wakes this up.
        """
        while True:
            await (self._watch() if is_used() or self.written else self._is_due.wait())
            self._is_due.clear()
            # Not elapsed time: a write mostly waits for the kernel, and during the pause the rules
            # can be out of date.
            began = time.process_time()
            await update()
            await asyncio.sleep(min(MAX_REST_S, REST_TIMES * (time.process_time() - began)))

    async def _watch(self) -> None:
        for _ in range(round(UPDATE_S / CHECK_S)):
            with suppress(TimeoutError):
                async with asyncio.timeout(CHECK_S):
                    await self._is_due.wait()
            with suppress(OSError, NetlinkError):  # the next write reports it
                if self.is_in_force and not await self._check():
                    self._warn_once()
                    self._valid_until = None
            if self._is_due.is_set() or (self.written is not None and not self.is_in_force):
                return

    async def _check(self) -> bool:
        if self._checks_in_thread:
            return await asyncio.to_thread(self._are_intact)
        return self._are_intact()

    def _warn_once(self) -> None:
        if not self._has_warned:
            self._has_warned = True
            message = f"the rules that {self._purpose} are restored"
            get_logger().warning(message, reason="they were changed")
