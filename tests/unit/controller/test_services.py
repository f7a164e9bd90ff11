"""One pass over one Service against a small API on real HTTP, which refuses on request."""

from contextlib import asynccontextmanager
from typing import Any, cast

import msgspec
import pytest
from tests.fakes.event_recorder import FakeRecorder
from tests.fakes.object_api import ObjectApi, Refusal, serve_objects
from tests.support.builders import make_pool, make_pools
from tests.support.world import POOL_MARK, make_engine

from ferrolb.controller.services import ServiceReconciler
from ferrolb.controller.signals import Signals
from ferrolb.model import ServiceKey
from ferrolb.platform.kube import (
    Cache,
    ConflictError,
    ServerError,
    ServiceObject,
    StatusWriter,
    decode_service,
)
from ferrolb.platform.telemetry import ControllerMetrics, new_registry

pytestmark = pytest.mark.anyio
KEY = ("default", "web")
PATH = "/api/v1/namespaces/default/services/web"


class ServiceController:
    """The passes over Services, on a small API and on caches that a test fills."""

    def __init__(self, api: ObjectApi, client: Any, **options: Any) -> None:
        self.api = api
        self.registry = new_registry()
        self.metrics = ControllerMetrics(self.registry)
        self.services: Cache[ServiceObject] = Cache()
        self.engine = make_engine(**options)
        self.recorder = FakeRecorder()
        self.woken: list[ServiceKey] = []
        self.reconciler = ServiceReconciler(
            services=self.services,
            engine=self.engine,
            writer=StatusWriter(client, metrics=self.metrics),
            recorder=cast("Any", self.recorder),
            metrics=self.metrics,
            signals=Signals(wake=self.woken.extend, pools_touched=lambda names: None),
        )

    def put(self, name: str = "web", *, ip: str = "", pool: str = "", requested: str = "") -> None:
        """Let the Service be as users and the controller have left it."""
        path = PATH.replace("web", name)
        entries = [{"ip": ip}] if ip else []
        metadata: dict[str, Any] = {"namespace": "default", "name": name, "uid": f"u-{name}"}
        if pool:
            metadata["annotations"] = {POOL_MARK: pool}
        stored = self.api.put(
            path,
            {
                "metadata": metadata,
                "spec": {
                    "type": "LoadBalancer",
                    "clusterIP": "10.96.0.9",
                    "loadBalancerIP": requested,
                    "ports": [{"port": 80}],
                },
                "status": {"loadBalancer": {"ingress": entries}},
            },
        )
        self.services.put(decode_service(msgspec.json.encode(stored)))

    def start(self) -> None:
        self.engine.set_pools(make_pools(make_pool("p", "192.0.2.0/30")))
        self.engine.adopt([])

    def ingress(self, name: str = "web") -> list[str]:
        status = self.api.objects[PATH.replace("web", name)]["status"]
        return [entry["ip"] for entry in status["loadBalancer"].get("ingress", [])]

    async def run(self, name: str = "web") -> None:
        await self.reconciler.reconcile(("default", name))


@asynccontextmanager
async def new_controller(**options: Any):
    async with serve_objects() as (api, client):
        yield ServiceController(api, client, **options)


async def test_an_address_is_written_once_and_told_once() -> None:
    async with new_controller() as controller:
        controller.start()
        controller.put()
        await controller.run()
        await controller.run()
        assert controller.ingress() == ["192.0.2.0"]
        assert controller.recorder.reasons == ["IPAllocated"]
        assert len(controller.api.requests("PATCH")) == 1


async def test_nothing_is_said_before_the_write_has_landed_and_nothing_is_lost() -> None:
    async with new_controller() as controller:
        controller.start()
        controller.put(ip="192.0.2.1", pool="p", requested="4.3.2.1")
        controller.api.refuse = lambda seen: Refusal(500) if seen.method == "PATCH" else None
        for _ in range(2):
            with pytest.raises(ServerError):
                await controller.run()
        assert controller.recorder.reasons == []
        controller.api.refuse = lambda seen: None
        await controller.run()
        assert controller.ingress() == []
        assert "AllocationFailed" in controller.recorder.reasons
        said = controller.recorder.reasons
        await controller.run()
        assert controller.recorder.reasons == said


