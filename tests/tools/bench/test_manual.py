"""`make docs` writes each figure from the committed samples, and `make check` compares."""

import json
import re

import pytest
from bench import pages, saved
from click.testing import CliRunner

pytestmark = pytest.mark.manual

README, BENCHMARKS = "README.md", "docs/benchmarks.md"
CHART = "docs/images/ordinary-trouble.svg"
FILES = (README, BENCHMARKS, CHART)


def run(*words):
    return CliRunner().invoke(pages.main, words, catch_exceptions=False)


def texts(manual):
    return {name: (manual / name).read_text() for name in FILES}


def edit(path, change):
    lines = [json.loads(line) for line in path.read_text().splitlines()]
    for line in lines:
        change(line)
    path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))


def figure(name):
    def change(line):
        for sample in line.get("samples", []):
            if sample[:2] == ["FerroLB", name]:
                sample[2] = 777

    return change


def reboots(line):
    if (line["column"], line["event"]) == ("defaults", "night"):
        line["lost"] |= {"web-l2-local/4": 777, "pair-l2-local/4": 0}


def death(line):
    if (line["row"], line["product"]) == ("death", "FerroLB"):
        line["harm"]["cached"] = [777, False]


@pytest.mark.parametrize(
    ("samples", "change", "showing"),
    [
        ("results.jsonl", figure("rollout_broken"), {README, BENCHMARKS}),
        ("results.jsonl", figure("dual_200_s"), {BENCHMARKS}),
        ("planned/results.jsonl", reboots, {README, BENCHMARKS}),
        ("trouble/results.jsonl", death, {BENCHMARKS, CHART}),
    ],
)
def test_a_changed_sample_fails_the_check_until_each_place_shows_it(
    manual, samples, change, showing
):
    before = texts(manual)
    assert run("--check").exit_code == 0
    edit(manual / "bench" / samples, change)

    check = run("--check")
    assert check.exit_code == 1
    assert {name for name in FILES if name in check.output} == {*showing, BENCHMARKS}
    assert texts(manual) == before

    assert (run().exit_code, run("--check").exit_code) == (0, 0)
    after = texts(manual)
    assert {name for name in FILES if after[name] != before[name]} == {*showing, BENCHMARKS}
    assert all(after[name].count("777") > before[name].count("777") for name in showing)


def hidden(line):
    if line["row"] == "death":
        line["date"] = "1999-01-01"


def test_a_change_that_no_figure_shows_also_fails_the_check(manual):
    edit(manual / "bench/trouble/results.jsonl", hidden)
    assert run("--check").exit_code == 1


def other_row(line):
    if line["row"] == "death":
        line["version"][1] = "other"


def other_column(line):
    if line["column"] == "manual":
        line["source"] = "other"


@pytest.mark.parametrize(
    ("samples", "change", "table"),
    [
        ("trouble/results.jsonl", other_row, "the table of `trouble`"),
        ("planned/results.jsonl", other_column, "the table of `planned`"),
    ],
)
def test_a_table_of_different_code_is_refused(manual, samples, change, table):
    before = texts(manual)
    edit(manual / "bench" / samples, change)
    result = run()
    assert result.exit_code == 1
    assert f"{table} would mix" in result.output
    assert texts(manual) == before


def test_the_page_names_a_commit_for_each_build_and_no_version_or_date(manual):
    written = texts(manual)
    samples = saved.Run.read(saved.PUBLISHED)
    commits = re.findall(r"commit (\w+)", written[BENCHMARKS])
    sources = {samples.circumstances_of(step.case).ferrolb for step in samples.done}
    assert len(set(commits)) == len(sources)
    assert {*commits} <= {done.commit for done in samples.done.values()}
    assert not re.search(r"\d{4}-\d\d-\d\d|\d-dev", "".join(written.values()))


def test_a_minor_row_is_printed_on_request_and_shown_only_if_metallb_wins(manual):
    def fast(line):
        for sample in line.get("samples", []):
            if sample[:2] == ["FerroLB", "dual_200_s"]:
                sample[2] = 0.777

    edit(manual / "bench/results.jsonl", fast)
    run()
    assert "0.777" not in texts(manual)[BENCHMARKS]
    assert "| 0.777 s |" in run("--all").output
