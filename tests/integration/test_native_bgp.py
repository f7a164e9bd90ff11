"""What a speaker does when peers and routes change, as routers on loopback see it."""

import asyncio
import struct
import time
from datetime import UTC, datetime
from ipaddress import IPv4Address, ip_network

import pytest
from structlog.testing import capture_logs
from tests.fakes.bgp_router import LOOPBACK, Router, router, until
from tests.integration.bgp_speaker import DNS, ONE, TWO, WEB, knows, peer, speaker, told
from tests.support.background import in_background
from tests.support.bgp_table import message
from tests.support.cluster import free_port

from ferrolb.decisions.announce import session_id
from ferrolb.model import Community, DynamicAsn, NodeName, Route
from ferrolb.platform.net.bgp import LINGER_S
from ferrolb.protocols.bgp import MessageType
from ferrolb.protocols.bgp.prefixes import encode_prefix
from ferrolb.speaker.bgp.native import NativeBgp
from ferrolb.speaker.bgp.router import HOLD_TIME_S
from ferrolb.speaker.facts.sessions import SessionObserver

pytestmark = pytest.mark.anyio


async def test_a_removed_peer_is_forgotten_once_its_session_has_ended() -> None:
    async with router() as a, router() as b:
        bgp = speaker(peer("a", a))
        bgp.set_routes(WEB, told(ONE))
        async with in_background(bgp.run()):
            await until(lambda: knows(a, ONE))
            [removed] = bgp.routers()
            bgp.set_peers([])
            await until(removed.ended.is_set)
            bgp.set_peers([peer("b", b)])
            await until(lambda: knows(b, ONE))
            assert not bgp._ending


async def test_routes_are_shared_by_services_and_told_per_peer() -> None:
    async with router() as a, router() as b:
        bgp = speaker(peer("a", a), peer("b", b))
        bgp.set_routes(WEB, told(ONE))
        async with in_background(bgp.run()):
            await until(lambda: knows(a, ONE) and knows(b, ONE))
            bgp.set_routes(DNS, told(ONE, TWO, to=["a"], communities=frozenset((Community(7),))))
            await until(lambda: knows(a, ONE, TWO))
            assert a.table[encode_prefix(ONE)].communities == {Community(7)}
            bgp.set_routes(WEB, {})
            await until(lambda: knows(b))
            assert knows(a, ONE, TWO)


@pytest.mark.rule("C-5", "B-8", "B-74")
async def test_a_changed_peer_disturbs_no_other() -> None:
    async with router() as a, router() as b:
        bgp = speaker(peer("a", a), peer("b", b))
        bgp.set_routes(WEB, told(ONE))
        async with in_background(bgp.run()):
            await until(lambda: knows(a, ONE) and knows(b, ONE))
            bgp.set_peers([peer("a", a), peer("b", b, hold_time_s=30)])
            await until(lambda: b.connections == 2 and knows(b, ONE))
            hold_times_s = [int.from_bytes(one[3:5], "big") for one in b.opens]
            assert hold_times_s == [HOLD_TIME_S, 30]
            bgp.set_peers([peer("a", a)])
            await until(lambda: len(b.notifications) == 2)
            assert [said[:2] for said in b.notifications] == [b"\x06\x06", b"\x06\x03"]
            assert (a.connections, a.notifications) == (1, [])


async def test_a_changed_peer_is_dialled_when_its_old_session_is_over() -> None:
    """FRR takes a second connection of a dynamic neighbour, and forgets it with the first."""
    async with router() as a:
        bgp = speaker(peer("a", a))
        async with in_background(bgp.run()):
            await until(lambda: a.opens)
            a.may_close.clear()
            bgp.set_peers([peer("a", a, hold_time_s=30)])
            await until(lambda: a.notifications)
            a.may_close.set()
            await until(lambda: len(a.opens) == 2)
            assert a.most_open == 1


