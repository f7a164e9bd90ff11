"""The facts that speakers publish: their form, their size, and what they show together."""

from datetime import UTC, datetime, timedelta
from ipaddress import ip_address

import pytest

from ferrolb.decisions.config import (
    ConfigurationResult,
    GossipFacts,
    NodeFacts,
    QuestionFacts,
    SessionFacts,
    UnreachedFacts,
    configuration_status,
    facts_condition,
    gossip_gaps,
    read_facts,
    speaker_condition,
)

NOON = datetime(2026, 1, 1, 12, tzinfo=UTC)
MINIMAL = (
    '"node":"n1","version":"1","started":"2026-01-01T12:00:00Z","written":"2026-01-01T12:00:00Z"'
)


def facts(**fields):
    return NodeFacts(**{"node": "n1", "version": "1", "started": NOON, "written": NOON, **fields})


def read(message):
    condition = {"type": "ferrolb.io/nodeFacts", "message": message}
    return read_facts({"status": {"conditions": [condition]}})


def missing(node, *, was_member=True):
    return facts(unreached=(UnreachedFacts(node=node, was_member=was_member),))


def test_fields_of_a_later_release_are_ignored():
    assert read(f'{{{MINIMAL},"lacksStrictArp":true,"new":[1]}}') == facts(lacks_strict_arp=True)


@pytest.mark.parametrize(
    "message", ["", "[]", "{}", "\ud800", 7, f"{{{MINIMAL.replace('Z', '')}}}"], ids=ascii
)
def test_malformed_facts_count_as_none(message):
    assert read(message) is None


def test_facts_do_not_change_the_result():
    status = configuration_status([speaker_condition([]), facts_condition(facts(has_ipvs=True))])
    assert (status.result, status.error_summary) == (ConfigurationResult.VALID, "")


def test_long_lists_are_cut_to_what_the_schema_admits():
    session = SessionFacts(
        peer="p" * 253, address="::1", my_asn=1, is_up=False, since=NOON, message="\x01" * 300
    )
    message = facts_condition(facts(sessions=(session,) * 1000)).message
    assert len(message) <= 32_768
    assert (read(message).sessions[0], read(message).truncated) == (session, ("sessions",))


def test_an_unlisted_address_was_not_asked_for_unless_the_list_is_cut():
    asked = tuple(QuestionFacts(address=f"10.0.0.{n}", asked=1) for n in range(100))
    ip = ip_address("10.0.0.99")
    assert facts(questions=asked[:5]).limited().questions_for(ip).asked == 0
    assert facts(questions=asked).limited().questions_for(ip) is None


@pytest.mark.parametrize(
    ("reports", "blocked", "silent"),
    [
        ({"a": missing("b"), "b": missing("a")}, (("a", "b"), ("b", "a")), set()),
        ({"a": missing("b", was_member=False), "b": facts()}, (("a", "b"),), set()),
        ({"a": missing("b"), "b": facts()}, (), {"b"}),
        ({"a": missing("b")}, (), set()),
        ({"a": missing("b"), "b": facts(written=NOON + timedelta(seconds=1))}, (), set()),
        ({"a": missing("b"), "b": facts(started=NOON + timedelta(seconds=1))}, (), set()),
    ],
    ids=["partition", "never reached", "dead", "not ready", "has written since", "restarted"],
)
def test_a_blocked_port_differs_from_a_dead_speaker(reports, blocked, silent):
    gaps = gossip_gaps(reports)
    assert (gaps.blocked, gaps.silent) == (blocked, silent)


def test_a_later_report_disproves_a_death_only_for_a_while():
    reports = {"a": missing("b"), "b": facts(written=NOON + timedelta(seconds=1))}
    soon, late = (gossip_gaps(reports, NOON + timedelta(seconds=age)) for age in (10, 30))
    assert (soon.silent, soon.outdated) == (set(), {"a"})
    assert (late.silent, late.outdated) == ({"b"}, set())


@pytest.mark.parametrize(("was_isolated", "silent"), [(True, {"c"}), (False, set())])
def test_a_returning_node_discredits_a_reporter_only_if_it_was_connected(was_isolated, silent):
    returned = facts(written=at(20), was_isolated=was_isolated)
    reports = {"a": written(12, b=2, c=12), "b": returned, "c": facts()}
    assert gossip_gaps(reports, at(21)).silent == silent


