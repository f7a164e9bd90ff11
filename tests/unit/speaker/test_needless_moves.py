"""A failover is reported as needless if the node answers again within ten seconds."""

import asyncio
from ipaddress import ip_address
from types import SimpleNamespace

import pytest
from structlog.testing import capture_logs
from tests.fakes.virtual_time import run_virtual
from tests.support.background import in_background

from ferrolb.platform import clock
from ferrolb.protocols.gossip import SocketAddress
from ferrolb.speaker.members.needless_moves import NeedlessMoves

GOSSIP = SocketAddress(ip_address("10.0.9.1"), 7946)
HOUR_S = 3600


@pytest.mark.parametrize(
    ("silent_s", "has_rebooted", "is_needless"),
    [(9.1, False, True), (9.1, True, False), (10.1, False, False)],
)
def test_a_needless_move_is_shown_for_an_hour(monkeypatch, silent_s, has_rebooted, is_needless):
    async def story():
        began = clock.now()

        async def is_listening(*address):
            assert address == GOSSIP
            return None if clock.now() < began + silent_s else not has_rebooted

        monkeypatch.setattr("ferrolb.speaker.members.needless_moves.is_listening", is_listening)
        moves = NeedlessMoves(
            SimpleNamespace(
                now=clock.now,
                client=SimpleNamespace(server_time=None),
                watches=SimpleNamespace(nodes={}),
            ),
            SimpleNamespace(address_of={"n1": GOSSIP}.get),
            SimpleNamespace(
                liveness=SimpleNamespace(failover_s_of=lambda node, **_: {"n1": 0.3}[node])
            ),
        )
        async with in_background(moves.run()):
            moves.on_taken("n1", ip_address("10.0.0.1"), has_flows=False, silent_since=began)
            await asyncio.sleep(HOUR_S)
            shown = [(one.node, one.silent_s, one.failover_s) for one in moves.facts()]
            assert shown == [("n1", silent_s, 0.3)] * is_needless
            await asyncio.sleep(silent_s + 1)
            assert moves.facts() == ()

    with capture_logs() as logs:
        run_virtual(story())
    assert [line["event"] for line in logs] == ["a failover was needless"] * is_needless
