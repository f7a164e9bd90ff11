"""Turns Kubernetes events into findings; these are dated, as events outlive their cause."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import PEER_KIND, POOL_KIND
from ferrolb.diagnostics.explain import kubectl, texts
from ferrolb.diagnostics.explain.catalogue import Entry, Finding, Kind, of_events
from ferrolb.diagnostics.explain.finding import age_s
from ferrolb.diagnostics.report import Severity
from ferrolb.model import JsonObject, ObjectRef, Service, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.snapshot import Decisions, Snapshot

_RECENT_S: Final = 60.0
"""The age after which an event `addressClaimed` is only a remark, and no longer a problem."""

_BY_REASON: Final = {
    entry.code: entry for entry in vars(of_events).values() if isinstance(entry, Entry)
}

_RECOMPUTED: Final = frozenset(
    {
        "AddressFrozen",
        "AddressesMissing",
        "AddressInUse",
        "AddressNotInPool",
        "AddressPoolNotFound",
        "AllocationFailed",
        "AnnotationIgnored",
        "LinkLocalAddress",
        "LoadBalancerFailed",
        "NoAddressPool",
        "StaleAnnotation",
        "StatusOverwritten",
        "StatusRefused",
        "announceFailed",
        "notAnnounced",
        "severalAnnouncers",
        "socketNotOpened",
    }
)
"""Reasons of Warning events that are not quoted, because their cause is checked directly."""

_OF_CONFIGURATION: Final = frozenset({"ConfigurationError", "ConfigurationRemark"})
"""The reasons of the Kubernetes events that report problems in the configuration.

These events are not shown if all `REVIEWED_KINDS` are readable, because the configuration is then
checked directly.
"""

REVIEWED_KINDS: Final = (POOL_KIND, PEER_KIND, "Node")
"""The kinds that must be readable to check the configuration for probable mistakes."""


def newest_event(snapshot: Snapshot, service: Service, *entries: Entry) -> Finding | None:
    """Return a finding for the Service's newest event that matches one of the catalogue `entries`.

    An event matches if its `reason` equals the entry's finding code.
    """
    reasons = {entry.code for entry in entries}
    found = [
        event for event in _events_of(snapshot, service) if text_at(event, "reason") in reasons
    ]
    return _service_event_finding(service, found[-1]) if found else None


def event_messages(snapshot: Snapshot, service: Service, reason: str) -> list[str]:
    """Return the messages of a Service's events with this reason, the oldest first."""
    events = _events_of(snapshot, service)
    return [text_at(event, "message") for event in events if text_at(event, "reason") == reason]


def dated_messages(snapshot: Snapshot, service: Service, reason: str) -> list[tuple[float, str]]:
    """Return age in seconds and message of a Service's events with a reason, the oldest first."""
    return [
        (age, text_at(event, "message"))
        for event in _events_of(snapshot, service)
        if text_at(event, "reason") == reason and (age := age_s(snapshot, _time(event))) is not None
    ]


def last_announcer(snapshot: Snapshot, service: Service) -> str:
    """Return the node in MetalLB's newest `nodeAssigned` of layer 2; empty if there is none."""
    found = (
        texts.announcer_in(text_at(event, "message"))
        for event in reversed(_events_of(snapshot, service))
        if text_at(event, "reason") == of_events.NODE_ASSIGNED.code
    )
    return next((node for node, protocol in found if protocol == "layer2"), "")


def contested_status(snapshot: Snapshot, service: Service) -> Finding | None:
    """Return a finding if another program also writes the Service's status.

    That is so if the controller's Warning event about it has no `StatusSettled` event after it.
    """
    reasons = (of_events.STATUS_OVERWRITTEN.code, "StatusSettled")
    found = [
        event for event in _events_of(snapshot, service) if text_at(event, "reason") in reasons
    ]
    is_standing = found and text_at(found[-1], "reason") == reasons[0]
    return _service_event_finding(service, found[-1]) if is_standing else None


def only_in_events(decisions: Decisions, service: Service) -> Iterator[Finding]:
    """Yield findings for faults that only a Service's events reveal: the newest per reason."""
    snapshot = decisions.snapshot
    newest = {text_at(event, "reason"): event for event in _events_of(snapshot, service)}
    for reason, event in newest.items():
        is_news = reason == of_events.ADDRESS_REPLACED.code or text_at(event, "type") == "Warning"
        if reason == of_events.ADDRESS_CLAIMED.code:
            age = age_s(snapshot, _time(event))
            # the speakers' facts, where there are any, say whether it is still so
            is_problem = not decisions.facts and age is not None and age < _RECENT_S
            yield _service_event_finding(service, event).rated(
                Severity.WARNING if is_problem else Severity.OK
            )
        elif is_news and reason not in _RECOMPUTED:
            yield _service_event_finding(service, event)


def other_warnings(decisions: Decisions) -> Iterator[Finding]:
    """Yield the speakers' warnings about nodes, and those about configuration objects."""
    snapshot = decisions.snapshot
    recomputed = _OF_CONFIGURATION if snapshot.unread.keys().isdisjoint(REVIEWED_KINDS) else ()
    newest = {
        (_involved_object(event), text_at(event, "reason")): event
        for event in sorted(snapshot.objects.get("Event", ()), key=_time)
    }
    for (ref, reason), event in reversed(newest.items()):
        if ref.kind == "Node" and reason in _BY_REASON and Kind.NODE in _BY_REASON[reason].concerns:
            yield _BY_REASON[reason].with_values({"node": ref.name, **_event_fields(event)})
        elif text_at(event, "involvedObject", "apiVersion").startswith("metallb.io/") and (
            reason not in recomputed
        ):
            yield of_events.OBJECT_WARNING.with_values({"ref": ref, **_event_fields(event)})


def last_warning(snapshot: Snapshot, kind: str, name: str = "", *, reason: str = "") -> str:
    """Return the message of the newest Warning event about an installation's object, or ""."""
    found = (
        event
        for event in snapshot.warnings.get(kind, ())
        if name in {"", _involved_object(event).name} and reason in {"", text_at(event, "reason")}
    )
    return text_at(max(found, key=_time, default=None), "message")


def _service_event_finding(service: Service, event: JsonObject) -> Finding:
    entry = _BY_REASON.get(text_at(event, "reason"), of_events.OTHER_WARNING)
    fix = kubectl.run("describe", kubectl.ref_of(service))
    return entry.with_values({"service": service.key, "fix": fix, **_event_fields(event)})


def _event_fields(event: JsonObject) -> dict[str, str]:
    return {
        "reason": text_at(event, "reason"),
        "message": text_at(event, "message"),
        "time": _time(event),
    }


def _events_of(snapshot: Snapshot, service: Service) -> list[JsonObject]:
    """Return a Service's events, oldest first, without those of an earlier one of that name."""
    found = (
        event
        for event in snapshot.events.get(service.key, ())
        if text_at(event, "involvedObject", "uid") in {"", service.uid}
    )
    return sorted(found, key=_time)


def _involved_object(event: JsonObject) -> ObjectRef:
    about = object_at(event, "involvedObject")
    return ObjectRef(text_at(about, "kind"), text_at(about, "namespace"), text_at(about, "name"))


def _time(event: JsonObject) -> str:
    return text_at(event, "lastTimestamp") or text_at(event, "metadata", "creationTimestamp")
