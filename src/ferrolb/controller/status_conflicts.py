"""Services whose status another program writes too: paced writes, and one Warning that names it."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.model import Annotation, EventNote, EventType, ServiceKey, quote
from ferrolb.platform.kube import (
    CONTROLLER_MANAGERS,
    OWN_MANAGER,
    ApiError,
    RequeueAfter,
    WrittenField,
    allocated_from,
    condition_from,
    own_pool_from,
    service_from,
    subject_of,
)
from ferrolb.platform.reconcile import EventSubject, Need, Overwrites
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from ferrolb.decisions.assign import Outcome
    from ferrolb.platform.kube import EventRecorder, ServiceObject, StatusWriter

REASON: Final = "StatusOverwritten"

_SETTLED: Final = EventNote(
    EventType.NORMAL, "StatusSettled", "no other program has overwritten the status for 15 minutes"
)
"""The event that says that another program has stopped overwriting a Service's status.

`ferrolb explain` needs it, because the earlier Warning may stay an hour.
"""

_ADVICE: Final = {
    WrittenField.ADDRESSES: "writes the status of this Service too, so what FerroLB writes there "
    "does not last; give the Service to one of the two by spec.loadBalancerClass, or switch the "
    "other one off (ServiceLB of k3s: --disable=servicelb)",
    WrittenField.POOL: f"writes the annotation {Annotation.IP_ALLOCATED_FROM_POOL.stable} of this "
    "Service too, which says where its address is from; take it out of what is applied",
}


ASKING_S: Final = 2.0
"""Time limit for finding out which program overwrote a Service's status; our write waits."""

MAX_RECORDED_EVENTS: Final = 8
"""How many recorded Events are remembered for a Service whose status another program overwrites.

They are not recorded again when the status is rewritten. One status write causes two or three.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Conflict:
    """What was reported about a Service that another program writes too."""

    subject: EventSubject
    uid: str
    name: str
    """The field manager of the program that overwrites the status; empty while unknown."""
    recorded_events: tuple[EventNote, ...] = ()
    """The Events recorded with recent writes of the Service's status; a rewrite omits them."""


class StatusConflicts:
    """Handles Services whose status another program keeps overwriting.

    It rate-limits our own writes, and keeps a Warning on the Service that names that program.
    """

    def __init__(self, writer: StatusWriter, recorder: EventRecorder) -> None:
        self._writer = writer
        self._recorder = recorder
        self._overwrites: Overwrites[ServiceKey] = Overwrites()
        self._conflicts: dict[ServiceKey, _Conflict] = {}

    async def admit(self, obj: ServiceObject, outcome: Outcome) -> Outcome | RequeueAfter:
        """Rate-limit writes of a Service status that another program keeps overwriting.

        Return the outcome to write now, without repeated events, or else how long to wait.
        """
        key = outcome.key
        need = _need(obj, outcome)
        now = _now()
        wait_s = self._overwrites.wait_s(key, need, now=now)
        if wait_s:
            return RequeueAfter(wait_s)
        if not self._overwrites.is_contested(key, need, now=now):
            return outcome
        conflict = self._conflicts[key] = await self._name(obj, outcome)
        news = tuple(note for note in outcome.events if note not in conflict.recorded_events)
        return replace(outcome, events=news)

    async def is_overruled(self, obj: ServiceObject, outcome: Outcome) -> bool:
        """Return whether another controller overwrote the addresses that we gave the Service.

        Only the field managers of FerroLB's and MetalLB's controllers count.
        """
        is_undone = self._overwrites.is_undone(outcome.key, _need(obj, outcome), now=_now())
        return is_undone and await self._ask(obj, WrittenField.ADDRESSES) in CONTROLLER_MANAGERS

    def written(self, obj: ServiceObject, outcome: Outcome, written: ServiceObject) -> None:
        """Remember our write of a Service's status, to detect another program undoing it."""
        need = _need(obj, outcome)
        self._overwrites.written(outcome.key, need, left=_written_fields(written), now=_now())
        conflict = self._conflicts.get(outcome.key)
        if conflict is not None:
            recorded_events = (*conflict.recorded_events, *outcome.events)[-MAX_RECORDED_EVENTS:]
            self._conflicts[outcome.key] = replace(conflict, recorded_events=recorded_events)

    def rest(self, key: ServiceKey) -> RequeueAfter | None:
        """End a Service's conflict Warning once the other program stops overwriting its status.

        If it is too early to tell, return when to check again.
        """
        if key not in self._conflicts:
            return None
        calm_in_s = self._overwrites.calm_in_s(key, now=_now())
        if calm_in_s:
            return RequeueAfter(calm_in_s)
        self._recorder.record(self._conflicts[key].subject, _SETTLED)
        self.forget(key)
        return None

    def forget(self, key: ServiceKey) -> None:
        """Stop tracking a Service that is deleted, or whose status nobody else writes any more."""
        self._overwrites.forget(key)
        if self._conflicts.pop(key, None) is not None:
            self._recorder.end((key, REASON))

    async def _name(self, obj: ServiceObject, outcome: Outcome) -> _Conflict:
        """Look up which program overwrites a Service's status, and name it in one Warning."""
        uid = obj.metadata.uid
        known = self._conflicts.get(outcome.key)
        if known is not None and known.uid != uid:
            known = None  # the Service was deleted and made again
        if known is not None and known.name:
            return known
        field = _contested_field(obj, outcome)
        name = await self._ask(obj, field)
        if known is not None and not name:
            return known
        self._recorder.keep((outcome.key, REASON), subject_of(obj), [_note(name, field)])
        return _Conflict(subject=subject_of(obj), uid=uid, name=name)

    async def _ask(self, obj: ServiceObject, field: WrittenField) -> str:
        try:
            async with asyncio.timeout(ASKING_S):
                return await self._writer.find_other_writer(obj, field)
        except (ApiError, TimeoutError) as error:
            get_logger().debug("other writer unknown", service=obj.metadata.name, error=str(error))
            return ""


def _note(name: str, field: WrittenField) -> EventNote:
    writer = (
        "another FerroLB" if name == OWN_MANAGER else quote(name) if name else "another program"
    )
    return EventNote(EventType.WARNING, REASON, f"{writer} {_ADVICE[field]}")


def _contested_field(obj: ServiceObject, outcome: Outcome) -> WrittenField:
    shown = {entry.ip for entry in service_from(obj).ingress}
    is_pool = outcome.is_changed and shown == set(outcome.addresses)
    return WrittenField.POOL if is_pool else WrittenField.ADDRESSES


def _need(obj: ServiceObject, outcome: Outcome) -> Need:
    return Need(
        wanted=(outcome.addresses, outcome.pool),
        found=_written_fields(obj),
        cause=_user_fields_hash(obj),
    )


def _written_fields(obj: ServiceObject) -> object:
    return (obj.ingress, allocated_from(obj), condition_from(obj), own_pool_from(obj))


def _user_fields_hash(obj: ServiceObject) -> int:
    """Return a hash of the fields that users set in a Service: its spec and annotations."""
    annotated = obj.metadata.annotations
    annotations = {
        name: value
        for name, value in ({} if annotated is None else msgspec.structs.asdict(annotated)).items()
        if value is not None and name not in ("ip_allocated_from_pool", "fence", "last_addresses")
    }
    return hash(msgspec.json.encode((obj.metadata.uid, obj.spec, annotations)))


def _now() -> float:
    return asyncio.get_running_loop().time()
