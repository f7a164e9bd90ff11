"""What a Service requests and does not get: an address, a pool, a shared address."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.assign import Outcome, address_request_of, meant_annotation
from ferrolb.decisions.config import POOL_KIND, explain_name, intended_prefixes, nearest_name
from ferrolb.decisions.ipam import claim_of
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import Finding, of_services
from ferrolb.diagnostics.explain.configuration import invalid_pool, misplaced
from ferrolb.diagnostics.explain.edits import GIVES_UP_ADDRESS, Edit, first_working, usual_edits
from ferrolb.diagnostics.report import Cause, Severity
from ferrolb.model import (
    OTHER_PODS_ANNOTATION,
    Annotation,
    Reason,
    Service,
    object_at,
    quote_some,
    text_at,
)

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ferrolb.diagnostics.snapshot import Decisions


_TAKEN: Final = {
    Reason.ADDRESS_IN_USE: of_services.ADDRESS_IN_USE,
    Reason.SHARING_REFUSED: of_services.SHARING_REFUSED,
    Reason.PORT_IN_USE: of_services.PORT_IN_USE,
}


def remedy(decisions: Decisions, service: Service) -> tuple[str, ...]:
    """Return an edit of the Service that gets it an address, if there is one."""
    return first_working(decisions, usual_edits(decisions, service))


def ignored_requests(decisions: Decisions, service: Service, outcome: Outcome) -> Iterator[Finding]:
    """Yield findings for a Service's ignored annotations, and a requested pool that is missing."""
    for note in outcome.events:
        if note.reason == "AddressPoolNotFound":
            yield _missing_pool(decisions, service).rated(Severity.WARNING)
        elif note.reason == "AnnotationIgnored":
            edit = Edit(service, (_correct_annotations(decisions, service),)).careful()
            yield of_services.ANNOTATION_IGNORED(
                service=service.key, message=note.message, fix=edit.lines
            )


def bad_request(decisions: Decisions, service: Service, outcome: Outcome) -> Finding:
    """Return a finding on why the IP address that a Service requests cannot be parsed."""
    if source := address_request_of(service, decisions.pools.pools).source:
        why = outcome.verdict.explanation
        ref = kubectl.ref_of(service)
        return of_services.BAD_OWN_REQUEST(service=service.key, why=why, ref=ref, source=source)
    text = service.annotation(Annotation.LOAD_BALANCER_IPS) or service.load_balancer_ip
    fix: tuple[str, ...] = ()
    if meant := intended_prefixes(text.partition("/")[0]):
        ips = ",".join(str(prefix[0]) for prefix in meant)
        edit = Edit(service).annotated(Annotation.LOAD_BALANCER_IPS, ips).without_field()
        is_kept = service.load_balancer_ip in {"", text}
        fix = first_working(decisions, [edit if is_kept else edit.costing(GIVES_UP_ADDRESS)])
    return of_services.BAD_REQUEST(
        service=service.key, why=outcome.verdict.explanation, fix=fix or remedy(decisions, service)
    )


def not_in_pool(decisions: Decisions, service: Service, outcome: Outcome) -> Finding:
    """Return why no pool assigns the requested address."""
    ips = address_request_of(service, decisions.pools.pools).ips
    pools = decisions.pools.pools
    verdict = outcome.verdict
    withheld = pools.why_withheld(ips)
    if withheld and (found := invalid_pool(decisions, withheld.pool)):
        return found
    outside = (str(ip) for ip in ips if decisions.view.index.pool_of([ip]) is None)
    entry = of_services.NOT_IN_POOL if verdict.explanation == verdict.text else of_services.WITHHELD
    return entry(
        service=service.key,
        addresses=" and ".join(outside),
        why=verdict.explanation,
        fix=remedy(decisions, service),
        causes=[
            Cause(name, quote_some([entry.text for entry in pool.entries]), Reason.NOT_IN_POOL)
            for name, pool in pools.pools.items()
        ],
    )


