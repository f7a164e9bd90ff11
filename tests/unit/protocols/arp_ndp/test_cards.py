"""A node with several cards: which one answers, and what it means when one fails."""

from dataclasses import replace
from ipaddress import ip_address, ip_network

import pytest
from tests.support.frames import interface_of, question_of_client

from ferrolb.model import InterfaceRule, ServiceKey
from ferrolb.protocols.arp_ndp import Announcer, ArpBudget, Reply, gratuitous_arp

WEB = ServiceKey("default", "web")
VIP, VIP6 = ip_address("10.0.0.5"), ip_address("fd00::5")
ALL = InterfaceRule()


def card(index, *subnets, **changes):
    subnets = frozenset(map(ip_network, subnets))
    return replace(interface_of(1, index), name=f"eth{index}", subnets=subnets, **changes)


class Node:
    """It announces the addresses; an earlier card is preferred."""

    def __init__(self, *cards, rule=ALL, addresses=(VIP, VIP6)):
        self.cards = cards
        self.now, self.greeted, self.budget = 0.0, [], ArpBudget()
        self.announcer = Announcer(refresh_s=0, budget=self.budget)
        self.announcer.seek_twins(lambda: None)
        self.reach = self.announcer.reach
        self.unplug()
        self.reach.watch(WEB, addresses)
        self.announcer.announce(WEB, dict.fromkeys(addresses, rule), now=0.0)

    def unplug(self, *indexes, keeps_subnets=True, is_deleted=False):
        """Leave exactly these cards without a carrier."""
        working = {one.index: one for one in self.cards if one.index not in indexes}
        down = [one for one in self.cards if one.index in indexes and not is_deleted]
        self.announcer.set_interfaces(working, now=0.0)
        self.reach.follow(
            working.values(),
            down={one.name: one.subnets if keeps_subnets else frozenset() for one in down},
            existing={one.name for one in (*working.values(), *down)},
        )

    def greet(self, *heard):
        """Let ten seconds pass, in which these senders reach these receivers."""
        for _ in range(10):
            for greeting in self.announcer.greetings(now=self.now):
                self.greeted.append(greeting.index)
                for receiver in (to for sender, to in heard if sender == greeting.index):
                    self.announcer.on_frame(receiver, greeting.frame, now=self.now)
            self.now += 1
        return self

    def announcing(self):
        return {frame.index for frame in self.announcer.frames_to_send(now=self.now)}

    def ask(self, *indexes, ip=VIP):
        """Return the cards that answer a client's request."""
        frame = question_of_client(ip)
        return {
            n for n in indexes if isinstance(self.announcer.on_frame(n, frame, now=self.now), Reply)
        }

    def failed_for(self, ip=VIP):
        return [one.name for one in self.reach.failed(lambda _: True) if one.serves([ip])]


JOINED = ((1, 2), (2, 1))


@pytest.mark.rule("W-20")
def test_a_twin_is_silent_only_while_both_hear_each_other():
    node = Node(card(1, "10.0.0.0/24"), card(2, "10.0.0.0/24"))
    assert node.greet((1, 2)).ask(1, 2) == {1, 2}
    assert node.greet(*JOINED).ask(1, 2) == {1}
    assert [node.greet().ask(2) for _ in range(3)] == [set(), set(), {2}]


@pytest.mark.parametrize(("heard", "asked"), [(JOINED, (2, 1)), ((), (1,))])
def test_greetings_end_although_clients_keep_asking(heard, asked):
    node = Node(card(1, "10.0.0.0/24"), card(2, "10.0.0.0/24"))
    for _ in range(9):
        node.greet(*heard).ask(*asked)
    assert sorted(node.greeted) == [1, 1, 1, 2, 2, 2]


def test_only_cards_that_could_answer_for_an_address_greet():
    cards = (card(1), card(2), card(3), card(4, base=(None, 1)))
    assert Node(*cards, addresses=()).greet().greeted == []
    rule = InterfaceRule(frozenset({"eth1", "eth2", "eth4"}))
    assert set(Node(*cards, rule=rule).greet().greeted) == {1, 2}


