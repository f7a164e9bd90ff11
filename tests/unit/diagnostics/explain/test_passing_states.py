"""States that pass by themselves do not change a Service's health; lasting faults do."""

import asyncio
import json
from dataclasses import replace
from datetime import datetime, timedelta

import pytest
from tests.support.cluster import advertisement, node
from tests.support.routing import bgp_ad, peer_object
from tests.unit.diagnostics.explain.saved_objects import (
    DOWN,
    ETH1,
    NOON,
    OURS,
    facts,
    obj,
    pod,
    served,
)

from ferrolb.diagnostics.collect import SnapshotReader, read_everything
from ferrolb.diagnostics.collect.files import FileSource
from ferrolb.diagnostics.explain import Examination, explain_service
from ferrolb.diagnostics.snapshot import Decisions
from ferrolb.model import ServiceKey

pytestmark = pytest.mark.rule("ASK-1")

MINUTE_LATER = "2026-01-01T12:01:00Z"
UNREPORTED = [one for one in OURS if one["kind"] != "ServiceL2Status"]


@pytest.fixture
def explain(tmp_path):
    def explain(objects, *, after_s=0):
        (tmp_path / "all.json").write_text(json.dumps({"kind": "List", "items": objects}))
        snapshot = asyncio.run(read_everything(SnapshotReader(FileSource(tmp_path)))).snapshot
        now = datetime.fromisoformat(NOON) + timedelta(seconds=after_s)
        examination = Examination(Decisions(replace(snapshot, now=now)))
        answer = explain_service(examination, ServiceKey("default", "web"))
        return answer.details["health"], answer.code

    return explain


def unready_speaker(name):
    made = pod("speaker", name)
    made["status"]["conditions"] = [{"type": "Ready", "status": "False"}]
    made["status"]["containerStatuses"][0]["state"] = {"running": {"startedAt": NOON}}
    return made


@pytest.mark.parametrize(
    ("after_s", "answer"), [(1, ("ok", "works")), (10, ("failing", "speakerNotRunning"))]
)
def test_an_elected_speaker_has_some_seconds_to_become_ready(explain, after_s, answer):
    objects = [*UNREPORTED, *served("db", "10.0.0.9"), unready_speaker("n1"), unready_speaker("n2")]
    assert explain(objects, after_s=after_s) == answer


@pytest.mark.parametrize(("after_s", "health"), [(61, "ok"), (70, "failing")])
def test_an_elected_node_has_some_seconds_to_announce_after_its_report(explain, after_s, health):
    reports = [facts(name, written=MINUTE_LATER) for name in ("n1", "n2")]
    objects = [*UNREPORTED, *served("db", "10.0.0.9"), *reports]
    assert explain(objects, after_s=after_s)[0] == health


def routed(*sessions, reported_at=""):
    labels = {"metallb.io/service-name": "web", "metallb.io/service-namespace": "default"}
    status = {"node": "n1", "serviceName": "web", "serviceNamespace": "default"}
    status["peers"] = [session["peer"] for session in sessions]
    labels["metallb.io/node"] = "n1"
    reported = obj("metallb.io/v1beta1/ServiceBGPStatus", "web", labels=labels, status=status)
    reported["metadata"]["creationTimestamp"] = reported_at or NOON
    return [
        *UNREPORTED,
        advertisement(ipAddressPools=["other"]),
        bgp_ad(),
        peer_object(),
        reported,
        *(facts(name, sessions=sessions, interfaces=[ETH1]) for name in ("n1", "n2")),
    ]


FLAPPING = DOWN | {"flapping": "the connection is lost"}


@pytest.mark.parametrize(
    ("state", "health"),
    [
        ({"isUp": True}, "ok"),
        ({"isUp": True, "losesEcho": True}, "inDoubt"),
        ({"failure": "other"}, "failing"),
    ],
    ids=["up again", "will end again", "down"],
)
def test_lost_sessions_are_a_remark_once_the_session_is_back(explain, state, health):
    assert explain(routed(FLAPPING | state)) == (health, "sessionFlaps")


def test_that_remark_hides_no_doubt_about_another_session(explain):
    back = FLAPPING | {"isUp": True}
    objects = routed(back | {"losesEcho": True}, back | {"peer": "second"})
    assert explain(objects) == ("inDoubt", "sessionFlaps")


@pytest.mark.parametrize(("reported_at", "is_failing"), [(MINUTE_LATER, False), (NOON, True)])
def test_an_unready_speaker_that_has_just_written_a_status_runs(explain, reported_at, is_failing):
    objects = routed(DOWN | {"isUp": True}, reported_at=reported_at)
    health, _ = explain([*objects, unready_speaker("n1"), unready_speaker("n2")], after_s=61)
    assert (health == "failing") is is_failing


@pytest.mark.parametrize(
    ("cordoned_at", "replaced_at", "health"),
    [("2026-01-01T12:00:03Z", NOON, "ok"), (NOON, "2026-01-01T12:00:03Z", "failing")],
    ids=["cordoned later", "cordoned before"],
)
def test_routers_keep_the_routes_of_a_speaker_that_ended_before_a_cordon(
    explain, cordoned_at, replaced_at, health
):
    objects = [one for one in routed() if one["kind"] != "ServiceBGPStatus"]
    for name in ("n1", "n2"):
        cordoned = node(name) | {"spec": {"unschedulable": True}}
        cordoned["metadata"]["managedFields"] = [{"time": cordoned_at}]
        replaced = pod("speaker", name, waiting="ContainerCreating")
        replaced["metadata"]["creationTimestamp"] = replaced_at
        objects += [cordoned, replaced]
    assert explain([*objects, peer_object(enableGracefulRestart=True)], after_s=5)[0] == health
