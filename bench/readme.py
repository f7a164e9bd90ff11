"""The README's table, which repeats five rows of the benchmarks."""

import re
from collections.abc import Iterator, Sequence
from statistics import median_high
from typing import Final

from bench.planned.results import Sample
from bench.planned.table import lost_requests, versions_of
from bench.saved import Run
from bench.tables import median_cells, table_row
from bench.trial import Product
from bench.versions import Version, only_name

_SECTION: Final = re.compile(r"(?<=<!-- figures -->\n).*?(?=<!-- end of figures -->)", re.DOTALL)
_REBOOTS: Final = {
    "Cluster": "[Rolling reboots](docs/benchmarks.md#planned-work) of all nodes: requests that "
    "fail on layer 2, with the default traffic policy `Cluster`",
    "Local": "The same with the policy `Local`",
}


def with_figures(readme: str, run: Run, planned: Sequence[Sample]) -> str:
    """Return the README with the table between its markers."""
    ours, theirs = _names(run, planned)
    head = ["measured in test clusters on two cores", f"FerroLB {ours}", f"MetalLB {theirs}"]
    lines = [table_row(head), "|---|---|---|", *map(table_row, _rows(run, planned))]
    table = "\n".join(lines)
    return _SECTION.sub(lambda _: f"\n{table}\n\n", readme)


def _names(run: Run, planned: Sequence[Sample]) -> tuple[str, str]:
    shown = [run.circumstances_of(case) for case in ("many", "connections", "large")]
    ours = [each.ferrolb for each in shown] + versions_of(planned, Product.FERROLB)
    theirs = [Version.released(each.metallb) for each in shown]
    theirs += versions_of(planned, Product.METALLB)
    table = "the README's table"
    release, _, _manifest = only_name(theirs, table=table).partition(" (")
    return only_name(ours, table=table), release


def _rows(run: Run, planned: Sequence[Sample]) -> Iterator[list[str]]:
    yield [
        "A node with 200 layer-2 addresses dies: [time until the last has moved]"
        "(docs/benchmarks.md), with FerroLB's default for physical machines",
        *median_cells(run, "many", "ipv4_200_s"),
    ]
    for policy, label in _REBOOTS.items():
        ours, prepared, theirs = (
            _lost_in_reboots(planned, column, policy)
            for column in ("defaults", "manual", "metallb")
        )
        yield [
            label,
            f"{ours}, or {prepared} with [the production settings](docs/production.md)",
            theirs,
        ]
    yield [
        "The *speakers*, which announce the addresses, restart: "
        "[layer-2 connections that break](docs/benchmarks.md), of 50",
        *median_cells(run, "connections", "rollout_broken"),
    ]
    yield [
        f"A cluster has {run.circumstances.sizes.large_nodes:,} Nodes: "
        "[one speaker's memory](docs/benchmarks.md)",
        *median_cells(run, "large", "rss_mb"),
    ]


def _lost_in_reboots(planned: Sequence[Sample], column: str, policy: str) -> str:
    totals = lost_requests(planned, column, "night", protocol="l2", policy=policy, family=4)
    return str(median_high(totals)) if totals else "not measured"
