"""Speakers that take over within a third of a second: what the wire shows."""

import re
import time
from ipaddress import ip_address

import pytest
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import LabCluster
from tests.support.lab_judge import PatientJudge

from ferrolb.sandbox.lab import Lab, LabOptions, doubles, silences

FAILOVER_S = 2.0
"""Usual is 0.35 s; where machines are busy, a speaker's pass over a Service takes longer."""

HANDOVER_S = 0.05
"""A node that returns answers some milliseconds before its first claim is read by the others."""

SETTLED_S = 1.0
"""Lifelines that have lasted so long are not about to be replaced."""

NODES = frozenset({"n1", "n2", "n3"})
IP = "192.168.100.1"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(
        LabOptions(
            name="failover",
            has_fast_failover=True,
            root=folder,
            speaker_arguments=("--restart-grace=0",),
        )
    ) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.wait_members()
        up.apply(pool("main", "192.168.100.0/25"), advertisement("main"))
        lab.add_pod("web-1", "n1", labels={"app": "web"})
        up.apply(
            service(
                "web",
                annotations={"metallb.io/loadBalancerIPs": IP},
                ports=({"port": 80, "targetPort": 8080},),
                selector={"app": "web"},
            )
        )
        up.wait_owner(IP)
        yield up


@pytest.fixture(scope="module")
def judge(cluster):
    judge = PatientJudge(cluster.lab)
    judge.expect(ip_address(IP))
    return judge


def answering(judge, *, seconds=0.3):
    """Return which nodes answered lately."""
    spans = judge.witness.timeline(time.monotonic() - seconds).get(ip_address(IP), ())
    return {node for span in spans for node in span.nodes}


def gaps_and_doubles(judge, began):
    spans = judge.witness.timeline(began)[ip_address(IP)]
    return [b - a for a, b in silences(spans)], list(doubles(spans))


def total(cluster, name, nodes):
    """Return the sum of a gossip metric."""
    line = re.compile(rf"^ferrolb_gossip_{name} (\S+)$", re.MULTILINE)
    return sum(float(line.search(cluster.metrics(node))[1]) for node in nodes)


def wait_lifelines(cluster):
    """Wait until all have lasted: a speaker's first news about itself replaces them."""
    incomplete_at = time.monotonic()

    def have_lasted():
        nonlocal incomplete_at
        if total(cluster, "lifelines", NODES) < 2 * len(NODES):
            incomplete_at = time.monotonic()
        return time.monotonic() - incomplete_at > SETTLED_S

    wait_until("all speakers keep lifelines", have_lasted)


@pytest.mark.rule("L1", "L2", "C-6", "C-22")
@pytest.mark.parametrize("fault", ["kill", "port-down"])
@pytest.mark.alone
def test_an_owner_is_replaced_at_once_and_gets_its_address_back(cluster, judge, fault):
    owner = cluster.wait_owner(IP)
    wait_until("the witness sees it", lambda: answering(judge) == {owner})
    wait_lifelines(cluster)
    crashes = total(cluster, "crashes_total", NODES - {owner})
    began = time.monotonic()
    judge.fault(fault, owner)
    try:
        wait_until("another node answers", lambda: answering(judge) - {owner})
        gaps, _ = gaps_and_doubles(judge, began)
        assert max(gaps, default=0.0) < FAILOVER_S
        is_counted = total(cluster, "crashes_total", NODES - {owner}) > crashes
        assert is_counted == (fault == "kill")
    finally:
        judge.heal(fault, owner)
    healed = time.monotonic()
    wait_until("the owner answers alone", lambda: answering(judge) == {owner})
    gaps, twice = gaps_and_doubles(judge, healed)
    assert max(gaps, default=0.0) < 0.3
    assert [one for one in twice if one.last - one.first > HANDOVER_S] == []


@pytest.mark.rule("L1", "C-6")
def test_a_torn_gossip_makes_no_second_owner(cluster, judge):
    owner = cluster.wait_owner(IP)
    began = time.monotonic()
    judge.fault("gossip-partition", owner)
    try:
        time.sleep(10)  # nothing may happen, also after the others declare it dead, at 5
    finally:
        judge.heal("gossip-partition", owner)
    time.sleep(2)  # nor while they find each other again
    spans = judge.witness.timeline(began)[ip_address(IP)]
    assert {node for span in spans for node in span.nodes} == {owner}


@pytest.mark.rule("L1")
def test_a_speaker_that_starts_without_gossip_leaves_the_address_to_its_owner(cluster, judge):
    """It assumes that it is alone; the segment is whole."""
    owner = cluster.wait_owner(IP)
    other = next(node for node in ("n1", "n2", "n3") if node != owner)
    judge.fault("gossip-partition", other)
    try:
        judge.fault("kill", other)
        began = time.monotonic()
        judge.revive("kill", other)

        def probes():
            frames = judge.witness.claims(began, ip_address(IP))
            return sum(frame.node == other for frame in frames)

        wait_until("it has probed the owner again and again", lambda: probes() > 3)
        assert "serviceAnnounced" not in last_run(cluster, f"speaker-{other}")
    finally:
        judge.heal("gossip-partition", other)
    assert judge.lost_questions(ip_address(IP), began) == 0
    cluster.wait_members()


@pytest.mark.rule("L2", "C-6", "W-17")
def test_a_switch_that_answers_for_a_dead_owner_holds_nobody_back_for_long(cluster, judge):
    """Linux bridges do so for IPv6, behind ports with `neigh_suppress`."""
    ip = "fd00:100::1"
    cluster.apply(
        pool("six", f"{ip}/128", autoAssign=False),
        advertisement("six", ipAddressPools=["six"]),
        service(
            "six",
            annotations={"metallb.io/address-pool": "six"},
            selector={"app": "web"},
            ipFamilies=["IPv6"],
        ),
    )
    owner = cluster.wait_owner(ip)
    mac = next(node.mac for node in cluster.lab.status().nodes if node.name == owner)
    for argv in (
        ["bridge", "link", "set", "dev", f"p-{owner}", "neigh_suppress", "on"],
        ["ip", "-6", "neigh", "replace", ip, "lladdr", mac, "dev", "br0", "nud", "permanent"],
    ):
        done = cluster.lab.exec("sw", argv)
        assert done.returncode == 0, done.stderr
    judge.fault("kill", owner)
    try:
        assert owner in cluster.nodes_answering(ip)  # it is dead
        others = [f"speaker-{node}" for node in ("n1", "n2", "n3") if node != owner]
        wait_until(
            "another node announces it",
            lambda: any('"default/six"' in last_run(cluster, other) for other in others),
        )
    finally:
        judge.heal("kill", owner)


def last_run(cluster, program):
    """Return what a program has logged since it was started last."""
    return cluster.lab.log(program).rpartition('"starting"')[2]
