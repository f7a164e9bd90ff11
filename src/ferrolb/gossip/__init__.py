"""Membership of the speakers: the protocol of hashicorp/memberlist, without I/O.

Pure: datagrams, stream bytes and `now` come in; datagrams, stream writes and membership events go
out. Sockets are the shell's (`net`), and so is the cipher, which is handed in.
"""

from __future__ import annotations

from ferrolb.gossip.constants import INCOMING_STREAMS_MAX, DropReason
from ferrolb.gossip.errors import GossipError, KeyringError, SettingsError
from ferrolb.gossip.keyring import KEY_BYTES, OLD_KEY_BYTES, Aead, Keyring, derive_key
from ferrolb.gossip.membership import Membership
from ferrolb.gossip.settings import LAN, WAN, GossipSettings, parse_settings
from ferrolb.gossip.values import (
    CrashRefuted,
    Datagram,
    DeathDenied,
    Event,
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
    "UserMessage",
    "derive_key",
    "parse_settings",
]
