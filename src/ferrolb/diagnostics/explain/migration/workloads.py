"""Finds settings of MetalLB's Deployment and DaemonSet that hinder a switch to FerroLB."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain.catalogue import Finding, of_migration
from ferrolb.diagnostics.explain.installers import Source
from ferrolb.diagnostics.explain.migration import releases
from ferrolb.diagnostics.explain.migration.switching import (
    all_at_once,
    change,
    has_other_key,
    patch,
    set_on,
    to_one_replica,
)
from ferrolb.model import HTTPS_METRICS_PORT, array_at, expects_plain_metrics, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.explain.migration.installed import Migration, Workload

_BASE_MIB: Final = 80
_SERVICES_PER_MIB: Final = 150
"""Services per MiB of a program's memory above `_BASE_MIB`: as benchmarked, with a margin."""

_QUANTITY: Final = re.compile(r"([0-9]+(?:\.[0-9]+)?)(?:([kKMGT])(i?))?")
_REFERENCE: Final = re.compile(r"\$\((\w+)\)")
_MIN_ADVISED_LIMIT_MIB: Final = 512


def version(migration: Migration) -> Iterator[Finding]:
    """Yield a finding if the installed MetalLB is too old or new to be replaced node by node."""
    release = migration.release
    if release.lacks(releases.CUSTOM_RESOURCES):
        yield of_migration.TOO_OLD()
        return
    if release.has(releases.UNKNOWN_CHANGES):
        yield of_migration.TOO_NEW(release=release)
    for workload in migration.speakers:
        if has_other_key(migration, workload, release):
            yield (
                of_migration.OPERATOR_GOSSIP_KEY_DIFFERS
                if workload.owner
                else of_migration.GOSSIP_KEY_DIFFERS
            )(release=release, fix=all_at_once(workload))


def probes(migration: Migration) -> Iterator[Finding]:
    """Yield a finding for each program that is asked by plain HTTP where FerroLB serves HTTPS."""
    for workload in migration.workloads:
        if expects_plain_metrics(workload.container, HTTPS_METRICS_PORT):
            yield of_migration.PLAIN_METRICS(
                program=workload.pod.component, port=HTTPS_METRICS_PORT
            )


def flags(migration: Migration) -> Iterator[Finding]:
    """Yield findings for the commands and flags that FerroLB would reject or ignore."""
    for workload in migration.workloads:
        program = workload.pod.component
        edited = workload.owner or workload.ref
        start, *arguments = _words(workload)
        if start != f"/{program}":
            yield of_migration.OTHER_COMMAND(program=program, command=start, ref=edited)
            continue
        error, ignored = migration.parse(program, arguments, workload.variables)
        if error:
            yield of_migration.FLAG_REJECTED(program=program, why=error, ref=edited)
        if ignored:
            yield of_migration.FLAG_IGNORED(program=program, flags=ignored, ref=edited)


def _words(workload: Workload) -> list[str]:
    """Return a container's command line, with its `$(VARIABLE)` references expanded.

    Flags that refer to a variable of unknown value are left out.
    """
    container = workload.container
    variables = workload.variables
    start, *rest = array_at(container, "command") or [f"/{workload.pod.component}"]
    words: list[str] = []
    for argument in (*rest, *array_at(container, "args")):
        word = _REFERENCE.sub(lambda found: variables.get(found[1], found[0]), str(argument))
        if not _REFERENCE.search(word):
            words.append(word)
        elif words and not word.startswith("-") and "=" not in words[-1]:
            words.pop()
    return [str(start), *words]


def rollout(migration: Migration) -> Iterator[Finding]:
    """Yield findings for rollout hazards: several controller replicas, or `OnDelete` speakers."""
    for workload in migration.controllers:
        if scale := to_one_replica(workload):
            yield of_migration.SEVERAL_CONTROLLERS(fix=scale)
    for workload in migration.speakers:
        if text_at(workload.content, "spec", "updateStrategy", "type") == "OnDelete":
            yield of_migration.NO_ROLLOUT(
                fix=patch(workload.ref, {"spec": {"updateStrategy": {"type": "RollingUpdate"}}})
            )


def memory(migration: Migration) -> Iterator[Finding]:
    """Yield memory limits below what FerroLB needs."""
    needed = _BASE_MIB + len(migration.snapshot.services) // _SERVICES_PER_MIB
    for workload in migration.workloads:
        limit = str(object_at(workload.container, "resources", "limits").get("memory"))
        if 0 < _bytes(limit) < needed * 2**20:
            words = (
                f"-c={text_at(workload.container, 'name')}",
                f"--limits=memory={max(_MIN_ADVISED_LIMIT_MIB, needed)}Mi",
            )
            yield of_migration.MEMORY_LIMIT(
                program=workload.pod.component,
                limit=limit,
                needed=needed,
                fix=change(workload, set_on("resources", workload.ref, *words)),
            )


def _bytes(quantity: str) -> float:
    """Return a Kubernetes memory quantity such as `128Mi` in bytes; 0 for unusual forms."""
    found = _QUANTITY.fullmatch(quantity)
    if found is None:
        return 0
    power = " KMGT".index((found[2] or " ").upper())
    return float(found[1]) * (1024.0 if found[3] else 1000.0) ** power


def managers(migration: Migration) -> Iterator[Finding]:
    """Yield findings for an operator or a GitOps tool that would restore MetalLB's images."""
    if migration.has_operator:
        yield of_migration.MANAGED_BY_OPERATOR()
    if installer := migration.gitops:
        is_release = installer.source is Source.HELM_RELEASE
        entry = of_migration.MANAGED_BY_FLUX_HELM if is_release else of_migration.MANAGED_BY_GITOPS
        yield entry(tool=str(installer))
