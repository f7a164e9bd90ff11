"""Fills the template `page.md` with the results and the sizes."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from statistics import median
from typing import Final

from bench.baseline import BASELINE
from bench.cases import Step
from bench.machine import kubernetes, machine, python
from bench.rows import HEADLINES, SECTIONS, Row
from bench.saved import Done
from bench.trial import Product, Sizes

_TEMPLATE: Final = Path(__file__).with_name("page.md")

_NOISE_RATIO: Final = 1.2
"""Single samples that differ by no more than this factor show no winner."""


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
    def is_measured(self) -> bool:
        return bool(self.ours or self.theirs)

    @property
    def winner(self) -> Product | None:
        """None unless the samples show a difference."""
        if self.row.is_control or not (self.ours and self.theirs):
            return None
        if _is_clearly_less(self.ours, self.theirs):
            return Product.FERROLB
        if _is_clearly_less(self.theirs, self.ours):
            return Product.METALLB
        return None

    @property
    def is_met(self) -> bool | None:
        """None without a goal, or without the figures to judge it."""
        if self.row.max_value is not None and self.ours:
            judged = max(self.ours) if self.row.judges_worst else median(self.ours)
            return judged <= self.row.max_value
        if self.row.max_ratio is not None and self.ours and self.theirs:
            return median(self.ours) <= self.row.max_ratio * median(self.theirs)
        return None

    def comparison(self) -> list[str]:
        """Return the cells for both products, the ratio and the winner."""
        return [
            _cell(self.ours, self.row.unit) or "not measured",
            _cell(self.theirs, self.row.unit),
            "" if self.ratio is None else _number(self.ratio, digits=2),
            self.winner or "",
        ]

    def goal(self) -> str:
        if self.is_met is None:
            return ""
        row = self.row
        limit = f"{row.max_ratio:g}" if row.max_ratio else f"{row.max_value:g} {row.unit}".strip()
        return f"{limit}: {'met' if self.is_met else '**missed**'}"


def to_table(done: Mapping[Step, Done], sizes: Sizes, cases: Collection[str]) -> str:
    """Return the table of all rows of these cases."""
    table = [
        "| less is better | FerroLB | MetalLB | ratio | winner | goal |",
        "|---|---|---|---|---|---|",
    ]
    for case, (title, _) in SECTIONS.items():
        if case in cases:
            table.append(f"| **{title.format_map(asdict(sizes))}** | | | | | |")
            table += (
                _table_row(line.row.label, *line.comparison(), line.goal())
                for line in _lines(done, case)
            )
    return "\n".join(table)


def _headlines(done: Mapping[Step, Done], sizes: Sizes) -> str:
    table = ["| less is better | FerroLB | MetalLB | ratio | winner |", "|---|---|---|---|---|"]
    for (case, figure), label in HEADLINES.items():
        [line] = (line for line in _lines(done, case) if line.row.figure == figure)
        if line.is_measured:
            table.append(_table_row(label.format_map(asdict(sizes)), *line.comparison()))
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
        headlines=_headlines(done, sizes),
        baseline=BASELINE,
        table="\n\n".join(filter(None, [to_table(done, sizes, SECTIONS), reasons, lacking])),
        date=min(result.date for result in results),
        commit=" and ".join(sorted({result.commit for result in results})),
        minutes=took_s / 60,
        others_cores=sum(result.others_cores * result.took_s for result in results) / took_s,
        python=python(),
        kubernetes=kubernetes(),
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
        yield _Line(row, ours, theirs)


def _is_clearly_less(values: Sequence[float], others: Sequence[float]) -> bool:
    if max(values) >= min(others):
        return False
    is_repeated = len(values) > 1 and len(others) > 1
    return is_repeated or median(others) > _NOISE_RATIO * median(values)


def _table_row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |"


def _cell(values: Sequence[float], unit: str) -> str:
    if not values:
        return ""
    text = f"{_number(median(values))} {unit}".strip()
    least, most = _number(min(values)), _number(max(values))
    return text if least == most else f"{text} ({least} to {most})"


def _number(value: float, *, digits: int = 3) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{float(f'{value:.{digits}g}'):g}"
