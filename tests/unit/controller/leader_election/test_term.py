"""Steps 3 and 5 of the safety argument: when a leader writes a Service, and what it declares."""

import asyncio

import pytest
from tests.unit.controller.leader_election.cluster import (
    Replica,
    Server,
    about,
    always,
    in_virtual_time,
    is_service_write,
    leader_of,
    named,
    settle,
    sleep_until,
    standby_of,
    start,
)

from ferrolb.controller.leader_election.election import InFlight
from ferrolb.platform.clock import now
from ferrolb.platform.kube import ConflictError, ServerError

OLD, NEW = "192.0.2.1", "192.0.2.2"
RENEWAL_S = 2.5
"""Within this time, a leader has renewed its Lease."""


async def leader_with_services(**options):
    """`web` and `shop` have an address, `new` waits for one."""
    api = Server()
    api.add_service("web", OLD)
    api.add_service("shop", "192.0.2.9")
    api.add_service("new")
    return api, await leader_of(api, **options)


def is_lease_write(request):
    return (request.verb, request.plural) == ("update", "leases")


def fail_service_writes(request):
    return ServerError("timed out", code=504) if is_service_write(request) else None


@pytest.mark.parametrize("ips", [(), (NEW,), (OLD, NEW)], ids=["removal", "change", "addition"])
@in_virtual_time
async def test_addresses_are_not_changed_until_the_lease_declares_the_service(ips):
    api, leader = await leader_with_services()
    leader.link.holds = is_lease_write
    write = start(leader.write("web", *ips))
    await asyncio.sleep(5)
    assert await leader.may_write()
    assert not leader.link.sent(to="services")
    await leader.link.deliver()
    assert api.declared() == named("web", waiting=True)
    assert await write is None
    assert api.addresses()["web"] == list(ips)


@pytest.mark.parametrize("forbidden", [(), ("leases",)], ids=["lease", "secret"])
@in_virtual_time
async def test_a_service_is_declared_at_once_and_not_at_the_next_renewal(forbidden):
    _, leader = await leader_with_services(forbidden=forbidden)
    began = now()
    assert await leader.write("web") is None
    assert now() == about(began)


@pytest.mark.parametrize(
    ("name", "ips", "is_changed"),
    [("new", [NEW], True), ("web", [OLD], True), ("web", [], False), ("new", [], True)],
    ids=["first address", "same address", "only a condition", "still none"],
)
@in_virtual_time
async def test_the_usual_writes_need_no_write_of_the_lease(name, ips, is_changed):
    api, leader = await leader_with_services()
    leader.link.holds = is_service_write
    began = now()
    start(leader.write(name, *ips, is_changed=is_changed))
    await settle()
    assert leader.link.verbs(to="services") == ["patch"]
    assert leader.link.verbs(since=began) == []
    await asyncio.sleep(RENEWAL_S)
    assert api.declared() == named(waiting=True)


@pytest.mark.parametrize(("name", "ips"), [("new", [NEW]), ("web", [OLD]), ("web", [])])
@in_virtual_time
async def test_no_write_is_sent_while_the_lease_has_run_out(name, ips):
    _, leader = await leader_with_services()
    leader.link.holds = always
    await asyncio.sleep(10)
    write = start(leader.write(name, *ips))
    await asyncio.sleep(30)
    assert not leader.link.sent(to="services")
    await leader.link.deliver()
    assert await write is None


@in_virtual_time
async def test_a_declaration_does_not_count_while_a_renewal_without_it_may_land():
    api, leader = await leader_with_services()
    await leader.write("web", NEW)
    leader.link.holds = is_lease_write
    await leader.link.until_held()
    assert api.declared() == named("web", waiting=True)
    write = start(leader.write("web", OLD))
    await asyncio.sleep(1)
    assert len(leader.link.sent(to="services")) == 1
    await leader.link.deliver()
    assert await write is None
    assert api.declared() == named("web", waiting=True)


@in_virtual_time
async def test_a_waiting_write_is_never_sent_once_another_controller_leads():
    api, leader = await leader_with_services()
    standby = await standby_of(api)
    leader.link.holds = is_lease_write
    write = start(leader.write("web"))
    await standby.elected()
    error = await write
    assert isinstance(error, ConflictError)
    assert (error.code, error.message) == (409, "this controller is no longer the leader")
    assert not leader.link.sent(to="services")


