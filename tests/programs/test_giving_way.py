"""When a node leaves a BGP route to the others, and when it must not."""

import asyncio

import pytest
from tests.fakes.memory_sockets import Echoes
from tests.programs.cluster import AT_ONCE_S, REPORT_S, SPEAKERS, in_virtual_time, running
from tests.programs.objects import (
    BGP,
    KEEPING,
    LOCAL,
    MAINTENANCE,
    WEB,
    annotated,
    pod_ip,
    pods,
    portless_pods,
    spec,
)

from ferrolb.decisions.announce import RECONNECTING_S

BOTH = ["n1", "n2"]
ENDING = pods(*BOTH, terminating=["n1"])
INSTEAD = annotated("Node n1", "maintenance", None) | annotated("Node n2", "maintenance")


async def next_hops_during(cluster, seconds):
    """Return each set of next hops that the router has."""
    looks = [await cluster.after(0.1) for _ in range(round(seconds / 0.1))]
    return {" ".join(sight.next_hops) for sight in looks}


# Pods


@in_virtual_time
async def test_a_route_stays_until_its_terminating_pod_refuses():
    async with running(SPEAKERS, BGP, LOCAL) as cluster:
        cluster.change(ENDING)
        assert await next_hops_during(cluster, 5) == {"n1 n2"}
        cluster.network.closed_pods.add(pod_ip("n1"))
        assert (await cluster.after(AT_ONCE_S)).next_hops == ["n2"]


@in_virtual_time
async def test_a_pod_that_is_replaced_on_its_node_changes_no_route():
    async with running(SPEAKERS, BGP, LOCAL, spec(WEB, healthCheckNodePort=30000)) as cluster:
        cluster.change(ENDING)
        assert await next_hops_during(cluster, 2) == {"n1 n2"}
        cluster.change(pods(*BOTH))
        assert await next_hops_during(cluster, 7) == {"n1 n2"}


@pytest.mark.parametrize(("has_net_admin", "next_hops"), [(True, ["n2"]), (False, BOTH)])
@in_virtual_time
async def test_a_route_goes_at_once_only_if_connections_are_really_kept(has_net_admin, next_hops):
    async with running(SPEAKERS, BGP, LOCAL, KEEPING, for_s=0) as cluster:
        cluster["n2"].has_net_admin = has_net_admin
        await asyncio.sleep(REPORT_S)
        cluster.change(ENDING)
        assert (await cluster.after(REPORT_S)).next_hops == next_hops


@in_virtual_time
async def test_a_pod_without_the_port_gets_no_route():
    async with running(SPEAKERS, BGP, LOCAL, pods("n2"), portless_pods("n1")) as cluster:
        assert (await cluster.after(0)).next_hops == ["n2"]


# Other speakers


@in_virtual_time
async def test_a_node_in_maintenance_advertises_as_soon_as_the_other_speaker_crashes():
    async with running(SPEAKERS, BGP, MAINTENANCE) as cluster:
        assert (await cluster.after(0)).next_hops == ["n2"]
        await cluster.kill("n2")
        assert (await cluster.after(AT_ONCE_S)).next_hops == ["n1"]


@in_virtual_time
async def test_a_node_in_maintenance_advertises_while_the_other_is_silent_for_its_failover_time():
    async with running(SPEAKERS, BGP, MAINTENANCE) as cluster:
        for silent_s, next_hops in (0.25, {"n2"}), (0.7, {"n2", "n1 n2"}):
            cluster["n2"].is_cut = True
            asyncio.get_running_loop().call_later(silent_s, cluster.plug, "n2")
            assert await next_hops_during(cluster, 5) == next_hops
            assert (await cluster.after(0)).next_hops == ["n2"]


@in_virtual_time
async def test_a_node_that_drops_ping_keeps_the_routes_that_are_left_to_it(monkeypatch):
    monkeypatch.setattr(Echoes, "send", lambda *_: None)
    async with running(SPEAKERS, BGP, MAINTENANCE) as cluster:
        assert await next_hops_during(cluster, 3) == {"n2"}
        cluster.change(annotated("Node n1", "maintenance", None))
        await asyncio.sleep(REPORT_S)
        connections = cluster["n1"].calls["connect 10.0.9.2:7946"]
        connections.clear()
        await asyncio.sleep(REPORT_S)
        assert not connections


@pytest.mark.parametrize("loses_it_too", [False, True])
@in_virtual_time
async def test_no_route_is_left_to_a_speaker_without_the_api_server(loses_it_too):
    async with running(SPEAKERS, BGP, MAINTENANCE) as cluster:
        cluster["n1"].api.cut()
        await asyncio.sleep(REPORT_S)
        cluster.change(INSTEAD)
        assert await next_hops_during(cluster, 2) == {"n2"}
        if loses_it_too:
            cluster["n2"].api.cut()
        assert await next_hops_during(cluster, 8) == {"n2"}
        for name in SPEAKERS:
            cluster[name].api.mend()
        assert (await cluster.after(RECONNECTING_S)).next_hops == ["n1"]


@pytest.mark.parametrize("first", SPEAKERS)
@in_virtual_time
async def test_an_outage_of_the_api_server_changes_no_route(first):
    """Speakers notice its beginning and its end at different times."""
    [second] = set(SPEAKERS) - {first}
    async with running(SPEAKERS, BGP, MAINTENANCE) as cluster:
        cluster[second].api.is_cut = True
        cluster[first].api.cut()
        assert await next_hops_during(cluster, 5) == {"n2"}
        cluster[second].api.cut()
        for name in (second, first):
            cluster[name].api.mend()
            assert await next_hops_during(cluster, 10) == {"n2"}


@in_virtual_time
async def test_a_speaker_that_stays_without_the_api_server_after_an_outage_is_doubted():
    async with running(SPEAKERS, BGP, MAINTENANCE) as cluster:
        for name in SPEAKERS:
            cluster[name].api.cut()
        await asyncio.sleep(REPORT_S)
        cluster["n1"].api.mend()
        assert (await cluster.after(RECONNECTING_S + 10)).next_hops == BOTH
