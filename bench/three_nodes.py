"""A lab of three nodes with a chosen number of addresses each. The first node can die."""

import asyncio
import itertools
import time
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from ipaddress import IPv6Network, ip_address
from typing import Final, NamedTuple

from bench.bgp import create_service
from bench.cluster import at_once
from bench.counts import await_last_write, read_statuses
from bench.labs import lab_of
from bench.objects import POOL_RANGE, address_text, advertisement_object, pool_object, service_name
from bench.pod_links import PodLinks
from bench.programs import BenchError
from bench.quota import cpu_quota
from bench.trial import Trial
from bench.usage import run_time_s
from ferrolb.decisions.election import elect
from ferrolb.model import IPAddress, JsonObject, NodeName
from ferrolb.platform.kube import ENDPOINT_SLICES, IP_ADDRESS_POOLS, L2_ADVERTISEMENTS, connect
from ferrolb.platform.runtime import DEFAULT_NAMESPACE
from ferrolb.sandbox.lab import DEFAULT_SERVICE_NETWORKS, Judge, Lab, LabOptions, ProxyKind

NODES: Final = (NodeName("n1"), NodeName("n2"), NodeName("n3"))
_VICTIM, *SURVIVORS = NODES

POD_S: Final = 2.0
"""From one replaced Pod to the next."""

_IPV6_RANGE: Final = IPv6Network("2001:db8:18::/112")
_DEATH: Final = ("port-down", "kill")
_DEADLINE_S: Final = 300.0
_POLL_S: Final = 1.0
_REPEATS_S: Final = 5.0
"""Both products repeat an announcement for so long."""


class Death(NamedTuple):
    """What the failover of a node's addresses has taken."""

    last_s: float
    """Until the first frame for the last address."""
    cpu_s: float
    """Of the busiest survivor, until it has reported all moves."""


