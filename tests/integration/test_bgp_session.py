"""BGP sessions on loopback, to routers that behave as they should not."""

import asyncio
import socket
import struct
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from ipaddress import IPv6Address, IPv6Network
from itertools import pairwise

import pytest
from tests.fakes.bgp_router import DEADLINE_S, HELLO, LOOPBACK, router, until
from tests.support.bgp_peers import PLAIN, V6, node
from tests.support.bgp_table import message

from ferrolb.platform.net import BgpEndpoint, BgpNews, BgpSession, ConnectFailed
from ferrolb.platform.net.bgp import TURN_BYTES
from ferrolb.platform.net.bgp_socket import open_bgp_socket
from ferrolb.protocols.bgp import Notification, PathAttributes, SessionEnded, SessionUp
from ferrolb.protocols.bgp.constants import SEND_HOLD_MIN_S
from ferrolb.protocols.codec import NoRoomError

ROUTES = 2_000
ROUNDS = 100
FIRST = int(IPv6Address("2001:db8::"))
KEY = "s3cret"
UPDATE = bytes.fromhex("0000 0014 40010100 40020602010000fc00 4003040a000002 180a0102")
"""One route."""


@asynccontextmanager
async def session(port: int, **endpoint) -> AsyncIterator[tuple[BgpSession, list[BgpNews]]]:
    news: list[BgpNews] = []
    where = BgpEndpoint(address=LOOPBACK, port=port, **endpoint)
    one = BgpSession(
        node(families=frozenset((V6,)), hold_time_s=0, connect_time_s=1.0),
        where,
        on_news=news.append,
    )
    async with asyncio.TaskGroup() as tasks:
        task = tasks.create_task(one.run())
        yield one, news
        task.cancel()


def fill(one: BgpSession, attributes: PathAttributes = PLAIN) -> None:
    for number in range(ROUTES):
        one.peer.routes.announce(IPv6Network((FIRST + number, 128)), attributes)
    one.wake()


@pytest.mark.anyio
async def test_a_router_that_never_reads_costs_little_and_disturbs_nobody() -> None:
    """What it missed reaches it as the latest state, not as history."""
    async with (
        router(is_reading=False) as deaf,
        router() as good,
        session(deaf.port) as (to_deaf, news),
        session(good.port) as (to_good, _),
    ):
        await until(lambda: news)
        for number in range(ROUNDS):
            fill(to_deaf, PathAttributes(multi_exit_disc=number))
            await asyncio.sleep(0)
        fill(to_good)
        await until(lambda: len(good.table) == ROUTES)
        deaf.is_reading.set()
        latest = [ROUNDS - 1] * ROUTES
        await until(lambda: [a.multi_exit_disc for a in deaf.table.values()] == latest)
        assert deaf.connections == 1
        assert deaf.received < ROUNDS * ROUTES * 17 / 4


@pytest.mark.anyio
async def test_a_router_that_talks_rubbish_is_told_so_and_tried_again() -> None:
    rubbish = HELLO + b"GET / HTTP/1.1\r\n\r\n" + bytes(100)
    async with router(hello=rubbish) as bad, session(bad.port) as (_, news):
        await until(lambda: bad.connections >= 3)
    assert bad.notifications[:2] == [b"\x01\x01"] * 2
    assert [type(one) for one in news[:4]] == [SessionUp, SessionEnded] * 2


@pytest.mark.anyio
async def test_a_router_that_tells_much_leaves_the_loop_to_others() -> None:
    update = message(2, UPDATE)
    seen = [0]
    async with (
        router(hello=HELLO + update * 600) as loud,
        session(loud.port) as (one, _),
        asyncio.timeout(DEADLINE_S),
    ):
        while seen[-1] < 600:
            await asyncio.sleep(0)
            seen.append(one.peer.counters.routes_received)
    assert max(after - before for before, after in pairwise(seen)) <= TURN_BYTES // len(update) + 1


@pytest.mark.anyio
async def test_an_error_of_ours_ends_the_session_instead_of_leaving_it_half_open() -> None:
    with socket.socket(socket.AF_INET6) as listener:
        listener.bind((str(LOOPBACK), 0))
        listener.listen()
        where = BgpEndpoint(address=LOOPBACK, port=listener.getsockname()[1])
        one = BgpSession(node(hold_time_s=2**16), where, on_news=lambda _: None)  # does not fit
        with pytest.raises(NoRoomError):
            async with asyncio.timeout(DEADLINE_S):
                await one.run()


