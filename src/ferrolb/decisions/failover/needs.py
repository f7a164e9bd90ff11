"""Tracks which probes and nodes each Service's layer-2 announcement depends on.

Each decision lists all that it needs: nodes to watch, questions to the segment, an owner's state.
Those run for as long as a decision lists them, and a change of one repeats just these decisions.
So no rule has to stop what it has started.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable

    from ferrolb.model import IPAddress, MacAddress, NodeName, ServiceKey


@dataclass(frozen=True, slots=True)
class Owner:
    """A decision's dependency on the state of the node that owns its address."""

    node: NodeName


@dataclass(frozen=True, slots=True)
class Hail:
    """A datagram to an absent speaker, repeated until its answer shows that it does not hang."""

    node: NodeName


@dataclass(frozen=True, slots=True)
class Target:
    """A node to monitor by ICMP echoes, at `address` or else at its gossip or Node address."""

    node: NodeName
    address: IPAddress | None = None


@dataclass(frozen=True, slots=True)
class Question:
    """What to probe by ARP or NDP on an interface: who has an IP, or whether a MAC answers."""

    interface: str
    about: IPAddress | MacAddress
    since: float | None = None
    """When these ARP or NDP probes became necessary; earlier ones do not count.

    None: a host outside the cluster is sought, with growing pauses, until none answers.
    """


@dataclass(frozen=True, slots=True)
class Takeover:
    """A Service's dependency on the probes that precede taking a failed node's addresses."""

    node: NodeName


Need: TypeAlias = Owner | Hail | Target | Question | Takeover


class Needs:
    """Tracks the probes and nodes that each Service depends on; the key None is the speaker."""

    def __init__(self, *, begin: Callable[[Need], None], end: Callable[[Need], None]) -> None:
        """`begin` and `end` get a dependency when its first Service comes and its last one goes."""
        self._begin = begin
        self._end = end
        self._by_key: dict[ServiceKey | None, Collection[Need]] = {}
        self._users: dict[Need, dict[ServiceKey | None, None]] = {}

    def set(self, key: ServiceKey | None, needs: Iterable[Need]) -> None:
        """Replace the probes and nodes that a Service depends on; start new ones, stop unused."""
        before, current = self._by_key.pop(key, ()), dict.fromkeys(needs)
        if current:
            self._by_key[key] = current
        for need in current:
            if need not in self._users:
                self._users[need] = {}
                self._begin(need)
            self._users[need][key] = None
        for need in before:
            if need not in current:
                del self._users[need][key]
                if not self._users[need]:
                    del self._users[need]
                    self._end(need)

    def users(self, need: Need) -> list[ServiceKey]:
        """Return the Services to re-evaluate when this probe's result or node's state changes."""
        return [key for key in self._users.get(need, ()) if key is not None]
