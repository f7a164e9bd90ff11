"""Asks witnesses whether this node is still connected; `Witnesses` weighs their answers."""

from __future__ import annotations

import asyncio
from contextlib import closing
from ipaddress import IPv6Address
from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.liveness import Witness
from ferrolb.platform import clock
from ferrolb.platform.net import Echoes, default_gateways, is_listening
from ferrolb.protocols.arp_ndp import WINDOW_S

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable

    from ferrolb.model import NodeName
    from ferrolb.speaker.interfaces.component import Interfaces
    from ferrolb.speaker.members.component import OtherSpeakers
    from ferrolb.speaker.members.failover import Failover

AGAIN_S: Final = 0.25
"""The least time between two ARP or NDP requests to a host. They share the ARP rate limit."""

WITNESSES: Final = 2
"""So many other nodes are asked whether this one is connected."""


class Connectivity:
    """Sends the requests of the components that the failover machine does not run."""

    def __init__(self, interfaces: Interfaces, failover: Failover) -> None:
        self._interfaces = interfaces
        self._machine = failover.machine
        self._witnesses = failover.machine.witnesses

    def hosts_on(self, indexes: Iterable[int]) -> list[Witness]:
        """Return the witnesses on these interfaces."""
        known = self._interfaces.by_index
        return self._machine.witnesses_on({known[each].name for each in indexes if each in known})

    async def is_connected(
        self,
        asked: Collection[Witness],
        *,
        ports: Iterable[tuple[Witness, int]] = (),
        since: float,
        limit_s: float,
        trust_s: float = AGAIN_S,
    ) -> bool:
        """Return after `limit_s` whether a witness answers, or one of its `ports` does.

        `since` is when the silence began that is to be judged. A host that has answered ARP or NDP
        in that silence is asked again only after `trust_s`.
        """
        witnesses = self._witnesses
        began = clock.now()
        with closing(Echoes()) as echoes:
            for witness in asked:
                if not witness.interface:
                    echoes.send(witness.host)
                    witnesses.on_request(witness, now=began)
                    continue
                last_at = witnesses.asked_at(witness)
                has_answered = witnesses.has_reply([witness], since=max(since, last_at))
                if began >= last_at + (trust_s if has_answered else AGAIN_S):
                    self._request(witness, began)
            asked_at = {witness: witnesses.asked_at(witness) for witness in asked}
            connecting = (self._connect(each, port, limit_s) for each, port in ports)
            await asyncio.gather(*connecting, asyncio.sleep(limit_s))
            for ip in echoes.take_replies():
                witnesses.on_answer(Witness(ip), now=clock.now())
        return witnesses.is_connected(asked_at, since=min(since, began - AGAIN_S))

    def _request(self, witness: Witness, now: float) -> None:
        ip, name = witness
        budget = self._interfaces.budget
        if ip.version == 6 or budget.take(name, frames=1, is_probe=False, now=now) is None:
            self._interfaces.frames.probe_through(name, ip, None, is_ordinary=True)
            self._witnesses.on_request(witness, now=now)

    async def _connect(self, witness: Witness, port: int, limit_s: float) -> None:
        ip, name = witness
        if ip.version == 6 and ip.is_link_local and name:
            ip = IPv6Address(f"{ip}%{name}")
        if await is_listening(ip, port, limit_s=limit_s) is not None:
            self._witnesses.on_answer(witness, now=clock.now())


class NodeWitnesses:
    """Asks other nodes whether this one is connected to them, for a `Subscriber`."""

    def __init__(
        self,
        interfaces: Interfaces,
        speakers: OtherSpeakers,
        *,
        missed: Callable[[], Collection[NodeName]],
    ) -> None:
        """`missed` returns the nodes that would not answer."""
        self._interfaces = interfaces
        self._members = speakers.members
        self._connectivity = Connectivity(interfaces, speakers.failover)
        self._missed = missed

    async def is_connected(self, *, since: float, limit_s: float, is_thorough: bool) -> bool:
        """Ask other nodes, and then hosts too, whose requests share the ARP rate limit.

        A node that knows neither counts as connected while it has a link.
        """
        if (members := self._members) is None:
            return False
        own, missed = members.address, self._missed()
        others = [each for each in members.current if each.address != own]
        gossip = [*islice((each.address for each in others if each.name not in missed), WITNESSES)]
        usable = self._interfaces.usable
        linked = [index for index in usable if any(own.ip in net for net in usable[index].subnets)]
        linked = linked or [index for index in default_gateways() if index in usable]
        of_nodes = {each.address.ip for each in (*others, *members.former.values())}
        hosts = [each for each in self._connectivity.hosts_on(linked) if each.host not in of_nodes]
        if len(missed) <= 1 and not (gossip or hosts):
            await asyncio.sleep(limit_s)
            return bool(linked)
        return await self._connectivity.is_connected(
            [*(Witness(each.ip) for each in gossip), *(hosts if is_thorough else ())],
            ports=[(Witness(each.ip), each.port) for each in gossip if is_thorough],
            since=since,
            limit_s=limit_s,
            trust_s=WINDOW_S,  # a takeover needs the rest of the ARP rate limit just now
        )
