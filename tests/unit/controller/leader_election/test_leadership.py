"""Lease, Secret or no election: which the roles lead to, and what a controller reports."""

import asyncio
from typing import Any

import pytest
from structlog.testing import capture_logs
from tests.unit.controller.leader_election.cluster import (
    LEASE,
    OWN,
    Link,
    Replica,
    Server,
    about,
    always,
    gaps,
    in_virtual_time,
    leader_of,
    never,
    settle,
    sleep_until,
    standby_of,
    start,
    warnings,
)

from ferrolb.controller.leader_election.candidate import Candidate
from ferrolb.controller.leader_election.leadership import lease_name
from ferrolb.controller.leader_election.lease_store import LeaseStore
from ferrolb.model import EventNote, EventType
from ferrolb.platform.clock import now
from ferrolb.platform.kube import (
    LEASES,
    BadRequestError,
    ForbiddenError,
    InvalidError,
    NotFoundError,
    ServerError,
    UnreachableError,
)
from ferrolb.platform.reconcile import EventSubject

NO_LEASES = {"forbidden": ["leases"]}
NEITHER = {"forbidden": ["leases", "secrets"]}
ALL_VERBS = ["create", "get", "list", "watch", "update"]


def outage(_request):
    return UnreachableError("no route")


def said(logs, event):
    """Return the fields of the log lines with this message."""
    lines = [line for line in logs if line["event"] == event]
    return [{key: line[key] for key in line.keys() - {"event", "log_level"}} for line in lines]


def missing_verbs(replica):
    rights = replica.rights.missing
    assert all((right.resource, right.name) == ("leases", "") for right in rights)
    return [right.verb for right in rights]


async def leader_without_election(api):
    replica = Replica(api, "a", **NEITHER)
    await replica.leadership.tried.wait()
    await replica.leadership.on_listed()
    await replica.elected()
    return replica


@pytest.mark.parametrize(
    ("lb_class", "name"),
    [
        ("", "ferrolb-controller"),
        ("example.org/a", "ferrolb-controller-94584207f8"),
        ("example.org/a,example.org/b", "ferrolb-controller-94584207f8"),
        ("example.org/\udcff", "ferrolb-controller-8ad6705bf4"),
    ],
    ids=["no class", "one", "the first of a list", "not UTF-8"],
)
def test_the_name_of_the_lease_is_the_same_in_every_release(lb_class, name):
    assert lease_name(lb_class) == name


@in_virtual_time
async def test_each_class_has_its_own_leader():
    api = Server()
    leaders = [await leader_of(api), await leader_of(api, "b", lb_class="example.org/a")]
    assert [await one.may_write() for one in leaders] == [True, True]
    assert set(api.objects["leases"]) == {(OWN, LEASE), (OWN, lease_name("example.org/a"))}


@in_virtual_time
async def test_with_the_right_to_leases_no_secret_is_used():
    api = Server()
    leader, standby = await leader_of(api), await standby_of(api)
    for one in (leader, standby):
        await one.leadership.on_listed()
        assert {request.plural for request in one.link.requests} == {"leases"}
        assert one.metric("leader_election_enabled") == 1
    assert (leader.metric("leader"), standby.metric("leader")) == (1, 0)


@in_virtual_time
async def test_each_term_is_reported_once_by_log_metric_and_event():
    api = Server()
    with capture_logs() as logs:
        leader = await leader_of(api)
        await asyncio.sleep(5)
        assert leader.metric("leader_terms_total") == 1
        api.edit_lease({"spec": {"holderIdentity": "other"}})
        await asyncio.sleep(20)
    subject = EventSubject(
        api_version="coordination.k8s.io/v1",
        kind="Lease",
        namespace=OWN,
        name=LEASE,
        uid=api.lease()["metadata"]["uid"],
    )
    note = EventNote(EventType.NORMAL, "LeaderElection", "a_net-1 became leader")
    assert leader.recorder.events == [(subject, note)] * 2
    assert leader.metric("leader_terms_total") == 2
    assert said(logs, "became leader") == [{"identity": "a_net-1"}] * 2
    assert said(logs, "standing by") == [{"identity": "a_net-1", "leader": "other"}]


@pytest.mark.parametrize(
    ("forbidden", "reason"), [([], {}), (["leases"], {"no_lease": "no leases"})]
)
@in_virtual_time
async def test_a_standby_names_each_leader_once(forbidden, reason):
    api = Server()
    await leader_of(api, "a" * 400, forbidden=forbidden)
    with capture_logs() as logs:
        standby = await standby_of(api, forbidden=forbidden)
        await asyncio.sleep(10)
    assert said(logs, "standing by") == [{"identity": "b_net-1", "leader": "a" * 300} | reason]
    assert (standby.metric("leader_terms_total"), standby.recorder.events) == (0, [])


