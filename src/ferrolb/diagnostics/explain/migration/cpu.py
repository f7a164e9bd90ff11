"""Finds programs that would get too little CPU as FerroLB, and says how to give them enough."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import Finding, of_migration
from ferrolb.diagnostics.explain.installers import Source
from ferrolb.diagnostics.explain.migration.switching import set_on
from ferrolb.diagnostics.report import advice
from ferrolb.model import object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.explain.migration.installed import Migration, Workload
    from ferrolb.model import JsonObject

_NEEDED_MILLICORES: Final = 100
"""The least limit of both programs, and the least request of a speaker."""

_NEEDED: Final = f"{_NEEDED_MILLICORES}m"


def shortages(migration: Migration) -> Iterator[Finding]:
    """Yield a finding for each program whose CPU request or limit is too low."""
    for workload in migration.workloads:
        if fields := _too_low(migration, workload):
            entry = of_migration.CPU_LIMIT if "limits" in fields else of_migration.CPU_REQUEST
            fix = _in_source(migration, workload, fields) or _command(workload, fields)
            yield entry(program=workload.pod.component, needed=_NEEDED, fix=fix)


def steps(migration: Migration) -> Iterator[str]:
    """Yield the steps that give each program enough CPU."""
    for workload in migration.workloads:
        if fields := _too_low(migration, workload):
            if not migration.gitops:
                yield _command(workload, fields)
            if in_source := _in_source(migration, workload, fields):
                yield in_source


def _too_low(migration: Migration, workload: Workload) -> list[str]:
    """Return which of `requests` and `limits` must be raised."""
    limit = _millicores(workload, "limits")
    request = _millicores(workload, "requests") or limit  # Kubernetes' default
    has_resources = any(object_at(workload.container, "resources").values())
    if migration.has_chart_in_git and not has_resources:
        return []  # the switch brings the defaults of FerroLB's chart
    fields = []
    if workload.pod.component == "speaker" and request < _NEEDED_MILLICORES:
        fields.append("requests")
    if 0 < limit < _NEEDED_MILLICORES:
        fields.append("limits")
    return fields


def _millicores(workload: Workload, field: str) -> float:
    """Read a quantity such as `50m` or `0.5`; 0 if there is none."""
    text = str(object_at(workload.container, "resources", field).get("cpu"))
    try:
        return float(text[:-1]) if text.endswith("m") else float(text) * 1000
    except ValueError:
        return 0


def _command(workload: Workload, fields: list[str]) -> str:
    if workload.owner:
        resources: JsonObject = {field: {"cpu": _NEEDED} for field in fields}
        config = f"{workload.pod.component}Config"
        return kubectl.patch_spec(workload.owner, {config: {"resources": resources}})
    container = text_at(workload.container, "name")
    flags = (f"--{field}=cpu={_NEEDED}" for field in fields)
    return set_on("resources", workload.ref, f"-c={container}", *flags)


def _in_source(migration: Migration, workload: Workload, fields: list[str]) -> str:
    """Return the change in Helm's values or in Git; "" if nothing would undo a command."""
    installer = migration.installer
    if installer is None:
        return ""
    program = workload.pod.component
    if installer.source is Source.HELM or migration.has_chart_in_git:
        values = " and ".join(f"{program}.resources.{field}.cpu" for field in fields)
        return advice(f"in the values of {installer}, set {values} to {_NEEDED}")
    paths = " and ".join(f"resources.{field}.cpu" for field in fields)
    return advice(f"in the source of {installer}, set {paths} of the {program} to {_NEEDED}")