@pytest.mark.anyio
async def test_the_end_is_told_and_awaited() -> None:
    async with router() as good:
        where = BgpEndpoint(address=LOOPBACK, port=good.port)
        one = BgpSession(
            node(families=frozenset((V6,)), hold_time_s=0), where, on_news=lambda _: None
        )
        async with asyncio.timeout(DEADLINE_S), asyncio.TaskGroup() as tasks:
            tasks.create_task(one.run())
            await until(lambda: good.connections)
            fill(one)
            await until(lambda: len(good.table) == ROUTES)
            one.stop("node drain")
        await until(lambda: good.notifications)
        assert good.notifications == [b"\x06\x02\x0anode drain"]


@pytest.mark.anyio
async def test_a_closed_port_is_named() -> None:
    with socket.socket(socket.AF_INET6) as reserved:
        reserved.bind((str(LOOPBACK), 0))
        async with session(reserved.getsockname()[1]) as (_, news):
            await until(lambda: len(news) >= 2)
    assert news[:2] == [ConnectFailed("Connection refused")] * 2


@pytest.mark.anyio
@pytest.mark.parametrize(
    ("endpoint", "words"),
    [
        ({"source_address": IPv6Address("fd00::9")}, 'address "fd00::9" doesn\'t exist'),
        ({"interface": "nowhere0"}, "interface 'nowhere0': No such device"),
        ({"password": "x" * 81}, "more than 80 bytes"),
    ],
)
async def test_what_is_wrong_with_the_configuration_is_named(endpoint: dict, words: str) -> None:
    async with session(179, **endpoint) as (_, news):
        await until(lambda: news)
    (first, *_) = news
    assert isinstance(first, ConnectFailed)
    assert words in first.reason
    assert "xx" not in first.reason


def test_the_kernel_is_more_patient_than_bgp_and_asks_for_it() -> None:
    """Waiting for either would take minutes."""
    with open_bgp_socket(BgpEndpoint(address=LOOPBACK)) as tcp:
        patience_ms = tcp.getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT)
        assert patience_ms > SEND_HOLD_MIN_S * 1000
        assert tcp.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)


def test_a_password_is_never_printed() -> None:
    assert KEY not in repr(BgpEndpoint(address=LOOPBACK, password=KEY))


@asynccontextmanager
async def refusing_session(
    port: int, meanwhile: Callable[[], None]
) -> AsyncIterator[list[BgpNews]]:
    """Begin a session; `meanwhile` is called when it is connected and has said nothing."""
    news: list[BgpNews] = []
    one = BgpSession(
        node(families=frozenset((V6,))),
        BgpEndpoint(address=LOOPBACK, port=port),
        on_news=news.append,
        addresses_beside=lambda _: meanwhile() or (),
    )
    async with asyncio.TaskGroup() as tasks:
        task = tasks.create_task(one.run())
        yield news
        task.cancel()


@pytest.mark.anyio
async def test_what_a_router_says_before_it_hangs_up_is_read() -> None:
    """Nothing can be written to it any more."""
    with socket.create_server((str(LOOPBACK), 0), family=socket.AF_INET6) as listener:

        def refuse() -> None:
            router_end, _ = listener.accept()
            router_end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            router_end.sendall(message(3, b"\x02\x02"))
            router_end.close()

        async with refusing_session(listener.getsockname()[1], refuse) as news:
            await until(lambda: len(news) >= 2)
    assert news[:2] == [SessionEnded(was_established=False, received=Notification(2, 2))] * 2


@pytest.mark.anyio
async def test_a_router_of_another_as_that_hangs_up_is_no_error_of_ours() -> None:
    """It has gone when it is to be notified."""

    async def leave(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read(1)
        writer.write(message(1, bytes.fromhex("04 fde8 0000 0a000002 00")))
        writer.close()

    server = await asyncio.start_server(leave, str(LOOPBACK), 0)
    async with server, refusing_session(server.sockets[0].getsockname()[1], lambda: None) as news:
        await until(lambda: len(news) >= 3)
    assert [(one.sent, one.detail) for one in news[:3]] == [
        (Notification(2, 2), "AS 65000 instead of 64512")
    ] * 3
