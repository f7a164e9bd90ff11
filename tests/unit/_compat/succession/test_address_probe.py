"""Which addresses are found free, and when."""

from ipaddress import IPv4Address

from ferrolb._compat.succession import AddressProbe
from ferrolb.model import NodeName

OWNER, OTHER = NodeName("owner"), NodeName("other")
IPS = [IPv4Address(f"10.0.0.{n}") for n in range(1, 41)]


def run(probe, *, until, now=0.0, answering=()):
    """Let time pass with hosts that answer at once; return when each address was found free."""
    free = {}
    while (due := probe.next_deadline()) is not None and due <= until:
        now = max(now, due)
        found = probe.on_deadline(now=now)
        free |= dict.fromkeys(found.free, now)
        for ip in found.questions:
            if ip in answering:
                probe.on_answer(ip, now=now)
    return free


def seeking(*ips, owner=OWNER):
    probe = AddressProbe(chance=lambda: 0.5)
    for ip in ips:
        probe.seek(ip, owner, now=0.0)
    return probe


def test_an_address_is_free_after_sixty_silent_milliseconds():
    free = run(seeking(IPS[0]), until=1.0)
    assert list(free) == [IPS[0]]
    assert 0.0599 <= free[IPS[0]] <= 0.0651


def test_an_owner_that_answers_for_one_address_keeps_them_all():
    probe = seeking(*IPS)
    assert run(probe, until=5.0, answering=set(IPS)) == {}


def test_a_stranger_that_has_one_address_does_not_hinder_the_others():
    free = run(seeking(*IPS), until=5.0, answering={IPS[3]})
    assert free.keys() == set(IPS) - {IPS[3]}
    assert max(free.values()) < 0.3


def test_a_ping_that_is_answered_frees_nothing_for_a_while():
    probe = seeking(IPS[0])
    run(probe, until=0.05)
    probe.on_heard(OWNER, now=0.05)
    assert run(probe, until=0.29) == {}
    assert run(probe, until=1.0, now=0.29).keys() == {IPS[0]}


def test_rounds_are_not_made_up_for_after_a_stall():
    """A program that stood still has asked nobody: time alone frees nothing."""
    probe = seeking(IPS[0])
    assert probe.on_deadline(now=0.0).free == []
    assert probe.on_deadline(now=10.0).free == []


def test_what_is_free_stays_so_for_half_a_second():
    probe = seeking(IPS[0])
    (at,) = run(probe, until=1.0).values()
    assert probe.is_free(IPS[0], now=at + 0.4)
    assert not probe.is_free(IPS[0], now=at + 0.6)
    assert probe.next_deadline() is None


def test_an_address_that_nobody_wants_any_more_is_not_asked_for():
    probe = seeking(IPS[0])
    probe.seek(IPS[1], OTHER, now=0.0)
    probe.abandon(IPS[0])
    assert probe.owners == {OTHER}
    assert run(probe, until=1.0).keys() == {IPS[1]}


def test_an_owner_that_goes_on_answering_is_asked_ever_less_often():
    """The gossip can be torn for days, between all nodes."""
    probe = seeking(*IPS[:9])
    answering, asked, now = set(IPS), 0, 0.0
    while now < 60:
        found = probe.on_deadline(now=now)
        asked += len(found.questions)
        for ip in found.questions:
            probe.on_answer(ip, now=now)
        now = max(now, probe.next_deadline())
    assert asked < 150
    assert run(probe, until=now + 7, now=now, answering=answering) == {}
    assert len(run(probe, until=now + 14, now=now + 7)) == 9


def test_the_silence_of_an_owner_that_is_trusted_again_frees_nothing():
    """Its frames were lost, and its denial has come through: see whether it answers now."""
    probe = seeking(IPS[0])
    run(probe, until=0.03)
    probe.on_trusted(OWNER)
    assert run(probe, until=0.07, now=0.03) == {}
    (at,) = run(probe, until=1.0, now=0.07).values()
    assert probe.is_free(IPS[0], now=at)
    probe.on_trusted(OWNER)
    assert not probe.is_free(IPS[0], now=at)


def test_an_owner_that_is_trusted_again_is_asked_without_delay():
    probe = seeking(IPS[0])
    probe.on_answer(IPS[0], now=0.0)
    assert probe.next_deadline() > 0.1
    probe.on_trusted(OWNER)
    assert probe.next_deadline() == 0.0


def test_an_owner_that_is_suspected_anew_is_asked_without_delay():
    probe = seeking(IPS[0])
    run(probe, until=0.01)
    probe.on_heard(OWNER, now=0.01)
    probe.on_suspected(OWNER)
    probe.hasten(OWNER)
    assert run(probe, until=0.1, now=0.01).keys() == {IPS[0]}


def test_a_frame_during_a_pause_does_not_postpone_its_address():
    probe = seeking(*IPS[:2])
    for ip in (IPS[0], IPS[1], IPS[1]):
        probe.on_answer(ip, now=0.0)
    assert len(run(probe, until=0.5)) == 2


def test_silence_before_a_suspicion_does_not_count_twice():
    probe = seeking(IPS[0])
    probe.on_trusted(OWNER)
    assert run(probe, until=0.25) == {}
    probe.on_suspected(OWNER)
    assert 0.3099 <= run(probe, until=1.0, now=0.25)[IPS[0]] <= 0.3151
