"""ServiceL2Status against an API server: its schema, its watch, its status subresource."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager

import pytest
from prometheus_client import CollectorRegistry
from tests.support.api_server import ApiServer, running_api_server
from tests.support.background import in_background

from ferrolb.model import InterfaceRule, NodeName, ServiceKey
from ferrolb.platform.kube import (
    PODS,
    SERVICE_L2_STATUSES,
    AlreadyExistsError,
    Cache,
    InvalidError,
    PodOwner,
    Reflector,
    ReflectorOptions,
    ServiceStatusContent,
    ServiceStatusObject,
    ServiceStatusWriter,
    connect,
    decode_l2_status,
    parse_object,
)
from ferrolb.platform.telemetry import ClientMetrics
from ferrolb.speaker.service_status import ServiceStatusReconciler
from ferrolb.speaker.service_status_plan import wanted_status

pytestmark = pytest.mark.anyio

WEB = ServiceKey("default", "web")
ALL = InterfaceRule()


@pytest.fixture(scope="module")
def api(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ApiServer]:
    with running_api_server(tmp_path_factory.mktemp("l2-status")) as server:
        yield server


@pytest.fixture
def namespace(api: ApiServer) -> str:
    return api.new_namespace()


class Node:
    """What a speaker has for its statuses."""

    def __init__(self, client, namespace, name, pod):
        self.name = NodeName(name)
        self.announced: dict[ServiceKey, InterfaceRule] = {}
        self.cache: Cache[ServiceStatusObject] = Cache()
        self.registry = CollectorRegistry()
        self.writer = ServiceStatusWriter(
            client, namespace=namespace, metrics=ClientMetrics(self.registry)
        )
        self.reconciler = ServiceStatusReconciler(
            node=self.name,
            statuses=self.cache,
            writer=self.writer,
            announced=self.announced.get,
        )
        self.pod = pod
        self.owner = pod
        self.reflector = Reflector(
            client,
            SERVICE_L2_STATUSES,
            self.cache,
            decode=decode_l2_status,
            options=ReflectorOptions(namespace=namespace),
        )
        self.bell = asyncio.Event()
        self.interfaces_seen: set[tuple[str, ...]] = set()
        self.cache.subscribe(self._on_change)

    def _on_change(self, change):
        if change.new is not None:
            self.interfaces_seen.add(change.new.status.interfaces)
        self.bell.set()

    def set(self, key, rule):
        if rule is None:
            self.announced.pop(key, None)
        else:
            self.announced[key] = rule
        self.reconciler.touch(key)

    async def until(self, *expected):
        """Wait until the cluster holds exactly these (node, service, interfaces)."""
        await self.seen(lambda: sorted(self.found()) == sorted(expected))

    async def seen(self, is_reached):
        """Wait until a condition on the cache holds."""
        async with asyncio.timeout(15):
            while not is_reached():
                self.bell.clear()
                await self.bell.wait()

    def found(self):
        return [
            (obj.status.node, obj.status.serviceName, obj.status.interfaces)
            for obj in self.cache.values()
        ]

    @property
    def writes(self):
        labels = {"resource": "servicel2statuses", "outcome": "ok"}
        return self.registry.get_sample_value("ferrolb_api_writes_total", labels) or 0


async def own_pod(client, namespace, node) -> PodOwner:
    """Return the pod of a node's speaker: what belongs to a missing pod is collected."""
    containers = [{"name": "speaker", "image": "speaker"}]
    body = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": f"speaker-{node}"},
        "spec": {"nodeName": node, "containers": containers},
    }
    try:
        made = parse_object(await client.create(PODS.path(namespace), body))
    except AlreadyExistsError:
        made = parse_object(await client.get(PODS.path(namespace, f"speaker-{node}")))
    metadata = made["metadata"]
    assert isinstance(metadata, dict)
    return PodOwner(str(metadata["name"]), str(metadata["uid"]))


@asynccontextmanager
async def speakers(kubeconfig, namespace, *names) -> AsyncIterator[list[Node]]:
    """Follow the namespace as several nodes; start a reconciler with `start`."""
    async with connect(kubeconfig) as client:
        nodes = [
            Node(client, namespace, name, await own_pod(client, namespace, name)) for name in names
        ]
        async with in_background(*(node.reflector.run() for node in nodes)):
            for node in nodes:
                await node.cache.synced.wait()
            yield nodes


def started(*nodes: Node) -> AbstractAsyncContextManager[object]:
    return in_background(*(node.reconciler.run(node.owner) for node in nodes))


