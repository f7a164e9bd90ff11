"""What this release does only so that the programs of the previous one can run beside it.

No other release is supported in a cluster. When `PREVIOUS_RELEASE` rises, delete each field that
the new previous release does not need, together with the code that reads the field.
"""

from __future__ import annotations

from typing import Final, NamedTuple


class PreviousRelease(NamedTuple):
    """A release, and what its programs expect of ours."""

    version: str
    """The upgrade tests start from it."""
    flags: frozenset[str]
    """Without these in a speaker's gossip metadata, it elects by fewer rules. We read none."""
    lacking_flags: frozenset[str]
    """It does not send these, so the rules that they stand for wait until it is gone."""
    reads_one_failover_time: bool
    """It does not shorten a node's time at its speaker's end, so a leaving speaker does that."""
    vip_protocol: int
    """The protocol of its `ferrolb vip`, which keeps a record only for the first address."""


PREVIOUS_RELEASE: Final = PreviousRelease(
    version="0.12.0",
    flags=frozenset({"drain", "lanes", "place", "report", "serve"}),
    lacking_flags=frozenset({"flows"}),
    reads_one_failover_time=True,
    vip_protocol=1,
)
