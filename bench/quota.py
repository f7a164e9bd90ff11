"""Limits the CPU of a lab's speakers, as a kubelet does for `limits.cpu`. It needs root."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from ferrolb.sandbox.lab import Lab

_ROOT: Final = Path("/sys/fs/cgroup")
_PERIOD_US: Final = 100_000
"""The default of both the kernel and the kubelet."""


@contextmanager
def cpu_quota(lab: Lab, node: str, pid: int, *, millicores: int) -> Iterator[None]:
    """Hold a process, as its node sees it, to a quota until the block ends.

    It gets the highest weight, so that other load on the machine does not slow it further.
    """
    quota_us = _PERIOD_US * millicores // 1000
    if (_ROOT / "cgroup.controllers").exists():
        parent, settings = _ROOT, {"cpu.max": quota_us, "cpu.weight": 10_000}
    else:
        parent, settings = _ROOT / "cpu", {"cpu.cfs_quota_us": quota_us, "cpu.shares": 262_144}
    group = parent / f"ferrolb-bench-{os.getpid()}-{node}"
    group.mkdir()
    try:
        for name, value in settings.items():
            (group / name).write_text(str(value))
        with (group / "cgroup.procs").open("w") as members:
            # the kernel looks the number up in the writer's namespace
            subprocess.run(lab.enter_argv(node, ["echo", str(pid)]), stdout=members, check=True)
        yield
    finally:
        for member in (group / "cgroup.procs").read_text().split():
            (parent / "cgroup.procs").write_text(member)
        group.rmdir()
