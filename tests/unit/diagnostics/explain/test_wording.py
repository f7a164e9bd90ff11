"""What answers say after a reboot, and about several lost nodes."""

import json

import pytest
from tests.support.cluster import node
from tests.unit.diagnostics.explain.outputs import text_of
from tests.unit.diagnostics.explain.saved_objects import OURS, facts, pod, served

LINE = {"caller": "fitness.py:141", "level": "warn", "msg": "an interface has failed"}


def restarted(**ended):
    speaker = pod("speaker", "n1")
    speaker["status"]["containerStatuses"][0] |= {
        "restartCount": 1,
        "lastState": {"terminated": ended},
    }
    return speaker


@pytest.mark.parametrize(
    ("reason", "code", "level", "said"),
    [
        ("Unknown", 255, "warn", ""),
        ("Error", 1, "warn", "exit code 1"),
        ("Error", 1, "error", "exit code 1, an interface has failed"),
    ],
)
def test_no_raw_log_line_is_quoted(run, reason, code, level, said):
    speaker = restarted(reason=reason, exitCode=code, message=json.dumps(LINE | {"level": level}))
    text = text_of(run([*OURS, speaker], "explain", "default/web", "-owide"))
    assert "fitness.py" not in text
    assert (f"most recently after: {said}" in text) == bool(said)


def test_two_silent_nodes_are_plural(run):
    web = served("web", "10.0.0.8")
    web[1]["endpoints"] = [{"addresses": ["10.244.0.5"], "nodeName": at} for at in ("n2", "n3")]
    dead = [{"node": at, "wasMember": True, "isNodeSilent": True} for at in ("n2", "n3")]
    third = [node("n3"), pod("speaker", "n3"), facts("n3")]
    output = run([*OURS, *third, *web, facts("n1", unreached=dead)], "status")
    assert "on the silent nodes n2, n3" in text_of(output)
