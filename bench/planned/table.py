"""The samples as text: a table for each IP version, and a report on a single run."""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import product
from typing import Final

from bench.planned.columns import COLUMNS
from bench.planned.counting import Losses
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
    lines = [f"{sample.column}, {sample.event}: {sample.took_s} s, load {sample.load}"]
    for name, (failed, broken, ended) in sample.losses.items():
        if failed or broken or ended:
            lines.append(f"  {name:20}{failed:4} failed{broken:4} broken{ended:4} ended with a Pod")
    lines += [f"  Warning {text}" for text in sample.warnings] or ["  no Warning"]
    return "\n".join(lines)


def _table(samples: Sequence[Sample], family: int) -> str:
    head = ["event", f"IPv{family}", *(column.label for column in COLUMNS.values())]
    lines = [_row(head), "|---" * len(head) + "|"]
    for event, policy, protocol in product(reversed(EVENTS), POLICIES, PROTOCOLS):
        names = [Target(one, protocol, policy, family).name for one in APPLICATIONS]
        cells = [_cell(_runs(samples, column, event), names) for column in COLUMNS]
        lines.append(_row([EVENTS[event].label, f"{PROTOCOLS[protocol]}, `{policy}`", *cells]))
    return "\n".join(lines)


def _runs(samples: Sequence[Sample], column: str, event: str) -> list[Sample]:
    return [sample for sample in samples if (sample.column, sample.event) == (column, event)]


def _cell(runs: Sequence[Sample], names: Sequence[str]) -> str:
    if not runs:
        return "?"
    if names[0] not in runs[0].losses:
        return "not supported"
    totals = [_total([run.losses[name] for name in names]) for run in runs]
    failed = _span(total.failed for total in totals)
    broken = _span(total.broken for total in totals)
    ended = _span(total.ended for total in totals)
    return f"{failed} / {broken} ({ended})"


def _total(losses: Sequence[Losses]) -> Losses:
    return Losses(
        failed=sum(one.failed for one in losses),
        broken=sum(one.broken for one in losses),
        ended=sum(one.ended for one in losses),
    )


def _circumstances(samples: Sequence[Sample]) -> Iterator[str]:
    head = ["column", "`--column`", "version", "date", "runs of each event", "load", "Warnings"]
    yield _row(head)
    yield "|---" * len(head) + "|"
    for name, column in COLUMNS.items():
        own = [sample for sample in samples if sample.column == name]
        if not own:
            continue
        versions = _each(sample.version for sample in own)
        dates = _each(sample.date for sample in own)
        runs = _span(len(_runs(own, name, event)) for event in EVENTS)
        load = _span(round(sample.load) for sample in own)
        cores = _span(sample.cores for sample in own)
        warnings = sum(len(sample.warnings) for sample in own)
        cells = [versions, dates, runs, f"{load} on {cores} cores", str(warnings)]
        yield _row([column.label, f"`{name}`", *cells])


def _span(values: Iterable[int]) -> str:
    least, *greater = sorted(set(values))
    return f"{least} to {greater[-1]}" if greater else str(least)


def _each(texts: Iterable[str]) -> str:
    return " and ".join(sorted(set(texts)))


def _row(cells: Sequence[str]) -> str:
    return f"| {' | '.join(cells)} |"
