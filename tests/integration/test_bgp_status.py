"""What `ferrolb bgp` shows of a speaker, and which users a speaker answers."""

import asyncio
import json
import os
from collections.abc import Iterator

import pytest
from click.testing import CliRunner, Result
from tests.fakes.bgp_router import router, until
from tests.integration.bgp_speaker import ONE, TWO, WEB, knows, peer, speaker, told
from tests.support.background import in_background

from ferrolb.cli.bgp import command
from ferrolb.model import Community, NodeName
from ferrolb.platform.net import serve_status, status_socket
from ferrolb.speaker.bgp.native import NativeBgp
from ferrolb.speaker.bgp.status import status_lines

pytestmark = pytest.mark.anyio


@pytest.fixture(autouse=True)
def own_name(monkeypatch: pytest.MonkeyPatch) -> None:
    """Other tests run speakers beside this one."""
    monkeypatch.setattr(status_socket, "_NAME", f"\0ferrolb-test-{os.getpid()}")


async def ask(*words: str) -> Result:
    return await asyncio.to_thread(CliRunner().invoke, command, words)


def lines_of(bgp: NativeBgp, remark: str = "") -> Iterator[bytes]:
    now = asyncio.get_running_loop().time()
    return status_lines(NodeName("n1"), remark, bgp.routers(), now=now)


async def test_sessions_routes_and_errors_are_shown() -> None:
    async with router() as a, router() as b:
        signed = peer("c", b, password="s3cret")  # noqa: S106
        bgp = speaker(peer("a", a), peer("b", b, peer_asn=64999), signed)
        bgp.set_routes(WEB, told(ONE, TWO, communities=frozenset((Community(7),))))
        async with in_background(bgp.run(), serve_status(lambda: lines_of(bgp))):
            await until(lambda: knows(a, ONE, TWO))
            await until(lambda: all(r.record.error for r in bgp.routers() if r.peer.name == "b"))
            shown = await ask("-o", "json")
            first, second, third = json.loads(shown.output)["peers"]
            table = (await ask()).output
            routes = (await ask("routes")).output
            bgp.set_routes(WEB, {})
            assert (await ask("routes")).output == "no route has been announced to any router\n"
    assert (first["name"], first["state"], first["routesTold"]) == ("a", "Established", 2)
    assert first["session"]["peerASN"] == 64512
    assert first["session"]["keepaliveTimeSeconds"] * 3 == first["session"]["holdTimeSeconds"]
    assert (first["lastError"], second["session"]) == (None, None)
    assert second["lastError"]["message"]
    assert "last error of b, " in table
    assert f" ago: {second['lastError']['message']}\n" in table
    assert third["hasPassword"]
    assert "s3cret" not in shown.output + table
    assert [line.split() for line in routes.splitlines() if line.startswith("a ")] == [
        ["a", str(prefix), "-", "0:7"] for prefix in (ONE, TWO)
    ]


async def test_it_says_why_there_is_nothing_to_show(monkeypatch: pytest.MonkeyPatch) -> None:
    assert "no speaker runs on this node" in (await ask()).output
    bgp = speaker()
    async with in_background(serve_status(lambda: lines_of(bgp, "frr-k8s speaks BGP"))):
        await asyncio.sleep(0)
        assert (await ask()).output == "frr-k8s speaks BGP\n"
    async with in_background(serve_status(lambda: lines_of(bgp))):
        await asyncio.sleep(0)
        assert (await ask()).output == "no BGPPeer is for the node n1\n"
        monkeypatch.setattr(status_socket, "_is_trusted", lambda _: False)
        refused = await ask()
    assert (refused.exit_code, refused.output) == (
        1,
        "Error: the speaker runs as another user: ask as that one, or as root\n",
    )
