"""Metrics, events and log lines about announcements, for layer 2 and BGP alike."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, ClassVar

from ferrolb.decisions.announce import (
    node_assigned,
)
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from ferrolb.model import EventNote, InterfaceRule, IPAddress, NodeName, PoolName, ServiceKey
    from ferrolb.platform.reconcile import EventSubject, Recorder
    from ferrolb.platform.telemetry import ClientMetrics, SpeakerMetrics


@dataclass(frozen=True, slots=True, kw_only=True)
class Announced:
    """What this node announces for one Service."""

    addresses: tuple[IPAddress, ...]
    """The Service's addresses, except those that this node has no interface to announce on."""
    interfaces: InterfaceRule
    uid: str = ""
    """The Service's uid, which tells it from an earlier one with the same name."""


def log_announced(
    key: ServiceKey, ips: Collection[IPAddress], pool: PoolName | None, *, protocol: str
) -> None:
    """Log that this node announces a Service."""
    get_logger().info(
        "service has IP, announcing",
        _event="serviceAnnounced",
        service=str(key),
        ips=[str(ip) for ip in ips],
        pool=pool,
        protocol=protocol,
    )


def log_withdrawn(
    key: ServiceKey, ips: Collection[IPAddress], reason: str, *, protocol: str
) -> None:
    """Log that this node no longer announces a Service, and why."""
    get_logger().info(
        "withdrawing service announcement",
        _event="serviceWithdrawn",
        service=str(key),
        ip=[str(ip) for ip in ips],
        protocol=protocol,
        reason=str(reason),
    )


class Reports:
    """Updates metrics, events and status objects when an announcement changes."""

    protocol: ClassVar[str] = "layer2"

    def __init__(
        self,
        *,
        node: NodeName,
        metrics: SpeakerMetrics,
        client_metrics: ClientMetrics,
        recorder: Recorder,
        status_changed: Callable[[ServiceKey], None],
        is_resumed: Callable[[ServiceKey], bool],
    ) -> None:
        """Create the reporter of this node's announcements.

        Args:
            node: this node's name.
            metrics: the metrics of announced Services.
            client_metrics: the metrics that count reconciliations.
            recorder: sends the Kubernetes events.
            status_changed: queues an update of a Service's status object.
            is_resumed: returns whether the speaker had announced and reported the Service before it
                restarted.
        """
        self.node = node
        self._metrics = metrics
        self._client_metrics = client_metrics
        self._recorder = recorder
        self.status_changed = status_changed
        self._is_resumed = is_resumed

    def counted(self) -> None:
        """Count one reconciliation of a Service in the metrics."""
        self._client_metrics.updates.inc()

    def announced(
        self, key: ServiceKey, subject: EventSubject, *, before: Announced | None, now: Announced
    ) -> None:
        """Update events, metrics and status for a Service that this node announces."""
        if before == now:
            return
        self.not_failed(key)
        note = node_assigned(self.node)
        is_new = before is None or before.uid != now.uid
        if is_new and not self._is_resumed(key):
            self._recorder.record(subject, note)
        self._recorder.hold((key, note.reason, self.protocol), subject, note)
        gone = set(before.addresses if before else ()) - set(now.addresses)
        come = set(now.addresses) - set(before.addresses if before else ())
        for ip in gone:
            self._metrics.not_announced(key, self.protocol, ip)
        for ip in come:
            self._metrics.announced(key, self.protocol, ip)
        self.status_changed(key)

    def assigned(self, subject: EventSubject, node: NodeName) -> None:
        """Send a `nodeAssigned` event that names `node` as the Service's announcer.

        After a partition, this corrects events that named another node.
        """
        self._recorder.record(subject, node_assigned(node))

    def withdrawn(self, key: ServiceKey, before: Announced) -> None:
        """Update events, metrics and status for a Service that this node stops announcing."""
        for ip in before.addresses:
            self._metrics.not_announced(key, self.protocol, ip)
        self._recorder.release((key, node_assigned(self.node).reason, self.protocol))
        self.status_changed(key)

    def failed(self, key: ServiceKey, subject: EventSubject, events: list[EventNote]) -> None:
        """Send Warning events on why this node cannot announce a Service, until `not_failed`."""
        self._recorder.keep((key, self.protocol), subject, events)

    def not_failed(self, key: ServiceKey) -> None:
        """Stop repeating the Warning events that say that this node cannot announce the Service."""
        self._recorder.end((key, self.protocol))
