"""Which pool and address a Service gets when pools and Services come, go and are restored."""

import asyncio

import pytest
from tests.programs import asking
from tests.programs.cluster import AT_ONCE_S, REPORT_S, bare, in_virtual_time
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
    record,
    restart,
)
from tests.programs.objects import annotated, assigned, joined, spec

DB = balancer("shop/db", {NAMED: "internal"})
ON_THE_WAY = {
    "nothing": (),
    "it is recreated": (gone("shop/db"), DB),
    "its mark is removed": (
        annotated("Service shop/db", "metallb.io/ip-allocated-from-pool", None),
    ),
    "its record is edited": (annotated("Service shop/db", RECORD, "10.1.0.1"),),
    "its type changes and back": tuple(
        spec("Service shop/db", type=kind) for kind in ("ClusterIP", "LoadBalancer")
    ),
}


@pytest.mark.rule("KEEP-1")
@pytest.mark.parametrize("then", ON_THE_WAY)
@in_virtual_time
async def test_a_service_that_loses_its_named_pool_waits_for_it(then):
    async with controlled(PUBLIC, INTERNAL, DB) as cluster:
        await change(cluster, NO_INTERNAL, *ON_THE_WAY[then], wait_s=GONE_S)
        await restart(cluster)
        sight = await cluster.after(GONE_S)
        assert not ips(cluster, "shop/db")
        assert 'event Service db Warning AllocationFailed: * unknown pool "internal"*' in sight
        await change(cluster, INTERNAL)
        assert ips(cluster, "shop/db") == "10.2.0.0"


@pytest.mark.parametrize(
    "before",
    [
        spec("IPAddressPool internal", serviceAllocation={"namespaces": ["blog"]}),
        NO_INTERNAL | {"IPAddressPool renamed": INTERNAL["IPAddressPool internal"]},
    ],
    ids=["closed", "renamed"],
)
@in_virtual_time
async def test_a_pool_is_lost_also_if_it_was_changed_first(before):
    async with controlled(PUBLIC, INTERNAL, DB) as cluster:
        [name] = (key for key, value in before.items() if value)
        await change(cluster, before, {name: None}, wait_s=GONE_S)
        await restart(cluster)
        assert not ips(cluster, "shop/db")
        await change(cluster, annotated("Service shop/db", NAMED, None))
        assert ips(cluster, "shop/db") == "10.1.0.0"


@in_virtual_time
async def test_the_only_pool_is_named_when_it_is_lost():
    async with controlled(INTERNAL, DB) as cluster:
        cluster.change(NO_INTERNAL)
        sight = await cluster.after(GONE_S)
        assert 'event Service db Warning AddressPoolNotFound: * "internal" does not exist*' in sight
        assert '"internal"' in asking.text_of(await asking.explain(cluster, "Service shop/db"))
        await change(cluster, PUBLIC, wait_s=GONE_S)
        assert not ips(cluster, "shop/db")


@in_virtual_time
async def test_only_services_without_a_request_wait_for_the_rest_of_a_file():
    waiting = (
        balancer("shop/any"),
        balancer("shop/named", {NAMED: "public"}),
        balancer("shop/pinned", loadBalancerIP="10.1.0.5"),
    )
    async with controlled(*waiting) as cluster:
        await change(cluster, PUBLIC, balancer("blog/new"))
        names = ("shop/any", "shop/named", "shop/pinned", "blog/new")
        assert [ips(cluster, name) for name in names] == ["", "10.1.0.0", "10.1.0.5", "10.1.0.1"]
        await change(cluster, SHOP, wait_s=2 + AT_ONCE_S)
        assert ips(cluster, "shop/any") == "10.3.0.0"


@in_virtual_time
async def test_a_new_leader_waits_for_the_rest_of_a_file_too():
    async with controlled(balancer("shop/db")) as cluster:
        cluster.start("c2")
        await asyncio.sleep(REPORT_S)
        await change(cluster, PUBLIC)
        await cluster.stop("c1")
        await asyncio.sleep(1)
        await change(cluster, SHOP, wait_s=REPORT_S)
        assert ips(cluster, "shop/db") == "10.3.0.0"


