"""Pools that contain the nodes' gateway or their subnet's broadcast address."""

import asyncio
from datetime import UTC, datetime

import pytest
from tests.fakes.memory_hosts import GATEWAY
from tests.programs import asking, sights
from tests.programs.cluster import ALL, REPORT_S, SPEAKERS, in_virtual_time, prepared, running
from tests.programs.objects import IP, POOL, WEB, annotated, assigned, spec

from ferrolb.diagnostics.collect import ask_preflight

BROADCAST = "10.0.255.255"
ROLES = {str(GATEWAY): "default gateway", BROADCAST: "broadcast address"}

both = pytest.mark.parametrize("first", ROLES)


def beginning_with(ip):
    return spec(POOL, addresses=[f"{ip}/32", f"{IP}/32"])


async def is_answered(cluster, ip):
    return bool(await sights.answers(cluster.network, [ip]))


@pytest.mark.rule("KEEP-4")
@both
@pytest.mark.parametrize("restarts", [False, True])
@in_virtual_time
async def test_a_service_that_draws_one_before_any_speaker_runs_gets_another(first, restarts):
    async with prepared(beginning_with(first)) as cluster:
        cluster.get(WEB)["metadata"]["creationTimestamp"] = f"{datetime.now(UTC):%FT%TZ}"
        cluster.start("c1")
        assert f"address web {first}" in await cluster.after(REPORT_S)
        if restarts:
            await cluster.stop("c1")
        cluster.start(*SPEAKERS)
        for _ in range(20):
            await asyncio.sleep(0.25)
            assert not await is_answered(cluster, first)
        if restarts:
            cluster.start("c1")
        sight = await cluster.after(2 * REPORT_S)
        assert f"answer {IP} by n1" in sight
        assert f"event Service web Warning AddressReplaced: * is the {ROLES[first]}" in sight


@both
@in_virtual_time
async def test_the_commands_name_the_pool_and_a_service_that_has_one_already(first):
    patches = beginning_with(first), assigned(WEB, first), asking.containers()
    async with running(ALL, *patches, for_s=3 * REPORT_S) as cluster:
        assert f"address web {first}" in await cluster.after(0)
        assert not await is_answered(cluster, first)
        assert f"{first} is the {ROLES[first]}" in asking.text_of(await asking.explain(cluster))
        warning = f'pool "p" contains {first}, which is the {ROLES[first]}'
        assert warning in asking.text_of(await ask_preflight(asking.survey(cluster)))
        cluster.change(annotated(POOL, "exclude", first))
        assert warning not in asking.text_of(await ask_preflight(asking.survey(cluster)))


@pytest.mark.parametrize(
    "request_",
    [
        spec(WEB, loadBalancerIP=BROADCAST),
        annotated(WEB, "metallb.io/loadBalancerIPs", BROADCAST),
        annotated(WEB, "metallb.universe.tf/loadBalancerIPs", BROADCAST),
        annotated(WEB, "addresses", BROADCAST),
        annotated(POOL, "reserve", f"default/web = {BROADCAST}"),
    ],
    ids=["field", "annotation", "old annotation", "own annotation", "reservation"],
)
@in_virtual_time
async def test_a_requested_broadcast_address_is_announced(request_):
    async with running(ALL, beginning_with(BROADCAST), request_, for_s=2 * REPORT_S) as cluster:
        assert await is_answered(cluster, BROADCAST)


@pytest.mark.parametrize("ip", ["10.0.0.255", "192.168.1.255"])
@in_virtual_time
async def test_other_addresses_that_end_in_255_stay_in_use(ip):
    async with running(ALL, beginning_with(ip), for_s=2 * REPORT_S) as cluster:
        assert await is_answered(cluster, ip)
