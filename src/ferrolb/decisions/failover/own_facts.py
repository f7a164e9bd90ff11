"""What this speaker tells the others about its node, along with the records."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.protocols.records import (
    Facts,
    fits,
)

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
        self._metadata = b""
        self._is_shutting_down = False
        self._macs: frozenset[MacAddress] = frozenset()

    def set_kubelet(self, *, has_stopped: bool) -> None:
        """Tell the other speakers whether this node's kubelet has stopped.

        If it has, the node is shutting down, so they will not wait for this speaker to restart.
        """
        if has_stopped != self._is_shutting_down:
            self._pending.must_review = True
        self._is_shutting_down = has_stopped

    def set_macs(self, macs: frozenset[MacAddress]) -> None:
        """Set this node's MAC addresses, by which speakers recognize its ARP and NDP frames."""
        self._macs = macs
        self._pending.must_review = True

    def set_metadata(self, metadata: bytes) -> None:
        """Set the metadata that this speaker sends to the others along with its interface list."""
        self._metadata = metadata
        self._pending.must_review = True

    def publish(self, *, is_returning: bool, sees_plain_speaker: bool, now: float) -> None:
        """Send this node's interfaces and state to the other speakers, if they have changed."""
        before = self._replica.facts[self._ctx.node]
        facts = Facts(
            interfaces=self._ctx.own_interfaces.published(),
            is_returning=is_returning,
            sees_plain_speaker=sees_plain_speaker,
            is_shutting_down=self._is_shutting_down,
            metadata=self._metadata,
            macs=self._macs,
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
