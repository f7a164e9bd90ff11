"""Which routers get the link-local next hop (RFC 2545 section 3), and what they do with it."""

import re

import pytest
from tests.peers.bfd_routers import FAR, BfdFrr, BfdNode, two_way_network
from tests.peers.bgp_routers import NODE6, ROUTER, ROUTER6, Bird, Frr, Gobgp, Openbgpd, new_network
from tests.support.cluster import wait_until
from tests.support.repetitions import variants
from tests.support.routing import peer_object

FOUR, SIX = "192.0.2.1/32", "2001:db8::1/128"
LINK_LOCAL = "fe80::3"
FRR = ["router bgp 64512", f" bgp router-id {ROUTER}", " no bgp ebgp-requires-policy"]


@pytest.fixture
def world():
    with new_network() as network:
        network.run("ip", "address", "flush", "dev", "eth0", "scope", "link")
        network.run("ip", "address", "add", f"{LINK_LOCAL}/64", "dev", "eth0")
        yield network


def connect(world, folder, address, **spec):
    spec = {"myASN": 64513, "peerASN": 64512, "connectTime": "1s", **spec}
    peers = [peer_object("tor", address, dualStackAddressFamily=True, **spec)]
    node = BfdNode(world, folder / "node.log")
    node.ask(configure={"peers": peers, "profiles": [], "prefixes": {"tor": f"{FOUR} {SIX}"}})
    return node


def frr_neighbor(address, *options):
    lines = [f" neighbor {address} {one}" for one in options]
    return [*FRR, *lines, " address-family ipv6 unicast", f"  neighbor {address} activate"]


def kernels_next_hops(world):
    return re.findall(r"via (\S+)", world.run("ip", "-6", "route", "show", SIX, at="router"))


def test_a_router_without_the_nodes_prefix_installs_the_route(world, tmp_path):
    world.run("ip", "address", "delete", f"{ROUTER6}/64", "dev", "eth0", at="router")
    world.run("ip", "address", "add", "fd00:1::2/64", "dev", "eth0", at="router")
    BfdFrr(world, tmp_path).start_with(frr_neighbor("10.99.0.3", "remote-as 64513", "passive"))
    connect(world, tmp_path, ROUTER)
    wait_until("the route is installed", lambda: kernels_next_hops(world) == [LINK_LOCAL])


@pytest.mark.parametrize("address", variants(ROUTER, long=[ROUTER6]))
@pytest.mark.parametrize("kind", variants(Bird, Openbgpd, long=[Gobgp]))
def test_routers_take_both_next_hops(world, tmp_path, kind, address):
    if kind.is_missing():
        pytest.skip(f"needs {kind.package}")
    router = kind(world, tmp_path)
    router.start()
    connect(world, tmp_path, address)
    router.wait_for(4, FOUR)
    router.wait_for(6, SIX, words=NODE6)
    if kind is Bird:  # the others show only the global one
        assert LINK_LOCAL in router.routes(6)[SIX]


@pytest.mark.parametrize("kind", variants(Bird, long=[Gobgp]))
def test_ipv4_routes_with_an_ipv6_next_hop_have_both(world, tmp_path, kind):
    world.run("ip", "-4", "address", "flush", "dev", "eth0")
    router = kind(world, tmp_path)
    router.start()
    connect(world, tmp_path, ROUTER6)
    router.wait_for(4, FOUR, words=f"{NODE6} {LINK_LOCAL}" if kind is Bird else NODE6)


@pytest.mark.parametrize("asn", variants(64513, long=[64512]))
def test_a_link_without_a_global_address_carries_ipv6_routes(world, tmp_path, asn):
    for host in ({}, {"at": "router"}):
        world.run("ip", "-6", "address", "flush", "dev", "eth0", "scope", "global", **host)
    BfdFrr(world, tmp_path).start_with(frr_neighbor("10.99.0.3", f"remote-as {asn}", "passive"))
    connect(world, tmp_path, ROUTER, myASN=asn)
    wait_until("the route is installed", lambda: kernels_next_hops(world) == [LINK_LOCAL])


@pytest.mark.parametrize("kind", variants(Bird, long=[Gobgp, Openbgpd]))
def test_routers_take_the_link_local_next_hop_alone(world, tmp_path, kind):
    if kind.is_missing():
        pytest.skip(f"needs {kind.package}")
    world.run("ip", "-6", "address", "flush", "dev", "eth0", "scope", "global")
    # BIRD needs a link-local address of its own, and the kernel's is still tentative
    world.run("ip", "address", "add", "fe80::2/64", "dev", "eth0", "nodad", at="router")
    router = kind(world, tmp_path)
    router.start()
    connect(world, tmp_path, ROUTER)
    router.wait_for(6, SIX, words=LINK_LOCAL)


