"""The exception for received frames that are not valid, supported ARP or NDP messages."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.protocols.codec import WireError

if TYPE_CHECKING:
    from ferrolb.protocols.arp_ndp.outcome import DropReason


class FrameError(WireError):
    """A received frame is invalid. Drop it unanswered, and count `reason`."""

    def __init__(self, reason: DropReason) -> None:
        """Create the error for a frame that is dropped for `reason`, which is also its message."""
        super().__init__(reason.value)
        self.reason = reason
