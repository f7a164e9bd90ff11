"""Speakers report on their nodes in the gossip, and all elect by what they read there."""

from dataclasses import replace
from ipaddress import ip_address, ip_network

import pytest
from tests.support.announcing import A, B, C, ad, ends, gossiping, make_node, make_view
from tests.support.builders import make_service
from tests.support.frames import interface_of

from ferrolb.decisions.announce import Awaited, Pods, Proxy, Reporter, decide
from ferrolb.decisions.election import (
    MARK,
    Report,
    elect,
    read_report,
    with_report,
)
from ferrolb.decisions.election.metadata import shortened
from ferrolb.model import FailedInterface
from ferrolb.protocols.arp_ndp import Reach

# Not imported, so that a change of the code fails a test.
PROXY_WAIT_S = 60.0
MAX_BYTES = 512

IP = "10.20.30.1"
FIRST, SECOND, THIRD = elect(ip_address(IP), (A, B, C), scores={})
METALLB = b""
THERE = frozenset({"there"})
CARD = FailedInterface(name="eth1", segments=THERE, networks=(ip_network("10.20.30.0/28"),))
WELL, STARTING, CUT_OFF = Report(), Report(is_starting=True), Report(failed=(CARD,))
ATTACHED = Report(segments=THERE)
POOLS = make_view().index


def elected(*reports, advertisement=None, resting=(), service=None, endpoints=None):
    """Return the place in the order of the elected node; the reports are in that order too."""
    order = (FIRST, SECOND, THIRD)
    marks = {
        node: one if isinstance(one, bytes) else with_report(MARK, one)
        for node, one in zip(order, reports, strict=True)
    }
    view = make_view(
        advertisement or ad(),
        nodes=[make_node(node, resting=node in resting) for node in order],
        foreign=[node for node, mark in marks.items() if mark == METALLB],
    )
    view = gossiping(view, marks)
    service, endpoints = service or make_service(status=IP), endpoints or ends(anywhere=True)
    return order.index(decide(service, endpoints, view, node=A).verdict.leader) + 1


@pytest.mark.parametrize(
    ("reports", "place"),
    [
        ((CUT_OFF, WELL, WELL), 2),
        ((CUT_OFF, WELL, ATTACHED), 3),
        ((CUT_OFF, CUT_OFF, WELL), 3),
        ((CUT_OFF, CUT_OFF, CUT_OFF), 1),
        ((WELL, CUT_OFF, ATTACHED), 1),
        ((CUT_OFF, METALLB, WELL), 3),
        ((STARTING, WELL, WELL), 2),
        ((STARTING, STARTING, STARTING), 1),
        ((STARTING, CUT_OFF, CUT_OFF), 1),
        ((STARTING, WELL, METALLB), 1),
    ],
)
def test_the_first_node_that_can_serve_is_elected_if_all_know_the_rule(reports, place):
    assert elected(*reports) == place


@pytest.mark.parametrize(
    ("sharing", "served", "place"),
    [("key", "2001:db8::/64", 1), ("key", "10.20.30.0/28", 2), (None, "2001:db8::/64", 2)],
)
def test_services_that_share_an_address_avoid_only_its_failed_interface(sharing, served, place):
    """A sharer without the second address would not move, and two nodes would answer."""
    reports = Report(failed=(replace(CARD, networks=(ip_network(served),)),)), WELL, WELL
    service = make_service(status=f"{IP},2001:db8::1", sharing=sharing)
    assert elected(*reports, service=service) == place


def test_a_failed_card_counts_only_for_its_addresses_and_where_it_may_be_used():
    elsewhere = replace(CARD, networks=(ip_network("10.20.30.16/28"),))
    assert elected(Report(failed=(elsewhere,)), WELL, WELL) == 1
    assert elected(CUT_OFF, WELL, WELL, advertisement=ad(interfaces=["eth0"])) == 1
    assert elected(CUT_OFF, WELL, WELL, advertisement=ad(interfaces=["eth0", "eth1"])) == 2


def test_a_node_in_maintenance_is_better_than_one_that_cannot_serve():
    assert elected(STARTING, WELL, STARTING, resting=[SECOND]) == 2
    assert elected(CUT_OFF, WELL, ATTACHED, resting=[THIRD]) == 3


def test_maintenance_moves_an_address_whose_interface_has_failed_on_all_nodes():
    assert elected(CUT_OFF, CUT_OFF, CUT_OFF, resting=[FIRST]) == 2


def test_a_starting_node_announces_at_once_what_no_other_may():
    local = make_service(status=IP, local=True)
    assert elected(STARTING, WELL, WELL, service=local, endpoints=ends(FIRST)) == 1