@pytest.mark.rule("KEEP-2")
@pytest.mark.parametrize("then", ["nothing", "restart", "crash"])
@in_virtual_time
async def test_other_namespaces_take_a_freed_address_last(then):
    async with controlled(PUBLIC, balancer("shop/db", **DUAL)) as cluster:
        if then == "crash":
            cluster.start("c2")
            await asyncio.sleep(REPORT_S)
            cluster["c1"].api.cut()
        await change(cluster, gone("shop/db"), wait_s=30)
        if then == "restart":
            await restart(cluster)
        copy = balancer("blog/db", {RECORD: "10.1.0.0,fd01::"}, **DUAL)
        await change(cluster, copy, balancer("shop/renamed", **DUAL))
        assert ips(cluster, "blog/db") == "10.1.0.1,fd01::1"
        assert ips(cluster, "shop/renamed") == "10.1.0.0,fd01::"


@pytest.mark.rule("KEEP-3")
@pytest.mark.parametrize("forbidden", [(), ("patch services/status",)], ids=["patch", "update"])
@in_virtual_time
async def test_a_service_returns_after_a_change_of_type_and_a_restart(forbidden):
    both = (balancer("shop/a"), balancer("shop/b"))
    async with controlled(PUBLIC, *both, forbidden=forbidden) as cluster:
        await change(cluster, gone("shop/a"), spec("Service shop/b", type="ClusterIP"))
        await cluster.stop("c1")
        cluster.change({"ConfigurationState controller": None})
        cluster.start("c1")
        await change(cluster, spec("Service shop/b", type="LoadBalancer"), wait_s=REPORT_S)
        assert ips(cluster, "shop/b") == "10.1.0.1"


@in_virtual_time
async def test_restored_services_get_their_addresses_although_others_wait_too():
    restored = {
        "blog/z": "10.1.0.0",
        "shop/y": "10.1.0.1",
        "shop/m": "10.3.0.0",
        "shop/n": "10.3.0.1",
    }
    others = balancer("blog/a"), balancer("blog/b", {RECORD: "10.9.9.9"})
    async with controlled(
        *others, *(balancer(name, {RECORD: ip}) for name, ip in restored.items())
    ) as cluster:
        await change(cluster, PUBLIC, SHOP, wait_s=0.1)
        await asyncio.sleep(REPORT_S)
        assert {name: ips(cluster, name) for name in restored} == restored
        assert {ips(cluster, "blog/a"), ips(cluster, "blog/b")} == {"10.1.0.2", "10.1.0.3"}


@pytest.mark.parametrize(
    ("name", "recorded", "given"),
    [
        ("blog/copy", "10.1.0.0", "10.1.0.1"),
        ("blog/copy", "10.2.0.3", "10.1.0.1"),
        ("blog/copy", "10.3.0.1", "10.1.0.1"),
        ("blog/copy", "10.1.0.6", "10.1.0.1"),
        ("blog/copy", "10.1.0.7", "10.1.0.1"),
        ("shop/copy", "10.1.0.5", "10.3.0.0"),
        ("blog/copy", "x,," * 9999, "10.1.0.1"),
        ("blog/copy", "fd01::5, 10.1.0.5", "10.1.0.5"),
    ],
    ids=["held", "manual", "pinned", "excluded", "reserved", "outranked", "malformed", "free"],
)
@in_virtual_time
async def test_a_record_is_only_a_preference(name, recorded, given):
    rules = joined(
        annotated("IPAddressPool public", "exclude", "10.1.0.6"),
        annotated("IPAddressPool public", "reserve", "mail/smtp = 10.1.0.7"),
    )
    async with controlled(PUBLIC, INTERNAL, SHOP, rules, balancer("blog/web")) as cluster:
        await change(cluster, balancer(name, {RECORD: recorded}))
        assert (ips(cluster, "blog/web"), ips(cluster, name)) == ("10.1.0.0", given)
        assert record(cluster, name) == given


@in_virtual_time
async def test_a_dual_stack_service_gets_back_the_half_that_is_free():
    async with controlled(PUBLIC, balancer("blog/web")) as cluster:
        await change(cluster, balancer("blog/dns", {RECORD: "10.1.0.0,fd01::5"}, **DUAL))
        assert ips(cluster, "blog/dns") == "10.1.0.1,fd01::5"


