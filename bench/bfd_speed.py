"""The case `bfd`: the CPU time of 8 sessions, and failover with FRR and BIRD."""

import subprocess
import sys
import time
from collections.abc import Iterable, Iterator
from itertools import islice
from pathlib import Path
from typing import Final

from bench.bfd_lab import bfd_lab
from bench.objects import address_text
from bench.trial import Trial
from ferrolb.sandbox.demo.routers import HOST
from ferrolb.sandbox.lab import Lab

_WATCH: Final = Path(__file__).with_name("bfd_watch.py")
_WARM_UP: Final = 20
"""Deaths that do not count: the lab's start delays packets, which raises the multiplier."""


def measure(trial: Trial) -> None:
    _measure_cpu(trial)
    for router in ("FRR", "BIRD"):
        _measure_deaths(trial, router)


def _measure_cpu(trial: Trial) -> None:
    seconds = trial.sizes.seconds / 3
    with bfd_lab() as bfd:
        speaker = bfd.pid_of("speaker")
        time.sleep(3)
        [without] = _percent_of_core([speaker], seconds)
        bfd.configure(interval_ms=50, sessions=8)
        child = bfd.pid_of("ferrolb.platform.bfd")
        time.sleep(3)
        for _ in range(trial.sizes.repeats):
            of_speaker, of_child = _percent_of_core([speaker, child], seconds)
            trial.record(cpu_share=of_child + max(of_speaker - without, 0))
        status = Path(f"/proc/{child}/status").read_text()
        private_mb = int(status.partition("RssAnon:")[2].split()[0]) * 1024 / 1e6
        trial.record(private_mb=private_mb)


def _percent_of_core(pids: list[int], seconds: float) -> list[float]:
    def used_ns() -> list[int]:
        return [int(Path(f"/proc/{pid}/schedstat").read_text().split()[0]) for pid in pids]

    before = used_ns()
    time.sleep(seconds)
    return [(end - start) / 1e7 / seconds for start, end in zip(before, used_ns(), strict=True)]


def _measure_deaths(trial: Trial, router: str) -> None:
    with bfd_lab(router, nodes=5) as bfd:
        names = {node.ipv4: node.name for node in bfd.lab.status().nodes}
        argv = bfd.lab.enter_argv(HOST, [sys.executable, str(_WATCH), address_text(0), *names])
        pipe = subprocess.PIPE
        with subprocess.Popen(argv, stdin=pipe, stdout=pipe, text=True) as watch:
            watch.stdout.readline()
            bfd.configure(interval_ms=50)
            bfd.add_services(1)
            deaths = _deaths(bfd.lab, names, watch.stdout)
            for _, rerouted_ms in islice(deaths, _WARM_UP, _WARM_UP + trial.sizes.faults):
                trial.record(**{f"{router.lower()}_ms": rerouted_ms})


def _deaths(lab: Lab, names: dict[str, str], lines: Iterable[str]) -> Iterator[list[float]]:
    """Cut off one steady node at a time; yield the times that `bfd_watch` reports."""
    ready: list[str] = []
    victim = ""
    for line in lines:
        event, address, *took_ms = line.split()
        node = names[address]
        if event == "ready":
            ready.append(node)
        elif node == victim:
            lab.heal("black-hole", victim)
            victim = ""
            yield [float(one) for one in took_ms]
        else:
            print(f"the BFD session of {node} has flapped", file=sys.stderr)
            ready = [one for one in ready if one != node]
        if not victim and len(ready) > 1:
            victim = ready.pop(0)
            lab.fault("black-hole", victim)
