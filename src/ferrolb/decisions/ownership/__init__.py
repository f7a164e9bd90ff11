"""Decides by records of ownership whether this node answers for a layer-2 address.

Read `machine` first. The speaker does not run this package yet; it runs `decisions.failover`.
"""

from __future__ import annotations

from ferrolb.decisions.ownership.actions import Action, AnnounceAgain, Decide, Echo, Probe, Send
from ferrolb.decisions.ownership.machine import Ownership
from ferrolb.decisions.ownership.speakers import PROTOCOL, Speaker

__all__ = [
    "PROTOCOL",
    "Action",
    "AnnounceAgain",
    "Decide",
    "Echo",
    "Ownership",
    "Probe",
    "Send",
    "Speaker",
]
