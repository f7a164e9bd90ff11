"""Every pair of events keeps the invariants of `Ownership`, and old faults do not."""

from itertools import product

import pytest
from tests.support.ownership.nodes import SETTINGS
from tests.support.ownership.planted import FAULTS
from tests.support.ownership_pairs import EVENTS, ROLES, Case, case_at, case_of, faults_of
from tests.support.ownership_world import ANNOTATIONS, Network, Setup, World
from tests.support.repetitions import variants

from ferrolb.decisions.election import Rules
from ferrolb.decisions.failover import owner_macs, takeovers
from ferrolb.decisions.liveness import EchoMonitor, Reachability, speakers
from ferrolb.protocols.arp_ndp import ArpBudget
from ferrolb.protocols.records import Replica


@pytest.mark.rule("L1", "L2")
@pytest.mark.parametrize(("first", "second"), [*product(EVENTS, EVENTS)])
def test_a_pair_of_events(first, second):
    """Roles, settings, sizes and networks take turns; the long profile tries all roles."""
    number = sum(map([*EVENTS].index, (first, second)))
    turn, settings = number % len(ROLES), [*SETTINGS][number % len(SETTINGS)]
    for roles in variants(ROLES[turn], long=ROLES[:turn] + ROLES[turn + 1 :]):
        case = case_of(first, second, roles, seed=0, settings=settings)
        assert faults_of(case) == [], case


@pytest.mark.parametrize(("event", "network"), [*product(EVENTS, Network)])
def test_one_event_on_the_owner(event, network):
    for annotation in list(ANNOTATIONS)[[*Network].index(network) :: len(Network)]:
        case = Case(Setup(annotation=annotation, network=network), ((0.0, event, 0),))
        assert faults_of(case) == [], case


@pytest.mark.parametrize("rule", Rules)
def test_a_rule_is_in_force_in_a_generated_pair(rule):
    worlds = (World(case_at(seed).setup).start() for seed in range(10))
    assert any(rule in world.rules_in_force for world in worlds)


RARE = {
    "a node does not count its own silence against another": Case(
        Setup(annotation="spread", network=Network.ISOLATED, seed=670808),
        ((0.0, "long silence", 0), (2.9, "short silence", 1)),
    ),
    "both sides of a failed gossip choose one successor": Case(
        Setup(annotation="spread", network=Network.ISOLATED, seed=726196),
        ((0.0, "gossip fails", 0), (0.9, "long silence", 1)),
    ),
    "a returning owner learns of a successor whose speaker has crashed": Case(
        Setup(annotation="address-count", network=Network.SUPPRESSING, seed=535064),
        ((0.0, "long silence", 1), (2.9, "crash", 0)),
    ),
    "a leaving speaker does not stand in by an old record": Case(
        Setup(annotation="address-count", network=Network.ISOLATED, seed=313646),
        ((0.0, "reboot", 0), (0.1, "restart", 1)),
    ),
    "a watcher that was cut off retracts its reports": Case(
        Setup(nodes=4, network=Network.ISOLATED, seed=796440),
        ((0.0, "cable, then a port that blocks", 1), (4.1, "short silence", 2)),
    ),
    "an address that both sides of a failed gossip have taken moves when they rejoin": Case(
        Setup(
            nodes=4,
            annotation="failback=never",
            network=Network.ISOLATED,
            is_local=False,
            seed=951970,
        ),
        ((0.0, "maintenance", 0), (0.0, "gossip fails", 1)),
    ),
    "a speaker that the gossip has not found again does not hang": Case(
        Setup(annotation="failback=never", network=Network.ISOLATED, seed=603408),
        ((0.0, "gossip fails", 1), (4.1, "gossip fails", 0)),
    ),
    "a successor answers the waiting clients, although it dies before they ask again": Case(
        Setup(nodes=4, annotation="failback=2s", failover_s=3.0, seed=842308),
        ((0.0, "reboot", 0), (4.1, "reboot", 1)),
    ),
}


@pytest.mark.parametrize("name", RARE)
def test_a_pair_that_needs_rare_timing(name):
    assert faults_of(RARE[name]) == []


def a_suspected_speaker_is_a_dead_node(patch):
    patch.setattr(speakers, "HANG_S", 0.0)


def a_few_misses_are_a_death(patch):
    def judge(_monitor, _node, watched, **_):
        return Reachability(3 * (watched.misses >= 10))

    patch.setattr(EchoMonitor, "_judge", judge)


def only_frames_tell_of_a_new_owner(patch):
    def merge(self, record, *, now, real=Replica.merge):
        return (record.term < 2 or record.node == self._node) and real(self, record, now=now)

    patch.setattr(Replica, "merge", merge)


def a_node_that_is_cut_off_takes_over(patch):
    def has_witness(self, owner, ev, *_, **__):
        self._on_witness(owner, ev.now)

    patch.setattr(takeovers.Takeovers, "_seek_witness", has_witness)


def nobody_stands_in(patch):
    patch.setattr(owner_macs, "shared_segments", lambda *_: [])


def frames_are_not_counted(patch):
    patch.setattr(ArpBudget, "take", lambda *_, **__: None)


@pytest.mark.parametrize(
    ("fault", "event", "invariant"),
    [
        (a_suspected_speaker_is_a_dead_node, "pause", "no move without a reason"),
        (a_few_misses_are_a_death, "short silence", "no move without a reason"),
        (only_frames_tell_of_a_new_owner, "long silence", "one MAC address"),
        (a_node_that_is_cut_off_takes_over, "long silence", "no move without a reason"),
        (nobody_stands_in, "restart", "an answer"),
        (frames_are_not_counted, "cable, then a port that blocks", "the budget"),
    ],
)
def test_an_old_fault_is_detected(monkeypatch, fault, event, invariant):
    fault(monkeypatch)
    setups = (Setup(nodes=2, annotation="failback=never", seed=seed) for seed in range(8))
    returning = (
        Setup(nodes=2, is_local=False, network=n, seed=s) for n in Network for s in range(8)
    )
    setups = (*setups, *returning)
    cases = (Case(setup, ((0.0, event, role),)) for setup in setups for role in (0, 1))
    assert any(found.startswith(invariant) for case in cases for found in faults_of(case))


@pytest.mark.parametrize(
    ("planted", "event", "invariant"),
    [
        ("a failover takes 5 s", "reboot", "an answer"),
        ("a restart moves the address", "restart", "no move without a reason"),
        ("two nodes answer for 3 s", "maintenance", "one MAC address"),
    ],
)
def test_the_judge_finds_a_planted_fault(planted, event, invariant):
    with FAULTS[planted]:
        faults = faults_of(Case(Setup(), ((0.0, event, 0),)))
    assert any(found.startswith(invariant) for found in faults)
