"""Has the service proxy choose again if it has chosen a dead node's Pod for a new connection.

Two speakers ping each node with such Pods. Only while they miss one does this speaker ping it too,
and only while it is dead does this node have rules. A wrong verdict just leaves some Pods idle.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.liveness import BEAT_S
from ferrolb.platform.net import NetlinkError, Steering, SteeringRules
from ferrolb.platform.telemetry import follow_redirected, get_logger
from ferrolb.speaker.connectivity import NodeWitnesses
from ferrolb.speaker.members.subscriber import Subscriber
from ferrolb.speaker.steering.pods import PodIndex

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.model import IPAddress, NodeName, ServiceKey
    from ferrolb.speaker.interfaces.component import Interfaces
    from ferrolb.speaker.kernel_rules.proxies import KubeProxy
    from ferrolb.speaker.members.component import OtherSpeakers
    from ferrolb.speaker.members.membership import Members
    from ferrolb.speaker.shared import Shared

RENEW_S: Final = 1.0
"""Seconds between two writes of the rules while a node is dead. They expire soon without."""

REST_S: Final = 10.0
"""Seconds between two looks at the service proxy."""

GATHER_S: Final = 0.01
"""Changes of Services are gathered for so long."""

LINGER_S: Final = 5.0
"""A dead node's Pod is avoided for so long after its endpoint has gone. The proxy lags behind."""

UNMET_S: Final = 60.0
"""A new speaker also watches the nodes that it has not met, for so long.

They may have died before its start. After this time, Kubernetes has removed their Pods.
"""

MAX_PINGED: Final = 64
"""The most nodes that are pinged at a time. A node that is cut off misses all others."""


class DeadPods:
    """Keeps new connections from the Pods of dead nodes. It needs `NET_ADMIN` and fast failover."""

    def __init__(
        self,
        shared: Shared,
        interfaces: Interfaces,
        speakers: OtherSpeakers,
        members: Members,
        *,
        kube_proxy: KubeProxy,
        is_announced: Callable[[ServiceKey], bool],
    ) -> None:
        self._interfaces = interfaces
        self._members = members
        self._now = shared.now
        self._unmet_until = shared.now() + UNMET_S
        self._failover = speakers.failover
        self._liveness = speakers.failover.machine.liveness
        self._kube_proxy = kube_proxy
        self._is_announced = is_announced
        self._pods = PodIndex(shared)
        self._rules = SteeringRules()
        witnesses = NodeWitnesses(interfaces, speakers, missed=self._liveness.echoes.doubted)
        self._subscriber = Subscriber(
            speakers, witnesses.is_connected, beat_s=BEAT_S, changed=self._on_results
        )
        self._dead: frozenset[NodeName] = frozenset()
        self._avoided_until: dict[tuple[IPAddress, IPAddress], float] = {}
        self._written: Steering | None = None
        self._failure = ""
        self._is_touched = asyncio.Event()
        self._is_on = False
        follow_redirected(shared.registry, lambda: self._rules.redirected)
        speakers.failover.report_doubts(self.touch)

    @property
    def works(self) -> bool:
        """Whether this node would steer, as far as it knows."""
        return self._is_on and not self._failure

    def touch(self) -> None:
        """Schedule an update: the speakers, or what is known about their nodes, have changed."""
        self._is_touched.set()

    def reconcile(self, key: ServiceKey) -> None:
        """Follow a Service's endpoints, and whether this node announces it."""
        if self._pods.reconcile(key) or self._liveness.echoes.doubted():
            self.touch()

    async def run(self) -> None:
        """Run until cancelled, and then remove the rules."""
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(self._subscriber.run(), name="dead nodes")
                while True:
                    self._is_touched.clear()
                    self._is_on = not await self._kube_proxy.doubt()
                    self._follow_nodes()
                    await self._write(self._pairs())
                    await asyncio.sleep(GATHER_S)
                    with suppress(TimeoutError):
                        async with asyncio.timeout(RENEW_S if self._dead else REST_S):
                            await self._is_touched.wait()
        finally:
            await self._write(frozenset())

    def _follow_nodes(self) -> None:
        """Have the nodes watched. One that was never in the gossip may be behind a firewall."""
        members, echoes = self._members, self._liveness.echoes
        unmet = members.discovery.nodes.values() if self._now() < self._unmet_until else ()
        known = members.names.union(members.former, unmet) if self._is_on else frozenset()
        lingering = self._dead if self._avoided_until else frozenset()
        watched = lingering.union(self._pods.nodes & known)
        self._failover.machine.nodes.watch_slowly(watched)
        # a successor pings the owner already, and needs the rules as soon as it has taken over
        needed = [
            name
            for name in sorted(echoes.doubted() & watched)
            if name in self._dead
            or any(map(self._is_announced, self._pods.services_on(name)))
            or self._failover.machine.nodes.may_succeed(name)
        ]
        self._subscriber.follow(dict.fromkeys(needed[:MAX_PINGED], ()))
        self._on_results()
        if self._failover.machine.has_news:
            self._failover.act_soon()

    def _on_results(self) -> None:
        """A node stays dead until it answers, also while a takeover counts its silence anew."""
        liveness = self._liveness
        outages = self._subscriber.subscription.outages(
            lambda name: liveness.times_of(name).harmless_s, reconnect_s=0.0
        )
        dead = frozenset(name for name in outages if outages[name].is_dead or name in self._dead)
        if not dead >= self._dead:
            self._avoided_until = {}
        if dead != self._dead:
            self._dead = dead
            self.touch()

    def _pairs(self) -> frozenset[tuple[IPAddress, IPAddress]]:
        now = self._now()
        lingering = {pair: until for pair, until in self._avoided_until.items() if now < until}
        pods = self._pods.pairs(self._dead)
        self._avoided_until = lingering | dict.fromkeys(pods, now + LINGER_S)
        return frozenset(self._avoided_until)

    async def _write(self, pairs: frozenset[tuple[IPAddress, IPAddress]]) -> None:
        usable = self._interfaces.usable
        wanted = Steering(pairs, {index: usable[index].name for index in usable} if pairs else {})
        if not pairs and wanted == self._written:
            return
        if bool(pairs) != bool(self._written and self._written.pairs):
            news = "new connections avoid the Pods of dead nodes" if pairs else "no Pod is avoided"
            get_logger().info(news, nodes=sorted(self._dead))
        self._written = wanted
        try:
            await asyncio.to_thread(self._rules.write, wanted)
        except (OSError, NetlinkError) as error:
            if pairs and str(error) != self._failure:
                get_logger().warning("a dead node's Pods cannot be avoided", reason=str(error))
            self._failure = str(error)
        else:
            self._failure = ""