@pytest.mark.rule("R-29")
async def test_exactly_one_object_a_service_at_its_owner(api, namespace):
    async with (
        speakers(api.kubeconfig, namespace, "node-a", "node-b") as (a, b),
        started(a, b),
    ):
        a.set(WEB, InterfaceRule(frozenset(("eth1", "eth0"))))
        await a.until(("node-a", "web", ("eth0", "eth1")))
        (obj,) = a.cache.values()
        assert obj.metadata.name.startswith("l2-")
        assert obj.labels is not None
        assert (obj.labels.node, obj.labels.key) == ("node-a", WEB)
        assert obj.owners == (a.pod.uid,)
        a.set(WEB, ALL)
        await a.until(("node-a", "web", ()))
        a.set(WEB, None)
        await a.until()
    assert (a.writes, b.writes) == (4, 0)


@pytest.mark.rule("C-36")
async def test_the_owner_changes_by_one_delete_one_create_one_status(api, namespace):
    async with (
        speakers(api.kubeconfig, namespace, "node-a", "node-b") as (a, b),
        started(a, b),
    ):
        a.set(WEB, ALL)
        await b.until(("node-a", "web", ()))
        b.set(WEB, ALL)
        a.set(WEB, None)
        await a.until(("node-b", "web", ()))
    # a: create, status, delete; b: create, status. Counted at the end, when every answer is there
    assert (a.writes, b.writes) == (3, 2)


@pytest.mark.rule("R-26")
async def test_a_dead_owner_s_object_is_replaced(api, namespace):
    async with speakers(api.kubeconfig, namespace, "node-a", "node-b") as (a, b):
        async with started(a):
            a.set(WEB, ALL)
            await b.until(("node-a", "web", ()))
        b.set(WEB, ALL)
        async with started(b):
            await b.until(("node-b", "web", ()))
    assert b.writes == 3


async def test_status_node_is_immutable(api, namespace):
    async with speakers(api.kubeconfig, namespace, "node-a") as (a,):
        wanted = wanted_status(WEB, ALL, node=a.name)
        obj = await a.writer.create(wanted.labels, None)
        assert obj is not None
        assert obj.status == ServiceStatusContent()
        obj = await a.writer.patch_status(obj, wanted.status)
        assert obj is not None
        with pytest.raises(InvalidError, match="Value is immutable"):
            await a.writer.patch_status(obj, ServiceStatusContent("node-b", "web", "default"))


async def test_object_deleted_or_edited_by_kubectl_is_restored(api, namespace):
    async with speakers(api.kubeconfig, namespace, "node-a") as (a,), started(a):
        a.set(WEB, ALL)
        await a.until(("node-a", "web", ()))
        where = ("-n", namespace, "servicel2status")
        (first,) = a.cache
        await asyncio.to_thread(lambda: api.kubectl("delete", *where, first.name))
        await a.seen(lambda: first not in a.cache)
        await a.until(("node-a", "web", ()))
        (second,) = a.cache
        change = '{"status":{"interfaces":[{"name":"eth9"}]}}'
        patch = ("--subresource=status", "--type=merge", f"--patch={change}")
        await asyncio.to_thread(lambda: api.kubectl("patch", *where, second.name, *patch))
        await a.seen(lambda: ("eth9",) in a.interfaces_seen)
        await a.until(("node-a", "web", ()))
        assert list(a.cache) == [second]


async def test_stale_objects_of_this_node_are_deleted_at_start(api, namespace):
    async with speakers(api.kubeconfig, namespace, "node-a", "node-b") as (a, b):
        mail = ServiceKey("default", "mail")
        async with started(a, b):
            a.set(WEB, ALL)
            b.set(mail, ALL)
            await a.until(("node-a", "web", ()), ("node-b", "mail", ()))
        async with speakers(api.kubeconfig, namespace, "node-a") as (again,):
            async with started(again):
                await again.until(("node-b", "mail", ()))
            assert again.writes == 1


@pytest.mark.rule("K2")
async def test_an_object_that_a_restore_brings_back_is_deleted_again(api, namespace):
    async with connect(api.kubeconfig) as client:
        a = Node(client, namespace, "node-a", await own_pod(client, namespace, "node-a"))
        async with started(a):  # without its watch, which has lost its connection
            a.set(WEB, ALL)
            await a.until(("node-a", "web", ()))
            a.set(WEB, None)
            for is_restored in (True, False):
                async with asyncio.timeout(15):
                    while a.reconciler.is_reported(WEB):  # noqa: ASYNC110
                        await asyncio.sleep(0.01)
                if is_restored:
                    a.cache.set_checked(is_checked=False)
                    a.cache.set_checked(is_checked=True)  # the list still shows it
                    assert a.reconciler.is_reported(WEB)
