"""What a Service requests and does not get: an address, a pool, a shared address."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.assign import Outcome, address_request_of, meant_annotation
from ferrolb.decisions.config import POOL_KIND, explain_name, intended_prefixes, nearest_name
from ferrolb.diagnostics.explain import kubectl, texts
from ferrolb.diagnostics.explain.catalogue import Finding, of_services
from ferrolb.diagnostics.explain.configuration import invalid_pool, misplaced
from ferrolb.diagnostics.explain.edits import (
    Edit,
    first_working,
    offer,
    usual_edits,
)
from ferrolb.diagnostics.explain.events import event_messages
from ferrolb.diagnostics.report import Cause, Severity, command
from ferrolb.model import (
    Annotation,
    Reason,
    Service,
    object_at,
    quote_some,
    text_at,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.explain.remedy import LazyRemedy
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import PoolName


_IGNORED: Final = "AnnotationIgnored"


def remedy(decisions: Decisions, service: Service) -> LazyRemedy:
    """Return an edit of the Service that gets it an address, if there is one."""
    return first_working(decisions, usual_edits(decisions, service))


def ignored_requests(decisions: Decisions, service: Service, outcome: Outcome) -> Iterator[Finding]:
    """Yield findings for a Service's ignored annotations, and a requested pool that is missing."""
    for note in outcome.events:
        if note.reason == "AddressPoolNotFound" and not has_lost_pool(service, outcome):
            yield _missing_pool(decisions, service).rated(Severity.WARNING)
        elif note.reason == _IGNORED and not texts.marked_pool_in(note.message):
            edit = _corrected_annotations(decisions, service).careful()
            yield _ignored(decisions, edit, note.message)
    if found := _pool_in_mark(decisions, service, outcome):
        yield found


def has_lost_pool(service: Service, outcome: Outcome) -> bool:
    """Return whether a Service is pending, and the pool that it names and has used is gone."""
    is_missing = any(note.reason == "AddressPoolNotFound" for note in outcome.events)
    is_own = outcome.pool == service.annotation(Annotation.ADDRESS_POOL)
    return is_missing and is_own and not outcome.addresses


def lost_pool(decisions: Decisions, service: Service) -> Finding:
    """Return the finding that the pool which a Service names and has used is gone."""
    name = service.annotation(Annotation.ADDRESS_POOL)
    return misplaced(decisions.snapshot, POOL_KIND, name) or of_services.POOL_DELETED(
        service=service.key,
        ref=kubectl.ref_of(service),
        name=name,
        annotation=service.annotation_name(Annotation.ADDRESS_POOL),
    )


def lost_own_pool(decisions: Decisions, service: Service, name: PoolName) -> Finding:
    """Return the finding that a Service waits for its own pool, with an edit that releases it."""
    pools = decisions.pools.pools
    if name in pools.invalid and (invalid := invalid_pool(decisions, name)):
        return invalid
    others = sorted(pools.pools.values(), key=lambda pool: not pool.auto_assign)
    entry = of_services.OWN_POOL_CLOSED if pools.exists(name) else of_services.OWN_POOL_LOST
    fix = first_working(decisions, (Edit(service).to_pool(pool.name) for pool in others))
    return entry(service=service.key, name=name, fix=fix)


def bad_request(decisions: Decisions, service: Service, outcome: Outcome) -> Finding:
    """Return a finding on why the IP address that a Service requests cannot be parsed."""
    if source := address_request_of(service, decisions.pools.pools).source:
        why = outcome.verdict.explanation
        ref = kubectl.ref_of(service)
        return of_services.BAD_OWN_REQUEST(service=service.key, why=why, ref=ref, source=source)
    text = service.annotation(Annotation.LOAD_BALANCER_IPS) or service.load_balancer_ip
    respelt = []
    if meant := intended_prefixes(text.partition("/")[0]):
        ips = ",".join(str(prefix[0]) for prefix in meant)
        edit = Edit(service, is_respelling=True).without_field()
        edit = edit.annotated(Annotation.LOAD_BALANCER_IPS, ips)
        is_kept = service.load_balancer_ip in {"", text}
        respelt.append(edit if is_kept else edit.giving_up_address())
    return of_services.BAD_REQUEST(
        service=service.key,
        why=outcome.verdict.explanation,
        fix=lambda: first_working(decisions, respelt)() or remedy(decisions, service)(),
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
    namespace = decisions.snapshot.installation.namespace
    entry = of_services.NOT_IN_POOL if verdict.explanation == verdict.text else of_services.WITHHELD
    return entry(
        service=service.key,
        addresses=" and ".join(outside),
        why=verdict.explanation,
        edit=command("kubectl", "edit", "-n", namespace, "ipaddresspools"),
        fix=remedy(decisions, service),
        causes=[
            Cause(name, quote_some([entry.text for entry in pool.entries]), Reason.NOT_IN_POOL)
            for name, pool in pools.pools.items()
        ],
    )


def _missing_pool(decisions: Decisions, service: Service) -> Finding:
    wanted = service.annotation(Annotation.ADDRESS_POOL)
    pools = decisions.pools.pools.pools
    meant = nearest_name(wanted, pools)
    start = Edit(service)
    edit = start.annotated(Annotation.ADDRESS_POOL, meant) if meant else start.to_pool(None)
    return misplaced(decisions.snapshot, POOL_KIND, wanted) or of_services.POOL_NOT_FOUND(
        service=service.key,
        name=wanted,
        hint=explain_name(wanted, pools),
        fix=offer(decisions, edit.careful()),
    )


def _pool_in_mark(decisions: Decisions, service: Service, outcome: Outcome) -> Finding | None:
    """Return a finding if a pool was named in `ip-allocated-from-pool`, and is still not requested.

    The controller overwrites that annotation, so afterwards only its event shows the mistake.
    """
    request = address_request_of(service, decisions.pools.pools)
    if request.pool or request.ips or request.reserved:
        return None
    recorded = event_messages(decisions.snapshot, service, _IGNORED)
    for message in (*(note.message for note in outcome.events), *reversed(recorded)):
        if pool := texts.marked_pool_in(message):
            if pool == outcome.pool or pool not in decisions.pools.pools.pools:
                return None
            edit = Edit(service).to_pool(pool).careful()
            return _ignored(decisions, edit, message)
    return None


def _ignored(decisions: Decisions, edit: Edit, message: str) -> Finding:
    service = edit.service
    return of_services.ANNOTATION_IGNORED(
        service=service.key,
        message=message,
        ref=kubectl.ref_of(service),
        fix=offer(decisions, edit),
    )


def _corrected_annotations(decisions: Decisions, service: Service) -> Edit:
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
    return Edit(service, is_respelling=True).with_annotations(changes)
