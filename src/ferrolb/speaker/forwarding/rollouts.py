"""Asks health ports and terminating Pods while the Pods of `Local` Services are replaced."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.forwarding import Rollout, arrivals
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
        for service in (each for each in self._shared.watches.services.values() if each.is_local):
            key = ServiceKey(service.metadata.namespace, service.metadata.name)
            self._on_endpoints(key, Endpoints(), index.endpoints(key))
        async with asyncio.TaskGroup() as group:
            while True:
                group.create_task(self._follow(await self._begun.get()), name="rollout")

    def _on_endpoints(self, key: ServiceKey, before: Endpoints, after: Endpoints) -> None:
        service, node = self._shared.watches.services.get(key), self._shared.node
        if service is None or not service.is_local or node not in after.nodes:
            return
        arrived = arrivals(before, after) if service.health_port else ()
        if key not in self._rollouts and (arrived or node in after.terminating):
            self._rollouts[key] = Rollout(node)
            self._begun.put_nowait(key)
        if rollout := self._rollouts.get(key):
            rollout.on_endpoints(arrived, now=self._shared.now())
            self._publish(key, rollout)

    async def _follow(self, key: ServiceKey) -> None:
        shared, rollout = self._shared, self._rollouts[key]
        while service := shared.watches.services.get(key):
            endpoints, port = shared.endpoints.endpoints(key), service.health_port
            if not (shared.node in endpoints.terminating or rollout.arriving):
                break
            pods = set(shared.endpoints.draining(key, shared.node))
            await asyncio.gather(
                *(self._ask_pod(pod, rollout) for pod in pods - rollout.refused),
                *(self._ask_proxy(node, port, rollout) for node in rollout.nodes_to_ask(endpoints)),
            )
            self._publish(key, rollout)
            crowding = max(1, len(self._rollouts) / AT_FULL_RATE)
            await asyncio.sleep(crowding * rollout.pause_s(now=shared.now()))
        del self._rollouts[key]
        shared.endpoints.set_progress(key)

    async def _ask_pod(self, pod: tuple[IPAddress, int], rollout: Rollout) -> None:
        if await is_listening(*pod) is False:
            rollout.refused.add(pod)

    async def _ask_proxy(self, name: NodeName, port: int, rollout: Rollout) -> None:
        node = self._shared.watches.nodes.get(("", name))
        hosts = node.internal_ips or node.addresses if node else ()
        if any(await asyncio.gather(*(health_at(host, port) for host in hosts))):
            rollout.on_healthy(name, now=self._shared.now())

    def _publish(self, key: ServiceKey, rollout: Rollout) -> None:
        index, node = self._shared.endpoints, self._shared.node
        endpoints, pods = index.endpoints(key), set(index.draining(key, node))
        rollout.end_waits(endpoints, now=self._shared.now())
        rollout.refused.intersection_update(pods)
        refuses = node in endpoints.terminating and pods and pods == rollout.refused
        index.set_progress(key, arriving=rollout.arriving, refusing=[node] if refuses else ())
