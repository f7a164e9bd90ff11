"""Decides whether this node answers ARP and NDP for an address. Read the module `machine` first.

It does no I/O: events and the time come in; decisions and actions go out. The nodes are ranked for
each address by `decisions.announce`.
"""

from __future__ import annotations

from ferrolb.decisions.failover.actions import (
    Action,
    AnnounceAgain,
    CheckApi,
    Decide,
    Echo,
    Mute,
    NodeSilent,
    Probe,
    ReadMarks,
    Send,
    Withdraw,
)
from ferrolb.decisions.failover.machine import Ownership
from ferrolb.decisions.failover.parts import ForeignHost, StandIn
from ferrolb.decisions.failover.plan import settle
from ferrolb.decisions.failover.speakers import Speaker

__all__ = [
    "Action",
    "AnnounceAgain",
    "CheckApi",
    "Decide",
    "Echo",
    "ForeignHost",
    "Mute",
    "NodeSilent",
    "Ownership",
    "Probe",
    "ReadMarks",
    "Send",
    "Speaker",
    "StandIn",
    "Withdraw",
    "settle",
]
