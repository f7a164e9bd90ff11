"""What this speaker tells the others about its node: when it is ready, and what has failed.

After a reboot a speaker often runs before its node can forward anything. It counts as starting
until its Node is ready, its service proxy is healthy, and it can reach other nodes' Pods. Until
then the layer-2 election prefers other nodes, and announcing BGP routes is left to them. If
one of them fails later, the forwarding check (`decisions.forwarding`) says whether that counts.

Cilium passes these checks before it forwards. So a node that had to wait is *unproven* until probes
pass. A speaker that did not wait has probably just been restarted: it must advertise at once, or
the routers would drop the routes that they have kept for it.

A speaker stores nothing on its node. So a restart makes it forget which addresses an interface
served before it lost its carrier, and that the node runs no service proxy. The other speakers keep
gossiping both facts until it is back and has finished starting.

A starting speaker skips the check of the service proxy if no node has its port open, or if it gave
up on that port before its restart. It skips that of the Pod network if another node works without
routes to remote Pods. Without gossip, or beside MetalLB's speakers, it skips all.
"""

from __future__ import annotations

from enum import StrEnum
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce.node_health import Pods, Proxy
from ferrolb.decisions.election import Report, node_id

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.decisions.announce.pool_index import PoolIndex
    from ferrolb.model import FailedInterface, NodeName
    from ferrolb.protocols.arp_ndp import Reach

PROXY_WAIT_S: Final = 60.0
"""The longest wait for the service proxy and the Pod network, once the Node is ready.

The wait is limited because the health check may never pass: this node may run a different proxy
than the other nodes, or one with a different health port.
"""

HEAD_START_S: Final = 0.05
"""Seconds between gossiping that this node has recovered and taking its addresses back.

The other speakers then expect its gratuitous ARP or NDP, and do not mistake it for a conflict.
"""

MAX_REMEMBERED: Final = 8
"""The most other nodes whose failed interfaces, or lack of a service proxy, a speaker remembers.

It repeats these facts in its gossip metadata, whose size is limited.
"""


class Awaited(StrEnum):
    """What a starting speaker waits for: its Node, the service proxy, or the Pod network."""

    NODE = "node"
    PROXY = "proxy"
    PODS = "pods"


