"""Fills the template `page.md` with the results and the sizes."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from statistics import median
from typing import Final

from bench.cases import Step
from bench.machine import machine, python
from bench.rows import SECTIONS, Row
from bench.saved import Done
from bench.trial import Product, Sizes

_TEMPLATE: Final = Path(__file__).with_name("page.md")


@dataclass(frozen=True, slots=True)
class _Line:
    """A row with the values of all its runs."""

    row: Row
    ours: list[float]
    theirs: list[float]

    @property
    def ratio(self) -> float | None:
        is_defined = self.ours and self.theirs and median(self.theirs) and not self.row.is_control
        return median(self.ours) / median(self.theirs) if is_defined else None

    @property
    def is_met(self) -> bool | None:
        """None without a goal, or without the figures to judge it."""
        if self.row.max_value is not None and self.ours:
            return median(self.ours) <= self.row.max_value
        if self.row.max_ratio is not None and self.ours and self.theirs:
            return median(self.ours) <= self.row.max_ratio * median(self.theirs)
        return None

    def cells(self) -> list[str]:
        row, goal = self.row, ""
        ratio = "" if self.ratio is None else _number(self.ratio, digits=2)
        if self.ratio and self.ratio > 1 and ratio != "1":
            ratio = f"**{ratio}**"
        if self.is_met is not None:
            limit = (
                f"{row.max_ratio:g}" if row.max_ratio else f"{row.max_value:g} {row.unit}".strip()
            )
            goal = f"{limit}: {'met' if self.is_met else '**missed**'}"
        return [row.label, _cell(self.ours, row.unit), _cell(self.theirs, row.unit), ratio, goal]


def to_table(done: Mapping[Step, Done], sizes: Sizes) -> str:
    """Return the table of all rows that have a value."""
    table = ["| less is better | FerroLB | MetalLB | ratio | goal |", "|---|---|---|---|---|"]
    for case, (title, _) in SECTIONS.items():
        if lines := list(_lines(done, case)):
            table.append(f"| **{title.format_map(asdict(sizes))}** | | | | |")
            table += (f"| {' | '.join(line.cells())} |" for line in lines)
    return "\n".join(table)


def to_page(done: Mapping[Step, Done], missing: Sequence[Step], sizes: Sizes) -> str:
    """Return the whole page; at least one step must be done."""
    missed = [line.row for case in SECTIONS for line in _lines(done, case) if line.is_met is False]
    reasons = "\n".join(
        f"- The row **{row.label}** misses its goal. {row.reason}" for row in missed
    )
    lacking = f"Not measured: {', '.join(map(str, missing))}." if missing else ""
    results = done.values()
    took_s = sum(result.took_s for result in results)
    return _TEMPLATE.read_text(encoding="utf-8").format(
        table="\n\n".join(filter(None, [to_table(done, sizes), reasons, lacking])),
        date=min(result.date for result in results),
        commit=" and ".join(sorted({result.commit for result in results})),
        minutes=took_s / 60,
        others_cores=sum(result.others_cores * result.took_s for result in results) / took_s,
        python=python(),
        **machine(),
        **asdict(sizes),
    )


def _lines(done: Mapping[Step, Done], case: str) -> Iterator[_Line]:
    values: dict[tuple[Product, str], list[float]] = {}
    for step, result in done.items():
        for product, figure, value in result.samples if step.case == case else ():
            values.setdefault((product, figure), []).append(value)
    for row in SECTIONS[case].rows:
        ours, theirs = (values.get((product, row.figure), []) for product in Product)
        if ours or theirs:
            yield _Line(row, ours, theirs)


def _cell(values: Sequence[float], unit: str) -> str:
    if not values:
        return ""
    text = f"{_number(median(values))} {unit}".strip()
    least, most = _number(min(values)), _number(max(values))
    return text if least == most else f"{text} ({least} to {most})"


def _number(value: float, *, digits: int = 3) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{float(f'{value:.{digits}g}'):g}"
