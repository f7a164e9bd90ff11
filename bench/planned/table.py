"""The samples as text: a table for each IP version, and a report on a single run."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import product

from bench.planned.columns import COLUMNS
from bench.planned.events import EVENTS
from bench.planned.results import Sample
from bench.planned.targets import APPLICATIONS, POLICIES, PROTOCOLS, Target
from bench.tables import table_row
from bench.trial import Product
from bench.versions import Version


def to_parts(samples: Sequence[Sample]) -> dict[str, str]:
    return {
        "IPv4": _table(samples, 4),
        "IPv6": _table(samples, 6),
        "circumstances": "\n".join(_circumstances(samples)),
    }


def to_summary(samples: Sequence[Sample]) -> str:
    """Return the rows of IPv4 that have a loss, and how they were measured."""
    return "\n".join([_table(samples, 4, only_losses=True), "", *_circumstances(samples)])


def versions_of(samples: Sequence[Sample], product: Product) -> list[Version]:
    own = (sample for sample in samples if COLUMNS[sample.column].product is product)
    return [Version(sample.version, sample.source) for sample in own]


def lost_requests(
    samples: Sequence[Sample], column: str, event: str, *, protocol: str, policy: str, family: int
) -> list[int]:
    """Return what the addresses of a cell lost in each run; nothing if the column lacks them."""
    names = [Target(one, protocol, policy, family).name for one in APPLICATIONS]
    runs = _runs(samples, column, event)
    return [sum(run.lost[name] for name in names) for run in runs if names[0] in run.lost]


def to_report(sample: Sample) -> str:
    """Return each address that lost something, and each Warning."""
    lines = [f"{sample.column}, {sample.event}: {sample.took_s} s, {sample.busy_cores} cores busy"]
    lines += [f"  {name:20}{lost:4} lost" for name, lost in sample.lost.items() if lost]
    lines += [f"  Warning {text}" for text in sample.warnings] or ["  no Warning"]
    return "\n".join(lines)


def _table(samples: Sequence[Sample], family: int, *, only_losses: bool = False) -> str:
    columns = _measured(samples) or list(COLUMNS)
    head = ["event", f"IPv{family}", *(COLUMNS[name].label for name in columns)]
    lines = [table_row(head), "|---" * len(head) + "|"]
    for event, policy, protocol in product(reversed(EVENTS), POLICIES, PROTOCOLS):
        lost = partial(lost_requests, event=event, protocol=protocol, policy=policy, family=family)
        theirs = lost(samples, "metallb")
        cells = [
            _cell(lost(samples, name), theirs) if _runs(samples, name, event) else "?"
            for name in columns
        ]
        if only_losses and set(cells) == {"0"}:
            continue
        lines.append(table_row([EVENTS[event].label, f"{PROTOCOLS[protocol]}, `{policy}`", *cells]))
    return "\n".join(lines)


def _measured(samples: Sequence[Sample]) -> list[str]:
    return [column for column in COLUMNS if any(sample.column == column for sample in samples)]


def _runs(samples: Sequence[Sample], column: str, event: str) -> list[Sample]:
    return [sample for sample in samples if (sample.column, sample.event) == (column, event)]


def _cell(totals: Sequence[int], theirs: Sequence[int]) -> str:
    """Return the range of the runs, in bold if they all lost more than MetalLB's."""
    if not totals:
        return "not supported"
    is_worse = bool(theirs) and min(totals) > max(theirs)
    return f"**{_span(totals)}**" if is_worse else _span(totals)


def _circumstances(samples: Sequence[Sample]) -> Iterator[str]:
    head = ["column", "`--column`", "runs of each event", "busy cores", "Warnings"]
    yield table_row(head)
    yield "|---" * len(head) + "|"
    for name in _measured(samples):
        own = [sample for sample in samples if sample.column == name]
        runs = _span(Counter(sample.event for sample in own).values())
        busy = _span(sample.busy_cores for sample in own)
        cores = _span(sample.cores for sample in own)
        warnings = sum(len(sample.warnings) for sample in own)
        cells = [runs, f"{busy} of {cores}", str(warnings)]
        yield table_row([COLUMNS[name].label, f"`{name}`", *cells])


def _span(values: Iterable[float]) -> str:
    least, *greater = sorted(set(values))
    return f"{least} to {greater[-1]}" if greater else str(least)
