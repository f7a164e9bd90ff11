"""One session, judged by the packets that it sends. Sections are those of RFC 5880."""

import random
from itertools import pairwise
from math import inf

import pytest

from ferrolb.model import BfdProfile
from ferrolb.protocols.bfd import BfdError, Session, State, settings_of
from ferrolb.protocols.bfd.packet import ControlPacket

pytestmark = pytest.mark.rule("BFD-2")

ADMIN_DOWN, DOWN, INIT, UP = State
OURS, THEIRS = 11, 22
PEER = ControlPacket(UP, 0, 3, THEIRS, OURS, 300_000, 300_000, 50_000)


def settings(is_multihop=False, **profile):
    return settings_of(BfdProfile(name="p", **profile), is_multihop=is_multihop)


def hear(session, now=0.0, ttl=255, **fields):
    session.on_packet(PEER._replace(**fields), ttl=ttl, now=now)
    return session.packets_to_send(now=now)


def at(session, now):
    session.on_deadline(now=now)
    return session.packets_to_send(now=now)


def session_in(state, jitter=1.0, **profile):
    session = Session(settings(**profile), OURS, jitter=lambda: jitter)
    at(session, 0)
    if state is not DOWN:
        hear(session, state=DOWN)
    if state in (UP, ADMIN_DOWN):
        hear(session)
        hear(session, is_final=True)
    if state is ADMIN_DOWN:
        session.shut_down(now=0)
        at(session, 0)
    return session


@pytest.mark.parametrize(
    ("local", "received", "result"),
    [
        *((ADMIN_DOWN, received, ADMIN_DOWN) for received in State),
        *((local, ADMIN_DOWN, DOWN) for local in (DOWN, INIT, UP)),
        *((DOWN, DOWN, INIT), (DOWN, INIT, UP), (DOWN, UP, DOWN)),
        *((INIT, DOWN, INIT), (INIT, INIT, UP), (INIT, UP, UP)),
        *((UP, DOWN, DOWN), (UP, INIT, UP), (UP, UP, UP)),
    ],
    ids=lambda state: state.name,
)
def test_transition(local, received, result):
    session = session_in(local)
    sent_at_once = [packet.state for packet in hear(session, state=received)]
    assert sent_at_once == ([] if result is local else [result])
    assert session.state is result


def test_an_unknown_your_discriminator_is_discarded_and_does_not_restart_detection():
    session = session_in(UP)
    with pytest.raises(BfdError, match="another session"):
        hear(session, 0.8, your_discriminator=99)
    assert at(session, 0.9)[0].state is DOWN


def test_a_restarted_peer_is_accepted_by_its_address_and_its_discriminator_is_stored():
    [packet] = hear(session_in(UP), state=DOWN, my_discriminator=33, your_discriminator=0)
    assert (packet.state, packet.your_discriminator) == (DOWN, 33)


@pytest.mark.parametrize(
    ("is_multihop", "minimum_ttl", "least"), [(False, 10, 255), (True, None, 1), (True, 10, 10)]
)
def test_a_low_ttl_is_discarded(is_multihop, minimum_ttl, least):
    session = session_in(UP, is_multihop=is_multihop, minimum_ttl=minimum_ttl)
    hear(session, ttl=least)
    with pytest.raises(BfdError, match="TTL"):
        hear(session, ttl=least - 1)


@pytest.mark.parametrize(
    ("state", "to_single_hop", "to_multihop"),
    [(DOWN, True, True), (INIT, True, False), (UP, False, False)],
)
def test_only_a_session_that_is_not_up_changes_its_port(state, to_single_hop, to_multihop):
    session = session_in(state)
    assert session.may_switch(to_multihop=False) is to_single_hop
    assert session.may_switch(to_multihop=True) is to_multihop


