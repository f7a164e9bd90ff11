"""A node in maintenance: which node announces in its place, as each kind of speaker sees it."""

from dataclasses import replace
from itertools import product

import pytest
from tests.support.announcing import (
    A,
    B,
    C,
    ad,
    answers,
    ends,
    leader,
    make_node,
    make_view,
    match,
    prefer,
)
from tests.support.builders import make_service
from tests.support.routing import bgp_ad, parse_routing, peer_object

from ferrolb.decisions.announce import Advertise, View, Withhold, decide_routes
from ferrolb.model import Fitness, Node, Service, is_maintenance

SERVICES = tuple(make_service(status=f"10.20.30.{n}") for n in range(1, 40))


def nodes(*resting: str) -> list[Node]:
    return [make_node(name, resting=name in resting) for name in (A, B, C)]


def owners(view: View) -> list[str | None]:
    return [leader(view, service) for service in SERVICES]


@pytest.mark.parametrize(
    ("text", "means"),
    [
        *((word, True) for word in ("true", "True", "TRUE", "yes", "on", "1", " true ")),
        *((word, False) for word in (None, "false", "No", "off", "0")),
        *((word, None) for word in ("", "maybe", "truee", "2")),
    ],
)
def test_the_usual_spellings_are_understood(text: str | None, means: bool | None) -> None:
    assert is_maintenance(text) is means


@pytest.mark.rule("C-38")
def test_only_the_addresses_of_the_node_in_maintenance_move_and_they_come_back() -> None:
    before = owners(make_view(ad(), nodes=nodes()))
    during = owners(make_view(ad(), nodes=nodes(A)))
    assert set(before) == {A, B, C}
    assert set(during) == {B, C}
    assert all(old in {new, A} for old, new in zip(before, during, strict=True))


@pytest.mark.rule("C-38")
def test_what_no_other_node_may_announce_stays() -> None:
    local = make_service(status="10.20.30.1", local=True)
    assert leader(make_view(ad(), nodes=nodes(A)), local, ends(A)) == A
    assert leader(make_view(ad(on=A), nodes=nodes(A))) == A
    assert leader(make_view(ad(), nodes=nodes(A), members=[A])) == A


def test_a_preferred_node_in_maintenance_is_passed_over() -> None:
    preferring = ad(preferredNodeSelectors=prefer((100, match(node=A)), (50, match(node=B))))
    assert set(owners(make_view(preferring, nodes=nodes(A)))) == {B}


def test_where_every_node_is_in_maintenance_all_announce_as_usual() -> None:
    assert owners(make_view(ad(), nodes=nodes(A, B, C))) == owners(make_view(ad(), nodes=nodes()))


@pytest.mark.rule("C-38", "L1", "L2")
@pytest.mark.parametrize(("resting", "foreign"), list(product((A, B, C), repeat=2)))
def test_beside_speakers_that_know_no_maintenance_one_node_announces(
    resting: str, foreign: str
) -> None:
    """MetalLB's speaker decides as if nobody were in maintenance."""
    ours = make_view(ad(), nodes=nodes(resting), foreign=[foreign])
    theirs = make_view(ad(), nodes=nodes())
    for service in SERVICES:
        told = answers(ours, service)
        told[foreign] = answers(theirs, service)[foreign]
        announcing = [node for node, answer in told.items() if answer == "announces"]
        assert len(announcing) == 1
        assert announcing != [resting] or resting == foreign


@pytest.mark.rule("W-2")
def test_where_the_named_interfaces_are_gone_another_node_announces() -> None:
    wired = ad(interfaces=["eth1", "eth2"])
    before, gone = owners(make_view(wired, nodes=nodes())), frozenset({"eth1", "eth2", "eth3"})
    assert owners(make_view(wired, nodes=nodes(), lost={A: frozenset({"eth1"})})) == before
    assert owners(make_view(ad(), nodes=nodes(), lost={A: gone})) == before
    assert set(owners(make_view(wired, nodes=nodes(), lost={A: gone}))) == {B, C}
    assert set(owners(make_view(wired, nodes=nodes(B), lost={A: gone, C: gone}))) == {B}
    assert owners(make_view(wired, nodes=nodes(), lost=dict.fromkeys((A, B, C), gone))) == before


def route_of(view: View, *objects: object, service: Service = SERVICES[0]) -> str:
    bgp = parse_routing(*objects, labels={"node": A})
    found = decide_routes(service, ends(A, B), view, bgp, node=A)
    assert isinstance(found, Advertise | Withhold)
    return "told" if isinstance(found, Advertise) else found.reason.value


@pytest.mark.rule("C-38")
def test_routers_are_told_no_more_if_another_node_tells_them() -> None:
    resting = make_view(nodes=nodes(A))
    assert route_of(resting, peer_object(), bgp_ad()) == "nodeInMaintenance"
    assert route_of(make_view(nodes=nodes()), peer_object(), bgp_ad()) == "told"
    assert route_of(make_view(nodes=nodes(A, B, C)), peer_object(), bgp_ad()) == "told"


@pytest.mark.rule("C-38")
def test_routers_that_no_other_node_tells_still_are() -> None:
    resting, own = make_view(nodes=nodes(A)), [match(node=A)]
    assert route_of(resting, peer_object(nodeSelectors=own), bgp_ad()) == "told"
    assert route_of(resting, peer_object(), bgp_ad(nodeSelectors=own)) == "told"
    assert route_of(make_view(nodes=nodes(A), members=[A]), peer_object(), bgp_ad()) == "told"
    local = make_service(status="10.20.30.1", local=True)
    assert route_of(make_view(nodes=nodes(A, B)), peer_object(), bgp_ad(), service=local) == "told"


@pytest.mark.parametrize(
    ("starting", "resting", "expected"),
    [
        ({A}, (), "nodeStarting"),
        ({A}, (B, C), "nodeStarting"),
        ({A, B, C}, (), "told"),
        ({B, C}, (A,), "told"),
    ],
)
def test_a_starting_node_is_the_last_to_draw_traffic(starting, resting, expected) -> None:
    view = replace(make_view(nodes=nodes(*resting)), fitness=Fitness(starting=frozenset(starting)))
    assert route_of(view, peer_object(), bgp_ad()) == expected
