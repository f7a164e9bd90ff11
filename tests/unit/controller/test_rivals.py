"""The passes over a Service whose status another program writes too, on a clock that jumps."""

import asyncio
from collections.abc import AsyncIterator, Iterable, Sequence
from contextlib import asynccontextmanager
from typing import Any, cast

import msgspec
from tests.fakes.event_recorder import FakeRecorder
from tests.fakes.virtual_time import run_virtual
from tests.support.background import in_background
from tests.support.builders import make_pool, make_pools, make_service
from tests.support.world import make_engine

from ferrolb.controller.services import ServiceReconciler
from ferrolb.controller.signals import Signals
from ferrolb.controller.status_conflicts import REASON
from ferrolb.model import TAKEAWAY_DELAY_S, IPAddress, PoolName, ServiceKey
from ferrolb.platform.kube import (
    OWN_MANAGER,
    Cache,
    Change,
    ObjectKey,
    QueueDriver,
    ServerError,
    ServiceObject,
    WrittenField,
    decode_service,
)
from ferrolb.platform.reconcile.overwrites import CALM_S
from ferrolb.platform.telemetry import ControllerMetrics, new_registry

KEY = ObjectKey("default", "web")
MARK = "metallb.io/ip-allocated-from-pool"


class Api:
    """One Service in memory, what the controller wrote in it and when, and its other writers."""

    def __init__(self) -> None:
        self.services: Cache[ServiceObject] = Cache()
        self.version = 0
        self.writes: list[tuple[float, list[str]]] = []
        self.manager = "k3s"
        self.asked: list[WrittenField] = []
        self.is_silent = False
        self.content: dict[str, Any] = {
            "metadata": {"namespace": "default", "name": "web", "uid": "u-1"},
            "spec": {"type": "LoadBalancer", "clusterIP": "10.96.0.9", "ports": [{"port": 80}]},
        }

    def put(self, *ips: str, pool: str | None = None, **spec: Any) -> ServiceObject:
        self.version += 1
        metadata = {
            **self.content["metadata"],
            "annotations": {MARK: pool},
            "resourceVersion": str(self.version),
        }
        self.content = {
            "metadata": metadata,
            "spec": {**self.content["spec"], **spec},
            "status": {"loadBalancer": {"ingress": [{"ip": ip} for ip in ips]}},
        }
        return decode_service(msgspec.json.encode(self.content))

    @property
    def ips(self) -> list[str]:
        return [entry["ip"] for entry in self.content["status"]["loadBalancer"]["ingress"]]

    @property
    def pool(self) -> str | None:
        return cast("str | None", self.content["metadata"]["annotations"][MARK])

    async def write_service(
        self, obj: ServiceObject, addresses: Sequence[IPAddress], pool: PoolName | None, **_
    ) -> ServiceObject:
        await asyncio.sleep(0.001)
        self.writes.append((now(), [str(ip) for ip in addresses]))
        return self.put(*map(str, addresses), pool=pool)

    async def find_other_writer(self, obj: ServiceObject, field: WrittenField) -> str:
        self.asked.append(field)
        if self.is_silent:
            raise ServerError("no", code=500)
        return self.manager


class ContestedService:
    """One Service, and the controller that gives it an address."""

    def __init__(self) -> None:
        self.api = Api()
        self.engine = make_engine()
        self.engine.set_pools(make_pools(make_pool("p", "192.0.2.0/30")))
        self.engine.adopt([])
        self.recorder = FakeRecorder()
        self.reconciler = ServiceReconciler(
            services=self.api.services,
            engine=self.engine,
            writer=cast("Any", self.api),
            recorder=cast("Any", self.recorder),
            metrics=ControllerMetrics(new_registry()),
            signals=Signals(wake=self._wake, pools_touched=lambda names: None),
        )
        self.queue = QueueDriver[tuple[str, str]]("services", self.reconciler.reconcile)
        self.api.services.subscribe(self.reconciler.on_change)

    def _wake(self, keys: Iterable[ServiceKey]) -> None:
        for key in keys:
            self.queue.add((key.namespace, key.name))

    def change(self, *ips: str, pool: str | None = None, **spec: Any) -> None:
        """Let another client change the Service."""
        self.api.services.put(self.api.put(*ips, pool=pool, **spec))

    def warnings(self) -> list[str]:
        """Return the warnings about another writer."""
        return [note.message for _, note in self.recorder.events if note.reason == REASON]

    def is_warned(self) -> bool:
        """Return whether the warning still holds."""
        return REASON in self.recorder.held_reasons

    @asynccontextmanager
    async def rival(self, *ips: str, pool: str = "p") -> AsyncIterator[None]:
        """Undo what the controller writes, as soon as it is seen."""
        wanted = (list(ips), pool)

        def write() -> None:
            if is_on and (self.api.ips, self.api.pool) != wanted:
                self.change(*ips, pool=pool)

        def undo(change: Change[ServiceObject]) -> None:
            asyncio.get_running_loop().call_later(0.01, write)

        is_on = True
        self.api.services.subscribe(undo)
        write()
        try:
            yield
        finally:
            is_on = False


@asynccontextmanager
async def contested_service() -> AsyncIterator[ContestedService]:
    service = ContestedService()
    async with in_background(service.queue.run()):
        service.change()
        await asyncio.sleep(1)
        assert service.api.ips == ["192.0.2.0"]
        service.api.writes.clear()
        yield service


