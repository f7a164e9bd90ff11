"""One speaker's copy of all layer-2 address owners (records) and nodes' interfaces (facts).

The author of a change sends it to every speaker. Missed changes are found by comparing checksums
(digests): with a few speakers at the start, and later with a random one every `DIGEST_S`.

Each new owner of an address raises the record's *term*. Of two records the higher term wins,
and a tie goes to the lower `rank`, so the order in which they arrive does not matter.
"""

from __future__ import annotations

import zlib
from contextlib import contextmanager
from dataclasses import dataclass, replace
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.model.deadlines import DueQueue
from ferrolb.protocols.codec import WireError
from ferrolb.protocols.records.channel import Channel
from ferrolb.protocols.records.entries import (
    BUCKETS,
    MAX_TERM,
    PART_BYTES,
    Complete,
    Digest,
    FactsPart,
    Record,
    encode_entry,
)
from ferrolb.protocols.records.facts import Facts, decode_facts, encode_facts

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Sequence

    from ferrolb.model import IPAddress, NodeName
    from ferrolb.protocols.records.entries import Entry, Message

    type Key = IPAddress | NodeName
    """Of a record, its address; of facts, their node."""

DIGEST_S: Final = 15.0
"""Seconds between two checks for missed updates, by comparing checksums with a random speaker."""

DEFER_S: Final = 1.0
"""How long deferred records wait for more. It is less than a successor's turn."""

FIRST_PEERS: Final = 3
"""How many speakers a starting speaker asks for the addresses' owners.

Asking only one is not enough, since that one may be shutting down, or have been cut off until now.
"""

OTHERS_S: Final = 0.1
"""How long after the first of these answers a starting speaker waits for the others."""

UNUSED_S: Final = 60.0
"""Seconds to keep replicated data about an address or node that this speaker does not know.

The speaker that sent the data may have learned of a new Service or node before this one.
"""

RELEASED_S: Final = 2.0
"""Seconds for which an address's owner is remembered after its Service is gone.

It is short, so that a later Service with that address gets a newly elected node.
"""

MAX_UNUSED: Final = 65_536
"""The most replicated entries about addresses and nodes that this speaker has not seen itself.

They take a few megabytes. Entries about the Services and nodes that it knows are not limited.
"""

MAX_FACTS_BYTES: Final = 64 * PART_BYTES
"""Most bytes of one node's published interfaces and state: about 700 dual-stack interfaces."""


@dataclass(frozen=True, slots=True)
class FactsChanged:
    """The event that another node's published interfaces or failover state have changed."""

    node: NodeName
    is_mark_alone: bool = False
    """Whether only the speaker's gossip metadata or its node's MAC addresses changed."""


class _Stored(NamedTuple):
    entries: Sequence[Record] | Sequence[FactsPart]
    bucket: int
    checksum: int


def fits(facts: Facts) -> bool:
    """Return whether a node's encoded interfaces and state are small enough to be published."""
    return len(encode_facts(facts)) <= MAX_FACTS_BYTES


