"""All requests over one HTTP/2 connection; the server is of another implementation."""

import asyncio
import base64
from contextlib import asynccontextmanager

import pytest
from structlog.testing import capture_logs
from tests.fakes.api_server import Answer, status
from tests.fakes.http2_front import Http2Front
from tests.fakes.proxy import FakeProxy
from tests.support.tls import pem, serving, signed

from ferrolb.platform.kube import (
    SERVICES,
    Access,
    ApiClient,
    ApiError,
    ClientSettings,
    ForbiddenError,
    SilentError,
    UnreachableError,
    WatchOptions,
)
from ferrolb.platform.kube.api.connections import connect_http2
from ferrolb.platform.kube.api.shared_connection import SharedConnection
from ferrolb.platform.kube.login.client_tls import client_context
from ferrolb.platform.kube.login.kubeconfig import Cluster

pytestmark = pytest.mark.anyio

PATH = SERVICES.path("ns")
HOST = "127.0.0.1"
FAR = "api.example.com"
"""A name that only the proxy knows."""
WATCH = WatchOptions(resource_version="100", timeout_s=9, silence_s=5.0)
TIMEOUT_S = 20.0


@pytest.fixture(scope="module")
def authority():
    return signed("kubernetes-ca", is_authority=True)


@pytest.fixture
def tls(authority, tmp_path):
    return serving(signed(HOST, authority=authority), tmp_path)


@pytest.fixture
def trusting(authority):
    """Makes contexts of a client."""
    trusted = base64.b64encode(pem(authority[0])).decode()
    return lambda: client_context(Cluster(certificate_authority_data=trusted), None)


@pytest.fixture
async def front(api, tls):
    async with Http2Front(api.port, tls) as front:
        yield front


@pytest.fixture
def new_client(front, trusting):
    def new_client(**settings):
        access = Access(server=f"https://{HOST}:{front.port}", tls=trusting())
        return ApiClient(access, ClientSettings(**settings))

    return new_client


class Watch:
    """A watch that is being read."""

    def __init__(self, client, options=WATCH):
        self.lines = []
        self.is_open = False
        self.error = None
        self.task = asyncio.create_task(self._read(client, options))

    async def _read(self, client, options):
        try:
            async with client.stream_watch(PATH, options) as lines:
                self.is_open = True
                async for line in lines:
                    self.lines.append(line)
        except ApiError as error:
            self.error = error


@asynccontextmanager
async def watching(client, count, options=WATCH):
    """So many watches, opened at the same time."""
    watches = [Watch(client, options) for _ in range(count)]
    await until(lambda: all(watch.is_open for watch in watches))
    yield watches
    for watch in watches:
        watch.task.cancel()
    await asyncio.wait([watch.task for watch in watches])


async def until(is_reached):
    async with asyncio.timeout(TIMEOUT_S):
        while True:
            if is_reached():
                return
            await asyncio.sleep(0.01)


async def test_connection_may_be_closed_as_soon_as_it_is_made(front, trusting):
    access = Access(server=f"https://{HOST}:{front.port}", tls=trusting())
    stream = await connect_http2(access, longest_s=TIMEOUT_S)
    await SharedConnection(stream, ping_s=8.0).aclose()
    await until(lambda: front.connections and front.connections[0].has_ended)


async def test_all_requests_share_one_connection(api, front, new_client):
    async with new_client() as client, watching(client, 10) as watches:
        api.send(b'{"a": 1}\n')
        await client.get(PATH)
        assert await client.create(PATH, {"b": "x" * 50_000}) == b'{"b":"%b"}' % (b"x" * 50_000)
        await until(lambda: all(watch.lines == [b'{"a": 1}'] for watch in watches))
        assert front.streams == [10]
        watches[0].task.cancel()
        await until(lambda: front.streams == [9])
    await until(lambda: front.streams == [0])
    assert {request.kind for request in api.requests} == {"watch", "list", "write"}


async def test_a_watch_event_starts_no_task(api, new_client):
    started = []

    def start(loop, coroutine, **options):
        started.append(coroutine.__qualname__)
        return asyncio.Task(coroutine, loop=loop, **options)

    async with new_client(ping_s=999) as client, watching(client, 1) as (watch,):
        asyncio.get_running_loop().set_task_factory(start)
        api.send(b'{"a": 1}\n')
        await until(lambda: watch.lines)
        asyncio.get_running_loop().set_task_factory(None)
    assert started == []


