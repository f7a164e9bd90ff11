"""The case `bgp`: the route of one more Service, and a speaker's start, with FRR as router."""

import asyncio
import json
import sys
import time
from collections.abc import Iterable
from contextlib import closing
from pathlib import Path
from typing import Final

from bench.cluster import at_once
from bench.counts import count_writes
from bench.figures import percentile
from bench.frr import Frr, moment
from bench.labs import lab_of
from bench.objects import POOL_NAME, address_text, pool_object, service_name
from bench.trial import Trial
from ferrolb.model import IPAddress, JsonObject
from ferrolb.platform.kube import (
    BGP_ADVERTISEMENTS,
    BGP_PEERS,
    ENDPOINT_SLICES,
    IP_ADDRESS_POOLS,
    SERVICES,
    ApiClient,
    connect,
)
from ferrolb.platform.runtime import DEFAULT_NAMESPACE
from ferrolb.sandbox.demo.routers import ADDRESS, ASN, HOST, NODES_ASN, run
from ferrolb.sandbox.lab import Lab, LabOptions, ProxyKind

_NAMESPACE: Final = "default"
_N1: Final = "10.99.0.11"
_UPDATES: Final = Path(__file__).with_name("updates.py")
_UPDATES_S: Final = 600.0
_SETTLED_S: Final = 2.0
"""For the router's kernel to have what FRR has."""
_QUIET_S: Final = 3.0
_PAUSE_S: Final = 0.1
"""After each new object, so that the next meets idle programs."""
_POLL_S: Final = 0.002
"""FRR's answers cost CPU time that the programs need."""
_SLOW_POLL_S: Final = 1.0

_PEER: Final[JsonObject] = {"myASN": NODES_ASN, "peerASN": ASN, "peerAddress": ADDRESS}


async def measure(trial: Trial) -> None:
    # in a cluster the proxies have the CPUs of their own nodes
    options = LabOptions(
        name="bgp", root=trial.folder, api=trial.sizes.server.kind, kube_proxy=ProxyKind.NONE
    )
    with lab_of(options, is_metallb=trial.is_metallb) as lab, closing(Frr(lab)) as frr:
        services = _Services(lab, frr)
        async with connect(lab.kubeconfig) as client:
            await _configure(client)
            with trial.phase("create"):
                await services.create(client, trial.sizes.routes)
            with trial.phase("latency"):
                times_ms = await services.time_routes(client, trial.sizes.samples)
        trial.record(p50_ms=percentile(times_ms, 0.5), p99_ms=percentile(times_ms, 0.99))
        with trial.phase("start"):
            trial.record(start_s=services.time_start())


class _Services:
    """Three speakers that announce Services to the router."""

    def __init__(self, lab: Lab, frr: Frr) -> None:
        self._lab = lab
        self._frr = frr
        self._made = 0

    async def create(self, client: ApiClient, count: int) -> None:
        """Create the first Services, and wait until all is written."""
        await at_once(range(count), lambda number: create_service(client, number))
        self._made = count
        await asyncio.to_thread(self._await_routes)
        await _quiet(client)

    async def time_routes(self, client: ApiClient, samples: int) -> list[float]:
        """Create Services one by one; return the milliseconds until the route of each."""
        numbers = range(self._made, self._made + samples)
        listening = self._lab.folder / "listening"
        told = asyncio.create_task(asyncio.to_thread(self._note_updates, listening, numbers))
        await asyncio.to_thread(moment, "the router listens", listening.exists)
        sent = {}
        for number in numbers:
            await client.create(ENDPOINT_SLICES.path(_NAMESPACE), _slice(number))
            await asyncio.sleep(_PAUSE_S)
            sent[_route(number)] = time.monotonic()
            await client.create(SERVICES.path(_NAMESPACE), _service(number))
            await asyncio.sleep(_PAUSE_S)
        self._made += samples
        came = await told
        return [(came[route] - at) * 1000 for route, at in sent.items()]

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

    def time_start(self) -> float:
        """Restart a speaker; return the seconds until the router has all its routes."""
        self._lab.fault("stop", "n1")
        moment("the speaker's session has ended", lambda: self._frr.routes_of(_N1) is None)
        time.sleep(_SETTLED_S)
        since = time.monotonic()
        self._lab.heal("stop", "n1")
        return self._await_routes() - since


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
        if (writes := await count_writes(client)) != seen:
            seen, since = writes, time.monotonic()
        await asyncio.sleep(_SLOW_POLL_S)


async def create_service(client: ApiClient, number: int, ipv6: IPAddress | None = None) -> None:
    await client.create(ENDPOINT_SLICES.path(_NAMESPACE), _slice(number))
    await client.create(SERVICES.path(_NAMESPACE), _service(number, ipv6))


def _route(number: int) -> str:
    return f"{address_text(number)}/32"


def _service(number: int, ipv6: IPAddress | None = None) -> JsonObject:
    """Return a Service without a selector, whose endpoints are ours to write."""
    requested = f"{address_text(number)},{ipv6}" if ipv6 else address_text(number)
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {
            "name": service_name(number),
            "namespace": _NAMESPACE,
            "annotations": {"metallb.io/loadBalancerIPs": requested},
        },
        "spec": {
            "type": "LoadBalancer",
            "allocateLoadBalancerNodePorts": False,
            "ipFamilyPolicy": "RequireDualStack" if ipv6 else "SingleStack",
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
