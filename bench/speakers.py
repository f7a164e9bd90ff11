"""Many Services arrive, half of them move, and all speakers start.

The case `speakers` does all three, and waits for the API writes. The case `arrival` takes only the
two durations that vary most, so that it can be repeated more often.

The controller is FerroLB's, also for MetalLB's speakers, and FerroLB has `--restart-grace=0`.
Services are created 16 at a time. The status objects are deleted before the start. The clock stops
at the last announcement, and the CPU time at the last write. The control row shows how late an idle
process wakes on this machine.
"""

import asyncio
import subprocess
import sys
import time
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from ipaddress import ip_address
from pathlib import Path
from typing import Final

from bench import sleeper
from bench.bgp import create_service
from bench.cluster import at_once
from bench.counts import await_last_write, read_statuses
from bench.labs import NO_GRACE, lab_of, record_breaches
from bench.objects import POOL_RANGE, address_text, pool_object
from bench.programs import BenchError
from bench.trial import Trial
from bench.usage import Usage, usage_of
from ferrolb.model import IPAddress, JsonObject, NodeName
from ferrolb.platform.kube import (
    IP_ADDRESS_POOLS,
    L2_ADVERTISEMENTS,
    SERVICE_L2_STATUSES,
    connect,
)
from ferrolb.platform.runtime import DEFAULT_NAMESPACE
from ferrolb.sandbox.lab import (
    DEFAULT_SERVICE_NETWORKS,
    LabOptions,
    ProxyKind,
    Stage,
)
from ferrolb.sandbox.lab.judging.probing import silences
from ferrolb.sandbox.lab.measuring.scenery import IPV4, IPV6

_ADVERTISEMENT: Final = "measured"
"""The one that a lab's stage has made."""
_DEADLINE_S: Final = 300.0
"""For all addresses to be claimed."""
_POLL_S: Final = 1.0
_RARE_PROBE_S: Final = 0.1
"""Between the lab's questions while CPU time is measured: answering them counts too."""
_POLL_PER_CLAIM_S: Final = 0.002
"""Fetching thousands of claims takes CPU from the speakers. Each claim has its own time stamp."""


def measure(trial: Trial) -> None:
    with _speakers(trial) as speakers:
        speakers.grow()
        trial.record(rss_mb=speakers.rss_mb())
        speakers.stop(killed=speakers.move())
        speakers.record_start_costs()
        record_breaches(trial, speakers.stage)


def measure_arrival(trial: Trial) -> None:
    with _speakers(trial) as speakers:
        trial.record(**speakers.grow())
        speakers.stop()
        trial.record(start_s=speakers.start())


@contextmanager
def _speakers(trial: Trial) -> Iterator[_Speakers]:
    options = LabOptions(
        name="bench",
        root=trial.folder,
        api=trial.sizes.server.kind,
        kube_proxy=ProxyKind.NONE,  # in a cluster the proxies have the CPUs of their own nodes
        service_networks=(*DEFAULT_SERVICE_NETWORKS, POOL_RANGE),
        speaker_arguments=(NO_GRACE,),
    )
    with lab_of(options, is_metallb=trial.is_metallb) as lab:
        yield _Speakers(Stage.of(lab), trial)