async def test_what_is_too_long_for_the_shared_connection_takes_another(api, front, new_client):
    async with new_client() as client:
        for size in (100_000, 10):
            await client.create(PATH, b"x" * size)
    assert [len(request.body) for request in api.requests] == [100_000, 10]
    assert front.asked == 1


async def test_a_silent_server_that_answers_pings_is_kept(front, new_client):
    async with new_client(ping_s=0.5) as client, watching(client, 2) as watches:
        await until(lambda: front.connections[0].pings > 3)
        assert [watch.error for watch in watches] == [None, None]
    assert len(front.connections) == 1


async def test_a_server_that_answers_no_ping_has_gone_for_every_watch(front, new_client):
    async with new_client(ping_s=0.5) as client, watching(client, 3) as watches:
        front.connections[0].is_frozen = True
        began = asyncio.get_running_loop().time()
        await until(lambda: all(watch.error for watch in watches))
        assert asyncio.get_running_loop().time() - began >= 0.75
        assert {type(watch.error) for watch in watches} == {UnreachableError}
        async with watching(client, 3):
            assert front.streams[1:] == [3]


async def test_a_connection_that_went_silent_gets_no_new_request(front, new_client):
    async with new_client(ping_s=0.5) as client, watching(client, 1) as watches:
        front.connections[0].is_frozen = True
        await asyncio.sleep(0.75)
        await client.get(PATH)
        assert len(front.connections) == 2
        assert watches[0].error is None  # it may still be that an answer is late


async def test_a_connection_counts_as_silent_only_until_its_watches_have_failed(front, new_client):
    async with new_client(ping_s=0.5) as client, watching(client, 1) as (watch,):
        front.connections[0].is_frozen = True
        await until(lambda: client.has_silent_connection)
        await until(lambda: watch.error)
        assert not client.has_silent_connection


async def test_a_server_that_leaves_keeps_its_watches_and_gets_no_more(api, front, new_client):
    async with new_client() as client, watching(client, 2) as old:
        front.connections[0].leave()
        await asyncio.sleep(0.05)
        async with watching(client, 1) as new:
            assert front.streams == [2, 1]
            api.send(b"{}\n")
            await until(lambda: all(watch.lines for watch in (*old, *new)))
        for watch in old:
            watch.task.cancel()
        await until(lambda: front.connections[0].has_ended)
        assert not front.connections[1].has_ended


async def test_a_server_that_leaves_while_nothing_is_asked_is_left(front, new_client):
    async with new_client() as client:
        await client.get(PATH)
        front.connections[0].leave()
        await until(lambda: front.connections[0].has_ended)


@pytest.mark.parametrize("fault", ["leaves", "refuses"])
async def test_a_request_that_was_not_looked_at_is_made_again(api, front, new_client, fault):
    api.answer_next("watch", Answer(delay_s=60))
    async with new_client() as client:
        watch = Watch(client)
        await until(lambda: api.requests)
        if fault == "leaves":
            front.connections[0].leave(last=0)
        else:
            front.connections[0].reset(7)
        await until(lambda: watch.is_open)
        assert len(front.connections) == 2
        watch.task.cancel()


@pytest.mark.parametrize(
    "refuse",
    [
        lambda server: server.reset(0xD),
        lambda server: server.leave(last=0, code=1),
        lambda server: server.leave(last=1, code=1),
    ],
    ids=["wants HTTP/1.1", "does not understand", "does not understand what it began"],
)
async def test_a_server_that_refuses_http2_is_spoken_to_by_http1(api, front, new_client, refuse):
    api.answer_next("watch", Answer(delay_s=60))
    with capture_logs() as logs:
        async with new_client() as client:
            watch = Watch(client)
            await until(lambda: api.requests)
            refuse(front.connections[0])
            await until(lambda: watch.is_open or watch.error)
            await client.get(PATH)
            assert (watch.error, front.asked) == (None, 1)
            watch.task.cancel()
    assert [log["event"] for log in logs if "HTTP/1.1" in log["event"]] == [
        "server does not keep to HTTP/2, HTTP/1.1 is used"
    ]


async def test_more_watches_than_a_connection_may_have(front, new_client):
    front.max_streams = 3
    async with new_client() as client, watching(client, 7):
        assert sorted(front.streams) == [1, 3, 3]


