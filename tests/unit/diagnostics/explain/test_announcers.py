"""What the commands say about an address that two speakers keep announcing."""

from tests.support.cluster import pool
from tests.unit.diagnostics.explain.reports import on_both, warning
from tests.unit.diagnostics.explain.saved_objects import OURS, facts, served

TWO_SERVICES = [*OURS, pool("lan", "10.0.0.8/29"), *served("db", "10.0.0.9")]


def test_the_address_and_its_nodes_are_named(run):
    objects = [*TWO_SERVICES, *on_both(contested=["10.0.0.8"])]
    status = run(objects, "status")
    assert status.status == 1
    for output in (status, run(objects, "explain", "default/web")):
        assert "n1, n2 keep announcing 10.0.0.8" in output.first
    assert "keep announcing" not in run(objects, "explain", "default/db").text


def test_a_dead_speakers_report_and_an_old_event_do_not_count(run):
    event = warning("Service", "web", "default", "severalAnnouncers")
    objects = [*TWO_SERVICES, facts("n2", contested=["10.0.0.8"]), event]
    assert run(objects, "status").first.startswith("No fault found")
    assert "severalAnnouncers" not in run(objects, "explain", "default/web", "-ojson").text
