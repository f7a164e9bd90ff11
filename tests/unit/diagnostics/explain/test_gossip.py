"""What the commands say about a port for one protocol, and a speaker without the API server."""

import pytest
from tests.unit.diagnostics.explain.outputs import COMMANDS, text_of
from tests.unit.diagnostics.explain.saved_objects import OURS, facts

DEAD_N2 = facts("n1", unreached=[{"node": "n2", "wasMember": True}])


def status_for(words):
    """A node's fault is only a remark for a Service whose clients it does not affect."""
    return int("default/web" not in words)


def report(node, lack, *nodes, **fields):
    return facts(node, gossip={"port": 7946, f"nodesWithout{lack.title()}": nodes}, **fields)


@pytest.mark.parametrize("words", COMMANDS)
@pytest.mark.parametrize(("blocked", "working"), [("TCP", "UDP"), ("UDP", "TCP")])
def test_the_blocked_protocol_is_named(run, words, blocked, working):
    output = run([*OURS, report("n2", blocked, "n1")], *words)
    assert output.status == status_for(words)
    assert f"7946 is open for {working} and not for {blocked} between n1 and n2" in text_of(output)


def test_it_is_named_as_the_cause_of_a_split_gossip(run):
    split = report("n2", "TCP", "n1", unreached=[{"node": "n1"}])
    assert "not for TCP" in text_of(run([*OURS, split], "status"))


@pytest.mark.parametrize(
    ("of_n2", "where"), [(["n3"], "between n3 and n1"), (["n1", "n3"], "among n1, n2")]
)
def test_one_firewall_is_told_from_many(run, of_n2, where):
    reports = [report("n1", "UDP", "n3"), report("n2", "UDP", *of_n2)]
    assert where in text_of(run([*OURS, *reports], "status"))


@pytest.mark.parametrize("words", COMMANDS)
def test_a_speaker_without_the_api_server_is_named(run, words):
    output = run([*OURS, report("n2", "API", "n1")], *words)
    assert output.status == status_for(words)
    assert "on n1 cannot reach the API server" in text_of(output)


def test_of_two_that_name_each_other_the_later_is_right(run):
    reports = [report("n1", "API", "n2", written="2099-01-01T00:00:00Z"), report("n2", "API", "n1")]
    assert "speaker on n2 cannot" in text_of(run([*OURS, *reports], "status"))


@pytest.mark.parametrize("lack", ["UDP", "API"])
def test_the_last_report_of_a_dead_node_does_not_count(run, lack):
    assert lack not in run([*OURS, DEAD_N2, report("n2", lack, "n1")], "status").text


@pytest.mark.parametrize("is_mutual", [False, True])
def test_a_service_is_in_doubt_only_if_the_unreached_speaker_runs(run, is_mutual):
    def missing(node, other):
        later = "2026-01-01T12:00:10Z"
        return facts(node, written=later, unreached=[{"node": other, "since": later}])

    objects = [*OURS, missing("n1", "n2"), *[missing("n2", "n1")] * is_mutual]
    assert "does not reach port 7946" in text_of(run(objects, "status"))
    assert ("is in doubt" in text_of(run(objects, "explain", "default/web"))) is is_mutual
