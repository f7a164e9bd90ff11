"""Which nodes a speaker reports as unreached, before, while and after it is cut off."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from ferrolb.speaker.facts.absences import RECONNECTED_S, Absences, Contacts

WALL = datetime(2026, 1, 1, tzinfo=UTC)
BOTH = {"n2", "n3"}
NONE = frozenset()
WELL = Contacts(
    members=BOTH,
    missing=NONE,
    former=NONE,
    dead=NONE,
    silent=NONE,
    closed=NONE,
    has_api=True,
    has_all_links=True,
)
ALONE = replace(WELL, members=NONE, missing=BOTH, former=BOTH, dead=BOTH, closed=BOTH)


def report(absences, now, contacts):
    """Return by unreached node whether it is called dead."""
    absences.observe(contacts, now=now, wall=WALL)
    return {each.node: each.is_node_silent for each in absences.unreached}


def test_a_silent_node_is_reported_at_once_and_until_it_is_back():
    absences = Absences()
    assert report(absences, 0, replace(WELL, silent={"n2"})) == {"n2": True}
    assert "n2" in report(absences, 2, replace(WELL, members={"n3"}, missing={"n2"}))
    assert report(absences, 4, WELL) == {}


def test_a_node_that_reaches_no_other_gives_them_time_to_contradict():
    absences = Absences()
    assert report(absences, 0, replace(WELL, silent=BOTH)) == {"n2": False, "n3": False}
    assert report(absences, 4, ALONE) == {"n2": True, "n3": True}


@pytest.mark.parametrize(
    ("contacts", "was_isolated"),
    [
        (ALONE, True),
        (replace(WELL, was_paused=True), True),
        (replace(WELL, members={*BOTH, "n4"}, silent=BOTH, has_api=False), True),
        (replace(WELL, members={*BOTH, "n4"}, silent=BOTH), False),
        (replace(WELL, silent={"n2"}, has_api=False), False),
    ],
)
def test_a_node_admits_for_a_while_that_it_has_reached_nothing(contacts, was_isolated):
    absences = Absences()
    report(absences, 0, contacts)
    report(absences, 2, WELL)
    assert absences.was_isolated is was_isolated
    report(absences, RECONNECTED_S, WELL)
    assert not absences.was_isolated


@pytest.mark.parametrize(
    ("hears_others", "alone_s", "is_kept"), [(True, 2, True), (False, 2, False), (True, 20, False)]
)
def test_a_death_that_was_seen_beside_a_living_node_outlasts_a_short_isolation(
    hears_others, alone_s, is_kept
):
    absences, dead = Absences(), {"n3"}
    one_dead = replace(WELL, members={"n2"}, missing=dead, former=dead, dead=dead, closed=dead)
    for now in (0, 10):
        report(absences, now, replace(one_dead, hears_others=hears_others))
    report(absences, 10 + alone_s, ALONE)
    assert report(absences, 12 + alone_s, one_dead) == ({"n3": True} if is_kept else {})


def test_what_a_node_has_seen_while_cut_off_is_forgotten():
    absences = Absences()
    for now in (0, 20):
        report(absences, now, ALONE)
    half_back = replace(ALONE, members={"n2"}, missing={"n3"}, dead={"n3"})
    assert (report(absences, 22, half_back), absences.trusts_probes) == ({}, False)
    assert (report(absences, 20 + RECONNECTED_S, half_back), absences.trusts_probes) == (
        {"n3": True},
        True,
    )


def test_a_dead_node_stays_reported_when_another_dead_one_starts_again():
    absences = Absences()
    for now in (0, 20):
        report(absences, now, ALONE)
    one_booted = replace(ALONE, members={"n2"}, missing={"n3"}, dead={"n3"}, last_start_at=21)
    assert report(absences, 22, one_booted) == {"n3": True}


def test_a_repaired_link_ends_the_report_before_the_others_are_heard():
    absences = Absences()
    for now in (0, 20):
        report(absences, now, replace(ALONE, has_all_links=False))
    assert report(absences, 22, ALONE) == {}
    assert report(absences, 26, ALONE) == {"n2": True, "n3": True}


def test_nothing_waits_for_the_api_server_to_return():
    absences = Absences()
    for now in (0, 20):
        assert report(absences, now, replace(ALONE, has_api=False)) == {}
    assert report(absences, 22, ALONE) == {}


def test_the_only_other_node_stays_reported_during_a_long_reboot():
    absences = Absences()
    left = replace(WELL, members=NONE, missing={"n2"}, former={"n2"}, closed={"n2"})
    assert report(absences, 0, replace(left, silent={"n2"})) == {"n2": True}
    assert report(absences, 12, left) == {"n2": True}


N2_DEAD = replace(WELL, members={"n3"}, missing={"n2"}, former={"n2"}, dead={"n2"}, closed={"n2"})


@pytest.mark.parametrize("members", [{"n3"}, NONE], ids=["three nodes", "two nodes"])
@pytest.mark.parametrize(("closed", "reported"), [({"n2"}, {"n2": True}), (NONE, {})])
def test_a_node_that_is_still_dead_is_reported_when_the_api_server_returns(
    members, closed, reported
):
    absences = Absences()
    seen = replace(N2_DEAD, members=members)
    for now in (0, 20):
        assert report(absences, now, replace(seen, has_api=False)) == {}
    assert report(absences, 22, replace(seen, closed=closed)) == reported


@pytest.mark.parametrize(("later", "reported"), [(WELL, {}), (N2_DEAD, {"n2": True})])
def test_a_speaker_that_wakes_from_a_pause_looks_again(later, reported):
    absences = Absences()
    report(absences, 0, N2_DEAD)
    assert report(absences, 4, N2_DEAD) == {"n2": True}
    assert report(absences, 16, replace(N2_DEAD, was_paused=True)) == {}
    assert report(absences, 20, later) == reported
