"""On what the figures were taken: machine, versions, and how much else ran meanwhile."""

import os
import platform
import resource
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from bench.programs import ROOT, speaker_python
from ferrolb.sandbox.envtest import EnvtestError, find_binaries

_TICKS_PER_S = os.sysconf("SC_CLK_TCK")


def machine() -> dict[str, str | int | float]:
    """Return cores, memory, processor and kernel."""
    memory_bytes = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    return {
        "cores": len(os.sched_getaffinity(0)),
        "memory_gib": round(memory_bytes / 2**30, 1),
        "cpu": _cpu_model(),
        "kernel": f"{platform.system()} {platform.release()}",
    }


def python() -> str:
    """Return the interpreter's version and origin: builds differ much in speed."""
    origin = "the system's" if sys.base_prefix == "/usr" else "a separately installed"
    ours = f"{origin} Python {platform.python_version()}"
    if speaker_python() == sys.executable:
        return ours
    theirs = subprocess.check_output([speaker_python(), "--version"], text=True).strip()
    return f"{ours} (speakers: {theirs})"


def kubernetes() -> str:
    """Return the release of the kube-apiserver that labs start, such as `Kubernetes v1.34.3`."""
    try:
        server = find_binaries(os.environ).kube_apiserver
    except EnvtestError:
        return "no kube-apiserver"
    return subprocess.check_output([server, "--version"], text=True).strip()


def commit() -> str:
    """Return the commit that is measured, and whether the product's code differs from it."""

    def git(*words: str) -> str:
        done = subprocess.run(
            ["git", *words], cwd=ROOT, capture_output=True, text=True, check=False
        )
        return done.stdout.strip()

    name = git("rev-parse", "--short", "HEAD") or "unknown"
    return f"{name} with changes" if git("status", "--porcelain", "src") else name


def _cpu_model() -> str:
    for line in Path("/proc/cpuinfo").read_text().splitlines():
        name, _, value = line.partition(":")
        if name.strip() == "model name":
            return value.strip()
    return platform.machine()


@dataclass(frozen=True, slots=True, kw_only=True)
class BusyTime:
    """CPU time of the whole machine and of this run, at one moment."""

    at: float
    machine_s: float
    own_s: float

    @classmethod
    def now(cls) -> Self:
        """Read both; of child processes those count that have ended."""
        fields = Path("/proc/stat").read_text().split("\n", 1)[0].split()[1:]
        user, nice, system, _idle, _iowait, irq, softirq = (int(text) for text in fields[:7])
        usages = [
            resource.getrusage(who) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)
        ]
        return cls(
            at=time.monotonic(),
            machine_s=(user + nice + system + irq + softirq) / _TICKS_PER_S,
            own_s=sum(usage.ru_utime + usage.ru_stime for usage in usages),
        )

    def others_share(self, before: Self) -> float:
        """Return which share of one core other programs used since `before`, on average."""
        elapsed_s = max(self.at - before.at, 1e-9)
        others_s = (self.machine_s - before.machine_s) - (self.own_s - before.own_s)
        return max(others_s, 0.0) / elapsed_s