@in_virtual_time
async def test_an_upgrade_writes_each_service_once_and_last_and_a_restart_none():
    old = [f"blog/old{n}" for n in range(3)]
    served = (
        joined(balancer(name), assigned(f"Service {name}", f"10.1.0.{n}", pool="public"))
        for n, name in enumerate(old)
    )
    theirs = joined(
        balancer("blog/theirs", loadBalancerClass="other"),
        assigned("Service blog/theirs", "10.9.0.1"),
    )
    async with bare((), PUBLIC, *served, theirs, balancer("shop/pending")) as cluster:
        written = []
        cluster.server._watches["services"].append(
            lambda _version, _old, new: written.append(new["metadata"]["name"])
        )
        cluster.start("c1")
        await restart(cluster)
        assert written[-3:] == ["old0", "old1", "old2"]
        assert set(written[:-3]) == {"pending"}
        assert [record(cluster, name) for name in old] == [ips(cluster, name) for name in old]


@in_virtual_time
async def test_a_record_that_a_tool_keeps_removing_is_restored_once():
    async with controlled(PUBLIC, balancer("blog/web")) as cluster:
        before = cluster.server.writes["services"]
        await change(cluster, annotated("Service blog/web", RECORD, None))
        assert record(cluster, "blog/web") == "10.1.0.0"
        await change(cluster, *[annotated("Service blog/web", RECORD, None)] * 10, wait_s=2)
        assert cluster.server.writes["services"] - before == 1
        assert ips(cluster, "blog/web") == "10.1.0.0"


@in_virtual_time
async def test_a_record_that_is_seldom_removed_is_restored_each_time(monkeypatch):
    monkeypatch.setattr("ferrolb.controller.last_addresses.CALM_S", 5)
    async with controlled(PUBLIC, balancer("blog/web")) as cluster:
        await change(cluster, *[annotated("Service blog/web", RECORD, None)] * 3, wait_s=6)
        assert record(cluster, "blog/web") == "10.1.0.0"


OWNED = {"f:metadata": {"f:annotations": {f"f:{RECORD}": {}}}}
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


@pytest.mark.parametrize(
    ("metadata", "recorded"),
    [
        ({"managedFields": [{"manager": "helm", "fieldsV1": OWNED}]}, "10.1.0.0"),
        ({"annotations": {LAST_APPLIED: f'{{"{RECORD}": "10.1.0.0"}}'}}, "10.1.0.0"),
        ({"managedFields": [{"manager": "ferrolb", "fieldsV1": OWNED}, {}]}, "10.1.0.1"),
    ],
    ids=["server-side", "client-side", "ours"],
)
@in_virtual_time
async def test_a_record_from_a_manifest_stays(metadata, recorded):
    copy = balancer("shop/web", {RECORD: "10.1.0.0"})
    async with controlled(PUBLIC, balancer("blog/web")) as cluster:
        await change(cluster, joined(copy, {"Service shop/web": {"metadata": metadata}}))
        await restart(cluster)
        assert (ips(cluster, "shop/web"), record(cluster, "shop/web")) == ("10.1.0.1", recorded)


KEY = {"metallb.io/allow-shared-ip": "web"}


@pytest.mark.rule("REQ-18")
@in_virtual_time
async def test_services_with_one_key_share_although_a_lower_address_is_free():
    async with controlled(PUBLIC, balancer("shop/trial")) as cluster:
        await change(cluster, gone("shop/trial"), wait_s=GONE_S)
        smtp = balancer("shop/smtp", KEY, ports=[{"port": 25}])
        await change(cluster, balancer("blog/web", KEY), smtp)
        assert ips(cluster, "blog/web") == ips(cluster, "shop/smtp") == "10.1.0.1"


@in_virtual_time
async def test_a_service_that_is_recreated_with_a_key_joins_despite_its_record():
    async with controlled(PUBLIC, balancer("shop/a"), balancer("shop/b", KEY)) as cluster:
        again = balancer("shop/a", KEY | {RECORD: "10.1.0.0"}, ports=[{"port": 25}])
        await change(cluster, gone("shop/a"), again)
        assert ips(cluster, "shop/a") == ips(cluster, "shop/b") == "10.1.0.1"


@pytest.mark.parametrize("forbidden", [(), ("leases",)], ids=["lease", "secret"])
@in_virtual_time
async def test_freed_addresses_outlast_the_controllers_pod(forbidden):
    async with controlled(PUBLIC, balancer("shop/db"), forbidden=forbidden) as cluster:
        await change(cluster, gone("shop/db"), wait_s=GONE_S)
        await cluster.power_off("c1")
        cluster.change({"ConfigurationState controller": None})
        cluster["c2"].api.forbidden = set(forbidden)
        cluster.start("c2")
        await change(cluster, balancer("blog/db"), wait_s=30)
        assert ips(cluster, "blog/db") == "10.1.0.1"
