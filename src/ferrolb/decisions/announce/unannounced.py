"""Addresses that no node announces: how long already, and which of them have been reported."""

from __future__ import annotations

from enum import StrEnum
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from ferrolb.model import ServiceKey

DELAY_S: Final = 10.0
"""Seconds that a Service may go unannounced before it gets a Warning event.

That is enough to apply pools, Services and advertisements one after the other, or to replace a
Service's only Pod.
"""

TOLD_AT_ONCE: Final = 50
"""The most Warning events about unannounced Services per batch, at about one batch a second.

One missing advertisement may affect every Service, and other events must not wait behind thousands
of warnings.
"""


class UnannouncedReason(StrEnum):
    """Why no node announces a Service. The values are labels of a metric: docs/monitoring.md."""

    NO_POOL = "noPool"
    NO_ADVERTISEMENT = "noAdvertisement"
    NO_ELIGIBLE_NODE = "noEligibleNode"
    NO_SPEAKER = "noSpeaker"
    NO_ENDPOINT = "noEndpoint"
    NO_INTERFACE = "noInterface"
    NO_ROUTER = "noRouter"
    ADDRESS_CLAIMED = "addressClaimed"


class Unannounced(NamedTuple):
    """Why no node announces a Service, for the metric and for the event."""

    reason: UnannouncedReason
    message: str = ""
    """The text of the Warning event on the unannounced Service; empty if none is to be sent."""


class WarningDelays:
    """Holds back the warning for each unannounced Service until `DELAY_S` have passed."""

    def __init__(self, *, is_steady: bool = False) -> None:
        """Create an empty tracker of pending and sent warnings about unannounced Services.

        With `is_steady`, a warning whose reason has changed waits `DELAY_S` again before it is
        sent. This suits reasons that change whenever a Pod or a speaker restarts.
        """
        self._is_steady = is_steady
        # in the order in which they began, since the delay is the same for all
        self._waiting: dict[ServiceKey, tuple[float, str]] = {}
        # a key that is in both was reported with another reason
        self._reported: dict[ServiceKey, str] = {}

    def __len__(self) -> int:
        return len(self._waiting.keys() | self._reported.keys())

    def update(self, key: ServiceKey, why: str | None, *, now: float) -> bool:
        """Record why no node announces the Service; None clears its warning.

        Return whether this call has cleared a warning that was already sent.
        """
        if why is None:
            self._waiting.pop(key, None)
            return self._reported.pop(key, None) is not None
        told = self._reported.get(key)
        if why == told:
            self._waiting.pop(key, None)
        elif told is None or self._is_steady:
            since = self._waiting[key][0] if key in self._waiting else now
            self._waiting[key] = (since, why)
        else:
            # it has lasted long enough, only the reason is news
            del self._reported[key]
            self._waiting = {key: (now - DELAY_S, why), **self._waiting}
        return False

    def take_due(self, *, now: float) -> list[tuple[ServiceKey, str]]:
        """Return the unannounced Services whose warning is due, with its text; mark it as sent."""
        due: list[tuple[ServiceKey, str]] = []
        for key, (since, why) in self._waiting.items():
            if since + DELAY_S > now or len(due) >= TOLD_AT_ONCE:
                break
            due.append((key, why))
        for key, why in due:
            del self._waiting[key]
            self._reported[key] = why
        return due

    def clear(self) -> list[ServiceKey]:
        """Forget all unannounced Services; return those whose warning was already sent."""
        told = list(self._reported)
        self._waiting.clear()
        self._reported.clear()
        return told

    def next_deadline(self) -> float | None:
        """Return when the next warning is due; None if none is waiting."""
        return next((since + DELAY_S for since, _ in self._waiting.values()), None)
