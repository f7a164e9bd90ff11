"""Follows this node's BGP sessions that are down, or have only just returned.

When a router restarts, all nodes lose their sessions and get them back at different times. Until
then, the others' missing sessions are no reason to give that router a route in their place.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Container

RECONNECTION_S: Final = 12.0
"""Speakers try to connect at least every 10 s by default, and then gossip the session."""


class Reconnections:
    """The BGPPeers to whose routers the other nodes may be about to reconnect."""

    def __init__(self) -> None:
        self._ends: dict[str, float] = {}

    def on_session(self, peer: str, *, is_up: bool, now: float) -> None:
        """Note that this node's session is established, or has failed."""
        if not is_up:
            self._ends[peer] = inf
        elif peer in self._ends:
            self._ends[peer] = now + RECONNECTION_S

    def review(self, peers: Container[str], *, now: float) -> dict[str, float]:
        """Return those of `peers` that are awaited, and until when; forget all others."""
        self._ends = {peer: at for peer, at in self._ends.items() if peer in peers and now < at}
        return self._ends
