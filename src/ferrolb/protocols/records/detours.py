"""Other ways to a speaker that acknowledges no datagram: TCP, and a third speaker.

The gossip keeps a member that it reaches in either way. So the messages take the same ways, or
speakers would wait for a member that cannot hear them.

A datagram on a detour follows the bytes `FD` and the ids of two nodes: the one that it goes *via*,
and its target. If the two are the same, it travels by TCP.

The speaker retries every second with a different relay. The receiver replies the way the message
arrived: by TCP or through the relay. Both then send each message by UDP and by that detour, until
UDP is faster in both directions.

A member suspected of having crashed gets no detoured messages.
"""

from __future__ import annotations

import hashlib
from functools import lru_cache
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model import NodeName

_MAGIC: Final = b"FD"
_VIA: Final = slice(2, 10)
_TARGET: Final = slice(10, 18)

_MAX_LAG: Final = 2**16
"""A copy lags by fewer sequence numbers than this. A restarted speaker begins at a random one."""


class Packet(NamedTuple):
    """Bytes for another node's speaker."""

    node: NodeName
    data: bytes
    is_tcp: bool = False


class _Arrival(NamedTuple):
    """The latest message that came from a speaker without a detour."""

    sequence: int
    is_repeated: bool
    """Whether it came more than once, which suggests that the acknowledgements get lost."""


class Detours:
    """Wraps and unwraps datagrams, and remembers which speakers need a detour."""

    def __init__(self, node: NodeName) -> None:
        self._node = node
        self._members: dict[bytes, NodeName] = {}
        self._via: dict[NodeName, NodeName] = {}
        self._tries: dict[NodeName, int] = {}
        self._direct: dict[NodeName, _Arrival] = {}
        self._blocked: set[NodeName] = set()  # their latest acknowledgement took a detour

    def set_members(self, names: Iterable[NodeName]) -> None:
        """Set the other speakers that keep records, and that the gossip does not suspect."""
        self._members = {_id(name): name for name in names}
        known = {*self._members.values()}
        self._via = {name: via for name, via in self._via.items() if {name, via} <= known}
        self._tries = {name: tries for name, tries in self._tries.items() if name in known}
        self._direct = {name: latest for name, latest in self._direct.items() if name in known}
        self._blocked &= known

    def remembered(self, to: NodeName, data: bytes) -> list[Packet]:
        """Return a copy of a datagram for the detour that has last worked, if one was needed."""
        return [_wrap(to, self._via[to], data)] if to in self._via else []

    def try_next(self, to: NodeName, data: bytes) -> list[Packet]:
        """Return copies of a datagram for TCP, and for the next of the third speakers."""
        if _id(to) not in self._members:
            return []
        thirds = [name for name in self._members.values() if name != to]
        tries = self._tries[to] = self._tries.get(to, int.from_bytes(_id(self._node))) + 1
        ways = (to, thirds[tries % len(thirds)]) if thirds else (to,)
        return [_wrap(to, via, data) for via in ways]

    def onward(self, data: bytes) -> Packet | None:
        """Return the packet to pass on, if these bytes go via this node to another member."""
        is_via_here = data.startswith(_MAGIC) and data[_VIA] == _id(self._node)
        target = self._members.get(data[_TARGET]) if is_via_here else None
        return None if target is None else Packet(target, data)

    def unwrap(self, data: bytes) -> bytes | None:
        """Return the datagram in these bytes; None if it is for another node."""
        if not data.startswith(_MAGIC):
            return data
        return data[_TARGET.stop :] if data[_TARGET] == _id(self._node) else None

    def on_message(self, sender: NodeName, data: bytes, *, sequence: int) -> None:
        """Send to a speaker by the way that its message has needed."""
        if _id(sender) not in self._members:
            return
        if not data.startswith(_MAGIC):
            latest = self._direct.get(sender)
            is_repeated = latest is not None and latest.sequence == sequence
            self._direct[sender] = _Arrival(sequence, is_repeated)
        elif self._is_needless_copy(sender, sequence):
            return
        self.follow(sender, data)

    def on_acknowledged(self, sender: NodeName, data: bytes) -> None:
        """Send to a speaker by the way by which its acknowledgement has come first."""
        self.follow(sender, data)
        if sender in self._via:
            self._blocked.add(sender)
        else:
            self._blocked.discard(sender)

    def reply(self, sender: NodeName, data: bytes, *, answer: bytes) -> Packet:
        """Return the packet that takes `answer` back the way by which `data` has come."""
        via = self._way_of(sender, data)
        return Packet(sender, answer) if via is None else _wrap(sender, via, answer)

    def follow(self, sender: NodeName, data: bytes) -> None:
        """Send to a speaker by the way by which these bytes have come from it."""
        via = self._way_of(sender, data)
        if via is None:
            self._via.pop(sender, None)
        else:
            self._via[sender] = via

    def _way_of(self, sender: NodeName, data: bytes) -> NodeName | None:
        """Return the node via which these bytes have come; None if no detour leads back."""
        if data.startswith(_MAGIC) and _id(sender) in self._members:
            return self._members.get(data[_VIA], sender)
        return None

    def _is_needless_copy(self, sender: NodeName, sequence: int) -> bool:
        """Return whether UDP was faster than a message's detour, and seems to work both ways.

        If such a copy began a detour, two speakers would keep each other on theirs for ever.
        """
        latest = self._direct.get(sender)
        if latest is None or latest.is_repeated or sender in self._blocked:
            return False
        return (latest.sequence - sequence) % 2**32 < _MAX_LAG


def _wrap(to: NodeName, via: NodeName, data: bytes) -> Packet:
    return Packet(via, _MAGIC + _id(via) + _id(to) + data, is_tcp=via == to)


@lru_cache(maxsize=8192)  # more than a speaker knows members
def _id(name: NodeName) -> bytes:
    return hashlib.sha256(name.encode()).digest()[:8]
