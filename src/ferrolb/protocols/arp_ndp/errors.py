"""The error of frames that are malformed, or not of a kind that is read here."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.protocols.codec import WireError

if TYPE_CHECKING:
    from ferrolb.protocols.arp_ndp.outcome import DropReason


class FrameError(WireError):
    """A received frame is invalid. Drop it unanswered, and count `reason`."""

    def __init__(self, reason: DropReason) -> None:
        """Keep the reason, which is the whole message."""
        super().__init__(reason.value)
        self.reason = reason
