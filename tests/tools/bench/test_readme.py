"""The README's table says what was measured, how often, and with which code."""

import re

import msgspec
import pytest
from bench import readme
from bench.pages import Samples

pytestmark = pytest.mark.manual

PUBLISHED = Samples.published()
EMPTY = "<!-- figures -->\n<!-- end of figures -->"


REBOOTS = "reboots: traffic policy `Cluster`, default"


def table(planned=PUBLISHED.planned):
    text = readme.with_figures(EMPTY, PUBLISHED.run, planned)
    return [line.strip("| ").split(" | ") for line in text.splitlines() if line.startswith("| ")]


def reboots(column, *totals):
    """Return a run for each total, in which the Services with the policy Cluster lose it."""
    like = next(one for one in PUBLISHED.planned if (one.column, one.event) == (column, "night"))
    nothing = dict.fromkeys(like.lost, 0)
    return [
        msgspec.structs.replace(like, lost=nothing | {"web-l2-cluster/4": total})
        for total in totals
    ]


def test_each_figure_has_its_unit_or_total_and_its_runs():
    _, *rows = table()
    cells = [cell for row in rows for cell in row[1:3]]
    figure = r"[\d.,]+( to [\d.,]+)? (s|MB|requests|connections|of 50) \((1 run|\d+ runs)\)"
    assert len(cells) == 18
    assert [cell for cell in cells if not re.fullmatch(figure, cell)] == []


@pytest.mark.parametrize(
    ("ours", "cell", "better"),
    [
        ([60], "60 requests (1 run)", "tie"),
        ([57], "57 requests (1 run)", "tie"),
        ([10, 58], "10 to 58 requests (2 runs)", "tie"),
        ([18, 18], "18 requests (2 runs)", "FerroLB"),
        ([99], "99 requests (1 run)", "MetalLB"),
    ],
)
def test_only_a_clear_difference_has_a_winner(ours, cell, better):
    rows = table([*reboots("defaults", *ours), *reboots("metallb", 58, 67, 68)])
    (row,) = (row for row in rows if REBOOTS in row[0])
    assert row[1:] == [cell, "58 to 68 requests (3 runs)", better]


def test_a_row_without_a_run_is_no_tie():
    (row,) = (row for row in table(reboots("metallb", 5)) if REBOOTS in row[0])
    assert row[1:] == ["not measured", "5 requests (1 run)"]


def test_the_head_names_the_measured_commit():
    [commit] = {done.commit for step, done in PUBLISHED.run.done.items() if step.case == "large"}
    assert table()[0][1] == f"FerroLB at commit {commit}"
