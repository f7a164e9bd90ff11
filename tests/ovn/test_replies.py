"""What speakers with `NET_ADMIN` do on OVN, for a client behind a router with a firewall."""

import pytest
from tests.ovn.cluster import LAN, NODES, running_ovn
from tests.support.cluster import wait_until
from tests.support.second_network import ROUTERS, addresses, named

from ferrolb.decisions.config import ANSWER_PING, REPLY_VIA
from ferrolb.sandbox.lab.second_network import add_second_network

pytestmark = pytest.mark.alone

PUBLIC = addresses(100)
PUBLIC_IPV4 = PUBLIC[:1]
LAN_IPV4 = LAN[:1]

SECOND_ROUTER = """
sysctl -q net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.rp_filter=0
ip link add side link eth0 up type macvlan
sysctl -q net.ipv4.conf.side.rp_filter=0
ip address add 10.99.0.8/32 dev side
"""
"""On the segment of br-ex. The firewall passes replies by it, and none by the default route."""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with running_ovn(tmp_path_factory.mktemp("ovn"), keeps_connections=True) as up:
        add_second_network(up.lab)
        for node in NODES:
            up.on(node, "sysctl net.ipv4.conf.eth1.forwarding=1")
        up.serve("public", PUBLIC)
        yield up


def advertise_public(cluster, annotations):
    cluster.advertise(annotations, nodeSelectors=[named("n1"), named("n2")])


def test_ping_is_answered_on_the_bridge(cluster):
    assert not cluster.pinged(LAN, "router")
    cluster.advertise_lan({ANSWER_PING: "true"})
    cluster.wait_pinged(LAN, "router")
    assert cluster.reached(LAN, "router") == {*LAN}


def test_explains_advice_serves_routed_clients_of_a_second_card(cluster):
    advertise_public(cluster, {})
    cluster.wait_reached(PUBLIC_IPV4, "router")
    assert not cluster.reached(PUBLIC_IPV4)
    cluster.wait_explained("public", f"{REPLY_VIA}=")
    advertise_public(cluster, {REPLY_VIA: ROUTERS})
    cluster.wait_reached(PUBLIC_IPV4)
    assert "repliesNotRouted" not in cluster.says("status")


def test_a_second_card_keeps_connections_through_a_restart_and_maintenance(cluster):
    advertise_public(cluster, {REPLY_VIA: ROUTERS, ANSWER_PING: "true"})
    cluster.wait_pinged(PUBLIC)
    cluster.wait_at("n1", PUBLIC_IPV4)
    with cluster.unbroken(PUBLIC_IPV4):
        cluster.lab.fault("restart", "n1")
        cluster.wait_members()
        cluster.maintain_n1(PUBLIC_IPV4)


def test_reply_via_on_the_bridge_is_harmless_and_works_with_the_advised_mode(cluster):
    cluster.on("router", SECOND_ROUTER)
    cluster.advertise_lan({REPLY_VIA: "10.99.0.8/24"})
    cluster.wait_explained("lan", "routingViaHost")
    wait_until("n1 has rules", lambda: any("10.99.0.8" in rule for rule in cluster.rules("n1")))
    assert cluster.reached(LAN, "router") == {*LAN}
    assert not cluster.reached(LAN_IPV4)
    for node in NODES:
        cluster.ovnkube("route_via_host", node, *LAN_IPV4)
        cluster.publish_mode(node, "local")
    cluster.wait_reached(LAN_IPV4)
    wait_until("the finding goes", lambda: "repliesNotRouted" not in cluster.says("status"))
