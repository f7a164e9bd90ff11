"""The Graceful Restart capability without families: it helps the router, and keeps no route."""

import pytest
from tests.peers.bgp_routers import NODE, ROUTER, Bird, Frr, Gobgp, Node, Openbgpd, new_network
from tests.support.cluster import wait_until
from tests.support.repetitions import variants

ONE = "192.0.2.1/32"


@pytest.fixture
def world():
    with new_network() as network:
        yield network


def start(kind, world, folder, **session):
    if kind.is_missing():
        pytest.skip(f"needs {kind.package}")
    router = kind(world, folder)
    router.start()
    node = Node(world, folder / "node", {"address": ROUTER, **session})
    node.say(f"announce {ONE}")
    router.wait_for(4, ONE)
    return router, node


@pytest.mark.parametrize("end", variants("crash", long=["stop", "death"]))
@pytest.mark.parametrize("kind", [Frr, Bird, Gobgp, Openbgpd])
def test_a_router_that_offers_graceful_restart_keeps_no_route(world, tmp_path, kind, end):
    router, node = start(kind, world, tmp_path, hold_time_s=3 if end == "death" else 90)
    match end:
        case "stop":
            node.say("stop")
        case "crash":
            node.kill()
        case "death":
            world.run("ip", "address", "flush", "dev", "eth0")
    router.wait_for(4)


def test_frr_takes_the_node_for_a_helper_that_has_sent_all_its_routes(world, tmp_path):
    router, _ = start(Frr, world, tmp_path)

    def restart():
        return router.ask("show bgp neighbors json")[NODE]["gracefulRestartInfo"]

    assert restart()["remoteGrMode"] == "Helper"
    wait_until("End-of-RIB has arrived", lambda: restart()["endOfRibRecv"].get("ipv4Unicast"))
