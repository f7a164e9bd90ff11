"""The watches behind `--watch` and the web page."""

import asyncio
from contextlib import aclosing, asynccontextmanager, contextmanager

import pytest
from tests.fakes.memory_api import MemoryApi, merge
from tests.fakes.virtual_time import run_virtual

from ferrolb.diagnostics.collect import CollectError, follow_answers
from ferrolb.diagnostics.collect.live import LiveSource
from ferrolb.diagnostics.collect.source import Query
from ferrolb.platform.kube import (
    ENDPOINT_SLICES,
    EVENTS,
    NODES,
    PODS,
    SERVICES,
    ForbiddenError,
    NotFoundError,
)

pytestmark = pytest.mark.anyio


class WatchedApi(MemoryApi):
    def __init__(self):
        super().__init__()
        self.watched = set()

    @contextmanager
    def watching(self, path, *_):
        namespace = path.split("/")[-2]
        if namespace == "broken":
            raise NotFoundError(path, code=404)
        self.watched.add(namespace)
        try:
            yield
        finally:
            self.watched.remove(namespace)


async def answer_from(source, *namespaces):
    for namespace in namespaces:
        await source.read(SERVICES, Query(namespace=namespace))
    await source.drop_unused()
    await asyncio.sleep(0)  # the watches start


async def test_a_watch_that_no_answer_needs_ends_and_does_not_count_as_lost():
    api = WatchedApi()
    source = LiveSource(api)
    await answer_from(source, "kept", "deleted")
    assert api.watched == {"kept", "deleted"}
    await answer_from(source, "kept")
    assert api.watched == {"kept"}
    assert not source.lost_watches
    assert not source.changed.is_set()
    await source.close()


async def test_a_watch_that_fails_counts_as_lost():
    source = LiveSource(WatchedApi())
    await answer_from(source, "broken")
    await asyncio.wait_for(source.changed.wait(), 10)
    assert source.lost_watches == 1


class StartingApi(MemoryApi):
    """It refuses the kinds in `refused`, as an API server does until it has read the roles."""

    refused = ()

    async def list_page(self, path, options=None):
        if path.rpartition("/")[2] in self.refused:
            raise ForbiddenError(path, code=403)
        return await super().list_page(path, options)


@pytest.mark.parametrize("kind", ["services", "nodes"])
def test_a_refusal_by_a_starting_api_server_is_soon_forgotten(kind):
    async def main():
        api, rounds = StartingApi(), iter(["before", "away", "starting", "back"])

        async def question(reader):
            if (now := next(rounds)) == "away":
                raise CollectError("noApiServer", "It is away.")
            api.refused = [kind] if now == "starting" else []
            if now != "before":
                await reader.read_objects(NODES)
                await reader.read_objects(SERVICES)
                reader.require("Service")
            return reader.snapshot().unread

        async with aclosing(follow_answers(api, question)) as answers:
            for _ in range(3):
                starting = await anext(answers)
            assert starting != {}
            async with asyncio.timeout(5):
                assert await anext(answers) == {}

    run_virtual(main())


def thing(name, labels=None, **rest):
    return {"metadata": {"namespace": "shop", "name": name, "labels": labels or {}}, **rest}


def beat(status, time):
    return {
        "status": {"conditions": [{"type": "Ready", "status": status, "lastHeartbeatTime": time}]}
    }


def warning(about):
    return thing(about, type="Warning", involvedObject={"kind": "Service", "name": about})


