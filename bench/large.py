"""A speaker in a large cluster, on a real API server, beside MetalLB's: both see the same changes.

FerroLB's speaker runs on n1; MetalLB's on n2, or else another of ours. The other Nodes are objects.
"""

import asyncio
import json
import shlex
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from ipaddress import ip_address
from pathlib import Path
from typing import TYPE_CHECKING, Final

from bench import arp_waits
from bench.cluster import at_once
from bench.connection_figures import Speakers
from bench.figures import Case, Measurement
from bench.labs import running_lab
from bench.large_figures import MEMORY, Phase
from bench.large_objects import conditions, slice_object, worker_name, worker_object
from bench.objects import (
    NAMESPACE,
    POOL_NAMESPACE,
    address_text,
    advertisement_object,
    namespace_object,
    pool_object,
    service_name,
    service_object,
)
from bench.programs import BenchError, metallb_speaker
from bench.usage import Usage, usage_of
from ferrolb.decisions.election import elect
from ferrolb.model import JsonObject, NodeName
from ferrolb.platform.kube import (
    ENDPOINT_SLICES,
    IP_ADDRESS_POOLS,
    L2_ADVERTISEMENTS,
    NODES,
    SERVICES,
    ApiClient,
    ApiPath,
    connect,
)
from ferrolb.sandbox.lab import ApiKind, Lab, LabOptions, ProxyKind
from ferrolb.speaker.watches import CHECK_SPREAD_S

if TYPE_CHECKING:
    from bench.progress import Progress

_OURS, _OTHER = NodeName("n1"), NodeName("n2")

_PHASE_S: Final = 30
OUTAGE_S: Final = 10
RECONNECT_S: Final = 30
"""After an outage, both speakers have tried again within this time."""

_LOOK_S: Final = 5.0
_QUIET_CPU_S: Final = 0.25
"""A speaker that has used less CPU time since the last look has done its work."""
_LOOKS: Final = 120


@dataclass(frozen=True, slots=True, kw_only=True)
class LargeStep:
    """The case `large-cluster`: for four Nodes, one Service and ten EndpointSlices of others."""

    nodes: int

    title = str(Case.LARGE_CLUSTER)

    async def measure(self, folder: Path, progress: "Progress") -> list[Measurement]:
        """Measure FerroLB's speaker, and MetalLB's if it is there."""
        theirs = metallb_speaker()
        ours = shlex.join([sys.executable, "-m", "ferrolb", "speaker"])
        other = shlex.quote(str(theirs)) if theirs else ours
        choice = f'[ "$METALLB_NODE_NAME" = {_OURS} ] && exec {ours} "$@"; exec {other} "$@"'
        options = LabOptions(
            name="large",
            root=folder,
            nodes=2,
            api=ApiKind.REAL,
            kube_proxy=ProxyKind.NONE,
            speaker_command=("sh", "-c", choice, "sh"),
        )
        speakers = {_OURS: Speakers.DEFAULT, **({_OTHER: Speakers.METALLB} if theirs else {})}
        with running_lab(options) as lab:
            async with connect(lab.kubeconfig) as api:
                found = await _Trial(lab, api, self.nodes, progress).measure()
        figures = {
            one.figure(name): value
            for node, one in speakers.items()
            for name, value in found[node].items()
        }
        figures["labels_ratio"] = found[_OURS]["labels_cpu_s"] / found[_OURS]["rest_cpu_s"]
        return [Measurement(case=Case.LARGE_CLUSTER, services=self.nodes, figures=figures)]


