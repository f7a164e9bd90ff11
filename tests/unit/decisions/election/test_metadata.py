from ipaddress import ip_address

import pytest

from ferrolb.decisions.connections import Offer, TunnelEnd, offer_word, with_offer
from ferrolb.decisions.connections.offers import read_offer
from ferrolb.decisions.election import (
    MARK,
    PROTOCOL,
    Findings,
    Report,
    Rules,
    completed,
    is_ferrolb,
    is_shortened,
    lost_interfaces,
    protocol_of,
    read_report,
    rules_of,
    shortened,
    with_report,
    working_sessions,
)
from ferrolb.decisions.election.metadata import with_lost, with_sessions

SESSIONS = {f"{number:08x}" for number in range(100)}


@pytest.mark.parametrize("mark", [MARK, b"ferrolb/1", b"ferrolb/2", b"ferrolb/10"])
def test_this_version_and_later_ones_know_preferences(mark):
    assert is_ferrolb(mark)


@pytest.mark.parametrize(
    "mark", [b"", b"ferrolb", b"ferrolb/", b"ferrolb/0", b"ferrolb/1\n", b"other/1", b"\xff" * 512]
)
def test_whoever_says_nothing_or_something_else_does_not(mark):
    assert not is_ferrolb(mark)


def test_a_mark_names_lost_interfaces_and_says_all_else_as_before():
    told = with_lost(MARK, {"eth1", "br-lan.10"})
    assert lost_interfaces(told) == {"eth1", "br-lan.10"}
    assert is_ferrolb(told)
    assert lost_interfaces(MARK) == lost_interfaces(b"other -eth1") == frozenset()


def test_a_mark_with_too_many_interfaces_names_what_finds_room():
    told = shortened(with_lost(MARK, {f"eth{number:012}" for number in range(100)}))
    assert len(told) <= 512
    assert len(lost_interfaces(told)) == 29


def test_sessions_and_lost_interfaces_share_a_mark_that_stays_within_the_limit() -> None:
    base = with_lost(MARK, {"eth1"})
    assert working_sessions(with_sessions(base, {"0a", "0b"})) == {"0a", "0b"}
    full = shortened(with_sessions(base, SESSIONS))
    assert len(full) <= 512
    assert lost_interfaces(full) == {"eth1"}
    assert Rules.DRAINING in rules_of(full)


def long_mark(**report):
    report = Report(protocol=PROTOCOL, segments=frozenset({"0a0b0c0d"}), **report)
    return with_report(MARK, report, sessions=SESSIONS)


@pytest.mark.parametrize("length", range(505, 525))
def test_a_mark_is_cut_between_words_and_only_above_512_bytes(length):
    mark = (MARK + b" -").ljust(length - 12, b"x") + b" =a =b =c =d"
    short = shortened(mark)
    assert len(short) <= 512
    assert (short != mark) == is_shortened(short) == (length > 512)
    assert set(short.split()) <= {*mark.split(), b"+more"}


@pytest.mark.parametrize("is_starting", [True, False])
def test_the_records_complete_a_mark_but_the_gossip_says_whether_it_has_started(is_starting):
    current, other = long_mark(is_starting=is_starting), long_mark(is_starting=not is_starting)
    mark = completed(shortened(current), other)
    assert working_sessions(shortened(current)) < working_sessions(mark) == SESSIONS
    assert read_report(mark) == read_report(current)
    assert Rules.DRAINING in rules_of(mark)


def test_a_mark_stands_alone_if_it_fits_or_the_records_lack_it():
    assert completed(MARK, long_mark()) == MARK
    assert completed(shortened(long_mark()), b"") == shortened(long_mark())


@pytest.mark.parametrize("word", [b"", b" #", b" #x", b" #-1", b" #\xff", b" #" + b"9" * 400])
def test_a_speaker_without_a_readable_number_has_protocol_0(word):
    assert protocol_of(MARK + word) == 0


@pytest.mark.parametrize("is_on_probation", [True, False])
def test_findings_and_kept_connections_do_not_read_each_others_words(is_on_probation):
    findings = Findings(
        is_on_probation=is_on_probation, objections=frozenset("a"), approvals=frozenset("b")
    )
    end = TunnelEnd.derive("n1", ip_address("fd00::1"), secret=b"")
    offer = Offer(end=end, buckets=3, routed=1)
    metadata = with_offer(with_report(MARK, Report(findings=findings)), offer_word(offer))
    assert read_offer(metadata) == offer
    assert read_report(metadata).findings == findings
