"""Nodes that answer for an address though another one announces it."""

from collections.abc import Iterator

import pytest
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import LabCluster

from ferrolb.sandbox.lab import Lab, LabOptions

IPV4, IPV6 = "192.168.100.1", "fd00:100::1"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LabCluster]:
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(LabOptions(name="second", nodes=2, root=folder)) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.wait_members()
        on_n1 = {"matchLabels": {"kubernetes.io/hostname": "n1"}}
        up.apply(
            pool("main", f"{IPV4}/32", f"{IPV6}/128"), advertisement("main", nodeSelectors=[on_n1])
        )
        lab.add_pod("web-1", "n1", labels={"app": "web"})
        up.apply(service("web", selector={"app": "web"}, ipFamilyPolicy="RequireDualStack"))
        up.wait_owner(IPV4)
        yield up


def run(cluster: LabCluster, *command: str, host: str = "n2") -> None:
    done = cluster.lab.exec(host, list(command))
    assert done.returncode == 0, done.stderr


def reports(cluster: LabCluster, *parts: str) -> list[str]:
    """Return the events that say all of this."""
    found = [event["message"] for event in cluster.events("web")]
    return [message for message in found if all(part in message for part in parts)]


@pytest.mark.rule("W-18")
@pytest.mark.parametrize("address", [f"{IPV4}/24", f"{IPV6}/128"], ids=["ipv4", "ipv6"])
def test_address_left_on_an_interface_is_reported_by_its_node(cluster, address):
    ip = address.partition("/")[0]
    run(cluster, "ip", "address", "add", address, "dev", "eth0")
    try:
        wait_until("both answer", lambda: cluster.nodes_answering(ip) == {"n1", "n2"})
        parts = (f'"{ip}"', '"n2"', '"eth0"', "remove it there")
        wait_until("an event says so", lambda: reports(cluster, *parts))
    finally:
        run(cluster, "ip", "address", "del", address, "dev", "eth0")
    assert cluster.wait_owner(ip) == "n1"


@pytest.mark.rule("W-18")
def test_address_that_kube_proxy_keeps_is_reported_only_without_strict_arp(cluster):
    """The kernel here has no dummy interfaces; a bridge without ports is as good."""
    run(cluster, "ip", "link", "add", "kube-ipvs0", "type", "bridge")
    run(cluster, "ip", "address", "add", f"{IPV4}/32", "dev", "kube-ipvs0")
    run(cluster, "ip", "address", "add", "192.168.100.77/32", "dev", "eth0")  # a look follows
    cluster.assert_answering(IPV4, "n1")
    assert reports(cluster, "kube-ipvs0") == []
    run(cluster, "sysctl", "-w", "net.ipv4.conf.all.arp_ignore=0")
    try:
        cluster.assert_answering(IPV4, "n1", "n2")
        wait_until("the remedy is named", lambda: reports(cluster, '"n2"', "strictARP: true"))
    finally:
        run(cluster, "sysctl", "-w", "net.ipv4.conf.all.arp_ignore=1")


@pytest.mark.rule("W-20")
def test_of_two_cards_on_one_segment_one_answers_and_an_event_names_both(cluster):
    mac = "02:00:00:00:99:01"
    pair = ("second", "type", "veth", "peer", "eth1", "address", mac, "netns", "n1")
    run(cluster, "ip", "link", "add", *pair, host="sw")
    try:
        run(cluster, "ip", "link", "set", "second", "up", host="sw")
        run(cluster, "ip", "address", "add", "10.99.0.201/24", "dev", "eth1", host="n1")
        run(cluster, "ip", "link", "set", "eth1", "up", host="n1")
        names = ('"n1"', '"eth0"', '"eth1"', mac)
        wait_until("separate segments", lambda: reports(cluster, *names, "both answer"))
        run(cluster, "ip", "link", "set", "second", "master", "br0", host="sw")
        wait_until(
            "requests show that it is one segment",
            lambda: cluster.nodes_answering(IPV4) and reports(cluster, *names, 'only "eth0"'),
        )
        for ip in (IPV4, IPV6):
            cluster.assert_answering(ip, "n1")
    finally:
        run(cluster, "ip", "link", "del", "second", host="sw")


@pytest.mark.rule("L1", "W-19")
def test_a_node_without_the_api_leaves_its_addresses_to_the_new_owner(cluster):
    def move_to(node: str) -> None:
        selector = {"matchLabels": {"kubernetes.io/hostname": node}}
        cluster.apply(advertisement("main", nodeSelectors=[selector]))

    def answers_alone(node: str) -> bool:
        return cluster.nodes_answering(IPV4) == cluster.nodes_answering(IPV6) == {node}

    cluster.lab.fault("api-freeze", "n1")
    try:
        move_to("n2")
        wait_until("n1 withdraws", lambda: answers_alone("n2"))
    finally:
        cluster.lab.heal("api-freeze", "n1")
        move_to("n1")
    wait_until("n1 answers again", lambda: answers_alone("n1"))