async def test_a_second_connection_is_closed_once_the_first_has_room_again(front, new_client):
    front.max_streams = 1
    async with new_client() as client:
        async with watching(client, 1):
            await client.get(PATH)
            assert len(front.connections) == 2
        await client.get(PATH)
        await until(lambda: front.connections[1].has_ended)
        assert not front.connections[0].has_ended


async def test_a_server_that_allows_no_request_is_spoken_to_by_http1(front, new_client):
    front.max_streams = 0
    async with new_client() as client:
        await client.get(PATH)
        await until(lambda: front.connections[0].has_ended)


@pytest.mark.parametrize(("early_ends", "by_http2"), [(1, 1), (9, 0)])
async def test_one_connection_that_ends_at_once_is_no_reason_for_http1(
    front, new_client, early_ends, by_http2
):
    front.early_ends = early_ends
    async with new_client() as client:
        await client.get(PATH)
    assert front.asked == by_http2


async def test_a_reset_ends_the_watch_and_not_the_connection(front, new_client):
    async with new_client() as client, watching(client, 2) as watches:
        front.connections[0].reset(2)
        await until(lambda: all(watch.error for watch in watches))
        async with watching(client, 2):
            assert front.streams == [2]


async def test_watches_that_are_given_up_while_they_open_harm_no_other(front, new_client):
    """Some of them at the very moment in which their answer comes."""
    async with new_client() as client, watching(client, 1) as watches:
        for turns in range(60):
            opening = Watch(client)
            for _ in range(turns):
                await asyncio.sleep(0)
            opening.task.cancel()
            await asyncio.wait({opening.task})
        assert watches[0].error is None
        assert len(front.connections) == 1


async def test_a_watch_that_nobody_reads_holds_up_no_other(api, front, new_client):
    event = b'"%b"\n' % (b"x" * 3_000_000)
    async with new_client() as client, client.stream_watch(PATH, WATCH) as unread:
        async with watching(client, 1) as watches:
            for _ in range(3):
                api.send(event)
            await until(lambda: len(watches[0].lines) == 3)
        assert [await anext(unread) for _ in range(3)] == [event.strip()] * 3
        assert front.streams == [1]


async def test_a_watch_can_be_refused_and_can_be_silent(api, front, new_client):
    api.answer_next("watch", status(403, "Forbidden", "no"))
    options = WatchOptions(resource_version="1", timeout_s=9, silence_s=0.05)
    async with new_client() as client:
        refused, silent = Watch(client), Watch(client, options)
        await until(lambda: refused.error and silent.error)
    assert {type(refused.error), type(silent.error)} == {ForbiddenError, SilentError}


@pytest.fixture
def source(trusting):
    """A certificate that is renewed."""

    class Source:
        current = trusting()

        def context(self):
            return self.current

    return Source()


async def test_a_new_certificate_is_shown_on_a_new_connection(front, trusting, source):
    access = Access(server=f"https://{HOST}:{front.port}", tls_source=source)
    async with ApiClient(access) as client, watching(client, 1) as old:
        source.current = trusting()
        async with watching(client, 2):
            assert front.streams == [1, 2]
            old[0].task.cancel()
            await until(lambda: front.connections[0].has_ended)


async def test_a_certificate_can_be_renewed_while_the_old_one_is_shown(front, trusting, source):
    access = Access(server=f"https://{HOST}:{front.port}", tls_source=source)
    async with ApiClient(access) as client:
        first = asyncio.create_task(client.get(PATH))
        for _ in range(2):  # now it is connecting
            await asyncio.sleep(0)
        source.current = trusting()
        await asyncio.gather(first, client.get(PATH))
        assert len(front.connections) == 2
        await until(lambda: front.connections[0].has_ended)


@pytest.mark.parametrize("scheme", ["http", "https", "socks5"])
async def test_proxies_carry_the_shared_connection(front, trusting, tls, scheme):
    async with FakeProxy(front.port, tls if scheme == "https" else None) as proxy:
        access = Access(
            server=f"https://{FAR}:6443",
            tls=trusting(),
            tls_server_name=HOST,
            proxy=f"{scheme}://{HOST}:{proxy.port}",
        )
        async with ApiClient(access) as client, watching(client, 3):
            assert front.streams == [3]
    assert proxy.targets == [f"{FAR}:6443"]


async def test_a_server_that_breaks_the_protocol_is_spoken_to_by_http1(front, new_client):
    front.garbage = b"HTTP/1.1 400 Bad Request\r\n\r\n"
    async with new_client() as client, watching(client, 3):
        assert len(front.connections) == 1
        assert front.streams == [0]
