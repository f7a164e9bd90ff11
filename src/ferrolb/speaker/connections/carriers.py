"""Asks the failure detector about the nodes that packets are forwarded to, while in doubt."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.connections import reaches_any
from ferrolb.decisions.liveness import SLOWEST_BEAT_S, Witness
from ferrolb.speaker.members.subscriber import Subscriber

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.decisions.connections import ForwardingInterface, Peers
    from ferrolb.model import IPAddress, NodeName
    from ferrolb.speaker.connectivity import Connectivity
    from ferrolb.speaker.members.component import OtherSpeakers
    from ferrolb.speaker.shared import Shared

MAX_PINGED: Final = 64
"""The most nodes that are pinged at a time. A node that is cut off misses all others."""

WITNESSES: Final = 2
"""So many other nodes are asked whether this one is connected."""


class CarrierMonitor:
    """Tells `Peers` which of its doubtful nodes are down."""

    def __init__(
        self,
        shared: Shared,
        speakers: OtherSpeakers,
        peers: Peers,
        *,
        connectivity: Connectivity,
        interfaces: Callable[[], tuple[ForwardingInterface, ...]],
        changed: Callable[[], None],
    ) -> None:
        """`changed` is called when a node has fallen silent, is given up, or has returned."""
        self._shared = shared
        self._members = speakers.members
        self._speakers = speakers.failover.machine.liveness.speakers
        self._peers = peers
        self._connectivity = connectivity
        self._interfaces = interfaces
        self._changed = changed
        self._subscriber = Subscriber(
            speakers, self._is_connected, beat_s=SLOWEST_BEAT_S, changed=self._on_results
        )
        self.run: Final = self._subscriber.run

    def follow_peers(self) -> None:
        """Have the doubtful nodes pinged, first those that have connections."""
        offers = self._peers.offers
        names = sorted(self._peers.doubtful, key=lambda name: not offers[name].buckets)
        self._subscriber.follow({name: self._other_ips(name) for name in names[:MAX_PINGED]})

    def _other_ips(self, name: NodeName) -> list[IPAddress]:
        """Return where else a node is on this one's subnets: only the gossip's may be down."""
        gossip = self._members and self._members.address_of(name)
        offered = (ip for each in self._peers.offers[name].interfaces for ip in each.ips)
        own = self._interfaces()
        return [
            ip
            for ip in offered
            if not (gossip and ip == gossip.ip) and any(each.is_beside(ip) for each in own)
        ]

    def _on_results(self) -> None:
        outages = self._subscriber.subscription.outages()
        silent_s = {name: outage.seconds for name, outage in outages.items()}
        if self._peers.on_outages(silent_s, shutting_down=[*filter(self._is_stopping, outages)]):
            self._changed()

    def _is_stopping(self, name: NodeName) -> bool:
        """Return whether a node's speaker has ended, or is missing after a drain."""
        node = self._shared.watches.nodes.get(("", name))
        is_drained = node is None or node.is_cordoned  # a drained Node may be deleted first
        is_present = self._members is not None and self._members.is_present(name)
        return self._speakers.has_ended(name) or (is_drained and not is_present)

    async def _is_connected(self, *, since: float, limit_s: float, is_thorough: bool) -> bool:
        """Ask other nodes, and then hosts too, whose requests share the ARP rate limit.

        A node that knows neither counts as connected while it has a link.
        """
        offers, members = self._peers.offers, self._members
        linked = [each for each in self._interfaces() if reaches_any([each], offers)]
        missed = self._subscriber.subscription.missed()
        names = [name for name in offers if name not in missed][:WITNESSES]
        gossip = [each for name in names if members and (each := members.address_of(name))]
        ips = (*(each.ip for each in gossip), *(ip for n in names for ip in self._other_ips(n)))
        of_nodes = {ip for offer in offers.values() for each in offer.interfaces for ip in each.ips}
        known = self._connectivity.hosts_on(each.index for each in linked)
        hosts = [each for each in known if each.host not in of_nodes]
        if len(offers) == 1 and not hosts:
            await asyncio.sleep(limit_s)
            return bool(linked)
        return await self._connectivity.is_connected(
            [*map(Witness, ips), *(hosts if is_thorough else ())],
            ports=[(Witness(each.ip), each.port) for each in gossip if is_thorough],
            since=since,
            limit_s=limit_s,
        )
