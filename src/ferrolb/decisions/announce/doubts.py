"""Follows the nodes that are not heard to have a BGP session.

Only a router knows whether it still has such a node's routes. So a node that would give way to
one sends a *backup*: a route that the router uses only if it has no other.

A node that is cut off hears no router either, so it adds no route, not even a backup. If only its
gossip fails, it cannot tell that from the others' death, and advertises. Without any sign of a
router, it waits until Kubernetes marks the other node as not ready. A node that is still booting
sends no backup while the other is only unheard, or lacks the API server.
"""

from __future__ import annotations

from enum import IntEnum, auto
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


class Doubts:
    """A doubt only grows, until the node's speaker reports a session. `now` is monotonic."""

    def __init__(self) -> None:
        self._heard: Set[NodeName] = frozenset()
        self.by_node: dict[NodeName, Doubt] = {}
        self.since: dict[NodeName, float] = {}
        """When each doubt has become more than `UNHEARD`."""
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
        doubted = known - {name for name in heard if sessions.get(name) != frozenset()}
        before = self.by_node
        self.by_node = {name: before.get(name, Doubt.UNHEARD) for name in doubted}
        self.since = {name: at for name, at in self.since.items() if name in doubted}
        for name in doubted:
            if name in heard or (name in self._heard and name not in lost):
                self.increase(name, Doubt.ENDED, now=now)
            elif name not in self._heard and name not in before:  # no report can be relied on
                self.increase(name, Doubt.MISSED, now=now)
        self._heard = heard

    def increase(self, name: NodeName, doubt: Doubt, *, now: float) -> None:
        """Add evidence against a node, if it is in doubt."""
        if doubt > self.by_node.get(name, Doubt.GONE):
            self.by_node[name] = doubt
            self.since.setdefault(name, now)

    def expire(self, *, now: float) -> list[float]:
        """Give up the nodes that have been in doubt for long; return when the others are due."""
        for name, at in self.since.items():
            if now >= at + ABSENT_S:
                self.by_node[name] = Doubt.GONE
        return [at + ABSENT_S for at in self.since.values() if now < at + ABSENT_S]
