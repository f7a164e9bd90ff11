"""The pool: one connection a transport, the last used first, no more kept than allowed."""

import asyncio
from collections.abc import AsyncIterator
from typing import override

import httpx2
import pytest

from ferrolb.platform.kube.api.connection_pool import ConnectionPool

pytestmark = pytest.mark.anyio


class Body(httpx2.AsyncByteStream):
    @override
    async def __aiter__(self) -> AsyncIterator[bytes]:
        yield b"answer"


class Lane(httpx2.AsyncBaseTransport):
    """Answers at once, or fails, by path."""

    def __init__(self) -> None:
        self.requests = 0
        self.is_closed = False

    @override
    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        self.requests += 1
        if request.url.path == "/fail":
            raise httpx2.ConnectError("refused")
        return httpx2.Response(200, stream=Body())

    @override
    async def aclose(self) -> None:
        self.is_closed = True


class LanedClient:
    """An HTTP client on lanes, and the lanes that were made for it."""

    def __init__(self, *, max_idle: int = 8, idle_s: float = 60.0) -> None:
        self.made: list[Lane] = []
        self.lanes = ConnectionPool(self.new_transport, max_idle=max_idle, idle_s=idle_s)
        self.client = httpx2.AsyncClient(transport=self.lanes, base_url="http://test")

    def new_transport(self) -> Lane:
        self.made.append(Lane())
        return self.made[-1]

    async def open(self, path: str = "/") -> httpx2.Response:
        request = self.client.build_request("GET", path)
        return await self.client.send(request, stream=True)


async def test_one_request_after_the_other_needs_one_lane() -> None:
    http = LanedClient()
    for _ in range(3):
        assert (await http.client.get("/")).content == b"answer"
    assert [lane.requests for lane in http.made] == [3]


async def test_a_response_that_is_open_keeps_its_lane() -> None:
    http = LanedClient()
    first = await http.open()
    await http.client.get("/")
    assert [lane.requests for lane in http.made] == [1, 1]
    await first.aclose()
    await http.client.get("/")
    assert [lane.requests for lane in http.made] == [2, 1]


async def test_a_request_that_fails_gives_its_lane_back() -> None:
    http = LanedClient()
    with pytest.raises(httpx2.ConnectError):
        await http.client.get("/fail")
    await http.client.get("/")
    assert [lane.requests for lane in http.made] == [2]


async def test_lanes_beyond_those_that_may_idle_are_closed() -> None:
    http = LanedClient(max_idle=1)
    responses = await asyncio.gather(*(http.open() for _ in range(3)))
    for response in responses:
        await response.aclose()
        await response.aclose()
    assert [lane.is_closed for lane in http.made] == [False, True, True]


async def test_lanes_that_nobody_uses_are_closed() -> None:
    http = LanedClient(idle_s=0.05)
    busy = await http.open()
    responses = await asyncio.gather(*(http.open() for _ in range(2)))
    for response in responses:
        await response.aclose()
    await asyncio.sleep(0.2)
    assert [lane.is_closed for lane in http.made] == [False, True, True]
    await busy.aclose()
    await http.client.get("/")
    assert [lane.requests for lane in http.made] == [2, 1, 1]


async def test_closing_ends_idle_and_busy_lanes() -> None:
    http = LanedClient()
    busy = await http.open()
    idle = await http.open()
    await idle.aclose()
    await http.lanes.aclose()
    assert [lane.is_closed for lane in http.made] == [True, True]
    await busy.aclose()
    assert [lane.requests for lane in http.made] == [1, 1]
