"""The forwarding check beside speakers of 0.7.0, which expect a result for every address."""

import subprocess
import sys
import time
from contextlib import contextmanager
from ipaddress import ip_network
from pathlib import Path

import pytest
from tests.support.cluster import advertisement, pool, wait_until
from tests.support.lab_cluster import assert_kept
from tests.support.lab_forwarding import NODES, is_served, running, wait_all_serving, web
from tests.support.lab_judge import PatientJudge

from ferrolb.decisions.election import elect
from ferrolb.sandbox.lab import holding

pytestmark = pytest.mark.long

RELEASE = r"HEAD^{/^Release 0\.7\.0}"
START = 'PYTHONDONTWRITEBYTECODE= PYTHONPATH="$0/$METALLB_NODE_NAME" exec "$@"'
"""A node runs the release while the folder `$0` has a link of its name."""

NETWORK = ip_network("192.168.100.0/24")
OWNER = "n1"
IPS = [ip for ip in NETWORK.hosts() if elect(ip, NODES, scores={})[0] == OWNER][:9]
CLOSED = IPS[:3]
"""Of the team with the NetworkPolicy: enough to fill a sample."""
OPTED_OUT = IPS[8]

POLICY = """
table inet team {
  chain input {
    type filter hook input priority 0
    ct status dnat accept
    iif != lo tcp dport 9000 drop
  }
}
"""
"""The team's Pods get only what their own node has masqueraded, and so nothing from the owner."""

VERDICT_S = 20
"""In this time, either release probes every address, or acts on a fault."""
ASKING_S = 0.2


@contextmanager
def mixed(folder, old_nodes):
    """Yield a lab in which `OWNER` forwards all addresses to Pods on the other nodes."""
    root = Path(__file__).parents[2]
    archive = subprocess.check_output(["git", "archive", RELEASE, "src"], cwd=root)
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
    for node in old_nodes:
        (folder / node).symlink_to("src")
    command = ("sh", "-c", START, str(folder), sys.executable, "-m", "ferrolb", "speaker")
    with running(folder, speaker_command=command) as cluster:
        cluster.wait_members()
        assert any((folder / "src").rglob("*.pyc")), "the release has not been loaded"
        cluster.kubectl("create", "namespace", "team")
        for node in ("n2", "n3"):
            cluster.lab.add_pod(node, node, labels={"app": "web"})
            cluster.lab.add_pod(node, node, labels={"app": "web"}, ports=[9000], namespace="team")
        cluster.apply(pool("main", str(NETWORK)), advertisement(), *map(service_at, IPS))
        for ip in IPS:
            cluster.curl(str(ip))
        yield cluster


def service_at(ip):
    service = web(f"web-{IPS.index(ip)}", str(ip))
    if ip in CLOSED:
        service["metadata"]["namespace"] = "team"
        service["spec"]["ports"][0]["targetPort"] = 9000
    if ip == OPTED_OUT:
        service["metadata"]["annotations"]["ferrolb.io/forwarding-probes"] = "false"
    return service


def assert_only_the_owner_has_answered(judge):
    claims = judge.witness.claims(judge.start)
    assert {(claim.ip, claim.node) for claim in claims} == {(ip, OWNER) for ip in IPS}
    assert [ip for ip in IPS if judge.lost_questions(ip, judge.start)] == []


@pytest.mark.parametrize(
    "old_nodes", [["n1"], ["n2", "n3"], ["n1", "n2"]], ids=["owner", "probers", "owner-and-prober"]
)
def test_beside_0_7_nothing_moves_and_after_the_upgrade_a_fault_is_healed(tmp_path, old_nodes):
    with mixed(tmp_path, old_nodes) as cluster:
        lab = cluster.lab
        judge = PatientJudge(lab, interval_s=ASKING_S)
        for ip in IPS:
            judge.expect(ip)
        time.sleep(VERDICT_S)

        with holding(lab, str(OPTED_OUT), 5) as held:
            for node in NODES:
                lab.exec(node, ["nft", "-f", "-"], stdin=POLICY)
            time.sleep(VERDICT_S)
        assert_only_the_owner_has_answered(judge)
        assert held.broken == 0
        assert not is_served(cluster, str(CLOSED[0])), "the policy has no effect"
        for node in NODES:
            lab.exec(node, ["nft", "delete table inet team"])

        for fault in ("forward-drop", "no-forwarding"):  # found by probes, and by the node itself
            lab.fault(fault, OWNER)
            time.sleep(VERDICT_S)
            assert_only_the_owner_has_answered(judge)
            lab.heal(fault, OWNER)

        for node in old_nodes:
            (tmp_path / node).unlink()
            judge.fault("stop", node)
            judge.revive("stop", node)
            cluster.wait_members()
        wait_all_serving(cluster)
        assert {claim.node for claim in judge.witness.claims(judge.start)} == {OWNER}

        judge.fault("forward-drop", OWNER)
        wait_until("all are served again", lambda: all(is_served(cluster, str(ip)) for ip in IPS))
        for ip in IPS:
            cluster.assert_answering(str(ip), elect(ip, NODES, scores={})[1])
        assert_kept(judge)
