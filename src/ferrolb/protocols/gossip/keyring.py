"""Keys: derivation from the secret, sealing and opening (memberlist's encryption versions 0, 1).

MetalLB 0.16.2 encrypts with the secret's SHA-256, and its earlier releases with the secret's first
bytes. A speaker reads both keys. It sends with the older one to FerroLB, and to MetalLB with the
one that it last used. For a speaker that is no member yet, it tries the older one first, which
MetalLB 0.16.2 logs as an error.
"""

from __future__ import annotations

import hashlib
from typing import TYPE_CHECKING, Final, Protocol

from ferrolb.protocols.gossip.constants import DropReason
from ferrolb.protocols.gossip.errors import KeyringError, MalformedError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

KEY_BYTES: Final = 32
"""The size of the gossip's key in MetalLB since v0.14: AES-256."""

OLD_KEY_BYTES: Final = 16
"""The size of the gossip's key in MetalLB before v0.14: AES-128."""

KEY_SIZES: Final = (16, 24, 32)

NONCE_BYTES: Final = 12
TAG_BYTES: Final = 16
BLOCK_BYTES: Final = 16
"""The block size to which memberlist's encryption version 0 pads plain text (PKCS #7)."""

OVERHEAD_BYTES: Final = 1 + NONCE_BYTES + TAG_BYTES
"""Bytes that memberlist's encryption version 1 adds to a message: version, nonce and tag."""

_PADDED: Final = 0
_UNPADDED: Final = 1


class Aead(Protocol):
    """AES-GCM with one key. The caller implements it, so this package imports no crypto library.

    The method names differ from those of such libraries on purpose, so that the type checker
    rejects an unwrapped cipher object. That would raise an exception where `open` must return None.
    """

    def seal(self, nonce: bytes, data: bytes, aad: bytes) -> bytes:
        """Return cipher text and tag of `data`."""

    def open(self, nonce: bytes, data: bytes, aad: bytes) -> bytes | None:
        """Return the plain text of cipher text and tag; None, never an exception, if refused."""


def derive_key(secret: bytes, size: int = KEY_BYTES) -> bytes:
    """Return the key that MetalLB up to 0.16.1 makes of the content of the secret's file.

    It is the start of the content followed by a constant (the SHA-256 of nothing): the strength
    of the key is the strength of the secret. Fixed by compatibility.

    Raises:
        KeyringError: the secret is empty, and the key would be the constant.
    """
    if not secret:
        raise KeyringError("the secret is empty")
    return (secret + hashlib.sha256().digest())[:size]


def hashed_key(secret: bytes) -> bytes:
    """Return the key that MetalLB makes of the secret since 0.16.2."""
    return hashlib.sha256(secret).digest()


class Keyring:
    """The gossip's encryption keys: the first encrypts, and all are tried for decrypting."""

    def __init__(
        self,
        keys: Sequence[bytes],
        *,
        aead: Callable[[bytes], Aead],
        nonce: Callable[[], bytes],
        alternative: bytes | None = None,
    ) -> None:
        """Make a keyring; `nonce` returns 12 random bytes, never the same.

        The `alternative` key decrypts too, and encrypts for the peers that have no other.

        Raises:
            KeyringError: no key, or a key that is not 16, 24 or 32 bytes long.
        """
        if not keys:
            raise KeyringError("no key")
        for key in keys:
            if len(key) not in KEY_SIZES:
                raise KeyringError(f"a key has {len(key)} bytes, not 16, 24 or 32")
        self._aeads = tuple(aead(key) for key in keys)
        self._nonce = nonce
        self.alternative: Keyring | None = None
        if alternative is not None:
            self.alternative = Keyring([alternative], aead=aead, nonce=nonce)

    def seal(self, data: bytes, aad: bytes) -> bytes:
        """Encrypt with the first key, as version 1: `OVERHEAD_BYTES` longer than `data`."""
        nonce = self._nonce()
        return bytes([_UNPADDED]) + nonce + self._aeads[0].seal(nonce, data, aad)

    def open(self, data: bytes, aad: bytes) -> bytes:
        """Return the plain text that `unseal` finds."""
        return self.unseal(data, aad)[0]

    def unseal(self, data: bytes, aad: bytes) -> tuple[bytes, Keyring]:
        """Decrypt a gossip message; also return what has opened it: this, or the alternative.

        Raises:
            MalformedError: no key fits, or the message is not encrypted.
        """
        if len(data) < OVERHEAD_BYTES or data[0] not in (_PADDED, _UNPADDED):
            raise MalformedError(DropReason.PLAINTEXT, "not encrypted")
        nonce, sealed = data[1 : 1 + NONCE_BYTES], data[1 + NONCE_BYTES :]
        for aead in self._aeads:
            plain = aead.open(nonce, sealed, aad)
            if plain is not None:
                return (_strip_padding(plain) if data[0] == _PADDED else plain), self
        if self.alternative is not None:
            return self.alternative.unseal(data, aad)
        raise MalformedError(DropReason.UNDECRYPTABLE, "no key fits")


def _strip_padding(plain: bytes) -> bytes:
    size = plain[-1] if plain else 0
    if not 1 <= size <= BLOCK_BYTES or plain[-size:] != bytes([size]) * size:
        raise MalformedError(DropReason.MALFORMED, "bad padding")
    return plain[:-size]
