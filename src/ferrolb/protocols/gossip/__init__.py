"""Membership of the speakers: the protocol of hashicorp/memberlist, without I/O.

Pure: datagrams, stream bytes and `now` come in; datagrams, stream writes and membership events go
out. Sockets are the shell's (`net`), and so is the cipher, which is handed in.

Messages, compression, checksums, encryption (version 1, AES-GCM), suspicion, health score and the
exchange of all state every 30 s are memberlist's. These differences are compatible:

- Peers are joined in parallel, 32 at a time: a dead one takes 10 s.
- Every probe interval probes a member. memberlist can skip one; with two members that doubles the
  time to notice a death.
- A member that is considered dead is notified when it pings. It can refute that at once, and not
  up to 30 s later; two nodes answer meanwhile.
- After a stall of its own, a member reads its sockets before it declares others dead: their
  answers may be waiting there.
- Answers to unknown addresses carry no gossip: a forged ping would get 70 times its length.
- With lifelines, a crash, a denial and a goodbye are sent to all members at once.
- A member that pings several times a second gets gossip with only two answers a second: each
  message is sent a few times only, and the others must hear it too.
- Members that never answered a probe get at most half of the probes, and less than half of the
  gossip: a host with the key can invent thousands, and hide the death of a real one.

Sequence numbers begin at random, so an ack cannot be forged without seeing the ping.

memberlist's labels, delegates, DNS names and protocol version 1 are left out; MetalLB uses none. An
attacker can replay captured datagrams, with limited effect.

No Python library speaks memberlist's protocol, which uses Go's variant of LZW. The library msgpack
could write its format, but our parser accepts only the protocol's shapes, within fixed limits.
"""

from __future__ import annotations

from ferrolb.protocols.gossip.constants import INCOMING_STREAMS_MAX, DropReason
from ferrolb.protocols.gossip.errors import GossipError, KeyringError, SettingsError
from ferrolb.protocols.gossip.keyring import (
    KEY_BYTES,
    OLD_KEY_BYTES,
    Aead,
    Keyring,
    derive_key,
    hashed_key,
)
from ferrolb.protocols.gossip.membership import Membership
from ferrolb.protocols.gossip.peer_keys import ForeignKeys
from ferrolb.protocols.gossip.port_check import Transport
from ferrolb.protocols.gossip.settings import LAN, WAN, GossipSettings, parse_settings
from ferrolb.protocols.gossip.values import (
    CrashRefuted,
    Datagram,
    DeathDenied,
    Event,
    ForeignKeysChanged,
    JoinFailed,
    JoinFailure,
    JoinSucceeded,
    LeaveDone,
    Member,
    MemberCrashed,
    MemberHeard,
    MemberJoined,
    MemberLeft,
    MemberState,
    MemberUpdated,
    Random,
    SocketAddress,
    StreamId,
    StreamRequest,
    StreamWrite,
    SuspectsChanged,
    SuspicionDenied,
    UserMessage,
)

__all__ = [
    "INCOMING_STREAMS_MAX",
    "KEY_BYTES",
    "LAN",
    "OLD_KEY_BYTES",
    "WAN",
    "Aead",
    "CrashRefuted",
    "Datagram",
    "DeathDenied",
    "DropReason",
    "Event",
    "ForeignKeys",
    "ForeignKeysChanged",
    "GossipError",
    "GossipSettings",
    "JoinFailed",
    "JoinFailure",
    "JoinSucceeded",
    "Keyring",
    "KeyringError",
    "LeaveDone",
    "Member",
    "MemberCrashed",
    "MemberHeard",
    "MemberJoined",
    "MemberLeft",
    "MemberState",
    "MemberUpdated",
    "Membership",
    "Random",
    "SettingsError",
    "SocketAddress",
    "StreamId",
    "StreamRequest",
    "StreamWrite",
    "SuspectsChanged",
    "SuspicionDenied",
    "Transport",
    "UserMessage",
    "derive_key",
    "hashed_key",
    "parse_settings",
]