async def test_a_line_feed_is_named_when_the_router_ignores_signed_packets() -> None:
    async with router() as a:
        bgp = speaker(peer("a", a, password="zebra\n"))  # noqa: S106
        async with in_background(bgp.run()):
            await until(lambda: any(one.record.error for one in bgp.routers()))
            [facts] = SessionObserver(bgp.routers, bgp.bfd, time.monotonic).facts(datetime.now(UTC))
    assert (facts.failure, facts.password_flaw) == ("notReached", "ends with a line feed")
    assert facts.message.endswith("the password ends with a line feed")
    assert "zebra" not in repr(facts)


async def test_one_route_that_cannot_be_told_costs_no_other() -> None:
    many = frozenset(Community(number) for number in range(300))
    async with router() as a:
        bgp = speaker(peer("a", a))
        bgp.set_routes(DNS, told(TWO, communities=many))
        bgp.set_routes(WEB, told(ONE))
        async with in_background(bgp.run()):
            await until(lambda: knows(a, ONE))
            bgp.set_routes(WEB, told(ONE, communities=many))
            await until(lambda: knows(a))
            bgp.set_routes(WEB, told(ONE))
            await until(lambda: knows(a, ONE))


@pytest.mark.rule("B-65", "B-67")
async def test_a_router_sees_the_identity_that_its_peer_object_gives() -> None:
    async with router() as a:
        bgp = speaker(peer("a", a, local_asn=64515, router_id=IPv4Address("192.0.2.9")))
        async with in_background(bgp.run()):
            await until(lambda: a.opens)
    asn, _hold_time_s, identifier = struct.unpack_from("!HH4s", a.opens[0], 1)
    assert (asn, IPv4Address(identifier)) == (64515, IPv4Address("192.0.2.9"))


@pytest.mark.rule("B-67")
@pytest.mark.parametrize("theirs", [64512, DynamicAsn.INTERNAL])
async def test_a_router_of_the_same_as_sees_the_local_number_too(theirs: int | DynamicAsn) -> None:
    async with router() as a:
        same = {"my_asn": 64512, "peer_asn": theirs, "local_asn": 64515}
        bgp = speaker(peer("a", a, **same))
        bgp.set_routes(WEB, told(ONE))
        async with in_background(bgp.run()):
            await until(lambda: knows(a, ONE))
    assert struct.unpack_from("!H", a.opens[0], 1) == (64515,)


async def test_times_that_bgp_cannot_have_are_taken_for_the_nearest_ones() -> None:
    async with router() as a:
        bgp = speaker(peer("a", a, hold_time_s=24 * 60 * 60, connect_time_s=0))
        bgp.set_routes(WEB, told(ONE))
        async with in_background(bgp.run()):
            await until(lambda: knows(a, ONE))
            (only,) = bgp.routers()
            assert only.machine.counters.sent[MessageType.OPEN] == 1


async def test_an_end_that_was_asked_for_is_no_warning() -> None:
    async with router() as a:
        bgp = speaker(peer("a", a))
        bgp.set_routes(WEB, told(ONE))
        with capture_logs() as lines:
            async with in_background(bgp.run()):
                await until(lambda: knows(a, ONE))
    assert [line["log_level"] for line in lines] == ["info"] * 3


@pytest.mark.rule("C-5")
async def test_at_its_end_a_speaker_asks_for_other_ways_first() -> None:
    async with router() as a:
        bgp = speaker(peer("a", a))
        bgp.set_routes(WEB, told(ONE))
        async with in_background(bgp.run()) as (task,):
            await until(lambda: knows(a, ONE))
            task.cancel()
            await until(lambda: a.table[encode_prefix(ONE)].communities)
            assert {str(one) for one in a.table[encode_prefix(ONE)].communities} == {"65535:0"}
            assert a.notifications == []
            await until(lambda: a.notifications)
    assert a.notifications[0].startswith(b"\x06\x02")
    assert a.notifications[0].endswith(b"the speaker on this node ends")


async def first_bytes(host: str, port: int) -> bytes:
    """Connect as a router does, once the speaker listens; empty: cut off."""
    while True:
        try:
            reader, writer = await asyncio.open_connection(host, port)
        except ConnectionRefusedError:
            await asyncio.sleep(0)
            continue
        try:
            return await reader.read(16)
        except ConnectionResetError:
            return b""
        finally:
            writer.close()


