"""Schedules gratuitous announcements: bursts, periodic refreshes, and their rate limit."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.model.deadlines import DueQueue, earliest

if TYPE_CHECKING:
    from collections.abc import Callable

ROUNDS: Final = 5
"""How often the gratuitous frames for a newly announced address are sent.

Four repeats let three frames in a row be lost; more is noise.
"""

ROUND_INTERVAL_S: Final = 1.1
"""Seconds between the repeats of an address's gratuitous ARP or NDP announcement.

Linux ignores a changed neighbour for 1 s after the last change.
"""

ROUNDS_PER_TICK: Final = 64
"""Most gratuitous announcements, of up to two frames each, that are sent at once.

128 of the shortest frames fit the usual send buffer of a packet socket (208 KiB, below 1 KiB each),
and hold the loop up for about a millisecond.
"""

TICK_S: Final = 0.01
"""Seconds between batches of gratuitous frames: 700 addresses are announced within 0.11 s."""

_GOLDEN: Final = 0.6180339887498949
"""The golden ratio's fraction, which staggers the refreshes. Its multiples modulo 1 are spread
evenly for any count, and a new address does not move the others' times."""

type Target = tuple[int, bytes]
"""Where and what to announce: an interface's index and a packed IP address."""


class GratuitousSchedule:
    """Schedules gratuitous ARP and NDP frames: which address, through which interface, and when.

    A burst of announcements is scheduled per address and interface, and ends at once on `stop`. The
    periodic refresh is scheduled per address. When the rate limit is reached, the first
    announcement of a burst has priority over repeats.
    """

    def __init__(
        self,
        *,
        refresh_s: float,
        delay: Callable[[Target, float], float | None] = lambda _target, _now: None,
    ) -> None:
        """Create an empty schedule of gratuitous announcements.

        `refresh_s` is the interval of periodic ones; 0 turns them off. `delay` is called when an
        announcement is due, and returns a time to postpone it to, or None to send it now.
        """
        self._delay = delay
        self._refresh_s = refresh_s
        # each target is in one of the two queues exactly when it is in _rounds_left
        self._first: DueQueue[Target] = DueQueue()
        self._later: DueQueue[Target] = DueQueue()
        self._rounds_left: dict[Target, int] = {}
        self._bursts: dict[tuple[int, int], set[bytes]] = {}  # by interface and address length
        self._refreshes: DueQueue[bytes] = DueQueue()
        self._repeats_from = float("-inf")
        self._phase = 0.0
        self._tick_end = float("-inf")
        self._room = ROUNDS_PER_TICK

    def start(self, target: Target, *, now: float) -> None:
        """Schedule `ROUNDS` announcements of an address on an interface, the first one now.

        A running series restarts, unless its first announcement is still to come.
        """
        if target not in self._first:
            self._later.discard(target)
            self._first.set(target, now)
            self._rounds_left[target] = ROUNDS
            index, packed = target
            self._bursts.setdefault((index, len(packed)), set()).add(packed)

    def burst_size(self, target: Target) -> int:
        """Return how many addresses of its IP version are in a burst on a target's interface.

        It is 0 for a single announcement.
        """
        index, packed = target
        burst = self._bursts.get((index, len(packed)), ())
        return len(burst) if packed in burst else 0

    def round_of(self, target: Target) -> int:
        """Return how many announcements of its burst precede a target's next one."""
        return ROUNDS - self._rounds_left[target]

    def once(self, target: Target, *, now: float) -> None:
        """Schedule one announcement of an address on an interface, unless one is pending."""
        if target not in self._rounds_left:
            self._later.set(target, now)
            self._rounds_left[target] = 1

    def hasten(self, target: Target, *, now: float) -> None:
        """Make an address's next repeated announcement due now, or else schedule a single one."""
        if target not in self._first:
            self._later.set(target, now)
            self._rounds_left.setdefault(target, 1)

    def postpone(self, target: Target, *, now: float) -> None:
        """Delay an address's next announcement by a whole interval, unless it is the first."""
        if target in self._later:
            self._later.set(target, now + ROUND_INTERVAL_S)

    def hold_repeats(self, *, now: float) -> None:
        """Send only first announcements for one interval, because more of them are coming."""
        self._repeats_from = now + ROUND_INTERVAL_S

    def stop(self, target: Target) -> None:
        """Cancel the announcements of an address through one interface."""
        self._first.discard(target)
        self._later.discard(target)
        self._rounds_left.pop(target, None)
        index, packed = target
        if burst := self._bursts.get((index, len(packed))):
            burst.discard(packed)
            if not burst:
                del self._bursts[index, len(packed)]

    def start_refreshing(self, ip: bytes, *, now: float) -> None:
        """Announce the address periodically from now on, staggered against the others."""
        if self._refresh_s > 0:
            self._phase = (self._phase + _GOLDEN) % 1.0
            self._refreshes.set(ip, now + self._refresh_s * self._phase)

    def stop_refreshing(self, ip: bytes) -> None:
        """Stop announcing the address periodically."""
        self._refreshes.discard(ip)

    def refreshes(self, *, now: float) -> list[bytes]:
        """Return the addresses whose periodic announcement is due; missed ones count as one."""
        found: list[bytes] = []
        while (popped := self._refreshes.pop(now)) is not None:
            ip, due = popped
            following = due + self._refresh_s
            self._refreshes.set(ip, following if following > now else now + self._refresh_s)
            found.append(ip)
        return found

    def rounds(self, *, now: float) -> list[Target]:
        """Return the interface and address of each due announcement, up to the rate limit."""
        is_new_tick = now >= self._tick_end
        if is_new_tick:
            self._room = ROUNDS_PER_TICK
        found: list[Target] = []
        while self._room and (target := self._take(now)) is not None:
            self._room -= 1
            found.append(target)
        if found and is_new_tick:
            self._tick_end = now + TICK_S
        return found

    def next_deadline(self) -> float | None:
        """Return when the next gratuitous announcement may be sent; None if none is scheduled."""
        next_repeat = self._later.next_due()
        if next_repeat is not None:
            next_repeat = max(next_repeat, self._repeats_from)
        next_round = earliest(self._first.next_due(), next_repeat)
        if next_round is not None and not self._room:
            next_round = max(next_round, self._tick_end)
        return earliest(next_round, self._refreshes.next_due())

    def _take(self, now: float) -> Target | None:
        target = self._pop(self._first, now)
        if target is None and now >= self._repeats_from:
            target = self._pop(self._later, now)
        if target is None:
            return None
        self._rounds_left[target] -= 1
        if self._rounds_left[target]:
            self._later.set(target, now + ROUND_INTERVAL_S)
        else:
            self.stop(target)
        return target

    def _pop(self, queue: DueQueue[Target], now: float) -> Target | None:
        while (popped := queue.pop(now)) is not None:
            if (later := self._delay(popped[0], now)) is None:
                return popped[0]
            queue.set(popped[0], later)
        return None
