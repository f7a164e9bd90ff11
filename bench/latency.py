"""From the POST of a Service until a watch shows its address."""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Final

from bench.answers import decode_event
from bench.cluster import Cluster
from bench.figures import percentile
from bench.objects import NAMESPACE
from bench.programs import BenchError, Program
from bench.trial import Trial
from ferrolb.platform.kube import SERVICES, WatchOptions

PAUSE_S: Final = 0.03
"""Between two Services, so that each meets an idle controller."""

_DEADLINE_S: Final = 300.0


class AddressWatch:
    """Records when a Service was first seen with an address."""

    def __init__(self) -> None:
        self._waiting: dict[str, asyncio.Future[float]] = {}

    def expect(self, name: str) -> asyncio.Future[float]:
        """Return the future loop time at which the Service of this name has an address."""
        self._waiting[name] = asyncio.get_running_loop().create_future()
        return self._waiting[name]

    def on_line(self, line: bytes, *, now: float) -> None:
        """Take one event of the watch."""
        event = decode_event(line)
        if event.object.ingress and event.object.metadata.name in self._waiting:
            self._waiting.pop(event.object.metadata.name).set_result(now)


async def measure_latency(trial: Trial, cluster: Cluster, controller: Program) -> None:
    """Create Services one by one: undisturbed, then each right after the oldest was deleted.

    There are as many Services afterwards as before.

    Raises:
        BenchError: one got no address in time, or the watch ended.
    """
    samples = trial.sizes.samples
    after_delete = []
    async with watching(cluster, since=await cluster.resource_version()) as addresses:
        plain = [await _create_one(cluster, addresses) for _ in range(samples)]
        await cluster.delete_newest(samples)
        await controller.until_idle()
        end = time.monotonic() + trial.sizes.seconds  # one sample can take MetalLB seconds
        while len(after_delete) < samples and time.monotonic() < end:
            await cluster.delete_oldest()
            after_delete.append(await _create_one(cluster, addresses))
    trial.record(
        address_p50_ms=percentile(plain, 0.5),
        address_p99_ms=percentile(plain, 0.99),
        after_delete_ms=percentile(after_delete, 0.5),
    )


async def _create_one(cluster: Cluster, addresses: AddressWatch) -> float:
    name = cluster.next_name()
    cluster.progress.detail(name)
    seen = addresses.expect(name)
    sent = asyncio.get_running_loop().time()
    await cluster.create_service()
    try:
        async with asyncio.timeout(_DEADLINE_S):
            seen_at = await seen
    except TimeoutError as error:
        raise BenchError(f"{name} got no address within {_DEADLINE_S:.0f} s") from error
    await asyncio.sleep(PAUSE_S)
    return (seen_at - sent) * 1000


@asynccontextmanager
async def watching(cluster: Cluster, *, since: str) -> AsyncIterator[AddressWatch]:
    """Watch the Services from a resourceVersion on."""
    addresses = AddressWatch()
    options = WatchOptions(resource_version=since, timeout_s=3600, silence_s=300.0)
    loop = asyncio.get_running_loop()

    async def follow(lines: AsyncIterator[bytes]) -> None:
        async for line in lines:
            addresses.on_line(line, now=loop.time())
        raise BenchError("the watch on Services has ended")

    async with (
        cluster.client.stream_watch(SERVICES.path(NAMESPACE), options) as lines,
        asyncio.TaskGroup() as group,
    ):
        task = group.create_task(follow(lines))
        yield addresses
        task.cancel()
