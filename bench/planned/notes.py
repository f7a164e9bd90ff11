"""One thing that happened during a run."""

from datetime import UTC, datetime
from enum import StrEnum

import msgspec


class Kind(StrEnum):
    BEGIN = "BEGIN"
    END = "END"
    """Only the losses between an event's beginning and its end count."""
    STEP = "step"
    POD = "pod"
    """A Pod has changed in the API."""
    MOVE = "move"
    WARNING = "warning"
    LOG = "log"
    LOST = "LOST"
    """The client has given up a request."""


def now() -> datetime:
    """Return the wall clock's time, by which notes sort among the speakers' log lines."""
    return datetime.now(UTC)


def clock(at: datetime) -> str:
    return at.astimezone(UTC).time().isoformat(timespec="milliseconds")


class Note(msgspec.Struct, frozen=True):
    kind: Kind
    subject: str
    """The name of an address, a Pod or a node; for a step or Warning, what it is."""
    text: str = ""
    at: datetime = msgspec.field(default_factory=now)

    def __str__(self) -> str:
        return f"{clock(self.at)} {self.kind:7} {self.subject} {self.text}".rstrip()
