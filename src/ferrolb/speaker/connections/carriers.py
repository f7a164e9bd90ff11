"""Asks the failure detector about the nodes that packets are forwarded to, while in doubt."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.liveness import SLOWEST_BEAT_S, Witness
from ferrolb.protocols.arp_ndp import WINDOW_S
from ferrolb.speaker.members.subscriber import Subscriber

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.decisions.connections import Peers
    from ferrolb.model import NodeName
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
        interfaces: Callable[[], list[int]],
        changed: Callable[[], None],
    ) -> None:
        """`changed` is called when a node has fallen silent, is given up, or has returned.

        `interfaces` returns the working ones that lead to other nodes.
        """
        self._shared = shared
        self._members = speakers.members
        self._liveness = speakers.failover.machine.liveness
        self._peers = peers
        self._connectivity = connectivity
        self._interfaces = interfaces
        self._changed = changed
        self._subscriber = Subscriber(
            speakers, self._is_connected, beat_s=SLOWEST_BEAT_S, changed=self._on_results
        )
        self.run: Final = self._subscriber.run

    def follow_peers(self, *, is_on: bool) -> None:
        """Have the doubtful nodes pinged, first those that have connections."""
        offers = self._peers.offers
        names = sorted(self._peers.doubtful, key=lambda name: not offers[name].buckets)
        self._subscriber.follow(dict.fromkeys(names[:MAX_PINGED] if is_on else (), ()))

    def _on_results(self) -> None:
        outages = self._subscriber.subscription.outages(self._liveness.failover_s_of)
        silent_s = {name: outage.seconds for name, outage in outages.items()}
        if self._peers.on_outages(silent_s, shutting_down=[*filter(self._is_stopping, outages)]):
            self._changed()

    def _is_stopping(self, name: NodeName) -> bool:
        """Return whether a node's speaker has ended, or its Node is deleted.

        A cordon is no such sign: it may last for days, and has put connections into the tunnel.
        """
        is_deleted = self._shared.watches.nodes.get(("", name)) is None
        return is_deleted or self._liveness.speakers.has_ended(name)

    async def _is_connected(self, *, since: float, limit_s: float, is_thorough: bool) -> bool:
        """Ask other nodes, and then hosts too, whose requests share the ARP rate limit.

        A node that knows neither counts as connected while it has a link.
        """
        offers, members = self._peers.offers, self._members
        linked = self._interfaces()
        missed = self._subscriber.subscription.missed()
        names = [name for name in offers if name not in missed][:WITNESSES]
        gossip = [each for name in names if members and (each := members.address_of(name))]
        of_nodes = {offer.end.ip for offer in offers.values()}
        hosts = [each for each in self._connectivity.hosts_on(linked) if each.host not in of_nodes]
        if len(offers) == 1 and not hosts:
            await asyncio.sleep(limit_s)
            return bool(linked)
        return await self._connectivity.is_connected(
            [*(Witness(each.ip) for each in gossip), *(hosts if is_thorough else ())],
            ports=[(Witness(each.ip), each.port) for each in gossip if is_thorough],
            since=since,
            limit_s=limit_s,
            trust_s=WINDOW_S,  # a takeover needs the rest of the ARP rate limit just now
        )
