"""The type for a diagnostic check of a cluster, and helpers that sort and count its findings."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.decisions.config import POOL_KIND
from ferrolb.diagnostics.report import Cause, Severity, count_of, name_some
from ferrolb.model.rbac import STATUS_RESOURCES

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Decisions, Snapshot


@dataclass(frozen=True, slots=True)
class Check:
    """A named function that looks for one kind of problem in the cluster, and what it needs."""

    name: str
    run: Callable[[Decisions], Iterable[Finding | None]]
    kinds: tuple[str, ...] = ()
    """The kinds of objects that the check needs; it is skipped if one could not be read."""
    needs_installation: bool = False
    needs_facts: bool = False


def is_ignored(finding: Finding, ignore: Collection[str]) -> bool:
    """Return whether the values of `--ignore` name a finding's code."""
    codes = {code.strip().lower() for text in ignore for code in text.split(",")}
    return finding.code.lower() in codes


def ranked(findings: Iterable[Finding], ignore: Collection[str] = ()) -> list[Finding]:
    """Return the findings that are not ignored, the worst first."""
    order = (Severity.ERROR, Severity.UNKNOWN, Severity.WARNING, Severity.OK)
    kept = (finding for finding in findings if not is_ignored(finding, ignore))
    return sorted(kept, key=lambda finding: order.index(finding.severity))


def counted(findings: Collection[Finding]) -> str:
    """Return a count such as `2 problems and 1 remark`; "" if there is no finding."""
    problems = sum(finding.severity is Severity.ERROR for finding in findings)
    counts = {"problem": problems, "remark": len(findings) - problems}
    return " and ".join(count_of(number, noun) for noun, number in counts.items() if number)


def as_causes(findings: Iterable[Finding]) -> tuple[Cause, ...]:
    """Return an output line with remedy for each finding, labelled by its severity."""
    labels = {Severity.ERROR: "problem", Severity.UNKNOWN: "not known"}
    return tuple(
        Cause(
            labels.get(finding.severity, "remark"),
            finding.text,
            finding.code,
            tuple(finding.do),
            finding.severity,
        )
        for finding in findings
    )


def unread(snapshot: Snapshot) -> str:
    """Return why a kind that is essential to the cluster checks could not be read; else "".

    Nodes and Pods always are. So are pools if MetalLB or FerroLB is installed, and
    ConfigurationStates if FerroLB is.
    """
    kinds = ["Node", "Pod"]
    if snapshot.installation.is_found:
        kinds += (
            [POOL_KIND] if snapshot.installation.is_metallb else [POOL_KIND, "ConfigurationState"]
        )
    return next((snapshot.unread[kind] for kind in kinds if kind in snapshot.unread), "")


def unknown(decisions: Decisions) -> tuple[str, ...]:
    """Return phrases for what could not be checked: unreadable objects, and missing node data."""
    snapshot = decisions.snapshot
    installation = decisions.snapshot.installation
    lines = [*without_status_crds(snapshot), *sorted(set(snapshot.unread.values()))]
    about = "interfaces, gossip and BGP sessions"
    if decisions.only_assigns:
        lines.append("whether another program announces the addresses: no speakers are installed")
    elif installation.is_metallb:
        lines.append(f"{about}, which MetalLB's speakers do not publish")
    elif nodes := sorted(installation.speakers.keys() - decisions.facts.keys()):
        lines.append(f"{about} of {name_some(nodes)}")
    elif not decisions.facts:
        lines.append(f"{about}, which running speakers publish")
    elif any(facts.is_frr_k8s for facts in decisions.facts.values()) and snapshot.own("BGPPeer"):
        lines.append("the BGP sessions of frr-k8s")
    return tuple(lines)


def without_status_crds(snapshot: Snapshot) -> list[str]:
    """Return a phrase with the remedy if FerroLB runs without CRDs in which it would report."""
    missing = [kind for kind in STATUS_RESOURCES.values() if kind in snapshot.undefined]
    if not missing or snapshot.installation.is_metallb or POOL_KIND in snapshot.undefined:
        return []
    return [f"{', '.join(missing)} (no CRD: apply the output of ferrolb migrate additions)"]


def may_use_layer2(decisions: Decisions) -> bool:
    """Return whether layer 2 is configured, or no protocol has been chosen yet."""
    if decisions.only_assigns:
        return False
    return any(decisions.view.advertisements.values()) or not decisions.view.routed_pools
