"""Which routes reach a router, and which node warns of those that do not."""

from dataclasses import replace

import pytest
from tests.support.announcing import A, B, ad, ends, make_view, match
from tests.support.builders import make_service
from tests.support.routing import bgp_ad, judge, parse_routing, peer_object

from ferrolb.decisions.announce import (
    Delivery,
    Obstacle,
    OtherNodes,
    RouterLinks,
    RouteTable,
    deliver,
    explain_undelivered,
    session_id,
)

V4, V6 = "10.20.30.7", "2001:db8::7"
SERVICE = make_service(status=[V4, V6])
PEERS = (peer_object(), peer_object("second", "10.99.0.2"), peer_object("six", "fd00::1"))
DOWN = Obstacle("down", is_pending=True)


def delivery_of(bgp, **obstacles):
    peers = {peer.name: peer for peer in bgp.peers}
    return deliver(judge(bgp, SERVICE), peers, lambda peer, _: obstacles.get(peer.name))


def warning(bgp, delivery, *, node=A, view=None, up=()):
    """Return what a node reports while the other one has the sessions `up`."""
    others = OtherNodes(
        node=node,
        service=SERVICE,
        pool="pool",
        endpoints=ends(A, B),
        view=view or make_view(),
        bgp=bgp,
        links=RouterLinks({B if node == A else A: {session_id(*each) for each in up}}),
    )
    return explain_undelivered(delivery, others)


def cannot(ip, causes):
    return (
        f'node "{A}" cannot announce "{ip}" to any router, and no other node is known to: {causes}'
    )


def test_a_status_lists_routes_that_are_sent_or_only_wait():
    bgp, refused = parse_routing(*PEERS, bgp_ad()), Obstacle("refused")
    delivery = delivery_of(bgp, router=DOWN, six=refused)
    assert (delivery.peers, delivery.is_sent) == ({"router", "second"}, True)
    assert [str(ip) for ip in delivery.addresses] == [V4]
    assert warning(bgp, delivery) == cannot(V6, 'BGPPeer "six": refused')
    assert warning(bgp, delivery_of(bgp, router=DOWN)) is None


def test_the_first_node_warns_of_each_address_that_no_node_announces():
    bgp = parse_routing(*PEERS, bgp_ad())
    delivery = delivery_of(bgp, router=DOWN, second=DOWN, six=DOWN)
    four = cannot(V4, 'BGPPeer "router": down; BGPPeer "second": down')
    six = cannot(V6, 'BGPPeer "six": down')
    assert not delivery.is_sent
    assert (
        warning(bgp, delivery) == warning(bgp, delivery, view=make_view(ad())) == f"{four}. {six}"
    )
    assert warning(bgp, delivery, up=[("six", 6)]) == four
    assert warning(bgp, delivery, up=[("six", 6), ("second", 4)]) is None
    assert warning(bgp, delivery, node=B) is None


@pytest.mark.parametrize(
    ("crd", "remedy"),
    [({"has_older_crd": False}, ", or set dualStackAddressFamily"), ({"has_older_crd": True}, "")],
)
def test_a_family_without_a_session_is_a_fault_unless_it_is_on_layer_2(crd, remedy):
    bgp = parse_routing(peer_object(), bgp_ad())
    bgp = replace(bgp, peers=(replace(bgp.peers[0], **crd),))
    assert warning(bgp, delivery_of(bgp)) == cannot(
        V6,
        'BGPPeer "router": the session does not carry the address family IPv6 '
        f"(add a BGPPeer with an IPv6 address{remedy})",
    )
    assert warning(bgp, delivery_of(bgp), view=make_view(ad())) is None


def test_missing_passwords_are_named_if_they_are_why_no_router_has_the_service():
    def told(advertisement, **situation):
        bgp = parse_routing(*PEERS, advertisement)
        locked = tuple((peer, "no Secret") for peer in bgp.peers[:2])
        bgp = replace(bgp, peers=(), other_peers=bgp.peers, without_password=locked)
        return warning(bgp, Delivery(), **situation)

    first = f'node "{A}" cannot announce the Service to any router: BGPPeer "router": no Secret'
    assert told(bgp_ad()) == f'{first}; BGPPeer "second": no Secret'
    assert told(bgp_ad(peers=["router"])) == first
    assert told(bgp_ad(serviceSelectors=[match(a="b")])) is None
    assert told(bgp_ad(), node=B) is None
    assert told(bgp_ad(), up=[("router", 4)]) is None
    assert told(bgp_ad(), up=[("six", 6)]) is None


def test_a_renamed_peer_keeps_its_routes_and_a_shared_route_goes_with_its_last_service():
    four, six = judge(parse_routing(peer_object(), bgp_ad()), SERVICE).routes["router"]
    table = RouteTable()
    table.set("a", {"old": (four,), "other": (six,)})
    table.set("b", {"old": (four,)})
    table.set("c", {"new": (six,)})
    table.rename("old", "new")
    assert [[*table.routes_of(peer)] for peer in ("old", "new", "other")] == [[], [four], [six]]
    assert table.set("b", {}) == [("new", four.prefix, four)]
    assert set(table.set("a", {})) == {("new", four.prefix, None), ("other", six.prefix, None)}
