"""ARP and Neighbor Discovery: codecs, replies to requests, and the schedule of gratuitous frames.

There is no I/O here: frames, interfaces and `now` come in; frames, multicast memberships and drop
reasons go out. `decisions.announce` elects an address's node, and `platform.net` has the sockets.

The formats are few and fixed; scapy is large, and under the GPL.
"""

from __future__ import annotations

from ferrolb.protocols.arp_ndp.announcer import CLAIM_INTERVAL_S, Announcer
from ferrolb.protocols.arp_ndp.arp import ArpPacket, decode_arp, encode_arp, gratuitous_arp
from ferrolb.protocols.arp_ndp.budget import REFUSALS, RETRY_S, WINDOW_S, ArpBudget
from ferrolb.protocols.arp_ndp.conflicts import (
    ANSWER_S,
    ASK_S,
    CONFIRM_S,
    GONE_S,
    MAX_CLAIMANTS,
    ConflictBegun,
    ConflictEnded,
    ConflictWatch,
)
from ferrolb.protocols.arp_ndp.errors import FrameError
from ferrolb.protocols.arp_ndp.gratuitous import ROUND_INTERVAL_S, ROUNDS, ROUNDS_PER_TICK, TICK_S
from ferrolb.protocols.arp_ndp.interface import Interface
from ferrolb.protocols.arp_ndp.ndp import NdMessage, decode_nd, encode_nd, solicited_node_group
from ferrolb.protocols.arp_ndp.outcome import (
    Claimed,
    Drop,
    DropReason,
    Gratuitous,
    Group,
    Outcome,
    Reply,
)
from ferrolb.protocols.arp_ndp.reach import Reach, segment_of
from ferrolb.protocols.arp_ndp.twins import Twins

__all__ = [
    "ANSWER_S",
    "ASK_S",
    "CLAIM_INTERVAL_S",
    "CONFIRM_S",
    "GONE_S",
    "MAX_CLAIMANTS",
    "REFUSALS",
    "RETRY_S",
    "ROUNDS",
    "ROUNDS_PER_TICK",
    "ROUND_INTERVAL_S",
    "TICK_S",
    "WINDOW_S",
    "Announcer",
    "ArpBudget",
    "ArpPacket",
    "Claimed",
    "ConflictBegun",
    "ConflictEnded",
    "ConflictWatch",
    "Drop",
    "DropReason",
    "FrameError",
    "Gratuitous",
    "Group",
    "Interface",
    "NdMessage",
    "Outcome",
    "Reach",
    "Reply",
    "Twins",
    "decode_arp",
    "decode_nd",
    "encode_arp",
    "encode_nd",
    "gratuitous_arp",
    "segment_of",
    "solicited_node_group",
]
