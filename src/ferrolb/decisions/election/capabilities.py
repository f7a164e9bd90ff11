"""What other speakers can do, by their gossip metadata.

A speaker publishes one number, such as `#2`. Each includes those before it:

| protocol | speakers | adds |
|---|---|---|
| 0 | MetalLB, FerroLB up to 0.5, `--failover-profile=metallb` | |
| 1 | FerroLB 0.6 | records, echoes, lifelines, stand-ins, failback, `spread`, long metadata |
| 2 | later ones | a record for each address, which names its election key |
| 3 | this release | ranks a speaker without the API server last; detours for its messages |
| | | announces a shared address by the endpoints of all its Services |

Within protocol 0, single words tell the releases apart. Give a new ability a new number, or a word
if it also applies with `--failover-profile=metallb`.
"""

from __future__ import annotations

from functools import lru_cache
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.election.metadata import DRAINS, knows_preferences, words

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

RECORDS: Final = 1
RECORD_PER_ADDRESS: Final = 2
API_REPORTS: Final = 3
DETOURS: Final = 3
SHARERS: Final = 3

PROTOCOL: Final = 3
"""The protocol of this release."""


def knows_draining(metadata: bytes) -> bool:
    """Return whether a speaker's gossip metadata has the flag `DRAINS`.

    When electing the node to announce a Service, such a speaker avoids nodes on which the Service's
    endpoints are terminating.
    """
    return DRAINS + b" " in metadata + b" " and knows_preferences(metadata)


@lru_cache(maxsize=8192)  # more than a speaker knows members
def protocol_of(metadata: bytes) -> int:
    """Return the failover protocol version in a speaker's gossip metadata."""
    return max(
        (int(word) for word in words(metadata, b"#") if word.isdecimal() and len(word) < 10),
        default=0,
    )


def keeps_lifelines(metadata: bytes) -> bool:
    """Return whether a speaker, by its metadata, keeps idle TCP connections to detect crashes."""
    return protocol_of(metadata) >= RECORDS


def reads_full_metadata(metadata: bytes) -> bool:
    """Return whether a speaker reads the metadata that exceeds the gossip's limit."""
    return protocol_of(metadata) >= RECORDS


def knows_placement(metadata: bytes) -> bool:
    """Return whether a speaker elects each address of a Service, and follows their placement."""
    return b" +place" in metadata


def all_know_failback(members: Collection[bytes]) -> bool:
    """Return whether these speakers delay a failback. Those of 0.5 do so only among themselves."""
    have_records = all(protocol_of(metadata) >= RECORDS for metadata in members)
    return bool(members) and (
        have_records or all(b" +failback" in metadata for metadata in members)
    )


class OldestProtocol:
    """The lowest protocol among the speakers. One that has left counts for the restart grace.

    Protocols from `RECORD_PER_ADDRESS` on count as that one, because their records are alike.
    """

    def __init__(self, *, grace_s: float) -> None:
        self._grace_s = grace_s
        self._until = {RECORD_PER_ADDRESS: inf}

    def on_members(self, protocols: Iterable[int], *, now: float) -> None:
        """Follow the protocols of the gossip's members."""
        present = set(protocols)
        for older in range(RECORD_PER_ADDRESS):
            left = min(self.until(older), now + self._grace_s)
            self._until[older] = inf if older in present else left

    def at(self, now: float) -> int:
        """Return the lowest protocol that counts at this time."""
        return min(protocol for protocol, until in self._until.items() if now < until)

    def until(self, protocol: int) -> float:
        """Return until when a protocol counts."""
        return self._until.get(protocol, -inf)
