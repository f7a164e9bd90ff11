"""The words of a speaker's gossip metadata. Other releases read them, so none may change."""

from ipaddress import ip_address, ip_network

import pytest

from ferrolb.decisions.election import (
    MARK,
    Findings,
    PlainSpeakers,
    ProbeResults,
    Report,
    SegmentHost,
    fitness_of,
    lacks_api,
    node_id,
    read_report,
    with_report,
)
from ferrolb.model import AddressRanges, FailedInterface, Fault, FaultCause, FaultStage

SEGMENTS = frozenset("ab")
NETWORKS = (ip_network("10.0.0.0/24"), ip_network("fd00::/64"))
CARD = FailedInterface(name="eth1", segments=SEGMENTS, networks=NETWORKS)
NO_NDP = FailedInterface(name="eth1", segments=SEGMENTS, networks=NETWORKS[1:], lacks_ndp=True)
RANGES = AddressRanges((0, 0x1A, 0x20, 0x21))
FAULT = Fault(FaultStage.AVOIDED, FaultCause.SEGMENT, "eth1", RANGES, SEGMENTS)
BARE_FAULT = Fault(FaultStage.REPORTED, FaultCause.PROXY, "", AddressRanges())
HOST = SegmentHost(ip_address("10.0.0.5"), ip_address("10.0.0.1"))


def finding(**fields):
    return Report(findings=Findings(**fields))


WORDS = {
    "+starting": Report(is_starting=True),
    "+unproven": Report(is_unproven=True),
    "+proxy": Report(has_proxy=True),
    "+noproxy": Report(forgoes_proxy=True),
    "+pods": Report(has_pod_routes=True),
    "+kubelet": Report(has_kubelet=True),
    "+noapi": Report(has_api=False),
    "+judge": Report(judges_probation=True),
    "+tunnel": Report(keeps_connections=True),
    "+short": Report(is_move_harmless=True),
    "+nocordon": Report(cordon_is_maintenance=False),
    "+cordon": Report(cordon_is_maintenance=True),
    "#6": Report(protocol=6),
    "/2500": Report(failover_s=2.5),
    "~n": Report(without_proxy={"n"}),
    "@a": Report(segments={"a"}),
    "!eth1:a,b:10.0.0.0/24,fd00::/64": Report(failed=(CARD,)),
    "?n:eth1:a,b,ndp:fd00::/64": Report(remembered={("n", NO_NDP)}),
    "*avoided:segment:eth1:0.1a.6.1:a,b": finding(faults={FAULT}),
    "^n:reported:proxy:::": finding(remembered={("n", BARE_FAULT)}),
    "%n:0.1a.6.1:7": finding(results={ProbeResults("n", RANGES, AddressRanges((7,)))}),
    "&10.0.0.5,10.0.0.1": finding(missed={HOST}),
    "$10.0.0.5,10.0.0.1": finding(reached={HOST}),
    ";probation": finding(is_on_probation=True),
    "(n": finding(objections={"n"}),
    "(n:0.1a.6.1:7": finding(grounds={ProbeResults("n", RANGES, AddressRanges((7,)))}),
    ")n": finding(approvals={"n"}),
}


@pytest.mark.parametrize("word", WORDS)
def test_a_word_is_written_and_read(word):
    metadata = with_report(MARK, WORDS[word])
    assert set(metadata.split()) == {*with_report(MARK, Report()).split(), word.encode()}
    assert read_report(metadata) == WORDS[word]
    assert lacks_api(metadata) == (word == "+noapi")


@pytest.mark.parametrize(
    "word", ["*later:proxy:::", "^n", "%n:-1:", f"%n:{2**129:x}:", "%n:g:", "&10.0.0.5", "$a,b"]
)
def test_a_malformed_finding_costs_no_other(word):
    report = finding(faults={FAULT}, missed={HOST})
    assert read_report(with_report(MARK, report) + f" {word}".encode()) == report


def test_a_node_is_named_by_its_crc_32():
    assert node_id("123456789") == "cbf43926"  # the algorithm's check value


@pytest.mark.parametrize(("all_know", "named"), [(True, {"n1"}), (False, set())])
def test_findings_count_only_if_all_speakers_elect_by_them(all_know, named):
    troubled = Report(is_unproven=True, findings=Findings(faults={FAULT}))
    fitness = fitness_of({"n1": with_report(MARK, troubled), "n2": MARK if all_know else b""})
    assert set(fitness.faults) == fitness.unproven == named


def test_a_plain_speaker_counts_for_the_restart_grace_after_it_has_left():
    plain = PlainSpeakers(grace_s=60)
    for now, protocols in (0, [0, 6]), (100, [6]), (130, [6]):
        plain.on_members(protocols, now=now)
    assert plain.until == 160
