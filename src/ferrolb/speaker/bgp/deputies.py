"""Pings the *deputies*: the nodes to which this one has left routes.

The gossip needs seconds to suspect a dead node, and failover pings only the owners of layer-2
addresses. Meanwhile a router might have no route to a working node.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from contextlib import closing
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net import Echoes, is_listening

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.model import NodeName, ServiceKey
    from ferrolb.speaker.members.membership import Members

BEAT_S: Final = 0.1
"""Seconds between two ICMP echoes to a deputy that answers."""

TRIES: Final = 10
"""After a missed echo, so many more are spread over the deputy's failover time.

Each goes with a connection to the gossip's port, because a firewall may drop ICMP.
"""

MAX_PINGED: Final = 16
"""The most deputies that are pinged at a time. The gossip finds the death of further ones."""


class Deputies:
    """Finds the deputies that have been silent for their failover time."""

    def __init__(
        self,
        members: Members,
        *,
        failover_s_of: Callable[[NodeName], float],
        changed: Callable[[], None],
    ) -> None:
        """`changed` is called when `silent` changes."""
        self._members = members
        self._failover_s_of = failover_s_of
        self._changed = changed
        self._by_service: dict[ServiceKey, frozenset[NodeName]] = {}
        self._services: Counter[NodeName] = Counter()  # no count is zero
        self._pinged: set[NodeName] = set()
        self._is_touched = asyncio.Event()
        self.silent: frozenset[NodeName] = frozenset()
        """Each stays here until it answers again, or the gossip gives it up."""

    def leave(self, key: ServiceKey, nodes: frozenset[NodeName]) -> None:
        """Set the nodes to which this one leaves a Service's routes."""
        before = self._by_service.pop(key, frozenset())
        if nodes:
            self._by_service[key] = nodes
        if nodes != before:
            self._services += Counter(nodes)
            self._services -= Counter(before)
            self._is_touched.set()

    async def run(self) -> None:
        """Ping the deputies, until cancelled."""
        async with asyncio.TaskGroup() as group:
            while await self._is_touched.wait():
                self._is_touched.clear()
                waiting = sorted(self._services.keys() - self._pinged)
                for name in waiting[: MAX_PINGED - len(self._pinged)]:
                    self._pinged.add(name)
                    group.create_task(self._ping(name), name="ping a deputy")

    async def _ping(self, name: NodeName) -> None:
        with closing(Echoes()) as echoes:
            while name in self._services or name in self.silent:
                is_silent = not await self._is_alive(name, echoes) and name in self._members.names
                if is_silent != (name in self.silent):
                    self.silent ^= {name}
                    self._changed()
        self._pinged.remove(name)
        self._is_touched.set()

    async def _is_alive(self, name: NodeName, echoes: Echoes) -> bool:
        if (address := self._members.address_of(name)) is not None:
            echoes.send(address.ip)
        await asyncio.sleep(BEAT_S)
        if address is None or echoes.take_replies():
            return True
        try_s = self._failover_s_of(name) / TRIES
        for _ in range(TRIES):
            echoes.send(address.ip)
            connecting = is_listening(*address, limit_s=try_s)
            is_open, _ = await asyncio.gather(connecting, asyncio.sleep(try_s))
            if is_open is not None or echoes.take_replies():
                return True
        return False
