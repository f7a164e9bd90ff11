"""Builds the output of `ferrolb preflight`: what in a cluster or its network hinders FerroLB."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.diagnostics.explain.catalogue import of_answers, of_cluster
from ferrolb.diagnostics.explain.checks.check import (
    as_causes,
    counted,
    ranked,
    unknown,
    unread,
)
from ferrolb.diagnostics.explain.checks.cluster import unknown_pod_security
from ferrolb.diagnostics.explain.checks.examination import PREFLIGHT, Examination
from ferrolb.diagnostics.explain.unanswered import unanswered_probes
from ferrolb.diagnostics.report import Answer, Severity, count_of

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.diagnostics.explain.net_admin import NetAdminTrial
    from ferrolb.diagnostics.snapshot import Decisions


def cluster_preflight(
    decisions: Decisions, *, ignore: Collection[str] = (), trial: NetAdminTrial | None = None
) -> Answer:
    """Return what in the cluster or its network would hinder FerroLB, each with its remedy."""
    snapshot = decisions.snapshot
    examination = Examination(decisions)
    results = examination.results(PREFLIGHT)
    unseen = unknown(decisions)
    if not decisions.facts and not snapshot.objects.get("ConfigMap"):
        del results["strictARP"]
        unseen += ("the mode of kube-proxy",)
    if trial and (refused := trial.finding()):
        results["NET_ADMIN"] = [refused]
    elif trial and trial.with_it:
        unseen += (f"whether admission allows NET_ADMIN, since a dry run fails: {trial.with_it}",)
    elif trial:
        results["NET_ADMIN"] = []
    all_findings = [finding for findings in results.values() for finding in findings]
    if any(finding.code == of_cluster.POD_SECURITY.code for finding in all_findings):
        results.pop("Pod Security", None)  # whichever check has found it, this one has not passed
    elif "Pod Security" in results and (uncertainty := unknown_pod_security(snapshot)):
        del results["Pod Security"]
        unseen += (uncertainty,)
    all_findings += unanswered_probes(examination)
    shown = ranked(all_findings, ignore)
    findings = [finding for finding in shown if not finding.entry.is_uncertain]
    passed = [name for name, findings in results.items() if not findings]
    tally = f"{count_of(len(passed), 'check')} passed"
    if ignored := len(all_findings) - len(shown):
        tally += f", {count_of(ignored, 'finding')} ignored"
    problems = sum(finding.severity is Severity.ERROR for finding in findings)
    if not problems and (why := unread(snapshot)):
        severity, code, verdict = (
            Severity.UNKNOWN,
            of_answers.NOT_READABLE.code,
            f"The answer is not known: {why}.",
        )
    elif findings:
        found = counted(findings)
        severity, code, verdict = findings[0].severity, findings[0].code, f"{found}; {tally}."
    else:
        severity, code, verdict = Severity.OK, of_answers.WORKS.code, f"No fault found; {tally}."
    return Answer(
        severity=severity,
        code=code,
        verdict=verdict,
        causes=as_causes(
            [*findings, *(finding for finding in shown if finding.entry.is_uncertain)]
        ),
        unknown=unseen,
        details={"installed": snapshot.installation.is_found, "passed": [*passed]},
    )
