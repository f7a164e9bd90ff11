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


PREVIOUS_RELEASE: Final = PreviousRelease(version="0.13.0", flags=frozenset({"flows"}))