def test_a_greeting_waits_for_room_in_the_budget():
    node = Node(card(1), card(2))
    node.budget.take("eth1", frames=8, is_probe=False, now=0.0)
    assert [frame.index for frame in node.announcer.greetings(now=0.0)] == [2]
    assert node.greet(*JOINED).ask(1, 2) == {1}


@pytest.mark.parametrize(("heard", "later"), [(JOINED, {1}), ((), {1, 2})])
def test_the_second_card_announces_only_after_the_greetings(heard, later):
    node = Node(card(1), card(2))
    assert node.announcing() == {1}
    assert node.greet(*heard).announcing() == later


@pytest.mark.rule("W-20")
@pytest.mark.parametrize(("subnets", "answers"), [((), 2), (("10.9.0.0/24",), 1)])
def test_of_a_card_and_its_macvlan_one_answers_without_greetings(subnets, answers):
    node = Node(card(1, *subnets, base=(None, 2)), card(2))
    assert node.announcing() == node.ask(1, 2) == {answers}
    assert node.greet().greeted == []


@pytest.mark.parametrize(("rule", "answers"), [(ALL, 1), (InterfaceRule(frozenset({"eth2"})), 2)])
def test_the_mac_address_of_a_virtual_router_is_used_only_by_name(rule, answers):
    shared = card(2, "10.0.0.0/24", mac=bytes.fromhex("00005e000133"))
    node = Node(card(1), shared, rule=rule).greet()
    assert (node.announcing(), node.ask(1, 2), node.greeted) == ({answers}, {answers}, [])


@pytest.mark.parametrize("subnets", [(), ("10.0.0.0/24",)], ids=str)
def test_a_failure_ends_when_a_new_interface_gets_the_requests(subnets):
    node = Node(card(1, "10.9.0.0/24"), card(2, *subnets))
    node.ask(2)
    node.unplug(2, is_deleted=True)
    node.cards = (node.cards[0], card(3))
    node.unplug()
    assert node.failed_for() == ["eth2"]
    node.ask(3)
    assert node.failed_for() == []


@pytest.mark.rule("W-20")
def test_a_silent_twin_announces_at_once_when_the_other_is_lost():
    node = Node(card(1, "10.0.0.0/24"), card(2, "10.0.0.0/24")).greet(*JOINED)
    node.unplug(1)
    assert {one.index for one in node.announcer.frames_to_send(now=0.0)} == {2}
    assert node.failed_for() == []


@pytest.mark.rule("W-20")
@pytest.mark.parametrize(
    ("subnets", "rule", "answers"),
    [
        (("10.9.0.0/24", None), ALL, 1),
        (("10.9.0.0/24", "10.8.0.0/24"), ALL, 1),
        (("10.9.0.0/24", "10.0.0.0/24"), ALL, 2),
        (("10.0.0.0/24", None), InterfaceRule(frozenset({"eth2"})), 2),
        (("10.0.0.0/24", None), InterfaceRule(preferred=frozenset({"eth2"})), 2),
        (("10.9.0.0/24", "10.0.0.0/24"), InterfaceRule(frozenset({"eth1", "eth2"})), 2),
    ],
    ids=["spare", "neither's subnet", "subnet", "named", "named beside all", "both named"],
)
def test_of_twins_a_named_one_answers_else_that_in_the_subnet_else_the_first(
    subnets, rule, answers
):
    cards = (card(n, *filter(None, [subnet])) for n, subnet in enumerate(subnets, start=1))
    assert Node(*cards, rule=rule).greet(*JOINED).ask(1, 2) == {answers}


def test_each_address_has_its_own_twin():
    node = Node(card(1, "10.0.0.0/24"), card(2, "fd00::/64")).greet(*JOINED)
    assert (node.ask(1, 2), node.ask(1, 2, ip=VIP6)) == ({1}, {2})


def test_vlans_that_share_their_cards_mac_addresses_are_told_apart():
    first, second = card(1), card(2)
    node = Node(first, second, card(3, mac=first.mac), card(4, mac=second.mac))
    assert node.greet(*JOINED, (3, 4), (4, 3)).ask(1, 2, 3, 4) == {1, 3}


