"""A Service with a pool of its own takes no address from a pool for everybody."""

import asyncio

import pytest
from tests.programs import asking
from tests.programs.cluster import REPORT_S, in_virtual_time
from tests.programs.controller.tenants import (
    DUAL,
    GONE_S,
    INTERNAL,
    NAMED,
    NO_INTERNAL,
    PUBLIC,
    RECORD,
    SHOP,
    balancer,
    change,
    controlled,
    gone,
    ips,
    restart,
)
from tests.programs.objects import annotated, assigned, joined, spec

POOL = "IPAddressPool shop"
NO_SHOP = {POOL: None}
FULL = joined(SHOP, balancer("shop/a"), balancer("shop/b"))
OVERFLOW = annotated(POOL, "overflow", "true")
PREFER_DUAL = DUAL | {"ipFamilyPolicy": "PreferDualStack"}
TIER = {"metadata": {"labels": {"tier": "db"}}}
BY_TIER = {"matchLabels": {"tier": "db"}}

CANNOT_SERVE = {
    "full": FULL,
    "quota": joined(SHOP, annotated(POOL, "max-per-namespace", "1"), balancer("shop/a")),
    "retired": joined(SHOP, annotated(POOL, "retired", "true")),
    "unreadable": joined(SHOP, annotated(POOL, "exclude", "some")),
    "invalid": joined(SHOP, spec(POOL, addresses=["10.3.0.0/33"])),
}


def ranked(priority):
    allocation = {"priority": priority}
    return spec("IPAddressPool ranked", addresses=["10.4.0.0/30"], serviceAllocation=allocation)


@pytest.mark.rule("KEEP-5")
@pytest.mark.parametrize("fields", [{}, PREFER_DUAL], ids=["single", "prefer"])
@pytest.mark.parametrize("why", CANNOT_SERVE)
@in_virtual_time
async def test_a_service_waits_for_its_own_pool_unless_that_overflows(why, fields):
    async with controlled(PUBLIC, CANNOT_SERVE[why]) as cluster:
        cluster.change(balancer("shop/db", **fields), balancer("shop/typo", {NAMED: "nowhere"}))
        sight = await cluster.after(GONE_S)
        assert ips(cluster, "shop/db") == ips(cluster, "shop/typo") == ""
        assert "event Service db Warning AllocationFailed: *IPs; shop: *overflow=true*" in sight
        answer = await asking.explain(cluster, "Service shop/db")
        assert "shop" in answer.verdict.replace("shop/db", "")
        await change(cluster, OVERFLOW, wait_s=REPORT_S)
        assert ips(cluster, "shop/db").startswith("10.1.0.")


@pytest.mark.parametrize(
    ("pools", "service", "given"),
    [
        (spec(POOL, autoAssign=False), {}, "10.1.0.0"),
        (annotated(POOL, "classes", "example.com/other"), {}, "10.1.0.0"),
        ({}, DUAL, "10.1.0.0,fd01::"),
        ({}, {"loadBalancerIP": "10.1.0.5"}, "10.1.0.5"),
        (spec(POOL, serviceAllocation={"namespaces": None, "priority": 1}), {}, "10.1.0.0"),
        (spec(POOL, serviceAllocation={"namespaceSelectors": [{}]}), {}, "10.1.0.0"),
        (ranked(1), {}, "10.4.0.0"),
        (ranked(0), {}, ""),
        (joined(ranked(1), spec(POOL, serviceAllocation={"priority": 1})), {}, ""),
    ],
    ids=["manual", "class", "family", "request", "priority", "any", "before", "tied", "equal"],
)
@in_virtual_time
async def test_only_a_pool_that_is_meant_for_a_service_confines_it(pools, service, given):
    async with controlled(PUBLIC, FULL) as cluster:
        await change(cluster, pools, balancer("shop/db", **service))
        assert ips(cluster, "shop/db") == given


@in_virtual_time
async def test_a_service_that_is_older_than_its_own_pool_keeps_its_address():
    async with controlled(PUBLIC, balancer("shop/old")) as cluster:
        await change(cluster, FULL, gone("shop/old"), balancer("shop/old"))
        await restart(cluster)
        assert ips(cluster, "shop/old") == "10.1.0.0"


BY_LABEL = spec(POOL, serviceAllocation={"serviceSelectors": [BY_TIER]})
BY_TEAM = spec(POOL, serviceAllocation={"namespaces": None, "namespaceSelectors": [BY_TIER]})
UNLABELLED = {"metadata": {"labels": None}}
LOSSES = {
    "deleted": ({}, NO_SHOP, SHOP),
    "shrunken": ({}, spec(POOL, addresses=["10.3.0.0/32"]), SHOP),
    "family": ({}, spec(POOL, addresses=["fd03::/127"]), SHOP),
    "service label": (BY_LABEL, {"Service shop/b": UNLABELLED}, {"Service shop/b": TIER}),
    "namespace label": (BY_TEAM, {"Namespace shop": UNLABELLED}, {"Namespace shop": TIER}),
}
LABELS = dict.fromkeys(("Service shop/a", "Service shop/b", "Namespace shop"), TIER)


