"""How long a node without a running speaker keeps its addresses, and what users are told."""

from ipaddress import ip_address
from math import inf

import pytest

from ferrolb.decisions.election import PROTOCOL
from ferrolb.decisions.liveness import (
    EchoTarget,
    Liveness,
    NodeStatus,
    Reachability,
    Speaker,
    Speakers,
    SpeakerState,
)
from ferrolb.protocols.records import Facts, Stopped

RUNNING = Speaker(PROTOCOL)
SUSPECTED, STARTING = Speaker(PROTOCOL, is_suspected=True), Speaker(PROTOCOL, is_starting=True)
GRACE_S, HANG_S = 60, 10
ENDED, UNHEARD = "the speaker of n2 has ended", "the speaker of n2 is not heard"


class Observer:
    """What n1 knows of n2, whose speaker runs at first."""

    def __init__(self):
        self.facts = {"n1": Facts(), "n2": Facts()}
        self.liveness = Liveness("n1", self.facts, failover_s=0.3, grace_s=GRACE_S, now=0)
        self.speakers, self.watch = self.liveness.speakers, self.liveness.echoes
        self.see(RUNNING, now=0)

    def see(self, speaker, *, now=100, owners=("n2",)):
        members = {"n1": RUNNING} | ({"n2": speaker} if speaker else {})
        self.speakers.on_members(members, owners=owners, now=now)
        return self

    def verdict(self, now=100):
        return self.liveness.status("n2", now=now)


@pytest.mark.parametrize(
    ("speaker", "exit_at", "presence", "kept_s", "reason"),
    [
        (SUSPECTED, None, SpeakerState.UNHEARD, HANG_S, UNHEARD),
        (None, None, SpeakerState.UNHEARD, HANG_S, UNHEARD),
        (None, 98.6, SpeakerState.LEAVING, GRACE_S, ENDED),
        pytest.param(None, 98.5, SpeakerState.UNHEARD, HANG_S, UNHEARD, id="an earlier process"),
        (STARTING, None, SpeakerState.ENDED, GRACE_S, ENDED),
    ],
)
def test_the_grace_depends_on_how_a_speaker_went(speaker, exit_at, presence, kept_s, reason):
    n1, end = Observer(), 100 + kept_s
    if exit_at:
        n1.speakers.on_ended("n2", now=exit_at)
    assert n1.see(speaker).verdict() == NodeStatus(
        node="n2", speaker=presence, is_member=bool(speaker), grace_end=end, reason=reason
    )
    awaited = (
        n1.liveness.speakers.unheard
        if presence is SpeakerState.UNHEARD
        else n1.liveness.speakers.restarting
    )
    assert (awaited(now=end - 0.01), awaited(now=end)) == ({"n2"}, set())
    assert n1.verdict(end).reason == f"{reason}, and its restart grace is over"
    assert n1.see(RUNNING, now=end).verdict(end) == NodeStatus(node="n2")
    assert n1.speakers.next_deadline() == inf


def test_an_exit_that_is_noticed_late_gives_the_whole_grace():
    n1 = Observer().see(SUSPECTED)
    n1.speakers.on_ended("n2", now=105)
    n1.speakers.on_heard("n2", now=106)
    assert n1.verdict(106).speaker is SpeakerState.LEAVING
    assert n1.speakers.take_overdue(now=100 + HANG_S) == []
    assert n1.speakers.next_deadline() == 100 + GRACE_S


def test_the_grace_of_a_speaker_that_was_never_seen_begins_with_the_first_question():
    n1 = Observer()
    assert n1.liveness.status("n9", now=7).speaker is SpeakerState.ENDED
    assert n1.speakers.absent_since("n9") == 7
    assert n1.speakers.next_deadline() == n1.speakers.grace_end("n9", now=8) == 7 + GRACE_S


def test_a_hang_counts_from_the_last_datagram_or_the_return_of_the_echoes():
    speakers = Observer().see(SUSPECTED).speakers
    speakers.on_heard("n2", now=103)
    speakers.on_doubted("n2", is_doubted=False, now=104)
    assert speakers.next_deadline() == 103 + HANG_S
    speakers.on_doubted("n2", is_doubted=True, now=105)
    assert speakers.take_overdue(now=200) == []
    speakers.on_doubted("n2", is_doubted=False, now=200)
    assert speakers.next_deadline() == 200 + HANG_S


