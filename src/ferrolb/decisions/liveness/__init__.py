"""The failure detector: whether another node is reachable, and whether its speaker runs.

It does no I/O. `echoes` pings nodes, `speakers` follows the gossip, and `status` combines both.
`witnesses` tells whether this node is itself connected, and `times` has the failover times.
"""

from __future__ import annotations

from ferrolb.decisions.liveness.echoes import Echo, EchoMonitor, EchoTarget, Reachability
from ferrolb.decisions.liveness.speakers import NO_GRACE, PAUSE_S, Speaker, Speakers
from ferrolb.decisions.liveness.status import Liveness, NodeStatus, SpeakerState
from ferrolb.decisions.liveness.times import (
    LONG_FAILOVER_S,
    MAX_FAILOVER_S,
    PHYSICAL_FAILOVER_S,
    VIRTUAL_FAILOVER_S,
    FailoverTimes,
    Firmware,
)
from ferrolb.decisions.liveness.witnesses import RouterContact, Witness, Witnesses

__all__ = [
    "LONG_FAILOVER_S",
    "MAX_FAILOVER_S",
    "NO_GRACE",
    "PAUSE_S",
    "PHYSICAL_FAILOVER_S",
    "VIRTUAL_FAILOVER_S",
    "Echo",
    "EchoMonitor",
    "EchoTarget",
    "FailoverTimes",
    "Firmware",
    "Liveness",
    "NodeStatus",
    "Reachability",
    "RouterContact",
    "Speaker",
    "SpeakerState",
    "Speakers",
    "Witness",
    "Witnesses",
]
