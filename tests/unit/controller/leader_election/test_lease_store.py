"""The Lease or Secret as it is stored: what other programs read in it, and may write to it."""

import asyncio
from dataclasses import replace
from datetime import UTC, datetime
from types import SimpleNamespace
from typing import Any

import pytest
from tests.fakes.memory_api import merge
from tests.unit.controller.leader_election.cluster import (
    LEASE,
    OWN,
    RECORD,
    Link,
    Server,
    in_virtual_time,
    named,
    settle,
    start,
)

from ferrolb.controller.leader_election import lease_store
from ferrolb.controller.leader_election.election import InFlight, LeaseRecord
from ferrolb.controller.leader_election.lease_store import LeaseStore
from ferrolb.platform.kube import (
    LEASES,
    SECRETS,
    AlreadyExistsError,
    BadAnswerError,
    ConflictError,
    UnreachableError,
)

BOTH = pytest.mark.parametrize("resource", [LEASES, SECRETS], ids=["lease", "secret"])
OURS = LeaseRecord(holder="a", term=3, duration_s=15, in_flight=named("web", waiting=True))


def store_on(client: Any, resource=LEASES):
    return LeaseStore(client, resource, namespace=OWN, name=LEASE)


def stored(api, record, plural="leases"):
    return replace(record, version=api.lease(plural)["metadata"]["resourceVersion"])


@BOTH
@in_virtual_time
async def test_another_controller_reads_what_was_written(resource):
    api = Server()
    assert await store_on(api, resource).read() is None
    written = await store_on(api, resource).write(OURS)
    assert written == await store_on(api, resource).read() == stored(api, OURS, resource.plural)


@BOTH
@in_virtual_time
async def test_a_write_fails_if_the_object_has_changed_since_it_was_read(resource):
    api = Server()
    one, other = store_on(api, resource), store_on(api, resource)
    await one.write(OURS)
    with pytest.raises(AlreadyExistsError):
        await other.write(OURS)
    await other.read()
    await one.write(OURS)
    with pytest.raises(ConflictError):
        await other.write(OURS)


@BOTH
@in_virtual_time
async def test_each_renewal_changes_the_version(resource):
    store = store_on(Server(), resource)
    assert len({(await store.write(OURS)).version for _ in range(4)}) == 4


@in_virtual_time
async def test_the_secret_has_nothing_but_the_record():
    api = Server()
    await store_on(api, SECRETS).write(OURS)
    secret = api.lease("secrets")
    assert secret == {"apiVersion": "v1", "kind": "Secret", "metadata": secret["metadata"]}
    assert api.record("secrets") == {
        "holder": "a",
        "term": 3,
        "duration_s": 15,
        "in_flight": {"all": False, "waiting": True, "services": ["default/web"]},
        "is_challenged": False,
        "is_edited": False,
        "freed": "",
        "version": "",
    }


@in_virtual_time
async def test_the_lease_has_the_usual_spec_with_times_in_utc(monkeypatch):
    seconds = iter(range(3))

    def now(zone):
        assert zone is UTC
        return datetime(2030, 1, 2, 3, 4, next(seconds), 60, tzinfo=UTC)

    monkeypatch.setattr(lease_store, "datetime", SimpleNamespace(now=now))
    api = Server()
    store = store_on(api)
    await store.write(OURS)
    await store.write(OURS)
    assert (api.lease()["apiVersion"], api.lease()["kind"]) == ("coordination.k8s.io/v1", "Lease")
    assert api.lease()["spec"] == {
        "holderIdentity": "a",
        "leaseDurationSeconds": 15,
        "leaseTransitions": 3,
        "acquireTime": "2030-01-02T03:04:00.000060Z",
        "renewTime": "2030-01-02T03:04:01.000060Z",
    }
    await store.write(replace(OURS, holder="b"))
    assert api.lease()["spec"]["acquireTime"] == "2030-01-02T03:04:02.000060Z"


@in_virtual_time
async def test_a_write_keeps_what_others_have_added():
    api = Server()
    store = store_on(api, SECRETS)
    await store.write(OURS)
    added = {"metadata": {"labels": {"a": "1"}, "annotations": {"b": "2"}}, "type": "Opaque"}
    api.edit_lease(added, "secrets")
    await store.read()
    await store.write(OURS)
    assert merge(api.lease("secrets"), added) == api.lease("secrets")


@pytest.mark.parametrize(
    ("spec", "changes"),
    [
        ({"holderIdentity": "other"}, {"holder": "other", "is_edited": True}),
        ({"holderIdentity": None}, {"holder": "", "is_edited": True}),
        ({"leaseTransitions": 9}, {"term": 9}),
        ({"leaseTransitions": None}, {"term": 0}),
        ({"leaseTransitions": "9"}, {"term": 0}),
        ({"leaseDurationSeconds": 60}, {"duration_s": 60}),
        ({"leaseDurationSeconds": 1}, {}),
        ({"renewTime": "1999-01-01T00:00:00.000000Z"}, {}),
    ],
)
@in_virtual_time
async def test_an_edited_spec_counts_but_cannot_shorten_the_lease(spec, changes):
    api = Server()
    await store_on(api).write(OURS)
    api.edit_lease({"spec": spec})
    assert await store_on(api).read() == stored(api, replace(OURS, **changes))


@BOTH
@pytest.mark.parametrize(
    "text",
    [None, "{", '{"term": "x"}', '{"x":' + "[" * 100_000],
    ids=["absent", "no JSON", "wrong type", "too deep"],
)
@in_virtual_time
async def test_an_unreadable_record_counts_as_edited_and_declares_all_services(resource, text):
    api = Server()
    api.put(resource.plural, {"metadata": {"namespace": OWN, "name": LEASE}})
    api.edit_lease({"metadata": {"annotations": {RECORD: text}}}, resource.plural)
    unknown = LeaseRecord(holder="", term=0, duration_s=0, in_flight=InFlight(all=True))
    expected = stored(api, replace(unknown, is_edited=True), resource.plural)
    assert await store_on(api, resource).read() == expected


@in_virtual_time
async def test_an_answer_that_is_no_object_is_an_error_of_the_api():
    async def get(_path):
        return b"<html>"

    with pytest.raises(BadAnswerError, match="the Lease"):
        await store_on(SimpleNamespace(get=get)).read()


@in_virtual_time
async def test_events_about_a_deleted_lease_name_no_uid():
    api = Server()
    store = store_on(api)
    await store.write(OURS)
    api.delete_lease()
    await store.read()
    assert store.subject.uid == ""


@in_virtual_time
async def test_the_watch_reports_the_versions_and_the_deletion_of_this_object_only():
    api, versions = Server(), []
    start(store_on(api).watch(versions.append))
    await settle()
    written = await store_on(api).write(OURS)
    api.put("leases", {"metadata": {"namespace": OWN, "name": "another"}})
    api.put("leases", {"metadata": {"namespace": "elsewhere", "name": LEASE}})
    api.delete_lease()
    await settle()
    assert versions == [written.version, ""]


@in_virtual_time
async def test_the_watch_reports_a_lost_connection():
    link, versions = Link(Server()), []
    link.fails = lambda request: request.verb == "watch" and UnreachableError("no route")
    start(store_on(link).watch(versions.append))
    await asyncio.sleep(1)
    assert set(versions) == {""}


@in_virtual_time
async def test_a_watch_that_the_roles_forbid_is_not_tried_again_soon():
    link = Link(Server(), forbidden=["leases"])
    start(store_on(link).watch(lambda _: None))
    await asyncio.sleep(25)
    assert [request.verb for request in link.requests] == ["list"]
