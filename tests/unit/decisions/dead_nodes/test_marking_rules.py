"""Which reports show a death, and which Pods are then marked."""

import pytest
from tests.support.endpoint_slices import slice_of

from ferrolb.decisions.dead_nodes import SilenceReport, Verdicts, pods_to_mark


def names(*nodes):
    return SilenceReport(frozenset(nodes), frozenset(nodes))


@pytest.mark.parametrize(
    ("reports", "is_dead"),
    [
        ([(99, "a", "x")], True),
        ([(99.1, "a", "x")], False),
        ([(39, "a", "x")], False),
        ([(99, "a", "x"), (99.9, "a", "")], False),
        ([(10, "a", "y"), (99, "a", "xy")], True),
        ([(99, "a", "x"), (99, "b", "y")], True),
        ([(99, "a", "x"), (99, "b", "a")], False),
        ([(98, "a", "x"), (98, "x", "a"), (99, "x", "")], False),
        ([(10, "b", "a"), (99, "a", "x")], True),
        ([(10, "b", "y"), (99, "a", "x")], True),
        ([(10, "x", "y"), (99, "a", "x")], False),
        ([(10, "x", "y"), (68, "x", ""), (99, "a", "x")], True),
        ([(10, "b", "a"), (70, "b", ""), (99, "a", "x")], True),
    ],
)
def test_verdict_at_100_s(reports, is_dead):
    verdicts = Verdicts()
    for at, witness, nodes in reports:
        verdicts.on_report(witness, names(*nodes), now=at)
    assert (verdicts.witness_of_death("x", now=100) == "a") == is_dead


def test_an_old_report_does_not_count_even_if_it_is_written_again():
    verdicts = Verdicts()
    verdicts.on_old_report("a", names("x"))
    verdicts.on_report("a", names("x"), now=0)
    assert verdicts.witness_of_death("x", now=2) is None


def test_each_silence_has_one_verdict():
    verdicts = Verdicts()
    verdicts.on_report("a", names("x"), now=0)
    verdicts.close("x")
    verdicts.on_report("b", names("x"), now=2)
    assert verdicts.suspects(now=4) == []
    for witness in "ab":
        verdicts.on_report(witness, names(), now=5)
    verdicts.on_report("a", names("x"), now=6)
    assert verdicts.suspects(now=7) == ["x"]


def test_a_node_that_was_found_dead_is_no_witness():
    verdicts = Verdicts()
    verdicts.on_report("a", names("x"), now=0)
    verdicts.close("x")
    verdicts.on_report("x", names("b"), now=2)
    assert verdicts.witness_of_death("b", now=4) is None


@pytest.mark.parametrize("later", [30, 300])
@pytest.mark.parametrize(("witness", "node"), [("a", "back"), ("back", "a")])
def test_the_last_report_of_a_node_that_stays_off_blocks_nothing(witness, node, later):
    verdicts = Verdicts()
    verdicts.on_report("off", names("back"), now=0)
    verdicts.close("back")
    verdicts.on_report("b", names("off"), now=10)
    verdicts.close("off")
    verdicts.on_report(witness, names(node), now=later)
    assert verdicts.suspects(now=later) == [node]
    assert verdicts.witness_of_death(node, now=later + 1) == witness
    assert witness not in verdicts.named


@pytest.mark.parametrize(
    ("slices", "is_marked"),
    [
        ([slice_of("web", "xa")], True),
        ([slice_of("web", "x"), slice_of("web", "a")], True),
        ([slice_of("web", "x"), slice_of("web", "a") | {"ports": None}], False),
        ([slice_of("other", "xa")], False),
        ([slice_of("web", "x")], False),
        ([slice_of("web", "xy")], False),
        ([slice_of("web", "xa"), slice_of("primary", "x")], False),
        ([slice_of("web", "xa"), slice_of("web", "x", "IPv6")], False),
        ([slice_of("web", "x"), slice_of("web", "a", ready=False, serving=True)], False),
        ([slice_of("web", "x"), slice_of("web", "a", ready=True, serving=False)], False),
        ([slice_of("web", "x", ready=False), slice_of("web", "a")], False),
    ],
)
def test_the_last_ready_endpoint_of_any_service_is_spared(slices, is_marked):
    pods = pods_to_mark(slices, node="x", services={"web"}, silent={"x", "y"})
    assert [pod.name for pod in pods] == ["x"] * is_marked
