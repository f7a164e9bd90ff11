"""What a speaker tells administrators and its other parts about an address or a node."""

import pytest
from tests.support.builders import make_key
from tests.support.frames import mac_of
from tests.support.ownership_world import Setup, World

from ferrolb.decisions.election import PROTOCOL, elect
from ferrolb.decisions.failover import states
from ferrolb.decisions.failover.losses import lost_speakers
from ferrolb.decisions.liveness import Speaker

REQUEST = states.HandoverRequest("n2", ask=None, at=0)
RIVAL = states.PeerAnnouncement("n2", "eth0", mac_of(2), at=0)
RUNNING, SUSPECTED = Speaker(PROTOCOL), Speaker(PROTOCOL, is_suspected=True)
KEY = make_key("s0")


def cluster(**setup):
    """Return a cluster with one address, and its nodes in the order of the election."""
    world = World(Setup(addresses=1, **setup)).start()
    return world, [world.nodes[name] for name in elect(*world.addresses, world.nodes, scores={})]


@pytest.mark.parametrize(
    ("state", "text"),
    [
        (states.Waiting("why"), "waiting: why"),
        (states.TakingOver("n2", "why", ()), "taking over: why"),
        (states.Probing(), "probing: another host may use the address"),
        (states.HandingOver(REQUEST), "handing over: n2 has asked for the address"),
        (states.Leaving(since=0), "leaving: it may not keep the address"),
        (states.Provisional("n2"), "provisional: neither n2 nor any other host answers"),
        (states.Elected(), "elected: not all speakers keep records"),
        (states.Deferring(RIVAL), "deferring: it has lost the API server, and n2 answers"),
    ],
)
def test_a_state_in_words(state, text):
    assert ": ".join(states.describe(state)) == text


def test_at_rest_all_agree_on_the_owner_and_only_its_loss_matters():
    world, (owner, second, third) = cluster()
    [ip] = world.addresses
    assert second.process.machine.services.affected_by_loss({third.name}) == []
    for node in owner, second:
        machine = node.process.machine
        services = machine.services
        assert services.is_likely_owner(ip) == (node is owner)
        first, *_ = elect(ip + 1, world.nodes, scores={})
        assert services.is_likely_owner(ip + 1) == (node.name == first)
        assert services.affected_by_loss({owner.name}) == [KEY]
        assert [*services.unsettled()] == []
        assert machine.node_at(third.mac) == third.name
        for key in KEY, make_key("unknown"):
            assert not services.is_pinned(key)
            assert not services.has_consented(key)
            assert services.election_key(key) is None


def test_an_owner_that_is_not_the_elected_node_is_named_first_by_all():
    world, (elected, owner, third) = cluster(annotation="failback=never")
    world.strike(elected, "maintenance", 0.2)
    world.run(0.5)
    for node in elected, third:
        assert node.process.decisions[KEY].verdict.order == (owner.name, elected.name, third.name)


def test_a_takeover_that_is_stuck_says_why_and_listens_for_clients():
    world, (owner, other) = cluster(nodes=2)
    world.strike(other, "cut")
    world.run(1)
    services, [ip] = other.process.machine.services, world.addresses
    why = (
        f"no speaker reaches {owner.name} by ICMP echo or at the gossip's port, "
        "but no other host answers this node either"
    )
    assert [*services.unsettled()] == [(ip, "taking over", why)]
    assert services.overheard(KEY) == ((ip,), ("eth0",))


@pytest.mark.parametrize(
    ("fault", "cause"),
    [("stale", "{} does not consent"), ("stopped", "the speaker of {} has ended")],
)
def test_an_owner_without_an_endpoint_is_overruled(fault, cause):
    world, (owner, other) = cluster(nodes=2)
    world.strike(owner, fault)
    world.strike(owner, "no_endpoint")
    world.run(1 if fault == "stale" else 0.3)
    why = f"{cause.format(owner.name)}, and may not keep the address"
    assert other.process.machine.services.describe(KEY) == ("owning", why)


def test_a_third_nodes_failed_probes_end_the_restart_grace():
    world, (owner, successor, third) = cluster()
    nodes = successor.process.machine.nodes
    assert not nodes.is_restarting(owner.name)
    world.strike(owner, "stopped")
    world.run(2)
    assert (nodes.is_restarting(owner.name), nodes.absent_owners()) == (True, {owner.name: True})
    third.process.deliver(third.process.machine.nodes.on_not_serving, owner.name)
    world.run(0.3)
    assert successor.process.machine.liveness.speakers.fails_probes(owner.name)
    assert world.answers(*world.addresses) == {successor.name}


@pytest.mark.parametrize(
    ("size", "watchers", "is_confirmed"), [(2, 1, True), (3, 1, False), (3, 2, True)]
)
def test_a_death_needs_a_second_speakers_word_if_there_is_one(size, watchers, is_confirmed):
    world, (*alive, victim) = cluster(nodes=size)
    for node in alive[:watchers]:
        node.process.machine.nodes.watch_also(frozenset(world.nodes))
    world.run(1)
    nodes = alive[0].process.machine.nodes
    assert tuple(nodes.silence_report(has_flows=True)) == (set(), set())
    world.strike(victim, "down")
    world.run(1)
    assert tuple(nodes.silence_report(has_flows=True)) == (
        {victim.name},
        {victim.name} if is_confirmed else set(),
    )


@pytest.mark.parametrize(
    ("after", "lost"),
    [
        ({"n1": RUNNING, "n2": SUSPECTED}, {"n2", "n3"}),
        ({"n1": RUNNING, "n4": RUNNING}, set()),
        ({"n1": Speaker(PROTOCOL, has_api=False)}, set()),
    ],
)
def test_a_change_of_members_is_a_mere_loss_only_if_nothing_else_has_changed(after, lost):
    assert lost_speakers(dict.fromkeys(["n1", "n2", "n3"], RUNNING), after) == lost
