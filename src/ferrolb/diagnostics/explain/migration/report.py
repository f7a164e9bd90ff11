"""Builds the output of `ferrolb migrate check`: obstacles to a switch, and its commands."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import (
    BGP_ADVERTISEMENT_KIND,
    L2_ADVERTISEMENT_KIND,
    PEER_KIND,
    POOL_KIND,
)
from ferrolb.diagnostics.explain.catalogue import Finding, of_answers, of_migration
from ferrolb.diagnostics.explain.checks.check import as_causes, counted, ranked
from ferrolb.diagnostics.explain.migration import (
    attributes,
    cpu,
    deletions,
    losses,
    releases,
    routing,
    services,
    surroundings,
    workloads,
)
from ferrolb.diagnostics.explain.migration.git_changes import (
    changes_for_switch,
    changes_for_way_back,
)
from ferrolb.diagnostics.explain.migration.switching import (
    back_commands,
    last_metallb,
    start_commands,
    switch_commands,
)
from ferrolb.diagnostics.report import Answer, Cause, Severity, name_some
from ferrolb.diagnostics.snapshot import is_ferrolb
from ferrolb.model import quote_short

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.diagnostics.explain.migration.installed import Migration, Workload

_CHECKS: Final = (
    (workloads.version, ()),
    (workloads.flags, ()),
    (workloads.probes, ()),
    (workloads.rollout, ()),
    (workloads.memory, ()),
    (workloads.managers, ()),
    (deletions.at_switch, ()),
    (surroundings.rights, surroundings.ROLE_KINDS),
    (surroundings.webhooks, ()),
    (services.configuration, (POOL_KIND,)),
    (services.fields, ()),
    (routing.frr_mode, ()),
    (routing.peer_fields, ()),
    (routing.node_values, ()),
    (routing.hold_time, ()),
    (routing.families, ()),
    (routing.minimum_ttl, ()),
    (routing.same_routers, ()),
    (routing.definition, ()),
    (attributes.at_switch, ()),
    (surroundings.alerts, ()),
    (services.nodes, ()),
    (services.cordoned, ()),
    (services.open_pools, ()),
    (services.overflows, (POOL_KIND,)),
    (services.announcers, ()),
    (services.addresses, (POOL_KIND,)),
    (services.old_annotations, ()),
    (cpu.shortages, ()),
)
"""The checks before a switch from MetalLB, each with the Kubernetes kinds that it needs.

