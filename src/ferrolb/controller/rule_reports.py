"""Stores recently freed addresses, and reports Services that break pool annotations."""

from __future__ import annotations

from datetime import UTC, datetime
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.controller.pool_status import MIN_INTERVAL_S
from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.config import (
    POOL_KIND,
    ConfigRemark,
    Issue,
    freed_condition,
    own_annotations,
    parse_freed,
    read_freed,
    remarks_of,
    rule_path,
)
from ferrolb.model import ObjectRef, PoolRule
from ferrolb.platform import clock
from ferrolb.platform.kube import allocated_from, contents, service_from

if TYPE_CHECKING:
    from ferrolb.controller.leader_election import Term
    from ferrolb.controller.watches import Watches
    from ferrolb.decisions.assign import Engine, RuleViolation
    from ferrolb.decisions.config import Condition
    from ferrolb.model import Json, PoolSet
    from ferrolb.platform.kube import Change, RawObject, ServiceObject

_RESERVATIONS_PER_S: Final = 100
"""How fast reservations are rechecked while Services change; that takes 0.1 % of a core."""


class RuleReports:
    """Carries freed addresses over to the next leader, and reports violated pool annotations."""

    def __init__(self, watches: Watches, engine: Engine) -> None:
        self._watches = watches
        self._engine = engine
        self._term: Term | None = None
        self._is_state_late = False
        self._reservations = 0
        self._violations: tuple[RuleViolation, ...] = ()
        self._changes = 0
        self._saved_at = self._compared_at = -inf

    def stand_by(self) -> None:
        """Start tracking when addresses were freed, so that their reuse can be delayed.

        The sources are changes of Services, and the list in the controller's ConfigurationState.
        """
        self._watches.own_state.subscribe(self._on_state)
        self._watches.services.subscribe(self._on_service)

    def set_pools(self, pools: PoolSet) -> None:
        """Note how many reservations these pools have."""
        self._reservations = len(pools.reserved)

    async def wait(self) -> None:
        """Wait until the controller's ConfigurationState is read, if a pool delays address reuse.

        Without a Lease, only that object has the recently freed addresses. Without such a pool,
        they are loaded whenever it arrives: it must not hold up all assignments.
        """
        if any(
            PoolRule.REUSE_AFTER in own_annotations(pool) for pool in contents(self._watches.pools)
        ):
            await self._watches.own_state.synced.wait()

    def lead(self, term: Term) -> None:
        """On becoming leader, tell the allocator which addresses the previous leader freed.

        Call this before assigning anything, or they could be reused too early.
        """
        self._term = term
        self._is_state_late = not self._watches.own_state.synced.is_set()
        now = clock.now()
        self._engine.restore_freed(
            parse_freed(term.freed, wall=datetime.now(UTC), now=now), now=now
        )
        for state in contents(self._watches.own_state):
            self._load(state)

    def _load(self, state: Json) -> None:
        now = clock.now()
        self._engine.restore_freed(read_freed(state, wall=datetime.now(UTC), now=now), now=now)

    def save_in_s(self) -> float | None:
        """Return the seconds until newly freed addresses should be stored; None without any."""
        if self._engine.history.changes == self._changes:
            return None
        return max(self._saved_at + MIN_INTERVAL_S - clock.now(), 0.0)

    def pause_s(self) -> float:
        """Return the seconds to wait before `are_outdated`, which may look at every Service."""
        interval_s = max(MIN_INTERVAL_S, self._reservations / _RESERVATIONS_PER_S)
        return max(self._compared_at + interval_s - clock.now(), 0.0)

    def are_outdated(self) -> bool:
        """Return whether pool-rule violations differ from the last report."""
        # only a reservation can become unmet without a change of its pool
        if not (self._reservations or self._violations):
            return False
        self._compared_at = clock.now()
        return self._engine.violations() != self._violations

    def remarks(self, *, rechecks: bool) -> list[ConfigRemark]:
        """Return a warning for each pool annotation, such as a quota, that Services violate."""
        if rechecks:
            self._violations = self._engine.violations()
        namespace = self._watches.namespace
        issues: dict[ObjectRef, list[Issue]] = {}
        for violation in self._violations:
            issue = Issue(
                rule_path(violation.rule), f"annotation {violation.rule}: {violation.text}"
            )
            issues.setdefault(ObjectRef(POOL_KIND, namespace, violation.pool), []).append(issue)
        return [remark for ref, found in issues.items() for remark in remarks_of(ref, found)]

    def conditions(self) -> list[Condition]:
        """Return the status condition that lists recently freed addresses, if there are any."""
        history = self._engine.history
        now = clock.now()
        if self._changes != history.changes:
            self._changes, self._saved_at = history.changes, now
        history.expire(now)
        freed = history.freed()
        conditions = [freed_condition(freed, wall=datetime.now(UTC), now=now)] if freed else []
        if self._term is not None:
            self._term.freed = "".join(condition.message for condition in conditions)
        return conditions

    def _on_state(self, change: Change[RawObject]) -> None:
        if change.new is not None and self._is_state_late:
            self._is_state_late = False
            self._load(change.new.content)

    def _on_service(self, change: Change[ServiceObject]) -> None:
        """While this controller is not the leader, note the addresses that Services lose.

        Their reuse must be delayed even if the leader dies before it has stored them.
        """
        old, new = change.old, change.new
        if self._term is not None or old is None or not allocated_from(old):
            return
        if new is not None and new.ingress == old.ingress:
            return
        before = service_from(old)
        kept = () if new is None else addresses_of(service_from(new))
        lost = [ip for ip in addresses_of(before) if ip not in kept]
        self._engine.on_lost_elsewhere(before.key, lost, now=clock.now())
