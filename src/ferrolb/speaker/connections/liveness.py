"""Probes the nodes that packets are forwarded to, while their speaker is absent or in doubt."""

from __future__ import annotations

import asyncio
from contextlib import closing
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.connections import reaches_any
from ferrolb.platform.net import Echoes, is_listening

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.decisions.connections import ForwardingInterface, Peers
    from ferrolb.model import NodeName
    from ferrolb.speaker.connectivity import Connectivity
    from ferrolb.speaker.members.component import OtherSpeakers
    from ferrolb.speaker.shared import Shared

ECHO_S: Final = 0.025
"""Seconds between the echoes of a probe, until one is answered. A few lost ones prove nothing."""

_ECHOES_PER_CONNECTION: Final = 4


class Liveness:
    """Tells `Peers` which of its doubtful nodes answer, and whether this node is cut off."""

    def __init__(
        self,
        shared: Shared,
        speakers: OtherSpeakers,
        peers: Peers,
        *,
        connectivity: Connectivity,
        interfaces: Callable[[], tuple[ForwardingInterface, ...]],
        changed: Callable[[], None],
    ) -> None:
        """`changed` is called when a node may have fallen silent, or has returned."""
        self._shared = shared
        self._members = speakers.members
        self._nodes = speakers.failover.machine.nodes
        self._peers = peers
        self._connectivity = connectivity
        self._interfaces = interfaces
        self._changed = changed
        self._has_doubts = asyncio.Event()
        self._is_cut_off = False

    def touch(self) -> None:
        """Begin to probe, if some node is in doubt."""
        if self._peers.doubtful:
            self._has_doubts.set()

    async def run(self) -> None:
        """Probe until cancelled."""
        while await self._has_doubts.wait():
            while doubtful := self._peers.doubtful:
                await self._probe(doubtful)
            self._has_doubts.clear()
            self._is_cut_off = False

    async def _probe(self, doubtful: list[NodeName]) -> None:
        peers = self._peers
        shared = [one for one in self._interfaces() if reaches_any([one], peers.offers)]
        nodes = (*doubtful, *peers.witnesses)
        probe_s = peers.probe_s(now=self._shared.now())
        alive: set[NodeName] = set()
        offered = (each for offer in peers.offers.values() for each in offer.interfaces)
        of_nodes = {ip for each in offered for ip in each.ips}
        known = self._connectivity.hosts_on(each.index for each in shared)
        hosts = [each for each in known if each.host not in of_nodes]
        is_heard = False
        async with asyncio.TaskGroup() as group:
            for name in nodes:
                group.create_task(self._ask(name, shared, alive, probe_s), name="probe a node")
            await asyncio.sleep(probe_s / 2)
            if alive:
                await asyncio.sleep(probe_s / 2)
            else:  # only now: these requests share the ARP rate limit with a takeover
                is_heard = await self._connectivity.is_connected(
                    hosts, since=self._shared.now(), limit_s=probe_s / 2
                )
        has_link = reaches_any(self._interfaces(), peers.offers)
        knows_others = len(nodes) + len(hosts) > 1
        was_cut_off = self._is_cut_off
        self._is_cut_off = not (alive or is_heard) and (knows_others or not has_link)
        if self._is_cut_off and has_link and not was_cut_off:
            return  # one lost request must not make the clients wait for another hold
        had_silent = bool(peers.silent)
        for name in doubtful:
            peers.on_probe(
                name,
                is_answered=name in alive,
                is_shutting_down=self._is_shutting_down(name),
                is_cut_off=self._is_cut_off,
                now=self._shared.now(),
            )
        if had_silent or peers.silent:
            self._changed()

    def _is_shutting_down(self, name: NodeName) -> bool:
        """Return whether a node's speaker has ended, or is missing after a drain."""
        node = self._shared.watches.nodes.get(("", name))
        is_drained = node is None or node.is_cordoned  # a drained Node may be deleted first
        is_present = self._members is not None and self._members.is_present(name)
        return self._nodes.has_ended(name) or (is_drained and not is_present)

    async def _ask(
        self,
        name: NodeName,
        through: list[ForwardingInterface],
        alive: set[NodeName],
        probe_s: float,
    ) -> None:
        """Add a node to `alive` once it answers an ICMP echo, or at its gossip port.

        Neither alone is enough: a firewall may drop ICMP, and a hung speaker's TCP backlog fills.
        Echoes go to all its addresses beside `through`, as only the gossip's network may be down.
        """
        address = None if self._members is None else self._members.address_of(name)
        if address is None:
            return
        offer = self._peers.offers.get(name)
        offered = (ip for other in (offer.interfaces if offer else ()) for ip in other.ips)
        ips = {address.ip, *(ip for ip in offered if any(own.is_beside(ip) for own in through))}
        # a node that is cut off misses all others, for minutes
        tries = 2 if self._is_cut_off else round(probe_s / ECHO_S)

        async def connect(limit_s: float) -> None:
            if await is_listening(*address, limit_s=limit_s) is not None:
                alive.add(name)

        with closing(Echoes()) as echoes:
            async with asyncio.TaskGroup() as group:
                for left in range(tries, 0, -1):
                    for ip in ips:
                        echoes.send(ip)
                    if left < tries and left % _ECHOES_PER_CONNECTION == 1:
                        group.create_task(connect(probe_s * left / tries), name="gossip port")
                    await asyncio.sleep(probe_s / tries)
                    if echoes.take_replies():
                        alive.add(name)
                    if name in alive:
                        return
