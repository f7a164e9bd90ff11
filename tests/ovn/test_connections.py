"""Whole speakers with --keep-connections on OVN. `tests/datapath` has the kernel's datapath."""

import json

import pytest
from tests.ovn.cluster import LAN, running_ovn
from tests.support.cluster import wait_until


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    options = {"keeps_connections": True, "speaker_arguments": ("--failover-time=3s",)}
    with running_ovn(tmp_path_factory.mktemp("ovn"), **options) as up:
        yield up


def drained_reason(cluster, node):
    state = cluster.get("configurationstate", f"speaker-{node}", "-n=metallb-system")
    [found] = (one for one in state["status"]["conditions"] if one["type"] == "ferrolb.io/drained")
    return found["reason"]


def test_connections_survive_maintenance_restarts_and_the_failback(cluster):
    def is_kept():
        changes = json.loads(cluster.says("plan", "--drain=n1"))["changes"]
        return [one["connections"] for one in changes] == ["kept"]

    with cluster.unbroken(LAN):
        wait_until("the plan expects no harm", is_kept)
        cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance=true")
        cluster.wait_answered_by("n2", "n3")
        with cluster.unbroken(LAN):
            [owner] = cluster.nodes_answering(LAN[0])
            cluster.lab.fault("restart", owner)
            cluster.wait_members()
            wait_until("n1 says so", lambda: drained_reason(cluster, "n1") == "Carrying")
            cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance-")
            cluster.wait_answered_by("n1")
    assert "connectionsNotKept" not in cluster.says("status")
