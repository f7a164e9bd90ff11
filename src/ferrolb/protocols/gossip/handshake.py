"""The messages on a lifeline: an idle TCP connection between speakers whose end reveals a crash.

The opener sends a hello as a memberlist user message, which every gossip member can read. Each side
then proves its identity by repeating the other's random challenge, encrypted like the gossip, so a
proof cannot be replayed. A goodbye precedes an intentional close.
"""

from __future__ import annotations

import struct
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.model import NodeName
from ferrolb.protocols.gossip.errors import MalformedError
from ferrolb.protocols.gossip.keyring import OVERHEAD_BYTES

if TYPE_CHECKING:
    from ferrolb.protocols.gossip.keyring import Keyring

TOKEN_BYTES: Final = 16
"""The length of the handshake's random values: challenges, and the ID of a speaker's process."""

GOODBYE: Final = b"\0"
"""The byte sent before closing a crash-detection connection, so that the FIN means no crash.

The receiver takes any byte after the handshake as a goodbye. It is not authenticated, since an
attacker could hide a crash just as well by forging a TCP reset.
"""

_TAG: Final = b"ferrolb lifeline 1 "
_PROOF: Final = struct.Struct(f"!{TOKEN_BYTES}s{TOKEN_BYTES}s{TOKEN_BYTES}sI")


class Hello(NamedTuple):
    """The first message on a crash-detection connection: the opener's name and random challenge."""

    challenge: bytes
    sender: NodeName


class Proof(NamedTuple):
    """The answer to a challenge on a crash-detection connection; it names the sender's process."""

    response: bytes
    """The random challenge that the receiver sent, repeated to show that this is no replay."""
    challenge: bytes
    process: bytes
    incarnation: int


def encode_hello(hello: Hello) -> bytes:
    """Encode the first message of a crash-detection connection as a user message's payload."""
    return _TAG + hello.challenge + hello.sender.encode()


def decode_hello(data: bytes) -> Hello | None:
    """Decode the first message of a crash-detection connection; None for another user message."""
    if not data.startswith(_TAG):
        return None
    body = data.removeprefix(_TAG)
    return Hello(body[:TOKEN_BYTES], NodeName(body[TOKEN_BYTES:].decode(errors="replace")))


def proof_bytes(keyring: Keyring | None) -> int:
    """Return the fixed size of the answer to a handshake's challenge, with any encryption."""
    return _PROOF.size + (0 if keyring is None else OVERHEAD_BYTES)


def encode_proof(proof: Proof, keyring: Keyring | None, *, sender: str, receiver: str) -> bytes:
    """Encode the answer to a challenge on a crash-detection connection.

    With a key it is valid between these members only, in this direction.
    """
    data = _PROOF.pack(*proof)
    return data if keyring is None else keyring.seal(data, _direction(sender, receiver))


def decode_proof(
    data: bytes, keyring: Keyring | None, *, sender: str, receiver: str
) -> Proof | None:
    """Decode the answer to a challenge on a crash-detection connection; None if it is invalid."""
    try:
        plain = data if keyring is None else keyring.open(data, _direction(sender, receiver))
    except MalformedError:
        return None
    return Proof(*_PROOF.unpack(plain)) if len(plain) == _PROOF.size else None


def _direction(sender: str, receiver: str) -> bytes:
    return _TAG + f"{sender} {receiver}".encode()