A check is skipped if one of its kinds could not be read, since it would raise false alarms.
"""

_WORKLOADS: Final = ("Deployment", "DaemonSet")
_REVISIONS: Final = ("ReplicaSet", "ControllerRevision")
_NEEDED: Final = (
    *_WORKLOADS,
    "Service",
    "Node",
    "Namespace",
    POOL_KIND,
    PEER_KIND,
    L2_ADVERTISEMENT_KIND,
    BGP_ADVERTISEMENT_KIND,
)
"""The kinds that must be readable to declare a live cluster ready to switch from MetalLB."""


def check_migration(migration: Migration, *, ignore: Collection[str], is_live: bool) -> Answer:
    """Return the obstacles to replacing MetalLB, and the commands for it if none is an error."""
    unread = migration.snapshot.unread
    refused = [unread[kind] for kind in _NEEDED if is_live and kind in unread]
    if refused:
        return _unknown_answer(
            of_answers.NOT_READABLE.code, f"The answer is not known: {refused[0]}."
        )
    if not migration.workloads and not migration.has_operator:
        return _not_found_answer(migration)
    if migration.workloads and all(
        is_ferrolb(workload.pod.image) for workload in migration.workloads
    ):
        return _with_start_commands(
            migration, _as_answer(of_migration.SWITCHED(namespace=_namespace(migration)))
        )
    all_findings = [
        finding
        for check, kinds in _CHECKS
        if unread.keys().isdisjoint(kinds)
        for finding in check(migration)
    ]
    findings = ranked(all_findings, ignore)
    severity = findings[0].severity if findings else Severity.OK
    ignored = (
        f"; {len(all_findings) - len(findings)} ignored"
        if len(all_findings) > len(findings)
        else ""
    )
    return Answer(
        severity=severity,
        code=findings[0].code if findings else of_answers.WORKS.code,
        verdict=f"{migration.release} in {_namespace(migration)} "
        + ("is not ready for the switch" if severity is Severity.ERROR else "can be switched")
        + f": {counted(findings) or 'no obstacle'}{ignored}.",
        causes=as_causes(findings),
        do=() if severity is Severity.ERROR else (*cpu.steps(migration), *_switch_steps(migration)),
        unknown=_unchecked_items(migration),
        details={
            "images": {workload.ref.name: workload.pod.image for workload in migration.workloads}
        },
    )


def check_way_back(migration: Migration, *, ignore: Collection[str] = ()) -> Answer:
    """Return what a return to MetalLB would break, and the commands for it unless blocked."""
    unread = migration.snapshot.unread
    needs_history = not (migration.olm_owner or migration.gitops)  # both know MetalLB's images
    for kind in (*_WORKLOADS, *(_REVISIONS if needs_history else ())):
        if kind in unread:
            return _unknown_answer(
                of_answers.NOT_READABLE.code, f"The answer is not known: {unread[kind]}."
            )
    if not migration.workloads:
        return _not_found_answer(migration)
    ours = [workload for workload in migration.workloads if is_ferrolb(workload.pod.image)]
    if not ours:
        verdict = f"The images in {_namespace(migration)} are already MetalLB's."
        return _with_start_commands(
            migration, Answer(severity=Severity.OK, code=of_answers.WORKS.code, verdict=verdict)
        )
    with_revisions = [] if migration.olm_owner else ours
    former = [
        (workload, last)
        for workload in with_revisions
        if (last := last_metallb(migration, workload))
    ]
    all_findings = [
        *deletions.on_way_back(migration),
        *losses.losses(migration.decisions),
        *attributes.on_way_back(migration),
    ]
    findings = ranked(all_findings, ignore)
    unknown = sorted({unread[kind] for kind in losses.KINDS if kind in unread})
    has_our_roles = migration.has_our_roles
    if needs_history and (has_our_roles or len(former) < len(ours)):
        why = "FerroLB's roles are installed" if has_our_roles else "no revision has its images"
        answer = _as_answer(of_migration.NO_REVISION(why=why))
        return replace(answer, causes=as_causes(findings), unknown=tuple(unknown))
    severity = findings[0].severity if findings else Severity.OK
    is_blocked = severity is Severity.ERROR
    can = "cannot yet" if is_blocked else "can"
    return Answer(
        severity=severity,
        code=findings[0].code if findings else of_answers.WORKS.code,
        verdict=f"MetalLB {can} be restored in {_namespace(migration)}"
        + (f": {counted(findings)}." if findings else "."),
        causes=(
            *as_causes(findings),
            *(Cause(workload.ref.name, image) for workload, (_, image) in former),
        ),
        unknown=("whether MetalLB accepts what was configured since the switch", *unknown),
        do=() if is_blocked else tuple(_back_steps(migration, former)),
    )


def _switch_steps(migration: Migration) -> list[str]:
    if migration.gitops:
        return changes_for_switch(migration, migration.gitops)
    return switch_commands(migration)


def _back_steps(migration: Migration, former: list[tuple[Workload, tuple[int, str]]]) -> list[str]:
    if migration.gitops:
        images = [image for _, (_, image) in former]
        return changes_for_way_back(migration, migration.gitops, images)
    return back_commands(migration, former)


def _with_start_commands(migration: Migration, answer: Answer) -> Answer:
    """Add the last step to the answer that the images are in place, if the speakers are stopped."""
    return replace(answer, do=tuple(start_commands(migration)))


def _unchecked_items(migration: Migration) -> tuple[str, ...]:
    lines = sorted(set(migration.snapshot.unread.values()))
    if not migration.release:
        lines.append("MetalLB's version, so the obstacles of 0.13 and 0.14 are not checked")
    elif migration.release.has(releases.UNKNOWN_CHANGES):
        lines.append("what MetalLB has changed since 0.16.2")
    if migration.controllers[1:]:
        lb_class = quote_short(migration.snapshot.installation.lb_class)
        lines.append(f"the Services of other load balancer classes than {lb_class}")
    if others := migration.snapshot.installation.others:
        lines.append(f"the installation in {name_some(sorted(others))}; choose it with -n")
    return tuple(lines)


def _namespace(migration: Migration) -> str:
    return migration.snapshot.installation.namespace or "the files"


def _not_found_answer(migration: Migration) -> Answer:
    others = migration.snapshot.installation.others
    hint = f"; try -n {min(others)}" if others else ""
    text = f"There is no Deployment or DaemonSet of MetalLB in {_namespace(migration)}{hint}."
    return _unknown_answer(of_answers.NOT_FOUND.code, text)


def _unknown_answer(code: str, verdict: str) -> Answer:
    return Answer(severity=Severity.UNKNOWN, code=code, verdict=verdict)


def _as_answer(found: Finding) -> Answer:
    return Answer(severity=found.severity, code=found.code, verdict=found.text, do=found.do)
