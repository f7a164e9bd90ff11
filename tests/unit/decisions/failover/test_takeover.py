"""The state machine by itself: this node is A, and B is the owner unless a test says otherwise."""

from collections import Counter
from dataclasses import replace
from ipaddress import ip_address, ip_network

import pytest
from tests.support.announcing import A, B, ad, ends, make_view, match, prefer
from tests.support.builders import make_service
from tests.support.failover_world import interface_of

from ferrolb.decisions.announce import Announce
from ferrolb.decisions.election import Report
from ferrolb.decisions.failover import (
    TRANSITIONS,
    Decide,
    ProbeUnheld,
    ProbeUnicast,
    SendTest,
    State,
    Takeover,
    Withdraw,
    takeover,
)
from ferrolb.decisions.failover.probes import MAX_PROXY_MACS
from ferrolb.model import MacAddress, ServiceKey
from ferrolb.protocols.arp_ndp import Announcer, Claimed, Found

KEY = ServiceKey("default", "web")
IP = ip_address("10.20.30.1")
VIEW = make_view(ad(preferredNodeSelectors=prefer((1, match(node=B)))))


def mac(number):
    return MacAddress(bytes((6, 0)) + number.to_bytes(4))


def announcer_of(number):
    announcer = Announcer(refresh_s=0)
    card = replace(interface_of(number), subnets=frozenset({ip_network("10.20.30.0/24")}))
    announcer.set_interfaces({1: card}, now=0.0)
    return announcer


class Node:
    """Holds what the machine decides. Each step of a story is a method, followed by a pass."""

    def __init__(self):
        self.own, self.other = announcer_of(1), announcer_of(2)
        self.machine = Takeover(
            A,
            chance=lambda: 0.5,
            wire=self.own.stand_ins,
            grace_s=5,
            answers_unicast=lambda _: True,
        )
        self.now, self.view, self.held, self.actions = 10.0, VIEW, (), []
        self.service, self.report = make_service("web", status=str(IP)), None

    def tell(self, story):
        for step in story.split():
            getattr(self, step)()
            self.decide()
        return self

    def decide(self):
        decision = self.machine.decide(
            KEY, self.service, ends(anywhere=True), self.view, held=self.held, now=self.now
        )
        self.held = decision.addresses if isinstance(decision, Announce) else ()

    def members(self, names, *, suspects=(), dead=()):
        self.view = replace(VIEW, members=frozenset(names))
        self.machine.on_members(
            dict.fromkeys(names, self.report),
            suspects=frozenset(suspects),
            dead=frozenset(dead),
            now=self.now,
        )

    def support(self):
        """Both speakers can stand in, and the test answers pass."""
        self.report = Report(stands_in=True, attachments=self.other.stand_ins.attachments())
        self.trust()
        [test] = [one for one in self.round() if isinstance(one, SendTest)]
        for sent in self.own.stand_ins.tests(test.path):
            acknowledgement = self.other.on_frame(1, sent.frame, now=self.now)
            self.own.on_frame(1, acknowledgement.frame, now=self.now)

    def withhold(self):
        """The owner reports that it does not announce an address, as another host may use it."""
        self.report = replace(self.report, is_withholding=True)
        self.trust()

    def kernel(self):
        """The owner's node answers for its own address."""
        [(_, its_mac, ip)] = self.report.attachments
        self.machine.on_answer(Found(ip, its_mac, is_answer=True), now=self.now)

    def expire(self):
        self.now += 6
        self.machine.on_deadline(now=self.now)

    def trust(self):
        self.members({A, B})

    def suspect(self):
        self.members({A, B}, suspects={B})

    def bury(self):
        self.members({A}, dead={B})

    def leave(self):
        self.members({A})

    def delete(self):
        self.service = None

    def lose(self):
        self.held = ()

    def renumber(self):
        """Give the Service another address while its owner is suspected."""
        self.service = make_service("web", status=str(IP + 1))
        self.suspect()

    def answer(self, sender=1):
        self.machine.on_answer(Found(IP, mac(sender), is_answer=True), now=self.now)

    def claim(self):
        self.machine.on_claimed(Claimed(IP, mac(1), None), [KEY], now=self.now)
        if Withdraw((KEY,)) in self.machine.take_actions():
            self.held = ()

    def round(self):
        self.machine.take_actions()
        self.now = max(self.now, self.machine.next_deadline())
        self.machine.on_deadline(now=self.now)
        actions = self.machine.take_actions()
        self.actions += actions
        return actions

    def wait(self):
        """Let the probes go unanswered."""
        for _ in range(100):
            if Decide({KEY}) in self.round():
                return


