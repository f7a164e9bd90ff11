"""Warns about Services whose address no node announces; the caller gives the reason.

The warning must neither delay the handling of addresses nor crowd out other Events. So the check
runs after changes have settled, a few Services at a time, and while no Service waits to be
reconciled. If it were part of reconciling, each change of a node would reconcile all Services.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Unannounced, UnannouncedReason, WarningDelays, not_announced
from ferrolb.model import ServiceKey
from ferrolb.platform import clock

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ferrolb.model import EventNote
    from ferrolb.platform.kube import AnnouncedServiceObject, Change, EventRecorder, ServiceObject
    from ferrolb.platform.reconcile import EventSubject

LOOK_DELAY_S: Final = 1.0
"""Seconds from a change until Services are checked for being unannounced, to batch bursts."""

PATIENCE_S: Final = 5.0
"""The longest time that the check for unannounced Services waits for more urgent work."""

SLICE: Final = 10
"""How many Services are checked for being unannounced before other tasks may run.

That takes less than a millisecond; a speaker answers no ARP or NDP request meanwhile.
"""


class UnannouncedWarner:
    """Records a warning Event on a Service once no node has announced it for 10 s."""

    def __init__(
        self,
        *,
        explain: Callable[[ServiceKey], Unannounced | str | None],
        subject: Callable[[ServiceKey], EventSubject | None],
        recorder: EventRecorder,
        turn: asyncio.Event,
        silences: WarningDelays | None = None,
        note: Callable[[str], EventNote] = not_announced,
    ) -> None:
        """Set up warning Events for Services that no node announces.

        Args:
            explain: returns why no node announces a Service, or None if no warning is needed.
                A plain string causes the Event, but leaves the Service out of `reasons`.
            subject: returns the Service as the subject of an Event, or None if it is deleted.
            recorder: records the Events.
            turn: set while the program has no more urgent work; checks wait for it.
            silences: tracks when each warning is due; each warner needs its own.
            note: builds the Event from the text that `explain` gave.
        """
        self._explain = explain
        self._subject = subject
        self._recorder = recorder
        self._turn = turn
        self._note = note
        self._delays = WarningDelays() if silences is None else silences
        self._reasons: dict[ServiceKey, UnannouncedReason] = {}
        # a dict for its order
        self._dirty: dict[ServiceKey, None] = {}
        self.has_work = asyncio.Event()
        """Set while Services are queued for a check whether a node announces them."""

    def reasons(self) -> Iterable[UnannouncedReason]:
        """Return the reason of each unannounced Service, also if its event is not due yet."""
        return self._reasons.values()

    def look_at(self, keys: Iterable[ServiceKey]) -> None:
        """Queue these Services for a check whether a node announces them."""
        self._dirty.update(dict.fromkeys(keys))
        self.has_work.set()

    def on_service(self, change: Change[ServiceObject] | Change[AnnouncedServiceObject]) -> None:
        """End the not-announced warning of a Service that was deleted or re-created."""
        old, new = change.old, change.new
        if new is None or (old is not None and old.metadata.uid != new.metadata.uid):
            self._update(ServiceKey(*change.key), None)

    def forget_all(self) -> None:
        """End all warnings about unannounced Services, and drop the queued checks."""
        for key in self._delays.clear():
            self._recorder.end((key, self))
        self._reasons.clear()
        self._dirty.clear()

    async def wait(self, *, until: float | None = None) -> None:
        """Wait until a Service needs checking, a warning is due, or the loop's time is `until`.

        Then wait `LOOK_DELAY_S` to batch changes, and up to `PATIENCE_S` for more urgent work.
        """
        deadlines = (
            deadline for deadline in (self._delays.next_deadline(), until) if deadline is not None
        )
        with suppress(TimeoutError):
            async with asyncio.timeout_at(min(deadlines, default=None)):
                await self.has_work.wait()
        await asyncio.sleep(LOOK_DELAY_S)
        with suppress(TimeoutError):
            async with asyncio.timeout(PATIENCE_S):
                await self._turn.wait()
        self.has_work.clear()

    async def look(self) -> None:
        """Check for each queued Service whether it is unannounced, and why."""
        while self._dirty:
            for key in list(islice(self._dirty, SLICE)):
                del self._dirty[key]
                self._update(key, self._explain(key))
            await asyncio.sleep(0)

    def tell(self) -> None:
        """Record the due Events about unannounced Services, as far as the rate limit allows."""
        for key, why in self._delays.take_due(now=clock.now()):
            subject = self._subject(key)
            if subject is not None:
                self._recorder.keep((key, self), subject, [self._note(why)])

    def _update(self, key: ServiceKey, why: Unannounced | str | None) -> None:
        if isinstance(why, Unannounced):
            self._reasons[key] = why.reason
            why = why.message or None
        else:
            self._reasons.pop(key, None)
        if self._delays.update(key, why, now=clock.now()):
            self._recorder.end((key, self))
