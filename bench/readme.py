"""The README's table, which repeats some rows of the benchmarks."""

import re
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from bench.planned.results import Sample
from bench.planned.table import lost_requests, versions_of
from bench.saved import Run
from bench.tables import span, table_row, values_of, winner_of
from bench.trial import Product
from bench.versions import Version, only_name

_SECTION: Final = re.compile(r"(?<=<!-- figures -->\n).*?(?=<!-- end of figures -->)", re.DOTALL)
_CASES: Final = ("connections", "large")
"""The cases whose version the table's head names."""

_SETTINGS: Final = {"defaults": "default settings", "manual": "production settings"}


def with_figures(readme: str, run: Run, planned: Sequence[Sample]) -> str:
    """Return the README with the table between its markers."""
    ours, theirs = _names(run, planned)
    head = ["test (less is better)", f"FerroLB {ours}", f"MetalLB {theirs}", "better"]
    lines = [table_row(head), "|---" * len(head) + "|", *map(table_row, _rows(run, planned))]
    table = "\n".join(lines)
    return _SECTION.sub(lambda _: f"\n{table}\n\n", readme)


def _names(run: Run, planned: Sequence[Sample]) -> tuple[str, str]:
    shown = [run.circumstances_of(case) for case in _CASES]
    ours = [each.ferrolb for each in shown] + versions_of(planned, Product.FERROLB)
    theirs = [Version.released(each.metallb) for each in shown]
    theirs += versions_of(planned, Product.METALLB)
    table = "the README's table"
    release, _, _manifest = only_name(theirs, table=table).partition(" (")
    name = only_name(ours, table=table)
    commits = (f"at commit {done.commit}" for step, done in run.done.items() if step.case in _CASES)
    return next(commits, name), release


def _rows(run: Run, planned: Sequence[Sample]) -> Iterator[list[str]]:
    for name, settings in zip(("defaults", "production"), _SETTINGS.values(), strict=True):
        label = f"Time to move 200 layer-2 addresses off a dead physical node, {settings}"
        yield _row(label + _mark(run, "death"), *values_of(run, "death", f"{name}_200_s"), unit="s")
    label = "Failed connections after a node's death: traffic policy `Cluster`, default settings"
    yield _row(
        label + _mark(run, "clients"),
        *values_of(run, "clients", "owner_cluster_failed"),
        unit="connections",
    )
    yield _row(
        "Layer-2 connections that break when the speakers restart",
        *values_of(run, "connections", "rollout_broken"),
        unit="of 50",
    )
    for policy in ("Cluster", "Local"):
        lost = partial(
            lost_requests, planned, event="night", protocol="l2", policy=policy, family=4
        )
        for column, settings in _SETTINGS.items():
            label = f"Failed requests in rolling reboots: traffic policy `{policy}`, {settings}"
            yield _row(label, lost(column), lost("metallb"), unit="requests")
    yield _row(
        f"Memory of one speaker in a cluster of {run.circumstances.sizes.large_nodes:,} Nodes",
        *values_of(run, "large", "rss_mb"),
        unit="MB",
    )


def _mark(run: Run, case: str) -> str:
    """Name the commit if its code is not that of the table's head."""
    commit = run.commit_of(case)
    is_other = run.circumstances_of(case).ferrolb != run.circumstances_of(_CASES[0]).ferrolb
    return f" (commit {commit})" if commit and is_other else ""


def _row(label: str, ours: Sequence[float], theirs: Sequence[float], *, unit: str) -> list[str]:
    better = (winner_of(ours, theirs) or "tie") if ours and theirs else ""
    return [label, _cell(ours, unit), _cell(theirs, unit), better]


def _cell(values: Sequence[float], unit: str) -> str:
    if not values:
        return "not measured"
    runs = "1 run" if len(values) == 1 else f"{len(values)} runs"
    return f"{span(values)} {unit} ({runs})"
