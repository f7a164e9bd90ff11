"""Two whole controllers, of which one assigns."""

import asyncio
from contextlib import asynccontextmanager

import pytest
from tests.programs.cluster import (
    AT_ONCE_S,
    CONTROLLER,
    REPORT_S,
    RETURN_S,
    in_virtual_time,
    prepared,
    running,
)
from tests.programs.objects import (
    IP,
    POOL,
    SECOND_IP,
    TWO_ADDRESSES,
    WEB,
    annotated,
    flags,
    service,
    spec,
)

LEASE_S = 6


@asynccontextmanager
async def leader_and_standby(*patches, forbidden=()):
    options = flags("controller", lease_duration_s=LEASE_S)
    async with prepared(options, TWO_ADDRESSES, {"Pod c2": {}}, *patches) as cluster:
        for name in ("c1", "c2"):
            cluster[name].api.forbidden = set(forbidden)
            cluster.start(name)
            await asyncio.sleep(REPORT_S)
        yield cluster


@pytest.mark.parametrize("forbidden", [(), ("leases",)], ids=["Lease", "Secret"])
@in_virtual_time
async def test_a_standby_takes_over_at_once_from_a_leader_that_stops(forbidden):
    async with leader_and_standby(forbidden=forbidden) as cluster:
        sight = await cluster.after(2 * LEASE_S)
        assert sight.matching("gauge * ferrolb_leader()") == {"gauge c1 ferrolb_leader()=1"}
        assert "gauge c2 metallb_allocator" not in sight
        assert "ready c2" in sight
        await cluster.stop("c1")
        cluster.change(service("early"))
        sight = await cluster.after(AT_ONCE_S)
        assert f"address early {SECOND_IP}" in sight
        assert "count c2 ferrolb_leader_terms_total()=1" in sight


@in_virtual_time
async def test_a_leader_that_is_cut_off_is_replaced_after_its_lease_and_can_lead_again():
    async with leader_and_standby(service("waiting", loadBalancerIP="10.9.9.9")) as cluster:
        cluster["c1"].api.cut()
        cluster.change(service("www"))
        assert "address www" not in await cluster.after(LEASE_S / 2)
        sight = await cluster.after(LEASE_S / 2 + AT_ONCE_S)
        assert "address www" in sight
        assert "event Lease * c2_* became leader" in sight
        cluster["c1"].api.mend()
        sight = await cluster.after(RETURN_S)
        assert not sight.matching(
            "gauge c1 ferrolb_leader()", "gauge c1 *pending", "gauge c1 *allocator"
        )
        await cluster.stop("c2")
        cluster.change({WEB: None}, service("late"))
        assert f"address late {IP}" in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_a_new_leader_lists_what_its_watch_has_not_brought_yet():
    async with leader_and_standby() as cluster:
        cluster["c2"].api.stall("services")
        cluster.change(service("www"))
        await asyncio.sleep(AT_ONCE_S)
        await cluster.stop("c1")
        assert "gauge c2 metallb_allocator_addresses_in_use_total(p)=2" in await cluster.after(
            AT_ONCE_S
        )


@in_virtual_time
async def test_a_standby_knows_a_last_valid_pool_that_the_leader_never_saved():
    async with leader_and_standby() as cluster:
        cluster["c1"].api.cut()
        for addresses in ("10.7.0.0/30", "none"):
            cluster.change(spec(POOL, addresses=[addresses]))
            await asyncio.sleep(AT_ONCE_S)
        assert "gauge c2 metallb_allocator_addresses_total(p)=4" in await cluster.after(LEASE_S)


@pytest.mark.parametrize("witness", ["state", "deleted state", "standby"])
@in_virtual_time
async def test_a_freed_address_rests_through_a_change_of_leader(witness):
    async with running(CONTROLLER, TWO_ADDRESSES, annotated(POOL, "reuse-after", "1h")) as cluster:
        if witness == "standby":
            cluster["c1"].api.forbidden = {"configurationstates/status"}
            cluster.start("c2")
            await asyncio.sleep(AT_ONCE_S)
        cluster.change({WEB: None})
        await asyncio.sleep(AT_ONCE_S)
        if witness != "standby":
            cluster.start("c2")
            await asyncio.sleep(AT_ONCE_S)
        if witness == "deleted state":
            cluster["c1"].api.forbidden = {"configurationstates"}
            cluster.change({"ConfigurationState controller": None})
        await cluster.stop("c1")
        cluster.change(service("www"))
        assert f"address www {SECOND_IP}" in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_a_standby_asks_for_the_lease_once_it_has_outlasted_a_rollout():
    async with leader_and_standby(forbidden=["leases"]) as cluster:
        assert "event * MissingRight" not in await cluster.after(2 * LEASE_S)
        assert "event Pod c2 Warning MissingRight*leases" in await cluster.after(LEASE_S)


@in_virtual_time
async def test_a_controller_without_the_rights_to_elect_leads_alone_until_it_gets_them():
    async with prepared() as cluster:
        cluster["c1"].api.forbidden = {"leases", "secrets"}
        cluster.start("c1")
        assert "address web" in await cluster.after(AT_ONCE_S)
        await asyncio.sleep(300)
        cluster["c1"].api.forbidden = set()
        # refused requests are repeated each minute
        assert "gauge c1 ferrolb_leader_election_enabled" in await cluster.after(60 + RETURN_S)
        assert cluster.get("Secret ferrolb-last-valid")
