"""Decides whether the admission webhook allows a change to a configuration object.

The request is first checked by itself, and then against the objects that exist in the cluster.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.admission.harm import harm_warnings
from ferrolb.decisions.admission.reviews import AdmissionResult, Refusal
from ferrolb.decisions.config import (
    ConfigurationObjects,
    label_map,
    own_annotations,
    stray_annotations,
)
from ferrolb.decisions.ipam import Allocator
from ferrolb.model import BadAddress, ServiceKey, object_at, parse_address, quote_some

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.decisions.admission.reviews import AdmissionRequest
    from ferrolb.decisions.admission.rules import Existing, Rule
    from ferrolb.model import Json

_ALLOWED: Final = AdmissionResult()


def objects_needed(rule: Rule, review: AdmissionRequest, *, namespace: str) -> tuple[str, ...]:
    """Return the kinds of objects to read from `namespace` to validate this admission request."""
    if _decide_alone(rule, review, namespace) is not None:
        return ()
    return rule.users if review.operation == "DELETE" else rule.others


def decide(
    rule: Rule,
    review: AdmissionRequest,
    existing: Existing,
    *,
    namespace: str,
    assigned: Mapping[ServiceKey, Sequence[str]] | None = None,
) -> AdmissionResult:
    """Allow or deny an admission request; `existing` has the kinds that `objects_needed` names.

    `assigned` has the addresses of the Services that have more than one; it only adds warnings.
    """
    early = _decide_alone(rule, review, namespace)
    if early is not None:
        return early
    if review.operation == "DELETE" and rule.check_deletion is not None:
        return rule.check_deletion(review.old, existing)
    others = {
        kind: [raw for raw in objects if kind != rule.kind or not _is_named(raw, review.name)]
        for kind, objects in existing.items()
    }
    is_checked = review.operation == "CREATE" or _may_invalidate(review)
    decision = rule.check(_without_creation_time(review.new), others) if is_checked else _ALLOWED
    if rule.may_harm and decision.is_allowed:
        after = {**others, rule.kind: [*others.get(rule.kind, ()), review.new]}
        decision = replace(decision, warnings=(*decision.warnings, *harm_warnings(existing, after)))
    if review.is_dry_run and not decision.is_allowed:
        decision = _conflicts_as_warnings(decision, alone=rule.check(review.new, {}))
    strays = [
        issue.message
        for issue in stray_annotations(rule.kind, own_annotations(review.new))
        if not any(issue.message in warning for warning in decision.warnings)
    ]
    splits = _split_warnings(rule.kind, review.new, assigned or {}) if decision.is_allowed else []
    return replace(decision, warnings=(*decision.warnings, *strays, *splits))


def _conflicts_as_warnings(decision: AdmissionResult, *, alone: AdmissionResult) -> AdmissionResult:
    """Turn a dry run's conflicts into warnings, if the object is valid by itself.

    A dry run stores nothing, so it misses changes to other objects that are applied together with
    this one. If a pool is being split in two, the new pool still overlaps the stored old one.
    """
    if not alone.is_allowed:
        return decision
    conflicts = (
        f"will be rejected unless the other object changes first: {refusal.message}"
        for refusal in decision.refusals
    )
    return replace(alone, warnings=(*conflicts, *alone.warnings))


def _decide_alone(rule: Rule, review: AdmissionRequest, namespace: str) -> AdmissionResult | None:
    """Allow or deny an admission request if that needs no other objects; else return None."""
    if review.operation == "CREATE" and review.namespace != namespace:
        text = f"resource must be created in {namespace} namespace"
        return AdmissionResult(refusals=(Refusal("metadata.namespace", text),))
    is_validated = {
        "CREATE": True,
        "UPDATE": _may_invalidate(review)
        or (rule.may_harm and label_map(review.new) != label_map(review.old)),
        "DELETE": rule.check_deletion is not None,
    }
    # objects of other namespaces are never read, so they may be tidied up
    if review.namespace != namespace or not is_validated.get(review.operation, False):
        return _ALLOWED
    return None


def _may_invalidate(review: AdmissionRequest) -> bool:
    """Return whether an update changes the spec, or adds or changes one of our annotations.

    It is False for an object that is being deleted. Other updates need no validation, so labels and
    finalizers can be changed even on an object that is already invalid.
    """
    new, old = object_at(review.new), object_at(review.old)
    is_going = bool(object_at(new, "metadata").get("deletionTimestamp"))
    is_annotated = not own_annotations(new).items() <= own_annotations(old).items()
    return not is_going and (is_annotated or new.get("spec") != old.get("spec"))


def _without_creation_time(raw: Json) -> Json:
    """Return the object without its creationTimestamp, so that it loses every conflict."""
    if not isinstance(raw, dict):
        return raw
    metadata = dict(object_at(raw, "metadata"))
    metadata.pop("creationTimestamp", None)
    return {**raw, "metadata": metadata}


def _is_named(raw: Json, name: str) -> bool:
    return object_at(raw, "metadata").get("name") == name


def _split_warnings(
    kind: str, new: Json, assigned: Mapping[ServiceKey, Sequence[str]]
) -> list[str]:
    """Return a warning if the object is a pool that has only some of a Service's addresses."""
    objects = ConfigurationObjects.by_kind(lambda wanted: [new] if wanted == kind else ())
    if not (assigned and (objects.pools or objects.legacy_pools)):
        return []
    allocator = Allocator()
    allocator.set_pools(objects.load_pools().pools)
    divided = []
    for key, texts in assigned.items():
        ips = (ip for ip in map(parse_address, texts) if not isinstance(ip, BadAddress))
        if len({allocator.is_uncovered([ip]) for ip in ips}) > 1:
            divided.append(key)
    if not divided:
        return []
    return [
        f"spec.addresses: this pool has only some addresses of {quote_some(sorted(divided))}. A "
        "Service keeps those of one pool and loses the others; `ferrolb plan` shows which"
    ]
