"""BGP, measured in labs with FRR as the router: many routes at once, one Service, a start."""

import asyncio
import json
import sys
import time
from collections.abc import Iterable
from contextlib import closing
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Final

from bench.cluster import at_once
from bench.counts import Requests
from bench.figures import Case, Measurement, percentile
from bench.frr import Frr, moment
from bench.labs import lab_of, running_lab
from bench.objects import POOL_NAME, address_text, pool_object, service_name
from bench.routes import RUNS, measure_routes
from ferrolb.model import JsonObject
from ferrolb.platform.kube import (
    BGP_ADVERTISEMENTS,
    BGP_PEERS,
    ENDPOINT_SLICES,
    IP_ADDRESS_POOLS,
    SERVICES,
    ApiClient,
    ApiPath,
    connect,
)
from ferrolb.platform.runtime import DEFAULT_NAMESPACE
from ferrolb.sandbox.demo.routers import ADDRESS, ASN, HOST, NODES_ASN, run
from ferrolb.sandbox.lab import Lab, LabOptions, ProxyKind

if TYPE_CHECKING:
    from bench.progress import Progress

_NAMESPACE: Final = "default"
_N1: Final = "10.99.0.11"
_UPDATES: Final = Path(__file__).with_name("updates.py")
_UPDATES_S: Final = 600.0
_SETTLED_S: Final = 2.0
"""For the router's kernel to have what FRR has."""
_QUIET_S: Final = 0.3
_POLL_S: Final = 0.002
"""FRR's answers cost CPU time that the programs need."""
_SLOW_POLL_S: Final = 0.1

_PEER: Final[JsonObject] = {"myASN": NODES_ASN, "peerASN": ASN, "peerAddress": ADDRESS}


@dataclass(frozen=True, slots=True, kw_only=True)
class BgpStep:
    """All cases of BGP that are asked for."""

    cases: frozenset[Case]
    samples: int = 50
    services: int = 1_000
    is_metallb: bool = False

    @property
    def title(self) -> str:
        """What is measured."""
        return ", ".join(sorted(self.cases))

    async def measure(self, folder: Path, progress: "Progress") -> list[Measurement]:
        """Measure routes in a lab without our programs, and the rest in one with three speakers."""
        return await asyncio.to_thread(self._measure, folder, progress)

    def _measure(self, folder: Path, progress: "Progress") -> list[Measurement]:
        found = []
        if Case.BGP_ROUTES in self.cases:
            options = LabOptions(
                name="routes", root=folder, nodes=1, has_controller=False, has_speakers=False
            )
            with running_lab(options) as lab, closing(Frr(lab)) as frr:
                for count, runs in RUNS.items():
                    for _ in range(runs):
                        progress.step(f"BGP: {count:,} routes")
                        found.append(measure_routes(lab, frr, count))
        if self.cases - {Case.BGP_ROUTES}:
            # in a cluster the proxies have the CPUs of their own nodes
            options = LabOptions(name="bgp", root=folder, kube_proxy=ProxyKind.NONE)
            with lab_of(options, is_metallb=self.is_metallb) as lab, closing(Frr(lab)) as frr:
                found += asyncio.run(_Services(lab, frr, progress).measure(self))
        return found


