"""An example of MetalLB's file with the gossip's timing."""

from ferrolb.model import Json

FILE: dict[str, Json] = {
    "TCPTimeout": "10s",
    "PushPullInterval": "30s",
    "ProbeTimeout": "500ms",
    "ProbeInterval": "1s",
    "GossipInterval": "200ms",
    "GossipToTheDeadTime": "30s",
    "QueueCheckInterval": "30s",
    "IndirectChecks": 3,
    "RetransmitMult": 4,
    "SuspicionMult": 4,
    "SuspicionMaxTimeoutMult": 6,
    "AwarenessMaxMultiplier": 8,
    "GossipNodes": 3,
    "HandoffQueueDepth": 1024,
    "UDPBufferSize": 1400,
    "DisableTcpPings": False,
    "GossipVerifyIncoming": True,
    "GossipVerifyOutgoing": True,
    "EnableCompression": True,
}
