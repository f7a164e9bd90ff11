"""Finds out whether the network lets this node send packets with a client's source address.

Port security and IP source guard drop them. Forwarded packets would then vanish, and their clients
would hang instead of getting a reset.
"""

from __future__ import annotations

import asyncio
import random
from collections import deque
from contextlib import closing, suppress
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.connections import neighbours_by_path, used_paths
from ferrolb.platform import clock
from ferrolb.platform.net import SourceProbes, default_gateways
from ferrolb.protocols.syn import FOREIGN_SOURCES, Role, SourceProbe

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

    from ferrolb.decisions.connections import ForwardingInterface, Neighbour, Path
    from ferrolb.model import IPAddress, MacAddress, NodeName
    from ferrolb.speaker.interfaces.component import Interfaces

REPEAT_S: Final = 60.0
"""Seconds between two tests of a path."""

RETRY_S: Final = 1.0
"""The pause after a test that no node has answered. It doubles, up to `REPEAT_S`."""

ANSWER_S: Final = 0.05
"""Between two foreign packets of one test."""

MISSED: Final = 12
"""So many foreign packets must be missed, and none arrive, for a path to count as filtered.

With 20 % loss on every port, that happens by chance once in 200,000 tests.
"""

UNANSWERED: Final = 4
"""After so many questions without an answer, the test goes on with another node."""

MAX_ASKED: Final = 3
"""The most nodes that one test asks. A speaker that is absent or older does not answer."""

_REMEMBERED: Final = 256
"""The most foreign packets of other nodes that await their question."""

type _Nodes = Mapping[NodeName, tuple[ForwardingInterface, ...]]


class SourceCheck:
    """Tests each path to other nodes, and answers their tests."""

    def __init__(self, interfaces: Interfaces, *, changed: Callable[[], None]) -> None:
        """`changed` is called when a test has a new result."""
        self._interfaces = interfaces
        self._changed = changed
        self._probes = SourceProbes(self._on_probe)
        self._chance = random.SystemRandom()
        self._own: tuple[ForwardingInterface, ...] = ()
        self._nodes: _Nodes = {}
        self._neighbours: dict[Path, list[Neighbour]] = {}
        self._passes: dict[Path, bool] = {}
        self._tested_at: dict[Path, float] = {}  # the same keys
        self._is_new = asyncio.Event()
        self._arrived: deque[int] = deque(maxlen=_REMEMBERED)
        self._number: int | None = None
        self._answers: list[Role] = []

    def set_network(self, own: tuple[ForwardingInterface, ...], nodes: _Nodes) -> None:
        """Set this node's interfaces, with or without a carrier, and those of the others."""
        if (own, nodes) != (self._own, self._nodes):
            self._own, self._nodes = own, nodes
            self._neighbours = neighbours_by_path(own, nodes.values())
            indexes = {interface.index for interface in own}
            for path in [path for path in self._passes if path.interface not in indexes]:
                del self._passes[path], self._tested_at[path]
            self._is_new.set()

    def unproven(self, addresses: Collection[IPAddress]) -> dict[str, bool]:
        """Return the interfaces that these addresses need, and that have not passed a test.

        Each maps to whether a test has shown a filter.
        """
        paths = self._neighbours.keys() | self._passes.keys()
        if all(map(self._passes.get, paths)):
            return {}
        used = used_paths(paths, self._own, addresses, gateways=default_gateways)
        untested_first = sorted(used, key=self._passes.__contains__)
        return {
            self._interfaces.by_index[path.interface].name: path in self._passes
            for path in untested_first
            if not self._passes.get(path)
        }

    async def run(self) -> None:
        """Test and answer, until cancelled."""
        pause_s = RETRY_S
        with closing(self._probes):
            while True:
                self._probes.open()
                self._is_new.clear()
                for path in [*filter(self._is_due, self._neighbours)]:
                    await self._test(path)
                has_results = self._neighbours.keys() <= self._passes.keys()
                pause_s = REPEAT_S if has_results else min(2 * pause_s, REPEAT_S)
                with suppress(TimeoutError):
                    async with asyncio.timeout(pause_s):
                        await self._is_new.wait()
                    pause_s = RETRY_S / 2

    def _is_due(self, path: Path) -> bool:
        return clock.now() >= self._tested_at.get(path, -inf) + REPEAT_S / 2

    async def _test(self, path: Path) -> None:
        neighbours = self._neighbours.get(path, [])
        for neighbour in self._chance.sample(neighbours, min(len(neighbours), MAX_ASKED)):
            passes = await self._ask(path, neighbour)
            if passes is not None:
                self._tested_at[path] = clock.now()
                if self._passes.get(path) is not passes:
                    self._passes[path] = passes
                    self._changed()
                return

    async def _ask(self, path: Path, neighbour: Neighbour) -> bool | None:
        """Return whether foreign packets reach a node; None if it does not say."""
        self._number = number = self._chance.getrandbits(32)
        answers: list[Role] = []
        self._answers = answers
        foreign = SourceProbe(Role.FOREIGN, FOREIGN_SOURCES[path.version], neighbour.ip, number)
        question = SourceProbe(Role.QUESTION, neighbour.own_ip, neighbour.ip, number)
        for asked in range(MISSED + UNANSWERED):
            interface = self._interfaces.usable.get(path.interface)
            if interface is None or asked - len(answers) >= UNANSWERED:
                break
            for probe in (foreign, question):
                self._probes.send(probe, interface.name, neighbour.mac)
            await asyncio.sleep(ANSWER_S)
            if Role.ARRIVED in answers or len(answers) >= MISSED:
                return Role.ARRIVED in answers
        return None

    def _on_probe(self, probe: SourceProbe, interface: str, sender: MacAddress) -> None:
        if not any(probe.destination in own.ips for own in self._own):
            return
        if probe.role is Role.FOREIGN:
            self._arrived.append(probe.number)
        elif probe.role is Role.QUESTION:
            role = Role.ARRIVED if probe.number in self._arrived else Role.MISSED
            answer = SourceProbe(role, probe.destination, probe.source, probe.number)
            self._probes.send(answer, interface, sender)
        elif probe.number == self._number and len(self._answers) <= MISSED:
            self._answers.append(probe.role)