def test_a_poll_is_answered_at_once_by_a_final_without_poll():
    session = session_in(INIT)
    hear(session)
    session.on_packet(PEER._replace(is_poll=True), ttl=255, now=0.01)
    assert session.next_deadline() <= 0.01
    assert [(one.is_final, one.is_poll) for one in at(session, 0.01)] == [(True, False)]


def test_a_poll_is_discarded_in_admin_down():
    assert not hear(session_in(ADMIN_DOWN), is_poll=True)


def test_a_final_ends_the_poll_sequence():
    session = session_in(INIT)
    assert hear(session)[0].is_poll
    assert hear(session, 0.3)[0].is_poll
    assert not hear(session, 0.6, is_final=True)[0].is_poll


def test_the_transmit_interval_follows_required_min_rx_at_once():
    session = session_in(UP, jitter=0.75)
    hear(session, required_min_rx_us=1_000_000)
    assert session.next_deadline() == 0.75
    hear(session, required_min_rx_us=1)
    assert session.next_deadline() == pytest.approx(0.225)


def test_required_min_rx_of_zero_stops_periodic_packets():
    assert not hear(session_in(UP), 0.5, required_min_rx_us=0)


def test_the_detection_time_follows_each_packet():
    session = session_in(UP)
    hear(session, 0.5, detect_mult=4, desired_min_tx_us=500_000)
    assert at(session, 2.49)[0].state is UP
    assert at(session, 2.5)[0].state is DOWN


def test_remote_demand_mode_stops_periodic_packets_until_it_ends():
    session = session_in(UP)
    assert not hear(session, 0.4, is_demand=True)
    assert hear(session, 0.5)


def test_remote_demand_mode_needs_both_sides_up():
    assert hear(session_in(UP), 0.4, is_demand=True, state=INIT)
    assert hear(session_in(DOWN), 1, is_demand=True)


def test_a_session_that_is_not_up_sends_once_a_second():
    session = session_in(DOWN)
    session.configure(settings(transmit_interval_ms=10, receive_interval_ms=20))
    assert not at(session, 0.99)
    assert at(session, 1) == [ControlPacket(DOWN, 0, 3, OURS, 0, 1_000_000, 20_000, 50_000)]


def test_a_passive_session_sends_only_while_it_hears_the_peer():
    session = session_in(DOWN, is_passive=True)
    assert not at(session, 5)
    assert hear(session, 5, state=DOWN, your_discriminator=0)
    assert not at(session, 9)
    assert session.next_deadline() == inf


def test_slower_sending_and_faster_detection_wait_for_the_final():
    session = session_in(UP)
    session.configure(settings(transmit_interval_ms=800, receive_interval_ms=100))
    [poll] = hear(session, 0.3, desired_min_tx_us=1)
    assert (poll.is_poll, poll.desired_min_tx_us) == (True, 800_000)
    assert (session.tx_interval_us, session.detection_time_us) == (300_000, 900_000)
    session.configure(settings(transmit_interval_ms=5000))  # needs a poll of its own
    hear(session, 0.31, desired_min_tx_us=1, is_final=True)
    assert (session.tx_interval_us, session.detection_time_us) == (800_000, 300_000)


def test_diagnostic_0_none_once_the_session_is_up_again():
    session = session_in(UP)
    at(session, 1)
    assert hear(session, 1, state=INIT)[0][:2] == (UP, 0)


@pytest.mark.parametrize("state", [INIT, UP], ids=lambda state: state.name)
def test_diagnostic_1_control_detection_time_expired(state):
    session = session_in(state)
    [packet] = at(session, 0.9)
    assert (packet.state, packet.diagnostic, packet.your_discriminator) == (DOWN, 1, 0)
    assert session.failed_after == (0 if state is UP else None)


def test_diagnostic_2_echo_function_failed():
    session = session_in(UP, is_echo=True)
    session.echo.on_returned()
    assert [session.take_echo(now=now) for now in (0, 0.06, 0.12, 0.18)] == [True] * 3 + [False]
    assert at(session, 0.18)[0][:2] == (DOWN, 2)
    assert not session.take_echo(now=0.3)