CLUSTER = {
    "services": [
        thing("web", spec={"type": "LoadBalancer", "selector": {"app": "web"}}),
        thing("inner", spec={"type": "ClusterIP", "selector": {"app": "inner"}}),
    ],
    "endpointslices": [
        thing(name, {"kubernetes.io/service-name": name}) for name in ("web", "inner", "webhook")
    ],
    "pods": [
        thing("web", {"app": "web"}),
        thing("inner", {"app": "inner"}),
        thing("ingress", {"component": "controller"}, spec={"containers": [{"image": "nginx"}]}),
        thing(
            "speaker",
            {"component": "speaker"},
            spec={"containers": [{"name": "speaker", "image": "ferrolb"}]},
        ),
    ],
    "nodes": [{"metadata": {"name": "n1"}, **beat("True", "1")}],
    "events": [warning("web"), warning("inner")],
}
ENDPOINT = {"endpoints": [{"nodeName": "n1"}]}
LOAD_BALANCER = {"spec": {"type": "LoadBalancer"}}


@asynccontextmanager
async def following():
    api = MemoryApi()
    for plural, objects in CLUSTER.items():
        for obj in objects:
            api.put(plural, obj)
    source = LiveSource(api)
    for resource in (SERVICES, ENDPOINT_SLICES, PODS, NODES, EVENTS):
        await source.read(resource, Query())
    await source.read(ENDPOINT_SLICES, Query(labels={"kubernetes.io/service-name": "webhook"}))

    async def wakes(plural, name, patch):
        source.changed.clear()
        [(key, obj)] = (each for each in api.objects[plural].items() if each[0][1] == name)
        api.put(plural, merge(obj, patch)) if patch else api.remove(plural, key)
        await asyncio.sleep(1)
        return source.changed.is_set()

    yield wakes
    await source.close()


@pytest.mark.parametrize(
    ("plural", "name", "patch", "matters"),
    [
        ("nodes", "n1", beat("True", "2"), False),
        ("nodes", "n1", {"apiVersion": "v1", "kind": "Node"}, False),
        ("nodes", "n1", {"status": {"images": [{"names": ["new"]}]}}, False),
        ("nodes", "n1", {"metadata": {"annotations": {"example.com/lease": "2"}}}, False),
        ("nodes", "n1", beat("Unknown", "1"), True),
        ("nodes", "n1", {"metadata": {"labels": {"rack": "2"}}}, True),
        ("nodes", "n1", {"metadata": {"annotations": {"ferrolb.io/maintenance": "true"}}}, True),
        ("nodes", "n1", None, True),
        ("services", "inner", {"spec": {"ports": [{"port": 81}]}}, False),
        ("services", "inner", None, False),
        ("services", "inner", LOAD_BALANCER, True),
        ("services", "inner", {"spec": {"externalIPs": ["192.0.2.1"]}}, True),
        ("services", "web", {"spec": {"type": "ClusterIP"}}, True),
        ("endpointslices", "inner", ENDPOINT, False),
        ("endpointslices", "web", ENDPOINT, True),
        ("endpointslices", "web", None, True),
        ("endpointslices", "webhook", ENDPOINT, True),
        ("pods", "inner", beat("False", "1"), False),
        ("pods", "ingress", beat("False", "1"), False),
        ("pods", "inner", {"metadata": {"labels": {"app": "web"}}}, True),
        ("pods", "web", {"metadata": {"labels": {"app": "other"}}}, True),
        ("pods", "web", beat("False", "1"), True),
        ("pods", "speaker", beat("False", "1"), True),
        ("events", "inner", {"count": 2}, False),
        ("events", "web", {"count": 2}, True),
    ],
)
def test_only_a_change_that_an_answer_reads_is_signalled(plural, name, patch, matters):
    async def run():
        async with following() as wakes:
            return await wakes(plural, name, patch)

    assert run_virtual(run()) == matters


def test_slices_and_pods_matter_while_their_service_is_a_load_balancer():
    async def run():
        async with following() as wakes:
            await wakes("services", "inner", LOAD_BALANCER)
            await wakes("services", "web", None)
            return [
                await wakes(plural, name, patch)
                for name in ("inner", "web")
                for plural, patch in (("endpointslices", ENDPOINT), ("pods", beat("False", "1")))
            ]

    assert run_virtual(run()) == [True, True, False, False]
