"""Counts how often a client repeats its request for an address."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from ferrolb.model import IPAddress

REPEAT_S: Final = 3.0
"""A request within this time of the last one is a repetition; hosts retry after 1 or 2 s."""

POLLING_S: Final = 0.2
"""A request that follows the last one this closely is a monitor's, a copy or a flood, and no
sign of a lost answer: a host retries at most once a second (RFC 1122 section 2.3.2.1, RFC
4861 section 7.2.2)."""

UNHEARD: Final = 6
UNHEARD_S: Final = 10.0
"""A client that sends so many broadcasts within this time gets no answer that it accepts."""

MAX_CLIENTS: Final = 4096
"""Pairs of client and address that are remembered; the oldest is forgotten first."""


class Asked(NamedTuple):
    """Whether a client is repeating its request, and whether it seems to get no answer at all."""

    is_repeated: bool
    is_unheard: bool


class Requests:
    """The latest broadcast requests of clients. `now` is monotonic seconds."""

    def __init__(self) -> None:
        self._times: dict[tuple[IPAddress, IPAddress], tuple[float, ...]] = {}

    def on_broadcast(self, ip: IPAddress, client: IPAddress, *, since: float, now: float) -> Asked:
        """Count a request. Those before `since` may be repeated, but do not count as unheard."""
        earlier = self._times.pop((ip, client), ())
        is_polling = bool(earlier) and now - earlier[-1] < POLLING_S
        times = (*(earlier[:-1] if is_polling else earlier[1 - UNHEARD :]), now)
        if len(self._times) >= MAX_CLIENTS:
            del self._times[next(iter(self._times))]
        self._times[ip, client] = times
        return Asked(
            is_repeated=not is_polling and len(times) > 1 and now - times[-2] <= REPEAT_S,
            is_unheard=len(times) == UNHEARD and times[0] >= max(since, now - UNHEARD_S),
        )
