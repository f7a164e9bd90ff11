"""The budget of ARP frames, alone and in the announcer."""

from ipaddress import ip_address
from itertools import cycle

import pytest
from tests.support.frames import interface_of, question_of_client

from ferrolb.decisions.failover.prober import TRIES, TRY_S
from ferrolb.model import InterfaceRule, ServiceKey
from ferrolb.protocols.arp_ndp import Announcer, ArpBudget, Interface, Reply


def taken(budget, *, is_probe, now=0.0, interface="eth0"):
    return sum(
        budget.take(interface, frames=1, is_probe=is_probe, now=now) is None for _ in range(99)
    )


def test_neither_probes_nor_announcements_starve_the_other_kind():
    budget = ArpBudget()
    assert [taken(budget, is_probe=kind) for kind in (False, True)] == [8, 3]
    assert taken(budget, is_probe=True, now=1.0) == 0
    assert [taken(budget, is_probe=kind, now=1.1) for kind in (True, False)] == [6, 5]
    assert taken(budget, is_probe=True, now=1.1, interface="eth1") == 6


def test_a_flood_of_probes_from_others_leaves_room_for_a_takeover():
    budget = ArpBudget()
    assert all(budget.take_answer("eth0", to=bytes([host]), now=0.0) for host in range(99))
    assert taken(budget, is_probe=True) == 5


def test_beyond_the_limit_a_probe_after_a_second_gets_its_reply_at_the_third_try():
    budget = ArpBudget()
    assert budget.take_answer("eth0", to=b"early", now=0.0)
    assert taken(budget, is_probe=False, now=0.5) + taken(budget, is_probe=True, now=0.5) == 10
    assert budget.take_answer("eth0", to=b"late", now=0.6)
    tries = [budget.take_answer("eth0", to=b"early", now=1.0 + TRY_S * n) for n in range(TRIES)]
    assert tries == [False, False, True]


def test_retries_of_a_probe_leave_room_for_the_first_of_other_hosts():
    budget = ArpBudget()
    assert budget.take("eth0", frames=6, is_probe=False, now=0.0) is None
    assert sum(budget.take_answer("eth0", to=b"deaf", now=0.0) for _ in range(6)) == 2
    assert all(budget.take_answer("eth0", to=host, now=0.0) for host in (b"a", b"b", b"c"))
    assert not budget.has_room("eth0", now=0.0)
    assert budget.take_answer("eth0", to=b"deaf", now=1.0)


def probed(count):
    """Return addresses of a node at its limit, and a function that tells if it answers a probe."""
    budget, ips = ArpBudget(), [ip_address("192.0.2.10") + number for number in range(count)]
    owner, other = Announcer(refresh_s=0, budget=budget), Announcer(refresh_s=0)
    owner.set_interfaces({1: interface_of(1)}, now=0.0)
    other.set_interfaces({1: interface_of(2)}, now=0.0)
    owner.announce(ServiceKey("shop", "web"), dict.fromkeys(ips, InterfaceRule()), now=0.0)
    taken(budget, is_probe=False)

    def is_answered(ip, *, to=None, now=0.0):
        (probe,) = other.probes_through("eth0", ip, to, is_ordinary=False)
        return isinstance(owner.on_frame(1, probe.frame, now=now), Reply)

    return ips, is_answered


def test_a_probe_for_another_address_is_no_retry_unless_it_asks_whether_the_speaker_lives():
    ips, is_answered = probed(10)
    assert [is_answered(ip, to=interface_of(1).mac) for ip in ips[:3]] == [True, False, False]
    assert all(map(is_answered, ips))


@pytest.mark.parametrize("count", [1, 3, 6, 20])
def test_a_speaker_of_0_5_that_goes_on_probing_never_meets_twelve_silent_rounds(count):
    ips, is_answered = probed(count)
    turns = cycle(ips)
    rounds = [
        [is_answered(next(turns), now=number * 0.005) for _ in ips[:3]] for number in range(400)
    ]
    assert "-" * 12 not in "".join("+" if any(answers) else "-" for answers in rounds)


def test_the_budget_grows_with_more_than_seven_addresses():
    budget = ArpBudget()
    budget.addresses = 10
    assert [taken(budget, is_probe=kind) for kind in (True, False)] == [30, 30]


def test_announcements_wait_for_room_and_none_is_lost():
    announcer = Announcer(refresh_s=0, budget=ArpBudget())
    link = Interface(
        index=2, name="eth0", mac=b"\x02" * 6, link_local=None, has_arp=True, has_ndp=False
    )
    announcer.set_interfaces({2: link}, now=0.0)
    ips = [ip_address("192.0.2.10") + number for number in range(3)]
    announcer.announce(ServiceKey("shop", "web"), dict.fromkeys(ips, InterfaceRule()), now=0.0)
    assert len(announcer.frames_to_send(now=0.0)) == 6
    announcer.reassert(now=0.1)
    assert [frame.ip for frame in announcer.frames_to_send(now=0.1)] == [ips[0]] * 2
    assert announcer.next_deadline() == 1.05
    assert {frame.ip for frame in announcer.frames_to_send(now=1.05)} == set(ips[1:])


def test_a_claim_is_answered_only_while_there_is_room():
    budget, ip = ArpBudget(), ip_address("192.0.2.10")
    announcer = Announcer(refresh_s=0, budget=budget)
    announcer.set_interfaces({1: interface_of(1)}, now=0.0)
    announcer.announce(ServiceKey("shop", "web"), {ip: InterfaceRule()}, now=0.0)
    claim = question_of_client(ip, client=ip)
    assert sum(taken(budget, is_probe=kind) for kind in (False, True)) == 11
    assert announcer.on_frame(1, claim, now=0.5).reply is None
    assert announcer.on_frame(1, claim, now=60.0).reply is not None


def test_the_eighth_address_is_the_first_that_raises_the_limit():
    for addresses, frames in (7, 11), (8, 8 * 6):
        budget = ArpBudget()
        budget.addresses = addresses
        assert sum(taken(budget, is_probe=kind) for kind in (True, False)) == frames


def test_a_probe_is_a_retry_for_900_ms():
    budget = ArpBudget()
    taken(budget, is_probe=False)
    answered = [budget.take_answer("eth0", to=b"host", now=now) for now in (0, 0.89, 0.9)]
    assert answered == [True, False, True]


def test_a_new_interface_does_not_renew_the_budget_of_another():
    budget = ArpBudget()
    taken(budget, is_probe=True)
    taken(budget, is_probe=True, now=1.0, interface="eth1")
    assert taken(budget, is_probe=True, now=1.0) == 0
