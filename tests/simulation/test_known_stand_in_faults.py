"""Faults that standing in and delayed failback could have: put back, each is seen.

Each scenario is clean without its fault.
"""

from dataclasses import replace
from math import inf
from random import Random

import pytest
from tests.support.failover_soak import SILENCE_S, _be_absent
from tests.support.failover_world import mac_of
from tests.support.stand_in_world import StandInWorld
from tests.support.two_card_world import TwoCardWorld

from ferrolb.decisions.election import elect
from ferrolb.decisions.failover import Takeover, absences, holders
from ferrolb.decisions.failover.absences import Absences
from ferrolb.decisions.failover.electorate import Electorate
from ferrolb.decisions.failover.holders import Holders
from ferrolb.decisions.failover.standing_in import StandingIn
from ferrolb.model import InterfaceRule
from ferrolb.protocols.arp_ndp import StandIns, gratuitous_arp


def settled(**settings):
    world = StandInWorld(1, nodes=3, client_card=2, has_subnet=True, services=2, **settings)
    world.start(3)
    world.run(2.5)
    return world, min(min(owners) for owners in world.owners().values())


def next_in_line(world, owner):
    """Return an address of the owner, and the second node in its election."""
    ip = min(ip for ip, owners in world.owners().items() if owner in owners)
    return ip, int(elect(ip, ("n1", "n2", "n3"), scores={})[1].removeprefix("n"))


def absent(fault, **settings):
    def run():
        world, owner = settled(**settings)
        random = Random(1)
        random.sample = lambda *_: [owner, *({1, 2, 3} - {owner})]
        _be_absent(world, random, 3, fault)
        return world.breaches

    return run


def stall_for_long():
    world, owner = settled()
    world.freeze(owner)
    world.run(3.6)
    return [ip for ip, owners in world.owners().items() if owner in owners]


def restart_after_a_long_stall():
    """The next node hears the returning owner's claim before its gossip."""
    world, owner = settled()
    world.freeze(owner)
    world.run(3.6)
    world.cut(owner, gossip="in, out")
    world.thaw(owner)
    world.run(0.05)
    world.heal()
    world.run(1)
    began = world.now
    world.stop(owner)
    world.run(0.5)
    return [line for line in world.moves(began) if f"n{owner} " not in line]


def restart_after_a_lost_carrier():
    """The next node's card was away for a moment, so it has to pass the test again."""
    world, owner = settled()
    _, second = next_in_line(world, owner)
    world.unplug(second, 2)
    world.run(0.2)
    world.plug(second, 2)
    world.run(3)
    began = world.now
    world.stop(owner)
    world.run(0.5)
    return [line for line in world.moves(began) if f"n{owner} " not in line]


def stop_while_the_next_is_killed():
    """The third node probes for the killed one, and the one that leaves still answers."""
    world, owner = settled()
    ip, second = next_in_line(world, owner)
    world.kill(second)
    began = world.now
    world.stop(owner)
    world.run(1)
    claims = [at for at, _, claimed in world.claims if claimed == ip and at > began]
    return [] if claims and claims[0] - began < 0.1 else ["it is taken over late"]


def lose_sight_of_both():
    """The third node has seen the owner stall, and then neither its return nor the second node."""
    world, owner = settled()
    _, second = next_in_line(world, owner)
    (third,) = {1, 2, 3} - {owner, second}
    began = world.now
    world.freeze(owner)
    world.run(1.5)
    world.cut(third, gossip="in, out")
    world.thaw(owner)
    world.run(3.5)
    return world.doubles(began)


def return_slowly():
    """The new speaker waits for its proxy, so other nodes are preferred meanwhile."""
    world, owner = settled()
    began = world.now
    world.stop(owner)
    world.delay_readiness(owner, node_s=0, proxy_s=2)
    world.boot(owner, join={1, 2, 3} - {owner})
    world.run(3)
    return [line for line in world.moves(began) if f"n{owner} " not in line]


def beside_an_older_speaker():
    world, owner = settled()
    older = min({1, 2, 3} - {owner})
    complete = world._completed
    world._completed = lambda report, speaker: (
        TwoCardWorld._completed(world, report, speaker)
        if speaker is world.speakers[f"n{older}"]
        else complete(report, speaker)
    )
    world._publish(world.speakers[f"n{older}"])
    world.run(2)
    world.kill(owner)
    world.run(0.5)
    return [line for line in world.trace if "stands in" in line]


def displaced(failback="never"):
    """Return a cluster in which an owner has died and is back, that node, and the owners now."""
    world, owner = settled(failback=failback)
    world.crash(owner)
    world.run(1)
    before = world.owners()
    world.boot(owner, join={1, 2, 3} - {owner})
    world.run(3)
    return world, owner, before


def changes(world, before):
    return [ip for ip, owners in world.owners().items() if owners != before[ip]]


def come_back():
    world, _, before = displaced()
    return changes(world, before)


def come_back_later():
    world, owner, before = displaced("5s")
    early = changes(world, before)
    world.run(3)
    return early + ["no return"] * ({owner} not in world.owners().values())


def lose_the_only_carrier():
    """The node hears no other speaker while it is unplugged, and its frames work first."""
    world, owner = settled(failback="never")
    world.cut(owner, gossip="in, out", frames="in, out")
    world.unplug(owner, 2)
    world.run(2)
    before = world.owners()
    world.plug(owner, 2)
    world.cut(owner, gossip="in, out")
    world.run(1.5)
    world.heal()
    world.run(3)
    return changes(world, before)


def restart_the_holders():
    world, owner, before = displaced()
    for number in {1, 2, 3} - {owner}:
        world.stop(number)
        world.run(0.7)
        world.boot(number, join={1, 2, 3} - {number}, ready_s=1)
        world.run(5)
    return changes(world, before)


