"""States that pass by themselves do not change a Service's health; lasting faults do."""

import asyncio
import json
from dataclasses import replace
from datetime import datetime, timedelta

import pytest
from tests.unit.diagnostics.explain.saved_objects import (
    NOON,
    OURS,
    pod,
    served,
)

from ferrolb.diagnostics.collect import SnapshotReader, read_everything
from ferrolb.diagnostics.collect.files import FileSource
from ferrolb.diagnostics.explain import Examination, explain_service
from ferrolb.diagnostics.snapshot import Decisions
from ferrolb.model import ServiceKey

pytestmark = pytest.mark.rule("ASK-1")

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


def unready_speaker(node):
    made = pod("speaker", node)
    made["status"]["conditions"] = [{"type": "Ready", "status": "False"}]
    made["status"]["containerStatuses"][0]["state"] = {"running": {"startedAt": NOON}}
    return made


@pytest.mark.parametrize(
    ("after_s", "answer"), [(1, ("ok", "works")), (10, ("failing", "speakerNotRunning"))]
)
def test_an_elected_speaker_has_some_seconds_to_become_ready(explain, after_s, answer):
    objects = [*UNREPORTED, *served("db", "10.0.0.9"), unready_speaker("n1"), unready_speaker("n2")]
    assert explain(objects, after_s=after_s) == answer
