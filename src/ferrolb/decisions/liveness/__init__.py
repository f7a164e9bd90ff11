"""The failure detector: whether another node is reachable, and whether its speaker runs.

Layer 2, BGP, kept connections, dead endpoints and `vip` all ask it. It does no I/O. `echoes` pings
nodes, `speakers` follows the gossip, and `status` combines both. `witnesses` tells whether this
node is itself connected. Components outside the failover machine use a `subscription`.
"""

from __future__ import annotations

from ferrolb.decisions.liveness.echoes import (
    BEAT_S,
    SLOWEST_BEAT_S,
    Echo,
    EchoMonitor,
    EchoTarget,
    Reachability,
)
from ferrolb.decisions.liveness.speakers import NO_GRACE, Speaker, Speakers, SpeakerState
from ferrolb.decisions.liveness.status import Liveness, NodeStatus
from ferrolb.decisions.liveness.subscription import Subscription
from ferrolb.decisions.liveness.times import (
    LONG_FAILOVER_S,
    MAX_FAILOVER_S,
    PHYSICAL_FAILOVER_S,
    REBOOT_S,
    VIRTUAL_FAILOVER_S,
    FailoverTimes,
    Firmware,
)
from ferrolb.decisions.liveness.witnesses import RouterContact, Witness, Witnesses

__all__ = [
    "BEAT_S",
    "LONG_FAILOVER_S",
    "MAX_FAILOVER_S",
    "NO_GRACE",
    "PHYSICAL_FAILOVER_S",
    "REBOOT_S",
    "SLOWEST_BEAT_S",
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
    "Subscription",
    "Witness",
    "Witnesses",
]