async def test_a_failed_write_is_tried_again_with_the_same_address() -> None:
    async with new_controller() as controller:
        controller.start()
        controller.put()
        controller.api.refuse = lambda seen: Refusal(409, "Conflict")
        with pytest.raises(ConflictError):
            await controller.run()
        controller.put("other")
        controller.api.refuse = lambda seen: None
        await controller.run("other")
        await controller.run()
        assert (controller.ingress(), controller.ingress("other")) == (["192.0.2.0"], ["192.0.2.1"])
        assert controller.recorder.reasons == ["IPAllocated", "IPAllocated"]


async def test_an_address_is_given_to_nobody_else_until_its_removal_has_landed() -> None:
    async with new_controller() as controller:
        controller.start()
        controller.put(requested="192.0.2.2")
        await controller.run()
        controller.put("other", requested="192.0.2.2")
        await controller.run("other")
        assert controller.ingress("other") == []
        controller.put(ip="192.0.2.2", requested="192.0.2.3")
        controller.api.refuse = lambda seen: Refusal(500) if seen.path.startswith(PATH) else None
        with pytest.raises(ServerError):
            await controller.run()
        await controller.run("other")
        assert controller.ingress("other") == []
        controller.api.refuse = lambda seen: None
        controller.woken.clear()
        await controller.run()
        assert controller.woken == [ServiceKey("default", "other")]
        await controller.run("other")
        assert (controller.ingress(), controller.ingress("other")) == (["192.0.2.3"], ["192.0.2.2"])


async def test_a_refusal_that_lasts_is_held_until_it_ends() -> None:
    async with new_controller() as controller:
        controller.start()
        controller.put(requested="4.3.2.1")
        await controller.run()
        assert controller.recorder.held_reasons == ["AllocationFailed", "AddressNotInPool"]
        assert controller.registry.get_sample_value("ferrolb_services_pending") == 1
        controller.put()
        await controller.run()
        assert controller.recorder.held == {}
        assert controller.registry.get_sample_value("ferrolb_services_pending") == 0


async def test_a_service_deleted_under_the_write_is_no_failure() -> None:
    async with new_controller() as controller:
        controller.start()
        controller.put()
        del controller.api.objects[PATH]
        await controller.run()
        assert controller.registry.get_sample_value("metallb_k8s_client_update_errors_total") == 0


async def test_a_deleted_service_frees_its_address_for_the_one_that_waits() -> None:
    async with new_controller() as controller:
        controller.start()
        controller.put(requested="192.0.2.2")
        controller.put("other", requested="192.0.2.2")
        await controller.run()
        await controller.run("other")
        controller.services.remove(
            next(key for key in controller.services if key.name == "web"), ""
        )
        await controller.run()
        assert controller.woken == [ServiceKey("default", "other")]


@pytest.mark.rule("C-19")
async def test_an_address_written_by_somebody_else_is_undone_and_counted() -> None:
    async with new_controller() as controller:
        controller.start()
        controller.put()
        await controller.run()
        controller.put("other", ip="192.0.2.0")
        await controller.run("other")
        assert (controller.ingress(), controller.ingress("other")) == (["192.0.2.0"], ["192.0.2.1"])
        name = "ferrolb_duplicate_addresses_resolved_total"
        assert controller.registry.get_sample_value(name) == 1


async def test_the_echo_of_a_write_asks_for_no_pass_and_a_foreign_change_does() -> None:
    async with new_controller() as controller:
        controller.start()
        controller.services.subscribe(controller.reconciler.on_change)
        controller.put()
        assert controller.woken == [ServiceKey("default", "web")]
        controller.woken.clear()
        echo = {"is_ours": True}

        def show_before_the_answer(seen: Any) -> None:
            """Let the watch show what the write will make, or another client's later change."""
            if seen.method == "PATCH":
                version = controller.api.version + (1 if echo["is_ours"] else 2)
                content = {"metadata": {"namespace": "default", "name": "web"}, "spec": {}}
                content["metadata"]["resourceVersion"] = str(version)
                controller.services.put(decode_service(msgspec.json.encode(content)))

        controller.api.before = show_before_the_answer
        await controller.run()
        assert controller.woken == []
        echo["is_ours"] = False
        controller.put()
        controller.woken.clear()
        await controller.run()
        assert controller.woken == [ServiceKey("default", "web")]


