"""Cursors of watchers: what they see, when they are woken, how they fall behind."""

import asyncio
import json
from contextlib import aclosing
from datetime import UTC, datetime

import pytest

from ferrolb.sandbox.devserver.store import (
    Change,
    NotFoundError,
    ObjectKey,
    ResourceId,
    Store,
)
from ferrolb.sandbox.devserver.watching import (
    BOOKMARK_INTERVAL_S,
    KEPT_ENCODINGS,
    Hub,
    WatchRequest,
    stream,
)

MAPS = ResourceId("", "configmaps")
NOW = datetime(2026, 1, 1, tzinfo=UTC)


class WatchedStore:
    """A store with a hub, and watchers that count what is encoded for them."""

    def __init__(self, **limits):
        self.store = Store(**limits)
        self.hub = Hub(store=self.store, published=self.store.resource_version)
        self.encodings = 0

    def write(self, name, *, publish=True, **data):
        key = ObjectKey(MAPS, "default", name)
        try:
            self.store.update(key, {"data": data})
        except NotFoundError:
            self.store.create(key, {"data": data}, uid="u", now=NOW)
        if publish:
            self.hub.publish(self.store.resource_version)
        return self.store.resource_version

    def encode(self, change: Change, *, is_first: bool) -> bytes:
        self.encodings += 1
        return change.encoded

    def bookmark(self, version, *, ends_initial):
        return {"version": version, "ends": ends_initial}

    def request(self, **changes):
        values = {
            "resource": MAPS,
            "namespace": None,
            "matches": None,
            "since": self.hub.published,
            "initial": (),
            "marks_initial_end": False,
            "bookmarks": False,
            "timeout_s": 0.0,
            "encoding": "json",
            "encode": self.encode,
            "is_first_different": False,
            "bookmark": self.bookmark,
        }
        return WatchRequest(**{**values, **changes})

    def read(self, **changes):
        """Run a watch that times out at once, and return its events: a batch at most."""
        return asyncio.run(self._read(10**9, **changes))

    def read_all(self, count, **changes):
        """Run a watch until it has sent that many events, and return them."""
        return asyncio.run(self._read(count, timeout_s=60.0, **changes))

    async def _read(self, count, **changes):
        lines: list[bytes] = []
        async with aclosing(stream(self.hub, self.request(**changes))) as chunks:
            async for chunk in chunks:
                lines += chunk.splitlines()
                if len(lines) >= count:
                    break
        return [json.loads(line) for line in lines]


def names(events):
    return [(event["type"], event["object"]["metadata"]["name"]) for event in events]


def test_only_published_changes_are_shown():
    watched = WatchedStore()
    watched.write("a")
    watched.write("b", publish=False)
    assert names(watched.read(since=1)) == [("ADDED", "a")]
    watched.hub.publish(watched.store.resource_version)
    assert names(watched.read(since=1)) == [("ADDED", "a"), ("ADDED", "b")]


def test_kept_encodings_are_bounded():
    watched = WatchedStore()
    count = KEPT_ENCODINGS + 10
    for number in range(count):
        watched.write("a", n=number)
    watched.read_all(count, since=1)
    watched.read(since=watched.store.resource_version - 5)
    assert watched.encodings == count
    watched.read_all(count, since=1)
    assert watched.encodings > count


def test_last_bookmark_tells_how_far_the_watch_has_come():
    watched = WatchedStore()
    version = watched.write("a")
    events = watched.read(since=1, bookmarks=True)
    assert events[-1] == {"type": "BOOKMARK", "object": {"version": version, "ends": False}}


@pytest.mark.parametrize("end", ["change", "close"])
def test_sleeping_watcher_is_woken(end):
    watched = WatchedStore()

    async def run():
        events = stream(watched.hub, watched.request(timeout_s=BOOKMARK_INTERVAL_S))
        waiting = asyncio.ensure_future(anext(events, None))
        for _ in range(3):
            await asyncio.sleep(0)
        assert watched.hub.open_watches == 1
        if end == "change":
            watched.write("a")
        else:
            watched.hub.close()
        chunk = await asyncio.wait_for(waiting, 5)
        await events.aclose()
        return chunk

    chunk = asyncio.run(run())
    assert (chunk is None) is (end == "close")
    assert watched.hub.open_watches == 0