@in_virtual_time
async def test_a_service_is_declared_until_its_write_is_answered():
    api, leader = await leader_with_services()
    leader.link.holds = is_service_write
    start(leader.write("web"))
    await asyncio.sleep(30)
    assert api.declared() == named("web", waiting=True)
    await leader.link.deliver()
    await asyncio.sleep(RENEWAL_S)
    assert api.declared() == named(waiting=True)


@pytest.mark.parametrize("is_cancelled", [False, True], ids=["failed", "cancelled"])
@in_virtual_time
async def test_a_write_without_a_result_is_declared_until_its_service_has_changed(is_cancelled):
    api, leader = await leader_with_services()
    if is_cancelled:
        leader.link.holds = is_service_write
    else:
        leader.link.fails = fail_service_writes
    write = start(leader.write("web"))
    await settle()
    write.cancel()
    await asyncio.sleep(30)
    assert is_cancelled or isinstance(write.result(), ServerError)
    assert api.declared() == named("web", waiting=True)
    leader.services.put(api.add_service("web", OLD))
    await asyncio.sleep(RENEWAL_S)
    assert api.declared() == named(waiting=True)


@in_virtual_time
async def test_a_secret_stops_declaring_a_finished_write_without_further_work():
    api, leader = await leader_with_services(forbidden=["leases"])
    await leader.write("web")
    assert api.declared("secrets") == named("web", waiting=True)
    await asyncio.sleep(RENEWAL_S)
    assert api.declared("secrets") == named(waiting=True)


@in_virtual_time
async def test_a_released_lease_declares_only_the_unfinished_writes():
    api, leader = await leader_with_services()
    await leader.write("shop")
    leader.link.holds = is_service_write
    start(leader.write("web"))
    start(leader.write("new", NEW))
    await settle()
    await leader.stop()
    assert api.declared() == named("web", "new")


@in_virtual_time
async def test_a_leader_that_has_stopped_sends_no_write():
    _, leader = await leader_with_services()
    await leader.stop()
    assert isinstance(await leader.write("new", NEW), ConflictError)
    assert not leader.link.sent(to="services")


@pytest.mark.parametrize(
    ("count", "ips", "declared"),
    [
        (128, [OLD], named(*range(128))),
        (129, [OLD], InFlight(all=True)),
        (128, [], named(*range(128))),
        (129, [], named(waiting=True)),
    ],
)
@in_virtual_time
async def test_the_lease_names_at_most_128_services(count, ips, declared):
    api = Server()
    for number in range(count):
        api.add_service(str(number), *ips)
    leader = await leader_of(api)
    leader.link.holds = is_service_write
    for number in range(count):
        start(leader.write(str(number), NEW))
    await settle()
    assert len(leader.link.sent(to="services")) == count
    await leader.stop()
    assert api.declared() == declared


@pytest.mark.parametrize("inherited", [named("web"), named(waiting=True), InFlight(all=True)])
@in_virtual_time
async def test_what_a_leader_has_inherited_stays_declared_until_it_is_fenced(inherited):
    api = Server()
    api.leave_lease(inherited)
    kept = InFlight(all=inherited.all, waiting=True, services=inherited.services)
    leader = Replica(api, "a")
    elected_at = await leader.elected()
    assert api.declared() == kept
    await sleep_until(elected_at + 5)
    assert api.declared() == kept
    await leader.lead()
    await asyncio.sleep(RENEWAL_S)
    assert api.declared() == named(waiting=True)


@pytest.mark.parametrize("inherited", [None, named("web"), named(waiting=True)])
@in_virtual_time
async def test_a_leader_that_stops_before_its_fence_passes_on_what_it_found(inherited):
    api = Server()
    if inherited:
        api.leave_lease(inherited)
    leader = Replica(api, "a")
    await leader.elected()
    await leader.stop()
    assert api.declared() == (inherited or named(waiting=True))


@in_virtual_time
async def test_a_leader_that_starts_over_fences_its_own_unfinished_writes():
    api, leader = await leader_with_services()
    leader.link.holds = lambda request: is_service_write(request) and not request.is_fence
    write = start(leader.write("web"))
    await settle()
    write.cancel()
    await settle()
    leader.term.start_over()
    await asyncio.sleep(5)
    assert api.declared() == named("web", waiting=True)
    await leader.lead()
    assert api.fenced() == {"web", "new"}
    assert [code for _, code in await leader.link.deliver()] == [409]
