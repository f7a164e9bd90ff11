"""Which interfaces of two nodes are on one segment."""

from ipaddress import ip_address, ip_interface

import pytest
from tests.support.frames import mac_of

from ferrolb.decisions.election import PROTOCOL
from ferrolb.decisions.failover.cluster import Cluster
from ferrolb.decisions.liveness import Speaker, Speakers
from ferrolb.model import InterfaceRule
from ferrolb.protocols.records import Facts, NodeInterface


def card(name, *addresses, group=0):
    return NodeInterface(
        name=name, mac=mac_of(2), addresses=tuple(map(ip_interface, addresses)), group=group
    )


def seen_by_n1(*, absent=(), **cards):
    speakers = Speakers("n1", grace_s=60)
    members = dict.fromkeys(cards.keys() - absent, Speaker(PROTOCOL))
    speakers.on_members(members, owners=[], now=0)
    facts = {name: Facts(interfaces=tuple(each)) for name, each in cards.items()}
    return Cluster("n1", speakers, facts, node_at=lambda _: None)


LAN, BARE = card("lan", "10.0.0.1/24"), card("bare")
TWINS = [card("a", group=1), card("b", "10.0.0.2/24", group=1)]


@pytest.mark.parametrize(
    ("theirs", "named", "pairs"),
    [
        pytest.param([card("a", "10.0.0.2/24")], None, [("lan", "a")], id="by subnet"),
        pytest.param([card("lan", "10.0.1.2/24"), BARE], None, [("bare", "bare")], id="by name"),
        pytest.param(TWINS, None, [("lan", "b")], id="the twin in the subnet"),
        pytest.param(TWINS, frozenset("a"), [("lan", "a")], id="the named twin"),
    ],
)
def test_where_the_owner_answers(theirs, named, pairs):
    rule, ip = InterfaceRule(named), ip_address("10.0.0.99")
    shared = seen_by_n1(n2=theirs).shared_segments([LAN, BARE], "n2", rule, ip)
    assert [(own.name, other.name) for own, other in shared] == pairs


def test_witnesses_have_another_address_in_the_subnet_and_preferably_a_speaker():
    near, nearer = card("a", "10.0.0.2/24"), card("a", "10.0.0.3/24")
    cluster = seen_by_n1(n1=[LAN], n2=[near], n3=[BARE, nearer], n4=[LAN], n5=[BARE], absent={"n2"})
    found = [(each.node, str(each.address)) for each in cluster.neighbours(LAN)]
    assert found == [("n3", "10.0.0.3"), ("n2", "10.0.0.2")]
