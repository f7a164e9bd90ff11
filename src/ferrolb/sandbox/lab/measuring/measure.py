"""The measurements of layer 2: `ferrolb lab measure`, and what `make bench` is made of.

Each starts a lab of its own, goes by what was on the wire, and ends with the verdict of the
invariants: figures of speakers that break them are worth nothing.
"""

from __future__ import annotations

import os
import platform
import subprocess
import time
from contextlib import nullcontext
from enum import StrEnum
from ipaddress import IPv4Address, ip_address
from typing import TYPE_CHECKING, Final

import ferrolb
from ferrolb.sandbox.lab.client import Lab
from ferrolb.sandbox.lab.errors import LabError
from ferrolb.sandbox.lab.measuring.draining import DRAINS, drain
from ferrolb.sandbox.lab.measuring.figures import summary
from ferrolb.sandbox.lab.measuring.resting import resting
from ferrolb.sandbox.lab.measuring.returning import RETURNS, returning
from ferrolb.sandbox.lab.measuring.scenery import IPV4, IPV6, changing
from ferrolb.sandbox.lab.measuring.stage import SETTLE_S, Stage
from ferrolb.sandbox.lab.measuring.steadiness import TROUBLES, busy_cpus, steadiness
from ferrolb.sandbox.lab.options import LabOptions

if TYPE_CHECKING:
    from ferrolb.model import IPAddress, JsonObject

LOAD_RATE: Final = 20_000.0
LOAD_CHANGES: Final = 100.0
TURNS: Final = 5
"""In which latencies are taken, of the kernel and of the speaker."""
_START_S: Final = 3.0
"""For the start of the client, and for the last answers."""


class Measured(StrEnum):
    """What can be measured."""

    ARP = "arp"
    NDP = "ndp"
    ARP_LOAD = "arp-load"
    FAILOVER = "l2-failover"
    DRAIN = "drain"
    STEADINESS = "steadiness"
    RETURN = "return"
    REST = "rest"


FAULTS: Final[dict[Measured, dict[str, tuple[str, ...]]]] = {
    Measured.FAILOVER: {
        "kill": ("kill",),
        "port-down": ("port-down",),
        "crash": ("port-down", "kill"),  # in this order: a node without power sends no FIN
    },
    Measured.DRAIN: dict.fromkeys(DRAINS, ()),
    Measured.STEADINESS: dict.fromkeys(TROUBLES, ()),
    Measured.RETURN: dict.fromkeys(RETURNS, ()),
}
"""What can strike, the usual first; for failovers with the faults that strike the owner at once."""

DEFAULTS: Final = {
    Measured.ARP: (1, 10_000),
    Measured.NDP: (1, 10_000),
    Measured.ARP_LOAD: (1, 40_000),
    Measured.FAILOVER: (3, 10),
    Measured.DRAIN: (3, 10),
    Measured.STEADINESS: (3, 60),
    Measured.RETURN: (3, 10),
    Measured.REST: (3, 60),
}
"""Nodes and samples. Latencies have one node: on one machine every further speaker is woken by
each broadcast and takes the CPU that is measured, which it would not on a machine of its own."""


def run_measurement(
    what: Measured,
    *,
    nodes: int = 0,
    samples: int = 0,
    fault: str = "",
    speaker_arguments: tuple[str, ...] = (),
    is_busy: bool = False,
) -> JsonObject:
    """Start a lab, measure, end the lab; 0 and "" stand for the default.

    Args:
        what: which measurement.
        nodes: how many nodes the lab has.
        samples: questions, failovers, freezes, or seconds of other trouble.
        fault: what strikes, one of `FAULTS`; without effect where there are none.
        speaker_arguments: what the speakers get besides the lab's own.
        is_busy: keep all CPUs busy meanwhile.

    Returns:
        The figures, and in `violations` each breach of L1, L2, L3 and K1: none if all is right.

    Raises:
        LabError: no such fault belongs to it, the lab does not start, no node announces, or the
            witness has missed frames.
    """
    faults = FAULTS.get(what, {fault: ()})
    fault = fault or next(iter(faults))
    if fault not in faults:
        raise LabError(f"{what} has no fault {fault!r}: {', '.join(faults)}")
    default_nodes, default_samples = DEFAULTS[what]
    options = LabOptions(
        name=f"measure-{os.getpid()}",
        nodes=nodes or default_nodes,
        # what is measured are moves, so an address is not to stay with an absent speaker
        speaker_arguments=("--restart-grace=0", *speaker_arguments),
        # their faults are too short for the default time to matter
        has_fast_failover=what in {Measured.STEADINESS, Measured.RETURN},
    )
    samples = samples or default_samples
    with Lab.up(options) as lab:
        stage = Stage.of(lab)
        with busy_cpus() if is_busy else nullcontext():
            found = _measure(stage, what, samples, fault)
            return {"nodes": len(stage.status.nodes), "versions": _versions(), **found} | (
                stage.verdict()
            )


