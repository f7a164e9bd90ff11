"""Puts the results of a partial run into an existing page, and leaves the rest as it is."""

import re
from collections.abc import Iterator, Sequence
from typing import Final

from bench.beside import figures_beside
from bench.figures import GOALS, Case
from bench.markdown import TEMPLATE, goal_rows
from bench.programs import BenchError
from bench.report import Report

_SOURCE: Final = "Measured by `python -m bench "
_TABLE: Final = ("|", "{figures ", "Not measured in this run.")


def update_page(page: str, report: Report) -> str:
    """Replace each table and each goal whose cases have all been measured.

    Raises:
        BenchError: there is no such table, or the page lacks it.
    """
    measured = {one.case for one in report.results}
    tables = {place: cases for place, cases in _template_tables() if cases <= measured}
    if not tables:
        raise BenchError(f"no table to update: measure all cases of one, see {TEMPLATE}")
    blocks = page.rstrip("\n").split("\n\n")
    for place, cases in tables.items():
        index = dict(_tables(blocks)).get(place)
        if index is None:
            raise BenchError(f"the page has no table {place[1]} under {place[0]!r}")
        table = figures_beside([one for one in report.results if one.case in cases])
        first = index - 1 if blocks[index - 1].startswith(_SOURCE) else index
        blocks[first : index + 1] = [_source(report), "\n".join(table)]
    return _with_goals("\n\n".join(blocks) + "\n", report, measured)


def _template_tables() -> Iterator[tuple[tuple[str, int], set[Case]]]:
    blocks = TEMPLATE.read_text(encoding="utf-8").split("\n\n")
    for place, index in _tables(blocks):
        if found := re.match(r"\{figures (.*)\}", blocks[index]):
            yield place, set(map(Case, found[1].split()))


def _tables(blocks: Sequence[str]) -> Iterator[tuple[tuple[str, int], int]]:
    """Yield each table's heading and its number under that heading, with its index in `blocks`."""
    heading, count = "", 0
    for index, block in enumerate(blocks):
        if block.startswith("#"):
            heading, count = block, 0
        elif block.startswith(_TABLE):
            count += 1
            yield (heading, count), index


def _source(report: Report) -> str:
    return (
        f"Measured by `{report.command}` with FerroLB {report.versions['ferrolb']} on "
        f"{report.machine['kernel']}; other programs kept {report.others_cores:.2f} cores busy. "
        f"{report.note}"
    ).rstrip()


def _with_goals(page: str, report: Report, measured: set[Case]) -> str:
    """Replace rows of the table of goals; the first two cells identify a row."""
    partial = {(goal.text, goal.limit) for goal in GOALS if goal.case not in measured}
    whole = [one for one in report.goals if (one.goal.text, one.goal.limit) not in partial]
    rows = {tuple(row.split(" | ")[:2]): row for row in goal_rows(whole)}
    return "\n".join(rows.get(tuple(line.split(" | ")[:2]), line) for line in page.split("\n"))
