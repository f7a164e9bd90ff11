"""Requests that arrive together share their reads, and none gets an outdated answer."""

import asyncio
import tomllib

from tests.fakes.memory_api import MemoryApi
from tests.fakes.virtual_time import run_virtual
from tests.support.installers import ROOT

from ferrolb.controller.webhook.existing import ExistingObjects

CEILINGS = tomllib.loads((ROOT / "tests" / "ceilings.toml").read_text())
NODE = {"metadata": {"name": "n1", "labels": {"rack": "a"}}}


class SlowApi(MemoryApi):
    """An answer takes more than half of the webhook's patience."""

    lists = 0

    async def list_page(self, path, options=None):
        self.lists += 1
        page = await super().list_page(path, options)
        await asyncio.sleep(3)
        return page


async def begin_request(existing):
    request = asyncio.create_task(existing.read(["Node"]))
    await asyncio.sleep(0.01)
    return request


def test_twenty_requests_share_their_lists_and_see_what_was_stored_before_them():
    async def main():
        api = SlowApi()
        existing = ExistingObjects(api, namespace="own")
        first = await begin_request(existing)
        api.put("nodes", NODE | {"status": {"images": [{"names": ["not kept"]}]}})
        abandoned, *others = [await begin_request(existing) for _ in range(19)]
        abandoned.cancel()
        assert await first == {"Node": []}
        for request in others:
            assert await request == {"Node": [NODE]}
        assert api.lists <= CEILINGS["webhook"]["lists"]

    run_virtual(main())
