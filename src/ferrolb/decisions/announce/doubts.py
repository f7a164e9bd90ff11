"""Follows the nodes that are not heard to have a BGP session.

Only a router knows whether it still has such a node's routes. So a node that would give way to
one sends a *backup*: a route that the router uses only if it has no other.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum, auto
from math import inf
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Mapping, Set

    from ferrolb.model import NodeName

type Sessions = Mapping[NodeName, frozenset[str]]
"""Each node's working BGP sessions, by `session_id`; only for speakers that report them."""

ABSENT_S: Final = 180.0
"""After so long, a node's routes count as gone. It outlasts a graceful restart."""


class Doubt(IntEnum):
    """How much speaks against a node's routes."""

    NONE = 0
    UNHEARD = auto()
    """The gossip misses its speaker, but this node may be the one that is cut off."""
    MISSED = auto()
    """The node or its speaker is silent, although this node is connected."""
    ENDED = auto()
    """Its speaker has exited, or has no session."""
    GONE = auto()
    """It is dead or not ready, or has been in doubt for `ABSENT_S`."""


@dataclass(slots=True)
class _Entry:
    doubt: Doubt
    since: float


class Doubts:
    """A doubt only grows, until the node's speaker reports a session. `now` is monotonic."""

    def __init__(self) -> None:
        self._entries: dict[NodeName, _Entry] = {}
        self._heard: Set[NodeName] = frozenset()
        self.sessions: Sessions = {}
        """What each speaker has last reported."""

    def on_gossip(
        self,
        known: Set[NodeName],
        *,
        heard: Set[NodeName],
        lost: Set[NodeName],
        sessions: Sessions,
        now: float,
    ) -> None:
        """Follow the `known` speakers. The `lost` ones have fallen silent without a goodbye."""
        last = {name: self.sessions[name] for name in (known - heard) & self.sessions.keys()}
        self.sessions = {**last, **sessions}
        working = {name for name in heard if sessions.get(name) != frozenset()}
        before, self._entries = self._entries, {}
        for name in known - working:
            first = Doubt.UNHEARD if name in self._heard else Doubt.MISSED
            self._entries[name] = before.get(name) or _Entry(first, now)
            if name in heard or (name in self._heard and name not in lost):
                self.increase(name, Doubt.ENDED, now=now)
        self._heard = heard

    def increase(self, name: NodeName, doubt: Doubt, *, now: float) -> None:
        """Add evidence against a node that is in doubt. Time counts only from such evidence."""
        if (entry := self._entries.get(name)) and doubt > entry.doubt:
            since = now if entry.doubt is Doubt.UNHEARD else entry.since
            self._entries[name] = _Entry(doubt, since)

    def since(self, name: NodeName) -> float:
        """Return since when a node is in doubt."""
        return self._entries[name].since

    def review(self, *, now: float) -> tuple[dict[NodeName, Doubt], float]:
        """Return each node's doubt, and when the next one runs out."""
        next_at = inf
        for entry in self._entries.values():
            if Doubt.UNHEARD < entry.doubt < Doubt.GONE:
                if now < entry.since + ABSENT_S:
                    next_at = min(next_at, entry.since + ABSENT_S)
                else:
                    entry.doubt = Doubt.GONE
        return {name: entry.doubt for name, entry in self._entries.items()}, next_at