OTHER = {
    "type": "example.com/Ready",
    "status": "True",
    "reason": "Fine",
    "message": "",
    "lastTransitionTime": "2020-01-01T00:00:00Z",
    "observedGeneration": 3,
}
WAITING = {**OTHER, "type": "ferrolb.io/addressAssigned", "status": "False", "reason": "noPools"}


async def edit(controller: ServiceController, **parts: dict[str, Any]) -> list[dict[str, Any]]:
    """Change fields of the Service, make two passes, and return its conditions."""
    content = controller.api.objects[PATH]
    changed = {part: content[part] | fields for part, fields in parts.items()}
    stored = controller.api.put(PATH, content | changed)
    controller.services.put(decode_service(msgspec.json.encode(stored)))
    await controller.run()
    await controller.run()
    return controller.api.objects[PATH]["status"].get("conditions", [])


@pytest.mark.rule("COND-1", "COND-2")
@pytest.mark.parametrize("method", ["PATCH", "PUT"])
async def test_the_condition_follows_the_reason_and_keeps_other_conditions(method) -> None:
    async with new_controller() as controller:
        if method == "PUT":
            refused = ("PATCH", "POST")
            controller.api.refuse = lambda seen: Refusal(403) if seen.method in refused else None
        controller.start()
        controller.put(requested="4.3.2.1")
        other, ours = await edit(controller, status={"conditions": [WAITING, OTHER]})
        assert (other, ours["status"], ours["reason"]) == (OTHER, "False", "notInPool")
        assert ours["lastTransitionTime"] == WAITING["lastTransitionTime"]
        assert controller.recorder.reasons == ["AllocationFailed", "AddressNotInPool"]
        assert await edit(controller, spec={"loadBalancerIP": "4.3.2.2"}) == [OTHER, ours]
        other, ours = await edit(controller, spec={"loadBalancerIP": ""})
        assert (other, ours["status"], ours["reason"]) == (OTHER, "True", "assigned")
        assert ours["lastTransitionTime"] != WAITING["lastTransitionTime"]
        assert await edit(controller, spec={"type": "ClusterIP"}) == [OTHER]
        assert len(controller.api.requests(method)) == 3


@pytest.mark.rule("COND-2")
async def test_a_service_with_an_address_is_written_only_if_its_condition_is_wrong() -> None:
    async with new_controller() as controller:
        controller.start()
        controller.put(ip="192.0.2.1")
        marked = {"annotations": {"metallb.io/ip-allocated-from-pool": "p"}}
        assert await edit(controller, metadata=marked) == []
        assert controller.api.seen == []
        [ours] = await edit(controller, status={"conditions": [WAITING]})
        assert ours["status"] == "True"


@pytest.mark.parametrize("requested", ["", "4.3.2.1"])
async def test_with_another_class_only_our_own_condition_is_removed(requested) -> None:
    async with new_controller() as controller:
        controller.start()
        controller.put(requested=requested)
        assert await edit(controller)
        assert await edit(controller, spec={"loadBalancerClass": "example.com/second"}) == []
        assert await edit(controller, status={"conditions": [WAITING]}) == [WAITING]


async def test_a_condition_that_another_program_removes_is_not_rewritten_without_pause() -> None:
    async with new_controller() as controller:
        controller.start()
        controller.put(requested="4.3.2.1")
        for _ in range(20):
            await edit(controller, status={"conditions": []})
        assert len(controller.api.requests("PATCH")) < 10


async def test_the_address_of_another_load_balancer_ends_the_condition_and_stays() -> None:
    async with new_controller() as controller:
        controller.start()
        controller.put(requested="4.3.2.1")
        assert await edit(controller)
        served = {"loadBalancer": {"ingress": [{"ip": "4.3.2.1"}]}}
        assert await edit(controller, status=served) == []
        assert controller.ingress() == ["4.3.2.1"]
