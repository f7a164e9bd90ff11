"""The README's table, which repeats some rows of the benchmarks."""

import re
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from bench.planned.results import Sample
from bench.planned.table import lost_requests
from bench.saved import Run
from bench.tables import span, table_row, values_of, winner_of

_SECTION: Final = re.compile(r"(?<=<!-- figures -->\n).*?(?=<!-- end of figures -->)", re.DOTALL)
README_CASES: Final = ("death", "clients", "connections", "large")
"""The cases of the table, apart from `planned`."""

_HEAD: Final = (
    "test, with the defaults (less is better)",
    "FerroLB",
    "MetalLB",
    "better",
    "commit",
)


def with_figures(readme: str, run: Run, planned: Sequence[Sample]) -> str:
    """Return the README with the table between its markers."""
    lines = [table_row(_HEAD), "|---" * len(_HEAD) + "|", *map(table_row, _rows(run, planned))]
    table = "\n".join(lines)
    return _SECTION.sub(lambda _: f"\n{table}\n\n", readme)


def _rows(run: Run, planned: Sequence[Sample]) -> Iterator[list[str]]:
    def of_case(label: str, case: str, figure: str, unit: str) -> list[str]:
        return [*_row(label, *values_of(run, case, figure), unit=unit), run.commit_of(case) or ""]

    label = "Time to move 200 layer-2 addresses off a dead physical node"
    yield of_case(label, "death", "defaults_200_s", "s")
    label = "Failed connections after a node's death: traffic policy `Cluster`"
    yield of_case(label, "clients", "owner_cluster_failed", "connections")
    label = "Layer-2 connections that break when the speakers restart"
    yield of_case(label, "connections", "rollout_broken", "of 50")
    label = "Layer-2 connections that break in a node's maintenance"
    yield of_case(label, "connections", "maintenance_broken", "of 50")
    commit = next((one.commit for one in planned if one.column == "defaults"), "")
    for policy in ("Cluster", "Local"):
        lost = partial(
            lost_requests, planned, event="night", protocol="l2", policy=policy, family=4
        )
        label = f"Failed requests in rolling reboots: traffic policy `{policy}`"
        yield [*_row(label, lost("defaults"), lost("metallb"), unit="requests"), commit]
    sizes = run.circumstances.sizes
    label = f"Memory of one speaker in a cluster of {sizes.large_nodes:,} Nodes"
    yield of_case(label, "large", "rss_mb", "MB")


def _row(label: str, ours: Sequence[float], theirs: Sequence[float], *, unit: str) -> list[str]:
    better = (winner_of(ours, theirs) or "tie") if ours and theirs else ""
    return [label, _cell(ours, unit), _cell(theirs, unit), better]


def _cell(values: Sequence[float], unit: str) -> str:
    if not values:
        return "not measured"
    runs = "1 run" if len(values) == 1 else f"{len(values)} runs"
    return f"{span(values)} {unit} ({runs})"
