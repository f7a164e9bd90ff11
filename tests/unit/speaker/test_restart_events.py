"""After a long absence, a speaker repeats `nodeAssigned` only if another Event may be newer."""

import asyncio

import pytest
from tests.fakes.memory_segment import replace_sockets_with_segment
from tests.fakes.virtual_time import run_virtual
from tests.support.cluster import advertisement, pool
from tests.support.fast_cluster import crash, fast_cluster, served, start_after_long_absence

NODES = ("n1", "n2")


@pytest.fixture(autouse=True)
def _without_sockets(monkeypatch):
    replace_sockets_with_segment(monkeypatch)


async def is_repeated(*, grace_s=60, do_all_crash=False, **service):
    objects = (pool("a", "10.0.0.0/24"), advertisement(), *served("web", **service))
    async with fast_cluster(NODES, objects, restart_grace_s=grace_s) as cluster:
        for name in NODES:
            cluster.start_speaker(name)
        await asyncio.sleep(3)
        owner = cluster.observe()["default/web"]["layer2"]
        [other] = set(NODES) - {owner}
        crash(cluster, owner)
        if do_all_crash:
            crash(cluster, other)
        await asyncio.sleep(15)
        if do_all_crash:
            start_after_long_absence(cluster, other)
            await asyncio.sleep(5)
        cluster.api.event_messages.clear()
        start_after_long_absence(cluster, owner)
        await asyncio.sleep(5)
        assert cluster.observe()["default/web"]["layer2"] == owner
        return f'announcing from node "{owner}"' in cluster.api.event_messages


def test_an_address_that_has_stayed_gets_no_event():
    assert not run_virtual(is_repeated())


def test_an_address_that_has_moved_and_returns_gets_an_event():
    assert run_virtual(is_repeated(grace_s=5))


def test_an_address_that_no_other_node_may_announce_gets_an_event():
    assert run_virtual(is_repeated(externalTrafficPolicy="Local", homes=["n1"]))


def test_an_address_gets_an_event_after_all_speakers_were_down():
    assert run_virtual(is_repeated(do_all_crash=True))
