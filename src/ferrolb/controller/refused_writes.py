"""Tells a Service's team that admission refuses its status, and keeps that from other Services."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.model import EventNote, EventType, cut_message
from ferrolb.platform.kube import ConflictError, is_not_admitted, subject_of

if TYPE_CHECKING:
    from ferrolb.decisions.assign import Engine
    from ferrolb.model import Service, ServiceKey
    from ferrolb.platform.kube import ApiError, EventRecorder, ServiceObject

REASON: Final = "StatusRefused"


class RefusedWrites:
    """Keeps one Warning on each Service whose status is refused, and frees its new addresses."""

    def __init__(self, engine: Engine, recorder: EventRecorder) -> None:
        self._engine = engine
        self._recorder = recorder
        self._refused: set[ServiceKey] = set()
        # the versions to which a failed write may still be applied
        self._unanswered: dict[ServiceKey, str] = {}

    def on_error(
        self, obj: ServiceObject, service: Service, error: ApiError
    ) -> frozenset[ServiceKey]:
        """Handle a failed write of a Service's status; return the Services to reconcile."""
        key = service.key
        if not is_not_admitted(error):
            if not isinstance(error, ConflictError):
                self._unanswered[key] = service.resource_version
            return frozenset()
        self._refused.add(key)
        text = cut_message(f"the API server refuses to store the status: {error.message}")
        note = EventNote(EventType.WARNING, REASON, text)
        self._recorder.keep((key, REASON), subject_of(obj), [note])
        if self._unanswered.get(key) == service.resource_version:
            return frozenset()
        # refused Services try again by themselves, and would wake each other without a pause
        return self._engine.on_status_refused(service) - self._refused

    def end(self, key: ServiceKey) -> None:
        """Forget a Service that is deleted, or whose status is as it should be."""
        self._unanswered.pop(key, None)
        if key in self._refused:
            self._refused.remove(key)
            self._recorder.end((key, REASON))