def lose_an_address():
    """The holders forget their addresses, and no other speaker sees a reason for that."""
    world, owner, _ = displaced()
    for number in {1, 2, 3} - {owner}:
        speaker = world.speakers[f"n{number}"]
        speaker.announcer.set_interfaces({}, now=world.now)
    world.run(10)
    return [] if {owner} in world.owners().values() else ["nobody answers"]


def hold_twice():
    """A node that returns misses the holders' answers, and claims its addresses."""
    world, owner = settled(failback="never")
    world.crash(owner)
    world.run(1)
    world.cut(owner, frames="in, out")
    world.boot(owner, join={1, 2, 3} - {owner})
    world.run(1)
    world.heal()
    world.run(1.5)
    return [ip for ip, owners in world.owners().items() if len(owners) != 1]


def cross_claims():
    """A paused holder goes on just as its successor claims the address, and both withdraw."""

    def paused():
        world, owner = settled(failback="never", filtered=(1, 2, 3))
        world.freeze(owner)
        return world, owner, world.now

    rehearsal, _, began = paused()
    rehearsal.run(0.5)
    claimed = min(at for at, _, _ in rehearsal.claims if at > began)
    world, owner, began = paused()
    world.run(claimed - began - 0.0001)
    world.thaw(owner)
    world.run(2)
    return ["a long silence"] if world.silence(began) > SILENCE_S else []


def assume_support(self, reports, **others):
    on_members(
        self, {name: replace(one, stands_in=True) for name, one in reports.items()}, **others
    )


def without_own_report(self, reports, **others):
    on_members(self, {name: one for name, one in reports.items() if name != self._node}, **others)


def never_return(self, ip, *, failback_s, now):
    return holder_of(self, ip, failback_s=inf, now=now)


def probe_anyway(self, ip):
    self.find_out(ip, InterfaceRule())


def answer_clients_only(self, *asked, is_client):
    return mac_for(self, *asked, is_client=True) if is_client else None


def forget_doubts(self, key, addresses, *, now):
    found = absent_owner(self, key, addresses, now=now)
    if key in self._leaders:
        self._leaders[key] = self._leaders[key]._replace(is_doubtful=False)
    return found


def decide_nothing(self, found, *, now):
    before = len(self._actions)
    on_answer(self, found, now=now)
    del self._actions[before:]


on_answer, absent_owner = Takeover.on_answer, StandingIn.absent_owner
on_members, holder_of, mac_for = Absences.on_members, Holders.holder_of, StandIns._mac_for

FAULTS = {
    "a goodbye moves the address": (
        absent("rollout"),
        Takeover,
        "_as_stand_in",
        lambda *_, **_k: None,
    ),
    "the node is not watched": (absent("kill, then a crash"), absences, "MISSES", 10**9),
    "a shutdown goes unnoticed": (absent("shutdown"), Absences, "on_going_down", lambda *_: None),
    "the grace never ends": (absent("no return"), Absences, "_until", lambda *_: 1e9),
    "a stall gets the full grace": (stall_for_long, absences, "STALL_GRACE_S", 60.0),
    "the segment is not tested": (
        absent("kill, then a restart", filtered=(1, 2, 3)),
        StandIns,
        "_has_passed",
        lambda *_: True,
    ),
    "an owner that has answered a probe is not recorded": (
        restart_after_a_long_stall,
        Takeover,
        "on_answer",
        decide_nothing,
    ),
    "the second is believed once the owner's grace is over": (
        lose_sight_of_both,
        StandingIn,
        "absent_owner",
        forget_doubts,
    ),
    "a card that returns is not tested": (
        restart_after_a_lost_carrier,
        Absences,
        "on_members",
        without_own_report,
    ),
    "a speaker that leaves holds its successor back": (
        stop_while_the_next_is_killed,
        Absences,
        "is_leaving",
        lambda *_, **_k: False,
    ),
    "a starting speaker loses its addresses": (
        return_slowly,
        Electorate,
        "with_absent",
        lambda self, name: self._among(self.members | {name}),
    ),
    "a node that returns does not probe": (come_back, Holders, "is_known", lambda *_: True),
    "probes without a carrier count": (lose_the_only_carrier, Holders, "on_cut_off", probe_anyway),
    "a delayed failback never comes": (come_back_later, Holders, "holder_of", never_return),
    "a restarted holder does not ask its stand-in": (
        restart_the_holders,
        StandIns,
        "_mac_for",
        answer_clients_only,
    ),
    "a holder is believed for ever": (lose_an_address, holders, "VERIFY_S", 1e9),
    "a new holder is believed for a second": (cross_claims, holders, "VERIFY_S", 1.0),
    "two holders do not settle": (hold_twice, Holders, "ranks_before", lambda *_: False),
    "older speakers are ignored": (beside_an_older_speaker, Absences, "on_members", assume_support),
}


@pytest.mark.parametrize("name", FAULTS)
def test_a_fault_that_is_put_back_is_seen(name, monkeypatch):
    scenario, *patch = FAULTS[name]
    assert scenario() == []
    monkeypatch.setattr(*patch)
    assert scenario() != []


def test_a_forged_claim_silences_a_holder_only_for_a_moment():
    world, owner, before = displaced()
    world.run(30)  # the first node probes seldom by now
    began = world.now
    for ip in before:
        for frame in gratuitous_arp(mac_of(owner, 2), ip.packed):
            world.transmit(owner, frame, 2)
    world.run(2)
    assert 0 < world.silence(began) < 0.5
    assert changes(world, before) == []
