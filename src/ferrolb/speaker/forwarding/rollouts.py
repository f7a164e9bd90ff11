"""Asks health ports and terminating Pods while the Pods of `Local` Services are replaced."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.forwarding import VANISHED_S, Rollout, arrivals
from ferrolb.model import Endpoints, ServiceKey
from ferrolb.platform.net import health_at, is_listening

if TYPE_CHECKING:
    from ferrolb.model import IPAddress, NodeName
    from ferrolb.speaker.shared import Shared

AT_FULL_RATE: Final = 5
"""With more rollouts at once, the pauses grow."""


class Rollouts:
    """Sets `arriving` and `refusing` in the endpoints of Services that have one on this node."""

    def __init__(self, shared: Shared) -> None:
        self._shared = shared
        self._rollouts: dict[ServiceKey, Rollout] = {}
        self._begun: asyncio.Queue[ServiceKey] = asyncio.Queue()

    async def run(self) -> None:
        """Follow rollouts, until cancelled."""
        index = self._shared.endpoints
        index.subscribe(self._on_endpoints)
        for service in self._shared.watches.services.values():
            if not service.is_local:
                continue
            key = ServiceKey(service.metadata.namespace, service.metadata.name)
            self._on_endpoints(key, Endpoints(), index.endpoints(key))
        async with asyncio.TaskGroup() as group:
            while True:
                key = await self._begun.get()
                group.create_task(self._follow(key, group), name="rollout")

    def _on_endpoints(self, key: ServiceKey, before: Endpoints, after: Endpoints) -> None:
        service = self._shared.watches.services.get(key)
        node = self._shared.node
        if service is None or not service.is_local or node not in after.nodes:
            return
        arrived = arrivals(before, after) if service.health_port else ()
        if key not in self._rollouts and (arrived or node in after.terminating):
            self._rollouts[key] = Rollout(node)
            self._begun.put_nowait(key)
        if rollout := self._rollouts.get(key):
            rollout.on_endpoints(arrived, now=self._shared.now())
            self._publish(key, rollout)

    async def _follow(self, key: ServiceKey, group: asyncio.TaskGroup) -> None:
        """Poll a Service's terminating Pods and arriving nodes, until there are none.

        The connections to Pods run in `group`, so that a silent Pod delays no other question.
        """
        shared = self._shared
        rollout = self._rollouts[key]
        while service := shared.watches.services.get(key):
            endpoints = shared.endpoints.endpoints(key)
            port = service.health_port
            if not (shared.node in endpoints.terminating or rollout.arriving):
                break
            rollout.set_draining(set(shared.endpoints.draining(key, shared.node)))
            for pod in rollout.take_pods_to_ask(now=shared.now()):
                group.create_task(self._ask_pod(key, *pod), name="terminating Pod")
            await asyncio.gather(
                *(self._ask_proxy(node, port, rollout) for node in rollout.nodes_to_ask(endpoints)),
            )
            self._publish(key, rollout)
            crowding = max(1, len(self._rollouts) / AT_FULL_RATE)
            await asyncio.sleep(crowding * rollout.pause_s(now=shared.now()))
        del self._rollouts[key]
        shared.endpoints.set_progress(key)

    async def _ask_pod(self, key: ServiceKey, ip: IPAddress, port: int) -> None:
        is_accepted = await is_listening(ip, port, limit_s=VANISHED_S)
        if is_accepted is None:
            return
        for rollout in self._rollouts.values():  # several Services may select the Pod
            rollout.on_pod_answer(ip, port, is_accepted=is_accepted)
        if not is_accepted and key in self._rollouts:
            self._publish(key, self._rollouts[key])

    async def _ask_proxy(self, name: NodeName, port: int, rollout: Rollout) -> None:
        node = self._shared.watches.nodes.get(("", name))
        if node is None:
            return
        hosts = node.internal_ips or node.addresses
        answers = await asyncio.gather(*(health_at(host, port) for host in hosts))
        if any(answers):
            rollout.on_healthy(name, now=self._shared.now())

    def _publish(self, key: ServiceKey, rollout: Rollout) -> None:
        index = self._shared.endpoints
        node = self._shared.node
        endpoints = index.endpoints(key)
        now = self._shared.now()
        rollout.set_draining(set(index.draining(key, node)))
        rollout.end_waits(endpoints, now=now)
        refusing = [node] if rollout.has_drained(endpoints, now=now) else []
        index.set_progress(key, arriving=rollout.arriving, refusing=refusing)