class _Speakers:
    """The three speakers of a lab."""

    def __init__(self, stage: Stage, trial: Trial) -> None:
        self.stage = stage
        self._lab = stage.lab
        self._trial = trial
        self._nodes = [NodeName(node.name) for node in stage.status.nodes]
        self._killed: NodeName | None = None
        self._writes_before_start = 0
        self._addresses = {ip_address(address_text(n)) for n in range(trial.sizes.services)}

    def grow(self) -> dict[str, float]:
        """Create the Services; return how late the lab's own one was answered meanwhile."""
        self._announce_from(self._nodes[:2])  # so that one has half of them
        self._quiet()
        self.stage.stir()
        argv = self._lab.enter_argv("client", [sys.executable, "-P", sleeper.__file__])
        with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as control:
            since = time.monotonic()
            with self._trial.phase("create"):
                asyncio.run(_create(self._lab.kubeconfig, len(self._addresses)))
                self._await_claims(since, self._addresses)
            self._quiet()
            control_ms = float(control.communicate()[0])
        spans = self.stage.witness.timeline(since)[IPV4]
        self.stage.judge.resume(interval_s=_RARE_PROBE_S)
        arp_ms = max((1000 * (end - begin) for begin, end in silences(spans)), default=0.0)
        return {"arp_ms": arp_ms, "control_ms": control_ms}

    def rss_mb(self) -> float:
        return max(usage.rss_mb for usage in self._usages().values())

    def move(self) -> NodeName:
        """Kill the speaker with the most addresses, and return its node."""
        owners = self._owners()
        owned = {node: {ip for ip in owners if owners[ip] == node} for node in self._nodes}
        victim = max(self._nodes, key=lambda node: len(owned[node]))
        writes_before = self._quiet()
        before = self._usages()
        with self._trial.phase("move"):
            struck = self.stage.judge.fault("kill", victim)
            last = self._await_claims(struck.at, owned[victim], but=victim)
        writes = self._quiet() - writes_before
        after = self._usages(but=victim)
        cpu_s = max(after[node].cpu_s - before[node].cpu_s for node in after)
        self._trial.record(move_s=last - struck.at, move_cpu_s=cpu_s, move_writes=writes)
        return victim

    def stop(self, *, killed: NodeName | None = None) -> None:
        """Stop the speakers that still run, and delete their status objects."""
        self._killed = killed
        for node in self._nodes:
            if node != killed:
                self.stage.judge.fault("stop", node)
        asyncio.run(_delete_statuses(self._lab.kubeconfig))
        self._announce_from(self._nodes)
        self._writes_before_start = self._quiet()

    def start(self) -> float:
        """Start all speakers; return the seconds until the last address is announced."""
        with self._trial.phase("start"):
            since = time.monotonic()
            for node in self._nodes:
                self.stage.judge.heal("kill" if node == self._killed else "stop", node)
            return self._await_claims(since, self._addresses) - since

    def record_start_costs(self) -> None:
        self.start()
        self._trial.record(
            start_writes=self._quiet() - self._writes_before_start,
            start_cpu_s=max(usage.cpu_s for usage in self._usages().values()),
        )

    def _announce_from(self, nodes: Collection[NodeName]) -> None:
        """Let no other nodes announce anything, which may move every address."""
        for ip in (IPV4, IPV6):
            self.stage.judge.expect(ip)
        self.stage.judge.permit(self._addresses)
        asyncio.run(_announce_from(self._lab.kubeconfig, nodes))

    def _owners(self) -> dict[IPAddress, NodeName]:
        """Return which node claimed each address of the many last."""
        return {
            one.ip: one.node
            for one in self.stage.witness.claims()
            if one.kind.is_claim and one.ip in POOL_RANGE
        }

    def _await_claims(self, since: float, wanted: set[IPAddress], *, but: str = "") -> float:
        """Wait until each of these addresses is claimed; return when the last one was."""
        deadline = time.monotonic() + _DEADLINE_S
        first: dict[IPAddress, float] = {}
        while time.monotonic() < deadline:
            time.sleep(max(_POLL_S, len(wanted) * _POLL_PER_CLAIM_S))
            for claim in self.stage.witness.claims(since):
                if claim.kind.is_claim and claim.node != but and claim.ip in wanted:
                    first.setdefault(claim.ip, claim.t)
            if len(first) == len(wanted):
                return max(first.values())
        raise BenchError(f"{len(first):,} of {len(wanted):,} claimed within {_DEADLINE_S:.0f} s")

    def _quiet(self) -> int:
        """Wait until nothing has been written for a while; return the number of writes."""
        return asyncio.run(await_last_write(self._lab.kubeconfig))

    def _usages(self, *, but: str = "") -> Mapping[NodeName, Usage]:
        return {
            node: usage_of(self._lab, node, self.stage.speaker_pid(node))
            for node in self._nodes
            if node != but
        }


async def _create(kubeconfig: Path, count: int) -> None:
    """Create the pool and the Services."""
    async with connect(kubeconfig) as client:
        await client.create(IP_ADDRESS_POOLS.path(DEFAULT_NAMESPACE), pool_object())
        await at_once(range(count), partial(create_service, client))


async def _announce_from(kubeconfig: Path, nodes: Collection[NodeName]) -> None:
    """Let no other nodes announce anything."""
    names: JsonObject = {"key": "kubernetes.io/hostname", "operator": "In", "values": [*nodes]}
    patch: JsonObject = {"spec": {"nodeSelectors": [{"matchExpressions": [names]}]}}
    async with connect(kubeconfig) as client:
        await client.patch(L2_ADVERTISEMENTS.path(DEFAULT_NAMESPACE, _ADVERTISEMENT), patch)


async def _delete_statuses(kubeconfig: Path) -> None:
    async def delete(name: str) -> None:
        await client.delete(SERVICE_L2_STATUSES.path(DEFAULT_NAMESPACE, name))

    async with connect(kubeconfig) as client:
        await at_once(await read_statuses(kubeconfig), delete)