@pytest.mark.parametrize(
    ("speaker", "owners", "after_s", "since"),
    [
        (None, [], HANG_S, inf),
        (None, [], HANG_S - 1, 100),
        (None, ["n2"], HANG_S, 100),
        (SUSPECTED, [], HANG_S, 100),
    ],
)
def test_a_node_is_forgotten_when_nothing_is_left_of_it(speaker, owners, after_s, since):
    n1 = Observer().see(speaker).see(speaker, owners=owners, now=100 + after_s)
    assert n1.speakers.absent_since("n2") == since


@pytest.mark.parametrize(
    ("fails_probes", "cause"),
    [(False, "its kubelet has stopped"), (True, "probes through its node get no answer")],
)
def test_another_speakers_word_ends_the_grace_of_an_absent_one_once(fails_probes, cause):
    n1, report = Observer(), Stopped("n2", fails_probes)
    assert not n1.speakers.on_stopped(report, now=100)
    n1.see(STARTING)
    assert [n1.speakers.on_stopped(report, now=100) for _ in range(2)] == [True, False]
    assert n1.verdict().reason == f"{ENDED}, and {cause}"
    assert n1.liveness.speakers.fails_probes("n2") is fails_probes


@pytest.mark.parametrize("said_goodbye", [False, True])
def test_after_a_goodbye_only_the_speakers_own_word_about_its_kubelet_counts(said_goodbye):
    n1 = Observer()
    assert not n1.speakers.on_kubelet("n2", is_open=True, now=99)
    if said_goodbye:
        n1.speakers.on_ended("n2", said_goodbye=True, now=99)
        n1.facts["n2"] = Facts(is_shutting_down=True)
    assert n1.see(STARTING).speakers.on_kubelet("n2", is_open=False, now=100) != said_goodbye
    assert n1.verdict().reason == f"{ENDED}, and its kubelet has stopped"


@pytest.mark.parametrize("speaker", [RUNNING, STARTING])
def test_a_silent_kernel_is_the_reason_whatever_the_speaker_does(speaker):
    n1 = Observer().see(speaker)
    n1.watch.on_report("n2", by="n3", for_s=0, now=100)
    verdict = n1.verdict()
    assert (verdict.node, verdict.kernel, verdict.health) == (
        "n2",
        Reachability.SUSPECT,
        Reachability.SUSPECT,
    )
    assert verdict.reason == "no speaker reaches n2 by ICMP echo or at the gossip's port"


def test_a_silent_interface_counts_only_without_a_speaker_that_could_report_it():
    n1, card = Observer(), EchoTarget("n2", ip_address("10.0.0.2"))
    n1.watch.begin(card, now=99)
    n1.watch.on_reply(card, is_echo=False, now=99)
    while (now := n1.watch.next_deadline()) < 100:
        n1.watch.echoes_to_send(now=now)
    assert n1.liveness.status("n2", [card], now=100).is_working
    verdict = n1.see(STARTING).liveness.status("n2", [card], now=100)
    assert (verdict.kernel, verdict.health) == (Reachability.REACHABLE, Reachability.DEAD)
    assert verdict.reason == f"{ENDED}, and its node does not answer on the address's segment"


def test_a_node_suspects_itself_if_it_has_lost_two_others_without_a_cause():
    n1 = Observer().see(None)
    assert not n1.liveness.has_lost_all("n2")
    n1.facts["n3"] = Facts()
    assert n1.liveness.has_lost_all("n2")
    assert not n1.see(SUSPECTED).liveness.has_lost_all("n2")
    n1.speakers.on_ended("n2", now=100)
    assert not n1.see(None).liveness.has_lost_all("n2")


@pytest.mark.parametrize(("protocol", "named"), [(PROTOCOL, {"n2"}), (0, set())])
def test_a_lost_api_server_counts_if_all_speakers_know_the_rule(protocol, named):
    assert Observer().see(Speaker(protocol, has_api=False)).liveness.speakers.without_api == named


def test_all_speakers_agree_on_their_turns_for_watching_a_node():
    speakers = {f"n{number}": Speakers(f"n{number}", grace_s=GRACE_S) for number in range(6)}
    for each in speakers.values():
        each.on_members(dict.fromkeys(speakers, RUNNING), owners=[], now=0)
    for node, own in speakers.items():
        line = own.before(len(speakers))[::-1]
        assert sorted([node, *line]) == [*speakers]
        for place, watcher in enumerate(line):
            assert [*speakers[watcher].after(node)] == line[:place]
