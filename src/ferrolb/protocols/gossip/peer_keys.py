"""Chooses for each peer between a keyring and its alternative.

MetalLB reads only the alternative since 0.16.2, and only the usual key before. Its members are
*foreign*: they have no metadata. Each gets the key that it has last used. FerroLB's members get
the usual key, which all its releases read. So the alternative disappears with the last member that
needs it, and an earlier release can return.

Only a message that a key has opened is evidence.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ferrolb.protocols.gossip.keyring import Keyring
    from ferrolb.protocols.gossip.values import SocketAddress

GUESTS_MAX: Final = 128
"""The most non-members whose key is remembered; a replayed datagram can have any source."""


class ForeignKeys(Enum):
    """What is known about the keys of the members without metadata."""

    UNKNOWN = auto()
    """There are such members, and none has shown its key: usually for a round trip."""
    USUAL = auto()
    """At least one uses the usual key, or there is no alternative."""
    ALTERNATIVE = auto()
    """All that have shown a key use the alternative, or there is no such member."""


@dataclass(slots=True, kw_only=True)
class _Peer:
    is_foreign: bool
    keyring: Keyring | None = None
    """None until the peer has shown its key."""


class PeerKeys:
    """The keys of the live members, and for a short time those of other peers."""

    def __init__(self, keyring: Keyring | None) -> None:
        self._usual = keyring
        self._alternative = None if keyring is None else keyring.alternative
        self._members: dict[SocketAddress, _Peer] = {}
        # how many foreign members have each key
        self._foreign: Counter[Keyring | None] = Counter()
        # foreign members whose key is unknown, and that `next_to_ask` has not returned
        self._unasked: dict[SocketAddress, None] = {}
        # until when non-members get the alternative
        self._guests: dict[SocketAddress, float] = {}

    @property
    def foreign_keys(self) -> ForeignKeys:
        """Which keys the foreign members have shown."""
        if self._alternative is None or self._foreign[self._usual]:
            return ForeignKeys.USUAL
        if self._foreign[None] and not self._foreign[self._alternative]:
            return ForeignKeys.UNKNOWN
        return ForeignKeys.ALTERNATIVE

    def keyring_for(self, address: SocketAddress) -> Keyring | None:
        """Return what to encrypt with. A foreign member is at first taken to be like the others."""
        peer = self._members.get(address)
        if peer is None:
            return self._alternative if address in self._guests else self._usual
        if peer.keyring is not None:
            return peer.keyring
        if peer.is_foreign and self.foreign_keys is ForeignKeys.ALTERNATIVE:
            return self._alternative
        return self._usual

    def next_to_ask(self) -> SocketAddress | None:
        """Return, once each, the foreign members whose key is unknown."""
        return self._unasked.popitem()[0] if self._unasked else None

    def on_alive(self, address: SocketAddress, *, is_foreign: bool) -> None:
        """Note a live member. If it has replaced the other product, its key is unknown again."""
        if self._alternative is None:
            return
        known = self._members.get(address)
        if known is not None and known.is_foreign == is_foreign:
            return
        self.on_gone(address)
        self._members[address] = _Peer(is_foreign=is_foreign)
        if is_foreign:
            self._foreign[None] += 1
            self._unasked[address] = None

    def on_gone(self, address: SocketAddress) -> None:
        """Forget a member's key: the next process at its address may be of any release."""
        self._guests.pop(address, None)
        self._unasked.pop(address, None)
        peer = self._members.pop(address, None)
        if peer is not None and peer.is_foreign:
            self._foreign[peer.keyring] -= 1

    def on_used(
        self, address: SocketAddress, keyring: Keyring | None, *, is_only_key: bool = False
    ) -> None:
        """Note the key of a member's message; `is_only_key` if it has refused the other one.

        One of FerroLB's may use the alternative because it takes this member for its predecessor.
        If that counted, the two would keep each other at the alternative for ever.
        """
        peer = self._members.get(address)
        if peer is None or keyring is None or keyring is peer.keyring:
            return
        if peer.is_foreign:
            self._foreign[peer.keyring] -= 1
            self._foreign[keyring] += 1
            self._unasked.pop(address, None)
        if peer.is_foreign or is_only_key or keyring is self._usual:
            peer.keyring = keyring

    def lend(self, address: SocketAddress, keyring: Keyring | None, *, until: float) -> None:
        """Use a key for a while, if the peer is no member."""
        self._guests.pop(address, None)
        if keyring is None or keyring is self._usual or address in self._members:
            return
        self._guests[address] = until
        if len(self._guests) > GUESTS_MAX:
            del self._guests[next(iter(self._guests))]

    def expire(self, *, now: float) -> None:
        """Forget the keys of non-members whose time is over."""
        if self._guests:
            self._guests = {guest: until for guest, until in self._guests.items() if now < until}