class Reporter:
    """Builds what this speaker gossips about its node's readiness and failed interfaces.

    `now` is monotonic seconds.
    """

    def __init__(self, node: NodeName, reach: Reach) -> None:
        self._node = node
        self._reach = reach
        self._others: Mapping[NodeName, Report] = {}
        self._remembered: dict[NodeName, tuple[FailedInterface, ...]] = {}
        self._proxy = Proxy.ABSENT
        self._pods = Pods.ROUTED
        self._without_proxy: dict[NodeName, None] = {}
        self._node_ready_at: float | None = None
        self._has_waited = False
        self._awaits_probes = False
        self.awaited: Awaited | None = Awaited.NODE
        """What the speaker is waiting for; None once it has started."""
        self.given_up: frozenset[Awaited] = frozenset()
        """The startup conditions, such as a healthy proxy, that timed out and are still unmet."""

    @property
    def expects_pod_routes(self) -> bool:
        """Whether this node should have routes to remote Pods, as all other started nodes do.

        Unanswered pings to Pods alone prove no fault, since a NetworkPolicy may drop them.
        """
        working = [report for report in self._others.values() if not report.is_starting]
        return bool(working) and all(report.has_pod_routes for report in working)

    def on_members(self, reports: Mapping[NodeName, Report]) -> None:
        """Record the reports that the speakers gossip about their nodes' health.

        A node's failed interfaces and its lack of a service proxy are remembered, so that its
        speaker can learn them again after a restart.
        """
        self._without_proxy |= {
            name: None for name, report in self._others.items() if report.forgoes_proxy
        }
        self._others = {name: report for name, report in reports.items() if name != self._node}
        for name, report in self._others.items():
            if not report.is_starting:
                self._without_proxy.pop(name, None)
            if report.failed:
                self._remembered[name] = report.failed
            elif not report.is_starting:
                self._remembered.pop(name, None)
        for memory in (self._remembered, self._without_proxy):
            for name in list(memory)[:-MAX_REMEMBERED]:
                del memory[name]
        if self.awaited is not None:
            own = node_id(self._node)
            for failed in {
                failure
                for report in reports.values()
                for node, failure in report.remembered
                if node == own
            }:
                self._reach.inherit(failed)

    def on_probation(self, *, awaits_probes: bool) -> None:
        """Note whether the forwarding check has yet to end this node's probation."""
        self._awaits_probes = awaits_probes

    def on_health(
        self, *, is_node_ready: bool, proxy: Proxy, now: float, pods: Pods = Pods.ROUTED
    ) -> None:
        """Update what the starting speaker waits for: its Node, the proxy or the Pod network.

        Call `on_members` first: the other speakers' reports tell what to expect of this node.
        """
        self._proxy = proxy
        self._pods = pods
        missing = self._missing_prerequisites()
        if self.awaited is None:
            self.given_up = self.given_up.intersection(missing)
            return
        if not is_node_ready:
            self._has_waited = True
            self.awaited = Awaited.NODE
            self._node_ready_at = None
            return
        if self._node_ready_at is None:
            self._node_ready_at = now
        awaited = missing if now - self._node_ready_at < PROXY_WAIT_S else []
        if proxy is Proxy.ABSENT and self._had_no_proxy():
            awaited = [part for part in awaited if part is not Awaited.PROXY]
        self.awaited = awaited[0] if awaited else None
        self._has_waited |= bool(awaited)
        self.given_up = frozenset(() if awaited else missing)

    def _missing_prerequisites(self) -> list[Awaited]:
        """Return what this node lacks, of what the other nodes show that it should have."""
        missing = []
        others_have_proxy = any(report.has_proxy for report in self._others.values())
        expects_proxy = others_have_proxy or self._proxy is not Proxy.ABSENT
        if expects_proxy and self._proxy is not Proxy.HEALTHY:
            missing.append(Awaited.PROXY)
        if self._pods is Pods.UNREACHED and self.expects_pod_routes:
            missing.append(Awaited.PODS)
        return missing

    def _had_no_proxy(self) -> bool:
        """Return whether this node's previous speaker had given up waiting for a proxy."""
        own = node_id(self._node)
        return any(own in report.without_proxy for report in self._others.values())

    def report(self, pools: PoolIndex | None) -> Report:
        """Return this node's readiness and failed interfaces; `pools` is None until known."""
        absent = (
            (name, failed)
            for name, failed in self._remembered.items()
            if name not in self._others or self._others[name].is_starting
        )
        wanted = {
            name
            for report in self._others.values()
            for failure in report.failed
            for name in failure.segments
        }
        wanted.update(
            name
            for report in self._others.values()
            for fault in report.findings.faults
            for name in fault.segments
        )
        is_starting = self.awaited is not None or pools is None
        return Report(
            is_starting=is_starting,
            is_unproven=self._has_waited and self._awaits_probes and not is_starting,
            has_proxy=self._proxy is not Proxy.ABSENT,
            forgoes_proxy=self._proxy is Proxy.ABSENT and Awaited.PROXY in self.given_up,
            without_proxy=frozenset(map(node_id, self._without_proxy)),
            has_pod_routes=self._pods is Pods.ROUTED or Awaited.PODS in self.given_up,
            failed=() if pools is None else self._reach.failed(pools.overlaps),
            segments=self._reach.segments(wanted),
            remembered=frozenset(
                (node_id(name), failure) for name, failures in absent for failure in failures
            ),
        )


def is_recovery(before: Report, after: Report) -> bool:
    """Return whether a node has finished starting or regained an interface, with no new failure."""
    has_started = before.is_starting and not after.is_starting
    has_regained = len(after.failed) < len(before.failed)
    return (has_started or has_regained) and set(after.failed) <= set(before.failed)