def test_an_old_report_about_a_third_node_is_no_sign_of_life():
    later = NOON + timedelta(seconds=5)
    misses_b = facts(written=later, unreached=missing("b").unreached)
    gaps = gossip_gaps({"a": misses_b, "b": missing("c"), "c": facts()})
    assert (gaps.blocked, gaps.silent) == ((), {"b", "c"})


def test_a_later_report_about_a_third_node_is_a_sign_of_life():
    later = NOON + timedelta(seconds=5)
    misses_c = facts(written=later, unreached=missing("c").unreached)
    gaps = gossip_gaps({"a": missing("b"), "b": misses_c, "c": facts()})
    assert (gaps.blocked, gaps.silent) == ((("a", "b"),), {"c"})


def test_nodes_that_miss_each_other_are_alive_whichever_wrote_first():
    later = NOON + timedelta(seconds=5)
    misses_b = facts(written=later, unreached=missing("b").unreached)
    gaps = gossip_gaps({"a": misses_b, "b": missing("a")})
    assert (gaps.blocked, gaps.silent) == ((("a", "b"), ("b", "a")), set())


@pytest.mark.parametrize(
    ("written_s", "now_s", "lacking"),
    [(-1, 10, {"b"}), (1, 10, set()), (1, 30, {"b"})],
    ids=["wrote before", "has written since", "wrote long ago"],
)
def test_only_a_recent_later_report_disproves_a_lack_of_the_api_server(written_s, now_s, lacking):
    reports = {
        "a": facts(node="a", gossip=GossipFacts(port=7946, nodes_without_api=("b",))),
        "b": facts(node="b", written=NOON + timedelta(seconds=written_s)),
    }
    assert gossip_gaps(reports, NOON + timedelta(seconds=now_s)).without_api == lacking


def at(seconds):
    return NOON + timedelta(seconds=seconds)


def written(seconds, *, is_gone=True, **missed_since):
    absences = (
        UnreachedFacts(node=node, was_member=is_gone, is_node_silent=is_gone, since=at(since))
        for node, since in missed_since.items()
    )
    return facts(written=at(seconds), unreached=tuple(absences))


BOTH_WAYS = (("a", "b"), ("b", "a"))


@pytest.mark.parametrize("now_s", [14, 60])
def test_the_last_report_of_a_dead_node_does_not_blame_one_that_has_returned(now_s):
    gaps = gossip_gaps({"a": written(0, b=0), "b": written(14, a=14)}, at(now_s))
    assert (gaps.blocked, gaps.dead, gaps.outdated) == ((), {"a"}, {"a"})


def test_a_speaker_that_confirms_its_report_is_blocked_and_not_dead():
    gaps = gossip_gaps({"a": written(4, b=0), "b": written(2, a=2)}, at(4))
    assert (gaps.blocked, gaps.unconfirmed, gaps.silent) == (BOTH_WAYS, set(), set())


def test_a_speaker_whose_pod_stays_ready_is_blocked_and_not_dead():
    gaps = gossip_gaps({"a": written(16, b=0), "b": written(30, a=30)}, at(110))
    assert (gaps.blocked, gaps.unconfirmed, gaps.silent) == (BOTH_WAYS, set(), set())


@pytest.mark.parametrize(("lacking", "dead"), [(("a",), set()), ((), {"b"})])
def test_a_speaker_without_the_api_server_cannot_take_its_report_back(lacking, dead):
    third = facts(written=at(8), gossip=GossipFacts(port=7946, nodes_without_api=lacking))
    assert gossip_gaps({"a": written(0, b=0), "b": written(5), "c": third}, at(100)).dead == dead


@pytest.mark.parametrize(
    ("of_b", "now_s", "is_confirmed"),
    [
        (written(0), 14, False),
        (written(0), 70, True),
        (written(14, is_gone=False, a=10), 14, True),
        (written(14, c=14), 14, False),
        (written(14, c=14), 34, True),
    ],
    ids=["says nothing", "stays ready", "agrees", "denies", "has denied long ago"],
)
def test_a_blocked_path_is_confirmed_once_both_speakers_are_known_to_run(of_b, now_s, is_confirmed):
    reports = {"a": written(14, is_gone=False, b=10), "b": of_b, "c": written(0)}
    gaps = gossip_gaps(reports, at(now_s))
    assert ("a", "b") in gaps.blocked
    assert (("a", "b") not in gaps.unconfirmed) is is_confirmed


def test_a_restart_of_one_speaker_does_not_hide_the_death_of_another():
    reports = {"a": written(0, b=0, c=0), "b": facts(started=at(5), written=at(5)), "c": facts()}
    assert gossip_gaps(reports, at(6)).dead == {"c"}
