"""The content of a Kubernetes Event, as a value that decision code can return."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import Final

MESSAGE_LIMIT_BYTES: Final = 1024
"""The API server's limit on a message, in bytes of UTF-8; one may quote a long annotation."""

_ELLIPSIS: Final = b"..."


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


def cut_message(message: str) -> str:
    """Return the message, cut between two characters if it is too long."""
    data = message.encode("utf-8", "replace")
    if len(data) <= MESSAGE_LIMIT_BYTES:
        return data.decode("utf-8")
    kept = data[: MESSAGE_LIMIT_BYTES - len(_ELLIPSIS)]
    return (kept + _ELLIPSIS).decode("utf-8", "ignore")
