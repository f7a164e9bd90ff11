"""What the commands say about nodes that do not serve, or could not be checked."""

import pytest
from tests.support import cluster
from tests.unit.diagnostics.explain.outputs import COMMANDS, text_of
from tests.unit.diagnostics.explain.saved_objects import OURS, facts, pod


def report(node, fault="", *, probed=None, seen="", **fields):
    words = f" *{fault}:eth0:0.100000000:" if fault else ""
    gossip = {
        "port": 7946,
        "forwardingCheck": "move",
        "mark": f"ferrolb/1 #3 +report +serve{words}",
    }
    probes = [
        {"node": name, "pool": "lan", "passes": ok, "seen": seen}
        for name, ok in (probed or {}).items()
    ]
    return facts(node, gossip=gossip, probes=probes, **fields)


@pytest.mark.parametrize("words", COMMANDS)
def test_the_node_the_sign_and_the_cure_are_named(run, words):
    output = run([*OURS, report("n1", "reported:pods"), report("n2")], *words)
    assert output.status == 1
    assert "n1 does not serve: it has lost its routes" in text_of(output)
    assert "restart its CNI plugin" in text_of(output)


@pytest.mark.parametrize(
    ("of_n2", "passes", "line"),
    [
        (report("n2", probed={"n1": True}), True, "serving: n1"),
        (report("n2"), True, "not known: n1 (not probed); serving: n2"),
        (report("n2", probed={"n1": True}), False, "not known: n2 (probes get no answer)"),
        (report("n2", "avoided:probes", probed={"n1": True}), True, "not serving: n2; serving: n1"),
        (facts("n2"), None, "not known: n1 (not probed); not known: n2 (no forwarding check)"),
    ],
)
def test_only_a_probe_that_passes_shows_that_a_failover_would_work(run, of_n2, passes, line):
    of_n1 = report("n1", probed={} if passes is None else {"n2": passes})
    text = text_of(run([*OURS, of_n1, of_n2], "status"))
    assert f"failover nodes that may announce pool lan: {line}" in text


def test_status_says_what_the_probes_have_seen(run):
    of_n1 = report("n1", probed={"n2": False}, seen="some probes get no answer")
    assert "n2 (some probes get no answer)" in text_of(run([*OURS, of_n1, report("n2")], "status"))


@pytest.mark.parametrize("of_n2", ["reported:pods", ""])
def test_what_most_failing_nodes_have_in_common_is_named(run, of_n2):
    text = text_of(run([*OURS, report("n1", "reported:pods"), report("n2", of_n2)], "status"))
    assert ("most nodes fail: n1, n2 fail for the Service" in text) is bool(of_n2)


@pytest.mark.parametrize("is_reached", [True, False])
def test_a_speaker_that_outlives_its_kubelet_is_believed_while_others_reach_it(run, is_reached):
    lost = pod("speaker", "n1")
    lost["status"]["conditions"] = [
        {"type": "Ready", "status": "False"},
        {"type": "ContainersReady", "status": "True"},
    ]
    of_n2 = report("n2", unreached=[] if is_reached else [{"node": "n1", "wasMember": True}])
    output = run([*OURS, lost, report("n1", "avoided:proxy"), of_n2], "status")
    assert ("start k3s again" in text_of(output)) is is_reached


@pytest.mark.parametrize("ready", ["Unknown", "False", "True"])
def test_a_node_that_died_while_its_speaker_was_unready_is_named(run, ready):
    starting = pod("speaker", "n1")
    starting["status"]["conditions"] = [
        {"type": kind, "status": "False"} for kind in ("Ready", "ContainersReady")
    ]
    n1 = cluster.node("n1") | {"status": {"conditions": [{"type": "Ready", "status": ready}]}}
    output = run([*OURS, n1, starting], "status")
    assert ("the node does not respond" in text_of(output)) is (ready == "Unknown")