class _Services:
    """Three speakers that announce Services to the router."""

    def __init__(self, lab: Lab, frr: Frr, progress: "Progress") -> None:
        self._lab = lab
        self._frr = frr
        self._progress = progress
        self._made = 0

    async def measure(self, step: BgpStep) -> list[Measurement]:
        """Measure with one Service, then with many, then the start of a speaker."""
        found = []
        async with connect(self._lab.kubeconfig) as client:
            await _configure(client)
            for services in (1, step.services):
                self._progress.step(f"BGP: {services:,} Services")
                await at_once(
                    range(self._made, services), lambda number: create_service(client, number)
                )
                self._made = services
                await asyncio.to_thread(self._await_routes)
                if Case.BGP_CREATE in step.cases:
                    found.append(await self._latency(client, step.samples))
            if Case.BGP_START in step.cases:
                await _quiet(client)
                found.append(await asyncio.to_thread(self._start, step))
        return found

    async def _latency(self, client: ApiClient, samples: int) -> Measurement:
        """Create Services one by one, and delete them all."""
        services = self._made
        self._progress.step(f"BGP: one more than {services:,} Services")
        numbers = range(services, services + samples)
        listening = self._lab.folder / f"listening-{services}"
        told = asyncio.create_task(asyncio.to_thread(self._note_updates, listening, numbers))
        await asyncio.to_thread(moment, "the router listens", listening.exists)
        sent = {}
        for number in numbers:
            await client.create(ENDPOINT_SLICES.path(_NAMESPACE), _slice(number))
            await _quiet(client)
            sent[_route(number)] = time.monotonic()
            await client.create(SERVICES.path(_NAMESPACE), _service(number))
        self._made += samples
        came = await told
        await asyncio.to_thread(self._await_routes)
        times_ms = [(came[route] - at) * 1000 for route, at in sent.items()]
        await at_once(range(services, self._made), lambda number: _delete(client, number))
        self._made = services
        figures = {
            "p50_ms": percentile(times_ms, 0.5),
            "p99_ms": percentile(times_ms, 0.99),
            "max_ms": max(times_ms),
            "samples": len(times_ms),
        }
        return Measurement(case=Case.BGP_CREATE, services=services, figures=figures)

    def _note_updates(self, listening: Path, numbers: Iterable[int]) -> dict[str, float]:
        """Return when the router received each of these Services, which are still to come."""
        argv = [sys.executable, str(_UPDATES), str(listening), _N1, *map(_route, numbers)]
        found: dict[str, float] = json.loads(run(self._lab, HOST, argv, timeout_s=_UPDATES_S))
        return found

    def _await_routes(self) -> float:
        """Wait until a node has announced every Service to FRR; return when that was."""
        return moment(
            f"{self._made} routes",
            lambda: self._frr.routes_of(_N1) == self._made,
            poll_s=_POLL_S,
        )

    def _start(self, step: BgpStep) -> Measurement:
        self._progress.step(f"BGP: start with {self._made:,} Services")
        self._lab.fault("stop", "n1")
        moment("the speaker's session has ended", lambda: self._frr.routes_of(_N1) is None)
        time.sleep(_SETTLED_S)
        since = time.monotonic()
        self._lab.heal("stop", "n1")
        told, told_at = self._await_routes(), datetime.now(UTC)
        figures = {"routes_s": told - since}
        if not step.is_metallb:
            (*_, started) = (
                json.loads(line)["ts"]
                for line in self._lab.log("speaker-n1").splitlines()
                if '"msg": "started"' in line
            )
            figures["listed_s"] = (told_at - datetime.fromisoformat(started)).total_seconds()
        return Measurement(case=Case.BGP_START, services=self._made, figures=figures)


async def _configure(client: ApiClient) -> None:
    """Have the speakers announce all addresses of a pool to the router."""
    await client.create(IP_ADDRESS_POOLS.path(DEFAULT_NAMESPACE), pool_object())
    for resource, version, kind, spec in (
        (BGP_PEERS, "v1beta2", "BGPPeer", _PEER),
        (BGP_ADVERTISEMENTS, "v1beta1", "BGPAdvertisement", {}),
    ):
        await client.create(
            resource.path(DEFAULT_NAMESPACE),
            {
                "apiVersion": f"metallb.io/{version}",
                "kind": kind,
                "metadata": {"name": POOL_NAME, "namespace": DEFAULT_NAMESPACE},
                "spec": spec,
            },
        )


async def _quiet(client: ApiClient) -> None:
    """Wait until nobody has written for a moment: events and statuses come after the routes."""
    seen, since = -1, time.monotonic()
    while time.monotonic() < since + _QUIET_S:
        text = await client.get(ApiPath("/metrics"))
        if (writes := Requests.from_metrics(text.decode()).writes_to()) != seen:
            seen, since = writes, time.monotonic()
        await asyncio.sleep(_SLOW_POLL_S)


async def create_service(client: ApiClient, number: int) -> None:
    await client.create(ENDPOINT_SLICES.path(_NAMESPACE), _slice(number))
    await client.create(SERVICES.path(_NAMESPACE), _service(number))


async def _delete(client: ApiClient, number: int) -> None:
    await client.delete(SERVICES.path(_NAMESPACE, service_name(number)))
    await client.delete(ENDPOINT_SLICES.path(_NAMESPACE, service_name(number)))


def _route(number: int) -> str:
    return f"{address_text(number)}/32"


def _service(number: int) -> JsonObject:
    """Return a Service without a selector, whose endpoints are ours to write."""
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {
            "name": service_name(number),
            "namespace": _NAMESPACE,
            "annotations": {"metallb.io/loadBalancerIPs": address_text(number)},
        },
        "spec": {
            "type": "LoadBalancer",
            "allocateLoadBalancerNodePorts": False,
            "ports": [{"port": 80, "targetPort": 8080}],
        },
    }


def _slice(number: int) -> JsonObject:
    """Return an endpoint for the Service, there before it as in a cluster whose Pods are."""
    name = service_name(number)
    return {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {
            "name": name,
            "namespace": _NAMESPACE,
            "labels": {"kubernetes.io/service-name": name},
        },
        "addressType": "IPv4",
        "endpoints": [{"addresses": ["10.244.1.9"], "nodeName": "n1"}],
        "ports": [{"port": 8080}],
    }