@pytest.mark.rule("KEEP-5")
@pytest.mark.parametrize("restarted", ["never", "before", "meanwhile", "after"])
@pytest.mark.parametrize("loss", LOSSES)
@in_virtual_time
async def test_a_service_that_loses_its_own_pool_gets_its_address_back(loss, restarted):
    given, lose, repair = LOSSES[loss]
    async with controlled(PUBLIC, FULL, LABELS, given) as cluster:
        if restarted == "before":
            await cluster.stop("c1")
            cluster.start("c1")
        await change(cluster, lose)
        if restarted == "meanwhile":
            await restart(cluster)
        await asyncio.sleep(GONE_S)
        await change(cluster, annotated("Service shop/b", RECORD, "10.1.0.1"))
        if restarted == "after":  # and no list of freed addresses has it any more
            await cluster.stop("c1")
            cluster.change(
                {"ConfigurationState controller": None, "Lease ferrolb-controller": None}
            )
            cluster.start("c1")
            await asyncio.sleep(REPORT_S)
        assert not ips(cluster, "shop/b")
        assert "event Service b Warning AllocationFailed: *shop*" in await cluster.after(0)
        await change(cluster, repair, wait_s=REPORT_S)
        assert (ips(cluster, "shop/a"), ips(cluster, "shop/b")) == ("10.3.0.0", "10.3.0.1")


@pytest.mark.parametrize(
    ("then", "given"),
    [
        (annotated("Service shop/db", NAMED, "public"), "10.1.0.0"),
        (joined({"IPAddressPool new": SHOP[POOL]}), "10.3.0.0"),
        (
            joined(
                {"IPAddressPool new": SHOP[POOL]},
                spec("IPAddressPool new", addresses=["10.4.0.0/30"]),
            ),
            "10.4.0.0",
        ),
        (ranked(1), ""),
        (annotated("Service shop/db", NAMED, "nowhere"), ""),
    ],
    ids=["released", "renamed", "another", "ranked", "unknown"],
)
@in_virtual_time
async def test_what_ends_the_wait_for_a_deleted_pool(then, given):
    async with controlled(PUBLIC, SHOP, balancer("shop/db")) as cluster:
        await change(cluster, NO_SHOP, then, wait_s=GONE_S)
        assert ips(cluster, "shop/db") == given


@in_virtual_time
async def test_explain_says_how_to_release_a_service_from_its_lost_pool():
    async with controlled(PUBLIC, SHOP, balancer("shop/db")) as cluster:
        await change(cluster, NO_SHOP, wait_s=GONE_S)
        answer = await asking.explain(cluster, "Service shop/db")
        assert answer.code == "ownPoolLost"
        assert '"shop"' in answer.verdict
        assert f"{NAMED}=public" in asking.text_of(answer)


@pytest.mark.parametrize(
    "pool", [OVERFLOW, spec(POOL, serviceAllocation=None)], ids=["overflow", "everybody's"]
)
@in_virtual_time
async def test_a_service_does_not_wait_for_other_pools(pool):
    async with controlled(PUBLIC, SHOP, balancer("shop/db")) as cluster:
        await change(cluster, pool, NO_SHOP, wait_s=GONE_S)
        assert ips(cluster, "shop/db") == "10.1.0.0"


@in_virtual_time
async def test_a_service_that_metallb_has_served_waits_for_its_own_pool_too():
    served = joined(balancer("shop/db"), assigned("Service shop/db", "10.3.0.1", pool="shop"))
    async with controlled(PUBLIC, SHOP, served) as cluster:
        await cluster.stop("c1")
        cluster.change(NO_SHOP)
        cluster.start("c1")
        await asyncio.sleep(GONE_S)
        assert not ips(cluster, "shop/db")


@pytest.mark.parametrize("auto_assign", [False, True])
@in_virtual_time
async def test_a_renamed_pool_counts_as_the_named_one(auto_assign):
    renamed = spec("IPAddressPool lan", addresses=["10.2.0.0/29"], autoAssign=auto_assign)
    async with controlled(PUBLIC, INTERNAL, balancer("shop/db", {NAMED: "internal"})) as cluster:
        await change(cluster, NO_INTERNAL | renamed)
        await restart(cluster)
        await change(cluster, {"IPAddressPool lan": None}, wait_s=GONE_S)
        await restart(cluster)
        assert not ips(cluster, "shop/db")
        await change(cluster, renamed, wait_s=REPORT_S)
        assert ips(cluster, "shop/db") == "10.2.0.0"


@in_virtual_time
async def test_a_service_is_restored_into_its_renamed_pool():
    marks = {NAMED: "old", "metallb.io/ip-allocated-from-pool": "internal", RECORD: "10.2.0.4"}
    async with controlled(PUBLIC, INTERNAL) as cluster:
        await change(cluster, balancer("shop/db", marks), wait_s=GONE_S)
        assert ips(cluster, "shop/db") == "10.2.0.4"