class Replica:
    """One speaker's copy of all address owners and nodes' interfaces, synchronized with others."""

    def __init__(
        self,
        node: NodeName,
        *,
        rank: Callable[[Record], bytes],
        chance: Callable[[], float],
        relays_to: Callable[[NodeName], bool] = lambda _: False,
        expects: Callable[[NodeName], bool] = lambda _: True,
    ) -> None:
        """Create an empty copy of the address owners and node data.

        Args:
            node: this node.
            rank: breaks the tie between two equally new records of an address; the lower wins.
            chance: returns a random number from 0 to below 1.
            relays_to: whether to tell a given node when another has taken its address. The new
                owner does that too, but may stop before its message arrives.
            expects: whether a given node should have a speaker. Others get few repetitions.
        """
        self._relays_to = relays_to
        self._node = node
        self._rank = rank
        self._chance = chance
        self.channel: Final = Channel(node, first_sequence=int(chance() * 2**32), expects=expects)
        self.records: Final[dict[IPAddress, Record]] = {}
        self.facts: Final[dict[NodeName, Facts]] = {}
        self.is_complete = False
        """Whether other speakers have told this one, since its start, who owns each address."""
        self.refused = 0
        """The count of malformed messages from speakers, and entries dropped at `MAX_UNUSED`."""
        self._stored: dict[Key, _Stored] = {}
        self._used: set[Key] = {node}
        self._unused: dict[Key, float] = {}  # stored keys that are not used, the oldest first
        self._released: DueQueue[Key] = DueQueue()
        self._versions: dict[NodeName, int] = {}
        self._arriving: dict[NodeName, list[FactsPart]] = {}  # by sender
        self._members: Sequence[NodeName] = ()
        self._started: Collection[NodeName] = ()
        self._asked: dict[NodeName, bool] = {}  # at the start; whether each has answered
        self._first_sequences: dict[NodeName, int] = {}  # by sender, since start or reconnection
        self._digest_at = inf
        self._is_deferring = False
        self._deferred: list[IPAddress] = []
        self._deferred_until = inf
        self.enough_at = inf
        """From when the answers so far must do, although `is_complete` is false."""

    def on_members(
        self, members: Sequence[NodeName], *, started: Collection[NodeName], now: float
    ) -> None:
        """Set the speakers to replicate address owners with, and synchronize with new ones.

        `started` are those of them that have finished starting.
        """
        joined = sorted(set(members).difference(self._members))
        self._members = members
        self._started = started
        self._digest_at = min(self._digest_at, now + DIGEST_S * self._chance())
        self._arriving = {name: parts for name, parts in self._arriving.items() if name in members}
        if not self.is_complete:
            for name in sorted(members, key=lambda name: name not in started)[:FIRST_PEERS]:
                if name not in self._asked:
                    self._asked[name] = False
                    self._send_digest(name, now=now)
            self._check_complete(now)
        elif joined and self._chance() * len(members) < FIRST_PEERS:  # a partition may have ended
            self._send_digest(self._pick(joined), now=now)
        if self._node in self._stored:
            for name in joined:
                self.channel.send(name, self._stored[self._node].entries, now=now)

    def on_reconnected(self) -> None:
        """Note that this node was cut off, so each speaker's next datagram may be an old one."""
        self._first_sequences.clear()

    def catch_up(self, members: Sequence[NodeName], *, now: float) -> None:
        """Ask a few of these speakers for the address owners and node data that this one lacks.

        Each of them ends its reply with a `Complete` message.
        """
        for name in members[:FIRST_PEERS]:
            self._send_digest(name, now=now)

    @contextmanager
    def deferring(self, *, now: float) -> Iterator[None]:
        """Tell only the old owner of the records that the block writes, until `tell_deferred`.

        The others may be taking over too, and reading records would delay their frames. For the
        same reason, the next comparison is put off.
        """
        self._deferred_until = now + DEFER_S
        self._digest_at = max(self._digest_at, now + DIGEST_S)
        self._is_deferring = True
        try:
            yield
        finally:
            self._is_deferring = False

    def tell_deferred(self, *, now: float) -> None:
        """Send the deferred records to all speakers."""
        if records := [*filter(None, map(self.records.get, self._deferred))]:
            self.tell_all(records, now=now)
        self._deferred = []
        self._deferred_until = inf

    def use(self, key: Key) -> None:
        """Keep the replicated data about an address or node from expiring, as it is in use."""
        self._used.add(key)
        self._unused.pop(key, None)
        self._released.discard(key)

    def revive(self, ip: IPAddress, *, now: float) -> None:
        """Keep the record of an address's owner from expiring, because a Service has the address.

        If the record was about to expire, send it to the owning node, which may have dropped its
        copy.
        """
        if ip in self._released and (record := self.records[ip]).node != self._node:
            self.channel.send(record.node, (record,), now=now)
        self.use(ip)

    def release(self, key: Key, *, now: float) -> None:
        """Let an address's ownership record, or a node's published data, expire as unused."""
        self._used.discard(key)
        if key in self._stored:
            self._unused[key] = now
        if key in self.records:
            self._released.set(key, now + RELEASED_S)

    def is_released(self, ip: IPAddress) -> bool:
        """Return whether an address still has the record from a Service that is gone."""
        return ip in self._released

    def write(self, record: Record, *, now: float) -> bool:
        """Store a record and tell all speakers, the old owner first; False if it is no news."""
        before = self.records.get(record.ip)
        if not self.merge(record, now=now):
            return False
        if before is not None and before.node != self._node:
            self.channel.send(before.node, (record,), now=now)
        if self._is_deferring:
            self._deferred.append(record.ip)
        else:
            self.tell_all((record,), now=now)
        return True

    def publish(self, facts: Facts, *, now: float) -> None:
        """Store this node's interfaces and failover state, and send them to all other speakers.

        Raises:
            WireError: they exceed `MAX_FACTS_BYTES`; the former ones stay in force.
        """
        data = encode_facts(facts)
        if len(data) > MAX_FACTS_BYTES:
            raise WireError(f"facts of {len(data)} bytes exceed the limit of {MAX_FACTS_BYTES}")
        version = min(self._versions.get(self._node, 0) + 1, MAX_TERM)
        pieces = [data[at : at + PART_BYTES] for at in range(0, len(data), PART_BYTES)]
        parts = [
            FactsPart(self._node, version, index, len(pieces), piece)
            for index, piece in enumerate(pieces)
        ]
        self.facts[self._node] = facts
        self._versions[self._node] = version
        self._store(self._node, parts, now)
        self.tell_all(parts, now=now)

    def tell_all(self, entries: Sequence[Entry], *, now: float) -> None:
        """Queue ownership records or other messages for delivery to every other speaker."""
        for name in self._members:
            self.channel.send(name, entries, now=now)

    def merge(self, record: Record, *, now: float) -> bool:
        """Store a record of which node owns an address, if it supersedes the known record.

        Return whether it was stored. It is not sent to other speakers.
        """
        known = self.records.get(record.ip)
        if known is not None and not self._supersedes(record, known):
            return False
        if not self._store(record.ip, (record,), now):
            return False
        self.records[record.ip] = record
        return True

    def on_datagram(
        self, data: bytes, *, now: float
    ) -> tuple[NodeName | None, list[Entry | FactsChanged]]:
        """Merge a speaker's datagram; return its sender and the messages to act on.

        Ownership records that are already known or superseded are left out.
        """
        try:
            message = self.channel.on_datagram(data, now=now)
        except WireError:
            self.refused += 1
            return None, []
        if message is None:
            return None, []
        sender = message.sender
        may_be_old = message.entries is not None and self._is_first_datagram(message)
        news: list[Entry | FactsChanged] = []
        for entry in message.entries or ():
            match entry:
                case FactsPart():
                    news += self._on_part(sender, entry, now)
                case Digest():
                    self._on_digest(sender, entry, now)
                case Complete() if may_be_old:
                    self._send_digest(sender, now=now)
                case Complete() if sender in self._asked:
                    self._asked[sender] = True
                    self._check_complete(now)
                    news.append(entry)
                case Record():
                    news += self._on_record(sender, entry, now)
                case _:
                    news.append(entry)
        return sender, news

    def next_deadline(self) -> float:
        """Return when the next datagram, checksum comparison or expiry of a record is due."""
        times = (self._digest_at, self.channel.next_deadline(), self._released.next_due())
        return min(self._deferred_until, *(at for at in times if at is not None))

    def on_deadline(self, *, now: float) -> None:
        """Drop expired ownership records, and send a random speaker our checksums, when due."""
        while (released := self._released.pop(now)) is not None:
            self._forget(released[0])
        if now >= self._deferred_until:
            self.tell_deferred(now=now)
        if now < self._digest_at:
            return
        self._digest_at = now + DIGEST_S
        for key in [key for key, since in self._unused.items() if now - since >= UNUSED_S]:
            self._forget(key)
        if self._members:
            self._send_digest(self._pick(self._members), now=now)

    def _is_first_datagram(self, message: Message) -> bool:
        """Return whether this is a known speaker's first datagram since the start or reconnection.

        A speaker repeats a datagram until it is acknowledged, and newer records wait behind it. So
        the first may answer a question from before the outage, or of this node's previous process.
        """
        sender = message.sender
        if sender in self.facts or sender in self._asked:
            self._first_sequences.setdefault(sender, message.sequence)
        return self._first_sequences.get(sender) == message.sequence

    def _forget(self, key: Key) -> None:
        del self._unused[key], self._stored[key]
        if isinstance(key, str):
            del self.facts[key], self._versions[key]
            self._first_sequences.pop(key, None)
        else:
            del self.records[key]

    def _on_record(self, sender: NodeName, record: Record, now: float) -> Iterable[Record]:
        """Merge a received ownership record; return it if it supersedes the known one.

        If a node may be wrong about whether it owns the address, send it the winning record.
        """
        known = self.records.get(record.ip, record)
        if self.merge(record, now=now):
            if known.node not in {sender, record.node} and self._relays_to(known.node):
                self.channel.send(known.node, (record,), now=now)
            return (record,)
        if sender in {record.node, known.node} and known != record:
            self.channel.send(sender, (known,), now=now)
        return ()

    def precedence(self, record: Record) -> tuple[int, bytes, list[bytes], bool]:
        """Return the key by which the lower of two records supersedes the other."""
        withheld = [ip.packed for ip in record.withheld]
        return -record.term, self._rank(record), withheld, not record.is_pinned

    def _supersedes(self, record: Record, known: Record) -> bool:
        if record.term != known.term:  # as in a takeover, which need not wait for two hashes
            return record.term > known.term
        return record != known and self.precedence(record) < self.precedence(known)

    def _pick(self, names: Sequence[NodeName]) -> NodeName:
        return names[int(self._chance() * len(names))]

    def _check_complete(self, now: float) -> None:
        """Set `is_complete` once the asked speakers that have finished starting have answered.

        A speaker that is still starting may know no owners. So if all speakers are still starting,
        each of the first `FIRST_PEERS` must have replied.
        """
        trusted = [name for name in self._members if name in self._started and name in self._asked]
        answers = [self._asked.get(name, False) for name in trusted or self._members[:FIRST_PEERS]]
        self.is_complete |= bool(answers) and all(answers)
        if trusted and any(answers):
            self.enough_at = min(self.enough_at, now + OTHERS_S)

    def _store(self, key: Key, entries: Sequence[Record] | Sequence[FactsPart], now: float) -> bool:
        if key not in self._used:
            if key not in self._unused and len(self._unused) >= MAX_UNUSED:
                self.refused += 1
                return False
            self._unused[key] = now
        checksum = zlib.crc32(b"".join(map(encode_entry, entries)))
        before = self._stored.get(key)
        bucket = zlib.crc32(str(key).encode()) % BUCKETS if before is None else before.bucket
        self._stored[key] = _Stored(entries, bucket, checksum)
        return True

    def _on_part(self, sender: NodeName, part: FactsPart, now: float) -> Iterable[FactsChanged]:
        """Reassemble a node's published interfaces and state; store them and report a change."""
        parts = self._arriving.pop(sender, []) if part.index else []
        if parts and parts[-1] == part:
            parts.pop()  # a repeated datagram
        parts.append(part)
        is_in_order = len(parts) == part.index + 1 and part.count * PART_BYTES <= MAX_FACTS_BYTES
        if not is_in_order or (parts[0].node, parts[0].version) != (part.node, part.version):
            return ()
        if len(parts) < part.count:
            if sender in self._members:
                self._arriving[sender] = parts
            return ()
        try:
            facts = decode_facts(b"".join(piece.data for piece in parts))
        except WireError:
            self.refused += 1
            return ()
        node = part.node
        before = self.facts.get(node)
        if part.version < self._versions.get(node, 0):
            return ()
        if node == self._node:  # those of an earlier process, which this one must outnumber
            if before is not None and (part.version, facts) != (self._versions[node], before):
                self._versions[node] = part.version
                self.publish(before, now=now)
            return ()
        if part.version == self._versions.get(node) or not self._store(node, parts, now):
            return ()
        self.facts[node] = facts
        self._versions[node] = part.version
        is_mark_alone = before is not None and facts == replace(
            before, metadata=facts.metadata, macs=facts.macs
        )
        return () if facts == before else (FactsChanged(node, is_mark_alone),)

    def _sums(self) -> tuple[int, ...]:
        sums = [0] * BUCKETS
        for key, stored in self._stored.items():
            if key not in self._unused:
                sums[stored.bucket] = (sums[stored.bucket] + stored.checksum) % 2**32
        return tuple(sums)

    def _send_digest(self, to: NodeName, *, now: float) -> None:
        self.channel.send(to, (Digest(self._sums(), wants_digest=True),), now=now)

    def _on_digest(self, sender: NodeName, digest: Digest, now: float) -> None:
        sums = self._sums()
        parts, entries = list["Entry"](), list["Entry"]()
        if sums != digest.sums:
            for key, stored in self._stored.items():
                if sums[stored.bucket] != digest.sums[stored.bucket] and key not in self._unused:
                    (parts if isinstance(key, str) else entries).extend(stored.entries)
            if digest.wants_digest:
                entries.append(Digest(sums, wants_digest=False))
        self.channel.send(sender, parts, now=now)  # no other facts may come between these parts
        self.channel.send_backlog(sender, (*entries, Complete()), now=now)
