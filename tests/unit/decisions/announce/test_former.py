"""Deleted pools, advertisements and peers count for a moment, as they may be created again."""

from dataclasses import replace

import pytest
from tests.support.announcing import B_WINS, A, B, ad, ends, make_view, match
from tests.support.builders import make_service
from tests.support.routing import bfd_object, parse_routing, peer_object

from ferrolb.decisions.announce import HOLD_S, HeldPeers, ReplacedConfig, decide, remember
from ferrolb.decisions.config import (
    AcceptedAdvertisements,
    AdvertisementObjects,
    parse_advertisements,
)
from ferrolb.decisions.election import METALLB_RULES, Rules

SERVICE = make_service(status=B_WINS)
ON_A, ON_B = ad("a", on=A), ad("b", on=B, interfaces=["eth1"])
EMPTY = make_view()


def config_of(ads):
    pools = [{"metadata": {"name": "pool"}}]
    objects = AdvertisementObjects(l2_advertisements=ads, pools=pools, nodes=EMPTY.nodes)
    return parse_advertisements(objects, accepted=AcceptedAdvertisements())


def former(*ads, until=100, lasted_s=60):
    return ReplacedConfig(
        index=EMPTY.index, advertisements=config_of(ads), lasted_s=lasted_s, replaced_at=until
    )


def view_after(*formers, ads=(), **more):
    known = tuple(each.with_deletions(config_of(ads)) for each in formers)
    return replace(make_view(*ads, **more), former=known)


def announcers(view, *, now=100, service=SERVICE):
    """Return the announcing node from each time on at which a speaker decides."""
    found = {}
    while now is not None:
        assert now not in found
        decision = decide(service, ends(A), view, node=A, now=now)
        found[now], now = decision.verdict.leader, decision.recheck_at
    return found


@pytest.mark.parametrize(("left", "heir"), [([], None), ([ON_A], A)])
def test_a_deleted_advertisement_counts_for_2500_ms(left, heir):
    view = view_after(former(ON_B, *left), ads=left)
    assert announcers(view) == {100: B, 102.5: heir}
    decision = decide(SERVICE, ends(A), view, node=B, now=100)
    assert (decision.pool, decision.interfaces.names) == ("pool", {"eth1"})
    assert decide(SERVICE, ends(), view, node=B, now=100).verdict.leader is None


@pytest.mark.parametrize(("left", "hold_s"), [([ON_B], HOLD_S), ([], 2.5)])
def test_a_deleted_pool_counts_longer_while_its_advertisement_exists(left, hold_s):
    assert announcers(view_after(former(ON_B), ads=left, pools=())) == {100: B, 100 + hold_s: None}


@pytest.mark.parametrize(("left", "heir"), [([], None), ([ad("stays", on=A)], A)])
def test_deletions_within_a_second_end_together(left, heir):
    def with_second_deletion(at):
        formers = former(ON_A, ON_B, *left), former(ON_A, *left, until=at)
        return announcers(view_after(*formers, ads=left), now=at)

    assert with_second_deletion(100.5) == {100.5: B, 103: heir}
    assert with_second_deletion(102) == {102: B, 103.5: A, 104.5: heir}


@pytest.mark.parametrize(("left", "heir"), [([], None), ([ON_A], A)])
def test_an_expired_configuration_does_not_hide_a_later_one(left, heir):
    view = view_after(former(ON_A, until=0), former(ON_B), ads=left)
    assert announcers(view) == {100: B, 102.5: heir}


def test_a_remaining_advertisement_applies_at_once_unless_all_speakers_would_wait():
    before = former(ON_A, ON_B)
    view = view_after(before, ads=[ON_A])
    assert announcers(replace(view, rules=METALLB_RULES)) == {100: A}
    assert announcers(replace(view, members=None)) == {100: A}
    assert announcers(view_after(before.kept_private(), ads=[ON_A])) == {100: A}
    assert announcers(replace(view, former=(view.former[0].kept_private(),))) == {100: A}
    assert announcers(replace(view, rules=Rules.SELECTORS)) == {100: B, 102.5: A}


@pytest.mark.parametrize(("sharing", "first"), [(None, B), ("key", A)])
def test_deleted_service_selectors_do_not_count_for_a_shared_address(sharing, first):
    view = view_after(former(ad("b", serviceSelectors=[match(a="b")])), ads=[ON_A])
    service = make_service(status=B_WINS, sharing=sharing, labels={"a": "b"})
    assert announcers(view, service=service)[100] == first


def test_equal_and_expired_configurations_are_forgotten_and_of_17_the_briefest():
    known = [former(ad(f"ad{number}"), lasted_s=abs(number - 5)) for number in range(16)]
    new, again, late = former(ON_A), former(ad("ad0")), former(ON_A, until=known[0].ends_at)
    assert remember(known, new) == (*known[:5], *known[6:], new)
    assert remember(known, again) == (*known[1:], again)
    assert remember(known, late) == (late,)


def test_a_deleted_peer_keeps_its_session_and_bfd_profile_for_two_seconds():
    held, other = HeldPeers(), peer_object("other", "10.99.0.2")
    before, after = (
        parse_routing(other, peer_object(bfdProfile="fast"), bfd_object()),
        parse_routing(other),
    )
    held.complete(before, ["other", "router"], now=0)
    for now, expected, deadline in (100, before, 102), (101.9, before, 102), (102, after, None):
        config = held.complete(after, ["other"], now=now)
        assert (config.peers, config.bfd_profiles) == (expected.peers, expected.bfd_profiles)
        assert held.next_deadline() == deadline


@pytest.mark.parametrize(
    ("peers", "existing"),
    [
        pytest.param([peer_object("new")], ["new"], id="renamed"),
        pytest.param([], ["router"], id="for other nodes"),
        pytest.param([], [], id="the last"),
    ],
)
def test_which_peer_ends_at_once(peers, existing):
    held, after = HeldPeers(), parse_routing(*peers)
    held.complete(parse_routing(peer_object()), ["router"], now=0)
    assert held.complete(after, existing, now=100).peers == after.peers
