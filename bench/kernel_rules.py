"""The case `rules`: the CPU time of the tunnel and of steering, in clusters too large for a lab.

A process in an empty network namespace does one speaker's part, with the real kernel. Each node
announces ten addresses, and conntrack has 100 connections for each node. The dead node has a Pod of
every tenth Service.
"""

import asyncio
import json
import subprocess
import sys
import time
from collections.abc import Callable
from ipaddress import IPv4Address
from statistics import median
from typing import Final

from bench.ovn_hosts import fill
from bench.programs import ROOT
from bench.trial import Trial
from ferrolb.decisions.connections import (
    Offer,
    Passing,
    Peers,
    TunnelEnd,
    buckets_of,
    offer_word,
    request_hops,
    with_offer,
)
from ferrolb.model import NodeName
from ferrolb.platform.net import PassingRules, Steering, SteeringRules, count_connections

NODES: Final = (10, 1_000)
PER_NODE: Final = 10

_SERVICES: Final = IPv4Address("198.18.0.0")
_NODES: Final = IPv4Address("10.0.0.1")
_PODS: Final = IPv4Address("10.244.0.1")
_TURNS: Final = 5


def measure(trial: Trial) -> None:
    """Measure each size in a new namespace."""
    for nodes in NODES:
        count = min(nodes, trial.sizes.large_nodes)
        tracked = trial.sizes.tracked * nodes // NODES[-1]
        argv = ["unshare", "--net", sys.executable, "-m", __name__, str(count), str(tracked)]
        figures = json.loads(subprocess.check_output(argv, cwd=ROOT))
        trial.record(**{f"{name}_{nodes}_ms": value for name, value in figures.items()})


def _cpu_ms(work: Callable[[], object], turns: int = _TURNS) -> float:
    times = []
    for _ in range(turns):
        began = time.process_time()
        work()
        times.append(1000 * (time.process_time() - began))
    return median(times)


def _figures(nodes: int, tracked: int) -> dict[str, float]:
    ips = [_SERVICES + number for number in range(nodes * PER_NODE)]
    names = [NodeName(f"worker-{number}") for number in range(nodes)]
    ends = [TunnelEnd.derive(name, _NODES + at, secret=b"") for at, name in enumerate(names)]
    offers = (Offer(end=end, buckets=buckets_of(ips[at::nodes])) for at, end in enumerate(ends))
    metadata = {
        name: with_offer(b"", offer_word(offer)) for name, offer in zip(names, offers, strict=True)
    }
    del metadata[names[0]]
    peers = Peers(limit_s=float("inf"))

    def decide() -> Passing:
        peers.on_members(metadata, now=0.0)
        addresses = frozenset(ips)
        first, onward = request_hops(names[0], addresses, offers=peers.awaited)
        others = frozenset(peers.ends.values())
        return Passing(
            own=ends[0], port=7946, ends=others, addresses=addresses, first=first, onward=onward
        )

    passing, tunnel, steering = decide(), PassingRules(), SteeringRules()
    dead = Steering(frozenset((ip, _PODS + at) for at, ip in enumerate(ips[::10])), {1: "lo"})
    figures = {
        "start": _cpu_ms(lambda: tunnel.write(passing), turns=1),
        "decide": _cpu_ms(decide),
        "write": _cpu_ms(lambda: tunnel.write(passing)),
        "steer": _cpu_ms(lambda: steering.write(dead)),
    }
    figures["check"] = _cpu_ms(tunnel.are_intact, turns=1)  # another table has just changed
    fill(ips[0], tracked)
    return figures | {"count": _count_ms(ips[0]), "skip": _count_ms(ips[1])}


def _count_ms(ip: IPv4Address) -> float:
    return _cpu_ms(lambda: asyncio.run(count_connections([ip], own=())), turns=3)


if __name__ == "__main__":
    sys.stdout.write(json.dumps(_figures(*map(int, sys.argv[1:]))))
