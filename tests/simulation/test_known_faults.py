"""Faults that speakers have had, here or elsewhere: put back, each is seen in the simulation.

So a clean run of `make soak` says something. Each scenario is clean without its fault.
"""

from collections.abc import Callable
from dataclasses import replace

import pytest
from tests.support import failover_world
from tests.support.failover_world import FailoverWorld
from tests.support.switches import Switch

from ferrolb.decisions.announce import View
from ferrolb.decisions.failover import TRANSITIONS, Event, State, Takeover, takeover
from ferrolb.decisions.failover.electorate import Electorate
from ferrolb.protocols.arp_ndp import address_probe
from ferrolb.protocols.gossip import failure_detector, urgent_broadcasts

Scenario = Callable[[], list[str]]
SILENCE_S = 0.38


def settled(seed: int, nodes: int = 3, **settings) -> tuple[FailoverWorld, int]:
    """Return a cluster at rest, and the node that has the first address."""
    world = FailoverWorld(seed, nodes=nodes, **settings)
    world.start(nodes)
    world.run(0.2)
    (owner,) = next(iter(world.owners().values()))
    return world, owner


def breaches(world: FailoverWorld, began: float, *, may_move: bool = True) -> list[str]:
    """Return what a client would complain about."""
    found = [f"{one.ip} is answered by two" for one in world.doubles(began)]
    if (silence := world.silence(began)) > SILENCE_S:
        found.append(f"nobody answers for {silence:.2f} s")
    return found if may_move else found + world.moves(began)


def crash(nodes: int = 3, **settings) -> list[str]:
    """Let the node with most addresses die: a single successor may hear of it early by chance."""
    world, _ = settled(nodes, nodes, **settings)
    owner = max(world.speakers.values(), key=lambda one: len(one.announcer.addresses)).number
    began = world.now
    world.crash(owner)
    world.run(1.5)
    return breaches(world, began) + [one for one in world.moves(began) if "announces" not in one]


def start() -> list[str]:
    """Let an owner return that needs some time until it announces anything."""
    world, owner = settled(4)
    world.crash(owner)
    world.run(2)
    began = world.now
    world.boot(owner, join=[n for n in (1, 2, 3) if n != owner], ready_s=1.0)
    world.run(3)
    return breaches(world, began)


def start_alone() -> list[str]:
    """Let a speaker decide before it has learned of the others."""
    world, owner = settled(4)
    newcomer = owner % 3 + 1
    world.crash(newcomer)
    world.run(2)
    began = world.now
    world.boot(newcomer, join=(), ready_s=0.0)
    world.run(0.3)
    return breaches(world, began)


def freeze(lasts_s: float, **checks: bool) -> Scenario:
    def run() -> list[str]:
        found: list[str] = []
        for seed in range(10, 15):  # the pings of each come at other times
            world, owner = settled(seed)
            began = world.now
            world.freeze(owner)
            world.run(lasts_s)
            world.thaw(owner)
            world.run(1.5)
            found += breaches(world, began, **checks)
        return found

    return run


def tear(*, is_suppressing: bool = False) -> list[str]:
    """Cut the owner's gossip, and not its frames."""
    world, owner = settled(5)
    world.switch = Switch() if is_suppressing else None
    world.run(1)
    began = world.now
    world.partition([owner], [number for number in (1, 2, 3) if number != owner])
    world.run(30)
    return breaches(world, began, may_move=False)


def die_behind_a_switch_that_answers() -> list[str]:
    world, owner = settled(3)
    world.switch = Switch()
    world.run(1)
    world.crash(owner)
    world.run(8)
    return [f"{ip} is left to n{owner}" for ip, owners in world.owners().items() if owner in owners]


def only_itself(electorate: Electorate, view: View, *, now: float) -> View:
    """Leave out all others, not the suspects alone."""
    found = trusted(electorate, view, now=now)
    if electorate.with_silent() is not None:
        return replace(found, members=frozenset({electorate._node}))
    return found


def without(*rows: tuple[State, Event]) -> tuple[object, str, object]:
    """Return the patch that makes these events lead to STANDBY."""
    return takeover, "TRANSITIONS", TRANSITIONS | dict.fromkeys(rows, State.STANDBY)


trusted = Electorate.trusted

FAULTS = {
    "a speaker that starts takes all addresses for its own": (
        start_alone,
        (Takeover, "_contest", lambda *_, **_k: False),
    ),
    "missed pings are counted and not timed": (
        freeze(0.3, may_move=False),
        (failure_detector._Pulse, "patience_s", lambda *_: 0.0),
    ),
    "the window is too thin": (freeze(0.3, may_move=False), (failure_detector, "MISSES", 3)),
    "a suspicion reaches nobody else": (
        lambda: crash(14, services=15),
        (urgent_broadcasts.UrgentBroadcasts, "tell", lambda *_, **_k: None),
    ),
    "what came during a freeze is answered after it": (
        freeze(1.01),
        (failover_world, "STALLED_S", 99.0),
    ),
    "the segment is not asked before an address is taken": (tear, (address_probe, "SLOTS", 0)),
    "whose answer to that comes is not looked at": (
        lambda: tear(is_suppressing=True),
        (Takeover, "on_answer", lambda *_, **_k: None),
    ),
    "whoever suspects a node takes its addresses": (
        lambda: crash(5, services=15),
        (Electorate, "trusted", only_itself),
        (Takeover, "on_answer", lambda *_, **_k: None),
    ),
    "a successor does not give back": (
        freeze(1.0),
        (Takeover, "on_claimed", lambda *_, **_k: False),
    ),
    "a successor gives back before the owner is ready": (
        start,
        without((State.TAKEN_OVER, Event.OWNER_JOINED), (State.OWNER, Event.OWNER_JOINED)),
        (failover_world, "patience_s", lambda *_: 0.0),
    ),
    "a switch's answer counts as life": (
        die_behind_a_switch_that_answers,
        (Takeover, "_may_be_proxy", lambda *_: False),
    ),
}


@pytest.mark.parametrize("name", FAULTS)
def test_a_fault_made_anew_is_seen(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    scenario, *patches = FAULTS[name]
    assert scenario() == []
    for patch in patches:
        monkeypatch.setattr(*patch)
    assert scenario() != []
