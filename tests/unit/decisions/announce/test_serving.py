"""Faults and rollouts decide which nodes have a route, and which may keep a layer-2 address."""

from dataclasses import replace
from ipaddress import ip_address
from itertools import product

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.announcing import A, B, ad, ends, gossiping, knowing, make_node, make_view
from tests.support.builders import make_service
from tests.support.routing import bgp_ad, parse_routing, peer_object

from ferrolb.decisions.announce import Advertise, RouterLinks, decide_routes, judge, session_id
from ferrolb.decisions.election import (
    MARK,
    PROTOCOL,
    Findings,
    Report,
    Rules,
    read_report,
    with_report,
)
from ferrolb.decisions.forwarding import Rollout, arrivals
from ferrolb.model import AddressRanges, Fault, FaultCause, FaultStage

IP = ip_address("10.20.30.7")
LOCAL = make_service(status=str(IP), local=True)
BGP = parse_routing(peer_object(), bgp_ad())
UP = frozenset({session_id("router", 4)})
STATES = ("healthy", "arriving", "terminating", "maintenance", "starting", *FaultStage)


def situation(a, b, *, is_metallb=False, **of_b):
    """Return the endpoints and the view if nodes A and B are in these states."""
    states, metadata = {A: a, B: b}, {}
    for node, state in states.items():
        fault = Fault(state, FaultCause.PODS, "eth0", AddressRanges.of({IP}, among=[IP]))
        findings = Findings(frozenset([fault] if isinstance(state, FaultStage) else ()))
        report = Report(
            protocol=PROTOCOL,
            is_starting=state == "starting",
            keeps_connections=node == A,
            findings=findings,
        )
        metadata[node] = with_report(MARK, replace(report, **of_b) if node == B else report)
    if is_metallb:
        metadata[B] = b""
    arriving, ending = (frozenset(n for n in states if states[n] == s) for s in STATES[1:3])
    endpoints = replace(
        ends(A, B), arriving=arriving, terminating=ending, unready=ending, is_draining=bool(ending)
    )
    view = make_view(ad(), nodes=[make_node(n, resting=states[n] == "maintenance") for n in states])
    return endpoints, knowing(gossiping(view, metadata), Rules.DRAINING)


def routing(a, b, *, session_of_b=UP, **of_b):
    inputs, sessions = (LOCAL, *situation(a, b, **of_b), BGP), {A: UP, B: session_of_b}
    decisions = {
        node: decide_routes(*inputs, node=node, links=RouterLinks(sessions)) for node in (A, B)
    }
    return {node for node, decision in decisions.items() if isinstance(decision, Advertise)}


@pytest.mark.parametrize(("a", "b"), [*product(STATES, repeat=2)])
def test_the_last_route_never_goes(a, b):
    assert routing(a, b)
    assert A in routing(a, b, session_of_b=frozenset())


@pytest.mark.parametrize(
    ("a", "b"),
    [
        ("arriving", "healthy"),
        ("arriving", "terminating"),
        (FaultStage.AVOIDED, "healthy"),
        (FaultStage.AVOIDED, "maintenance"),
        (FaultStage.AVOIDED, "terminating"),
        (FaultStage.RECOVERING, "healthy"),
        ("maintenance", FaultStage.RECOVERING),
    ],
)
def test_the_route_is_left_to_the_node_that_serves_better(a, b):
    assert routing(a, b) == {B}


@pytest.mark.parametrize(("keeps_connections", "nodes"), [(False, {A, B}), (True, {B})])
def test_a_draining_node_keeps_its_route_if_a_move_would_break_connections(
    keeps_connections, nodes
):
    assert routing("terminating", "healthy", keeps_connections=keeps_connections) == nodes


@pytest.mark.parametrize("state", ["arriving", FaultStage.AVOIDED])
def test_no_route_waits_beside_metallb(state):
    assert routing(state, "healthy", is_metallb=True) == {A, B}


@pytest.mark.parametrize(
    ("of_b", "has_tcp", "may_keep"),
    [
        ({}, True, True),
        ({}, False, False),
        ({"keeps_connections": True}, True, False),
        ({"is_metallb": True}, True, False),
    ],
)
def test_a_draining_node_keeps_the_address_if_a_move_would_break_connections(
    of_b, has_tcp, may_keep
):
    endpoints, view = situation("terminating", "healthy", **of_b)
    ranking = judge(LOCAL, replace(endpoints, is_draining=has_tcp), view, now=0).verdict
    assert (ranking.leader, A not in ranking.unfit) == (B, may_keep)


@pytest.mark.parametrize("keeps_connections", [True, False])
def test_a_cordon_moves_a_local_address_only_if_connections_are_kept(keeps_connections):
    endpoints, view = situation("healthy", "healthy", keeps_connections=keeps_connections)
    nodes = {**view.nodes, A: replace(view.nodes[A], is_cordoned=True)}
    view = knowing(replace(view, nodes=nodes), Rules.CORDONS)
    ranking = judge(LOCAL, endpoints, view, now=0, owner=A).verdict
    assert (A in ranking.unfit) == keeps_connections


@pytest.mark.parametrize(
    ("node", "other", "healthy_at", "until"),
    [
        (A, "terminating", 0.2, 0.2),
        (B, "terminating", 0.2, 0.5),
        (A, "healthy", 0.2, 1),
        (A, "healthy", 9, 5),
    ],
)
def test_a_new_pod_is_awaited_until_its_proxy_is_healthy(node, other, healthy_at, until):
    (endpoints, _), rollout = situation("healthy", other), Rollout(node)
    rollout.on_endpoints([A], now=0)
    rollout.on_healthy(A, now=healthy_at)
    rollout.end_waits(endpoints, now=until - 0.01)
    assert A in rollout.arriving
    rollout.end_waits(endpoints, now=until + 0.01)
    assert A not in rollout.arriving


def test_a_published_pod_that_becomes_ready_is_not_awaited():
    unready = replace(ends(A, B), unready=frozenset({A}))
    assert not arrivals(unready, ends(A, B))
    assert arrivals(replace(unready, terminating=frozenset({A})), ends(A, B)) == {A}
    assert arrivals(ends(B), ends(A, B)) == {A}


def test_maintenance_sends_no_address_to_a_draining_pod():
    assert A not in judge(LOCAL, *situation("maintenance", "terminating"), now=0).verdict.unfit


@given(st.dictionaries(st.ip_addresses(), st.booleans()))
def test_the_gossip_carries_exactly_the_addresses_of_a_fault(is_chosen):
    ranges = AddressRanges.of({ip for ip in is_chosen if is_chosen[ip]}, among=is_chosen)
    findings = Findings(frozenset({Fault(FaultStage.AVOIDED, FaultCause.PODS, "eth0", ranges)}))
    [fault] = read_report(with_report(MARK, Report(findings=findings))).findings.faults
    assert {ip: ip in fault.addresses for ip in is_chosen} == is_chosen


@pytest.mark.parametrize(
    "word", [b"*", b"*later:pods:e:1.2:", b"*avoided:pods:e:-1:", b"%a:z:", b"&::1", b"$x,y", b"^"]
)
def test_a_malformed_finding_is_skipped(word):
    assert read_report(with_report(MARK, Report()) + b" " + word).findings == Findings()
