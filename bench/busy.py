"""The cases `busy` and `starved`: speakers with little CPU, and Pods that come and go."""

import asyncio
import itertools
import time
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from ipaddress import ip_address
from typing import Final

from bench.bgp import create_service
from bench.labs import VIRTUAL, lab_of
from bench.objects import POOL_RANGE, address_text, advertisement_object, pool_object, service_name
from bench.pod_links import PodLinks, pod_links
from bench.programs import BenchError
from bench.quota import cpu_quota
from bench.trial import Trial
from bench.usage import run_time_s
from ferrolb.decisions.election import elect
from ferrolb.model import IPAddress, JsonObject, NodeName
from ferrolb.platform.kube import ENDPOINT_SLICES, IP_ADDRESS_POOLS, L2_ADVERTISEMENTS, connect
from ferrolb.platform.runtime import DEFAULT_NAMESPACE
from ferrolb.sandbox.lab import DEFAULT_SERVICE_NETWORKS, Judge, Lab, LabOptions, ProxyKind

_NODES: Final = (NodeName("n1"), NodeName("n2"), NodeName("n3"))
_VICTIM, *_SURVIVORS = _NODES

_FEW: Final = (20, 20, 20)
_MANY: Final = (70, 65, 65)
"""How many addresses each node has."""

_REQUESTED_M: Final = 100
_STARVED_M: Final = 20

_DEATH: Final = ("port-down", "kill")
_SETTLE_S: Final = 15.0
"""Until new or moved addresses cause no more announcements and writes."""
_DEADLINE_S: Final = 180.0
_POLL_S: Final = 1.0
_POD_S: Final = 2.0
"""From one replaced Pod to the next."""


def measure(trial: Trial) -> None:
    """Record failovers under each quota, and the CPU at rest and for a Pod."""
    with _cluster(trial) as cluster:
        cluster.grow(_FEW)
        _measure_deaths(trial, cluster)
        cluster.revive()
        cluster.grow(_MANY)
        _measure_cpu(trial, cluster)
        _measure_deaths(trial, cluster)


def _measure_deaths(trial: Trial, cluster: "_Cluster") -> None:
    count = len(cluster.of_victim())
    _record(trial, f"move_{count}_{_REQUESTED_M}m_s", cluster.death_s(_REQUESTED_M))
    cluster.revive()
    _record(trial, f"move_{count}_{_STARVED_M}m_s", cluster.death_s(_STARVED_M))


def _measure_cpu(trial: Trial, cluster: "_Cluster") -> None:
    node = _SURVIVORS[0]
    with pod_links(cluster.lab, node) as links:
        time.sleep(_SETTLE_S)
        began, before = time.monotonic(), cluster.cpu_s(node)
        time.sleep(trial.sizes.seconds)
        rested, between = time.monotonic(), cluster.cpu_s(node)
        pods = cluster.replace_pods([links], seconds=trial.sizes.seconds)
        ended, after = time.monotonic(), cluster.cpu_s(node)
    at_rest = (between - before) / (rested - began)
    for_pods_s = max(0.0, after - between - at_rest * (ended - rested))  # noise may exceed it
    _record(trial, "cpu_share", 100 * at_rest)
    _record(trial, "pod_cpu_ms", 1000 * for_pods_s / pods)
    time.sleep(_POD_S)  # the Pods' links are being deleted


def _record(trial: Trial, figure: str, value: float) -> None:
    trial.record(**{figure: value})
    trial.progress.tell(f"{figure}: {value:.2f}")


def measure_starved(trial: Trial) -> None:
    """Count the addresses that move although no node fails."""
    with _cluster(trial) as cluster, ExitStack() as stack:
        links = [stack.enter_context(pod_links(cluster.lab, node)) for node in _NODES]
        cluster.grow(_MANY)
        with cluster.limited(_NODES, _STARVED_M):
            since = time.monotonic()
            pods = cluster.replace_pods(links, seconds=trial.sizes.starved_seconds)
        trial.record(moved=len(cluster.moves(since)), pods=len(links) * pods)


