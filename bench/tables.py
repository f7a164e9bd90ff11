"""The samples of the ordinary cases as tables, with a verdict on each row."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from statistics import median
from typing import Final

from bench.rows import HEADLINES, SECTIONS, Row
from bench.saved import Run
from bench.trial import Product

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
        return None if self.row.is_control else winner_of(self.ours, self.theirs)

    def comparison(self) -> list[str]:
        """Return the cells for both products, the ratio and the winner."""
        return [
            _cell(self.ours, self.row.unit) or "not measured",
            _cell(self.theirs, self.row.unit),
            "" if self.ratio is None else _number(self.ratio, digits=2),
            self.winner or "",
        ]


def to_tables(run: Run, cases: Collection[str]) -> str:
    """Return a table of all rows for each of these cases."""
    return "\n\n".join(
        _table(_title(run, case), list(_lines(run, case))) for case in SECTIONS if case in cases
    )


def headline_table(run: Run) -> str:
    """Return the first table of the page."""
    lines = []
    for (case, figure), label in HEADLINES.items():
        line = _line(run, case, figure)
        link = f"[{_with_sizes(label, run)}](#{SECTIONS[case].anchor})"
        lines.append(replace(line, row=replace(line.row, label=link)))
    return _table("less is better", lines) + _loss_reasons(lines)


def detail_table(run: Run, case: str) -> str:
    """Return the rows of a case that the page shows, except headlines; nothing if it has none."""
    lines = [
        line
        for line in _lines(run, case)
        if (case, line.row.figure) not in HEADLINES
        and (not line.row.is_minor or line.winner is Product.METALLB)
    ]
    return _table(_title(run, case), lines) + _loss_reasons(lines) if lines else ""


def values_of(run: Run, case: str, figure: str) -> tuple[list[float], list[float]]:
    """Return FerroLB's and MetalLB's value of one row in each run."""
    line = _line(run, case, figure)
    return line.ours, line.theirs


def winner_of(ours: Sequence[float], theirs: Sequence[float]) -> Product | None:
    """Return the product whose values are less, or None unless they show a difference."""
    if not (ours and theirs):
        return None
    if _is_clearly_less(ours, theirs):
        return Product.FERROLB
    if _is_clearly_less(theirs, ours):
        return Product.METALLB
    return None


def span(values: Sequence[float]) -> str:
    """Return the range of the values, or one number if they are alike."""
    least, most = _number(min(values)), _number(max(values))
    return least if least == most else f"{least} to {most}"


def table_row(cells: Sequence[str]) -> str:
    return f"| {' | '.join(cells)} |"


def _title(run: Run, case: str) -> str:
    return _with_sizes(SECTIONS[case].title, run)


def _with_sizes(text: str, run: Run) -> str:
    return text.format_map(asdict(run.circumstances.sizes))


def _table(title: str, lines: Sequence[_Line]) -> str:
    """Return the table; without any figure of MetalLB, it has only FerroLB's column."""
    head = [title, "FerroLB"]
    if any(line.theirs for line in lines):
        head += ["MetalLB", "ratio", "winner"]
    rows = ([line.row.label, *line.comparison()][: len(head)] for line in lines)
    return "\n".join([table_row(head), "|---" * len(head) + "|", *map(table_row, rows)])


def _loss_reasons(lines: Sequence[_Line]) -> str:
    lost = (line.row for line in lines if line.winner is Product.METALLB)
    reasons = "\n".join(f"- **{row.label}**: {row.reason}" for row in lost if row.reason)
    return f"\n\nWhy MetalLB wins:\n\n{reasons}" if reasons else ""


def _line(run: Run, case: str, figure: str) -> _Line:
    [line] = (line for line in _lines(run, case) if line.row.figure == figure)
    return line


def _lines(run: Run, case: str) -> Iterator[_Line]:
    values: dict[tuple[Product, str], list[float]] = {}
    for step, result in run.done.items():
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


def _cell(values: Sequence[float], unit: str) -> str:
    if not values:
        return ""
    text = f"{_number(median(values))} {unit}".strip()
    least, most = _number(min(values)), _number(max(values))
    return text if least == most else f"{text} ({least} to {most})"


def _number(value: float, *, digits: int = 3) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{float(f'{value:.{digits}g}'):g}"
