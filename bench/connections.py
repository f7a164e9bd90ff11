"""The case `connections`: what restarts, crashes and moves do to connections in use.

The throughput compares a direct connection with one that a second node forwards, for upload or
download, whichever is worse.
"""

import asyncio
import json
import subprocess
import sys
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from enum import StrEnum, auto
from typing import Final

from bench import passing
from bench.labs import lab_of
from bench.trial import Trial
from ferrolb.model import EXCLUDE_LABEL, MAINTENANCE_ANNOTATION, Json, JsonObject
from ferrolb.platform.kube import (
    BGP_ADVERTISEMENTS,
    BGP_PEERS,
    IP_ADDRESS_POOLS,
    L2_ADVERTISEMENTS,
    NODES,
    SERVICES,
    ApiClient,
    Resource,
    connect,
)
from ferrolb.platform.runtime import DEFAULT_NAMESPACE
from ferrolb.sandbox.demo import DemoError
from ferrolb.sandbox.demo.routers import ADDRESS, ASN, HOST, NODES_ASN, await_true, find_router, run
from ferrolb.sandbox.lab import Lab, LabError, LabOptions
from ferrolb.sandbox.lab.measuring.holding import Held, holding

_ON_LINK: Final = "192.168.100.1"
_ROUTED: Final = "198.51.100.1"
_LABELS: Final[JsonObject] = {"app": "web"}

_POLL_S: Final = 0.2
"""Each look starts a process, from the process that also plays the Pods."""
_BACK_OFF_S: Final = 10.0
"""A kubelet starts a crashed container at once the first time, and after this the second."""
_AFTER_S: Final = 2.0
"""Connections are held so long after an event, for what follows it late."""
_CONTROL_LOOKS: Final = 25
"""The control is disturbed by looks as an event is, for about as long."""
_SETTLE_S: Final = 3.0
"""For ready speakers to know each other."""


_COUNT: Final = 50
"""The lab's client uses each of so many ten times a second. An idle one can outlast any move."""


class Event(StrEnum):
    """What happens while connections are open."""

    NOTHING = auto()
    ROLLOUT = auto()
    CRASH = auto()
    LONG_CRASH = auto()
    MAINTENANCE = auto()
    RETURN = auto()
    LEAVE = auto()
    JOIN = auto()


def measure(trial: Trial) -> None:
    """Measure with the defaults."""
    options = LabOptions(name="connections", root=trial.folder)
    with lab_of(options, is_metallb=trial.is_metallb) as lab:
        held = _Events(lab, trial).run()
    control_ms = 1000 * held.pop(Event.NOTHING).longest_pause_s
    pause_ms = 1000 * max(outcome.longest_pause_s for outcome in held.values())
    broken = {f"{event}_broken": outcome.broken for event, outcome in held.items()}
    trial.record(**broken, pause_ms=pause_ms, control_ms=control_ms)


