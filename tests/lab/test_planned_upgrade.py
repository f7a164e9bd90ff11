"""Speakers that differ on cordons and on the failback of `Local` agree on each address's node."""

import subprocess
import time
from ipaddress import ip_address

import pytest
from tests.lab.test_handovers import OURS, ROOT, is_ready
from tests.nodes.releases import RELEASES
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import LabCluster, assert_kept, lab_options
from tests.support.lab_judge import PatientJudge

from ferrolb.decisions.election import elect
from ferrolb.sandbox.lab import Lab

pytestmark = [pytest.mark.long, pytest.mark.alone]

NODES = ("n1", "n2", "n3")
CANDIDATES = (ip_address(f"192.168.100.{host}") for host in range(1, 99))
LOCAL, CLUSTER, *_ = (ip for ip in CANDIDATES if elect(ip, NODES, scores={}) == NODES)
"""The hash ranks the nodes for both as n1, n2, n3."""


def command_of(release, folder):
    archive = subprocess.check_output(["git", "archive", RELEASES[release], "src"], cwd=ROOT)
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
    return f"env PYTHONPATH={folder}/src {OURS}"


def serve(cluster):
    for node in NODES:
        cluster.lab.add_pod(f"web-{node}", node, labels={"app": "web"})
    cluster.wait_members()
    cluster.apply(pool("main", "192.168.100.0/24"), advertisement())
    spec = {"ports": [{"port": 80, "targetPort": 8080}], "selector": {"app": "web"}}
    for policy, ip in (("Local", LOCAL), ("Cluster", CLUSTER)):
        name = policy.lower()
        cluster.apply(service(name, externalTrafficPolicy=policy, loadBalancerIP=str(ip), **spec))
        cluster.wait_status(name, "n1")


def assert_never_answered_twice(judge, since):
    """A handover may overlap for one question, as the successor answers first."""
    for ip, spans in judge.witness.timeline(since).items():
        assert not [span for span in spans if len(span.nodes) > 1 and span.questions > 1], ip


def test_one_node_answers_through_an_upgrade_the_new_flag_and_a_rollback(tmp_path):
    older = command_of("0.9.0", tmp_path)
    chosen = tmp_path / "command"
    chosen.write_text(older)
    command = ("sh", "-c", f'exec $(cat {chosen}) "$@"', "speaker")
    with Lab.up(lab_options(name="planned", root=tmp_path, speaker_command=command)) as lab:
        cluster = LabCluster(folder=tmp_path, kubeconfig=lab.kubeconfig, lab=lab)
        judge = PatientJudge(lab, interval_s=0.1)
        judge.permit((LOCAL, CLUSTER))
        serve(cluster)
        for ip in (LOCAL, CLUSTER):
            judge.expect(ip)
        began = time.monotonic()

        def roll_out(speaker, *, owners):
            chosen.write_text(speaker)
            for node in NODES:
                judge.fault("restart", node)
                wait_until(f"{node} is ready", lambda node=node: is_ready(cluster, node))
                cluster.wait_members()
                for ip in (LOCAL, CLUSTER):
                    assert cluster.curl(str(ip))
            for ip, owner in owners.items():
                cluster.wait_owner(str(ip), among={owner})

        cluster.kubectl("cordon", "n1")
        roll_out(OURS, owners={LOCAL: "n1", CLUSTER: "n1"})
        # a speaker that stops on a cordoned node hands over, and `Local` no longer fails back
        roll_out(f"{OURS} --cordon-is-maintenance", owners={LOCAL: "n2", CLUSTER: "n2"})
        roll_out(older, owners={LOCAL: "n1", CLUSTER: "n1"})

        assert_never_answered_twice(judge, began)
        assert_kept(judge)
        assert not any(judge.lost_questions(ip, began) for ip in (LOCAL, CLUSTER))
