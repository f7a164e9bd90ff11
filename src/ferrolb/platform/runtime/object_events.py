"""Events on the configuration's objects, so that `kubectl describe` says what is wrong with one."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from ferrolb.decisions.config import ConfigError
from ferrolb.model import EventNote, EventType, object_at
from ferrolb.platform.kube import RawObject
from ferrolb.platform.reconcile import EventSubject

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.decisions.config import ConfigRemark
    from ferrolb.model import Json, ObjectRef
    from ferrolb.platform.kube import Cache, EventRecorder, Resource

ERROR_REASON: Final = "ConfigurationError"
REMARK_REASON: Final = "ConfigurationRemark"

MAX_EVENTS: Final = 5
"""The most Events recorded about one configuration object.

It is below ten, from which similar Events are aggregated into a single one.
"""


class ObjectEvents:
    """Records Kubernetes Events on configuration objects that have errors or remarks.

    If an object is edited and the problem remains, its Events are recorded again.
    """

    def __init__(
        self, sources: Sequence[tuple[Resource, Cache[Any]]], recorder: EventRecorder
    ) -> None:
        """Create a reporter that records Events on configuration objects through `recorder`.

        `sources` are the caches in which those objects are looked up; a kind may have several.
        """
        self._sources = sources
        self._recorder = recorder
        # of the objects that have events: an edit that does not help is answered again
        self._generations: dict[ObjectRef, Json] = {}

    def tell(self, found: Iterable[ConfigError | ConfigRemark]) -> None:
        """Record Events for the current configuration errors and remarks.

        Each Event is repeated until a later call no longer includes its error or remark.
        """
        events: dict[ObjectRef, dict[EventNote, None]] = {}
        for finding in found:
            events.setdefault(finding.object, {})[_note(finding)] = None
        before, self._generations = self._generations, {}
        for ref in before.keys() - events.keys():
            self._recorder.end(ref)
        for ref, about in events.items():
            subject, self._generations[ref] = self._subject_and_generation(ref)
            if before.get(ref) != self._generations[ref]:
                self._recorder.end(ref)
            self._recorder.keep(ref, subject, _truncate_events(tuple(about), ref.namespace))

    def _subject_and_generation(self, ref: ObjectRef) -> tuple[EventSubject, Json]:
        key = (ref.namespace, ref.name)
        found = [
            (resource, cache.get(key))
            for resource, cache in self._sources
            if resource.kind == ref.kind
        ]
        resource, obj = next((pair for pair in found if pair[1] is not None), found[0])
        metadata = obj.content.get("metadata") if isinstance(obj, RawObject) else None
        subject = EventSubject(
            api_version=resource.api_version,
            kind=resource.kind,
            namespace=ref.namespace,
            name=ref.name,
            uid="" if obj is None else obj.metadata.uid,
            resource_version="" if obj is None else obj.metadata.resourceVersion,
        )
        generation = object_at(metadata).get("generation")
        return subject, generation


def _truncate_events(events: tuple[EventNote, ...], namespace: str) -> tuple[EventNote, ...]:
    """Cut an object's Events to `MAX_EVENTS`; the last then points to the ConfigurationState."""
    if len(events) <= MAX_EVENTS:
        return events
    more = len(events) - MAX_EVENTS + 1
    text = f"{more} more of this: kubectl describe configurationstates -n {namespace}"
    return (*events[: MAX_EVENTS - 1], replace(events[-1], message=text))


def _note(finding: ConfigError | ConfigRemark) -> EventNote:
    if isinstance(finding, ConfigError):
        return EventNote(EventType.WARNING, ERROR_REASON, finding.text)
    return EventNote(EventType.WARNING, REMARK_REASON, finding.message)
