"""A speaker's *mark*: its gossip metadata, which says which election rules it supports.

MetalLB up to 0.16.1 knows no `preferredNodeSelectors`, and announces a shared address also through
an advertisement that selects Services. Where one of its speakers elects so and the others do not,
an address has two owners or none.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

MARK: Final = b"ferrolb/1"
"""Our speakers' metadata in the gossip: a name, and the number of the newest rules that they know.
A later version with further rules counts up, and knows these too. MetalLB's speakers say nothing,
whatever their version; neither does FerroLB before this mark."""

MARK_WATCHING: Final = b"ferrolb/2"
"""The start of the metadata of speakers up to 0.5 that ping each other many times a second."""

DRAINS: Final = b" +drain"
"""The gossip metadata flag of a speaker that avoids nodes with terminating endpoints.

Such a speaker also lists its BGP sessions. Earlier releases ignore words that they do not know.
"""

PROTOCOL: Final = 1
"""What a speaker can do, as one number. Its word in the mark is `#1`.

| number | adds |
|---|---|
| 0 | MetalLB's speakers, FerroLB's up to 0.5, and those with `--failover-profile=metallb` |
| 1 | records of ownership, echoes, lifelines, standing in, failback, `spread`, long marks |
"""

MAX_BYTES: Final = 512
"""The gossip's limit on what a speaker publishes about itself."""

_MORE: Final = b" +more"

_MARK: Final = re.compile(rb"ferrolb/([1-9][0-9]{0,8})(?: [^ ]+)*")


def knows_preferences(mark: bytes) -> bool:
    """Return whether the speaker with this metadata supports `preferredNodeSelectors`.

    The caller remembers no earlier answers: speakers that see the same members then elect
    alike, whenever each of them was started.
    """
    return _MARK.fullmatch(mark) is not None


def is_watching(mark: bytes) -> bool:
    """Return whether this metadata is that of a speaker up to 0.5 with fast failure detection."""
    found = _MARK.fullmatch(mark)
    return found is not None and int(found[1]) > 1


def without_interfaces(mark: bytes, names: Iterable[str]) -> bytes:
    """Return gossip metadata that lists a speaker's unusable interfaces: `ferrolb/1 -eth1`.

    No interface has a space in its name. Those that find no room are left out.
    """
    return shortened(with_lost(mark, names)).removesuffix(_MORE)


def with_lost(mark: bytes, names: Iterable[str]) -> bytes:
    """Append the unusable interfaces to a speaker's metadata, without limiting its length."""
    return with_words(mark, b"-", names)


def lost_interfaces(mark: bytes) -> frozenset[str]:
    """Return the interfaces that a speaker's gossip metadata lists as unable to send."""
    return words(mark, b"-")


def with_sessions(mark: bytes, sessions: Iterable[str]) -> bytes:
    """Return a speaker's gossip metadata with its working BGP sessions added."""
    return with_words(mark, b"=", sessions)


def working_sessions(mark: bytes) -> frozenset[str]:
    """Return the BGP sessions that a speaker's gossip metadata lists as working."""
    return words(mark, b"=")


def knows_draining(mark: bytes) -> bool:
    """Return whether the speaker with this metadata avoids nodes with terminating endpoints."""
    return DRAINS + b" " in mark + b" " and knows_preferences(mark)


@lru_cache(maxsize=8192)  # more than a speaker knows members
def protocol_of(mark: bytes) -> int:
    """Return the failover protocol version in a speaker's gossip metadata; see `PROTOCOL`."""
    return max(
        (int(word) for word in words(mark, b"#") if word.isdecimal() and len(word) < 10), default=0
    )


def keeps_lifelines(mark: bytes) -> bool:
    """Return whether a speaker, by its metadata, keeps idle TCP connections to detect crashes."""
    return protocol_of(mark) > 0


def shortened(mark: bytes) -> bytes:
    """Cut a speaker's metadata to the words that fit the gossip, adding `+more` if any are lost."""
    if len(mark) <= MAX_BYTES:
        return mark
    return mark[: MAX_BYTES - len(_MORE) + 1].rpartition(b" ")[0] + _MORE


def is_shortened(mark: bytes) -> bool:
    """Return whether a speaker's metadata was truncated to fit the gossip's size limit."""
    return mark.endswith(_MORE)


def completed(short: bytes, whole: bytes) -> bytes:
    """Merge the gossip's truncated metadata with the full copy; either may be the newer one.

    The `+` words tell whether a speaker has started, so they are those of the gossip's copy.
    """
    if not whole or not is_shortened(short):
        return short
    rest = b" ".join(word for word in whole.split(b" ") if not word.startswith(b"+"))
    return with_words(rest, b"+", words(short, b"+"))


def with_words(mark: bytes, sign: bytes, added: Iterable[str]) -> bytes:
    """Append words to a speaker's metadata, sorted and each prefixed with `sign`."""
    return b" ".join([mark, *(sign + word.encode(errors="replace") for word in sorted(added))])


def words(mark: bytes, sign: bytes) -> frozenset[str]:
    """Return the words of a speaker's gossip metadata that begin with `sign`, without it."""
    found = mark.split(b" " + sign)[1:]
    if not found or not knows_preferences(mark):
        return frozenset()
    return frozenset(word.partition(b" ")[0].decode(errors="replace") for word in found)
