"""Speakers of the previous release and of today agree on each address's node."""

import time
from contextlib import contextmanager
from ipaddress import ip_address
from itertools import chain

import pytest
from tests.lab.handovers import OURS, is_ready
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import LabCluster, assert_kept, lab_options
from tests.support.lab_judge import PatientJudge
from tests.support.previous_release import assert_has_run, with_its_source

from ferrolb.decisions.election import elect
from ferrolb.sandbox.lab import Lab

pytestmark = [pytest.mark.long, pytest.mark.alone]

NODES = ("n1", "n2", "n3")
CANDIDATES = (ip_address(f"192.168.100.{host}") for host in range(1, 99))
LOCAL, CLUSTER, *_ = (ip for ip in CANDIDATES if elect(ip, NODES, scores={}) == NODES)
"""The hash ranks the nodes for both as n1, n2, n3."""

PAUSE_S = 2.0
METALLB_S = 5.5
"""MetalLB's shortest outage after a death, in docs/benchmarks.md."""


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


class Upgrades:
    """A lab that starts with the previous release, and whose judge sees every answer."""

    def __init__(self, lab, folder):
        self.cluster = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        self._chosen = folder / "command"
        self.older = self._chosen.read_text()
        self.judge = PatientJudge(lab, interval_s=0.1)
        self.judge.permit((LOCAL, CLUSTER))
        serve(self.cluster)
        for ip in (LOCAL, CLUSTER):
            self.judge.expect(ip)

    def roll_out(self, speaker, *nodes, owners):
        cluster = self.cluster
        self._chosen.write_text(speaker)
        for node in nodes or NODES:
            self.judge.fault("restart", node)
            wait_until(f"{node} is ready", lambda node=node: is_ready(cluster, node))
            cluster.wait_members()
            for ip in (LOCAL, CLUSTER):
                assert cluster.curl(str(ip))
        for ip, owner in owners.items():
            cluster.wait_owner(str(ip), among={owner})

    def put_n1_into_maintenance_for_a_moment(self):
        self.cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance=true")
        for ip in (LOCAL, CLUSTER):
            self.cluster.wait_owner(str(ip), among={"n2"})
        self.cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance-")
        for ip in (LOCAL, CLUSTER):
            self.cluster.wait_owner(str(ip), among={"n1"})

    def pause_n1(self):
        """Return for how long an address was unanswered."""
        began = time.monotonic()
        self.judge.fault("black-hole", "n1")
        time.sleep(PAUSE_S)
        self.judge.heal("black-hole", "n1")
        self.cluster.wait_members()
        self.cluster.wait_back("n1", str(LOCAL), str(CLUSTER))
        spans = chain.from_iterable(self.judge.witness.timeline(began).values())
        return max(span.last - span.first for span in spans if not span.nodes)

    def reboot_n1(self):
        """Return when n2 had both addresses. Earlier answers, of stand-ins, lead to a dead node."""
        died_at = min(self.judge.fault(kind, "n1").at for kind in ("port-down", "kill"))
        self.cluster.wait_back("n2", str(LOCAL), str(CLUSTER))
        moved_at = max(
            next(span.first for span in spans if span.nodes == ("n2",))
            for spans in self.judge.witness.timeline(died_at).values()
        )
        self.judge.heal("port-down", "n1")
        self.judge.revive("kill", "n1")
        self.cluster.wait_back("n1", str(LOCAL), str(CLUSTER))
        return moved_at - died_at


@contextmanager
def upgrades(folder, *, is_planned=True, **options):
    chosen = folder / "command"
    chosen.write_text(" ".join((*with_its_source(folder), OURS)))
    command = ("sh", "-c", f'exec $(cat {chosen}) "$@"', "speaker")
    with Lab.up(
        lab_options(name="planned", root=folder, speaker_command=command, **options)
    ) as lab:
        upgrading = Upgrades(lab, folder)
        assert_has_run(folder)
        began = time.monotonic()
        yield upgrading
        assert_kept(upgrading.judge)
        if is_planned:
            assert_never_answered_twice(upgrading.judge, began)
            assert not any(upgrading.judge.lost_questions(ip, began) for ip in (LOCAL, CLUSTER))


def test_one_node_answers_through_an_upgrade_the_new_default_and_a_rollback(tmp_path):
    with upgrades(tmp_path) as lab:
        lab.cluster.kubectl("cordon", "n1")
        lab.roll_out(f"{OURS} --cordon-is-maintenance=false", owners={LOCAL: "n1", CLUSTER: "n1"})
        # a speaker that stops on a cordoned node hands over, and a cordon ranks that node lower
        lab.roll_out(OURS, owners={LOCAL: "n2", CLUSTER: "n2"})
        lab.roll_out(lab.older, owners={LOCAL: "n1", CLUSTER: "n1"})


def test_a_maintenance_moves_the_addresses_in_each_mix_of_an_upgrade_and_a_rollback(tmp_path):
    with upgrades(tmp_path) as lab:
        for speaker in (OURS, lab.older):
            for node in NODES:
                lab.roll_out(speaker, node, owners={LOCAL: "n1", CLUSTER: "n1"})
                lab.put_n1_into_maintenance_for_a_moment()


def test_a_pause_and_a_death_cost_no_more_than_with_metallb_in_each_mix(tmp_path):
    with upgrades(tmp_path, is_planned=False) as lab:
        for speaker in (OURS, lab.older):
            for node in NODES:
                lab.roll_out(speaker, node, owners={LOCAL: "n1", CLUSTER: "n1"})
                began = time.monotonic()
                assert lab.pause_n1() < PAUSE_S + 0.5, (speaker, node)
                assert lab.reboot_n1() < METALLB_S, (speaker, node)
                assert_never_answered_twice(lab.judge, began)
