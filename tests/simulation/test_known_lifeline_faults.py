"""Faults that crash detection by FIN could have: put back, each is seen in the simulation.

Each scenario is clean without its fault.
"""

import pytest
from tests.support.failover_soak import KILLED_S
from tests.support.failover_world import FailoverWorld

from ferrolb.protocols.arp_ndp import AddressProbe, address_probe
from ferrolb.protocols.gossip import lifelines
from ferrolb.protocols.gossip.lifelines import Lifelines
from ferrolb.protocols.gossip.timers import Timer, TimerKind

OWNER = 1
"""It connects to the others, and has one of the addresses."""


def settled() -> FailoverWorld:
    world = FailoverWorld(1, nodes=8)
    world.start(3)
    world.run(0.2)
    assert {OWNER} in world.owners().values()
    return world


def false_alarms(world: FailoverWorld, began: float) -> list:
    return [one for one in world.crash_reports if one[0] >= began] + world.moves(began)


def kill(world: FailoverWorld | None = None) -> list:
    """Return the addresses that are not taken over in time."""
    world = world or settled()
    began, owned = world.now, set(world.speakers[f"n{OWNER}"].announcer.addresses)
    assert owned
    world.kill(OWNER)
    world.run(KILLED_S)
    return list(owned - {ip for at, _, ip in world.claims if at > began})


def rest() -> list:
    """Outlast the time limit of the gossip's other connections."""
    world = settled()
    began, sockets = world.now, world.sockets(OWNER)
    world.run(8)
    return false_alarms(world, began) + [one.stream for one in sockets if one.is_closed]


def grow() -> list:
    """Add speakers, so that some are no longer neighbours."""
    world = settled()
    for number in range(4, 9):
        world.boot(number, join=range(1, number))
        world.run(0.5)
    return world.crash_reports


def stop() -> list:
    """Stop a speaker whose last datagrams are lost."""
    world = settled()
    world.loss = 1.0
    world.leave(OWNER)
    world.loss = 0.0
    world.kill(OWNER)
    world.run(0.1)
    return world.crash_reports


def reject() -> list:
    """Reset the connections of a speaker that pauses for a moment, and refuse new ones."""
    world = settled()
    began, attempts = world.now, world.connections.attempts
    world.connections.rejecting.add(f"n{OWNER}")
    world.freeze(OWNER)
    for socket in world.sockets(OWNER):
        world.connections.reset(socket)
        world.connections.reset(socket.peer)
    world.run(0.1)
    world.thaw(OWNER)
    world.run(4)
    is_flooded = world.connections.attempts - attempts > 12
    return false_alarms(world, began) + ["too many connections"] * is_flooded


def lose_conntrack_entries() -> list:
    world = settled()
    began = world.now
    for socket in world.sockets(OWNER):
        world.connections.forget(socket, noticed_s=0.5)
    world.run(1)
    return false_alarms(world, began) + kill(world)


def restart_before_the_fin() -> list:
    world = settled()
    world.kill(3, fin_s=(2, 2))
    world.run(0.7)
    world.boot(3, join=[1, 2])
    world.run(1)
    began = world.now
    world.run(1)
    return false_alarms(world, began)


def forge_fins(world: FailoverWorld) -> None:
    for socket in world.sockets(OWNER):
        world.connections.inject_fin(socket.peer)


def middlebox() -> list:
    """Let the others receive a FIN in the name of a speaker that needs 10 ms to answer."""
    world = settled()
    began = world.now
    pause_during_fins(world, 0.01)
    return world.moves(began) + [one for one in world.crash_reports if one[2] != f"n{OWNER}"]


def pause_during_fins(world: FailoverWorld, pause_s: float) -> None:
    world.freeze(OWNER)
    forge_fins(world)
    world.run(pause_s)
    world.thaw(OWNER)
    world.run(1)


def middlebox_again() -> list:
    world = settled()
    pause_during_fins(world, 0.0)
    began = world.now
    pause_during_fins(world, 0.1)
    return false_alarms(world, began)


def keep_the_time_limit(self: Lifelines, stream, peer, now: float) -> None:
    establish(self, stream, peer, now)
    self._context.set_timer(Timer(TimerKind.LIFELINE, stream), now + 10)


establish = Lifelines._establish

FAULTS = {
    "a FIN is ignored": (kill, Lifelines, "on_ended", Lifelines.on_failed),
    "the next owner probes as long as ever": (
        kill,
        AddressProbe,
        "on_crashed",
        lambda *_, **_k: None,
    ),
    "idle connections are closed after 10 s": (rest, Lifelines, "_establish", keep_the_time_limit),
    "a former neighbour gets no goodbye": (grow, lifelines, "GOODBYE", b""),
    "a speaker stops without goodbye": (stop, Lifelines, "stop", lambda *_, **_k: None),
    "a reset counts as a crash": (reject, Lifelines, "on_failed", Lifelines.on_ended),
    "refused connections are retried without backoff": (reject, lifelines, "RETRY_MAX_S", 0.25),
    "a time-out counts as a crash": (
        lose_conntrack_entries,
        Lifelines,
        "on_failed",
        Lifelines.on_ended,
    ),
    "a lost connection is not replaced": (
        lose_conntrack_entries,
        Lifelines,
        "on_failed",
        lambda *_, **_k: None,
    ),
    "a late FIN accuses the next process": (
        restart_before_the_fin,
        lifelines._Line,
        "is_outdated",
        False,
    ),
    "the segment is not probed after a FIN": (middlebox, address_probe, "CRASH_SLOTS", 0),
    "a forged FIN is answered with a bare FIN": (middlebox, lifelines, "GOODBYE", b""),
    "a middlebox is believed twice": (middlebox_again, Lifelines, "_is_trusted", lambda *_: True),
}


@pytest.mark.rule("W-40")
@pytest.mark.parametrize("name", FAULTS)
def test_a_fault_that_is_put_back_is_seen(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    scenario, *patch = FAULTS[name]
    assert scenario() == []
    monkeypatch.setattr(*patch)
    assert scenario() != []


@pytest.mark.rule("L1")
def test_an_owner_that_is_paused_during_a_forged_fin_wins_its_addresses_back() -> None:
    world = settled()
    began, before = world.now, world.owners()
    pause_during_fins(world, 0.1)
    assert world.moves(began)
    assert world.owners() == before
    assert world.doubles(began + 0.12) == []
    last_claims = {ip: {node} for at, node, ip in world.claims if at > began}
    assert last_claims.items() <= before.items()


@pytest.mark.rule("L1")
def test_a_fin_that_is_read_after_a_freeze_takes_nothing_from_the_restarted_owner() -> None:
    world = settled()
    owned = set(world.speakers[f"n{OWNER}"].announcer.addresses)
    for successor in (2, 3):
        world.freeze(successor)
    world.kill(OWNER)
    world.run(0.5)
    world.boot(OWNER, join=[])
    world.run(1)
    assert owned <= set(world.speakers[f"n{OWNER}"].announcer.addresses)
    began = world.now
    world.freeze(OWNER)  # for a moment, as on a busy node
    for successor in (2, 3):
        world.thaw(successor)
    world.run(0.04)
    world.thaw(OWNER)
    world.run(0.5)
    assert {node for at, node, ip in world.claims if at > began and ip in owned} <= {OWNER}