@pytest.mark.parametrize("outcome", ["leader", "standby", "outage", "secret", "no election"])
@in_virtual_time
async def test_the_start_goes_on_after_the_first_try_whatever_its_outcome(outcome):
    api = Server()
    if outcome == "standby":
        await leader_of(api, "other")
    replica = Replica(api, "a", **{"secret": NO_LEASES, "no election": NEITHER}.get(outcome, {}))
    if outcome == "outage":
        replica.link.fails = outage
    began = now()
    await replica.leadership.tried.wait()
    assert began < now() == about(began)
    assert (replica.term is not None) == (outcome in ("leader", "secret"))


@in_virtual_time
async def test_a_term_that_has_ended_is_not_handed_out():
    leader = await leader_of(Server())
    await leader.stop()
    waiting = start(leader.leadership.wait_for_term())
    await settle()
    assert not waiting.done()


@pytest.mark.parametrize(("forbidden", "plural"), [([], "leases"), (["leases"], "secrets")])
@in_virtual_time
async def test_the_return_of_the_api_hastens_only_a_candidate_that_has_failed(forbidden, plural):
    api = Server()
    (await leader_of(api, forbidden=forbidden)).link.holds = always
    standby = await standby_of(api, forbidden=forbidden)
    for fails, count in ((never, 0), (outage, 1)):
        standby.link.fails = fails
        await asyncio.sleep(2.5)
        began = now()
        standby.leadership.hasten()
        await settle()
        assert len(standby.link.sent(to=plural, since=began)) == count


@in_virtual_time
async def test_with_the_election_switched_off_a_controller_leads_without_a_request():
    leader = await leader_of(Server(), leader_elect=False)
    await leader.leadership.on_listed()
    assert leader.leadership.tried.is_set()
    assert await leader.may_write()
    assert (leader.metric("leader"), leader.metric("leader_election_enabled")) == (1, 0)
    assert (leader.link.requests, leader.recorder.events) == ([], [])
    await leader.stop()
    assert not await leader.may_write()


@in_virtual_time
async def test_without_an_election_no_service_is_fenced_and_no_write_waits():
    api = Server()
    api.add_service("web", "192.0.2.1", annotations={"metallb.io/ip-allocated-from-pool": "p"})
    api.add_service("new")
    leader = await leader_of(api, leader_elect=False)
    assert api.fenced() == set()
    assert await leader.write("web") is None


@pytest.mark.parametrize("error", [BadRequestError, ForbiddenError, InvalidError, NotFoundError])
@in_virtual_time
async def test_a_lease_that_cannot_be_created_leads_to_a_secret(error):
    api, began = Server(), now()
    with capture_logs() as logs:
        leader = Replica(api, "a")
        leader.link.fails = lambda r: (r.verb, r.plural) == ("create", "leases") and error("no")
        assert await leader.elected() == about(began)
    assert api.holder("secrets") == leader.identity
    assert (leader.metric("leader"), leader.metric("leader_election_enabled")) == (1, 0)
    assert said(logs, "no leader election by a Lease: run one controller only") == [
        {"identity": "a_net-1", "reason": "no"}
    ]
    assert (warnings(logs), leader.recorder.events) == ([], [])


@pytest.mark.parametrize("error", [ServerError, UnreachableError])
@in_virtual_time
async def test_an_outage_at_the_start_is_no_refusal(error):
    replica = Replica(Server(), "a")
    replica.link.fails = lambda request: request.plural == "leases" and error("away")
    listed = start(replica.leadership.on_listed())
    await asyncio.sleep(11)
    assert (replica.term, listed.done()) == (None, False)
    assert {request.plural for request in replica.link.requests} == {"leases"}
    assert gaps(replica.link.requests)[-4:] == [about(2)] * 4


@in_virtual_time
async def test_a_right_that_is_taken_away_stops_all_controllers():
    api = Server()
    replicas = [await leader_of(api), await standby_of(api)]
    with capture_logs() as logs:
        for one in replicas:
            one.link.forbidden = {"leases"}
        await asyncio.sleep(30)
    for one in replicas:
        assert not await one.may_write()
        assert not one.link.sent(to="secrets")
        assert gaps(one.link.sent())[-3:] == [about(2)] * 3
        assert missing_verbs(one) == ALL_VERBS
    assert len(said(logs, "leader election failed")) == 2


@in_virtual_time
async def test_only_the_refused_verb_is_reported_and_only_until_it_is_granted():
    leader = await leader_of(Server())
    leader.link.forbidden = {("update", "leases")}
    await asyncio.sleep(3)
    assert missing_verbs(leader) == ["update"]
    leader.link.forbidden = set()
    await asyncio.sleep(2)
    assert missing_verbs(leader) == []


@in_virtual_time
async def test_the_right_to_leases_is_missed_by_a_standby_that_outlasts_a_rolling_update():
    api = Server()
    leader, began = await leader_of(api, **NO_LEASES), now()
    standby = await standby_of(api, **NO_LEASES)
    await sleep_until(began + 44.9)
    assert missing_verbs(standby) == []
    await sleep_until(began + 47.1)
    assert (missing_verbs(leader), missing_verbs(standby)) == ([], ALL_VERBS)
    await leader.stop()
    await standby.elected()
    assert missing_verbs(standby) == []


