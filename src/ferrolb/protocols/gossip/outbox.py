"""Builds outgoing datagrams: piggybacks gossip, then compresses and encrypts."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.protocols.gossip.constants import COMPRESS_MIN_BYTES
from ferrolb.protocols.gossip.framing import (
    COMPOUND_HEAD_BYTES,
    COMPOUND_PART_BYTES,
    COMPOUND_PARTS_MAX,
    compound,
    compressed,
    with_checksum,
)
from ferrolb.protocols.gossip.keyring import OVERHEAD_BYTES, Keyring
from ferrolb.protocols.gossip.values import Datagram, SocketAddress

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.protocols.gossip.broadcasts import Broadcasts
    from ferrolb.protocols.gossip.settings import GossipSettings

_NO_AAD: Final = b""
"""The additional authenticated data of a datagram: empty, because labels are not used."""


class Outbox:
    """Builds outgoing datagrams, and queues them until `drain`."""

    def __init__(
        self, settings: GossipSettings, keyring: Keyring | None, broadcasts: Broadcasts
    ) -> None:
        self._settings = settings
        self._keyring = keyring if settings.verify_outgoing else None
        self._broadcasts = broadcasts
        self._datagrams: list[Datagram] = []
        sealing = OVERHEAD_BYTES if self._keyring is not None else 0
        self._room_bytes = settings.udp_buffer_size - COMPOUND_HEAD_BYTES - sealing

    @property
    def room_bytes(self) -> int:
        """The bytes of a datagram that are available for messages and their length fields."""
        return self._room_bytes

    def send(self, to: SocketAddress, message: bytes, *, limit: int) -> None:
        """Send a message, and gossip with it as far as there is room."""
        room = self._room_bytes - COMPOUND_PART_BYTES - len(message)
        if news := self._gossip(room, limit):
            self.send_bare(to, [message, *news])
        else:
            self.send_uncompressed(to, message)

    def gossip(self, to: SocketAddress, *, limit: int, has_checksum: bool) -> bool:
        """Send a datagram of only queued membership broadcasts; return whether there were any."""
        messages = self._gossip(self._room_bytes, limit)
        if messages:
            self.send_bare(to, messages, has_checksum=has_checksum)
        return bool(messages)

    def send_bare(
        self, to: SocketAddress, messages: Sequence[bytes], *, has_checksum: bool = False
    ) -> None:
        """Send messages in one datagram, without piggybacked gossip."""
        content = messages[0] if len(messages) == 1 else compound(messages)
        if self._settings.has_compression and len(content) >= COMPRESS_MIN_BYTES:
            content = min(compressed(content), content, key=len)
        if has_checksum:
            content = with_checksum(content)
        self.send_uncompressed(to, content)

    def send_uncompressed(self, to: SocketAddress, content: bytes) -> None:
        """Only encrypt and send: LZW in Python is too slow for frequent or urgent messages."""
        if self._keyring is not None:
            content = self._keyring.seal(content, _NO_AAD)
        self._datagrams.append(Datagram(to, content))

    def drain(self) -> list[Datagram]:
        """Return the queued outgoing datagrams, and clear the queue."""
        datagrams, self._datagrams = self._datagrams, []
        return datagrams

    def _gossip(self, room: int, limit: int) -> list[bytes]:
        messages = self._broadcasts.take(room, overhead_bytes=COMPOUND_PART_BYTES, limit=limit)
        return messages[: COMPOUND_PARTS_MAX - 1]
