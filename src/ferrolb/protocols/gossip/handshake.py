"""The messages on a lifeline: hello, a proof from each side, and goodbye.

The hello is a user message, which every member can read. Each proof is encrypted like the gossip
and repeats a random challenge of the other side, so a recorded one is useless.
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
"""Length of a challenge, and of the random identity of a process."""

GOODBYE: Final = b"\0"
"""Any byte after the proof is a goodbye. It needs no key: a forged reset has the same effect."""

_TAG: Final = b"ferrolb lifeline 1 "
_PROOF: Final = struct.Struct(f"!{TOKEN_BYTES}s{TOKEN_BYTES}s{TOKEN_BYTES}sI")


class Hello(NamedTuple):
    """The first message, from the member that has connected."""

    challenge: bytes
    sender: NodeName


class Proof(NamedTuple):
    """Says which process holds this end of the connection."""

    response: bytes
    """The receiver's challenge."""
    challenge: bytes
    process: bytes
    incarnation: int


def encode_hello(hello: Hello) -> bytes:
    """Encode a lifeline's hello as the payload of a user message."""
    return _TAG + hello.challenge + hello.sender.encode()


def decode_hello(data: bytes) -> Hello | None:
    """Return the hello in a user message; None if it is another message."""
    if not data.startswith(_TAG):
        return None
    body = data.removeprefix(_TAG)
    return Hello(body[:TOKEN_BYTES], NodeName(body[TOKEN_BYTES:].decode(errors="replace")))


def proof_bytes(keyring: Keyring | None) -> int:
    """Return the length of every proof."""
    return _PROOF.size + (0 if keyring is None else OVERHEAD_BYTES)


def encode_proof(proof: Proof, keyring: Keyring | None, *, sender: str, receiver: str) -> bytes:
    """Return the proof; with a key it is valid between these members only, in this direction."""
    data = _PROOF.pack(*proof)
    return data if keyring is None else keyring.seal(data, _direction(sender, receiver))


def decode_proof(
    data: bytes, keyring: Keyring | None, *, sender: str, receiver: str
) -> Proof | None:
    """Decrypt and decode a lifeline's proof; None if it is invalid."""
    try:
        plain = data if keyring is None else keyring.open(data, _direction(sender, receiver))
    except MalformedError:
        return None
    return Proof(*_PROOF.unpack(plain)) if len(plain) == _PROOF.size else None


def _direction(sender: str, receiver: str) -> bytes:
    return _TAG + f"{sender} {receiver}".encode()
