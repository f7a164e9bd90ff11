"""How long an address was unanswered before this node took it over from a failed speaker."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce.decision import Announce, Withhold
from ferrolb.decisions.announce.reasons import WithholdReason

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from ferrolb.model import IPAddress, NodeName, ServiceKey

MAX_ANSWERS: Final = 65_536
"""The most addresses for which the time of the last reply to an ARP or NDP probe is kept.

That many take a few megabytes.
"""


class Outages:
    """Measures how long addresses went unanswered before this node took over from a failed one.

    Times are monotonic seconds.
    """

    def __init__(self, silent_since: Callable[[NodeName], float | None]) -> None:
        """Create an outage tracker that knows no Service yet.

        `silent_since` returns when a node's speaker failed; None if it works or left on purpose.
        """
        self._silent_since = silent_since
        # the last other node that was elected while it worked: a Service that was created after
        # a failure has had no failover
        self._owners: dict[ServiceKey, NodeName] = {}
        self._answered_at: dict[IPAddress, float] = {}

    def on_answer(self, ip: IPAddress, *, now: float) -> None:
        """Record that an address has answered an ARP or NDP probe, so no outage began earlier."""
        if len(self._answered_at) >= MAX_ANSWERS:
            self._answered_at.clear()
        self._answered_at[ip] = now

    def on_decision(
        self,
        key: ServiceKey,
        decision: Announce | Withhold,
        *,
        held: Collection[IPAddress],
        now: float,
    ) -> list[float]:
        """Record a layer-2 decision; return the downtime of each address that it takes over.

        Only takeovers from a failed speaker count. `held` are the addresses that this node
        announces already.
        """
        if not isinstance(decision, Announce):
            self._follow_owner(key, decision)
            return []
        owner = self._owners.pop(key, None)
        since = None if owner is None else self._silent_since(owner)
        if since is None:
            return []
        taken = (ip for ip in decision.addresses if ip not in held)
        return [now - max(since, self._answered_at.pop(ip, since)) for ip in taken]

    def _follow_owner(self, key: ServiceKey, decision: Withhold) -> None:
        leader = decision.verdict.leader
        if decision.reason is not WithholdReason.NOT_OWNER:
            self._owners.pop(key, None)
        elif leader is not None:
            if self._silent_since(leader) is None:
                self._owners[key] = leader
        elif key in self._owners and self._silent_since(self._owners[key]) is None:
            del self._owners[key]  # it stopped announcing, and not because it failed
