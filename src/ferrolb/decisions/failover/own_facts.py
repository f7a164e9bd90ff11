"""What this speaker tells the others about its node, along with the records."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.protocols.records import Facts, fits

if TYPE_CHECKING:
    from ferrolb.decisions.failover.context import Context
    from ferrolb.decisions.failover.inbox import Inbox
    from ferrolb.model import MacAddress


class OwnFacts:
    """Collects this node's `Facts`, and sends them when they change."""

    def __init__(self, ctx: Context, inbox: Inbox) -> None:
        self._ctx = ctx
        self._pending = ctx.pending
        self._replica = ctx.replica
        self._inbox = inbox
        self.are_too_large = False
        """Whether this node's interface list and gossip metadata are too large to publish."""
        self._facts = Facts()

    def set_kubelet(self, *, has_stopped: bool) -> None:
        """Tell the others whether this node shuts down, so that they await no restart."""
        self._set(replace(self._facts, is_shutting_down=has_stopped))

    def set_macs(self, macs: frozenset[MacAddress]) -> None:
        """Set this node's MAC addresses, by which speakers recognize its ARP and NDP frames."""
        self._set(replace(self._facts, macs=macs))

    def set_metadata(self, metadata: bytes) -> None:
        """Set the metadata that this speaker sends to the others along with its interface list."""
        self._set(replace(self._facts, metadata=metadata))

    def _set(self, facts: Facts) -> None:
        self._pending.must_review |= facts != self._facts
        self._facts = facts

    def publish(self, *, is_returning: bool, sees_plain_speaker: bool, now: float) -> None:
        """Send this node's interfaces and state to the other speakers, if they have changed."""
        before = self._replica.facts[self._ctx.node]
        facts = replace(
            self._facts,
            interfaces=self._ctx.own_interfaces.published(),
            is_returning=is_returning,
            sees_plain_speaker=sees_plain_speaker,
        )
        self.are_too_large = not fits(facts)
        if self.are_too_large:
            facts = replace(
                facts, interfaces=before.interfaces, metadata=before.metadata, macs=before.macs
            )
        if facts != before:
            self._replica.publish(facts, now=now)
            self._ctx.cluster.on_macs_changed()
        affects_decisions = facts != replace(before, metadata=facts.metadata, macs=facts.macs)
        if affects_decisions:
            self._inbox.on_cluster_changed()