@in_virtual_time
async def test_a_refused_lease_is_tried_again_ever_more_slowly_but_each_minute():
    leader = await leader_of(Server(), **NO_LEASES)
    await asyncio.sleep(200)
    assert gaps(leader.link.sent())[1:] == [about(s) for s in (4, 8, 16, 32, 60, 60)]
    assert {request.verb for request in leader.link.requests if request.plural == "leases"} == {
        "get"
    }


@in_virtual_time
async def test_a_leader_moves_from_the_secret_to_the_lease_when_that_is_granted():
    api = Server()
    leader = await leader_of(api, **NO_LEASES)
    first, leader.link.forbidden = leader.term, set()
    await asyncio.sleep(5)
    assert (api.holder(), api.holder("secrets")) == (leader.identity, "")
    assert first.ended.is_set()
    assert await leader.may_write()


@in_virtual_time
async def test_each_write_of_the_secret_asks_for_the_lease_again():
    api = Server()
    leader = await leader_of(api, **NO_LEASES)
    await asyncio.sleep(70)
    leader.link.forbidden = set()
    await leader.may_write()
    await settle()
    assert api.holder() == leader.identity


@in_virtual_time
async def test_without_either_right_a_controller_leads_only_once_it_may_list():
    replica = Replica(Server(), "a", **NEITHER)
    await asyncio.sleep(20)
    assert replica.term is None
    began = now()
    await replica.leadership.on_listed()
    assert await replica.elected() == about(began)
    assert (
        replica.link.verbs(since=began) == replica.link.verbs(to="secrets", since=began) == ["get"]
    )
    assert (replica.metric("leader"), replica.metric("leader_election_enabled")) == (1, 0)
    await asyncio.sleep(2)
    began = now()
    await replica.leadership.on_listed()
    assert now() == began


@pytest.mark.parametrize("still_forbidden", [[], ["leases"]], ids=["lease", "secret"])
@in_virtual_time
async def test_rights_that_arrive_with_those_to_list_give_one_leader(still_forbidden):
    api = Server()
    replicas = [Replica(api, name, **NEITHER) for name in "ab"]
    await asyncio.sleep(20)
    for one in replicas:
        one.link.forbidden = set(still_forbidden)
        await one.leadership.on_listed()
    await settle()
    assert [one.metric("leader_terms_total") for one in replicas] == [1, 0]


@in_virtual_time
async def test_a_refusal_does_not_count_if_its_request_was_sent_before_the_lists():
    api = Server()
    await leader_of(api, "other")
    replica = Replica(api, "a", **NEITHER)
    await settle()
    replica.link.answer_s = 1
    await asyncio.sleep(2.5)
    replica.link.forbidden = set()
    await replica.leadership.on_listed()
    assert replica.metric("leader_election_enabled") == 1


@in_virtual_time
async def test_a_controller_without_election_asks_for_both_again_after_a_second():
    leader = await leader_without_election(Server())
    await asyncio.sleep(20)
    began = now()
    for at, asked in ((0, 1), (0.9, 1), (1.1, 2)):
        await sleep_until(began + at)
        assert await leader.may_write()
        assert len(leader.link.sent(since=began)) == asked
        assert len(leader.link.sent(to="secrets", since=began)) == asked


@pytest.mark.parametrize("still_forbidden", [[], ["leases"]], ids=["lease", "secret"])
@in_virtual_time
async def test_a_controller_without_election_writes_nothing_once_another_is_elected(
    still_forbidden,
):
    api = Server()
    api.add_service("new")
    alone = await leader_without_election(api)
    await alone.lead()
    term = alone.term
    await asyncio.sleep(20)
    alone.link.forbidden = set(still_forbidden)
    await leader_of(api, "b", forbidden=still_forbidden)
    assert await alone.write("new", "192.0.2.1") is not None
    assert not alone.link.sent(to="services")
    assert (term.ended.is_set(), alone.term, alone.metric("leader")) == (True, None, 0)


@in_virtual_time
async def test_a_write_that_waits_for_a_refusal_fails_when_the_controller_stops():
    api = Server()
    api.add_service("new")
    alone = await leader_without_election(api)
    await alone.lead()
    await asyncio.sleep(20)
    alone.link.holds = always
    write = start(alone.write("new", "192.0.2.1"))
    await settle()
    await alone.stop()
    assert await write is not None
    assert not alone.link.sent(to="services")


@in_virtual_time
async def test_a_candidate_that_has_stopped_confirms_no_refusal():
    link: Any = Link(Server(), forbidden=["leases"])
    store = LeaseStore(link, LEASES, namespace=OWN, name=LEASE)
    candidate = Candidate(store, "a", duration_s=15, on_step=lambda: None)
    task = start(candidate.run())
    assert await candidate.is_still_refused(since=now())
    task.cancel()
    assert not await candidate.is_still_refused(since=now())
