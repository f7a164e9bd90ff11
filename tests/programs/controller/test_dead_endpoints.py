"""The controller marks the Pods of a node that a speaker reports as silent."""

import asyncio
from datetime import UTC, datetime

import pytest
from tests.programs.cluster import AT_ONCE_S, CONTROLLER, REPORT_S, in_virtual_time, running
from tests.programs.controller.requests import OUTAGE, outage, times_of
from tests.programs.objects import OWN, SECOND, WEB, flags, joined, labelled, pods, service, status

from ferrolb.platform.kube import ConflictError, ForbiddenError, PatchType

SETTLE_S = 1.0
"""How long a report must stand."""
POD = "Pod default/web-n2"
MESSAGE = "marked as not ready by FerroLB, whose speakers do not reach the node n2"


def report(*silent, state="ConfigurationState speaker-n1"):
    condition = {"type": "ferrolb.io/nodesAnswer", "status": "False", "message": "\n".join(silent)}
    return joined(
        labelled(state, "metallb.io/component-type", "speaker"),
        status(state, conditions=[condition]),
    )


def asking(key):
    return labelled(key, "ferrolb.io/drop-dead-endpoints", "true")


DROPPING = joined(flags("controller", drops_dead_endpoints=True), asking(WEB), report(), {POD: {}})


def marks(cluster):
    return cluster.server.writes["pods"]


@in_virtual_time
async def test_a_pod_is_marked_a_second_after_the_report_and_once_for_each_silence(log):
    async with running(CONTROLLER, DROPPING, service("www")) as cluster:
        for earlier in range(2):
            cluster.change(report("n2"))
            await asyncio.sleep(SETTLE_S - AT_ONCE_S)
            assert marks(cluster) == earlier
            await asyncio.sleep(2 * AT_ONCE_S)
            assert marks(cluster) == earlier + 1
            sight = await cluster.after(REPORT_S)
            cluster.change(report())
        assert len(times_of("list endpointslices", cluster)) == 2
        assert f"event Pod web-n2 Warning NodeSilent: {MESSAGE}" in sight.lines
        assert "count c1 ferrolb_dead_endpoints_dropped_total()=2" in sight
    line = {"pod": "default/web-n2", "node": "n2"}
    assert log("warning", "marked a dead node's Pod as not ready") == [line, line]


@in_virtual_time
async def test_a_later_death_is_not_held_up_by_the_wait_for_an_earlier_one():
    async with running(CONTROLLER, DROPPING) as cluster:
        cluster.change(report("n3"))
        await asyncio.sleep(AT_ONCE_S)
        cluster.change(report("n2", "n3"))
        await asyncio.sleep(SETTLE_S + AT_ONCE_S / 2)
        assert marks(cluster) == 1


@in_virtual_time
async def test_the_mark_spares_other_conditions_and_a_successor_of_the_pod(monkeypatch):
    sent = {}

    async def patch(path, body, *, content_type):
        sent[path] = body, content_type

    async with running(CONTROLLER, DROPPING) as cluster:
        monkeypatch.setattr(cluster.server, "patch", patch)
        cluster.change(report("n2"))
        await asyncio.sleep(REPORT_S)
    body, content_type = sent["/api/v1/namespaces/default/pods/web-n2/status"]
    assert content_type is PatchType.STRATEGIC
    assert body["metadata"] == {"uid": "n2"}
    [mark] = body["status"]["conditions"]
    assert datetime.fromisoformat(mark.pop("lastTransitionTime")) <= datetime.now(UTC)
    assert mark == {"type": "Ready", "status": "False", "reason": "NodeSilent", "message": MESSAGE}


@pytest.mark.parametrize(
    ("given", "patch"),
    [
        (report("n2"), labelled("ConfigurationState speaker-n1")),
        (report("n1", state="ConfigurationState speaker-n2"), report("n2")),
        (pods("n2", "n3"), report("n2", "n3")),
        ({}, {"ConfigurationState speaker-n1": None}),
    ],
    ids=["of unknown age", "a partition", "the last Pods", "no report"],
)
@in_virtual_time
async def test_in_doubt_nothing_is_marked(given, patch):
    async with running(CONTROLLER, DROPPING, given) as cluster:
        cluster.change(patch)
        await asyncio.sleep(REPORT_S)
        assert not marks(cluster)


@in_virtual_time
async def test_a_report_that_was_taken_back_behind_a_stalled_watch_marks_nothing():
    stale = report("n2", state="ConfigurationState speaker-n3")
    foreign = report("n2", state="ConfigurationState default/speaker-n1")
    async with running(CONTROLLER, DROPPING, stale, foreign) as cluster:
        cluster.change(report("n2"))
        await asyncio.sleep(AT_ONCE_S)
        cluster["c1"].api.stall("configurationstates")
        cluster.change(report())
        await asyncio.sleep(REPORT_S)
        assert not marks(cluster)


@in_virtual_time
async def test_only_a_failed_mark_is_repeated_after_half_a_second(disturb, log):
    second = joined(service("www"), asking(SECOND), {"Pod default/www-n2": {}})
    async with running(CONTROLLER, DROPPING, second) as cluster:
        cure = disturb(cluster, "patch", "/www-n2/", error=outage())
        cluster.change(report("n2"))
        await asyncio.sleep(SETTLE_S + AT_ONCE_S)
        cure()
        assert "event Pod www-n2 Warning" in await cluster.after(0.5)
        assert marks(cluster) == 2
    assert log("warning", "a dead node's Pods are not marked yet") == [
        {"node": "n2", "error": OUTAGE}
    ]


@pytest.mark.parametrize(
    ("request_of", "error", "message", "fields"),
    [
        (("list_page", "default/endpointslices"), ForbiddenError("no", code=403), "Pods are", {}),
        (("patch", "/pods/"), ConflictError("no", code=409), "Pod is", {"pod": "default/web-n2"}),
    ],
)
@in_virtual_time
async def test_a_refusal_is_logged_and_final(request_of, error, message, fields, disturb, log):
    async with running(CONTROLLER, DROPPING) as cluster:
        disturb(cluster, *request_of, error=error)
        cluster.change(report("n2"))
        assert "event Pod" not in await cluster.after(REPORT_S)
    lines = log("warning", f"a dead node's {message} not marked")
    assert lines == [{"node": "n2", "error": "no", **fields}]


@in_virtual_time
async def test_each_missing_right_is_named_with_its_namespace_also_through_an_outage():
    async with running(CONTROLLER, DROPPING, for_s=0) as cluster:
        cluster["c1"].api.forbidden = {"watch configurationstates", "list endpointslices"}
        await asyncio.sleep(REPORT_S)
        cluster["c1"].api.cut()
        await asyncio.sleep(10)  # until the next review
        own, theirs = cluster["c1"].health.remarks
    for part in (f"namespace {OWN}", '["metallb.io"]', '["configurationstates"]', '["watch"]'):
        assert part in own
    for part in ("namespace default", '["discovery.k8s.io"]', '["endpointslices"]', '["list"]'):
        assert part in theirs
