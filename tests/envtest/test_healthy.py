"""Everyday changes in a healthy cluster move no address that works, and accuse no sound node.

`make test-long SUITE=healthy MINUTES=30 SEED=1` runs this test of the forwarding check.

Each seed gives a lab of two to four nodes with the real kube-proxy, on layer 2, BGP or both; some
have a lone Service. Its 20 changes, of which many overlap, take about five minutes. Without `SEED`,
the first seed is random.

- source ranges or a NetworkPolicy are added or removed: they reach the nodes up to 10 s apart
- Pods crash or hang: for 5 to 20 s, with or without a readiness probe
- an application scales, also to zero, or a node is drained: once while kube-proxy restarts
- the cluster autoscaler adds or removes its taint: kube-proxy then fails `/healthz`
- kube-proxy, the network plugin or a speaker restarts: for 5 to 20 s; the plugin also for 45 s
- a node reboots without a drain: the other nodes lose their routes to its Pods

The test fails if any address or route leaves a node, or a node is reported as not serving, without
a named exception (`tests/support/healthy/excuses.py`). It also fails if such a report lasts for 24
s after the change, or if a connection to an unchanged Service breaks although its Pods stay, and
its address stays or only leaves a cordoned node. The output has a command to replay each cluster.

Firewall rules imitate the NetworkPolicies and the failing Pods, a script the plugin's health port,
and a cut cable the reboot. With `FERROLB_DROP_DEAD_ENDPOINTS=true` in the environment, the test
also fails if a Pod is marked while its node is on the network.
"""

import os
import secrets
import sys
import time
from datetime import UTC, datetime
from itertools import count

import pytest
from tests.support.healthy.changes import Arrival, DenyAll, SourceRanges, Taint, make_together
from tests.support.healthy.cluster import running
from tests.support.healthy.judge import Judge
from tests.support.healthy.layout import App, Kind, Layout, Pool
from tests.support.healthy.story import Story

WARM_UP_S = 10
"""For the first probes. The check suspects only a node through which they have passed."""
PAUSE_S = 4
"""After each step. It is longer than the check takes to confirm a fault."""


def tell(text):
    sys.stdout.write(f"{datetime.now(UTC):%T} {text}\n")
    sys.stdout.flush()


def play(layout, steps, folder):
    """Make the changes in a new lab."""
    tell(layout)
    with running(layout, folder) as cluster:
        judge = Judge(cluster)
        with judge.watching():
            time.sleep(WARM_UP_S)
            for changes in steps:
                tell("; meanwhile ".join(map(str, changes)))
                judge.begin_step(changes)
                make_together(changes, cluster)
                time.sleep(PAUSE_S)
                judge.wait_no_alert()
                judge.assert_unharmed()
            judge.assert_status_accuses_nobody()
    tell(f"excused: {dict(judge.excused)}")


def test_a_taint_a_network_policy_and_source_ranges_harm_no_bystander(tmp_path):
    nodes = ("n1", "n2", "n3")
    team = App(name="team", kind=Kind.TCP, nodes=("n1", "n3"), number=113)
    web = App(name="web", kind=Kind.TCP, nodes=("n1",), number=90)
    bystanders = (
        web,
        App(name="ingress", kind=Kind.LOCAL, nodes=("n3",), number=101),
        App(name="dns", kind=Kind.UDP, nodes=("n2",), number=150),
        App(name="mail", kind=Kind.OPTED_OUT, nodes=("n1", "n3"), number=178),
        App(name="db", kind=Kind.RESTRICTED, nodes=nodes, number=70),
    )
    pools = (Pool.ARP, Pool.BGP)
    layout = Layout(
        nodes=nodes, pools=pools, has_overlay=False, teams=(team,), bystanders=bystanders
    )
    steps = [
        [Taint(node="n2", is_added=True)],
        [DenyAll(app=team, arrival=Arrival({"n1": 0, "n2": 1, "n3": 2}), seconds=5)],
        [SourceRanges(app=web, is_added=True, arrival=Arrival({"n1": 9, "n2": 8, "n3": 0}))],
    ]
    play(layout, steps, tmp_path)


@pytest.mark.long
def test_generated_changes_move_nothing_that_works(tmp_path):
    """Play one cluster, and then those of the following seeds until the time is over."""
    first_seed = int(os.environ.get("FERROLB_TRIAL_SEED") or secrets.randbelow(10**9))
    end = time.monotonic() + 60 * float(os.environ.get("FERROLB_TRIAL_MINUTES") or 0)
    for seed in count(first_seed):
        tell(f"to replay this cluster: make test-long SUITE=healthy MINUTES=0 SEED={seed}")
        story = Story(seed)
        play(story.layout, story.steps, tmp_path)
        if time.monotonic() >= end:
            break
