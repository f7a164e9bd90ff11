"""The case `commands`: how long the diagnostic commands take, beside kubectl.

kubectl lists the kinds that a command reads, in all namespaces: once as JSON, which has the fields
that the command needs, and once as tables, which the server prepares. Both take turns with the
command, and each figure compares medians of the time from start to exit.
"""

import asyncio
import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from statistics import median
from tempfile import NamedTemporaryFile
from typing import Final

from tests.support.metallb_published import NEWEST, published

from bench import fleet
from bench.cluster import Cluster, at_once, running_cluster
from bench.fleet import Peering
from bench.large_objects import worker_name
from bench.objects import POD_NAME, POOL_NAME, POOL_NAMESPACE, service_name
from bench.programs import BenchError
from bench.trial import Trial
from ferrolb.model import JsonObject, object_at, text_at
from ferrolb.platform import kube

_CONFIGURATION: Final = (
    "nodes,namespaces,pods,ipaddresspools,communities,l2advertisements,bgpadvertisements,bgppeers,"
    "bfdprofiles,configurationstates,services,servicel2statuses,servicebgpstatuses,events"
)
_PROGRAMS: Final = "validatingwebhookconfigurations,deployments,leases"
_SERVICE: Final = ("service", f"{fleet.team_of(1)}/{service_name(1)}")

_QUESTIONS: Final = {
    "get": (("get", "services"), _CONFIGURATION),
    "status": (("status",), f"{_CONFIGURATION},{_PROGRAMS}"),
    "explain": (
        ("explain", *_SERVICE),
        f"{_CONFIGURATION},{_PROGRAMS},endpointslices,networkpolicies,daemonsets,configmaps",
    ),
}
"""Each command's arguments, and the kinds that it reads."""

_OF_FILES: Final = {
    **{name: words for name, (words, _) in _QUESTIONS.items()},
    "plan": ("plan", "--drain", worker_name(1)),
    "preflight": ("preflight",),
    "reservations": ("reservations",),
    "migrate": ("migrate", "check"),
}
"""The commands whose growth is measured on saved objects."""

GROWTH: Final = 10

_HEALTHY: Final = "No fault found"


@dataclass(frozen=True, slots=True)
class _Call:
    """A command line, and what its output must contain to count as an answer."""

    argv: Sequence[str | Path]
    expected: str = ""
    variables: Mapping[str, str] = field(default_factory=dict)

    def seconds(self) -> float:
        began = time.perf_counter()
        done = subprocess.run(
            self.argv, capture_output=True, check=False, env={**os.environ, **self.variables}
        )
        took_s = time.perf_counter() - began
        has_failed = done.returncode not in {0, 1} or b"Traceback" in done.stderr
        if has_failed or not done.stdout or self.expected.encode() not in done.stdout:
            words = " ".join(map(str, self.argv))
            raise BenchError(f"`{words}` gave no answer: {(done.stderr or done.stdout)[-2000:]!r}")
        return took_s


def _ferrolb(*words: str | Path, expected: str = "", **variables: str) -> _Call:
    return _Call([Path(sys.executable).with_name("ferrolb"), *words], expected, variables)


def _kubectl(*words: str | Path) -> _Call:
    if not (program := shutil.which("kubectl")):
        raise BenchError("kubectl is missing: run `make kubectl`")
    return _Call([program, *words])


def _by_turns(*calls: _Call, turns: int) -> list[float]:
    """Return the median time of each call. They take turns, so all meet the same load."""
    rounds = [[call.seconds() for call in calls] for _ in range(turns)]
    return [median(times) for times in zip(*rounds, strict=True)]


