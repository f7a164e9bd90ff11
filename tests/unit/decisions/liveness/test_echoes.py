"""When a node gets ICMP echoes, and when it counts as dead."""

from ipaddress import ip_address
from itertools import pairwise
from math import inf

import pytest

from ferrolb.decisions.liveness import Echo, EchoMonitor, EchoTarget, Reachability

NODE, CARD = EchoTarget("n2"), EchoTarget("n2", ip_address("10.0.0.2"))
BEAT_S, RETRY_S = 0.1, 0.006
DOUBT_S = BEAT_S + 9 * RETRY_S
"""How long ten echoes take to be missed."""


class Watcher:
    """A speaker that watches n2."""

    def __init__(self, *targets, failover_s=0.3, started_at=0):
        self.monitor = EchoMonitor(lambda node, **_: {"n2": failover_s}[node], now=started_at)
        self.now, self.sent, self.changes = 100.0, [], []
        for target in targets:
            self.monitor.begin(target, now=self.now)

    def run(self, seconds, *, reply=None):
        """Return the pauses between the echoes, to which the node replies by "echo" or "port"."""
        monitor, until = self.monitor, self.now + seconds
        self.sent, self.changes, times = [], [], []
        while (now := max(monitor.next_deadline(), self.now)) < until:
            for echo in monitor.echoes_to_send(now=now):
                self.sent.append(echo)
                times.append(now)
                if reply:
                    target = EchoTarget(echo.node, echo.address)
                    monitor.on_reply(target, is_echo=reply == "echo", now=now)
            self.changes += [(monitor.health(each), now - self.now) for each in monitor.changed]
            monitor.changed.clear()
        self.now = until
        return [round(later - earlier, 3) for earlier, later in pairwise(times)]

    def time_to_death(self):
        self.run(7)
        return dict(self.changes)[Reachability.DEAD]

    def report(self, by="n3", for_s=0):
        self.monitor.on_report("n2", by=by, for_s=for_s, now=self.now)


def soon_after(seconds):
    """An echo counts as missed when the next one is due."""
    return pytest.approx(seconds + RETRY_S, abs=1.01 * RETRY_S)


@pytest.mark.parametrize(("failover_s", "calm_s"), [(0.3, BEAT_S), (1.2, 0.2), (6, 0.5)])
def test_after_15_replies_a_node_gets_six_echoes_in_its_failover_time(failover_s, calm_s):
    watcher = Watcher(NODE, failover_s=failover_s)
    assert watcher.run(3, reply="echo")[:17] == [BEAT_S] * 15 + [calm_s] * 2
    assert [echo.tests_gossip_port for echo in watcher.sent[:3]] == [True, False, False]


def test_a_silent_node_is_doubted_then_failing_then_dead_until_it_answers():
    watcher = Watcher(NODE, failover_s=1)
    pauses = watcher.run(2)
    assert pauses[:31] == [BEAT_S, *[RETRY_S] * 29, BEAT_S]
    assert pauses[-1] == BEAT_S
    assert watcher.changes == [
        (Reachability.SUSPECT, pytest.approx(DOUBT_S)),
        (Reachability.FAILING, soon_after(0.85)),
        (Reachability.DEAD, soon_after(1)),
    ]
    assert (watcher.monitor.dead, watcher.monitor.missed_since("n2")) == ({"n2"}, 100)
    assert [watcher.monitor.is_missed_for("n2", seconds) for seconds in (1.8, 2)] == [True, False]
    watcher.run(0.2, reply="echo")
    assert not watcher.monitor.dead
    assert not watcher.monitor.is_missed_for("n2", 0)
    assert not watcher.monitor.is_missed_for("unwatched", 0)