def test_a_report_survives_the_gossip_and_loses_its_least_important_words_first():
    card = replace(CARD, networks=(*CARD.networks, ip_network("fd00::/64")))
    report = Report(has_proxy=True, failed=(card,), segments=THERE, remembered={("n", card)})
    assert read_report(with_report(MARK, report)) == report
    mark = shortened(with_report(MARK, report, sessions=[f"{n:08x}" for n in range(100)]))
    assert len(mark) <= MAX_BYTES
    assert read_report(mark).failed == (card,)


@pytest.mark.parametrize("word", [b"!", b"!eth1", b"!a:b:", b"!a:b:1.2.3.4/8", b"?x", b"!\xff:"])
def test_a_malformed_word_is_ignored(word):
    assert read_report(with_report(MARK, CUT_OFF) + b" " + word) == CUT_OFF


def started(*, others=WELL, is_node_ready=True, proxy=Proxy.ABSENT, reach=None):
    reporter = Reporter(A, reach or Reach())
    reporter.on_members({B: others})
    reporter.on_health(is_node_ready=is_node_ready, proxy=proxy, now=0.0)
    return reporter


@pytest.mark.parametrize(
    ("situation", "awaited"),
    [
        ({}, None),
        ({"is_node_ready": False, "proxy": Proxy.HEALTHY}, Awaited.NODE),
        ({"proxy": Proxy.UNHEALTHY}, Awaited.PROXY),
        ({"others": Report(has_proxy=True)}, Awaited.PROXY),
        ({"others": Report(has_proxy=True), "proxy": Proxy.HEALTHY}, None),
    ],
)
def test_a_speaker_waits_for_its_node_and_for_a_proxy_that_it_has_or_others_have(
    situation, awaited
):
    reporter = started(**situation)
    assert reporter.awaited == awaited
    assert reporter.report(POOLS).is_starting == (awaited is not None)


def test_it_waits_a_minute_for_the_proxy_once_the_node_is_ready_and_then_warns():
    reporter = started(others=Report(has_proxy=True), is_node_ready=False)

    def look(now, proxy=Proxy.ABSENT):
        reporter.on_health(is_node_ready=True, proxy=proxy, now=now)
        return reporter.awaited, bool(reporter.given_up)

    assert look(500) == look(499 + PROXY_WAIT_S) == (Awaited.PROXY, False)
    assert look(500 + PROXY_WAIT_S) == look(900) == (None, True)
    assert look(901, Proxy.HEALTHY) == look(902, Proxy.UNHEALTHY) == (None, False)


@pytest.mark.parametrize("is_down", [True, False])
def test_a_restarted_speaker_learns_from_another_what_its_card_had_served(is_down):
    other = Reporter(B, Reach())
    for members in ({A: CUT_OFF}, {}, {A: STARTING}):
        other.on_members(members)
    reach = Reach()
    working = [interface_of(1, card) for card in ((1,) if is_down else (1, 2))]
    reach.follow(working, down={"eth1": frozenset()} if is_down else {}, existing={"eth0", "eth1"})
    report = started(others=other.report(POOLS), reach=reach).report(POOLS)
    assert report.failed == ((CARD,) if is_down else ())
    other.on_members({A: report})
    assert not other.report(POOLS).remembered


def as_heard(reporter):
    return read_report(with_report(MARK, reporter.report(POOLS)))


@pytest.mark.parametrize("there", Pods)
@pytest.mark.parametrize("here", Pods)
def test_it_waits_a_minute_for_pods_only_if_working_nodes_have_routes_to_them(here, there):
    def look(reporter, pods, now):
        reporter.on_health(is_node_ready=True, proxy=Proxy.ABSENT, pods=pods, now=now)
        return reporter.awaited, reporter.given_up

    other = Reporter(B, Reach())
    assert look(other, there, 0) == (None, set())
    reporter = started(others=as_heard(other), is_node_ready=False)
    if (here, there) == (Pods.UNREACHED, Pods.ROUTED):
        assert look(reporter, here, 0) == (Awaited.PODS, set())
        assert look(reporter, here, PROXY_WAIT_S) == (None, {Awaited.PODS})
        look(reporter, Pods.ROUTED, 100)
    assert look(reporter, here, 101) == (None, set())


def test_a_node_that_does_without_the_others_proxy_waits_only_at_its_first_start():
    other = Reporter(B, Reach())
    other.on_health(is_node_ready=True, proxy=Proxy.HEALTHY, now=0)
    reporter = started(others=as_heard(other))
    reporter.on_health(is_node_ready=True, proxy=Proxy.ABSENT, now=PROXY_WAIT_S)
    for _ in range(2):
        for members in ({A: as_heard(reporter)}, {}, {A: STARTING}):
            other.on_members(members)
        reporter = started(others=as_heard(other))
        assert reporter.awaited is None
    assert started(others=as_heard(other), proxy=Proxy.UNHEALTHY).awaited is Awaited.PROXY