class _Events:
    """One lab: a Pod on each node, a Service on layer 2, and later one behind the router."""

    def __init__(self, lab: Lab, trial: Trial) -> None:
        self._lab = lab
        self._trial = trial
        self._nodes = {one.mac: one.name for one in lab.status().nodes}
        self._held: dict[Event, Held] = {}

    def run(self) -> dict[Event, Held]:
        """Go through all events, and return what each did."""
        pods = {}
        for node in self._nodes.values():
            pods[node] = self._lab.add_pod(f"web-{node}", node, labels={"app": "web"}).ips[0]
            self._await_ready(node)
        time.sleep(_SETTLE_S)
        self._create(L2_ADVERTISEMENTS, "on-link", ipAddressPools=["on-link"])
        # A try that reaches a node before its service proxy knows the address leaves a conntrack
        # entry without translation, which swallows later connections from that port.
        self._use_ports(2_000)
        self._add_service("on-link", _ON_LINK)
        self._use_ports(32_768, 60_999)
        owner = self._owner()
        self._on_layer2(owner)
        if not self._trial.is_metallb:
            self._pass_on(owner, [f"{node}={ip}" for node, ip in pods.items()])
        self._with_bgp(owner)
        return self._held

    def _on_layer2(self, owner: str) -> None:
        with self._holding(Event.NOTHING):
            for _ in range(_CONTROL_LOOKS):
                self._owner()
                time.sleep(_POLL_S)
        with self._holding(Event.ROLLOUT):
            for node in self._nodes.values():
                self._lab.fault("restart", node)
                self._await_ready(node)
        for event, absent_s in ((Event.CRASH, 0.0), (Event.LONG_CRASH, _BACK_OFF_S)):
            self._await_owner(owner)
            with self._holding(event):
                self._lab.fault("kill", owner)
                time.sleep(absent_s)
                self._lab.heal("kill", owner)
                self._await_ready(owner)
        self._await_owner(owner)
        with self._holding(Event.MAINTENANCE):
            self._take_address_from(owner)
        self._ask_for_failback()
        with self._holding(Event.RETURN):
            self._mark(owner, is_out=False)
            self._await_owner(owner)

    def _pass_on(self, owner: str, pods: list[str]) -> None:
        argv = self._lab.enter_argv(
            "client", [sys.executable, "-P", passing.__file__, _ON_LINK, *pods]
        )
        pipe = subprocess.PIPE
        with subprocess.Popen(argv, stdin=pipe, stdout=pipe, stderr=pipe, text=True) as client:
            if client.stdout.readline():
                self._take_address_from(owner)
            printed, error = client.communicate()
        if client.returncode:
            raise LabError(f"throughput: {error.strip()}")
        figures = json.loads(printed)
        share = min(figures["passed_upload_share"], figures["passed_download_share"])
        self._trial.record(
            kept_loss_share=max(100 - share, 0), kept_connect_ratio=figures["connect_ratio"]
        )
        self._mark(owner, is_out=False)

    def _with_bgp(self, node: str) -> None:
        find_router().start(self._lab)
        self._create(BGP_PEERS, "router", myASN=NODES_ASN, peerASN=ASN, peerAddress=ADDRESS)
        self._create(BGP_ADVERTISEMENTS, "routed", ipAddressPools=["routed"])
        self._add_service("routed", _ROUTED)
        self._await_ways(len(self._nodes))
        self._use_ports(10_000)
        with self._holding(Event.LEAVE, _ROUTED):
            self._mark(node, is_out=True)
            self._await_ways(len(self._nodes) - 1)
        self._use_ports(20_000)
        with self._holding(Event.JOIN, _ROUTED):
            self._mark(node, is_out=False)
            self._await_ways(len(self._nodes))

    def _use_ports(self, first: int, last: int | None = None) -> None:
        """Avoid the ports of earlier connections, whose entries the announcing nodes still have."""
        ports = f"net.ipv4.ip_local_port_range={first} {last or first + 9_999}"
        run(self._lab, "client", ["sysctl", "-qw", ports])

    @contextmanager
    def _holding(self, event: Event, ip: str = _ON_LINK) -> Iterator[None]:
        try:
            with holding(self._lab, ip, _COUNT) as held:
                yield
                time.sleep(_AFTER_S)
        except (DemoError, LabError) as error:
            raise LabError(f"{event.value}: {error}") from error
        self._held[event] = held

    def _mark(self, node: str, *, is_out: bool) -> None:
        """Take a node out of service, or back; MetalLB has only Kubernetes' label for that."""
        value = "true" if is_out else None
        mark: JsonObject = {"annotations": {MAINTENANCE_ANNOTATION: value}}
        if self._trial.is_metallb:
            mark = {"labels": {EXCLUDE_LABEL: value}}
        self._ask(lambda api: api.patch(NODES.path(None, node), {"metadata": mark}))

    def _ask_for_failback(self) -> None:
        """Make the address return, even if it is pinned to its present node."""
        path = L2_ADVERTISEMENTS.path(DEFAULT_NAMESPACE, "on-link")
        failback: JsonObject = {"annotations": {"ferrolb.io/failback": "immediate"}}
        self._ask(lambda api: api.patch(path, {"metadata": failback}))

    def _take_address_from(self, node: str) -> None:
        self._mark(node, is_out=True)
        await_true(f"the address leaves {node}", lambda: self._owner() != node, poll_s=_POLL_S)

    def _owner(self) -> str:
        """Return the node to which the client sends."""
        [entry] = json.loads(run(self._lab, "client", ["ip", "-j", "neighbour", "show", _ON_LINK]))
        return self._nodes.get(entry.get("lladdr"), "")

    def _await_owner(self, node: str) -> None:
        await_true(f"{node} has the address", lambda: self._owner() == node, poll_s=_POLL_S)

    def _await_ways(self, count: int) -> None:
        def ways() -> int:
            return run(self._lab, HOST, ["ip", "route", "show", _ROUTED]).count("via")

        await_true(f"the router has {count} ways", lambda: ways() == count, poll_s=_POLL_S)

    def _await_ready(self, node: str) -> None:
        self._await_answer(node, "http://127.0.0.1:17472/readyz")

    def _await_answer(self, host: str, url: str) -> None:
        argv = ["curl", "-sf", "-m1", url]
        await_true(
            f"{url} answers {host}",
            lambda: not self._lab.exec(host, argv).returncode,
            poll_s=_POLL_S,
        )

    def _add_service(self, name: str, ip: str) -> None:
        self._create(IP_ADDRESS_POOLS, name, addresses=[f"{ip}/32"])
        service: JsonObject = {
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": {"name": name, "annotations": {"metallb.io/address-pool": name}},
            "spec": {
                "type": "LoadBalancer",
                # so that a direct connection and one that is passed on differ in nothing else
                "externalTrafficPolicy": "Local",
                "selector": _LABELS,
                "ports": [
                    {"name": "http", "port": 80, "targetPort": 8080},
                    {"name": "bulk", "port": passing.PORT},
                ],
            },
        }
        self._ask(lambda api: api.create(SERVICES.path("default"), service))
        self._await_answer("client", f"http://{ip}/")

    def _create(self, resource: Resource, name: str, **spec: Json) -> None:
        content: JsonObject = {
            "apiVersion": resource.api_version,
            "kind": resource.kind,
            "metadata": {"name": name},
            "spec": spec,
        }
        self._ask(lambda api: api.create(resource.path(DEFAULT_NAMESPACE), content))

    def _ask(self, request: Callable[[ApiClient], Awaitable[object]]) -> None:
        async def ask() -> None:
            async with connect(self._lab.kubeconfig) as api:
                await request(api)

        asyncio.run(ask())