@pytest.mark.parametrize("received", [DOWN, ADMIN_DOWN], ids=lambda state: state.name)
def test_diagnostic_3_neighbor_signaled_session_down(received):
    session = session_in(UP)
    assert hear(session, 0.1, state=received)[0][:2] == (DOWN, 3)
    assert session.failed_after == (0 if received is DOWN else None)


def test_diagnostic_7_administratively_down_is_repeated_for_a_detection_time():
    session = session_in(UP)
    session.shut_down(now=0)
    assert [at(session, now)[0][:2] for now in (0, 0.3, 0.6)] == [(ADMIN_DOWN, 7)] * 3
    assert not session.is_finished
    at(session, 0.9)
    assert (session.is_finished, session.failed_after) == (True, None)


def test_admin_down_ends_when_the_peer_confirms_it():
    session = session_in(ADMIN_DOWN)
    hear(session)
    assert not session.is_finished
    hear(session, state=DOWN)
    assert session.is_finished


def test_required_min_echo_rx_limits_echo_and_zero_stops_it():
    session = session_in(UP, is_echo=True)
    hear(session, required_min_echo_rx_us=200_000)
    assert [session.take_echo(now=now) for now in (0, 0.19, 0.2)] == [True, False, True]
    hear(session, 0.2, required_min_echo_rx_us=0)
    assert not session.take_echo(now=0.8)


def test_multihop_sessions_send_no_echo():
    assert not session_in(UP, is_echo=True, is_multihop=True).take_echo(now=0)


def test_echo_that_never_returned_ends_no_session():
    session = session_in(UP, is_echo=True)
    assert all(session.take_echo(now=tenths / 10) for tenths in range(8))
    assert at(session, 0.8)[0].state is UP


def test_a_stalled_sender_has_lost_no_echo():
    session = session_in(UP, is_echo=True)
    session.echo.on_returned()
    assert at(session, 0.8)[0].state is UP


def test_repeated_loss_raises_the_multiplier_until_the_path_is_clean():
    session = session_in(UP)
    hear(session)
    assert [hear(session, now)[0].detect_mult for now in (0.6, 1.2, 1.8)] == [3, 3, 5]
    sent = [hear(session, 1.8 + 0.31 * number)[0].detect_mult for number in range(1, 201)]
    assert (sent[190], sent[-1]) == (5, 3)


def test_two_hours_with_5_percent_loss_cause_no_flap_at_an_ordinary_router():
    chance = random.Random(1)
    session = session_in(UP, jitter=0.8)
    sends_at, expires_at = 0.0, 0.9
    while (now := min(session.next_deadline(), sends_at)) < 7200:
        if now == sends_at:
            sends_at += chance.uniform(0.225, 0.3)
            if chance.random() > 0.05:
                session.on_packet(PEER, ttl=255, now=now)
        for packet in at(session, now):
            assert (packet.state, now < expires_at) == (UP, True)
            if chance.random() > 0.05:
                expires_at = now + 0.3 * packet.detect_mult


@pytest.mark.parametrize(("diagnostic", "lost_at"), [(1, None), (2, 0.1)])
def test_the_peers_lost_echo_is_remembered_when_the_session_is_up_again(diagnostic, lost_at):
    session = session_in(UP)
    hear(session, 0.1, state=DOWN, diagnostic=diagnostic)
    hear(session, 0.2, state=INIT)
    assert (session.state, session.peer_lost_echo_at) == (UP, lost_at)