@pytest.mark.parametrize(
    ("failover_s", "is_other_silent", "failing_s"),
    [(3, True, 1.8), (3, False, 2.85), (1, True, 0.85)],
)
def test_probes_begin_early_only_beside_another_silent_node(failover_s, is_other_silent, failing_s):
    other = EchoTarget("n3")
    monitor = EchoMonitor(lambda _, **__: failover_s, now=0)
    monitor.begin(NODE, now=0)
    monitor.begin(other, now=0)
    while monitor.health(NODE) < Reachability.FAILING:
        now = monitor.next_deadline()
        monitor.echoes_to_send(now=now)
        if not is_other_silent:
            monitor.on_reply(other, is_echo=True, now=now)
    # An echo is sent up to one beat later, and counts as missed after another.
    assert failing_s <= now <= failing_s + 2 * BEAT_S


def test_no_failover_time_is_shorter_than_30_echoes():
    assert Watcher(NODE, failover_s=0.01).time_to_death() == pytest.approx(BEAT_S + 29 * RETRY_S)


def test_the_watchers_own_stall_is_no_part_of_the_silence():
    watcher = Watcher(NODE, failover_s=1)
    watcher.run(BEAT_S)
    watcher.now += 5
    assert watcher.time_to_death() == soon_after(1 - BEAT_S)


@pytest.mark.parametrize(("was_cut_off", "left_s"), [(False, 20 * RETRY_S), (True, 1)])
def test_a_witness_has_a_dead_node_tested_again(was_cut_off, left_s):
    watcher = Watcher(NODE, failover_s=1)
    watcher.run(2)
    watcher.monitor.recount("n3", was_cut_off=was_cut_off, now=watcher.now)
    assert watcher.monitor.health(NODE) is Reachability.DEAD
    watcher.monitor.recount("n2", was_cut_off=was_cut_off, now=watcher.now)
    assert watcher.monitor.health(NODE) is Reachability.FAILING
    assert watcher.time_to_death() == soon_after(left_s)


def test_a_filter_is_named_after_30_lost_echoes_and_forgotten_after_15_replies():
    watcher = Watcher(NODE, CARD)
    watcher.run(BEAT_S / 2, reply="port")
    for echoes, reply, named in (
        (29, "port", []),
        (1, "port", ["n2"]),
        (15, "echo", ["n2"]),
        (1, "echo", []),
    ):
        assert all(echo.tests_gossip_port for echo in watcher.sent)
        watcher.run(echoes * BEAT_S, reply=reply)
        assert (watcher.monitor.without_echo(), watcher.changes) == (named, [])
    assert not any(echo.tests_gossip_port for echo in watcher.sent)


@pytest.mark.parametrize(
    ("replies", "reply", "health"),
    [
        (14, "echo", Reachability.REACHABLE),
        (15, "echo", Reachability.DEAD),
        (1, "port", Reachability.DEAD),
    ],
)
def test_silence_on_a_segment_counts_only_if_no_filter_can_explain_it(replies, reply, health):
    watcher = Watcher(CARD)
    watcher.run((replies - 0.5) * BEAT_S, reply=reply)
    watcher.run(1)
    assert watcher.monitor.segment_health(CARD) is health
    assert not watcher.monitor.dead
    assert not watcher.monitor.take_reports(now=watcher.now)


def test_a_missed_node_is_reported_once_a_second():
    watcher = Watcher(NODE)
    assert watcher.monitor.take_reports(now=100) == []
    watcher.run(1)
    reports = [watcher.monitor.take_reports(now=now) for now in (101, 101.99, 102)]
    assert reports == [["n2"], [], ["n2"]]


def test_a_report_casts_doubt_on_an_unwatched_node_for_two_seconds():
    watcher = Watcher()
    watcher.report()
    monitor = watcher.monitor
    assert (monitor.health(NODE), monitor.health(CARD)) == (
        Reachability.SUSPECT,
        Reachability.REACHABLE,
    )
    assert monitor.is_reported(EchoTarget("n2"))
    assert monitor.changed.pop() == NODE
    watcher.report()
    watcher.run(3)
    assert (watcher.changes, monitor.next_deadline()) == ([(Reachability.REACHABLE, 2)], inf)


def test_a_new_watcher_counts_the_reporters_missed_echoes():
    watcher = Watcher(failover_s=1)
    watcher.report()
    watcher.monitor.begin(NODE, now=watcher.now)
    assert watcher.monitor.health(NODE) is Reachability.SUSPECT
    assert watcher.time_to_death() == soon_after(1 - DOUBT_S)


