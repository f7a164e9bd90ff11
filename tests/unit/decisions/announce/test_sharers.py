"""From where an address is announced if its Services have endpoints on different nodes."""

from dataclasses import replace

import pytest
from tests.support.builders import make_key, make_pool, make_pools, make_service

from ferrolb.decisions.announce import (
    Advertise,
    RouterLinks,
    Sharers,
    View,
    decide,
    decide_routes,
)
from ferrolb.decisions.config import BgpConfig
from ferrolb.decisions.election import (
    CURRENT_RULES,
    METALLB_RULES,
)
from ferrolb.model import BgpAdvertisement, BgpPeer, Endpoints, Fitness, L2Advertisement, Node

NODES = "1234"
VIEW = View(
    pools=make_pools(make_pool("p", "10.0.0.0/24", "fd00::/64")),
    advertisements={"p": (L2Advertisement(name="all", nodes=frozenset(NODES)),)},
    nodes={name: Node(name=name) for name in NODES},
    members=frozenset("123"),
    rules=CURRENT_RULES,
)
BGP = BgpConfig(
    peers=(BgpPeer(name="r", my_asn=1, peer_asn=1),), defaults=(BgpAdvertisement(name="all"),)
)


def endpoints_on(nodes):
    if nodes.startswith("unready "):
        return Endpoints(unusable=frozenset(nodes.removeprefix("unready ")))
    return Endpoints(has_usable=bool(nodes), nodes=frozenset(nodes))


class Cluster:
    """Services s0, s1, …, the oldest first, by the nodes of their Pods; "*" is policy Cluster."""

    def __init__(self, *homes, statuses=("10.0.0.1",) * 3):
        self.homes = {make_key(f"s{n}"): nodes for n, nodes in enumerate(homes)}
        self.sharers = Sharers(lambda key: endpoints_on(self.homes[key]))
        self.services = [
            make_service(f"s{n}", status=statuses[n], sharing="k", local=nodes != "*", age=-n)
            for n, nodes in enumerate(homes)
        ]
        for service in self.services:
            self.sharers.on_service(service.key, service)

    def candidates(self, view=VIEW):
        joints = (self.sharers.joint(service, view)[:2] for service in self.services)
        verdicts = (decide(*joint, view, node="1").verdict for joint in joints)
        return ["".join(sorted(set(each.order) - each.unfit)) for each in verdicts]

    def next_hops(self, view=VIEW, bgp=BGP, **links):
        joints = (self.sharers.joint(s, view, bgp, RouterLinks(**links))[:2] for s in self.services)
        return [
            "".join(
                n for n in "123" if isinstance(decide_routes(*joint, view, bgp, node=n), Advertise)
            )
            for joint in joints
        ]


@pytest.mark.parametrize(
    ("homes", "nodes", "warned"),
    [
        (["12", "23"], ["2", "2"], []),
        (["*", "3"], ["3", "3"], []),
        (["*", "*"], ["123", "123"], []),
        (["", "23"], ["", "23"], []),
        (["2", "1"], ["2", "2"], ["s1"]),
        (["14", "24"], ["1", "1"], ["s1"]),
        (["1", "12", "3"], ["1", "1", "1"], ["s2"]),
        (["*", "1", "2"], ["123"] * 3, ["s1", "s2"]),
        (["4", "*"], ["", "123"], []),
        (["4", "12", "23"], ["", "2", "2"], []),
    ],
)
def test_the_nodes_that_suit_all_or_else_the_oldest(homes, nodes, warned):
    cluster = Cluster(*homes)
    assert cluster.candidates() == cluster.next_hops() == nodes
    assert [
        s.key.name for s in cluster.services if cluster.sharers.joint(s, VIEW).warning
    ] == warned


def test_beside_metallb_each_goes_by_its_own_endpoints():
    assert Cluster("1", "2").candidates(replace(VIEW, rules=METALLB_RULES)) == ["1", "2"]


def test_a_node_that_still_starts_does_not_draw_the_other_service():
    view = replace(VIEW, fitness=Fitness(starting=frozenset("3")))
    cluster = Cluster("3", "1")
    assert cluster.candidates(view) == cluster.next_hops(view) == ["1", "1"]


def test_a_service_whose_node_has_no_session_leaves_the_routes_to_the_other():
    assert Cluster("3", "1").next_hops(sessions={"3": frozenset()}) == ["3", "1"]


@pytest.mark.parametrize(
    ("mail", "web", "nodes"), [("3", "*", "3"), ("4", "*", "123"), ("3", "12", "12")]
)
def test_routes_stay_with_an_unready_pod_if_its_node_serves_the_others(mail, web, nodes):
    assert Cluster(f"unready {mail}", web).next_hops() == ["", nodes]


@pytest.mark.parametrize(("is_graceful", "nodes"), [(True, ""), (False, "123")])
def test_no_route_joins_one_that_graceful_restart_keeps(is_graceful, nodes):
    bgp = replace(BGP, peers=(replace(BGP.peers[0], is_graceful_restart=is_graceful),))
    assert Cluster("4", "*").next_hops(bgp=bgp, restarting=frozenset("4"))[1] == nodes


def test_a_dual_stack_service_ties_its_two_addresses_together():
    cluster = Cluster("12", "123", "23", statuses=("10.0.0.1", "10.0.0.1,fd00::1", "fd00::1"))
    assert cluster.candidates() == ["2"] * 3


def test_a_change_of_one_has_the_other_decided_again():
    cluster = Cluster("12", "2")
    first, second = cluster.homes
    assert cluster.candidates()[0] == "2"
    cluster.homes[second] = "1"
    assert first in cluster.sharers.on_endpoints(second)
    assert cluster.candidates()[0] == "1"
    assert first in cluster.sharers.on_service(second, None)
    assert cluster.candidates()[0] == "12"
    assert first in cluster.sharers.on_service(second, cluster.services[1])
