"""What the commands say about a node that answers no ICMP echo."""

import json

import pytest
from tests.unit.diagnostics.explain.saved_objects import OURS, facts


def without_echo(*nodes):
    return [*OURS, facts("n2", gossip={"port": 7946, "nodesWithoutEcho": nodes})]


@pytest.mark.parametrize("words", [("preflight",), ("status",), ("explain", "node", "n1")])
def test_it_is_a_warning_with_its_remedy(run, words):
    output = run(without_echo("n1"), *words)
    assert json.loads(run(without_echo("n1"), *words, "-ojson").text)["severity"] == "warning"
    for text in ("ICMP echo from n2 to n1 is dropped", "allow ICMP echo"):
        assert text in output.text


def test_the_watcher_and_a_removed_node_are_not_blamed(run):
    assert "ICMP" not in run(without_echo("n1"), "explain", "node", "n2").text
    assert run(without_echo("gone"), "preflight").first.startswith("No fault found")
