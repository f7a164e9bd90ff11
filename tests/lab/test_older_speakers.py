"""Speakers of an earlier release and of today in one lab, as during an upgrade."""

import subprocess
import sys
import time
from contextlib import contextmanager
from ipaddress import ip_address
from pathlib import Path

import pytest
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import LabCluster, assert_kept, lab_options
from tests.support.repetitions import IS_LONG

from ferrolb.decisions.election import elect
from ferrolb.sandbox.lab import Judge, Lab, doubles, holding, silences

pytestmark = [
    pytest.mark.skipif(not IS_LONG, reason="needs the history; in the long profile"),
    pytest.mark.alone,
    pytest.mark.rule("L1", "L2"),
]

RELEASES = {"0.4": "fb4c3c8", "0.5": "2459b60e", "0.6": "258f7030"}

START = """
case "$*" in *--node-name=n1*) export PYTHONPATH="$OLD";; esac
exec "$0" -m ferrolb speaker "$@"
"""
"""n1 runs the release, n2 today's code."""

LONGEST_SILENCE_S = {"stop": 0.7, "kill": 10.0, "freeze": 10.0, "port-down": 10.0}
"""Beside a speaker without records, a failure takes as long to detect as with MetalLB."""

NODES = ("n1", "n2")
IPS = [f"192.168.100.{number}" for number in range(1, 7)]
IPV6 = "fd00:100::1"


@contextmanager
def mixed(folder, release):
    root = Path(__file__).parents[2]
    archive = subprocess.check_output(["git", "archive", RELEASES[release], "src"], cwd=root)
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
    command = (
        "env",
        "PYTHONDONTWRITEBYTECODE=",
        f"OLD={folder / 'src'}",
        "sh",
        "-c",
        START,
        sys.executable,
    )
    with Lab.up(lab_options(name="older", root=folder, nodes=2, speaker_command=command)) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.wait_members()
        assert any((folder / "src").rglob("*.pyc")), "the release has not been loaded"
        yield up


@pytest.mark.parametrize(("owner", "other"), [("n1", "n2"), ("n2", "n1")])
def test_beside_0_6_both_families_stay_through_a_restart_and_move_at_a_death(
    tmp_path, owner, other
):
    """It comes first, so that its lab has ended when the others' starts."""
    with mixed(tmp_path, "0.6") as up:
        judge = Judge(up.lab)
        ips = (next(ip for ip in IPS if elect(ip_address(ip), NODES, scores={})[0] == owner), IPV6)
        up.lab.add_pod("web", other, labels={"app": "web"})
        ports = ({"port": 80, "targetPort": 8080},)
        web = service(
            "web", ports=ports, selector={"app": "web"}, ipFamilyPolicy="RequireDualStack"
        )
        up.apply(pool("main", f"{ips[0]}/32", f"{IPV6}/128"), advertisement("main"), web)

        def wait_for(node):
            wait_until(
                f"{node} answers", lambda: all(up.nodes_answering(ip) == {node} for ip in ips)
            )

        wait_for(owner)
        up.curl(IPV6)
        with holding(up.lab, IPV6, 20) as held:
            judge.fault("restart", owner)
            up.wait_members()
        assert held.broken == 0
        judge.fault("port-down", owner)
        wait_for(other)
        judge.heal("port-down", owner)
        wait_for(owner)


@pytest.fixture(scope="module", params=["0.4", "0.5"])
def cluster(request, tmp_path_factory):
    with mixed(tmp_path_factory.mktemp("lab"), request.param) as up:
        lab = up.lab
        up.judge = Judge(lab, interval_s=0.02)
        up.judge.permit(map(ip_address, IPS))
        lab.add_pod("web", "n1", labels={"app": "web"})
        up.apply(pool("main", "192.168.100.0/25"), advertisement("main", ipAddressPools=["main"]))
        for number, ip in enumerate(IPS):
            up.apply(service(f"s{number}", loadBalancerIP=ip, selector={"app": "web"}))
        up.addresses = {up.wait_owner(ip): ip_address(ip) for ip in IPS}
        for ip in up.addresses.values():
            up.judge.expect(ip)
        yield up
        assert_kept(up.judge)


@pytest.mark.parametrize("fault", LONGEST_SILENCE_S)
@pytest.mark.parametrize(("owner", "other"), [("n1", "n2"), ("n2", "n1")])
def test_either_takes_over_from_the_other_and_gives_back(cluster, fault, owner, other):
    ip, judge = cluster.addresses[owner], cluster.judge

    def answering():
        spans = judge.witness.timeline(time.monotonic() - 1.5)[ip]
        return {node for span in spans for node in span.nodes}

    wait_until("the owner answers alone", lambda: answering() == {owner})
    began = time.monotonic()
    judge.fault(fault, owner)
    try:
        wait_until("the other answers alone", lambda: answering() == {other})
        spans = judge.witness.timeline(began)[ip]
        assert max((b - a for a, b in silences(spans)), default=0) < LONGEST_SILENCE_S[fault]
    finally:
        judge.heal(fault, owner)
    wait_until("the owner has it back", lambda: answering() == {owner})
    twice = doubles(judge.witness.timeline(began)[ip])
    assert [one for one in twice if one.last - one.first > 0.5] == []


@pytest.mark.parametrize("cluster", ["0.5"], indirect=True)
def test_both_elect_the_node_in_the_subnet(cluster):
    ip, near = "192.168.100.129", advertisement("near", ipAddressPools=["near"])
    near["metadata"]["annotations"] = {"ferrolb.io/nodes": "in-subnet"}
    cluster.judge.permit([ip_address(ip)])
    cluster.apply(pool("near", f"{ip}/32"), near)
    cluster.apply(service("near", loadBalancerIP=ip, selector={"app": "web"}))
    for node in NODES:
        cluster.lab.exec(node, ["ip", "address", "add", "192.168.100.142/28", "dev", "eth0"])
        assert cluster.wait_owner(ip, among={node}) == node
        cluster.lab.exec(node, ["ip", "address", "del", "192.168.100.142/28", "dev", "eth0"])