def test_sessions_that_send_early_come_to_one_beat_and_keep_their_intervals():
    chance = random.Random(1)
    sent: dict[Session, list[float]] = {}
    for number in range(8):
        session = Session(settings(), OURS, jitter=lambda: chance.uniform(0.85, 0.9))
        at(session, number / 10)
        sent[session] = [number / 10]
    for _ in range(2000):
        now = min(session.next_deadline() for session in sent)
        for session, times in sent.items():
            times.extend(now for _ in session.packets_to_send(now=now, early=True))
    assert len({tuple(times[-100:]) for times in sent.values()}) == 1
    assert all(0.75 <= b - a <= 0.9 for times in sent.values() for a, b in pairwise(times))


def test_the_peer_is_told_each_value_of_the_profile():
    intervals = {"transmit_interval_ms": 110, "receive_interval_ms": 120, "echo_interval_ms": 130}
    session = session_in(UP, detect_multiplier=7, **intervals)
    assert at(session, 0.3) == [ControlPacket(UP, 0, 7, OURS, THEIRS, 110_000, 120_000, 130_000)]


def test_faster_sending_and_slower_detection_do_not_wait_for_the_final():
    session = session_in(UP)
    session.configure(settings(transmit_interval_ms=100, receive_interval_ms=1000))
    hear(session, required_min_rx_us=1)
    assert session.next_deadline() == 0.1
    assert [at(session, now)[0].state for now in (2.99, 3)] == [UP, DOWN]


def test_jitter_takes_at_most_a_quarter_of_the_interval():
    """Section 6.8.7."""
    session = session_in(DOWN)
    assert not session.packets_to_send(now=0.749, early=True)
    assert session.packets_to_send(now=0.75, early=True)


@pytest.mark.parametrize(
    ("state", "multiplier", "seconds"), [(UP, 5, 1.5), (UP, 50, 3), (DOWN, 5, 0)]
)
def test_admin_down_lasts_at_most_three_seconds_and_only_for_a_peer(state, multiplier, seconds):
    session = session_in(state, detect_multiplier=multiplier)
    session.shut_down(now=0.5)
    at(session, 0.499 + seconds)
    assert not session.is_finished
    at(session, 0.5 + seconds)
    assert session.is_finished


@pytest.mark.parametrize(
    ("intervals", "configured", "sent"),
    [
        ([1.39] * 3, 3, 3),
        ([1.41] * 3, 3, 5),
        ([2] * 3, 254, 255),
        ([2] * 3 + [1.01] * 197, 3, 5),
        ([2] * 3 + [1.01] * 198, 3, 3),
    ],
)
def test_three_gaps_in_200_packets_add_two_to_both_multipliers(intervals, configured, sent):
    session, now = session_in(UP, detect_multiplier=configured), 0.0
    hear(session)
    for interval in intervals:
        now += 0.3 * interval
        [packet] = hear(session, now)
    assert packet.detect_mult == sent
    detected_at = now + 0.3 * (3 if sent == configured else 5)
    assert [at(session, detected_at + s)[0].state for s in (-0.001, 0.001)] == [UP, DOWN]


def test_a_returned_echo_makes_up_for_the_lost_ones():
    session = session_in(UP, is_echo=True, jitter=0.8)
    for number in range(12):
        now = number * 0.041  # just over the default of 50 ms with this jitter
        assert session.take_echo(now=now)
        assert session.next_deadline() <= now + 0.041
        if number % 3 == 0:
            session.echo.on_returned()


def test_a_later_packet_cancels_neither_a_final_nor_a_confirmed_end():
    polled, ending = session_in(UP), session_in(ADMIN_DOWN)
    polled.on_packet(PEER._replace(is_poll=True), ttl=255, now=0.0)
    assert [packet.is_final for packet in hear(polled)] == [True]
    hear(ending, state=DOWN)
    hear(ending)
    assert ending.is_finished


def test_a_restarted_session_keeps_its_discriminator_and_history():
    old = session_in(UP)
    at(old, 60)
    new = old.restarted(settings())
    assert at(new, 60) == at(Session(settings(), OURS, jitter=lambda: 1.0), 60)
    assert (new.up_events, new.down_events, new.failed_after) == (1, 1, old.failed_after)
