"""Steps 1 and 2 of the safety argument: who holds the Lease, for how long, by which requests."""

import asyncio

import pytest
from structlog.testing import capture_logs
from tests.unit.controller.leader_election.cluster import (
    RECORD,
    Replica,
    Server,
    about,
    always,
    gaps,
    in_virtual_time,
    leader_of,
    named,
    never,
    settle,
    sleep_until,
    standby_of,
    start,
    warnings,
)

from ferrolb.controller.leader_election.election import InFlight
from ferrolb.platform.clock import now
from ferrolb.platform.kube import ConflictError, NotFoundError, ServerError, UnreachableError

LABEL = {"metadata": {"labels": {"team": "net"}}}
OTHER = {"spec": {"holderIdentity": "other"}}


def is_update(request):
    return request.verb == "update"


def outage(_request):
    return UnreachableError("no route")


def warning(event, resource="leases", **fields):
    return {"event": event, "resource": resource, **fields}


async def next_renewal(leader):
    """Return when the leader has sent its next renewal, as soon as that is answered."""
    await sleep_until(leader.link.sent("create", "update")[-1].at + 2)
    await settle()
    return leader.link.sent("update")[-1].at


@in_virtual_time
async def test_the_first_controller_creates_the_lease_and_leads_at_once():
    api, began = Server(), now()
    leader = Replica(api, "a")
    assert await leader.elected() == about(began)
    assert leader.link.verbs() == ["get", "create"]
    assert (api.holder(), api.declared()) == (leader.identity, named(waiting=True))
    assert api.lease()["spec"]["leaseTransitions"] == 0


@pytest.mark.parametrize("is_released", [False, True], ids=["absent", "released"])
@in_virtual_time
async def test_of_candidates_that_write_at_the_same_time_one_wins(is_released):
    api = Server()
    if is_released:
        api.leave_lease(named())
    with capture_logs() as logs:
        replicas = [Replica(api, name) for name in "abc"]
        await settle()
    assert [len(one.link.sent("create", "update")) for one in replicas] == [1, 1, 1]
    assert [one.identity for one in replicas if one.term] == [api.holder()]
    assert not warnings(logs)


@pytest.mark.parametrize(("duration_s", "period_s"), [(15, 2), (60, 8), (3, 0.4)])
@in_virtual_time
async def test_a_leader_renews_by_one_request_in_each_period(duration_s, period_s):
    api = Server()
    leader = await leader_of(api, lease_duration_s=duration_s)
    standby = await standby_of(api, lease_duration_s=duration_s)
    began = now()
    await sleep_until(began + 10.5 * period_s)
    assert leader.link.verbs(since=began) == ["update"] * 10
    assert gaps(leader.link.sent(since=began)) == [about(period_s)] * 9
    assert set(standby.link.verbs()) == {"get"}
    assert api.lease()["spec"]["leaseTransitions"] == 0


@in_virtual_time
async def test_slow_answers_do_not_slow_the_renewals_down():
    leader = await leader_of(Server())
    leader.link.answer_s, began = 1.5, now()
    await asyncio.sleep(9)
    assert gaps(leader.link.sent(since=began)) == [about(2)] * 3


@pytest.mark.parametrize("answer_s", [0, 8])
@in_virtual_time
async def test_a_leader_acts_for_10_seconds_from_when_it_sent_its_last_renewal(answer_s):
    leader = await leader_of(Server())
    leader.link.answer_s = answer_s
    sent_at = await next_renewal(leader)
    leader.link.holds = always
    await sleep_until(sent_at + 9.9)
    assert (leader.metric("leader"), await leader.may_write()) == (1, True)
    await sleep_until(sent_at + 10.01)
    assert (leader.metric("leader"), await leader.may_write()) == (0, False)


@pytest.mark.parametrize(("theirs", "own", "wait_s"), [(15, 15, 15), (60, 15, 60), (3, 15, 15)])
@in_virtual_time
async def test_a_standby_waits_the_longer_of_both_durations_after_a_crash(theirs, own, wait_s):
    api = Server()
    leader = await leader_of(api, lease_duration_s=theirs)
    standby = await standby_of(api, lease_duration_s=own)
    await asyncio.sleep(21)
    renewed_at = leader.link.sent("update")[-1].at
    leader.crash()
    assert await standby.elected() == about(renewed_at + wait_s)
    assert api.lease()["spec"]["leaseTransitions"] == 1