class ThreeNodes:
    """Three speakers, and Services whose addresses are chosen for the node that they elect."""

    def __init__(self, lab: Lab, *, is_dual_stack: bool) -> None:
        self.lab = lab
        self._is_dual_stack = is_dual_stack
        self._witness = Judge(lab).witness
        self._homes: dict[IPAddress, NodeName] = {}
        self.needless_moves: Counter[int | None] = Counter()
        """By quota, how many addresses have left a living node after a death."""

    def grow(self, moving: int, *, staying: int) -> None:
        """Add Services until the first node and each other have so many, and let all settle."""
        new = {
            number: node
            for node in NODES
            for number in itertools.islice(
                _numbers_electing(node), moving if node == _VICTIM else staying
            )
            if _address(number) not in self._homes
        }
        if not new:
            return
        since = time.monotonic()
        asyncio.run(self._create(new))
        homes = {ip: node for number, node in new.items() for ip in self._addresses(number)}
        self._homes |= homes
        self._settle(homes, since)

    def death(self, millicores: int | None) -> Death:
        """Switch the first node off. The others have this quota until its addresses have moved."""
        lost = self._of_victim()
        before = [*map(self.cpu_s, SURVIVORS)]
        with self.limited(SURVIVORS if millicores else (), millicores or 0):
            died_at = min(self.lab.fault(kind, _VICTIM).at for kind in _DEATH)
            for _ in _polls("the dead node's addresses have not moved"):
                moves = self.moves(died_at)
                if moves.keys() >= lost.keys():
                    break
        self._await_reports(SURVIVORS)
        used = (self.cpu_s(node) - then for node, then in zip(SURVIVORS, before, strict=True))
        death = Death(max(moves[ip] for ip in lost) - died_at, max(used))
        self.needless_moves[millicores] += len(self.moves(died_at).keys() - lost.keys())
        return death

    def revive(self) -> None:
        """Start the dead node again, and wait until it has its addresses back."""
        since = time.monotonic()
        for kind in _DEATH:
            self.lab.heal(kind, _VICTIM)
        self._settle(self._of_victim(), since)

    def moves(self, since: float) -> dict[IPAddress, float]:
        """Return when addresses were first announced by another node than the elected one."""
        first: dict[IPAddress, float] = {}
        for claim in self._witness.claims(since):
            if claim.kind.is_claim and self._homes.get(claim.ip, claim.node) != claim.node:
                first.setdefault(claim.ip, claim.t)
        return first

    def replace_pods(self, nodes: Collection[PodLinks], *, seconds: float) -> int:
        """Keep replacing a Pod on each node, and one Service's endpoint; return how often."""
        until = time.monotonic() + seconds
        rounds = 0
        while time.monotonic() < until:
            rounds += 1
            for links in nodes:
                links.delete()
            time.sleep(POD_S / 2)
            for links in nodes:
                links.add()
            asyncio.run(self._set_endpoint(f"10.244.1.{10 + rounds % 2}"))
            time.sleep(POD_S / 2)
        return rounds

    @contextmanager
    def limited(self, nodes: Iterable[NodeName], millicores: int) -> Iterator[None]:
        """Give each of these speakers a quota until the block ends."""
        with ExitStack() as quotas:
            for node in nodes:
                quota = cpu_quota(self.lab, node, self._pid(node), millicores=millicores)
                quotas.enter_context(quota)
            yield

    def cpu_s(self, node: NodeName) -> float:
        """Return the CPU time that a speaker has used."""
        return run_time_s(self.lab, node, self._pid(node))

    def _pid(self, node: NodeName) -> int:
        programs = self.lab.status().programs
        return next(program.pid for program in programs if program.name == f"speaker-{node}")

    def _of_victim(self) -> dict[IPAddress, NodeName]:
        return {ip: node for ip, node in self._homes.items() if node == _VICTIM}

    def _settle(self, homes: Mapping[IPAddress, NodeName], since: float) -> None:
        for _ in _polls("addresses are not on their elected nodes"):
            claims = self._witness.claims(since)
            if {(each.ip, each.node) for each in claims if each.kind.is_claim} >= homes.items():
                break
        time.sleep(_REPEATS_S - _POLL_S)
        self._await_reports(NODES)

    def _await_reports(self, nodes: Collection[NodeName]) -> None:
        """Wait until each Service has a status object on these nodes, and all events are out."""
        services = sum(ip.version == 4 for ip in self._homes)
        for _ in _polls("status objects are missing"):
            statuses = asyncio.run(read_statuses(self.lab.kubeconfig))
            if sum(node in nodes for node in statuses.values()) == services:
                break
        asyncio.run(await_last_write(self.lab.kubeconfig))

    def _addresses(self, number: int) -> tuple[IPAddress, ...]:
        ipv4 = _address(number)
        return (ipv4, _IPV6_RANGE[1 + number]) if self._is_dual_stack else (ipv4,)

    async def _create(self, numbers: Iterable[int]) -> None:
        async with connect(self.lab.kubeconfig) as client:
            if not self._homes:
                pools = IP_ADDRESS_POOLS.path(DEFAULT_NAMESPACE)
                await client.create(pools, pool_object(*[_IPV6_RANGE] * self._is_dual_stack))
                advertisements = L2_ADVERTISEMENTS.path(DEFAULT_NAMESPACE)
                await client.create(advertisements, advertisement_object())
            await at_once(
                numbers,
                lambda number: create_service(client, number, *self._addresses(number)[1:]),
            )

    async def _set_endpoint(self, address: str) -> None:
        patch: JsonObject = {"endpoints": [{"addresses": [address], "nodeName": _VICTIM}]}
        async with connect(self.lab.kubeconfig) as client:
            await client.patch(ENDPOINT_SLICES.path("default", service_name(0)), patch)


@contextmanager
def three_nodes(
    trial: Trial, *flags: str, is_dual_stack: bool = False, proxy: ProxyKind = ProxyKind.NONE
) -> Iterator[ThreeNodes]:
    """Run the lab until the block ends. The flags are for FerroLB's speakers."""
    options = LabOptions(
        name="busy",
        root=trial.folder,
        api=trial.sizes.server.kind,
        kube_proxy=proxy,
        service_networks=(*DEFAULT_SERVICE_NETWORKS, POOL_RANGE, _IPV6_RANGE),
        speaker_arguments=flags,
    )
    with lab_of(options, is_metallb=trial.is_metallb) as lab:
        yield ThreeNodes(lab, is_dual_stack=is_dual_stack)


def _address(number: int) -> IPAddress:
    return ip_address(address_text(number))


def _numbers_electing(node: NodeName) -> Iterator[int]:
    return (n for n in itertools.count() if elect(_address(n), NODES, scores={})[0] == node)


def _polls(failure: str) -> Iterator[None]:
    deadline = time.monotonic() + _DEADLINE_S
    while time.monotonic() < deadline:
        time.sleep(_POLL_S)
        yield
    raise BenchError(f"{failure} after {_DEADLINE_S:.0f} s")
