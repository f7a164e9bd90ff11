"""Answers the question "is this node the one that is cut off?".

A node that is cut off misses all others, so their silence counts only while a *witness* answers.
The caller chooses the witnesses that matter to it, since a node can lose one network of several.
Each witness counts by any evidence: an ARP or NDP reply, a ping, a connection, BFD or BGP.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

    from ferrolb.model import IPAddress
    from ferrolb.protocols.records import NodeInterface

MAX_WITNESSES: Final = 256
"""The most hosts whose last request or answer is kept. Any host can send an ARP reply."""


class Witness(NamedTuple):
    """A host. With an interface it is asked there by ARP or NDP, which no firewall drops."""

    host: IPAddress
    interface: str = ""


class RouterContact(NamedTuple):
    """What this node's sessions with a BGP router show."""

    interface: str = ""
    """That of an unnumbered peer, or its VRF. A ping would not take it."""
    message_at: float = -inf
    """When its last BGP message came."""
    bfd_at: float = -inf
    """BFD has worked in both directions at this time or later."""


_NO_CONTACT: Final = RouterContact()


class Witnesses:
    """Knows when other hosts were last asked, and have last answered. `now` is monotonic."""

    def __init__(self) -> None:
        self._asked_at: dict[Witness, float] = {}
        self._answered_at: dict[Witness, float] = {}
        self.routers: Callable[[], Mapping[IPAddress, RouterContact]] = dict

    def follow_routers(self, routers: Callable[[], Mapping[IPAddress, RouterContact]]) -> None:
        """Set what returns the routers of this node's BGPPeers."""
        self.routers = routers

    def routers_on(self, interface: NodeInterface) -> list[IPAddress]:
        """Return the routers that should answer ARP or NDP on an interface."""
        return [
            ip
            for ip, router in self.routers().items()
            if router.interface == interface.name or interface.address_beside(ip)
        ]

    def asked_at(self, witness: Witness) -> float:
        """Return when a witness was last asked."""
        return self._asked_at.get(witness, -inf)

    def on_request(self, witness: Witness, *, now: float) -> None:
        """Note a request, after which the earlier answers of its witness no longer count."""
        _note(self._asked_at, witness, now)

    def on_answer(self, witness: Witness, *, now: float) -> None:
        """Note an answer."""
        _note(self._answered_at, witness, now)

    def has_reply(self, asked: Collection[Witness], *, since: float) -> bool:
        """Return whether one of these witnesses has shown that this node can send and receive."""
        routers = self.routers()
        return any(
            max(self._answered_at.get(each, -inf), routers.get(each.host, _NO_CONTACT).bfd_at)
            >= since
            for each in asked
        )

    def is_connected(self, asked_at: Mapping[Witness, float], *, since: float) -> bool:
        """Return whether one of these witnesses has been heard since that time, and still is.

        It is if it has answered the request of the given time, or has sent a BGP message instead.
        """
        routers = self.routers()
        for witness, at in asked_at.items():
            router = routers.get(witness.host, _NO_CONTACT)
            heard_at = max(self._answered_at.get(witness, -inf), router.message_at)
            if heard_at >= max(since, at) or router.bfd_at >= since:
                return True
        return False


def _note(times: dict[Witness, float], witness: Witness, now: float) -> None:
    times.pop(witness, None)
    times[witness] = now
    if len(times) > MAX_WITNESSES:
        del times[next(iter(times))]