@in_virtual_time
async def test_a_standby_counts_from_when_it_read_the_renewal():
    api = Server()
    (await leader_of(api)).crash()
    await asyncio.sleep(100)
    standby, began = Replica(api, "b"), now()
    standby.link.answer_s = 4
    await asyncio.sleep(1)
    standby.link.answer_s = 0
    assert await standby.elected() == about(began + 4 + 15)


@pytest.mark.parametrize(("duration_s", "wait_s"), [(1, 15), (100, 100), (10**9, 300)])
@in_virtual_time
async def test_another_programs_duration_counts_up_to_300_seconds(duration_s, wait_s):
    api = Server()
    (await leader_of(api)).crash()
    api.edit_lease({"spec": {"holderIdentity": "other", "leaseDurationSeconds": duration_s}})
    began = now()
    assert await Replica(api, "b").elected() == about(began + wait_s)


@pytest.mark.parametrize(("shows_changes", "limit_s"), [(True, 0.05), (False, 2.05)])
@in_virtual_time
async def test_a_released_lease_is_taken_at_once_or_by_the_next_read(shows_changes, limit_s):
    api = Server()
    leader, standby = await leader_of(api), await standby_of(api)
    standby.link.shows_changes = shows_changes
    await asyncio.sleep(2.5)
    await leader.stop()
    await asyncio.sleep(limit_s)
    assert api.holder() == standby.identity
    assert standby.term.inherited == named()


@pytest.mark.parametrize("holder", ["", "b_net-1"], ids=["nobody", "the standby"])
@in_virtual_time
async def test_a_holder_that_another_program_wrote_is_no_release(holder):
    api = Server()
    leader, standby = await leader_of(api), await standby_of(api)
    leader.link.holds, began = always, now()
    api.edit_lease({"spec": {"holderIdentity": holder}})
    assert await standby.elected() == about(began + 15)


@pytest.mark.parametrize(("shows_changes", "limit_s"), [(True, 0.05), (False, 2.05)])
@in_virtual_time
async def test_a_term_ends_when_the_lease_has_another_holder(shows_changes, limit_s):
    api = Server()
    leader = await leader_of(api)
    term, leader.link.shows_changes = leader.term, shows_changes
    with capture_logs() as logs:
        api.edit_lease({"spec": {"holderIdentity": "x" * 400}})
        await asyncio.sleep(limit_s)
    assert (leader.term, term.ended.is_set(), leader.metric("leader")) == (None, True, 0)
    assert api.lease()["spec"]["holderIdentity"] == "x" * 400
    assert warnings(logs) == [warning("no longer the leader", holder="x" * 300)]


@in_virtual_time
async def test_a_term_ends_when_the_lease_counts_another_term():
    api = Server()
    leader = await leader_of(api)
    first = leader.term
    api.edit_lease({"spec": {"leaseTransitions": 5}})
    await settle()
    assert first.ended.is_set()
    assert await leader.may_write()
    assert api.lease()["spec"]["leaseTransitions"] == 6


@in_virtual_time
async def test_the_number_of_the_term_stays_within_the_32_bits_of_its_field():
    api, numbers = Server(), []
    api.leave_lease(named())
    api.edit_lease({"spec": {"leaseTransitions": 2**31 - 2}})
    for name in "ab":
        await (await leader_of(api, name)).stop()
        numbers.append(api.lease()["spec"]["leaseTransitions"])
    assert numbers == [2**31 - 1, 0]


@in_virtual_time
async def test_an_old_copy_of_the_lease_is_no_release_and_declares_all_services():
    api = Server()
    await (await leader_of(api)).stop()
    released = api.lease()
    leader, standby = await leader_of(api, "c"), await standby_of(api)
    leader.link.holds, began = always, now()
    api.put("leases", released)
    assert await standby.elected() == about(began + 15)
    assert standby.term.inherited == InFlight(all=True)