async def measure(trial: Trial) -> None:
    """Time help, then the commands on saved objects, and then in a cluster that changes shape."""
    _measure_help(trial)
    _measure_growth(trial)
    _measure_annotations(trial)
    nodes, services = trial.sizes.command_nodes, trial.sizes.command_services
    async with running_cluster(trial) as cluster:
        await _clear(cluster)
        writer = _Writer(cluster)
        await writer.apply(fleet.namespaces())
        await writer.apply(fleet.whole(nodes, services // GROWTH))
        few_s = _gather_s(trial, cluster)
        await writer.apply(fleet.whole(nodes, services))
        trial.record(gather_growth=_gather_s(trial, cluster) / few_s)
        _measure_shape(trial, cluster, "healthy", _HEALTHY)

        count = services * 2 // 15
        pending = [fleet.pending(services + number) for number in range(count)]
        await writer.apply(pending)
        _measure_shape(trial, cluster, "pending", f"{count} pending")

        await writer.delete(pending)
        for shape, peering in {"annotated": Peering.ANNOTATED, "peers": Peering.PER_NODE}.items():
            await writer.delete(fleet.peers(nodes, Peering.SHARED))
            await writer.apply(fleet.routing(nodes, services, peering))
            _measure_shape(trial, cluster, shape, _HEALTHY)


def _measure_help(trial: Trial) -> None:
    def tab(line: str, expected: str) -> _Call:
        place = {"COMP_WORDS": line, "COMP_CWORD": str(line.count(" "))}
        return _ferrolb(expected=expected, _FERROLB_COMPLETE="bash_complete", **place)

    pairs = {
        "help": (_ferrolb("explain", "--help"), _kubectl("get", "--help")),
        "command_tab": (tab("ferrolb sta", "status"), _kubectl("__complete", "des")),
        "flag_tab": (tab("ferrolb status --wa", "--watch"), _kubectl("__complete", "get", "--wa")),
    }
    for name, calls in pairs.items():
        ours, theirs = _by_turns(*calls, turns=7 * trial.sizes.repeats)
        trial.record(**{f"{name}_ratio": ours / theirs})


def _measure_growth(trial: Trial) -> None:
    """Use files, because a server would need many minutes to store the larger cluster."""
    # with twice as many, `reservations` would refuse: a pool takes at most 4,000
    nodes, few = trial.sizes.command_nodes, trial.sizes.command_services // 2
    clusters = [[*fleet.whole(nodes, services)] for services in (few, few * GROWTH)]
    ours = [_save(trial, (obj for _, obj in items)) for items in clusters]
    metallbs = [_save(trial, _under_metallb(items)) for items in clusters]
    for name, words in _OF_FILES.items():
        trial.progress.detail(f"growth of {name}")
        paths = metallbs if name == "migrate" else ours
        few_s, many_s = _by_turns(*(_ferrolb(*words, "--from", path) for path in paths), turns=1)
        trial.record(**{f"{name}_growth": many_s / few_s})


def _under_metallb(items: Iterable[fleet.Item]) -> Iterator[JsonObject]:
    """Yield a cluster's objects with MetalLB's manifest in place of FerroLB's Pods and reports."""
    if not (manifest := published(f"{NEWEST}-native")):
        raise BenchError("MetalLB's manifest is missing: run `make manifests`")
    yield from manifest
    for resource, obj in items:
        is_own = _key_of(obj)[0] == POOL_NAMESPACE
        if not (is_own and resource in {kube.PODS, kube.CONFIGURATION_STATES}):
            yield obj


def _measure_annotations(trial: Trial) -> None:
    """Use files, so that the two clusters can take turns."""
    sizes = trial.sizes.command_nodes, trial.sizes.command_services
    paths = [
        _save(trial, (obj for _, obj in fleet.whole(*sizes, peering)))
        for peering in (Peering.SHARED, Peering.ANNOTATED)
    ]
    for name in ("status", "plan"):
        calls = (_ferrolb(*_OF_FILES[name], "--from", path) for path in paths)
        plain_s, annotated_s = _by_turns(*calls, turns=trial.sizes.repeats)
        trial.record(**{f"annotations_{name}_ratio": annotated_s / plain_s})


def _save(trial: Trial, objects: Iterable[JsonObject]) -> str:
    with NamedTemporaryFile("w", suffix=".json", dir=trial.folder, delete=False) as file:
        file.write(json.dumps({"apiVersion": "v1", "kind": "List", "items": [*objects]}))
    return file.name


def _gather_s(trial: Trial, cluster: Cluster) -> float:
    target = trial.folder / "gathered.zip"
    target.unlink(missing_ok=True)
    return _ferrolb("gather", target, f"--kubeconfig={cluster.kubeconfig}").seconds()


def _measure_shape(trial: Trial, cluster: Cluster, shape: str, summary: str) -> None:
    own = f"--kubeconfig={cluster.kubeconfig}"
    cache = f"--cache-dir={trial.folder / 'kubectl'}"
    _kubectl("get", "namespaces", own, cache).seconds()  # users have the discovery in their cache
    for name, (words, kinds) in _QUESTIONS.items():
        trial.progress.detail(f"{shape}: {name}")
        ours, objects, tables = _by_turns(
            _ferrolb(*words, own, expected=summary if name == "status" else service_name(1)),
            _kubectl("get", kinds, "--all-namespaces", "--output=json", own, cache),
            _kubectl("get", kinds, "--all-namespaces", own, cache),
            turns=trial.sizes.repeats,
        )
        figures = {"s": ours, "ratio": ours / objects, "table_ratio": ours / tables}
        trial.record(**{f"{shape}_{name}_{unit}": value for unit, value in figures.items()})


async def _clear(cluster: Cluster) -> None:
    """Delete what the other cases need."""
    await asyncio.gather(
        cluster.client.delete(kube.IP_ADDRESS_POOLS.path(POOL_NAMESPACE, POOL_NAME)),
        cluster.client.delete(kube.L2_ADVERTISEMENTS.path(POOL_NAMESPACE, POOL_NAME)),
        cluster.client.delete(kube.PODS.path(POOL_NAMESPACE, POD_NAME)),
        cluster.client.delete(kube.NODES.path(None, "node-1")),
    )


class _Writer:
    """Creates and deletes objects, several at a time."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._created: set[kube.ApiPath] = set()

    async def apply(self, items: Iterable[fleet.Item]) -> None:
        """Create the objects that do not exist, and write the status of all."""
        await at_once(items, self._apply)

    async def delete(self, items: Iterable[fleet.Item]) -> None:
        paths = [resource.path(*_key_of(obj)) for resource, obj in items]
        self._created.difference_update(paths)
        await at_once(paths, self._delete)

    async def _apply(self, item: fleet.Item) -> None:
        resource, obj = item
        client, (namespace, name) = self._cluster.client, _key_of(obj)
        self._cluster.progress.detail(f"{resource.kind} {name}")
        if (path := resource.path(namespace, name)) not in self._created:
            self._created.add(path)
            await client.create(resource.path(namespace), obj)
        if status := object_at(obj, "status"):
            await client.patch(resource.path(namespace, name, "status"), {"status": status})

    async def _delete(self, path: kube.ApiPath) -> None:
        await self._cluster.client.delete(path)


def _key_of(obj: JsonObject) -> tuple[str | None, str]:
    return text_at(obj, "metadata", "namespace") or None, text_at(obj, "metadata", "name")
