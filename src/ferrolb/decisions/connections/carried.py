"""Tracks the addresses that this node announces, or announced and still has connections to."""

from __future__ import annotations

from dataclasses import dataclass
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import Condition

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.model import IPAddress

DRAINED_CONDITION: Final = "ferrolb.io/drained"

LINGER_S: Final = 5.0
"""Seconds after an address moves during which its old node may still get new connections."""

DRAIN_S: Final = 3600.0
"""Without a limit, `drained` waits so long for connections. Abandoned ones last for days."""


@dataclass(slots=True)
class _Former:
    since: float
    connections: int = 0


class Carried:
    """Tracks the Service addresses for which this node may have open connections.

    These are the addresses that it announces, and those that it has stopped announcing, until their
    connections have ended or `limit_s` has passed.
    """

    def __init__(self, *, limit_s: float = inf) -> None:
        self._limit_s = limit_s
        self._drain_s = DRAIN_S if limit_s == inf else limit_s
        self._now = -inf
        self._announced: frozenset[IPAddress] = frozenset()
        self._unannounced: frozenset[IPAddress] = frozenset()
        self._former: dict[IPAddress, _Former] = {}
        self._resumed_at: float | None = None

    @property
    def addresses(self) -> frozenset[IPAddress]:
        """The addresses that this node announces, or announced and may have connections to."""
        return self._announced.union(self._former)

    @property
    def offered(self) -> frozenset[IPAddress]:
        """The addresses whose packets of unknown connections other nodes forward to this one."""
        return self.addresses | self._unannounced

    @property
    def former(self) -> frozenset[IPAddress]:
        """The withdrawn addresses that may still have connections here."""
        return frozenset(self._former)

    @property
    def last_loss_at(self) -> float:
        """When the latest of those was withdrawn."""
        return max((former.since for former in self._former.values()), default=-inf)

    @property
    def has_deadlines(self) -> bool:
        """Whether time alone can change the addresses or the condition."""
        return bool(self._former) or not self._is_settled

    @property
    def _is_settled(self) -> bool:
        return self._resumed_at is not None and self._now - self._resumed_at >= LINGER_S

    @property
    def connections(self) -> int:
        """The latest count of open connections to addresses that this node no longer announces."""
        return sum(former.connections for former in self._former.values())

    def resume(self, addresses: Iterable[IPAddress], *, now: float) -> None:
        """Take over the addresses that the previous speaker has carried, as withdrawn at `now`."""
        self._former |= {ip: _Former(now) for ip in addresses}
        self._resumed_at = now

    def on_announced(
        self, addresses: Iterable[IPAddress], *, owned: Iterable[IPAddress] = (), now: float
    ) -> None:
        """Set the addresses that this node announces; forget those withdrawn `limit_s` ago.

        A node does not announce an `owned` address without endpoints. But clients have its MAC
        address, so they connect through it when a Pod returns, even if its speaker misses that.
        """
        announced = frozenset(addresses)
        unannounced = frozenset(owned) - announced
        lost = (self._announced - announced) | (self._unannounced - unannounced)
        self._announced, self._unannounced = announced, unannounced
        self._former |= {ip: _Former(now) for ip in lost}
        self._former = {
            ip: former
            for ip, former in self._former.items()
            if ip not in self._announced and now - former.since < self._limit_s
        }
        self._now = now

    def on_counts(self, counts: Mapping[IPAddress, int], *, began: float) -> None:
        """Update the number of open connections to each address that this node has withdrawn.

        An address without connections is forgotten if it had been withdrawn for at least `LINGER_S`
        at `began`, the start of the count.
        """
        for ip, former in list(self._former.items()):
            former.connections = counts.get(ip, 0)
            if not former.connections and began - former.since >= LINGER_S:
                del self._former[ip]

    def condition(self) -> Condition:
        """Return the `drained` condition, which says whether this node can be stopped safely.

        It is true once the node announces no address, and serves no more connections to the
        addresses that it announced earlier.
        """
        if self._announced:
            reason, message = "Announcing", "this node announces addresses"
        elif not self._is_settled:
            reason, message = "Starting", "the speaker has just started"
        elif self._now - self.last_loss_at < self._drain_s:
            reason, message = "Carrying", "connections to former addresses may still be open"
        else:
            return Condition(type=DRAINED_CONDITION, is_true=True, reason="Drained")
        return Condition(type=DRAINED_CONDITION, is_true=False, reason=reason, message=message)
