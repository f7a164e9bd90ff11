"""`status` and `preflight` report what running speakers observe, and stop when it is repaired."""

import shlex
import sys
from collections.abc import Iterator

import pytest
from tests.support.checking import ask, wait_codes
from tests.support.cluster import DEADLINE_S, advertisement, pool, service, wait_until
from tests.support.lab_cluster import SHORT_GRACE, LabCluster, lab_options
from tests.support.routing import peer_object

from ferrolb.sandbox.lab import Lab
from ferrolb.sandbox.lab.folders import NODE_KUBECONFIG

pytestmark = pytest.mark.rule("ASK-30", "ASK-31", "ASK-32")

WEB = "10.99.0.100"
SETTINGS = "/proc/sys/net/ipv4/conf"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LabCluster]:
    folder = tmp_path_factory.mktemp("lab")
    options = lab_options(name="checks", root=folder, nodes=2, speaker_arguments=SHORT_GRACE)
    with Lab.up(options) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.wait_members()
        lab.add_pod("web-1", "n1", labels={"app": "web"}, ports=(80,))
        up.apply(pool("lan", f"{WEB}/32"), advertisement(), service("web"))
        up.wait_status("web", up.wait_owner(WEB))
        yield up


def on_n1(cluster, *lines):
    done = cluster.lab.exec("n1", ["sh", "-ec", "\n".join(lines)])
    assert done.returncode == 0, done.stderr


def test_status_leads_to_the_explanation_of_a_waiting_service(cluster):
    assert wait_codes(cluster, "status")["speakers"]["pods"] == 2
    cluster.apply(service("late"))
    [line] = wait_codes(cluster, "status", "noFreeAddress")["do"]
    assert 'default/late has no address: pool "lan" is full' in ask(*shlex.split(line)[1:]).first
    cluster.kubectl("delete", "service", "late")
    wait_codes(cluster, "status")


ON_A_TERMINAL = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))"


def test_status_connect_finds_a_firewall_that_no_object_shows(cluster):
    def from_client():
        config = f"--kubeconfig={cluster.lab.folder / NODE_KUBECONFIG}"
        status = [sys.executable, "-m", "ferrolb", "status", "--connect", config]
        argv = [sys.executable, "-c", ON_A_TERMINAL, *status]
        return cluster.lab.exec("client", argv, timeout_s=DEADLINE_S)

    wait_until("it connects", lambda: "1 of 1 Service accepted" in from_client().stdout)
    wall = f"chain out {{ type filter hook output priority 0; ip daddr {WEB} reject; }}"
    assert cluster.lab.exec("client", ["nft", f"table ip wall {{ {wall}; }}"]).returncode == 0
    done = from_client()
    cluster.lab.exec("client", ["nft", "delete table ip wall"])
    assert (done.returncode, "default/web was not reached" in done.stdout) == (1, True), done.stdout
    assert ("Connecting to Services" in done.stdout, "0/1" in done.stdout) == (True, True)


def test_status_reports_a_dead_speaker_and_the_move(cluster):
    owner = cluster.wait_owner(WEB)
    cluster.wait_event("web", "nodeAssigned", f'announcing from node "{owner}"')
    cluster.lab.fault("kill", owner)
    moved = wait_until(
        "a move", lambda: wait_codes(cluster, "status", "speakerNotRunning")["services"]["moved"]
    )
    assert moved == ["default/web"]
    cluster.lab.heal("kill", owner)
    wait_codes(cluster, "status")
    cluster.wait_members()


def test_preflight_reports_faults_of_nodes_and_network_until_they_are_repaired(cluster):
    wait_codes(cluster, "preflight")
    on_n1(
        cluster,
        f"echo 0 > {SETTINGS}/all/arp_ignore",
        f"echo 0 > {SETTINGS}/eth0/arp_ignore",
        "ip link add kube-ipvs0 type bridge",
        "ip link add eth7 type veth peer name unplugged",
        f"echo 1 > {SETTINGS}/eth7/rp_filter",
        "ip address add 10.77.0.1/24 dev eth7",
        "ip link set eth7 up",
        "ip link add eth8 up type veth peer name provider",
        f"echo 2 > {SETTINGS}/eth8/rp_filter",
        "ip link set provider up",
    )
    cluster.lab.fault("gossip-partition", "n2")
    cluster.apply(pool("second", "10.77.0.8/30"), pool("far", "203.0.113.0/30"), peer_object())
    on_n1_only = [{"matchLabels": {"kubernetes.io/hostname": "n1"}}]
    cluster.apply(
        advertisement("far", ipAddressPools=["far"], interfaces=["eth8"], nodeSelectors=on_n1_only)
    )
    of_links = (
        "noStrictARP",
        "noCarrier",
        "strictRPFilter",
        "rpFilterWithoutAddress",
        "outsideSubnets",
        "asymmetricReplies",
    )
    wait_codes(cluster, "preflight", *of_links, "gossipBlocked", "notReached")
    assert ask("preflight", f"--kubeconfig={cluster.kubeconfig}").status == 1
    question = ("explain", "peer/router", f"--kubeconfig={cluster.kubeconfig}")
    wait_until("the source is named", lambda: "n1 connects from 10.99.0.11" in ask(*question).text)
    on_n1(
        cluster,
        f"echo 1 > {SETTINGS}/all/arp_ignore",
        f"echo 2 > {SETTINGS}/eth7/rp_filter",
        "ip link set unplugged up",
    )
    cluster.lab.heal("gossip-partition", "n2")
    cluster.kubectl("delete", "-n=metallb-system", "l2advertisement/far")
    cluster.kubectl("delete", "-n=metallb-system", "ipaddresspool/far", "bgppeer/router")
    wait_codes(cluster, "preflight", "asymmetricReplies")


def test_status_names_a_speaker_with_another_key(cluster):
    key = cluster.kubeconfig.parent / "memberlist" / "secretkey"
    key.chmod(0o600)
    key.write_text("another key than the other speaker has")
    cluster.lab.fault("restart", "n2")
    wait_until(
        "the keys are named",
        lambda: (
            "different memberlist keys" in ask("status", f"--kubeconfig={cluster.kubeconfig}").first
        ),
    )
