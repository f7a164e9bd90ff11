"""Step 4 of the safety argument: which Services a new leader fences, and what if it cannot."""

import asyncio
import json

import pytest
from structlog.testing import capture_logs
from tests.unit.controller.leader_election.cluster import (
    Replica,
    Server,
    about,
    always,
    in_virtual_time,
    is_service_write,
    leader_of,
    named,
    never,
    settle,
    start,
    warnings,
)

from ferrolb.controller.leader_election.election import InFlight
from ferrolb.platform.clock import now
from ferrolb.platform.kube import (
    BadRequestError,
    ForbiddenError,
    InvalidError,
    ServerError,
    decode_service,
)

MARK = {"metallb.io/ip-allocated-from-pool": "p"}
UNPROTECTED = "some Services are not protected against late writes of the last leader"


def server_after(inherited):
    """`web` and `shop` have an address, `new` waits for one."""
    api = Server()
    api.add_service("web", "192.0.2.1", annotations=MARK)
    api.add_service("shop", "192.0.2.2", annotations=MARK)
    api.add_service("new")
    api.leave_lease(inherited)
    return api


@pytest.mark.parametrize(
    ("inherited", "fenced"),
    [
        (named(), set()),
        (named(waiting=True), {"new"}),
        (named("web", "gone"), {"web"}),
        (named("new"), {"new"}),
        (named("web", waiting=True), {"web", "new"}),
        (InFlight(all=True), {"web", "shop", "new"}),
    ],
)
@in_virtual_time
async def test_a_new_leader_fences_exactly_the_declared_services(inherited, fenced):
    api, began = server_after(inherited), now()
    addresses = api.addresses()
    with capture_logs() as logs:
        assert await Replica(api, "a").lead() == len(fenced)
    assert api.fenced() == fenced
    assert api.addresses() == addresses
    assert now() == about(began)
    assert not warnings(logs)


@pytest.mark.parametrize(("lb_class", "fenced"), [("", "plain"), ("example.org/x", "classed")])
@in_virtual_time
async def test_only_load_balancers_of_the_own_class_are_fenced(lb_class, fenced):
    api = Server()
    api.add_service("plain")
    api.add_service("classed", loadBalancerClass="example.org/x")
    api.add_service("foreign", loadBalancerClass="example.org/y")
    api.add_service("internal", type="ClusterIP")
    api.leave_lease(InFlight(all=True))
    leader = Replica(api, "a")
    await leader.list_services()
    leader.services.put(decode_service(json.dumps({"metadata": {"name": "no-spec"}}).encode()))
    assert await leader.fence(lb_class) == 1
    assert api.fenced() == {fenced}


@pytest.mark.parametrize(("annotations", "fenced"), [({}, set()), (MARK, {"new"})])
@in_virtual_time
async def test_without_a_lease_only_traces_of_a_controller_lead_to_a_fence(annotations, fenced):
    api = Server()
    api.add_service("web", "192.0.2.1", annotations=annotations)
    api.add_service("foreign", "192.0.2.2", annotations=MARK, loadBalancerClass="example.org/y")
    api.add_service("new")
    await leader_of(api)
    assert api.fenced() == fenced


@in_virtual_time
async def test_each_leader_changes_the_version_even_if_its_term_has_the_same_number():
    api, versions = server_after(named()), set()
    for name in "abc":
        api.leave_lease(named("web"))
        await (await leader_of(api, name)).stop()
        versions.add(api.objects["services"]["default", "web"]["metadata"]["resourceVersion"])
    assert len(versions) == 3


@in_virtual_time
async def test_the_answer_to_a_fence_shows_a_write_that_landed_after_the_list():
    api = server_after(named(waiting=True))
    leader = Replica(api, "a")
    await leader.list_services()
    api.add_service("new", "192.0.2.3")
    await leader.fence()
    assert list(leader.services.get(("default", "new")).ingress) == [{"ip": "192.0.2.3"}]


@in_virtual_time
async def test_a_service_that_was_deleted_after_the_list_needs_no_fence():
    api, began = server_after(InFlight(all=True)), now()
    leader = Replica(api, "a")
    await leader.list_services()
    api.remove("services", ("default", "web"))
    with capture_logs() as logs:
        await leader.fence()
    assert now() == about(began)
    assert not warnings(logs)


@in_virtual_time
async def test_no_fence_is_sent_while_the_lease_has_run_out():
    api = server_after(named("web"))
    leader = Replica(api, "a")
    await leader.list_services()
    leader.link.holds = always
    await asyncio.sleep(10)
    fence = start(leader.fence())
    await asyncio.sleep(20)
    assert not leader.link.sent(to="services")
    await leader.link.deliver()
    await fence
    assert api.fenced() == {"web"}


@in_virtual_time
async def test_a_fence_that_fails_is_repeated_and_its_service_stays_declared():
    api = server_after(named("web", "shop"))
    leader = Replica(api, "a")
    leader.link.fails = lambda request: request.name == "web" and ServerError("no", code=500)
    fence = start(leader.lead())
    await asyncio.sleep(10)
    assert (api.fenced(), fence.done()) == ({"shop"}, False)
    assert api.declared() == named("web", "shop", waiting=True)
    leader.link.fails = never
    await fence
    assert api.fenced() == {"web", "shop"}


@pytest.mark.parametrize("error", [BadRequestError, ForbiddenError, InvalidError])
@in_virtual_time
async def test_a_fence_that_admission_refuses_is_reported_and_holds_nothing_up(error):
    api, began = server_after(InFlight(all=True)), now()
    leader = Replica(api, "a")
    leader.link.fails = lambda request: request.name == "web" and error("denied by a policy")
    with capture_logs() as logs:
        await leader.lead()
    assert api.fenced() == {"shop", "new"}
    assert now() == about(began)
    assert warnings(logs) == [{"event": UNPROTECTED, "services": 1, "error": "denied by a policy"}]


@in_virtual_time
async def test_unanswered_fences_are_given_up_and_reported_after_60_seconds():
    api, began = server_after(named("web", "shop")), now()
    leader = Replica(api, "a")
    leader.link.holds = is_service_write
    with capture_logs() as logs:
        await leader.lead()
    assert now() == about(began + 60)
    assert {"event": UNPROTECTED, "services": 2, "error": "not written within 60 s"} in warnings(
        logs
    )
    assert {line["queue"] for line in warnings(logs) if "queue" in line} == {"fence"}


@in_virtual_time
async def test_a_leader_that_is_stopped_during_its_fence_leaves_the_services_declared():
    api = server_after(named("web"))
    leader = Replica(api, "a")
    leader.link.holds = is_service_write
    fence = start(leader.lead())
    await settle()
    fence.cancel()
    await settle()
    await leader.stop()
    assert api.declared() == named("web")