def now() -> float:
    return asyncio.get_running_loop().time()


def test_rival_writer_is_overwritten_with_backoff_and_named_once() -> None:
    async def story() -> None:
        async with contested_service() as service:
            begin = now()
            async with service.rival("172.20.0.2", "172.20.0.3"):
                await asyncio.sleep(300)
            waits = [round(at - begin) for at, _ in service.api.writes]
            assert waits == [0, 1, 2, 4, 8, 16, 32, 64, 124, 184, 244]
            assert {tuple(ips) for _, ips in service.api.writes} == {("192.0.2.0",)}
            [text] = service.warnings()
            assert text.startswith('"k3s" writes the status of this Service too')
            assert service.api.asked == [WrittenField.ADDRESSES]

    run_virtual(story())


def test_single_foreign_write_is_corrected_without_an_event() -> None:
    async def story() -> None:
        async with contested_service() as service:
            for _ in range(2):
                service.change(pool="p")
                await asyncio.sleep(0.1)
                assert service.api.ips == ["192.0.2.0"]
                await asyncio.sleep(60)
            assert service.warnings() == []

    run_virtual(story())


def test_users_change_is_written_at_once_despite_a_rival() -> None:
    async def story() -> None:
        async with contested_service() as service, service.rival("172.20.0.2"):
            await asyncio.sleep(70)
            service.change("172.20.0.2", pool="p", loadBalancerIP="192.0.2.3")
            await asyncio.sleep(0.01)
            assert service.api.writes[-1] == (now() - 0.009, ["192.0.2.3"])
            service.change("172.20.0.2", pool="p", loadBalancerIP="4.3.2.1")
            await asyncio.sleep(0.005)
            assert "AllocationFailed" in service.recorder.reasons

    run_virtual(story())


def test_pool_change_takes_effect_at_once_despite_a_rival() -> None:
    async def story() -> None:
        async with contested_service() as service, service.rival("172.20.0.2"):
            await asyncio.sleep(70)
            service.engine.set_pools(make_pools(make_pool("p", "198.51.100.0/30")))
            service.queue.add(KEY)
            await asyncio.sleep(TAKEAWAY_DELAY_S + 1)
            assert service.api.writes[-1][1] == ["198.51.100.0"]

    run_virtual(story())


def test_warning_lasts_until_the_rival_has_been_quiet() -> None:
    async def story() -> None:
        async with contested_service() as service:
            async with service.rival("172.20.0.2"):
                await asyncio.sleep(CALM_S)
                assert service.is_warned()
            await asyncio.sleep(60)
            assert (service.api.ips, service.is_warned()) == (["192.0.2.0"], True)
            count = len(service.api.writes)
            await asyncio.sleep(CALM_S)
            assert not service.is_warned()
            assert len(service.api.writes) == count
            assert len(service.warnings()) == 1

    run_virtual(story())


def test_deleted_service_ends_its_warning() -> None:
    async def story() -> None:
        async with contested_service() as service, service.rival("172.20.0.2"):
            await asyncio.sleep(10)
            assert service.is_warned()
            service.api.services.remove(KEY, "")
            await asyncio.sleep(0.005)
            assert not service.recorder.held

    run_virtual(story())


def test_events_are_not_repeated_with_each_rewrite() -> None:
    async def story() -> None:
        async with contested_service() as service, service.rival("172.20.0.2"):
            await asyncio.sleep(10)
            count = len(service.recorder.events)
            await asyncio.sleep(600)
            assert len(service.recorder.events) == count

    run_virtual(story())


def test_contested_address_is_given_to_nobody_else() -> None:
    async def story() -> None:
        async with contested_service() as service, service.rival("172.20.0.2"):
            await asyncio.sleep(70)
            assert service.api.ips == ["172.20.0.2"]
            other = make_service("other", ip="192.0.2.0")
            assert service.engine.converge(other).addresses == ()

    run_virtual(story())


def test_tool_that_writes_the_pool_annotation_is_told_to_omit_it() -> None:
    async def story() -> None:
        async with contested_service() as service:
            service.api.manager = "argocd-controller"
            async with service.rival("192.0.2.0", pool="old"):
                await asyncio.sleep(60)
            assert len(service.api.writes) <= 8
            [text] = service.warnings()
            assert text.startswith(f'"argocd-controller" writes the annotation {MARK}')
            assert service.api.asked == [WrittenField.POOL]

    run_virtual(story())


def test_second_ferrolb_controller_is_named() -> None:
    async def story() -> None:
        async with contested_service() as service:
            service.api.manager = OWN_MANAGER
            async with service.rival("172.20.0.2"):
                await asyncio.sleep(10)
            assert service.warnings()[0].startswith("another FerroLB writes the status")

    run_virtual(story())


def test_rival_is_named_once_managed_fields_can_be_read() -> None:
    async def story() -> None:
        async with contested_service() as service:
            service.api.is_silent = True
            async with service.rival("172.20.0.2"):
                await asyncio.sleep(10)
                service.api.is_silent = False
                await asyncio.sleep(300)
            told = [text.split(" writes ")[0] for text in service.warnings()]
            assert told == ["another program", '"k3s"']

    run_virtual(story())
