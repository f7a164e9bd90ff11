"""The next hops, router ID and AS number that routers see, also after addresses change."""

import re

import pytest
from tests.peers.bfd_routers import BfdFrr, BfdNode
from tests.peers.bgp_routers import NODE, NODE6, ROUTER, ROUTER6, Bird, Frr, Gobgp, new_network
from tests.support.cluster import wait_until
from tests.support.repetitions import variants
from tests.support.routing import peer_object

pytestmark = pytest.mark.rule("B-114")

FOUR, SIX = "192.0.2.1/32", "2001:db8::1/128"


class FrrWithZebra(BfdFrr):
    """FRR as on a router. Without zebra, it refuses a link-local next hop."""

    def start(self):
        lines = ["router bgp 64512", f" bgp router-id {ROUTER}", " no bgp ebgp-requires-policy"]
        lines += [f" neighbor {NODE} remote-as 64513", f" neighbor {NODE} passive"]
        self.start_with([*lines, " address-family ipv6 unicast", f"  neighbor {NODE} activate"])


class Scene:
    def __init__(self, world, folder, kind):
        self.world = world
        self.router = kind(world, folder)
        self.router.start()
        self.node = BfdNode(world, folder / "node.log")

    def connect(self, address, **spec):
        spec = {"myASN": 64513, "peerASN": 64512, "connectTime": "1s", **spec}
        peers = [peer_object("tor", address, dualStackAddressFamily=True, **spec)]
        objects = {"peers": peers, "profiles": [], "prefixes": {"tor": f"{FOUR} {SIX}"}}
        self.node.ask(configure=objects)
        return wait_until("the session is up", self.established)

    def established(self):
        return self.node.ask().get("tor", {}).get("established")

    def address(self, verb, words):
        self.world.run("ip", "address", verb, *words.split(), "dev", "eth0")

    def wait_hop(self, prefix, hop):
        """Wait for the next hop in the output of BIRD, FRR or GoBGP."""
        pattern = rf'(next_hop: |"ip": "|"nexthop": "){re.escape(hop)}\b'
        version = 6 if ":" in prefix else 4
        wait_until(
            f"{prefix} leads to {hop}",
            lambda: re.search(pattern, self.router.routes(version).get(prefix, "")),
        )

    def wait_only_link_local(self, *unusable):
        def holds():
            route = self.router.routes(6).get(SIX, "")
            return "fe80::" in route and not any(ip in route for ip in unusable)

        wait_until("the IPv6 route has only the link-local next hop", holds)


@pytest.fixture
def scene(kind, tmp_path):
    with new_network() as world:
        # BIRD needs a link-local address of its own, and the kernel's is still tentative
        world.run("ip", "address", "add", "fe80::2/64", "dev", "eth0", "nodad", at="router")
        yield Scene(world, tmp_path, kind)


@pytest.mark.parametrize("kind", variants(FrrWithZebra, long=[Bird, Gobgp]))
def test_the_ipv6_next_hop_of_an_ipv4_session_follows_the_interface(scene):
    scene.address("delete", f"{NODE6}/64")
    scene.address("add", "fd00:99::d/64 nodad preferred_lft 0")
    since = scene.connect(ROUTER)
    scene.wait_hop(FOUR, NODE)
    scene.wait_only_link_local("fd00:99::d")

    scene.address("add", "fd00:99::a/64 nodad")
    scene.wait_hop(SIX, "fd00:99::a")
    assert scene.node.ask()["tor"]["versions"] == [4, 6]
    scene.address("add", "fd00:99::b/64 nodad")
    scene.node.ask(node=[NODE, "fd00:99::b"])
    scene.wait_hop(SIX, "fd00:99::b")
    scene.address("change", "fd00:99::b/64 nodad preferred_lft 0")
    scene.wait_hop(SIX, "fd00:99::a")
    scene.address("delete", "fd00:99::a/64")
    scene.wait_only_link_local("fd00:99::a", "fd00:99::b", "fd00:99::d")
    assert scene.established() == since


@pytest.mark.parametrize("kind", [Bird])
def test_a_new_speaker_chooses_the_oldest_address_although_the_kernel_lists_it_last(scene):
    wait_until("the first speaker runs", lambda: scene.node.ask() == {})
    scene.address("add", "fd00:99::f/64 nodad")
    scene.node = BfdNode(scene.world, scene.router.log)
    scene.connect(ROUTER)
    scene.wait_hop(SIX, NODE6)


@pytest.mark.parametrize("kind", [Bird])
def test_the_ipv4_next_hop_of_an_ipv6_session_follows_the_interface(scene):
    since = scene.connect(ROUTER6)
    scene.wait_hop(FOUR, NODE)
    scene.address("delete", f"{NODE}/24")
    scene.wait_hop(FOUR, NODE6)
    scene.address("add", "10.99.0.77/24")
    scene.wait_hop(FOUR, "10.99.0.77")
    assert scene.established() == since


@pytest.mark.parametrize("kind", [Bird])
def test_a_session_ends_with_its_own_address_only_if_another_replaces_that(scene):
    since = scene.connect(ROUTER6)
    scene.wait_hop(SIX, NODE6)
    scene.address("delete", f"{NODE6}/64")
    assert scene.established() == since
    scene.address("add", "fd00:99::77/64 nodad")
    scene.router.wait_for(6)


@pytest.mark.parametrize("kind", [Bird])
def test_a_source_address_stays_the_next_hop(scene):
    scene.address("add", "fd00:99::77/64 nodad")
    scene.node.ask(node=["fd00:99::77"])
    scene.connect(ROUTER6, sourceAddress=NODE6)
    scene.wait_hop(SIX, NODE6)


@pytest.mark.rule("B-67")
@pytest.mark.parametrize("kind", [Frr])
def test_a_local_as_number_makes_a_session_within_one_as_external(scene):
    scene.connect(ROUTER, myASN=64512, localASN=64513)
    scene.router.wait_for(4, FOUR, words='"string": "64513"')


@pytest.mark.parametrize("kind", [Frr])
def test_without_ipv4_on_the_interface_the_router_id_is_an_address_of_the_node(scene):
    scene.address("delete", f"{NODE}/24")
    scene.world.run("ip", "address", "add", "10.7.0.1/32", "dev", "lo")
    scene.node.ask(node=["198.51.100.1", "10.7.0.1"])
    scene.connect(ROUTER6)
    assert scene.router.ask("show bgp neighbors json")[NODE6]["remoteRouterId"] == "10.7.0.1"
