"""Does the I/O for a component's `Subscription` to the failure detector."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final, Protocol

from ferrolb.decisions.liveness import BEAT_S
from ferrolb.platform.clock import now

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Set

    from ferrolb.model import IPAddress, NodeName
    from ferrolb.speaker.members.component import OtherSpeakers


class ConnectivityCheck(Protocol):
    """Asks a component's witnesses whether this node is connected."""

    async def __call__(self, *, since: float, limit_s: float, is_thorough: bool) -> bool:
        """Return the answer after `limit_s`. Unless `is_thorough`, send only pings."""


class Subscriber:
    """Checks this node's connectivity while a node is missed, and calls `changed` with news."""

    def __init__(
        self,
        speakers: OtherSpeakers,
        check: ConnectivityCheck,
        *,
        beat_s: float,
        changed: Callable[[], None],
    ) -> None:
        self._speakers = speakers
        self._failover = speakers.failover
        self._nodes = speakers.failover.machine.nodes
        self._echoes = speakers.failover.machine.liveness.echoes
        self._check = check
        self._changed = changed
        self._is_touched = asyncio.Event()
        self.subscription: Final = self._nodes.subscribe(beat_s=beat_s)
        speakers.failover.report_doubts(self._is_touched.set)

    def follow(
        self,
        nodes: Mapping[NodeName, Iterable[IPAddress]],
        *,
        unheard: Set[NodeName] = frozenset(),
    ) -> None:
        """Have these nodes pinged; see `Subscription.set_nodes`."""
        subscription = self.subscription
        before = (subscription.targets, subscription.unheard)
        subscription.set_nodes(nodes, unheard=unheard)
        if before != (subscription.targets, subscription.unheard):
            self._nodes.on_subscription_changed()
            self._failover.act_soon()
            self._is_touched.set()

    async def run(self) -> None:
        """Run until cancelled."""
        subscription = self.subscription
        while await self._is_touched.wait():
            self._is_touched.clear()
            while subscription.unheard or subscription.targets.keys() & self._echoes.doubted():
                await self._poll()
            self._end_checks()

    async def _poll(self) -> None:
        subscription, began = self.subscription, now()
        for name in sorted(subscription.unheard - subscription.exited):
            self._echoes.ask_once(name, now=began)
            self._failover.act_soon()
        if missed := subscription.missed():
            since = max(missed.values())
            is_connected = await self._check(
                since=since,
                limit_s=subscription.check_s(since, now=began),
                is_thorough=subscription.is_thorough,
            )
            subscription.on_check(is_connected=is_connected, began=began, now=now())
            self._changed()
        else:
            await asyncio.sleep(BEAT_S)
            self._end_checks()

    def _end_checks(self) -> None:
        """After this node was cut off, the gossip would need long to find the others again."""
        if self.subscription.end_checks() and (members := self._speakers.members):
            self._speakers.rejoin()
            for name in self.subscription.targets:
                members.ping(name)
        self._changed()