@pytest.mark.parametrize("how", [{}, {"keeps_subnets": False}, {"is_deleted": True}], ids=str)
def test_a_card_fails_for_the_addresses_of_its_subnet_until_it_is_back(how):
    node = Node(card(1, "10.9.0.0/24"), card(2, "10.0.0.0/24"))
    node.unplug(2, **how)
    node.unplug(2, **how)
    assert (node.failed_for(VIP), node.failed_for(VIP6)) == (["eth2"], [])
    assert node.reach.failed(lambda _: False) == (), "no pool lies in the subnet"
    node.unplug()
    assert node.failed_for() == []


@pytest.mark.parametrize("ip", [VIP, VIP6], ids=str)
def test_a_card_fails_for_what_was_requested_through_it_also_a_second_time(ip):
    node = Node(card(1, "10.9.0.0/24"), card(2))
    node.announcer.withdraw(WEB, now=0.0)  # another node answers
    node.ask(2, ip=ip)
    for unplugged, failed in ([1], []), ([2], ["eth2"]), ([], []), ([2], ["eth2"]):
        node.unplug(*unplugged)
        assert node.failed_for(ip) == failed


@pytest.mark.parametrize("ip", [VIP, VIP6], ids=str)
def test_frames_of_other_speakers_are_no_requests(ip):
    node, other = Node(card(1), card(2)), Announcer(refresh_s=0)
    other.set_interfaces({2: interface_of(7, 2)}, now=0.0)
    [probe] = other.probes_through(interface_of(7, 2).name, ip, None, is_ordinary=False)
    other.announce(WEB, {ip: ALL}, now=0.0)
    [question] = other.probes_through(interface_of(7, 2).name, ip, None, is_ordinary=False)
    frames = [question.frame, probe.frame]
    for frame in (*frames, *gratuitous_arp(interface_of(7).mac, VIP.packed)):
        node.announcer.on_frame(2, frame, now=0.0)
    node.unplug(2)
    assert node.failed_for(ip) == []


def test_a_spare_port_that_overheard_requests_has_not_served_them():
    for unplugged, failed in (2, []), (1, ["eth1"]):
        node = Node(card(1, "10.9.0.0/24"), card(2))
        node.announcer.withdraw(WEB, now=0.0)
        node.ask(1, 2)
        node.unplug(unplugged)
        assert node.failed_for() == failed


def test_many_requested_addresses_are_described_by_few_prefixes():
    addresses = [VIP + 3 * n for n in range(500)]
    node = Node(card(1), card(2), addresses=addresses)
    for ip in addresses:
        node.ask(2, ip=ip)
    node.unplug(2)
    (failed,) = node.reach.failed(lambda _: True)
    assert len(failed.networks) <= 4
    assert all(failed.serves([ip]) for ip in addresses)
    assert not failed.serves([ip_address("10.1.0.0")])


def test_three_greetings_are_a_second_apart_and_repeated_at_most_every_five_seconds():
    node, times = Node(card(1), card(2)), []
    for eighth in range(12 * 8):
        node.now = eighth / 8
        times += [node.now] if node.announcer.greetings(now=node.now) else []
        if node.now >= 3.875:
            node.ask(1, 2)  # a request on both suggests that the switch was rewired
    assert times == [0, 1, 2, 4, 5, 6, 9, 10, 11]


def test_at_most_32_cards_greet_and_64_are_remembered_as_failed():
    node = Node(*(card(n, f"10.{n}.0.0/24") for n in range(1, 66)))
    assert len(node.announcer.greetings(now=0.0)) == 32
    node.unplug(*range(1, 66), is_deleted=True)
    assert len(node.reach.failed(lambda _: True)) == 64


def test_an_address_is_taken_back_after_30_ms():
    node = Node(card(1))
    node.announcing()
    node.announcer.take_back(VIP, now=0.5)
    assert not node.announcer.frames_to_send(now=0.529)
    assert node.announcer.frames_to_send(now=0.531)
