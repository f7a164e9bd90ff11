"""After a speaker is lost, only some Services are decided again. Deciding all changes nothing."""

import asyncio
from dataclasses import replace
from random import Random

import pytest
from tests.fakes.memory_api import merge
from tests.programs.cluster import REPORT_S, bare, in_virtual_time
from tests.programs.manifests import served
from tests.programs.objects import (
    OWN,
    annotated,
    flags,
)
from tests.programs.places import observe, routed
from tests.programs.scenario import DEAD_S
from tests.support.cluster import advertisement, pool

from ferrolb.speaker.program import _Speaker

ANNOTATIONS = (
    {},
    {"ferrolb.io/failback": "10m"},
    {"ferrolb.io/failback": "never"},
    {"ferrolb.io/placement": "spread"},
    {"ferrolb.io/placement": "spread", "ferrolb.io/failback": "immediate"},
    {"ferrolb.io/nodes": "in-subnet"},
)
BGP = (
    {
        "kind": "BGPPeer",
        "metadata": {"namespace": OWN, "name": "router"},
        "spec": {"myASN": 64500, "peerASN": 64501, "peerAddress": "10.0.8.1"},
    },
    {"kind": "BGPAdvertisement", "metadata": {"namespace": OWN, "name": "all"}, "spec": {}},
)


def services(random, nodes):
    for number in range(6):
        yield from served(f"plain{number}")
    for number in range(2):
        homes = random.sample(nodes, random.randint(1, 3))
        yield from served(f"local{number}", homes=homes, externalTrafficPolicy="Local")
    for port in (80, 81):
        shared = {"metallb.io/allow-shared-ip": "key", "metallb.io/loadBalancerIPs": "10.0.0.99"}
        yield from served(f"shared{port}", annotations=shared, ports=[{"port": port}])
    yield from served("split", annotations={"ferrolb.io/address-count": "3"})


def state_of(speaker):
    """Return what a speaker announces, stands in for, checks and waits for."""
    machine = speaker._speakers.failover.machine
    state = {"records": dict(machine.records), "routes": dict(speaker._bgp._routes._wanted)}
    state["placement"] = dict(machine._plan._addresses)
    for key, each in machine._groups.announcements.items():
        state[key] = (
            type(each.state),
            each.answering and replace(each.answering, verdict=None),
            each.stand_in,
            each.listens_on,
            # only a successor's clocks: a takeover leaves them as they were until the next pass
            None if each.answering else (each.able_since, each.vacant_since),
            key in machine._pending._deadlines,
            set(machine._dependencies._by_key.get(key, ())),
        )
    return state


async def assert_full_pass_changes_nothing(cluster, speakers):
    for name in sorted(speakers.keys() & cluster.tasks.keys()):
        speaker = speakers[name]
        await speaker._shared.decided.wait()
        before = state_of(speaker)
        speaker._wake()
        await speaker._shared.decided.wait()
        assert state_of(speaker) == before, name


async def lose_speakers(seed, speakers):
    random = Random(seed)
    nodes = [f"n{number}" for number in random.sample(range(1, 50), random.randint(4, 5))]
    turn, kind = divmod(seed, len(ANNOTATIONS))
    has_bgp = turn % 2 == 1
    objects = (
        pool("a", "10.0.0.0/24"),
        merge(advertisement(), {"metadata": {"annotations": ANNOTATIONS[kind]}}),
        *(BGP if has_bgp else ()),
        *services(random, nodes),
    )
    async with bare(nodes, flags("gossip", restart_grace_s=random.choice([0, 3, 60]))) as cluster:
        cluster.add_router("10.0.8.1", asn=64501)
        cluster.apply(*objects)
        cluster.start("c1")
        await asyncio.sleep(3)
        early = nodes[: random.randint(1, 2)]
        for wave in (early, nodes[len(early) :]):  # so that some addresses await their failback
            cluster.deploy(*wave)
            await asyncio.sleep(REPORT_S)
        assert all(each["layer2"] for each in observe(cluster).values())
        assert bool(routed(cluster)) == has_bgp
        if random.random() < 0.2:
            cluster.change(annotated(f"Node {random.choice(nodes)}", "maintenance"))
        await asyncio.sleep(1)
        for name in (nodes[-1], random.choice(nodes[:-1])):
            if random.random() < 0.5:
                cluster.kill(name)
            else:
                cluster.stop(name)
            for wait_s in (0.013, DEAD_S):
                await asyncio.sleep(wait_s)
                await assert_full_pass_changes_nothing(cluster, speakers)


QUICK = (0, 2, 3, 4, 5, 6, 9, 49)
"""Each annotation, and BGP twice. In 49, the loss makes another node await a failback."""


@pytest.mark.parametrize(
    "seed",
    [seed if seed in QUICK else pytest.param(seed, marks=pytest.mark.long) for seed in range(60)],
)
@in_virtual_time
async def test_a_full_pass_after_a_loss_changes_nothing(monkeypatch, seed):
    speakers = {}

    async def remember(speaker, run=_Speaker.run):
        speakers[speaker._shared.node] = speaker
        await run(speaker)

    monkeypatch.setattr(_Speaker, "run", remember)
    await lose_speakers(seed, speakers)