def test_a_false_report_is_contradicted_once_and_keeps_the_node_watched_while_it_counts():
    watcher = Watcher(NODE, failover_s=6)
    watcher.run(2.45, reply="echo")
    watcher.report()
    watcher.monitor.end(NODE)
    assert watcher.run(1.95, reply="echo") == [BEAT_S] * 19
    assert (watcher.monitor.contradictions, watcher.changes) == ([("n3", "n2")], [])
    watcher.run(BEAT_S, reply="echo")
    assert NODE not in watcher.monitor


def test_a_node_that_is_needed_again_stays_watched_after_a_report():
    watcher = Watcher(NODE)
    watcher.run(1, reply="echo")
    watcher.report()
    watcher.monitor.end(NODE)
    watcher.monitor.begin(NODE, now=watcher.now)
    watcher.run(3, reply="echo")
    assert NODE in watcher.monitor


@pytest.mark.parametrize(("is_retracted", "trusted_s"), [(False, 2), (True, 0)])
def test_a_node_lives_while_another_speaker_reaches_it(is_retracted, trusted_s):
    watcher = Watcher(NODE, CARD, failover_s=1)
    watcher.run(BEAT_S, reply="port")
    watcher.run(2)
    monitor = watcher.monitor
    monitor.on_reached("n2", by="n3", now=watcher.now)
    assert monitor.health(NODE) is monitor.segment_health(CARD) is Reachability.REACHABLE
    assert monitor.without_echo() == ["n2"]
    if is_retracted:
        watcher.report()
    assert watcher.time_to_death() == pytest.approx(trusted_s + 1 - DOUBT_S, abs=BEAT_S)


@pytest.mark.parametrize(("failover_s", "wait_s"), [(6, 0), (0.3, BEAT_S / 2)])
def test_a_waiting_decision_ends_only_a_long_pause(failover_s, wait_s):
    watcher = Watcher(NODE, failover_s=failover_s)
    watcher.run(2 + BEAT_S / 2, reply="echo")
    watcher.monitor.hasten(NODE, now=watcher.now)
    assert watcher.monitor.next_deadline() == pytest.approx(watcher.now + wait_s)


@pytest.mark.parametrize(("later_s", "together"), [(0.04, 1), (0.06, 2)])
def test_an_echo_that_is_more_than_half_due_goes_with_another(later_s, together):
    watcher = Watcher(NODE)
    watcher.run(later_s, reply="echo")
    watcher.monitor.begin(CARD, now=watcher.now)
    watcher.run(0.001, reply="echo")
    assert len(watcher.sent) == together


def test_an_unwatched_node_can_be_asked_once():
    watcher = Watcher()
    watcher.monitor.ask_once("n2", now=watcher.now)
    watcher.run(1)
    assert watcher.sent == [Echo("n2", None, tests_gossip_port=True)]


@pytest.mark.parametrize(
    ("started_at", "has_answered", "left_s"),
    [
        pytest.param(99.9, False, 1, id="just started"),
        pytest.param(99.9, True, 3, id="the node has answered since the start"),
        pytest.param(50, False, 3, id="running for long, and the reporter may have been cut off"),
    ],
)
def test_only_a_silence_from_before_the_start_counts_as_reported(started_at, has_answered, left_s):
    watcher = Watcher(NODE, failover_s=3, started_at=started_at)
    if has_answered:
        watcher.run(BEAT_S / 2, reply="echo")
    watcher.report(for_s=2)
    assert watcher.time_to_death() == pytest.approx(left_s, abs=2 * BEAT_S)


def test_a_speaker_that_pings_late_counts_from_the_first_report_that_it_has_heard():
    watcher = Watcher(failover_s=3)
    for _ in range(2):
        watcher.report(for_s=30)
        watcher.run(1)
    watcher.monitor.begin(NODE, now=watcher.now)
    assert watcher.time_to_death() == pytest.approx(1, abs=2 * BEAT_S)
