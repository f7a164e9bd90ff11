"""What a router hears of routes: everything once, packed, and in its latest state."""

from ipaddress import IPv4Network, IPv6Address, IPv6Network, ip_network

import pytest
from tests.support.bgp_peers import NODE_HOPS, PLAIN, V4, V6, Cable, announce, node, router

from ferrolb.model import Community
from ferrolb.protocols.bgp import MessageType, PathAttributes, SessionTerms
from ferrolb.protocols.bgp.framing import Framer
from ferrolb.protocols.bgp.update import decode_update

ONE, TWO = "192.0.2.1/32", "192.0.2.2/32"
OTHER = PathAttributes(communities=frozenset((Community(1),)))


class Reader:
    """Reads along what a node sends, as the router's table."""

    def __init__(self, **settings) -> None:
        self.table: dict[str, PathAttributes] = {}
        self.updates: list[int] = []
        """Length of each."""
        self._framer = Framer()
        self._framer.max_bytes = 65535
        self.cable = Cable(node(**settings), router(), tamper=self._read)

    def connect(self, *networks: str, attributes: PathAttributes = PLAIN) -> Reader:
        announce(self.cable.node, *networks, attributes=attributes)
        self.cable.connect()
        self.updates.clear()
        return self

    def talk(self) -> list[str]:
        """Let the node speak; return what the router knows then."""
        self.cable.talk(now=1.0)
        return sorted(self.table)

    def _read(self, data: bytes) -> bytes:
        for kind, body in self._framer.feed(data):
            if kind is MessageType.UPDATE:
                self._apply(body)
        return data

    def _apply(self, body: bytes) -> None:
        self.updates.append(19 + len(body))
        update = decode_update(body, SessionTerms(is_internal=False))
        for family, prefixes in update.withdrawn.items():
            for prefix in prefixes:
                del self.table[text_of(prefix, family)]
        for family, prefixes in update.announced.items():
            for prefix in prefixes:
                self.table[text_of(prefix, family)] = update.attributes


def text_of(prefix: bytes, family) -> str:
    size = 4 if family is V4 else 16
    kind = IPv4Network if family is V4 else IPv6Network
    return str(kind((prefix[1:].ljust(size, b"\0"), prefix[0])))


def test_changes_are_told() -> None:
    reader = Reader().connect(ONE)
    announce(reader.cable.node, TWO)
    assert reader.talk() == [ONE, TWO]
    reader.cable.node.routes.withdraw(ip_network(ONE))
    assert reader.talk() == [TWO]


def test_nothing_is_said_without_a_change() -> None:
    reader = Reader().connect(ONE)
    announce(reader.cable.node, ONE)
    announce(reader.cable.node, TWO)
    reader.cable.node.routes.withdraw(ip_network(TWO))
    assert reader.talk() == [ONE]
    assert reader.updates == []


def test_a_withdrawn_route_that_returns_in_time_is_never_missed() -> None:
    reader = Reader().connect(ONE)
    reader.cable.node.routes.withdraw(ip_network(ONE))
    announce(reader.cable.node, ONE)
    assert reader.talk() == [ONE]
    assert reader.updates == []


def test_new_attributes_replace_the_old() -> None:
    reader = Reader().connect(ONE)
    announce(reader.cable.node, ONE, attributes=OTHER)
    reader.talk()
    assert reader.table[ONE].communities == OTHER.communities


def test_equal_attributes_share_an_update() -> None:
    reader = Reader().connect()
    announce(reader.cable.node, ONE, attributes=PathAttributes(communities=OTHER.communities))
    announce(reader.cable.node, TWO, attributes=PathAttributes(communities=OTHER.communities))
    assert reader.talk() == [ONE, TWO]
    assert len(reader.updates) == 1


@pytest.mark.parametrize("base", ["198.18.0.0/32", "2001:db8::/128"])
def test_many_routes_fill_messages(base: str) -> None:
    """Whatever the length of a prefix, no message is longer than agreed on, and few are short."""
    reader = Reader(families=frozenset((V4, V6))).connect()
    first = ip_network(base)
    many = [type(first)((int(first.network_address) + at, first.prefixlen)) for at in range(20_000)]
    for network in many:
        reader.cable.node.routes.announce(network, PLAIN)
    assert len(reader.talk()) == 20_000
    size = 1 + first.max_prefixlen // 8
    assert max(reader.updates) <= 65535
    assert len(reader.updates) == -(-20_000 * size // 65_400)
    for network in many:
        reader.cable.node.routes.withdraw(network)
    assert reader.talk() == []


def test_draining_asks_for_other_ways_before_anything_is_withdrawn() -> None:
    """RFC 8326."""
    reader = Reader().connect(ONE)
    reader.cable.node.routes.set_draining(is_draining=True)
    assert reader.talk() == [ONE]
    assert {str(c) for c in reader.table[ONE].communities} == {"65535:0"}
    reader.cable.node.routes.set_draining(is_draining=False)
    reader.talk()
    assert reader.table[ONE].communities == frozenset()


def test_ipv4_by_ipv6_where_the_router_knows_how() -> None:
    """RFC 8950: a node without IPv4 addresses still announces IPv4 routes."""
    hops = {V4: IPv6Address("fd00::1"), V6: IPv6Address("fd00::1")}
    reader = Reader()
    reader.cable.node_hops = hops
    reader.connect(ONE)
    assert reader.table == {}
    assert "no address family in common" in reader.cable.news[-1].detail

    reader = Reader()
    reader.cable.node_hops = reader.cable.router_hops = hops
    reader.connect(ONE)
    assert reader.table[ONE].next_hop == hops[V4]
    reader.cable.node.routes.withdraw(ip_network(ONE))
    assert reader.talk() == []


def test_routes_of_a_family_come_change_and_go_with_its_next_hop() -> None:
    six, first, second = "2001:db8::1/128", IPv6Address("fd00::1"), IPv6Address("fd00::7")
    reader = Reader(families=frozenset((V4, V6)))
    cable = reader.cable
    cable.node_hops = only_four = {V4: NODE_HOPS[V4]}
    assert reader.connect(ONE, six).talk() == [ONE]
    assert cable.router.counters.ends_of_rib == {V4, V6}
    for hop in (first, first, second):
        cable.node.on_next_hops(cable.node_end, {**only_four, V6: hop})
        assert reader.talk() == [ONE, six]
        assert reader.table[six].next_hop == hop
    cable.node.on_next_hops(cable.node_end, only_four)
    assert reader.talk() == [ONE]
    assert len(reader.updates) == 3
    assert len(cable.router_news) == 1


def test_ipv4_routes_go_with_their_next_hop_if_the_router_takes_no_ipv6_one() -> None:
    reader = Reader(is_over_ipv6=True).connect(ONE)
    reader.cable.node.on_next_hops(reader.cable.node_end, dict.fromkeys((V4, V6), NODE_HOPS[V6]))
    assert reader.talk() == []


def test_too_many_communities_are_refused() -> None:
    many = frozenset(Community(number) for number in range(256))
    with pytest.raises(ValueError, match="communities"):
        announce(node(), ONE, attributes=PathAttributes(communities=many))
