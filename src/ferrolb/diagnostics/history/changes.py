"""The type for one event in the history of a cluster."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ferrolb.diagnostics.history.records import Record

if TYPE_CHECKING:
    from datetime import datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class Change:
    """One event in a cluster's history, such as the move of an address.

    It reads "SERVICE WHAT on NODE, because WHY"; all parts but `what` may be empty.
    """

    at: datetime
    code: str
    """The identifier of the cause; it is stable, so scripts can rely on it."""
    what: str = ""
    why: str = ""
    service: str = ""
    addresses: tuple[str, ...] = ()
    node: str = ""
    source: str = ""
    target: str = ""
    """The node that announced the address on layer 2 after this change; empty if none did."""
    outage_s: float | None = None
    """How long the address was unanswered before this change; None: not known."""
    peers: tuple[str, ...] = ()
    is_fault: bool = False
    is_lasting: bool = False
    """Whether this is a fault that persists until `ended`, and not a momentary one."""
    ended: datetime | None = None
    record: Record = field(default=Record(kind=""), compare=False, repr=False)

    def lasts_until(self, at: datetime) -> bool:
        """Return whether this event is a lasting fault that is still unresolved at time `at`."""
        return self.is_lasting and (self.ended is None or self.ended > at)
