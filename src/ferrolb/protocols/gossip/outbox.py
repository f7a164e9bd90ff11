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
    from ferrolb.protocols.gossip.peer_keys import PeerKeys
    from ferrolb.protocols.gossip.settings import GossipSettings

_NO_AAD: Final = b""
"""The additional authenticated data of a datagram: empty, because labels are not used."""


class Outbox:
    """Builds outgoing datagrams, and queues them until `drain`."""

    def __init__(
        self, settings: GossipSettings, keyring: Keyring | None, broadcasts: Broadcasts
    ) -> None:
        self._settings = settings
        self._broadcasts = broadcasts
        self._queued: list[tuple[SocketAddress, bytes]] = []
        sealing = OVERHEAD_BYTES if keyring is not None and settings.verify_outgoing else 0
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
        self._queued.append((to, content))

    def drain(self, keys: PeerKeys) -> list[Datagram]:
        """Return the queued datagrams, each encrypted for its receiver, and clear the queue."""
        queued, self._queued = self._queued, []
        return [Datagram(to, self._seal(content, keys.keyring_for(to))) for to, content in queued]

    def _seal(self, content: bytes, keyring: Keyring | None) -> bytes:
        if keyring is None or not self._settings.verify_outgoing:
            return content
        return keyring.seal(content, _NO_AAD)

    def _gossip(self, room: int, limit: int) -> list[bytes]:
        messages = self._broadcasts.take(room, overhead_bytes=COMPOUND_PART_BYTES, limit=limit)
        return messages[: COMPOUND_PARTS_MAX - 1]