class _Cluster:
    """Three speakers, and Services whose addresses are chosen for the node that they elect."""

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self._witness = Judge(lab).witness
        self._homes: dict[IPAddress, NodeName] = {}

    def grow(self, shares: Iterable[int]) -> None:
        """Add Services until the nodes have so many addresses, and let the speakers settle."""
        new = {
            number: node
            for node, share in zip(_NODES, shares, strict=True)
            for number in itertools.islice(_numbers_electing(node), share)
            if _address(number) not in self._homes
        }
        since = time.monotonic()
        asyncio.run(self._create(new))
        homes = {_address(number): node for number, node in new.items()}
        self._homes |= homes
        self._settle(homes, since)

    def death_s(self, millicores: int) -> float:
        """Return how long the last address of a dead node takes to move."""
        lost = self.of_victim()
        with self.limited(_SURVIVORS, millicores):
            died_at = min(self.lab.fault(kind, _VICTIM).at for kind in _DEATH)
            for _ in _polls("the dead node's addresses have not moved"):
                moves = self.moves(died_at)
                if moves.keys() >= lost.keys():
                    break
        return max(moves[ip] for ip in lost) - died_at

    def revive(self) -> None:
        """Start the dead node again, and wait until it has its addresses back."""
        since = time.monotonic()
        for kind in _DEATH:
            self.lab.heal(kind, _VICTIM)
        self._settle(self.of_victim(), since)

    def of_victim(self) -> dict[IPAddress, NodeName]:
        """Return the addresses that elect the node which dies."""
        return {ip: node for ip, node in self._homes.items() if node == _VICTIM}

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
            time.sleep(_POD_S / 2)
            for links in nodes:
                links.add()
            asyncio.run(self._set_endpoint(f"10.244.1.{10 + rounds % 2}"))
            time.sleep(_POD_S / 2)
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

    def _settle(self, homes: Mapping[IPAddress, NodeName], since: float) -> None:
        for _ in _polls("addresses are not on their elected nodes"):
            claims = self._witness.claims(since)
            if {(each.ip, each.node) for each in claims if each.kind.is_claim} >= homes.items():
                break
        time.sleep(_SETTLE_S)

    async def _create(self, numbers: Iterable[int]) -> None:
        async with connect(self.lab.kubeconfig) as client:
            if not self._homes:
                await client.create(IP_ADDRESS_POOLS.path(DEFAULT_NAMESPACE), pool_object())
                advertisements = L2_ADVERTISEMENTS.path(DEFAULT_NAMESPACE)
                await client.create(advertisements, advertisement_object())
            for number in numbers:
                await create_service(client, number)

    async def _set_endpoint(self, address: str) -> None:
        patch: JsonObject = {"endpoints": [{"addresses": [address], "nodeName": _VICTIM}]}
        async with connect(self.lab.kubeconfig) as client:
            await client.patch(ENDPOINT_SLICES.path("default", service_name(0)), patch)


@contextmanager
def _cluster(trial: Trial) -> Iterator[_Cluster]:
    options = LabOptions(
        name="busy",
        root=trial.folder,
        kube_proxy=ProxyKind.NONE,
        service_networks=(*DEFAULT_SERVICE_NETWORKS, POOL_RANGE),
        speaker_arguments=(VIRTUAL,),
    )
    with lab_of(options, is_metallb=trial.is_metallb) as lab:
        yield _Cluster(lab)


def _address(number: int) -> IPAddress:
    return ip_address(address_text(number))


def _numbers_electing(node: NodeName) -> Iterator[int]:
    return (n for n in itertools.count() if elect(_address(n), _NODES, scores={})[0] == node)


def _polls(failure: str) -> Iterator[None]:
    deadline = time.monotonic() + _DEADLINE_S
    while time.monotonic() < deadline:
        time.sleep(_POLL_S)
        yield
    raise BenchError(f"{failure} after {_DEADLINE_S:.0f} s")