@in_virtual_time
async def test_a_lease_without_its_record_is_no_release_and_declares_all_services():
    api = Server()
    await (await leader_of(api)).stop()
    api.edit_lease({"metadata": {"annotations": {RECORD: None}}})
    standby, began = Replica(api, "b"), now()
    assert await standby.elected() == about(began + 15)
    assert standby.term.inherited == InFlight(all=True)


@in_virtual_time
async def test_a_leader_answers_a_harmless_edit_by_a_renewal_and_keeps_its_term():
    api = Server()
    leader = await leader_of(api)
    term, began = leader.term, now()
    api.edit_lease(LABEL)
    await settle()
    assert leader.link.verbs(since=began) == ["get", "update"]
    assert leader.term is term


@in_virtual_time
async def test_a_leader_that_could_not_read_a_change_reads_again_before_it_writes():
    api = Server()
    leader = await leader_of(api)
    leader.link.fails, began = outage, now()
    api.edit_lease(OTHER)
    await settle()
    leader.link.fails = never
    await asyncio.sleep(2)
    assert (leader.link.verbs(since=began), leader.term) == (["get", "get"], None)


@in_virtual_time
async def test_a_deleted_lease_is_created_again_by_its_leader_within_the_term():
    api = Server()
    leader, standby = await leader_of(api), await standby_of(api)
    term, began = leader.term, now()
    api.delete_lease()
    await settle()
    assert leader.link.verbs(since=began) == ["get", "create"]
    assert (api.holder(), leader.term) == (leader.identity, term)
    assert set(standby.link.verbs()) == {"get"}


@in_virtual_time
async def test_a_leader_whose_watch_missed_the_deletion_creates_the_lease_without_a_warning():
    api = Server()
    leader = await leader_of(api)
    leader.link.shows_changes, began = False, now()
    with capture_logs() as logs:
        api.delete_lease()
        await asyncio.sleep(2.05)
    assert leader.link.verbs(since=began) == ["update", "get", "create"]
    assert not warnings(logs)


@in_virtual_time
async def test_a_standby_leaves_a_deleted_lease_to_the_leader_for_a_whole_duration():
    api = Server()
    leader, standby = await leader_of(api), await standby_of(api)
    leader.crash()
    await asyncio.sleep(5)
    api.delete_lease()
    began = now()
    assert await standby.elected() == about(began + 15)
    assert standby.term.inherited == InFlight(all=True)


@in_virtual_time
async def test_a_standby_does_not_take_a_released_lease_that_has_been_deleted_since():
    api = Server()
    api.leave_lease(named())
    standby = Replica(api, "b")
    standby.link.holds = is_update
    await settle()
    api.delete_lease()  # another controller may have taken it in between
    began = now()
    await standby.link.deliver()
    assert await standby.elected() == about(began + 15)


@in_virtual_time
async def test_a_leader_that_finds_no_lease_after_an_outage_starts_a_new_term():
    api = Server()
    leader = await leader_of(api)
    first, leader.link.fails = leader.term, outage
    await asyncio.sleep(20)
    leader.link.fails, began = never, now()
    api.delete_lease()
    await settle()
    assert first.ended.is_set()
    assert await leader.elected() == about(began + 15)


@in_virtual_time
async def test_a_request_without_an_answer_is_given_up_after_10_seconds_and_reported():
    leader = await leader_of(Server())
    leader.link.holds, began = always, now()
    with capture_logs() as logs:
        await asyncio.sleep(30)
    assert leader.link.verbs(since=began) == ["update", "get", "get"]
    assert gaps(leader.link.sent(since=began)) == [about(12)] * 2
    assert warnings(logs) == [warning("leader election failed", error="no answer in time")]


@in_virtual_time
async def test_each_kind_of_failure_is_reported_once_until_a_request_succeeds():
    leader = await leader_of(Server())
    with capture_logs() as logs:
        for fails in (outage, lambda _: ServerError("etcd"), never, lambda _: ServerError("again")):
            leader.link.fails = fails
            await asyncio.sleep(5)
    assert [line["error"] for line in warnings(logs)] == ["no route", "etcd", "again"]