async def test_only_routers_of_the_configuration_may_connect() -> None:
    port = free_port()
    nobody = Router(port=free_port())
    bgp = speaker(peer("a", nobody), listen_port=port)
    async with in_background(bgp.run()):
        assert await first_bytes(str(LOOPBACK), port) == b"\xff" * 16
        assert await first_bytes("127.0.0.1", port) == b""


async def test_a_port_that_is_taken_is_named_and_costs_no_session() -> None:
    async with router() as a:
        bgp = speaker(peer("a", a), listen_port=a.port)
        bgp.set_routes(WEB, told(ONE))
        with capture_logs() as lines:
            async with in_background(bgp.run()):
                await until(lambda: knows(a, ONE))
    (warning,) = (line for line in lines if line["log_level"] == "warning")
    assert (warning["port"], warning["error"]) == (a.port, "Address already in use")


async def test_a_router_whose_password_was_unusable_may_connect_without_one() -> None:
    port = free_port()
    nobody = Router(port=free_port())
    bgp = speaker(peer("a", nobody, password="x" * 81), listen_port=port)
    async with in_background(bgp.run()):
        assert await first_bytes(str(LOOPBACK), port) == b""
        bgp.set_peers([peer("a", nobody)])
        await until(lambda: next(bgp.routers()).peer.password == "")
        assert await first_bytes(str(LOOPBACK), port) == b"\xff" * 16


async def test_a_family_that_the_router_has_not_enabled_is_not_reported_as_sent() -> None:
    four = ip_network("192.0.2.1/32")
    async with router() as a:
        both = peer("a", a, is_dual_stack=True)
        bgp = speaker(both)
        bgp.set_routes(WEB, told(ONE, four))
        assert "no BGP session" in bgp.obstacle(both, Route(prefix=ONE)).reason
        async with in_background(bgp.run()):
            await until(lambda: knows(a, ONE))
            assert [one.prefix for one in next(bgp.routers()).told()] == [ONE]
            assert bgp.obstacle(both, Route(prefix=ONE)) is None
            assert "address family IPv4" in bgp.obstacle(both, Route(prefix=four)).reason
            assert bgp.working_sessions() == {session_id("a", 6)}


@pytest.mark.rule("C-5")
async def test_with_graceful_restart_a_session_waits_until_all_routes_are_known() -> None:
    """Its End-of-RIB would remove the routes that are still missing."""
    decided = asyncio.Event()
    async with router() as a, router() as b:
        bgp = NativeBgp(node=NodeName("n1"), decided=decided)
        bgp.set_peers([peer("a", a, is_graceful_restart=True), peer("b", b)])
        bgp.set_routes(WEB, told(ONE))
        async with in_background(bgp.run()):
            await until(lambda: knows(b, ONE))
            assert a.connections == 0
            assert bgp.lacks_sessions()
            decided.set()
            await until(lambda: knows(a, ONE))
            assert not bgp.lacks_sessions()
        # this router does not offer graceful restart, so it gets an ordinary shutdown
        await until(lambda: a.notifications)
        assert a.notifications[0][:2] == b"\x06\x02"


@pytest.mark.rule("C-5")
async def test_with_graceful_restart_the_router_gets_time_to_close_after_a_hard_reset() -> None:
    """A busy FRR would act on our FIN first, and keep the routes."""
    offer = "04 fc00 0000 0a000002 12 0210 0104 00020001 4104 0000fc00 4002 4078"
    async with router(hello=message(1, bytes.fromhex(offer)) + message(4)) as a:
        bgp = speaker(peer("a", a, is_graceful_restart=True))
        async with in_background(bgp.run()):
            await until(lambda: not bgp.lacks_sessions())
            began = time.monotonic()
            bgp.set_peers([])
            await until(lambda: not a.open)  # this router closes only after our FIN
            assert time.monotonic() - began > LINGER_S / 2  # load can only make it longer
        assert a.notifications == [b"\x06\x09\x06\x03"]