def test_only_a_usable_address_is_sent_and_a_change_keeps_the_session(world, tmp_path):
    router = Bird(world, tmp_path)
    router.start()
    node = connect(world, tmp_path, ROUTER)
    router.wait_for(6, SIX, words=f"next_hop: {NODE6} {LINK_LOCAL}\n")
    since = node.ask()["tor"]["established"]
    world.run("ip", "address", "add", "fe80::2/64", "dev", "eth0", at="router")
    world.run("sysctl", "net.ipv6.conf.eth0.accept_dad=1")
    world.run("ip", "address", "add", "fe80::2/64", "dev", "eth0")  # a duplicate
    world.run("ip", "address", "delete", f"{LINK_LOCAL}/64", "dev", "eth0")
    router.wait_for(6, SIX, words=f"next_hop: {NODE6}\n")
    world.run("ip", "address", "add", "fe80::4/64", "dev", "eth0", "nodad")
    router.wait_for(6, SIX, words=f"next_hop: {NODE6} fe80::4\n")
    assert node.ask()["tor"]["established"] == since


def test_a_router_that_ends_the_session_over_it_gets_the_global_address_alone(world, tmp_path):
    router = Frr(world, tmp_path)
    if "version 8." not in world.run("/usr/lib/frr/bgpd", "--version"):
        pytest.skip("needs FRR 8, which does that without zebra")
    router.start()
    connect(world, tmp_path, ROUTER)
    router.wait_for(6, SIX, words=NODE6)
    router.wait_for(4, FOUR)
    assert router.ask("show bgp neighbors json")["10.99.0.3"]["connectionsDropped"] == 1


def test_a_router_that_refuses_the_only_next_hop_keeps_its_ipv4_routes(world, tmp_path):
    router = Frr(world, tmp_path)
    if "version 8." not in world.run("/usr/lib/frr/bgpd", "--version"):
        pytest.skip("needs FRR 8, which does that without zebra")
    world.run("ip", "-6", "address", "flush", "dev", "eth0", "scope", "global")
    router.start()
    node = connect(world, tmp_path, ROUTER)
    wait_until("IPv6 is withheld", lambda: node.ask()["tor"]["versions"] == [4])
    router.wait_for(4, FOUR)
    assert router.ask("show bgp neighbors json")["10.99.0.3"]["connectionsDropped"] == 1


def test_a_peer_that_is_declared_multihop_gets_the_global_address_alone(world, tmp_path):
    router = Bird(world, tmp_path)
    router.start()
    connect(world, tmp_path, ROUTER6, ebgpMultiHop=True)
    router.wait_for(6, SIX, words=f"next_hop: {NODE6}\n")


def test_a_router_behind_a_gateway_routes_by_the_global_address(tmp_path):
    ends = FAR["far6"]
    with two_way_network() as world:
        options = ("remote-as 64513", "passive", "ebgp-multihop 2")
        router = BfdFrr(world, tmp_path)
        router.start_with(frr_neighbor(ends.node, *options))
        connect(world, tmp_path, ends.router)
        wait_until("the route is installed", lambda: kernels_next_hops(world) == ["fd00:98::1"])
        assert "fe80" not in router.routes(6)[SIX]


_REFLECTOR_BETWEEN = f"""
ip netns add reflector
for host in reflector router; do
  ip netns exec $host sysctl -qw net.ipv6.conf.default.accept_dad=0
done
ip -n router link set eth0 netns reflector
ip -n router link add eth1 type veth peer eth1 netns reflector
up() {{ ip -n $1 address add $3/64 dev $2 nodad; ip -n $1 link set $2 up; }}
up reflector eth0 {ROUTER6}; up reflector eth1 fd00:98::1; up router eth1 fd00:98::2
ip -n router route add fd00:99::/64 via fd00:98::1
"""

_REFLECTOR = f"""
router id 10.99.0.9; protocol device {{}} protocol direct {{ ipv6; }}
template bgp rr_client {{
  local as 64512; rr client; passive; error wait time 1, 1;
  ipv6 {{ import all; export where source = RTS_BGP; }};
}}
protocol bgp from rr_client {{ neighbor {NODE6} as 64512; }}
protocol bgp from rr_client {{ neighbor fd00:98::2 as 64512; }}
"""


def test_the_client_of_an_adjacent_reflector_routes_by_the_global_address(world, tmp_path):
    """BIRD would reflect a link-local next hop, and FRR would look for it on its own link."""
    world.run("sh", "-ec", _REFLECTOR_BETWEEN)
    (config := tmp_path / "bird.conf").write_text(_REFLECTOR)
    world.start("bird", "-f", "-c", str(config), "-s", str(tmp_path / "ctl"), at="reflector")
    options = ("remote-as 64512", "timers connect 1")
    BfdFrr(world, tmp_path).start_with(frr_neighbor("fd00:98::1", *options))
    connect(world, tmp_path, ROUTER6, myASN=64512)
    assert wait_until("the route is installed", lambda: kernels_next_hops(world)) == ["fd00:98::1"]
