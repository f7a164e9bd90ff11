"""The samples as text: a table for each IP version, and a report on a single run."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import product
from typing import Final

from bench.planned.columns import COLUMNS
from bench.planned.events import EVENTS
from bench.planned.results import Sample
from bench.planned.targets import APPLICATIONS, POLICIES, PROTOCOLS, Target

_SECTION: Final = re.compile(r"(<!-- planned: (\w+) -->\n).*?(<!-- end of planned -->)", re.DOTALL)


def with_tables(page: str, samples: Sequence[Sample]) -> str:
    """Return the page with the parts that its markers name."""
    parts = to_parts(samples)

    def fill(section: re.Match[str]) -> str:
        opening, name, closing = section.groups()
        return f"{opening}\n{parts[name]}\n\n{closing}"

    return _SECTION.sub(fill, page)


def to_parts(samples: Sequence[Sample]) -> dict[str, str]:
    return {
        "IPv4": _table(samples, 4),
        "IPv6": _table(samples, 6),
        "circumstances": "\n".join(_circumstances(samples)),
    }


def to_report(sample: Sample) -> str:
    """Return each address that lost something, and each Warning."""
    lines = [f"{sample.column}, {sample.event}: {sample.took_s} s, {sample.busy_cores} cores busy"]
    lines += [f"  {name:20}{lost:4} lost" for name, lost in sample.lost.items() if lost]
    lines += [f"  Warning {text}" for text in sample.warnings] or ["  no Warning"]
    return "\n".join(lines)


def _table(samples: Sequence[Sample], family: int) -> str:
    columns = _measured(samples) or list(COLUMNS)
    head = ["event", f"IPv{family}", *(COLUMNS[column].label for column in columns)]
    lines = [_row(head), "|---" * len(head) + "|"]
    for event, policy, protocol in product(reversed(EVENTS), POLICIES, PROTOCOLS):
        names = [Target(one, protocol, policy, family).name for one in APPLICATIONS]
        theirs = _totals(_runs(samples, "metallb", event), names)
        cells = [_cell(_runs(samples, column, event), names, theirs) for column in columns]
        lines.append(_row([EVENTS[event].label, f"{PROTOCOLS[protocol]}, `{policy}`", *cells]))
    return "\n".join(lines)


def _measured(samples: Sequence[Sample]) -> list[str]:
    return [column for column in COLUMNS if any(sample.column == column for sample in samples)]


def _runs(samples: Sequence[Sample], column: str, event: str) -> list[Sample]:
    return [sample for sample in samples if (sample.column, sample.event) == (column, event)]


def _totals(runs: Sequence[Sample], names: Sequence[str]) -> list[int]:
    """Return what these addresses lost in each run; nothing if the column lacks them."""
    return [sum(run.lost[name] for name in names) for run in runs if names[0] in run.lost]


def _cell(runs: Sequence[Sample], names: Sequence[str], theirs: Sequence[int]) -> str:
    """Return the range of the runs, in bold if each lost more than any of MetalLB's."""
    totals = _totals(runs, names)
    if not totals:
        return "not supported" if runs else "?"
    return f"**{_span(totals)}**" if theirs and min(totals) > max(theirs) else _span(totals)


def _circumstances(samples: Sequence[Sample]) -> Iterator[str]:
    head = [
        "column",
        "`--column`",
        "version",
        "date",
        "runs of each event",
        "busy cores",
        "Warnings",
    ]
    yield _row(head)
    yield "|---" * len(head) + "|"
    for name in _measured(samples):
        own = [sample for sample in samples if sample.column == name]
        versions = _each(sample.version for sample in own)
        dates = _each(sample.date for sample in own)
        runs = _span(Counter(sample.event for sample in own).values())
        busy = _span(sample.busy_cores for sample in own)
        cores = _span(sample.cores for sample in own)
        warnings = sum(len(sample.warnings) for sample in own)
        cells = [versions, dates, runs, f"{busy} of {cores}", str(warnings)]
        yield _row([COLUMNS[name].label, f"`{name}`", *cells])


def _span(values: Iterable[float]) -> str:
    least, *greater = sorted(set(values))
    return f"{least} to {greater[-1]}" if greater else str(least)


def _each(texts: Iterable[str]) -> str:
    return " and ".join(sorted(set(texts)))


def _row(cells: Sequence[str]) -> str:
    return f"| {' | '.join(cells)} |"
