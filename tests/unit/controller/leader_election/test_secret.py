"""The election by a Secret: an idle leader writes nothing, so a standby has to challenge it."""

import asyncio

from tests.unit.controller.leader_election.cluster import (
    Server,
    about,
    always,
    in_virtual_time,
    leader_of,
    settle,
    standby_of,
)

from ferrolb.platform.clock import now
from ferrolb.platform.kube import UnreachableError

NO_LEASES = {"forbidden": ["leases"]}


@in_virtual_time
async def test_an_idle_leader_sends_nothing_and_renews_once_before_it_acts():
    leader = await leader_of(Server(), **NO_LEASES)
    began = now()
    await asyncio.sleep(100)
    assert leader.metric("leader") == 1
    assert leader.link.verbs(to="secrets", since=began) == []
    assert await leader.may_write()
    await asyncio.sleep(100)
    assert leader.link.verbs(to="secrets", since=began) == ["update"]


@in_virtual_time
async def test_a_leader_that_cannot_renew_the_secret_does_not_act_or_count_as_the_leader():
    leader = await leader_of(Server(), **NO_LEASES)
    await asyncio.sleep(11)
    leader.link.fails = lambda _: UnreachableError("no route")
    assert not await leader.may_write()
    assert leader.metric("leader") == 0


@in_virtual_time
async def test_a_leader_answers_each_challenge_and_keeps_its_term():
    api = Server()
    leader, standby = await leader_of(api, **NO_LEASES), await standby_of(api, **NO_LEASES)
    term = leader.term
    await asyncio.sleep(41)
    assert (leader.term, standby.term) == (term, None)
    assert len(standby.link.sent("update", to="secrets")) == 20
    assert len(leader.link.sent("update", to="secrets")) == 1 + 20  # one tries the right
    assert not api.record("secrets")["is_challenged"]


@in_virtual_time
async def test_a_standby_takes_over_a_whole_duration_after_its_challenge():
    api = Server()
    (await leader_of(api, **NO_LEASES)).link.holds = always
    began = now()
    standby = await standby_of(api, **NO_LEASES)
    assert await standby.elected() == about(began + 2 + 15)
    challenge, _ = standby.link.sent("update", to="secrets")
    assert challenge.at == about(began + 2)


@in_virtual_time
async def test_a_released_secret_is_taken_without_a_challenge():
    api = Server()
    leader, standby = await leader_of(api, **NO_LEASES), await standby_of(api, **NO_LEASES)
    await leader.stop()
    await settle()
    assert api.holder("secrets") == standby.identity


@in_virtual_time
async def test_an_idle_leader_creates_a_deleted_secret_again_within_its_term():
    api = Server()
    leader = await leader_of(api, **NO_LEASES)
    term = leader.term
    await asyncio.sleep(101)
    api.delete_lease("secrets")
    await settle()
    assert (api.holder("secrets"), leader.term) == (leader.identity, term)


@in_virtual_time
async def test_a_standby_leaves_a_deleted_secret_to_the_leader_for_a_whole_duration():
    api = Server()
    leader, standby = await leader_of(api, **NO_LEASES), await standby_of(api, **NO_LEASES)
    leader.crash()
    api.delete_lease("secrets")
    began = now()
    assert await standby.elected() == about(began + 15)
    assert [one.at for one in standby.link.sent("create", to="secrets")] == [about(began + 15)]