class _Trial:
    """Goes through the phases. One lasts until both speakers are quiet again."""

    def __init__(self, lab: Lab, api: ApiClient, nodes: int, progress: "Progress") -> None:
        self._lab = lab
        self._api = api
        self._progress = progress
        self._nodes, self._services, self._slices = nodes, *sizes(nodes)
        self._figures: dict[NodeName, dict[str, float]] = {_OURS: {}, _OTHER: {}}

    async def measure(self) -> dict[NodeName, dict[str, float]]:
        """Return the figures of each node's speaker."""
        for node in self._figures:
            self._lab.fault("stop", node)
        self._progress.step(f"large cluster: {self._nodes:,} Nodes")
        await populate(self._api, self._nodes)
        async with self._counting(Phase.START):
            for node in self._figures:
                self._lab.heal("stop", node)
        async with self._counting(Phase.REST), self._asking(Phase.REST):
            await asyncio.sleep(_PHASE_S)
        await self._change(Phase.SLICES, 900, self._change_slice)
        await self._change(Phase.HEARTBEATS, 210, self._beat)
        await self._change(Phase.LABELS, 30, self._label)
        async with self._counting(Phase.OUTAGE), self._asking(Phase.OUTAGE):
            for node in self._figures:
                self._lab.fault("api-stop", node)
            await asyncio.sleep(OUTAGE_S)
            for node in self._figures:
                self._lab.heal("api-stop", node)
            await asyncio.sleep(RECONNECT_S + self._nodes * CHECK_SPREAD_S)
        for node, figures in self._figures.items():
            figures[MEMORY] = self._usage(node).rss_mb
        return self._figures

    def _change_slice(self, count: int) -> Awaitable[bytes]:
        turn, number = divmod(count, self._slices)
        path = ENDPOINT_SLICES.path(NAMESPACE, f"inner-{number}")
        return self._api.patch(path, _other_slice(number, nodes=self._nodes, turn=turn + 1))

    def _beat(self, count: int) -> Awaitable[bytes]:
        path = NODES.path(None, worker_name(count % self._nodes), "status")
        return self._api.patch(path, {"status": {"conditions": conditions(count + 1)}})

    def _label(self, count: int) -> Awaitable[bytes]:
        path = NODES.path(None, worker_name(count % self._nodes))
        return self._api.patch(path, {"metadata": {"labels": {"example.com/turn": str(count)}}})

    async def _change(
        self, phase: Phase, changes: int, change: Callable[[int], Awaitable[bytes]]
    ) -> None:
        async with self._counting(phase), self._asking(phase):
            began = time.monotonic()
            for count in range(changes):
                await change(count)
                await asyncio.sleep(began + (count + 1) * _PHASE_S / changes - time.monotonic())

    @asynccontextmanager
    async def _counting(self, phase: Phase) -> AsyncIterator[None]:
        self._progress.step(f"large cluster: {phase.value}")
        traffic_mb = {node: api_mb(self._lab, node) for node in self._figures}
        cpu_s = dict.fromkeys(self._figures, 0.0) if phase is Phase.START else self._cpu_s()
        yield
        for node, used_s in (await self._cpu_s_when_quiet()).items():
            self._figures[node][phase.figure("cpu_s")] = used_s - cpu_s[node]
            self._figures[node][phase.figure("api_mb")] = api_mb(self._lab, node) - traffic_mb[node]

    @asynccontextmanager
    async def _asking(self, phase: Phase) -> AsyncIterator[None]:
        """Ask each speaker for one of its addresses meanwhile."""
        addresses = map(address_text, range(1, self._services))
        owned = {elect(ip_address(ip), self._figures, scores={})[0]: ip for ip in addresses}
        argv = self._lab.enter_argv("client", [sys.executable, arp_waits.__file__, *owned.values()])
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        asker = await asyncio.create_subprocess_exec(*argv, **pipes)
        try:
            yield
        finally:
            printed, _ = await asker.communicate(b"\n")
        for node, ip in owned.items():
            self._figures[node][phase.figure("arp_ms")] = json.loads(printed)[ip]

    async def _cpu_s_when_quiet(self) -> dict[NodeName, float]:
        before = self._cpu_s()
        for _ in range(_LOOKS):
            await asyncio.sleep(_LOOK_S)
            now = self._cpu_s()
            if all(now[node] - before[node] < _QUIET_CPU_S for node in now):
                return now
            before = now
        raise BenchError(f"large cluster: a speaker is still busy after {_LOOKS * _LOOK_S:.0f} s")

    def _cpu_s(self) -> dict[NodeName, float]:
        return {node: self._usage(node).cpu_s for node in self._figures}

    def _usage(self, node: NodeName) -> Usage:
        pids = {one.name: one.pid for one in self._lab.status().programs}
        if (pid := pids[f"speaker-{node}"]) is None:
            raise BenchError(f"large cluster: the speaker of {node} has ended")
        return usage_of(self._lab, node, pid)


def sizes(nodes: int) -> tuple[int, int]:
    """Return how many LoadBalancer Services, and EndpointSlices of others, go with the Nodes."""
    return nodes // 4, 10 * nodes // 4


async def populate(api: ApiClient, nodes: int) -> None:
    """Create so many Nodes, and the Services and EndpointSlices that go with them."""
    services, others = sizes(nodes)
    create, slices = api.create, ENDPOINT_SLICES.path(NAMESPACE)
    await create(ApiPath("/api/v1/namespaces"), namespace_object())
    writes: list[tuple[ApiPath, JsonObject]] = [
        (IP_ADDRESS_POOLS.path(POOL_NAMESPACE), pool_object()),
        (L2_ADVERTISEMENTS.path(POOL_NAMESPACE), advertisement_object()),
    ]
    for n in range(services):
        own = slice_object(service_name(n), n, pods=3, nodes=nodes)
        writes += ((SERVICES.path(NAMESPACE), service_object(service_name(n))), (slices, own))
    writes += ((NODES.path(), worker_object(n)) for n in range(nodes))
    writes += ((slices, _other_slice(n, nodes=nodes)) for n in range(others))

    async def write(one: tuple[ApiPath, JsonObject]) -> None:
        await create(*one)

    await at_once(writes, write)


def _other_slice(number: int, *, nodes: int, turn: int = 0) -> JsonObject:
    return slice_object(f"inner-{number}", number, pods=20, nodes=nodes, turn=turn)


def api_mb(lab: Lab, node: str) -> float:
    """Return a node's traffic with the API server, which it reaches through its loopback."""
    [link] = json.loads(lab.exec(node, ["ip", "-s", "-j", "link", "show", "lo"]).stdout)
    return link["stats64"]["rx"]["bytes"] / 1e6
