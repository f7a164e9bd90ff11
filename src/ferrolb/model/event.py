"""The content of a Kubernetes Event, as a value that decision code can return."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum


class EventType(StrEnum):
    """The type of a Kubernetes Event: Normal or Warning."""

    NORMAL = "Normal"
    WARNING = "Warning"


@dataclass(frozen=True, slots=True)
class EventNote:
    """Type, reason and message of a Kubernetes Event, without its source and involved object."""

    type: EventType
    reason: str
    message: str
