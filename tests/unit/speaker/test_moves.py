"""An address that moves by the plain rule: a client is answered at every step, by one."""

import asyncio
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from itertools import permutations

import pytest
from tests.fakes.virtual_time import run_virtual
from tests.support.announcing_speaker import IP, AnnouncingSpeaker, view

from ferrolb.decisions.announce import View
from ferrolb.decisions.failover.steps import YIELD_S
from ferrolb.model import EXCLUDE_LABEL, MacAddress, Node, NodeName
from ferrolb.protocols.arp_ndp import ArpPacket, Claimed, Interface, Reply, encode_arp
from ferrolb.speaker.interfaces.handover import Handover

N1, N2, N3 = NAMES = (NodeName("n1"), NodeName("n2"), NodeName("n3"))
CLIENT = MacAddress(b"\x02\xff\x00\x00\x00\x01")


class Segment:
    """Three speakers on one wire. Each hears of a change when the test says so."""

    def __init__(self, before: View) -> None:
        self.speakers = {name: AnnouncingSpeaker(name) for name in NAMES}
        self.answering: list[set[str]] = []
        """Which node has answered the client, after each frame."""
        self.claimed: Callable[[AnnouncingSpeaker], object] = AnnouncingSpeaker.act
        for number, speaker in enumerate(self.speakers.values(), 1):
            mac = MacAddress(bytes((2, 0, 0, 0, 0, number)))
            port = Interface(
                index=1, name="eth0", mac=mac, link_local=None, has_arp=True, has_ndp=False
            )
            speaker.announcer.set_interfaces({1: port}, now=0.0)
            speaker.passes.set_view(before)
            self.step(speaker)
        for _ in range(10):
            self.pass_time(1.2)  # the bursts of the first owner end
        del self.answering[:-1]

    def pass_time(self, seconds: float) -> None:
        for speaker in self.speakers.values():
            speaker.now += seconds
        for speaker in self.speakers.values():
            self.step(speaker)

    def hear(self, name: NodeName, after: View) -> None:
        """A speaker hears of the change, and makes its pass."""
        speaker = self.speakers[name]
        speaker.passes.set_view(after)
        self.step(speaker)

    def step(self, speaker: AnnouncingSpeaker) -> None:
        speaker.run()
        self.ask()
        for sent in speaker.announcer.frames_to_send(now=speaker.now):
            for other in self.speakers.values():
                if other is not speaker:
                    outcome = other.announcer.on_frame(1, sent.frame, now=other.now)
                    if isinstance(outcome, Claimed):
                        self.claimed(other)
            self.ask()

    def ask(self) -> None:
        """Ask as a client without a cache does."""
        question = encode_arp(
            ArpPacket(
                destination=MacAddress(b"\xff" * 6),
                source=CLIENT,
                operation=1,
                sender_mac=CLIENT,
                sender_ip=b"\xc0\x00\x02\x09",
                target_mac=MacAddress(bytes(6)),
                target_ip=IP.packed,
            )
        )
        self.answering.append(
            {
                name
                for name, speaker in self.speakers.items()
                if isinstance(speaker.announcer.on_frame(1, question, now=speaker.now), Reply)
            }
        )


def cluster(*nodes: Node, members: Iterable[NodeName] = NAMES) -> View:
    """Return a view in which n1 is preferred to n2, and that to n3."""
    found = {name: Node(name=name) for name in NAMES} | {node.name: node for node in nodes}
    everywhere = view(nodes=frozenset(NAMES), preferred={N1: 2, N2: 1})
    return replace(everywhere, nodes=found, members=frozenset(members))


MOVES: dict[str, tuple[View, View]] = {
    "maintenance begins": (cluster(), cluster(Node(name=N1, is_in_maintenance=True))),
    "maintenance ends": (cluster(Node(name=N1, is_in_maintenance=True)), cluster()),
    "excluded by label": (cluster(), cluster(Node(name=N1, labels={EXCLUDE_LABEL: ""}))),
    "a speaker joins": (cluster(members=(N2, N3)), cluster()),
}


@pytest.mark.rule("L1", "L2", "C-22")
@pytest.mark.parametrize("order", list(permutations(NAMES)), ids="-".join)
@pytest.mark.parametrize("move", MOVES)
def test_every_question_has_an_answer_whoever_hears_of_the_change_first(
    move: str, order: Sequence[NodeName]
) -> None:
    before, after = MOVES[move]
    segment = Segment(before)
    for name in order:
        segment.hear(name, after)
    assert all(segment.answering)
    [owner] = segment.answering[-1]
    assert owner not in segment.answering[0]
    segment.answering.clear()
    segment.pass_time(YIELD_S)
    assert all(names == {owner} for names in segment.answering)


@pytest.mark.rule("C-12", "L2")
@pytest.mark.parametrize("hears_s", [0.05, 0.6])
def test_a_speaker_that_ends_answers_until_the_next_owner_speaks(hears_s: float) -> None:
    segment = Segment(cluster())
    leaving = segment.speakers[N1]
    handover = Handover(leaving.announcer)

    async def leave() -> bool:
        return True

    async def end() -> float:
        loop = asyncio.get_running_loop()
        began = loop.time()
        segment.claimed = lambda speaker: handover.on_claim(IP) if speaker is leaving else None
        ending = asyncio.create_task(handover.run(leave))
        await asyncio.sleep(hears_s)
        segment.ask()
        for name in (N3, N2):
            segment.hear(name, cluster(members=(N2, N3)))
        await ending
        return loop.time() - began

    assert run_virtual(end()) == pytest.approx(hears_s)
    assert all(segment.answering)
    assert segment.answering[-1] == {N2}
