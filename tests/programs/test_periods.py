"""How often the programs ask at rest: too seldom misses faults, and too often costs CPU."""

import asyncio

from tests.programs.cluster import (
    ALL,
    AT_ONCE_S,
    CONTROLLER,
    ONE_SPEAKER,
    REPORT_S,
    SPEAKERS,
    WARNING_S,
    in_virtual_time,
    running,
)
from tests.programs.objects import (
    BGP,
    LAYER2,
    PEER,
    POOL,
    SLOW_FAILOVER,
    assigned,
    joined,
    service,
    spec,
)
from tests.programs.periods import period_s, times_of
from tests.programs.sights import announcements

from ferrolb.platform.net import KUBELET_PORT


@in_virtual_time
async def test_programs_at_rest_keep_their_periods_and_write_only_the_lease():
    async with running(ALL, for_s=WARNING_S) as cluster:
        cluster.server.writes.clear()
        await asyncio.sleep(WARNING_S)
        assert set(cluster.server.writes) == {"leases"}
        calls = cluster["n2"].calls
        assert period_s(calls[f"connect 10.0.9.1:{KUBELET_PORT}"]) == 2
        assert period_s(calls["has_healthy_proxy"]) == 5
        assert period_s(calls["has_pod_routes"]) == 2
        assert period_s(calls["rp_filter"]) == 10
        assert period_s(times_of("update leases", cluster["c1"])) == 2
        assert period_s(times_of("list pods", cluster["c1"])) == 3


@in_virtual_time
async def test_the_rare_tasks_of_a_speaker():
    unnumbered = spec(PEER, peerAddress=None, interface="eth0")
    async with running(
        ONE_SPEAKER, BGP, unnumbered, spec(LAYER2), SLOW_FAILOVER, for_s=WARNING_S
    ) as cluster:
        assert await announcements(cluster, 300), "switches forget a MAC address after 300 s"
        host = cluster["n1"]
        assert period_s(times_of("list pods", host)) == 300
        assert period_s(host.calls["foreign_sockets"]) == 300
        assert period_s(host.calls["router advertisement"]) == 4


@in_virtual_time
async def test_a_controller_repeats_refused_requests_once_a_minute():
    async with running(CONTROLLER, for_s=0) as cluster:
        cluster["c1"].api.forbidden = refused = {"list pods", "create secrets"}
        await asyncio.sleep(300)
        for request in refused:
            assert period_s(times_of(request, cluster["c1"])) == 60


@in_virtual_time
async def test_a_refused_lease_is_asked_for_once_a_minute():
    async with running(CONTROLLER, for_s=0) as cluster:
        cluster["c1"].api.forbidden = {"leases"}
        await asyncio.sleep(300)
        assert period_s(times_of("get leases", cluster["c1"])) == 60


@in_virtual_time
async def test_a_starting_speaker_asks_an_unhealthy_proxy_four_times_a_second():
    async with running(SPEAKERS, for_s=0) as cluster:
        cluster["n1"].has_healthy_proxy = False
        await asyncio.sleep(2 * REPORT_S)
        assert period_s(cluster["n1"].calls["has_healthy_proxy"]) == 0.25


@in_virtual_time
async def test_when_many_addresses_start_frames_go_first_and_statuses_and_events_soon_after():
    many = [
        joined(service(f"s{n}"), assigned(f"Service default/s{n}", f"10.0.1.{n}"))
        for n in range(30)
    ]
    async with running(
        ONE_SPEAKER, spec(POOL, addresses=["10.0.0.0/23"]), {LAYER2: None}, *many
    ) as cluster:
        cluster.change(spec(LAYER2))
        sight = await cluster.after(AT_ONCE_S)
        assert sight.owners == ["n1"]
        assert len(sight.matching("event")) < len(many) / 2
        assert len(sight.matching("status")) < len(many) / 2
        sight = await cluster.after(REPORT_S)
        assert len(sight.matching("status layer2 s")) == len(many)
        assert len(sight.matching("event Service s")) == len(many)
