"""Counts clients' repeated ARP and NDP requests, to notice that an address goes unanswered."""

from __future__ import annotations

from itertools import pairwise
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from ferrolb.model import IPAddress, MacAddress, NodeName

REPEAT_S: Final = 3.0
"""A client's second ARP or NDP request within this time is a retry; hosts retry after 1 or 2 s."""

WAITS_S: Final = 1.0
"""A client waits so long for a reply before it asks again."""

MAX_WAITING: Final = 4
"""The most clients of an address that get a late reply after its takeover. Others ask again.

They are few, because a switch counts the replies along with the takeover's frames.
"""

POLLING_S: Final = 0.2
"""ARP or NDP requests closer together than this are polling, copies or a flood, not retries.

A host retries at most once a second (RFC 1122 section 2.3.2.1, RFC 4861 section 7.2.2).
"""

UNHEARD: Final = 6
UNHEARD_S: Final = 10.0
"""A client that broadcasts `UNHEARD` ARP or NDP requests within this time counts as unanswered."""

MAX_CLIENTS: Final = 4096
"""The most pairs of client and address whose ARP or NDP requests are counted; the oldest go."""

PING_S: Final = 0.15
"""How long a stand-in waits for the owner's speaker before it answers a repeated request.

Monitors repeat requests that were answered, and take a second answer for an address conflict.
"""

MAX_HELD: Final = 1024
"""The most requests that wait for one speaker's answer to a ping. Further clients ask again."""


class ClientRequest(NamedTuple):
    """An ARP or NDP request, with all that is needed to answer it later."""

    interface: str
    ip: IPAddress
    client: IPAddress
    client_mac: MacAddress


class Asked(NamedTuple):
    """Whether a client is retrying an ARP or NDP request, and whether it seems to get no reply."""

    is_repeated: bool
    keeps_waiting: bool
    """Whether it still asks although a stand-in should have answered its first retry.

    After `UNHEARD` requests in a row it may be a monitor, to which two answers are a conflict.
    """
    is_unheard: bool


class _Held(NamedTuple):
    """The requests that wait for one speaker's answer to a ping."""

    until: float
    requests: list[ClientRequest]


class Requests:
    """Detects clients' retries from the times of their ARP and NDP requests. `now` is monotonic."""

    def __init__(self) -> None:
        self._times: dict[tuple[IPAddress, IPAddress], tuple[float, ...]] = {}
        self._held: dict[NodeName, _Held] = {}

    def hold(self, owner: NodeName, request: ClientRequest, *, now: float) -> bool:
        """Keep a request until the owner's speaker is heard; return whether to ping that now."""
        requests = self._held.setdefault(owner, _Held(now + PING_S, [])).requests
        if len(requests) < MAX_HELD:
            requests.append(request)
        return len(requests) == 1

    def on_heard(self, node: NodeName) -> None:
        """Drop the requests for a node's addresses: its speaker runs, and answers them itself."""
        self._held.pop(node, None)

    def next_deadline(self) -> float:
        """Return when the wait for a speaker's answer ends."""
        return min((held.until for held in self._held.values()), default=inf)

    def take_overdue(self, *, now: float) -> list[ClientRequest]:
        """Return the requests whose speaker has stayed silent."""
        silent = [owner for owner, held in self._held.items() if now >= held.until]
        overdue = []
        for owner in silent:
            overdue += self._held.pop(owner).requests
        return overdue

    def on_broadcast(self, ip: IPAddress, client: IPAddress, *, since: float, now: float) -> Asked:
        """Count an ARP or NDP request; return whether its client is retrying or gets no reply.

        `since` is when the speaker that should answer for `ip` went absent. Requests before that
        time are no evidence of missing replies, but can still make this request a retry.
        """
        earlier = self._times.pop((ip, client), ())
        is_polling = bool(earlier) and now - earlier[-1] < POLLING_S
        if is_polling:
            earlier = earlier[:-1]  # this request replaces the last one
        times = (*earlier, now)[-UNHEARD:]
        if len(self._times) >= MAX_CLIENTS:
            oldest = next(iter(self._times))
            del self._times[oldest]
        self._times[ip, client] = times
        retries = [after - before <= REPEAT_S for before, after in pairwise(times)]
        is_repeated = not is_polling and retries[-1:] == [True]
        may_be_monitor = len(times) == UNHEARD and all(retries)
        return Asked(
            is_repeated=is_repeated,
            keeps_waiting=is_repeated and retries[-2:] == [True, True] and not may_be_monitor,
            is_unheard=len(times) == UNHEARD and times[0] >= max(since, now - UNHEARD_S),
        )
