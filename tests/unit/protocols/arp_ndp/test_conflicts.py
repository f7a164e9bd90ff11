"""Which claims are reported: those of a host that has the address and keeps it."""

from ipaddress import IPv4Address

from ferrolb.model import MacAddress
from ferrolb.protocols.arp_ndp import (
    ASK_S,
    GONE_S,
    ROUND_INTERVAL_S,
    ROUNDS,
    ROUNDS_PER_TICK,
    ConflictBegun,
    ConflictEnded,
    ConflictWatch,
)

# Not imported, so that a change of the code fails a test.
CONFIRM_S = 5.5
ANSWER_S = 2.0
MAX_CLAIMANTS = 256

VIP = IPv4Address("10.0.0.5")
HOST, OTHER = MacAddress(bytes.fromhex("0200000000bb")), MacAddress(bytes.fromhex("0200000000cc"))


def run(watch, *, until, has_it=lambda _ip, _now: None):
    """Work all deadlines; `has_it` returns the MAC that answers for an address, if one does."""
    told = []
    while (now := watch.next_deadline()) is not None and now <= until:
        questions, ended = watch.on_deadline(now=now)
        told += [(now, one) for one in ended]
        for ip in questions:
            mac = has_it(ip, now)
            begun = None if mac is None else watch.on_claim(ip, mac, now=now)
            told += [] if begun is None else [(now, begun)]
    return told


def test_host_that_already_has_the_address_is_found_by_probing():
    watch = ConflictWatch()
    watch.hold(VIP, now=0.0)
    told = run(watch, until=60.0, has_it=lambda *_: HOST)
    assert told == [(2 * CONFIRM_S, ConflictBegun(VIP, HOST))]


def test_address_that_nobody_else_has_is_asked_for_once():
    watch = ConflictWatch()
    watch.hold(VIP, now=0.0)
    assert watch.next_deadline() == CONFIRM_S
    assert watch.on_deadline(now=CONFIRM_S) == ([VIP], [])
    assert watch.next_deadline() is None


def test_burst_of_a_handover_is_no_conflict():
    watch = ConflictWatch()
    for number in range(ROUNDS):
        assert watch.on_claim(VIP, HOST, now=number * ROUND_INTERVAL_S) is None
    assert run(watch, until=3600.0) == []
    assert watch.next_deadline() is None


def test_conflict_is_told_once_and_ends_when_nobody_answers_any_more():
    watch = ConflictWatch()
    watch.on_claim(VIP, HOST, now=0.0)
    told = run(watch, until=3600.0, has_it=lambda _, now: HOST if now < 600.0 else None)
    (_, begun), (at, ended) = told
    assert (begun, ended) == (ConflictBegun(VIP, HOST), ConflictEnded(VIP))
    assert 600.0 - ASK_S + GONE_S <= at <= 600.0 + GONE_S + ASK_S
    assert watch.next_deadline() is None


def test_address_that_is_not_held_any_more_is_nobodys_conflict():
    watch = ConflictWatch()
    watch.on_claim(VIP, HOST, now=0.0)
    watch.release(VIP)
    assert watch.next_deadline() is None
    assert watch.on_claim(VIP, HOST, now=CONFIRM_S) is None


def test_claims_under_ever_new_names_hide_nobody():
    """A stranger sends a claim a second, each from another MAC; a host has the address."""
    watch = ConflictWatch()
    found = None
    for second in range(60):
        watch.on_claim(VIP, MacAddress(bytes((2, 0, 0, 0, 1, second))), now=float(second))
        for _, begun in run(watch, until=second + 0.5, has_it=lambda *_: OTHER):
            found = found or begun
    assert found == ConflictBegun(VIP, OTHER)


def test_claims_to_thousands_of_addresses_are_followed_for_some():
    watch = ConflictWatch()
    for number in range(5000):
        watch.on_claim(VIP + number, HOST, now=0.0)
    told = run(watch, until=60.0, has_it=lambda *_: HOST)
    assert len(told) == MAX_CLAIMANTS


def test_questions_for_many_new_addresses_go_out_in_parts():
    watch = ConflictWatch()
    for number in range(ROUNDS_PER_TICK + 1):
        watch.hold(VIP + number, now=0.0)
    first, _ = watch.on_deadline(now=CONFIRM_S)
    second, _ = watch.on_deadline(now=CONFIRM_S)
    assert (len(first), len(second)) == (ROUNDS_PER_TICK, 1)


def test_a_host_gets_its_time_to_answer():
    watch = ConflictWatch()
    watch.on_claim(VIP, HOST, now=0.0)
    assert watch.on_deadline(now=CONFIRM_S) == ([VIP], [])
    assert watch.next_deadline() == CONFIRM_S + ANSWER_S
    assert watch.on_claim(VIP, HOST, now=CONFIRM_S + 0.1) == ConflictBegun(VIP, HOST)


def test_a_conflict_ends_after_three_unanswered_probes_30_seconds_apart():
    watch, asked_at = ConflictWatch(), []
    watch.on_claim(VIP, HOST, now=0.0)
    assert watch.on_claim(VIP, HOST, now=10.0)
    told = run(watch, until=3600.0, has_it=lambda _, now: asked_at.append(now))
    assert (asked_at, told) == ([40, 70, 100], [(130, ConflictEnded(VIP))])
