"""After a speaker is lost, only some Services are decided again. Deciding all changes nothing."""

import asyncio
from dataclasses import replace
from random import Random

import pytest
from tests.fakes.memory_api import merge
from tests.fakes.memory_segment import replace_sockets_with_segment
from tests.fakes.virtual_time import run_virtual
from tests.support.cluster import advertisement, pool
from tests.support.fast_cluster import DEAD_S, crash, fast_cluster, served
from tests.support.memory_cluster import OWN

from ferrolb.model import MAINTENANCE_ANNOTATION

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


async def assert_full_pass_changes_nothing(cluster):
    for name in sorted(cluster.speakers.keys() & cluster.tasks.keys()):
        speaker = cluster.speakers[name]
        await speaker._shared.decided.wait()
        before = state_of(speaker)
        speaker._wake()
        await speaker._shared.decided.wait()
        assert state_of(speaker) == before, name


async def lose_speakers(seed):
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
    async with fast_cluster(nodes, objects, restart_grace_s=random.choice([0, 3, 60])) as cluster:
        early = nodes[: random.randint(1, 2)]
        for wave in (early, nodes[len(early) :]):  # so that some addresses await their failback
            for name in wave:
                cluster.start_speaker(name)
            await asyncio.sleep(2)
        assert all(each["layer2"] for each in cluster.observe().values())
        assert bool(cluster.network.routed()) == has_bgp
        if random.random() < 0.2:
            maintenance = {"metadata": {"annotations": {MAINTENANCE_ANNOTATION: "true"}}}
            await cluster.api.patch(f"/api/v1/nodes/{random.choice(nodes)}", maintenance)
        await asyncio.sleep(1)
        for name in (nodes[-1], random.choice(nodes[:-1])):
            if random.random() < 0.5:
                crash(cluster, name)
            else:
                cluster.tasks.pop(name).cancel()
            for wait_s in (0.013, DEAD_S):
                await asyncio.sleep(wait_s)
                await assert_full_pass_changes_nothing(cluster)


QUICK = (0, 2, 3, 4, 5, 6, 9, 49)
"""Each annotation, and BGP twice. In 49, the loss makes another node await a failback."""


@pytest.mark.parametrize(
    "seed",
    [seed if seed in QUICK else pytest.param(seed, marks=pytest.mark.long) for seed in range(60)],
)
def test_a_full_pass_after_a_loss_changes_nothing(monkeypatch, seed):
    replace_sockets_with_segment(monkeypatch)
    run_virtual(lose_speakers(seed))
