"""What users see of this node's routes: events, metrics, the log and ServiceBGPStatus."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Delivery, WithholdReason, is_moved, node_assigned
from ferrolb.speaker.reports import log_announced, log_withdrawn

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ferrolb.model import NodeName, PoolName, ServiceKey
    from ferrolb.platform.reconcile import EventSubject, Recorder
    from ferrolb.platform.telemetry import SpeakerMetrics

PROTOCOL: Final = "bgp"

_NOTHING: Final = Delivery()


class RouteReports:
    """Reports changes of this node's BGP routes in logs, metrics and Kubernetes events.

    A Service gets its `nodeAssigned` event only once one of its routes has been sent to a router.
    """

    def __init__(
        self,
        *,
        node: NodeName,
        metrics: SpeakerMetrics,
        recorder: Recorder,
        status_changed: Callable[[ServiceKey], None],
        is_resumed: Callable[[ServiceKey], bool],
    ) -> None:
        """Create the reporter of this node's BGP routes, with no Service reported yet.

        `is_resumed` returns whether the speaker had reported a Service as announced before its
        restart. The `nodeAssigned` Event of such a Service is not recorded again.
        """
        self._note = node_assigned(node)
        self._metrics = metrics
        self._recorder = recorder
        self._status_changed = status_changed
        self._is_resumed = is_resumed
        self._deliveries: dict[ServiceKey, Delivery] = {}
        # reported by the previous run, and still waiting for their first session
        self._resumed: set[ServiceKey] = set()

    def delivery_of(self, key: ServiceKey) -> Delivery:
        """Return which of a Service's routes were last reported as sent or missing."""
        return self._deliveries.get(key, _NOTHING)

    def announced(self) -> Iterator[ServiceKey]:
        """Return the Services with a route that is sent or pending."""
        return (key for key, delivery in self._deliveries.items() if delivery.peers)

    def sent(self) -> Iterator[ServiceKey]:
        """Return the Services with a route that a router has."""
        return (key for key, delivery in self._deliveries.items() if delivery.is_sent)

    def incomplete(self) -> list[ServiceKey]:
        """Return the Services with an address that no router has from this node."""
        return [key for key, delivery in self._deliveries.items() if delivery.missing]

    def update(
        self, key: ServiceKey, subject: EventSubject, *, pool: PoolName, delivery: Delivery
    ) -> None:
        """Report in log, metrics and events which of a Service's routes have reached routers."""
        if key not in self._deliveries and self._is_resumed(key):
            self._resumed.add(key)
        before = self.delivery_of(key)
        self._deliveries[key] = delivery
        is_replaced = delivery.addresses and not delivery.missing
        reason = WithholdReason.LOAD_BALANCER_IP_CHANGED if is_replaced else WithholdReason.NO_PEER
        self._change(key, before, delivery, reason=reason)
        if delivery.addresses and is_moved(before.addresses, delivery.addresses):
            log_announced(key, delivery.addresses, pool, protocol=PROTOCOL)
        events = [self._note] if delivery.is_sent else []
        if self._recorder.keep((key, PROTOCOL), subject, events, is_recorded=key in self._resumed):
            self._resumed.discard(key)

    def forget_previous_run(self) -> None:
        """Stop suppressing the `nodeAssigned` Events already recorded before the speaker restarted.

        A Service whose routes are still unsent may have got a Warning by now. Without a new Event
        when they are sent, that Warning would remain its latest one.
        """
        self._resumed.clear()

    def withdrawn(self, key: ServiceKey, reason: str) -> None:
        """Report that this node should no longer announce a Service."""
        self._resumed.discard(key)
        self._recorder.end((key, PROTOCOL))
        self._change(key, self._deliveries.pop(key, _NOTHING), _NOTHING, reason=reason)

    def _change(self, key: ServiceKey, before: Delivery, now: Delivery, *, reason: str) -> None:
        if (before.peers, before.is_sent) != (now.peers, now.is_sent):
            self._status_changed(key)
        if before.addresses == now.addresses:
            return
        old = set(before.addresses)
        new = set(now.addresses)
        if old - new:
            log_withdrawn(key, before.addresses, reason, protocol=PROTOCOL)
        for ip in old - new:
            self._metrics.not_announced(key, PROTOCOL, ip)
        for ip in new - old:
            self._metrics.announced(key, PROTOCOL, ip)