def taken(decisions: Decisions, service: Service, outcome: Outcome) -> Finding:
    """Return why the Service may not share the requested address with its holders."""
    reason = outcome.verdict.reason
    ips = set(address_request_of(service, decisions.pools.pools).ips)
    why, fix = outcome.verdict.cause or outcome.verdict.explanation, remedy(decisions, service)
    holders = [
        holder
        for holder in decisions.snapshot.services.values()
        if holder.key != service.key
        and decisions.view.handles(holder)
        and not ips.isdisjoint(holder.addresses_in_status)
    ]
    if not holders or any(holder.is_being_deleted for holder in holders):
        return _TAKEN[reason](service=service.key, why=why, fix=fix)
    other = max(holders, key=lambda holder: len(set(holder.ports) & set(service.ports)))
    own, others = claim_of(service).terms, claim_of(other).terms
    if common := sorted(set(own.ports) & set(others.ports)):
        entry = of_services.PORT_IN_COMMON
    else:
        entry = of_services.KEYS_DIFFER
        if own.sharing and own.sharing == others.sharing:
            entry = (
                of_services.SELECTORS_DIFFER
                if own.backend and others.backend
                else of_services.POLICIES_DIFFER
            )
        is_own = all(holder.key.namespace == service.key.namespace for holder in holders)
        if is_own:
            fix = _share(service, other, holders) or fix
    return entry.under(_TAKEN[reason])(
        service=service.key,
        ip=next(ip for ip in other.addresses_in_status if ip in ips),
        holder=other.key,
        port=min(common, default=None),
        fix=fix,
        causes=[Cause("", why, reason)],
    )


def share_across_pods(decisions: Decisions, service: Service, *, pool: str) -> tuple[str, ...]:
    """Return the commands that let a Service join those of its namespace and key in a full pool."""
    with_key = decisions.by_sharing_key.get(service.annotation(Annotation.ALLOW_SHARED_IP), ())
    holders = [holder for holder in with_key if holder.allocated_from == pool]
    may_join = all(
        holder.key.namespace == service.key.namespace
        and set(holder.ports).isdisjoint(service.ports)
        for holder in holders
    )
    return _share(service, holders[0], holders) if holders and may_join else ()


def _share(service: Service, other: Service, holders: Sequence[Service]) -> tuple[str, ...]:
    """Return the commands that let a Service join these holders, of which `other` is one."""
    own, others = claim_of(service).terms, claim_of(other).terms
    key = others.sharing or own.sharing or other.key.name
    mine, theirs = (
        Edit(sharer).annotated(Annotation.ALLOW_SHARED_IP, key) for sharer in (service, other)
    )
    edit = Edit(service, (*mine.do, *theirs.do))
    if theirs.do:
        edit = edit.costing(f"makes {other.key} share its address")
    if not all(own.suits_pods_of(claim_of(holder).terms) for holder in holders):
        opting_in = (
            kubectl.set_metadata(
                "annotate", kubectl.ref_of(sharer), {OTHER_PODS_ANNOTATION: "true"}
            )
            for sharer in (service, *holders)
            if not sharer.shares_with_other_pods
        )
        edit = replace(edit, do=(*edit.do, *opting_in))
        edit = edit.costing("limits the address to nodes with Pods of every Local Service")
    return edit.lines


def _missing_pool(decisions: Decisions, service: Service) -> Finding:
    wanted = service.annotation(Annotation.ADDRESS_POOL)
    pools = decisions.pools.pools.pools
    meant = nearest_name(wanted, pools)
    start = Edit(service)
    edit = start.annotated(Annotation.ADDRESS_POOL, meant) if meant else start.to_pool(None)
    return misplaced(decisions.snapshot, POOL_KIND, wanted) or of_services.POOL_NOT_FOUND(
        service=service.key, name=wanted, hint=explain_name(wanted, pools), fix=edit.careful().lines
    )


def _correct_annotations(decisions: Decisions, service: Service) -> str:
    changes: dict[str, str | None] = {}
    for annotation in Annotation:
        if service.annotations.get(annotation.legacy) not in {None, service.annotation(annotation)}:
            changes[annotation.legacy] = None
        if not service.annotation(annotation):
            changes |= {
                key: service.labels[key]
                for key in (annotation.stable, annotation.legacy)
                if key in service.labels
            }
    # only the whole object has the values of unknown annotations
    for obj in decisions.snapshot.objects.get("Service", ()):
        meta = object_at(obj, "metadata")
        if (meta.get("namespace"), meta.get("name")) != service.key:
            continue
        for name in service.unknown_annotations:
            if name[0].isalnum() and (meant := meant_annotation(name)):
                changes |= {
                    name: None,
                    meant: service.annotations.get(meant) or text_at(meta, "annotations", name),
                }
    ref = kubectl.ref_of(service)
    return (
        kubectl.set_metadata("annotate", ref, changes)
        if changes
        else kubectl.edit(ref, "correct the metadata")
    )
