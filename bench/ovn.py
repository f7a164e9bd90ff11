"""The case `ovn`: what `--keep-connections` costs on OVN, where the speaker copies conntrack.

The owner and its successor each have the connections in conntrack. A client sends an ARP request
every 5 ms. The failover is the longest time without a reply after the owner's cable is pulled, with
`--failover-time=0.3s`. For the rows "during a copy", the speaker's rules are deleted first. The
memory does not include the kernel's sets.
"""

import json
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from tests.ovn.cluster import LAN, OvnCluster, running_ovn

from bench import ovn_hosts
from bench.labs import PHYSICAL
from bench.programs import BenchError
from bench.trial import Trial
from bench.usage import run_time_s, usage_of
from ferrolb.sandbox.demo.routers import run

_ADDRESS: Final = LAN[0]
_SCRIPT: Final = (sys.executable, "-P", ovn_hosts.__file__)
_DELETE_RULES: Final = "nft add table netdev ferrolb4; nft delete table netdev ferrolb4"
_COPYING_S: Final = 3.5
"""So long after its rules were deleted, a speaker has restored them, and copies conntrack."""
_COPIED_S: Final = 12.0
_OUTAGE_S: Final = 2.0


def measure(trial: Trial) -> None:
    """Measure without the flag and with it. n1 owns the address, and n2 is its successor."""
    for keeps in (False, True):
        options = {"keeps_connections": keeps, "speaker_arguments": (PHYSICAL,)}
        folder = trial.folder / str(keeps)
        folder.mkdir()
        with running_ovn(folder, **options) as cluster:
            cluster.kubectl("annotate", "node", "n3", "ferrolb.io/maintenance=true")
            for node in ("n1", "n2"):
                run(cluster.lab, node, [*_SCRIPT, "fill", _ADDRESS, str(trial.sizes.tracked)])
            for figure, value in _figures(cluster, trial, keeps=keeps):
                trial.record(**{f"{'kept_' * keeps}{figure}": value})


def _figures(cluster: OvnCluster, trial: Trial, *, keeps: bool) -> Iterator[tuple[str, float]]:
    lab = cluster.lab
    [pid] = (one.pid for one in lab.status().programs if one.name == "speaker-n1")
    for _ in range(trial.sizes.repeats):
        with _asking(cluster) as found:
            cluster.on("n1", _DELETE_RULES)
            time.sleep(_COPIED_S)
        yield "arp_ms", 1000 * found["slowest_s"]

    # with the flag, long enough for two copies
    began, before_s = time.monotonic(), run_time_s(lab, "n1", pid)
    time.sleep(trial.sizes.seconds * (5 if keeps else 1))
    yield "cpu_share", 100 * (run_time_s(lab, "n1", pid) - before_s) / (time.monotonic() - began)
    yield "rss_mb", usage_of(lab, "n1", pid).rss_mb
    if keeps and _copied(cluster) < trial.sizes.tracked:
        raise BenchError("the speaker has not copied all connections")

    for _ in range(trial.sizes.repeats):
        cluster.wait_answered_by("n1")
        with _asking(cluster) as found:
            cluster.on("n2", _DELETE_RULES)
            time.sleep(_COPYING_S)
            lab.fault("port-down", "n1")
            time.sleep(_OUTAGE_S)
        lab.heal("port-down", "n1")
        yield "failover_s", found["silence_s"]
        cluster.wait_members()
        time.sleep(_OUTAGE_S)


def _copied(cluster: OvnCluster) -> int:
    return int(cluster.on("n1", "nft list table netdev ferrolb4 | grep -c ' 40000 '"))


@contextmanager
def _asking(cluster: OvnCluster) -> Iterator[dict[str, float]]:
    """Let the client ask for the address; the result is there after the block."""
    found: dict[str, float] = {}
    argv, pipe = cluster.lab.enter_argv("client", [*_SCRIPT, "ask", _ADDRESS]), subprocess.PIPE
    with subprocess.Popen(argv, stdin=pipe, stdout=pipe, text=True) as client:
        if client.stdout is None or not client.stdout.readline():
            raise BenchError("the client cannot send ARP requests")
        yield found
        found |= json.loads(client.communicate()[0])