STORIES = {
    "trust": State.STANDBY,
    "leave": State.OWNER,
    "leave delete": State.STANDBY,
    "leave trust": State.HANDING_OVER,
    "leave trust claim": State.STANDBY,
    "leave suspect": State.TAKEN_OVER,
    "leave lose": State.OWNER,
    "leave renumber": State.PROBING,
    "suspect": State.PROBING,
    "suspect answer": State.PROBING,
    "suspect trust": State.PROBING,
    "suspect trust answer": State.STANDBY,
    "suspect trust wait": State.HANDING_OVER,
    "suspect leave": State.OWNER,
    "suspect delete": State.STANDBY,
    "suspect wait": State.TAKEN_OVER,
    "suspect wait bury": State.TAKEN_OVER,
    "suspect wait claim": State.PROBING,
    "suspect wait lose": State.PROBING,
    "suspect wait leave": State.OWNER,
    "suspect wait delete": State.STANDBY,
    "suspect wait trust": State.HANDING_OVER,
    "suspect wait trust claim": State.STANDBY,
    "suspect wait trust suspect": State.TAKEN_OVER,
    "suspect wait trust lose": State.STANDBY,
    "suspect wait trust leave": State.OWNER,
    "suspect wait trust delete": State.STANDBY,
    "support leave": State.STANDING_IN,
    "support leave expire": State.OWNER,
    "support leave answer": State.OWNER,
    "support leave delete": State.STANDBY,
    "support leave trust": State.STANDING_IN,
    "support leave trust expire": State.STANDBY,
    "support suspect": State.PROBING,
    "support suspect kernel": State.STANDING_IN,
    "support suspect kernel expire": State.PROBING,
    "support withhold leave": State.OWNER,
    "support withhold suspect kernel": State.PROBING,
}


@pytest.mark.parametrize("story", STORIES)
def test_a_story_ends_in_its_state_and_only_three_states_announce(story):
    node = Node().tell(story)
    assert node.machine.state_of(KEY) is STORIES[story]
    assert bool(node.held) == (
        STORIES[story] in {State.OWNER, State.TAKEN_OVER, State.HANDING_OVER}
    )


def test_each_transition_of_the_diagram_happens_in_a_story(monkeypatch):
    seen, after = set(), takeover._after
    monkeypatch.setattr(takeover, "_after", lambda *row: seen.add(row) or after(*row))
    for story in STORIES:
        Node().tell(story)
    assert TRANSITIONS.keys() <= seen


def test_an_address_is_taken_after_twelve_probes_in_60_ms():
    node = Node().tell("suspect wait")
    assert node.actions.count(ProbeUnheld(IP)) == 12
    assert node.now == pytest.approx(10.06)


@pytest.mark.parametrize("story", ["suspect delete", "suspect wait delete"])
def test_nothing_is_left_to_do_for_a_deleted_service(story):
    node = Node().tell(story)
    if node.machine.next_deadline() is not None:
        node.round()
    assert node.machine.next_deadline() is None


def test_made_up_answers_for_a_dead_owner_neither_multiply_probes_nor_stop_the_takeover():
    """Each round is answered from 100 new MAC addresses."""
    node = Node().tell("bury")
    for number in range(13):
        actions = node.round()
        assert Counter(map(type, actions))[ProbeUnicast] <= MAX_PROXY_MACS == 8
        for sender in range(100):
            node.answer(100 * number + sender)
        node.actions += node.machine.take_actions()
    assert Decide({KEY}) in node.round()
    probed = {one.mac for one in node.actions if isinstance(one, ProbeUnicast)}
    assert probed == {mac(number) for number in range(8)}


def test_an_owner_that_was_hidden_among_made_up_answers_gets_its_address_back():
    node = Node().tell("bury")
    for sender in range(100, 100 + MAX_PROXY_MACS):
        node.answer(sender)
    node.tell("answer wait")
    assert node.held
    node.machine.on_claimed(Claimed(IP, mac(1), None, is_answer=True), [KEY], now=node.now)
    assert ProbeUnicast(IP, mac(1)) in node.machine.take_actions()
    assert not node.tell("claim").held
