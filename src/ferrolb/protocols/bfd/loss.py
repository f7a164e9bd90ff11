"""Raises BFD's detect multiplier while a path keeps losing packets.

With 5 % loss, three packets in a row are lost once in 8,000: a session with a multiplier of 3 and
300 ms would fail every 18 minutes. Five in a row are 400 times rarer. RFC 5880 forbids sending
faster, but lets the multiplier change at any time (section 6.8.12).
"""

from __future__ import annotations

from collections import deque
from typing import Final

EXTRA_MULT: Final = 2

_GAP: Final = 1.4
"""A pause between BFD packets of more than this many receive intervals counts as a loss.

Packets are 0.75 to 1 interval apart, so a lost one leaves a pause of at least 1.5.
"""

_GAPS: Final = 3
_PACKETS: Final = 200
"""A path counts as lossy if `_GAPS` separate losses occur within this many received BFD packets."""


class LossMeter:
    """Detects a lossy path by the gaps between the peer's periodic BFD packets."""

    def __init__(self) -> None:
        self.extra_mult = 0
        """What is added to the detect multipliers of both directions while the path is lossy."""
        self._packets = 0
        self._gaps: deque[int] = deque(maxlen=_GAPS)

    def on_packet(self, *, intervals: float) -> None:
        """Count a received BFD packet, and update `extra_mult` by whether the path is lossy.

        `intervals` is the time since the previous packet, divided by the receive interval.
        """
        self._packets += 1
        if intervals > _GAP:
            self._gaps.append(self._packets)
        is_lossy = len(self._gaps) == _GAPS and self._packets - self._gaps[0] < _PACKETS
        self.extra_mult = EXTRA_MULT if is_lossy else 0
