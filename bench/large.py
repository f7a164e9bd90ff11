"""A speaker in a large cluster, on a real API server, beside MetalLB's: both see the same changes.

FerroLB's speaker runs on n1; MetalLB's on n2, or else another of ours. The other Nodes are objects.

After an outage, watches can resume; after a restart, most must begin with a new list. Traffic
includes the overhead of TLS and TCP.
"""

import asyncio
import json
import shlex
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import Final

from bench.cluster import at_once
from bench.counts import count_writes
from bench.labs import running_lab
from bench.large_objects import conditions, slice_object, worker_name, worker_object
from bench.objects import (
    NAMESPACE,
    POOL_NAMESPACE,
    advertisement_object,
    namespace_object,
    pool_object,
    service_name,
    service_object,
)
from bench.programs import BenchError, has_metallb, metallb_speaker, speaker_python
from bench.trial import Product, Trial
from bench.usage import Usage, usage_of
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
from ferrolb.platform.reconcile.reflector import DEFAULT_BACKOFF
from ferrolb.sandbox.lab import ApiKind, Lab, LabOptions, ProxyKind
from ferrolb.speaker.watches import CHECK_SPREAD_S

_OURS: Final = NodeName("n1")
_BOTH: Final = (_OURS, NodeName("n2"))

_SERVER: Final = "envtest"
"""The lab's program that runs kube-apiserver and etcd."""

_OUTAGE_S: Final = 10
_RECONNECT_S: Final = 60
"""The longest backoff of MetalLB's watches, which repeated outages reach."""

_LOOK_S: Final = 5.0
_QUIET_CPU_S: Final = 0.25
"""A speaker that has used less CPU time since the last look, and written nothing, is done."""
_LOOKS: Final = 120


async def measure_changes(trial: Trial) -> None:
    """The case `large`."""
    async with _cluster(trial, trial.sizes.large_nodes) as cluster:
        await cluster.measure_changes()


async def measure_outages(trial: Trial) -> None:
    """The case `outage`; it has fewer Nodes, because each delays the speaker's lists."""
    async with _cluster(trial, trial.sizes.outage_nodes) as cluster:
        await cluster.measure_outages()


async def measure_restarts(trial: Trial) -> None:
    """The case `restart`, in the cluster of `outage`."""
    async with _cluster(trial, trial.sizes.outage_nodes) as cluster:
        await cluster.measure_restarts()


@asynccontextmanager
async def _cluster(trial: Trial, nodes: int) -> AsyncIterator[_Cluster]:
    theirs = metallb_speaker()
    ours = shlex.join([speaker_python(), "-m", "ferrolb", "speaker"])
    other = shlex.quote(str(theirs)) if theirs else ours
    choice = f'[ "$METALLB_NODE_NAME" = {_OURS} ] && exec {ours} "$@"; exec {other} "$@"'
    options = LabOptions(
        name="large",
        root=trial.folder,
        nodes=2,
        api=ApiKind.REAL,
        kube_proxy=ProxyKind.NONE,
        speaker_command=("sh", "-c", choice, "sh"),
    )
    with running_lab(options) as lab:
        async with connect(lab.kubeconfig) as api:
            for node in _BOTH:
                lab.fault("stop", node)
            await populate(api, nodes)
            yield _Cluster(lab, api, nodes, trial)


class _Cluster:
    """A lab whose speakers are stopped at first. A phase lasts until both are quiet again."""

    def __init__(self, lab: Lab, api: ApiClient, nodes: int, trial: Trial) -> None:
        self._lab = lab
        self._api = api
        self._trial = trial
        self._nodes, self._slices = nodes, sizes(nodes)[1]
        self._products = dict(zip(_BOTH if has_metallb() else [_OURS], Product, strict=False))

    async def measure_changes(self) -> None:
        async with self._counting("start"):
            self._heal("stop")
        await self._change("slices", 30, self._change_slice)
        await self._change("heartbeats", 7, self._beat)
        await self._change("labels", 1, self._label)
        for node, product in self._products.items():
            self._trial.record(product, rss_mb=self._usage(node).rss_mb)

    async def measure_outages(self) -> None:
        self._heal("stop")
        await self._cpu_s_when_quiet()
        async with self._counting("rest"):
            await asyncio.sleep(self._trial.sizes.seconds - _LOOK_S)
        for _ in range(self._trial.sizes.repeats):
            for node in _BOTH:
                self._lab.fault("api-stop", node)
            await asyncio.sleep(_OUTAGE_S)
            async with self._counting("outage"):
                self._heal("api-stop")
                await self._await_reconnection()

    async def measure_restarts(self) -> None:
        self._heal("stop")
        await self._cpu_s_when_quiet()
        for _ in range(self._trial.sizes.repeats):
            async with self._counting("restart"):
                self._lab.fault("restart", _SERVER)
                await self._await_reconnection()

    async def _await_reconnection(self) -> None:
        listed_s = DEFAULT_BACKOFF.cap_s + self._nodes * CHECK_SPREAD_S
        await asyncio.sleep(max(_RECONNECT_S, listed_s))

    def _heal(self, fault: str) -> None:
        for node in _BOTH:
            self._lab.heal(fault, node)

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
        self, phase: str, per_s: int, change: Callable[[int], Awaitable[bytes]]
    ) -> None:
        async with self._counting(phase):
            began = time.monotonic()
            for count in range(per_s * self._trial.sizes.seconds):
                await change(count)
                await asyncio.sleep(began + (count + 1) / per_s - time.monotonic())

    @asynccontextmanager
    async def _counting(self, phase: str) -> AsyncIterator[None]:
        before_kb = {node: _api_kb(self._lab, node) for node in _BOTH}
        before_s = dict.fromkeys(_BOTH, 0.0) if phase == "start" else self._cpu_s()
        yield
        after_s = await self._cpu_s_when_quiet()
        for node, product in self._products.items():
            figures = {
                f"{phase}_cpu_s": after_s[node] - before_s[node],
                f"{phase}_api_kb": _api_kb(self._lab, node) - before_kb[node],
            }
            self._trial.record(product, **figures)

    async def _cpu_s_when_quiet(self) -> dict[NodeName, float]:
        before, writes_before = self._cpu_s(), await count_writes(self._api)
        for _ in range(_LOOKS):
            await asyncio.sleep(_LOOK_S)
            now, writes = self._cpu_s(), await count_writes(self._api)
            if writes == writes_before and all(
                now[node] - before[node] < _QUIET_CPU_S for node in now
            ):
                return now
            before, writes_before = now, writes
        raise BenchError(f"large cluster: a speaker is still busy after {_LOOKS * _LOOK_S:.0f} s")

    def _cpu_s(self) -> dict[NodeName, float]:
        return {node: self._usage(node).cpu_s for node in _BOTH}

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
        writes += ((SERVICES.path(NAMESPACE), service_object(n)), (slices, own))
    writes += ((NODES.path(), worker_object(n)) for n in range(nodes))
    writes += ((slices, _other_slice(n, nodes=nodes)) for n in range(others))

    async def write(one: tuple[ApiPath, JsonObject]) -> None:
        await create(*one)

    await at_once(writes, write)


def _other_slice(number: int, *, nodes: int, turn: int = 0) -> JsonObject:
    return slice_object(f"inner-{number}", number, pods=20, nodes=nodes, turn=turn)


def _api_kb(lab: Lab, node: str) -> float:
    """Return a node's traffic with the API server, which it reaches through its loopback."""
    [link] = json.loads(lab.exec(node, ["ip", "-s", "-j", "link", "show", "lo"]).stdout)
    return link["stats64"]["rx"]["bytes"] / 1e3
