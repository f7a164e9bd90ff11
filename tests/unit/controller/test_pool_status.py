"""The counters in a pool's status, on a clock that jumps."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any, cast

import msgspec
from tests.fakes.virtual_time import run_virtual
from tests.support.background import in_background
from tests.support.builders import make_pool, make_pools, make_service
from tests.support.world import make_engine

from ferrolb.controller.pool_status import PoolStatusReconciler, PoolStatusTrigger
from ferrolb.platform.kube import Cache, Change, PoolCounters, QueueDriver, RawObject, decode_raw

THEIRS = {"assignedIPv4": 9, "assignedIPv6": 0, "availableIPv4": 9, "availableIPv6": 0}


class CountedPool:
    """One pool, and the controller that writes its counters."""

    def __init__(self) -> None:
        self.cache: Cache[RawObject] = Cache()
        self.version = 0
        self.writes: list[float] = []
        self.engine = make_engine()
        self.engine.set_pools(make_pools(make_pool("p", "192.0.2.0/30")))
        self.engine.adopt([])
        reconciler = PoolStatusReconciler(
            namespace="ns", pools=self.cache, engine=self.engine, writer=cast("Any", self)
        )
        self.queue = QueueDriver[str]("pool status", reconciler.reconcile)
        self.cache.subscribe(PoolStatusTrigger(self.queue).changed)

    def make(self, status: Any) -> RawObject:
        self.version += 1
        metadata = {"namespace": "ns", "name": "p", "resourceVersion": str(self.version)}
        return decode_raw(msgspec.json.encode({"metadata": metadata, "status": status}))

    async def write_pool(self, pool: RawObject, counters: PoolCounters) -> RawObject:
        self.writes.append(round(asyncio.get_running_loop().time() - 1000, 1))
        return self.make(counters.to_json())

    def status(self) -> Any:
        obj = self.cache.get(("ns", "p"))
        assert obj is not None
        return obj.content["status"]


@asynccontextmanager
async def counted_pool() -> AsyncIterator[CountedPool]:
    pool = CountedPool()
    async with in_background(pool.queue.run()):
        pool.cache.put(pool.make(None))
        yield pool


def test_a_second_writer_of_the_counters_is_answered_ever_later() -> None:
    async def story() -> None:
        async with counted_pool() as pool:

            def undo(change: Change[RawObject]) -> None:
                if change.new is not None and change.new.content["status"] != THEIRS and is_on:
                    loop = asyncio.get_running_loop()
                    loop.call_later(0.01, lambda: pool.cache.put(pool.make(THEIRS)))

            is_on = True
            pool.cache.subscribe(undo)
            await asyncio.sleep(200)
            assert pool.writes == [0, 0, 1, 2, 4, 8, 16, 32, 64, 124, 184]
            is_on = False
            await asyncio.sleep(60)
            assert pool.status()["assignedIPv4"] == 0

    run_virtual(story())


def test_services_that_come_and_go_are_counted_within_a_second_however_often() -> None:
    async def story() -> None:
        async with counted_pool() as pool:
            for number in range(20):
                service = make_service(f"s{number}")
                pool.engine.converge(service)
                pool.queue.add("p")
                await asyncio.sleep(1.01)
                assert pool.status()["assignedIPv4"] == 1
                pool.engine.forget(service.key)
                pool.queue.add("p")
                await asyncio.sleep(1.01)
                assert pool.status()["assignedIPv4"] == 0

    run_virtual(story())


def test_first_services_of_a_new_pool_are_counted_at_once() -> None:
    async def story() -> None:
        async with counted_pool() as pool:
            await asyncio.sleep(0.1)
            pool.engine.converge(make_service("web"))
            PoolStatusTrigger(pool.queue).touched(pool.engine.pools_touched())
            await asyncio.sleep(0.01)
            assert pool.status()["assignedIPv4"] == 1

    run_virtual(story())
