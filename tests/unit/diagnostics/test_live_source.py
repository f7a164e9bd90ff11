"""The watches behind `--watch` and the web page."""

import asyncio
from contextlib import contextmanager

import pytest
from tests.fakes.memory_api import MemoryApi

from ferrolb.diagnostics.collect.live import LiveSource
from ferrolb.diagnostics.collect.source import Query
from ferrolb.platform.kube import SERVICES, NotFoundError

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
