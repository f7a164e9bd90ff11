"""The cases in which many addresses move, or CPU is scarce.

One of three nodes dies, and each survivor has up to 65 Services of its own. MetalLB always has its
defaults. `many` takes the CPU of the busier survivor, without a quota, and `thousand` repeats one
of its failovers. `busy` repeats those at 100m five times. Its replaced Pod is a new bridge port, as
on OVN-Kubernetes, and a changed EndpointSlice; the CPU at rest is subtracted. At 20m, a speaker's
work at rest already takes much of the quota.
"""

import time
from contextlib import ExitStack
from itertools import product
from typing import Final

from bench.labs import PHYSICAL, VIRTUAL
from bench.pod_links import pod_links
from bench.three_nodes import NODES, POD_S, SURVIVORS, ThreeNodes, three_nodes
from bench.trial import Trial
from ferrolb.sandbox.lab import ProxyKind

MANY: Final = (1, 200, 1_000)
"""How many addresses move in the case `many`."""

DEATH: Final = (200, 1_000)
"""The same for the case `death`."""

_STAYING: Final = 65
"""The most addresses that a survivor has. With 70 on the third node, there are 200 Services."""

_REQUESTED_M: Final = 100
_STARVED_M: Final = 20

_LINKS_S: Final = 15.0
"""Until the speakers rest after a node has got its Pods' links."""


def measure_death(trial: Trial) -> None:
    """Record failovers with the defaults, and the largest also under a quota.

    The nodes have a service proxy, since the defaults depend on it.
    """
    with three_nodes(trial, proxy=ProxyKind.OWN) as cluster:
        for count, _ in product(DEATH, range(trial.sizes.repeats)):
            moving = min(count, trial.sizes.services)
            cluster.grow(moving, staying=min(moving, _STAYING))
            _record(trial, f"defaults_{count}_s", cluster.death(None).last_s)
            cluster.revive()
        _record(trial, f"defaults_{_REQUESTED_M}m_s", cluster.death(_REQUESTED_M).last_s)


def measure_many(trial: Trial) -> None:
    """Record failovers of more and more addresses, in each family, with and without a quota."""
    for family in "ipv4", "dual":
        with three_nodes(trial, PHYSICAL, is_dual_stack=family == "dual") as cluster:
            for count in MANY:
                cluster.grow(count, staying=min(count, _STAYING))
                _measure_death(trial, cluster, f"{family}_{count}")
                _measure_death(trial, cluster, f"{family}_{count}_{_REQUESTED_M}m", _REQUESTED_M)
            _record(trial, f"{family}_needless", cluster.needless_moves.total())


def measure_thousand(trial: Trial) -> None:
    """Record the largest IPv4 failover of `many` alone, several times."""
    with three_nodes(trial, PHYSICAL) as cluster:
        cluster.grow(min(MANY[-1], trial.sizes.services), staying=_STAYING)
        for run in range(trial.sizes.repeats):
            if run:
                cluster.revive()
            _record(trial, "last_s", cluster.death(None).last_s)


def measure(trial: Trial) -> None:
    """Record failovers under each quota, and the CPU at rest and for a Pod."""
    with three_nodes(trial, VIRTUAL) as cluster:
        for count in 20, 70, 330:
            cluster.grow(count, staying=min(count, _STAYING))
            for _ in range(trial.sizes.faults):
                _measure_death(trial, cluster, f"move_{count}_{_REQUESTED_M}m", _REQUESTED_M)
            if count <= 70:
                _measure_death(trial, cluster, f"move_{count}_{_STARVED_M}m", _STARVED_M)
            if count == 70:
                _measure_cpu(trial, cluster)
        for millicores, count in cluster.needless_moves.items():
            _record(trial, f"needless_{millicores}m", count)


def _measure_death(
    trial: Trial, cluster: ThreeNodes, name: str, millicores: int | None = None
) -> None:
    death = cluster.death(millicores)
    _record(trial, f"{name}_s", death.last_s)
    _record(trial, f"{name}_cpu_s", death.cpu_s)
    cluster.revive()


def _measure_cpu(trial: Trial, cluster: ThreeNodes) -> None:
    node = SURVIVORS[0]
    with pod_links(cluster.lab, node) as links:
        time.sleep(_LINKS_S)
        began, before = time.monotonic(), cluster.cpu_s(node)
        time.sleep(trial.sizes.seconds)
        rested, between = time.monotonic(), cluster.cpu_s(node)
        pods = cluster.replace_pods([links], seconds=trial.sizes.seconds)
        ended, after = time.monotonic(), cluster.cpu_s(node)
    at_rest = (between - before) / (rested - began)
    for_pods_s = max(0.0, after - between - at_rest * (ended - rested))  # noise may exceed it
    _record(trial, "cpu_share", 100 * at_rest)
    _record(trial, "pod_cpu_ms", 1000 * for_pods_s / pods)
    time.sleep(POD_S)  # the Pods' links are being deleted


def _record(trial: Trial, figure: str, value: float) -> None:
    trial.record(**{figure: value})
    trial.progress.tell(f"{figure}: {value:.2f}")


def measure_starved(trial: Trial) -> None:
    """Count the addresses that move although no node fails."""
    with three_nodes(trial, VIRTUAL) as cluster, ExitStack() as stack:
        links = [stack.enter_context(pod_links(cluster.lab, node)) for node in NODES]
        cluster.grow(70, staying=_STAYING)
        with cluster.limited(NODES, _STARVED_M):
            since = time.monotonic()
            pods = cluster.replace_pods(links, seconds=trial.sizes.starved_seconds)
        trial.record(moved=len(cluster.moves(since)), pods=len(links) * pods)
