"""What a process or container on one of a lab's hosts has used."""

import time
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from bench.programs import BenchError
from ferrolb.sandbox.lab import Lab

_TICKS_PER_S: Final = 100


@dataclass(frozen=True, slots=True)
class Usage:
    """Of one process, since it started."""

    cpu_s: float
    rss_mb: float


def usage_of(lab: Lab, host: str, pid: int) -> Usage:
    """Read it; `pid` is the process as the host sees it.

    Raises:
        BenchError: it has ended.
    """
    done = lab.exec(host, ["cat", f"/proc/{pid}/smaps_rollup", f"/proc/{pid}/stat"])
    if done.returncode:
        raise BenchError(f"no figures of process {pid} on {host}: {done.stderr.strip()}")
    *memory, stat = done.stdout.splitlines()
    sizes = {line.split(":")[0]: line.split()[1] for line in memory[1:]}
    user, system = stat.rpartition(")")[2].split()[11:13]
    return Usage(
        cpu_s=(int(user) + int(system)) / _TICKS_PER_S,
        rss_mb=int(sizes["Rss"]) * 1024 / 1e6,
    )


def run_time_s(lab: Lab, host: str, pid: int) -> float:
    """Return the CPU time of a process's living threads; `Usage` is too coarse for an idle one.

    Raises:
        BenchError: it has ended.
    """
    done = lab.exec(host, ["sh", "-c", f"cat /proc/{pid}/task/*/schedstat"])
    if done.returncode:
        raise BenchError(f"no figures of process {pid} on {host}: {done.stderr.strip()}")
    return sum(int(line.split()[0]) for line in done.stdout.splitlines()) / 1e9


@dataclass(frozen=True, slots=True)
class ContainerUsage:
    """Of one container at a moment, as the kubelet reports it to `kubectl top`."""

    at: float
    cpu_s: float
    working_set_mib: float
    uncached_mib: float
    """Without the image's files, which count only if this container read them from disk."""


def container_usage(lab: Lab, node: str, pid: int) -> ContainerUsage:
    """Read the control groups of the container that a process is in.

    Raises:
        BenchError: it has ended.
    """
    files = ("cpuacct/cpuacct.usage", "memory/memory.usage_in_bytes", "memory/memory.stat")
    if is_v2 := Path("/sys/fs/cgroup/cgroup.controllers").exists():
        files = ("memory.current", "memory.stat", "cpu.stat")
    done = lab.exec(node, ["cat", *(f"/proc/{pid}/root/sys/fs/cgroup/{one}" for one in files)])
    if done.returncode:
        raise BenchError(f"no figures of process {pid} on {node}: {done.stderr.strip()}")
    lines = [line.split() for line in done.stdout.splitlines()]
    stat = {line[0]: int(line[1]) for line in lines if len(line) == 2}
    used = int(lines[0 if is_v2 else 1][0])
    return ContainerUsage(
        at=time.monotonic(),
        cpu_s=stat["usage_usec"] / 1e6 if is_v2 else int(lines[0][0]) / 1e9,
        working_set_mib=(used - stat["inactive_file" if is_v2 else "total_inactive_file"]) / 2**20,
        uncached_mib=(used - stat["file" if is_v2 else "total_cache"]) / 2**20,
    )
