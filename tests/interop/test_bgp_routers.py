"""Our BGP against routers that serve MetalLB's users, judged by their own tables."""

import re
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.peers.bgp_routers import (
    NODE6,
    ROUTER,
    ROUTER6,
    ROUTERS,
    Bird,
    Frr,
    Node,
    Router,
    new_network,
)
from tests.support.netns import PrivateWorld
from tests.support.repetitions import variants

KEY = "s3cret"
COMMUNITY = rf"64512[:,] ?77|{64512 << 16 | 77}"
"""As FRR, BIRD and GoBGP write 64512:77."""
ONE, TWO, SIX = "192.0.2.1/32", "192.0.2.2/32", "2001:db8::1/128"


@pytest.fixture
def world() -> Iterator[PrivateWorld]:
    with new_network() as network:
        yield network


@pytest.fixture(params=ROUTERS, ids=lambda kind: kind.__name__)
def router(request: pytest.FixtureRequest, world: PrivateWorld, tmp_path: Path) -> Router:
    return make(request.param, world, tmp_path)


def usually_with(kind: type[Router]) -> pytest.MarkDecorator:
    """Run a test with one router, and in the long profile with all."""
    kinds = variants(kind, long=[other for other in ROUTERS if other is not kind])
    return pytest.mark.parametrize("router", kinds, indirect=True)


def make(kind: type[Router], world: PrivateWorld, tmp_path: Path) -> Router:
    if kind.is_missing():
        pytest.skip(f"needs {kind.package}")
    folder = tmp_path / "router"
    folder.mkdir()
    return kind(world, folder)


def test_routes_come_change_and_go(router: Router, world: PrivateWorld, tmp_path: Path) -> None:
    router.start()
    node = Node(world, tmp_path / "node", {"address": ROUTER})
    node.say(f"announce {ONE}")
    router.wait_for(4, ONE)
    node.say(f"announce {TWO} 64512:77")
    router.wait_for(4, ONE, TWO)
    assert re.search(COMMUNITY, router.routes(4)[TWO])
    node.say(f"withdraw {ONE}")
    router.wait_for(4, TWO)
    node.say("stop node drain")
    node.hear("stopped")
    router.wait_for(4)


@pytest.mark.rule("C-8", "B-70")
def test_both_families_on_one_ipv6_session(
    router: Router, world: PrivateWorld, tmp_path: Path
) -> None:
    """With the node's IPv6 address as next hop of IPv4 routes, where the router takes that."""
    router.start()
    own = {"source_address": NODE6, "interface": "eth0"}
    session = {"address": ROUTER6, "families": [4, 6], "endpoint": own}
    node = Node(world, tmp_path / "node", session)
    node.say(f"announce {SIX}")
    node.say(f"announce {ONE}")
    assert 6 in node.hear("up")["families"]
    router.wait_for(6, SIX, words=NODE6)
    node.say(f"withdraw {SIX}")
    router.wait_for(6)


@pytest.mark.rule("B-68", "B-83")
@usually_with(Frr)
def test_signed_sessions(router: Router, world: PrivateWorld, tmp_path: Path) -> None:
    """The right password leads to a session, in both families; another one or none is reported."""
    router.start(password=KEY)
    wrong = Node(world, tmp_path / "wrong", {"address": ROUTER, "endpoint": {"password": "other"}})
    wrong.say(f"announce {TWO}")
    right = Node(
        world,
        tmp_path / "right",
        {"address": ROUTER, "endpoint": {"password": KEY}},
        {"address": ROUTER6, "endpoint": {"password": KEY}, "families": [6]},
    )
    right.say(f"announce {ONE}")
    right.say(f"announce {SIX}")
    router.wait_for(4, ONE)
    router.wait_for(6, SIX)
    without = Node(world, tmp_path / "without", {"address": ROUTER})
    for node in (wrong, without):
        assert node.hear("failed")["cause"] == "no answer: check password and firewall"


@pytest.mark.rule("B-84")
@usually_with(Bird)
def test_what_a_router_has_against_a_node(
    router: Router, world: PrivateWorld, tmp_path: Path
) -> None:
    """It expects another AS, or does not know the address."""
    router.start()
    other = Node(world, tmp_path / "other", {"address": ROUTER, "asn": 64999})
    expected = "the router says Bad peer AS (2/2): it expects another AS than 64999"
    assert other.hear("failed")["cause"] == expected
    world.run("ip", "address", "add", "10.99.0.4/24", "dev", "eth0")
    unknown = {"address": ROUTER, "endpoint": {"source_address": "10.99.0.4"}}
    stranger = Node(world, tmp_path / "stranger", unknown)
    assert "check that it knows this node" in stranger.hear("failed")["cause"]


@usually_with(Bird)
def test_routers_that_dial(router: Router, world: PrivateWorld, tmp_path: Path) -> None:
    """Signed, in both families; where this node dials, nobody is."""
    router.start(password=KEY, dials=True)
    common = {"port": 9, "endpoint": {"password": KEY}}
    sessions = ({"address": ROUTER, **common}, {"address": ROUTER6, "families": [6], **common})
    node = Node(world, tmp_path / "node", *sessions, listen_port=179)
    node.say(f"announce {ONE}")
    node.say(f"announce {SIX}")
    router.wait_for(4, ONE)
    router.wait_for(6, SIX)


@usually_with(Frr)
def test_both_dial_at_once_and_one_session_stays(
    router: Router, world: PrivateWorld, tmp_path: Path
) -> None:
    router.start(dials=True)
    node = Node(world, tmp_path / "node", {"address": ROUTER}, listen_port=179)
    node.say(f"announce {ONE}")
    router.wait_for(4, ONE)
    node.say(f"announce {TWO}")
    router.wait_for(4, ONE, TWO)
    node.say("stop")
    events = [one["event"] for one in node.hear_all()]
    assert events.count("up") == 1


@pytest.mark.rule("B-81")
@pytest.mark.parametrize("dials", [False, True])
@usually_with(Bird)
def test_routers_that_take_nothing_from_afar(
    router: Router, world: PrivateWorld, tmp_path: Path, *, dials: bool
) -> None:
    """TTL security (RFC 5082): whichever side dials, all packets of the node begin with 255."""
    router.start(is_near=True, dials=dials)
    port = {"port": 9} if dials else {}
    sessions = ({"address": ROUTER, **port}, {"address": ROUTER6, "families": [6], **port})
    node = Node(world, tmp_path / "node", *sessions, listen_port=179 if dials else 0)
    node.say(f"announce {ONE}")
    node.say(f"announce {SIX}")
    router.wait_for(4, ONE)
    router.wait_for(6, SIX)


@pytest.mark.rule("C-5")
@pytest.mark.parametrize("kind", variants(Frr, long=[Bird]))
def test_routes_go_after_the_restart_time_if_no_speaker_returns(
    kind: type[Router], world: PrivateWorld, tmp_path: Path
) -> None:
    router = make(kind, world, tmp_path)
    router.start()
    node = Node(world, tmp_path / "node", {"address": ROUTER, "restart_time_s": 2})
    node.say(f"announce {ONE}")
    router.wait_for(4, ONE)
    began = time.monotonic()
    node.say("suspend")
    router.wait_for(4)
    assert time.monotonic() - began > 1.5  # load can only make it longer