def _measure(stage: Stage, what: Measured, samples: int, fault: str) -> JsonObject:
    match what:
        case Measured.ARP:
            return latency(stage, IPV4, samples)
        case Measured.NDP:
            return latency(stage, IPV6, samples)
        case Measured.ARP_LOAD:
            return load(stage, samples)
        case Measured.FAILOVER:
            return failover(stage, fault, samples)
        case Measured.DRAIN:
            return drain(stage, fault, samples)
        case Measured.STEADINESS:
            return steadiness(stage, fault, samples)
        case Measured.RETURN:
            return returning(stage, fault, samples)
        case Measured.REST:
            return resting(stage, samples)


def latency(stage: Stage, ip: IPAddress, samples: int) -> JsonObject:
    """Time answers of a speaker and of its node's kernel by turns, everything on one CPU.

    By turns, since a shared machine may be twice as fast half a minute later. The speaker is frozen
    while the kernel answers: it would be woken by each of the questions, and its work would count
    as the kernel's.
    """
    owner = stage.owner(ip)
    node = stage.node(owner)
    own = ip_address(node.ipv4 if isinstance(ip, IPv4Address) else node.ipv6)
    cpu = min(os.sched_getaffinity(0))
    stage.pin(owner, cpu)
    of_kernel, of_speaker = [], []
    for turn in range(TURNS):
        count = (samples + turn) // TURNS
        stage.judge.fault("freeze", owner)
        stage.calm()
        of_kernel.append(stage.ask("closed", own, count, cpu=cpu))
        stage.stir()
        stage.judge.heal("freeze", owner)
        stage.owner(ip)
        stage.calm()
        of_speaker.append(stage.ask("closed", ip, count, cpu=cpu))
        stage.stir()
    kernel, speaker = _figures(*of_kernel), _figures(*of_speaker)
    ratio = float(str(speaker["p50"])) / float(str(kernel["p50"]))
    return {
        "name": f"{'arp' if isinstance(ip, IPv4Address) else 'ndp'} reply",
        "unit": "us",
        **speaker,
        "kernel": kernel,
        "p50_ratio": ratio,
        "placement": f"client, speaker and kernel on CPU {cpu}",
    }


def load(stage: Stage, samples: int) -> JsonObject:
    """Time ARP answers at a steady rate while the API reports changes."""
    owner = stage.owner(IPV4)
    cpus = sorted(os.sched_getaffinity(0))
    stage.calm()
    stage.yield_cpu(owner, cpus[-1])
    seconds = 2 * SETTLE_S + _START_S + 1.5 * samples / LOAD_RATE
    with changing(stage.lab, owner, rate=LOAD_CHANGES, seconds=seconds) as changes:
        time.sleep(SETTLE_S)
        result = stage.ask("open", IPV4, samples, cpu=cpus[0], rate=LOAD_RATE)
        if changes.done():
            raise LabError("the client was too slow: the changes ended before its questions")
        changes_per_s = changes.result()
    return {
        "name": "arp reply under load",
        "unit": "us",
        **_figures(result),
        "rate": result["rate"],
        "unread": result["unread"],
        "changes_per_s": round(changes_per_s, 1),
        "placement": f"client alone on CPU {cpus[0]}; all else on CPU {cpus[-1]}, where all but "
        f"{owner}'s speaker are in the idle class",
    }


def failover(stage: Stage, fault: str, samples: int) -> JsonObject:
    """Strike the owner again and again; time until another node claims, and answers for, both."""
    series: dict[str, list[float]] = {}
    kinds = FAULTS[Measured.FAILOVER][fault]
    for _ in range(samples):
        owner = stage.steady_owner()
        since, *_ = [stage.judge.fault(kind, owner).at for kind in kinds]
        successor = None
        for ip in (IPV4, IPV6):
            claim = stage.first_claim(since, ip, but=owner)
            answer = stage.first_answer(since, ip, but=owner)
            if claim is not None and answer is not None:
                successor = claim.node
                for what, at in (("frame", claim.t), ("answer", answer)):
                    times_ms = series.setdefault(f"{what}, IPv{ip.version}", [])
                    times_ms.append(round((at - since) * 1000, 1))
        if kinds == ("port-down",):
            # what is back within a second was a bad cable, and others are patient with it later
            stage.owner(IPV4, but=owner)
        for kind in kinds:
            stage.judge.heal(kind, owner)
        # else the successor would be struck while the owner is still starting
        stage.owner(IPV4, but=successor)
    times_ms = series.get("frame, IPv4", [])
    return {
        "name": f"l2 failover by {fault}",
        "unit": "ms",
        **summary(times_ms, samples - len(times_ms)),
        "times": [*times_ms],
        "series": {name: [*times] for name, times in series.items()},
    }


def _figures(*results: JsonObject) -> JsonObject:
    times = [result["times_us"] for result in results]
    return summary(
        [float(str(time_us)) for series in times if isinstance(series, list) for time_us in series],
        sum(int(str(result["lost"])) for result in results),
    )


def _versions() -> JsonObject:
    return {
        "kernel": platform.release(),
        "python": platform.python_version(),
        "ferrolb": ferrolb.__version__,
        "ip": _tool("ip", "-V"),
        "nft": _tool("nft", "--version"),
    }


def _tool(*argv: str) -> str:
    try:
        done = subprocess.run(argv, capture_output=True, text=True, check=False, timeout=10)
    except OSError:
        return ""
    return done.stdout.strip()
