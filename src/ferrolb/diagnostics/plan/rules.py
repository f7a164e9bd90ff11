"""Services that would break a rule of their pool, or not get what they ask for."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.decisions.config import POOL_KIND
from ferrolb.diagnostics.report import Cause, Severity
from ferrolb.model import Reason

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.decisions.ipam import Breach
    from ferrolb.diagnostics.plan.effects import Comparison
    from ferrolb.model import JsonObject


def new_breaches(comparison: Comparison) -> list[Breach]:
    """Return each rule with the Services that would break it, and do not today."""
    known = {
        (breach.pool, breach.rule): set(breach.services) for breach in comparison.before.breaches
    }
    return [
        replace(breach, services=services)
        for breach in comparison.after.breaches
        if (
            services := tuple(
                sorted(set(breach.services) - known.get((breach.pool, breach.rule), set()))
            )
        )
    ]


def breach_cause(breach: Breach) -> Cause:
    """Return a violated pool rule as a line of the answer."""
    subject = f"{POOL_KIND}/{breach.pool}"
    return Cause(subject, f"{breach.rule}: {breach.text}", "ruleBroken", severity=Severity.WARNING)


def breach_json(breach: Breach) -> JsonObject:
    """Return a violated pool rule as JSON, with all Services that violate it."""
    services = [str(key) for key in breach.services]
    return {"pool": breach.pool, "rule": breach.rule.value, "services": [*services]}


def unmet_requests(comparison: Comparison) -> Iterator[Cause]:
    """Yield what the controller would refuse or ignore of applied and changed Services."""
    before, after = comparison.before.snapshot.services, comparison.after.snapshot.services
    for key, outcome in sorted(comparison.assignments.outcomes.items()):
        if key not in after:
            continue
        name, verdict = str(key), outcome.verdict
        if (missing := verdict.shortfall) and before.get(key) != after[key]:
            yield Cause(name, missing.explanation, "addressesMissing", severity=Severity.WARNING)
        if key not in comparison.assignments.applied:
            continue
        was_waiting = key in before and before[key].is_load_balancer and not before[key].ingress
        if verdict.reason is Reason.BAD_REQUEST and (verdict.is_assigned or was_waiting):
            yield Cause(name, verdict.explanation, "badRequest", severity=Severity.ERROR)
        elif was_waiting and verdict.text and not verdict.is_assigned:
            yield Cause(name, verdict.explanation, "stillWaiting", severity=Severity.WARNING)
        for note in outcome.events:
            if note.reason in ("AnnotationIgnored", "AddressPoolNotFound"):
                yield Cause(name, note.message, "annotationIgnored", severity=Severity.WARNING)
