"""What becomes of objects whose owners go; the cases of the API are in the contract suite."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any, cast

import pytest

from ferrolb.sandbox.devserver.lifecycle.garbage_collection import GarbageCollector
from ferrolb.sandbox.devserver.options import DevServerOptions
from ferrolb.sandbox.devserver.server import make_cluster
from ferrolb.sandbox.devserver.store import ObjectKey, ResourceId
from ferrolb.sandbox.devserver.validation.finalizers_and_owners import (
    Policy,
    deletion_finalizers,
)

MAPS = ResourceId("", "configmaps")
EVENTS = ResourceId("", "events")
STEPS = 1000
"""Turns of the loop that a collector is given: far more than any case takes."""

Step = Callable[["OwnedObjects"], Awaitable[None]]


def key(name: str, resource: ResourceId = MAPS) -> ObjectKey:
    return ObjectKey(resource, "default", name)


class OwnedObjects:
    """A cluster without its HTTP server."""

    def __init__(self) -> None:
        self.cluster = make_cluster(DevServerOptions(), "token")
        self.collector = GarbageCollector(self.cluster)
        self.cluster.watch_all(self.collector.handle_change)

    async def make(
        self, name: str, *owners: str, resource: ResourceId = MAPS, **metadata: Any
    ) -> None:
        references = [
            {
                "apiVersion": "v1",
                "kind": "ConfigMap",
                "name": owner,
                "uid": f"uid-{owner}",
                "blockOwnerDeletion": True,
            }
            for owner in owners
        ]
        obj = {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": {"name": name, "ownerReferences": references, **metadata},
        }
        write = self.cluster.store.create(
            key(name, resource), cast("Any", obj), uid=f"uid-{name}", now=self.cluster.now()
        )
        await self.cluster.committed(write.change)

    async def delete(self, name: str, policy: Policy | None = None) -> None:
        write = self.cluster.store.delete(
            key(name),
            now=self.cluster.now(),
            finalizers=lambda given: deletion_finalizers(policy, given),
        )
        await self.cluster.committed(write.change)

    async def release(self, name: str) -> None:
        obj = cast("Any", self.cluster.store.get(key(name)))
        obj["metadata"]["finalizers"] = []
        write = self.cluster.store.update(key(name), obj)
        await self.cluster.committed(write.change)

    async def settle(self) -> None:
        """Let the collector do all there is to do."""
        for _ in range(STEPS):
            await asyncio.sleep(0)

    def names(self) -> list[str]:
        return [cast("Any", obj)["metadata"]["name"] for obj in self.cluster.store.list(MAPS).items]

    def get(self, name: str) -> Any:
        return self.cluster.store.get(key(name))


def run(steps: Step, objects: OwnedObjects | None = None) -> OwnedObjects:
    there = objects or OwnedObjects()

    async def main() -> None:
        task = asyncio.create_task(there.collector.run())
        try:
            await steps(there)
            await there.settle()
        finally:
            task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    asyncio.run(main())
    return there


def test_foreground_deletion_cascades():
    async def steps(objects: OwnedObjects) -> None:
        await objects.make("a")
        await objects.make("b", "a")
        await objects.make("c", "b", finalizers=["example.com/hold"])
        await objects.delete("a", Policy.FOREGROUND)
        await objects.settle()
        assert objects.get("b")["metadata"]["finalizers"] == ["foregroundDeletion"]
        await objects.release("c")

    assert run(steps).names() == []


def test_dependent_with_the_orphan_finalizer_orphans_its_own_dependents():
    async def steps(objects: OwnedObjects) -> None:
        await objects.make("a")
        await objects.make("b", "a", finalizers=["orphan"])
        await objects.make("c", "b")
        await objects.delete("a")

    objects = run(steps)
    assert objects.names() == ["c"]


def test_events_are_not_collected():
    async def steps(objects: OwnedObjects) -> None:
        await objects.make("e", "never", resource=EVENTS)

    objects = run(steps)
    assert objects.cluster.store.get(key("e", EVENTS))


def test_second_delete_may_change_the_propagation_policy():
    async def steps(objects: OwnedObjects) -> None:
        await objects.make("a", finalizers=["example.com/hold"])
        await objects.delete("a")
        await objects.delete("a", Policy.ORPHAN)
        assert objects.get("a")["metadata"]["finalizers"] == ["example.com/hold", "orphan"]

    objects = run(steps)
    assert objects.get("a")["metadata"]["finalizers"] == ["example.com/hold"]
