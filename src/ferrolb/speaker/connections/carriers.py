"""Asks the failure detector about the nodes that packets are forwarded to, while in doubt."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.liveness import SLOWEST_BEAT_S
from ferrolb.speaker.connectivity import NodeWitnesses
from ferrolb.speaker.members.subscriber import Subscriber

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.decisions.connections import Peers
    from ferrolb.model import NodeName
    from ferrolb.speaker.interfaces.component import Interfaces
    from ferrolb.speaker.members.component import OtherSpeakers
    from ferrolb.speaker.shared import Shared

MAX_PINGED: Final = 64
"""The most nodes that are pinged at a time. A node that is cut off misses all others."""


class CarrierMonitor:
    """Tells `Peers` which of its doubtful nodes are down."""

    def __init__(
        self,
        shared: Shared,
        interfaces: Interfaces,
        speakers: OtherSpeakers,
        peers: Peers,
        *,
        changed: Callable[[], None],
    ) -> None:
        """`changed` is called when a node has fallen silent, is given up, or has returned."""
        self._shared = shared
        self._liveness = speakers.failover.machine.liveness
        self._peers = peers
        self._changed = changed
        self._reassert = interfaces.handle.reassert
        self._lost_unseen: set[NodeName] = set()
        witnesses = NodeWitnesses(interfaces, speakers, missed=self._liveness.echoes.doubted)
        self._subscriber = Subscriber(
            speakers, witnesses.is_connected, beat_s=SLOWEST_BEAT_S, changed=self._on_results
        )
        self.run: Final = self._subscriber.run

    def follow_peers(self, *, is_on: bool) -> None:
        """Have the doubtful nodes pinged, first those that have connections."""
        offers = self._peers.offers
        names = sorted(self._peers.doubtful, key=lambda name: not offers[name].buckets)
        self._subscriber.follow(dict.fromkeys(names[:MAX_PINGED] if is_on else (), ()))

    def _on_results(self) -> None:
        self._undo_unseen_takeovers()
        outages = self._subscriber.subscription.outages(self._liveness.failover_s_of)
        silent_s = {name: outage.seconds for name, outage in outages.items()}
        if self._peers.on_outages(silent_s, shutting_down=[*filter(self._is_stopping, outages)]):
            self._changed()

    def _undo_unseen_takeovers(self) -> None:
        """Announce again if a node has died while this one was cut off.

        It may have taken this node's addresses first, and then no record will tell.
        """
        subscription = self._subscriber.subscription
        outages = subscription.outages(self._liveness.failover_s_of, reconnect_s=0.0)
        lost = {name for name, outage in outages.items() if outage.is_dead and outage.follows_cut}
        if lost - self._lost_unseen:
            self._reassert()
        self._lost_unseen = lost

    def _is_stopping(self, name: NodeName) -> bool:
        """Return whether a node's speaker has ended, or its Node is deleted.

        A cordon is no such sign: it may last for days, and has put connections into the tunnel.
        """
        is_deleted = self._shared.watches.nodes.get(("", name)) is None
        return is_deleted or self._liveness.speakers.has_ended(name)
