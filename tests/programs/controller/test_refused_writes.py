"""Writes of a Service that admission refuses, or that get no answer."""

import asyncio

import pytest
from tests.fakes.memory_api import merge
from tests.programs import asking
from tests.programs.cluster import AT_ONCE_S, REPORT_S, in_virtual_time
from tests.programs.controller.requests import outage, times_of
from tests.programs.controller.tenants import (
    GONE_S,
    PUBLIC,
    RECORD,
    balancer,
    change,
    controlled,
    gone,
    ips,
    restart,
)
from tests.programs.objects import spec

from ferrolb.platform.kube import ForbiddenError, InvalidError, ServerError

ONE_ADDRESS = spec("IPAddressPool public", addresses=["10.1.0.0/32"])
RETRY_S = 31
REFUSALS = [
    InvalidError("ValidatingAdmissionPolicy 'p' denied request: ask first", code=422),
    ForbiddenError('admission webhook "w" denied the request: ask first', code=403),
    ServerError('Internal error occurred: failed calling webhook "w": ask first', code=500),
]


def forbid_record(cluster):
    usual = cluster.server.patch

    async def patch(path, body, **options):
        if "/services/" in path:
            after = merge(cluster.server._find(path)[1], body)
            if RECORD in after["metadata"]["annotations"]:
                raise InvalidError("annotation is not on the list", code=422)
        return await usual(path, body, **options)

    cluster.server.patch = patch


@in_virtual_time
async def test_a_policy_against_the_record_costs_no_service_its_address():
    async with controlled(PUBLIC, balancer("shop/old")) as cluster:
        forbid_record(cluster)
        moved = spec("Service shop/old", loadBalancerIP="10.1.0.5")
        await change(cluster, balancer("shop/new"), moved)
        assert (ips(cluster, "shop/new"), ips(cluster, "shop/old")) == ("10.1.0.1", "10.1.0.5")
        writes = len(times_of("patch services/status", cluster))
        await asyncio.sleep(RETRY_S)
        assert len(times_of("patch services/status", cluster)) == writes


@pytest.mark.parametrize("error", REFUSALS, ids=lambda error: error.code)
@in_virtual_time
async def test_a_refused_write_concerns_only_its_service(error, disturb):
    async with controlled(ONE_ADDRESS) as cluster:
        cluster.server.stores_events = True
        cure = disturb(cluster, "patch", "/services/a", error=error)
        await change(cluster, balancer("shop/a1"), balancer("shop/a2"), wait_s=GONE_S)
        assert "event Service a1 Warning StatusRefused: *ask first" in await cluster.after(0)
        assert "ask first" in (await asking.explain(cluster, "Service shop/a1")).verdict
        await restart(cluster)
        await change(cluster, balancer("blog/b"))
        assert ips(cluster, "blog/b") == "10.1.0.0"
        assert len(times_of("patch services/status", cluster)) < 200
        cure()
        await change(cluster, gone("blog/b", "shop/a2"), wait_s=RETRY_S)
        assert ips(cluster, "shop/a1") == "10.1.0.0"


@in_virtual_time
async def test_an_address_stays_reserved_while_an_unanswered_write_may_still_store_it(disturb):
    async with controlled(ONE_ADDRESS) as cluster:
        cure = disturb(cluster, "patch", "/services/a", error=outage())
        await change(cluster, balancer("shop/a"), wait_s=GONE_S)
        assert len(times_of("list services", cluster)) < 20
        cure()
        disturb(cluster, "patch", "/services/a", error=REFUSALS[0])
        await change(cluster, balancer("blog/b"), wait_s=RETRY_S)
        assert not ips(cluster, "blog/b")


@pytest.mark.parametrize(("method", "part"), [("patch", "/services/"), ("update", "/leases/")])
@in_virtual_time
async def test_after_a_write_without_an_answer_the_controller_lists_again(method, part, disturb):
    async with controlled(ONE_ADDRESS, balancer("shop/holder"), balancer("shop/waiter")) as cluster:
        backup = cluster.get("Service shop/holder")
        cures = [disturb(cluster, "patch", "/services/", error=outage(), delay_s=1)]
        if part == "/leases/":
            cures = [disturb(cluster, method, part, error=outage())]
        else:
            await change(cluster, gone("shop/holder"))
        cluster["c1"].api.requests.clear()
        cluster.server.objects["services"]["shop", "holder"] = backup  # no watch tells of it
        await asyncio.sleep(REPORT_S)
        cures[0]()
        await asyncio.sleep(GONE_S + AT_ONCE_S)
        assert times_of("list services", cluster)
        assert (ips(cluster, "shop/holder"), ips(cluster, "shop/waiter")) == ("10.1.0.0", "")