@in_virtual_time
async def test_waiting_writes_do_not_hasten_the_tries_during_an_outage():
    leader = await leader_of(Server())
    leader.link.fails, began = outage, now()
    await asyncio.sleep(11)
    for _ in range(20):
        start(leader.term.permit())
        await asyncio.sleep(0.3)
    assert gaps(leader.link.sent(since=began)) == [about(2)] * 7


@pytest.mark.parametrize("error", [ConflictError, NotFoundError])
@in_virtual_time
async def test_a_conflict_that_no_change_explains_is_a_failure_and_not_repeated_at_once(error):
    leader = await leader_of(Server())
    leader.link.fails = lambda request: is_update(request) and error("a proxy's")
    with capture_logs() as logs:
        await asyncio.sleep(7)
    assert gaps(leader.link.sent("update")) == [about(2)] * 2
    assert warnings(logs) == [warning("leader election failed", error="a proxy's")]


@in_virtual_time
async def test_a_candidate_whose_answer_was_lost_does_not_wait_for_its_own_lease():
    api = Server()
    api.leave_lease(named("web"))
    leader, began = Replica(api, "a"), now()
    leader.link.holds = is_update
    await asyncio.sleep(11)
    await leader.link.deliver()
    assert await leader.elected() == about(began + 11)
    assert leader.term.inherited == named("web", waiting=True)


@in_virtual_time
async def test_a_leader_releases_the_lease_by_one_request():
    api = Server()
    leader = await leader_of(api)
    began = now()
    await leader.stop()
    assert leader.link.verbs(since=began) == ["update"]
    assert (api.holder(), api.lease()["spec"]["holderIdentity"]) == ("", "")


@in_virtual_time
async def test_a_release_is_repeated_after_a_conflict():
    api = Server()
    leader = await leader_of(api)
    leader.link.shows_changes = False
    api.edit_lease(LABEL)
    await leader.stop()
    assert api.holder() == ""


@in_virtual_time
async def test_a_lease_that_another_has_taken_is_not_released():
    api = Server()
    leader = await leader_of(api)
    leader.link.shows_changes = False
    api.edit_lease(OTHER)
    await leader.stop()
    assert api.lease()["spec"]["holderIdentity"] == "other"


@pytest.mark.parametrize("holder", ["a_net-1", "", "b_net-1"])
@in_virtual_time
async def test_a_standby_stops_without_a_request_even_if_an_edit_names_it(holder):
    api = Server()
    await leader_of(api)
    standby = await standby_of(api)
    api.edit_lease({"spec": {"holderIdentity": holder}})
    await settle()
    began = now()
    await standby.stop()
    assert not standby.link.sent(since=began)


@in_virtual_time
async def test_a_lease_is_released_that_an_unanswered_request_has_acquired():
    api = Server()
    api.leave_lease(named("web"))
    candidate = Replica(api, "a")
    candidate.link.holds = is_update
    await candidate.link.until_held()
    candidate.task.cancel()
    await candidate.link.deliver()
    assert api.holder() == candidate.identity
    await asyncio.wait([candidate.task])
    assert (api.holder(), api.declared()) == ("", named("web", waiting=True))


@pytest.mark.parametrize("is_joined", [False, True], ids=["first try", "outage"])
@in_virtual_time
async def test_a_standby_that_gets_no_answers_stops_at_once(is_joined):
    api = Server()
    await leader_of(api)
    standby = Replica(api, "b")
    if is_joined:
        await settle()
        standby.link.fails = outage
        await asyncio.sleep(3)
    standby.link.holds = always
    await settle()
    began = now()
    await standby.stop()
    assert now() == about(began)


@pytest.mark.parametrize(
    ("fault", "takes_s", "error"),
    [({"holds": always}, 1, "no answer in time"), ({"fails": outage}, 0, "no route")],
)
@in_virtual_time
async def test_a_release_that_fails_is_reported_and_takes_at_most_a_second(fault, takes_s, error):
    leader = await leader_of(Server())
    vars(leader.link).update(fault)
    began = now()
    with capture_logs() as logs:
        await leader.stop()
    assert now() == about(began + takes_s)
    assert leader.task.cancelled()
    assert warnings(logs) == [warning("leadership not released", error=error)]
