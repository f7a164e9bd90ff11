"""How the case `planned` counts losses, keeps them and shows them."""

from datetime import UTC, datetime, timedelta

import pytest
from bench import __main__ as command
from bench.planned.columns import COLUMNS
from bench.planned.counting import Losses, count
from bench.planned.notes import Kind, Note
from bench.planned.results import PUBLISHED, Results, Sample
from bench.planned.table import to_parts, to_report, with_tables
from bench.planned.targets import targets_of
from click.testing import CliRunner

WEB = "web-bgp-local/4"
PAIR = "pair-bgp-local/4"


def at(seconds):
    return datetime(2026, 1, 1, tzinfo=UTC) + timedelta(seconds=seconds)


def sample(column, losses=None, *, event="night", warnings=()):
    nothing = {target.name: Losses(0, 0, 0) for target in targets_of(COLUMNS[column])}
    return Sample(
        column=column,
        event=event,
        version="1.2.3",
        date="2026-01-01",
        took_s=1,
        cores=2,
        load=1,
        warnings=list(warnings),
        losses=nothing | (losses or {}),
    )


def night_cells(samples, family, row="BGP, `Local`"):
    lines = to_parts(samples)[family].splitlines()
    [line] = (line for line in lines if line.startswith(f"| a patch night | {row} |"))
    return [cell.strip() for cell in line.split("|")[3:-1]]


@pytest.mark.parametrize(
    ("stopped_pod", "stop_s", "losses"),
    [
        ("web-a", 9, Losses(failed=0, broken=0, ended=1)),
        ("web-a", 10.2, Losses(failed=0, broken=0, ended=1)),
        ("web-a", 11, Losses(failed=0, broken=1, ended=0)),
        ("web-b", 9, Losses(failed=0, broken=1, ended=0)),
    ],
)
def test_only_the_earlier_stop_of_its_own_pod_excuses_a_connection(stopped_pod, stop_s, losses):
    notes = [
        Note(Kind.BROKEN, WEB, pod="web-a", at=at(10)),
        Note(Kind.STOP, stopped_pod, at=at(stop_s)),
    ]
    assert count(notes, [WEB]) == {WEB: losses}


def test_a_failed_request_counts_for_its_address_whatever_has_stopped():
    notes = [Note(Kind.STOP, "web-a"), Note(Kind.FAILED, WEB), Note(Kind.MOVE, PAIR)]
    assert count(notes, [WEB, PAIR]) == {WEB: (1, 0, 0), PAIR: (0, 0, 0)}


def test_a_cell_is_the_sum_of_its_two_addresses():
    samples = [sample("defaults", {WEB: Losses(1, 2, 3), PAIR: Losses(10, 20, 30)})]
    assert night_cells(samples, "IPv4") == ["?", "11 / 22 (33)", "?", "?"]
    assert night_cells(samples, "IPv4", "BGP, `Cluster`")[1] == "0 / 0 (0)"
    assert night_cells(samples, "IPv6")[1] == "0 / 0 (0)"


def test_one_bad_night_among_three_shows():
    samples = [sample("manual"), sample("manual", {WEB: Losses(0, 4, 0)}), sample("manual")]
    assert night_cells(samples, "IPv4")[2] == "0 / 0 to 4 (0)"


def test_an_address_that_a_product_cannot_announce_does_not_look_flawless():
    assert night_cells([sample("metallb")], "IPv6")[0] == "not supported"


def test_a_run_reports_its_warnings():
    assert "Warning claimed web" in to_report(sample("manual", warnings=["claimed web"]))


def test_new_samples_replace_only_those_of_their_column_and_event(tmp_path):
    others = [sample("manual", event="scale"), sample("metallb")]
    nights = [sample("manual"), sample("manual")]
    results = Results(tmp_path / "planned.jsonl")
    results.put([sample("manual", {WEB: Losses(9, 9, 9)}), *others])
    results.put(nights)
    assert results.read() == [*nights, *others]


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        ("--case=planned --case=bgp", "runs alone"),
        ("--event=night", "runs alone"),
        ("--case=planned --column=metallb", "needs FERROLB_METALLB_DIR"),
    ],
)
def test_an_impossible_choice_is_refused(words, complaint, monkeypatch):
    monkeypatch.setattr("signal.signal", lambda *_: None)
    result = CliRunner().invoke(command.main, words, env={"FERROLB_METALLB_DIR": None})
    assert result.exit_code == 2
    assert complaint in result.output


@pytest.mark.manual
@pytest.mark.parametrize("name", ["benchmarks.md", "measurements.md"])
def test_the_manual_shows_the_published_samples(name):
    page = command.PAGE.with_name(name).read_text()
    assert "| a patch night |" in page
    assert with_tables(page, Results(PUBLISHED).read()) == page
