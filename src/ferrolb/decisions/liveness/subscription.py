"""Tells a component, such as BGP, which of the nodes that it relies on are down.

A node is down if it misses this speaker's pings, no other speaker reaches it, and this node is
itself connected. Each subscriber checks the last with its own `witnesses`.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.liveness.echoes import BEAT_S, EchoTarget
from ferrolb.decisions.liveness.times import RECONNECT_S

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Set

    from ferrolb.decisions.liveness.echoes import EchoMonitor
    from ferrolb.model import IPAddress, NodeName

DOWN_S: Final = 0.4
"""The shortest silence that is reported, unless the node's failover time is shorter."""

_CHECKS: Final = 25
"""A connectivity check takes this fraction of the silence so far, so that long ones cost little."""


class Outage(NamedTuple):
    """A node's silence, as far as this node was connected during it."""

    seconds: float
    is_dead: bool
    """Whether it has lasted for the node's failover time."""
    may_be_older: bool
    """Whether it began before the first ping."""
    follows_cut: bool = False
    """Whether this node was itself cut off at its beginning, or since."""


class Subscription:
    """The nodes that one component relies on. `now` is monotonic seconds."""

    def __init__(self, echoes: EchoMonitor, *, beat_s: float) -> None:
        self._echoes = echoes
        self.beat_s: Final = beat_s
        """The pause between two pings of a node that answers."""
        self._is_connected = False
        self._connected_at = self._disconnected_at = self._counts_from = -inf
        self._failing_since = inf
        self.targets: Mapping[NodeName, list[EchoTarget]] = {}
        self.unheard: Set[NodeName] = frozenset()
        """The nodes whose speaker may hang or have exited. Their gossip port tells which."""
        self.exited: set[NodeName] = set()
        """Those of them whose gossip port refuses connections."""
        self.is_thorough = False
        """Whether pings have failed to show that this node is connected, so checks need more."""

    def set_nodes(
        self, nodes: Mapping[NodeName, Iterable[IPAddress]], *, unheard: Set[NodeName]
    ) -> None:
        """Set the nodes to ping, each at its gossip address and at these further ones."""
        self.targets = {
            name: [EchoTarget(name, ip) for ip in (None, *ips)] for name, ips in nodes.items()
        }
        self.unheard = unheard & nodes.keys()
        self.exited &= self.unheard

    def missed(self) -> dict[NodeName, float]:
        """Return the nodes that answer at none of their addresses, and since when."""
        echoes = self._echoes
        return {
            name: max(echoes.contact(each).missed_since for each in targets)
            for name, targets in self.targets.items()
            if all(each in echoes and echoes.health(each) for each in targets)
        }

    def check_s(self, since: float, *, now: float) -> float:
        """Return how long the next connectivity check should take."""
        return min(max((now - since) / _CHECKS, BEAT_S / 2), RECONNECT_S / 3)

    def on_check(self, *, is_connected: bool, began: float, now: float) -> None:
        """Record a connectivity check. Only pings between two that succeed prove an outage."""
        if is_connected and self._is_connected:
            self._connected_at = began
        self._is_connected = is_connected
        self._failing_since = inf if is_connected else min(self._failing_since, began)
        if not is_connected:
            if self.is_thorough:
                self._disconnected_at = now
            if now >= self._failing_since + DOWN_S:  # more than one lost request
                self._counts_from = now
            self.is_thorough = True

    def end_checks(self) -> bool:
        """Note that no node is missed any more; return whether this node was cut off meanwhile."""
        was_cut_off = self.is_thorough and self._disconnected_at > self._connected_at - RECONNECT_S
        self._is_connected = self.is_thorough = False
        self._failing_since = inf
        return was_cut_off

    def outages(
        self, failover_s_of: Callable[[NodeName], float], *, reconnect_s: float = RECONNECT_S
    ) -> dict[NodeName, Outage]:
        """Return the nodes that are down; none for `reconnect_s` after this one was cut off.

        The subscriber says which failover time it goes by.
        """
        if self._connected_at < self._disconnected_at + reconnect_s:
            return {}
        found = {}
        for name, since in self.missed().items():
            seconds = self._connected_at - max(since, self._counts_from)
            failover_s = failover_s_of(name)
            if seconds >= min(DOWN_S, failover_s):
                contact = self._echoes.contact(EchoTarget(name))
                is_dead = seconds >= failover_s and self._echoes.is_missed_for(name, failover_s)
                may_be_older = not contact.has_answered and since > self._counts_from
                found[name] = Outage(seconds, is_dead, may_be_older, since < self._counts_from)
        return found

    def hanging(self, *, now: float) -> set[NodeName]:
        """Return the `unheard` nodes that live, so that only their speaker is silent."""
        if now < self._disconnected_at + RECONNECT_S:
            return set()
        return {name for name in self.unheard if self._echoes.contact(EchoTarget(name)).is_alive}
