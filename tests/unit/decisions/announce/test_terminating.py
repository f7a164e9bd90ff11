"""With the policy Local, traffic leaves a node whose endpoints terminate before they are gone."""

import json
from typing import Any

import pytest
from tests.support.announcing import (
    A_WINS,
    A,
    B,
    ad,
    knowing,
    leader,
    make_node,
    make_view,
    match,
)
from tests.support.builders import make_service
from tests.support.routing import bgp_ad, parse_routing, peer_object

from ferrolb.decisions.announce import Advertise, RouterLinks, decide, decide_routes, session_id
from ferrolb.decisions.election import (
    Rules,
)
from ferrolb.model import Endpoints
from ferrolb.platform.kube import decode_endpoint_slice
from ferrolb.platform.kube.decoding.speaker_objects import endpoints_from

READY = {"ready": True, "serving": True, "terminating": False}
ENDING = {"ready": False, "serving": True, "terminating": True}
SERVING = {"ready": False, "serving": True}
PUBLISHED = {"ready": True, "serving": False}
"""An unready pod of a Service with `publishNotReadyAddresses`."""

LOCAL = make_service(status=A_WINS, local=True)
PEER = peer_object()


def endpoints(*slices: list[tuple[str, Any]]) -> Endpoints:
    lists = ([{"nodeName": node, "conditions": state} for node, state in one] for one in slices)
    return endpoints_from(
        decode_endpoint_slice(json.dumps({"ports": [{"port": 8080}], "endpoints": one}).encode())
        for one in lists
    )


ROLLOUT = endpoints([(A, ENDING), (B, READY)])


def routes(*objects: Any, up=("router",), ends=ROLLOUT, service=LOCAL, **view: Any) -> set[str]:
    """Return peer and IP version of A's routes; `up` are B's IPv4 sessions, None if unknown."""
    bgp = parse_routing(*(objects or (PEER, bgp_ad())), labels={"node": A})
    sessions = {} if up is None else {B: frozenset(session_id(name, 4) for name in up)}
    found = decide_routes(
        service, ends, make_view(**view), bgp, node=A, links=RouterLinks(sessions)
    )
    by_peer = found.routes if isinstance(found, Advertise) else {}
    return {f"{peer}/{one.prefix.version}" for peer, some in by_peer.items() for one in some}


@pytest.mark.parametrize(
    ("slices", "moves"),
    [
        ([[(A, ENDING), (B, READY)]], True),
        ([[(A, ENDING)], [(B, None)]], True),
        ([[(A, ENDING), (A, {"ready": False}), (B, ENDING)], [(B, READY)]], True),
        ([[(A, {**ENDING, "ready": True}), (B, READY)]], True),
        ([[(A, ENDING)]], False),
        ([[(A, ENDING), (B, ENDING)]], False),
        ([[(A, ENDING), (B, SERVING)]], False),
        ([[(A, ENDING), (B, PUBLISHED)]], False),
        ([[(A, SERVING), (B, READY)]], False),
        ([[(A, ENDING), (A, READY), (B, READY)]], False),
        ([[(A, ENDING), (B, READY)], [(A, READY)]], False),
    ],
)
@pytest.mark.rule("B-85")
def test_traffic_moves_only_from_terminating_to_ready_endpoints(slices: Any, moves: bool) -> None:
    ends = endpoints(*slices)
    assert routes(ends=ends) == (set() if moves else {"router/4"})
    view = knowing(make_view(ad()), Rules.DRAINING)
    assert leader(view, LOCAL, ends) == (B if moves else A)


def test_the_policy_cluster_is_not_affected() -> None:
    service = make_service(status=A_WINS)
    assert routes(service=service)
    assert leader(knowing(make_view(ad()), Rules.DRAINING), service, ROLLOUT) == A


def test_the_route_stays_unless_the_other_node_is_known_to_announce() -> None:
    assert routes(up=())
    assert routes(up=None)
    assert routes(members=[A])
    for state in ("out", "excluded", "resting"):
        assert routes(nodes=[make_node(A), make_node(B, **{state: True})])
    assert routes(PEER, bgp_ad(nodeSelectors=[match(node=A)]))
    assert routes(peer_object(address="", interface="eth1"), bgp_ad())


def test_each_router_and_address_family_is_decided_separately() -> None:
    assert routes(PEER, peer_object("second", "10.99.0.2"), bgp_ad()) == {"second/4"}
    both = make_service(status=f"{A_WINS},2001:db8::7", local=True)
    assert routes(peer_object(dualStackAddressFamily=True), bgp_ad(), service=both) == {"router/6"}


@pytest.mark.parametrize(("theirs", "left"), [("10.99.0.1", set()), ("10.99.0.2", {"a/4"})])
def test_nodes_may_name_one_router_in_separate_objects(theirs: str, left: set[str]) -> None:
    objects = [
        peer_object("a", nodeSelectors=[match(node=A)]),
        peer_object("b", theirs, nodeSelectors=[match(node=B)]),
        bgp_ad("a", nodeSelectors=[match(node=A)]),
        bgp_ad("b", nodeSelectors=[match(node=B)]),
    ]
    assert routes(*objects, up=["b"]) == left


def test_maintenance_waits_for_a_node_with_a_session_and_a_lasting_endpoint() -> None:
    nodes = [make_node(A, resting=True), make_node(B)]
    both = endpoints([(A, READY), (B, READY)])
    assert not routes(nodes=nodes, ends=both)
    assert routes(nodes=nodes, ends=both, up=())
    assert routes(nodes=nodes, ends=endpoints([(A, READY), (B, ENDING)]))


def test_layer_2_keeps_the_owner_beside_speakers_without_the_rule() -> None:
    assert leader(make_view(ad()), LOCAL, ROLLOUT) == A


def test_layer_2_keeps_the_owner_if_the_other_node_lacks_the_interface() -> None:
    view = make_view(ad(interfaces=["eth1"]), lost={B: frozenset({"eth1"})})
    assert leader(knowing(view, Rules.DRAINING), LOCAL, ROLLOUT) == A


def test_the_old_owner_stays_a_candidate_for_the_handover() -> None:
    view = knowing(make_view(ad()), Rules.DRAINING)
    assert decide(LOCAL, ROLLOUT, view, node=A).verdict.order == (B, A)
