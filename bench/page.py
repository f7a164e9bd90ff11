"""Fills the templates `benchmarks.md` and `measurements.md` with the results and the sizes."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from statistics import median
from typing import Final, NamedTuple

from bench.cases import Step
from bench.machine import kubernetes, machine, python
from bench.rows import HEADLINES, SECTIONS, Row
from bench.saved import Done
from bench.trial import Product, Sizes

_NOISE_RATIO: Final = 1.2
"""Single samples that differ by no more than this factor show no winner."""

_MARGIN_RATIO: Final = 1.05
"""The same for the medians of repeated samples: a steady but tiny difference is no win."""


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
    def winner(self) -> Product | None:
        """None unless the samples show a difference."""
        if self.row.is_control or not (self.ours and self.theirs):
            return None
        if _is_clearly_less(self.ours, self.theirs):
            return Product.FERROLB
        if _is_clearly_less(self.theirs, self.ours):
            return Product.METALLB
        return None

    def comparison(self) -> list[str]:
        """Return the cells for both products, the ratio and the winner."""
        return [
            _cell(self.ours, self.row.unit) or "not measured",
            _cell(self.theirs, self.row.unit),
            "" if self.ratio is None else _number(self.ratio, digits=2),
            self.winner or "",
        ]


class Pages(NamedTuple):
    """The texts of both pages. Each row is on one of them."""

    benchmarks: str
    measurements: str


def to_tables(done: Mapping[Step, Done], sizes: Sizes, cases: Collection[str]) -> str:
    """Return a table of all rows for each of these cases."""
    return "\n\n".join(
        _table(_title(case, sizes), list(_lines(done, case))) for case in SECTIONS if case in cases
    )


def to_pages(done: Mapping[Step, Done], missing: Sequence[Step], sizes: Sizes) -> Pages:
    """Return both pages; at least one step must be done."""
    lacking = f"\n\nNot measured: {', '.join(map(str, missing))}." if missing else ""
    fields = {
        "headlines": _headline_table(done, sizes) + lacking,
        "tables": {case: _detail_table(done, sizes, case) for case in SECTIONS},
        **_circumstances(done.values()),
        **asdict(sizes),
    }
    return Pages(_fill("benchmarks.md", fields), _fill("measurements.md", fields))


def _fill(template: str, fields: Mapping[str, object]) -> str:
    return Path(__file__).with_name(template).read_text(encoding="utf-8").format_map(fields)


def _circumstances(results: Collection[Done]) -> dict[str, object]:
    took_s = sum(result.took_s for result in results)
    return {
        "date": min(result.date for result in results),
        "commit": " and ".join(sorted({result.commit for result in results})),
        "metallb": " and ".join(sorted({result.metallb for result in results})) or "(not measured)",
        "minutes": took_s / 60,
        "others_cores": sum(result.others_cores * result.took_s for result in results) / took_s,
        "python": python(),
        "kubernetes": kubernetes(),
        **machine(),
    }


def _headline_table(done: Mapping[Step, Done], sizes: Sizes) -> str:
    lines = []
    for (case, figure), label in HEADLINES.items():
        [line] = (line for line in _lines(done, case) if line.row.figure == figure)
        link = f"[{label.format_map(asdict(sizes))}](measurements.md#{SECTIONS[case].anchor})"
        lines.append(replace(line, row=replace(line.row, label=link)))
    return _table("less is better", lines) + _loss_reasons(lines)


def _detail_table(done: Mapping[Step, Done], sizes: Sizes, case: str) -> str:
    lines = [line for line in _lines(done, case) if (case, line.row.figure) not in HEADLINES]
    return _table(_title(case, sizes), lines) + _loss_reasons(lines)


def _title(case: str, sizes: Sizes) -> str:
    return SECTIONS[case].title.format_map(asdict(sizes))


def _table(title: str, lines: Sequence[_Line]) -> str:
    """Return the table; without any figure of MetalLB, it has only FerroLB's column."""
    head = [title, "FerroLB"]
    if any(line.theirs for line in lines):
        head += ["MetalLB", "ratio", "winner"]
    rows = ([line.row.label, *line.comparison()][: len(head)] for line in lines)
    return "\n".join([_table_row(head), "|---" * len(head) + "|", *map(_table_row, rows)])


def _loss_reasons(lines: Sequence[_Line]) -> str:
    lost = (line.row for line in lines if line.winner is Product.METALLB)
    reasons = "\n".join(f"- **{row.label}**: {row.reason}" for row in lost if row.reason)
    return f"\n\nWhy MetalLB wins:\n\n{reasons}" if reasons else ""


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
    least_ratio = _MARGIN_RATIO if is_repeated else _NOISE_RATIO
    return median(others) > least_ratio * median(values)


def _table_row(cells: Sequence[str]) -> str:
    return f"| {' | '.join(cells)} |"


def _cell(values: Sequence[float], unit: str) -> str:
    if not values:
        return ""
    text = f"{_number(median(values))} {unit}".strip()
    least, most = _number(min(values)), _number(max(values))
    return text if least == most else f"{text} ({least} to {most})"


def _number(value: float, *, digits: int = 3) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{float(f'{value:.{digits}g}'):g}"
