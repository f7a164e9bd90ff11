"""BFD with a router that sends from another address than the BGPPeer's, and our C bit."""

import re

import pytest
from tests.peers.bfd_routers import INTERVAL_MS, MULTIPLIER, NEAR, BfdBird, BfdFrr, BfdNode
from tests.peers.bgp_routers import NODE, NODE6, ROUTER, new_network
from tests.support.cluster import wait_until
from tests.support.routing import bfd_object, peer_object

SECOND = {"near4": "10.99.0.9", "near6": "fd00:99::9"}


@pytest.fixture
def world():
    with new_network() as network:
        add = ("ip", "address", "add", "dev", "eth0")
        network.run(*add, f"{SECOND['near4']}/24", at="router")
        # a deprecated address is not chosen as a source
        network.run(*add, f"{SECOND['near6']}/64", "nodad", "preferred_lft", "0", at="router")
        yield network


def start_router(kind, world, folder):
    """Start BFD for both of the node's addresses, from the router's first ones."""
    router = kind(world, folder)
    if kind is BfdFrr:
        router.start_with([])
        for node in (NODE, NODE6):
            router.configure("bfd", f"peer {node} interface eth0", "profile p")
    else:
        timers = f"interval {INTERVAL_MS} ms; multiplier {MULTIPLIER};"
        lines = [f'router id {ROUTER}; protocol device {{}} protocol bfd {{ interface "*" {{']
        lines += [timers, "};"]
        lines += [f'neighbor {one.node} dev "eth0" local {one.router};' for one in NEAR.values()]
        router.start_with([*lines, "}"])
    return router


def start_node(world, folder, **spec):
    spec = {"myASN": 64513, "peerASN": 64512, "bfdProfile": "p", **spec}
    peers = [peer_object(name, address, **spec) for name, address in SECOND.items()]
    profiles = [bfd_object("p", detectMultiplier=MULTIPLIER)]
    node = BfdNode(world, folder / "node.log")
    node.ask(configure={"peers": peers, "profiles": profiles, "prefixes": {}})
    return node


def wait_for(node, **fields):
    def holds():
        return [fields.items() <= one.items() for one in node.ask().values()] == [True, True]

    wait_until(f"both sessions have {fields}", holds)


@pytest.mark.parametrize(
    ("kind", "is_graceful"), [(BfdFrr, True), (BfdBird, True), (BfdBird, False)]
)
def test_sessions_come_up_and_have_the_c_bit_only_with_graceful_restart(
    world, tmp_path, kind, is_graceful
):
    rules = (f"udp dport 3784 @th,76,1 {bit} counter;" for bit in (0, 1))
    chain = f"chain input {{ type filter hook input priority 0; {' '.join(rules)} }};"
    world.run("nft", f"table inet bits {{ {chain} }}", at="router")
    router = start_router(kind, world, tmp_path)
    wait_for(start_node(world, tmp_path, enableGracefulRestart=is_graceful), state="Up")
    wait_until("the router's sessions are up", lambda: router.intervals().keys() == {NODE, NODE6})
    counts = re.findall(r"packets (\d+)", world.run("nft", "list table inet bits", at="router"))
    assert [count != "0" for count in counts] == [not is_graceful, is_graceful]


def test_packets_from_beyond_the_link_are_discarded_despite_their_discriminator(world, tmp_path):
    rules = "udp dport 3784 ip ttl set 254; udp dport 3784 ip6 hoplimit set 254;"
    chain = f"chain output {{ type filter hook output priority 0; {rules} }};"
    world.run("nft", f"table inet far {{ {chain} }}", at="router")
    start_router(BfdBird, world, tmp_path)
    remark = "a packet of the router was discarded: its TTL is 254, the minimum is 255"
    wait_for(start_node(world, tmp_path), state="Down", remark=remark)


def test_echo_packets_from_the_routers_other_address_return(world, tmp_path):
    """FRR addresses its IPv6 echo packets to the node."""

    def returning():
        counters = router.ask("show bfd peers counters json")
        return {one["peer"] for one in counters if one["echo-packet-input"]}

    router = start_router(BfdFrr, world, tmp_path)
    router.configure("bfd", f"peer {NODE6} interface eth0", "echo-mode")
    start_node(world, tmp_path)
    wait_until("they return", lambda: NODE6 in returning())
