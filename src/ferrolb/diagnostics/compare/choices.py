"""Judges whether FerroLB could have assigned the same addresses as MetalLB in the same situation.

MetalLB has one worker and writes with a resourceVersion. So a watch of Services shows its
assignments in order, each right after the Service version that it was based on. The watch does not
show which changes to other objects MetalLB had processed by then, nor MetalLB's failed writes.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.compare.address_rules import (
    addresses_shown,
    find_equal_pool,
    find_rule,
    pool_mark,
    pool_of,
)
from ferrolb.diagnostics.compare.rules import Rule
from ferrolb.diagnostics.compare.values import TRANSITION_S, Comparison, Subject, different
from ferrolb.model import AddressRule, Annotation, IPAddress, Reason, ServiceKey

if TYPE_CHECKING:
    from ferrolb.decisions.assign import Shadow
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import Service, Verdict

MAX_SKIPPED: Final = 16
"""How many recently freed addresses are skipped, at most, to reproduce MetalLB's choice. If that is
not enough, no difference is reported."""


def address_difference(
    ours: Verdict, theirs: frozenset[IPAddress], rule: Rule | None
) -> Comparison:
    """Return a `Comparison` that says that MetalLB and FerroLB assign different addresses.

    Its subject is `REFUSAL` if MetalLB has assigned none, and otherwise `ADDRESS`.
    """
    return different(
        Subject.ADDRESS if theirs else Subject.REFUSAL,
        metallb=theirs,
        ferrolb=ours.addresses or [f"none: {ours.text or ours.reason}"],
        rule=rule,
    )


class _Recent[K]:
    """A set whose members expire after `TRANSITION_S`, the time MetalLB gets to see a change."""

    def __init__(self) -> None:
        self._times: OrderedDict[K, float] = OrderedDict()

    def __contains__(self, key: object) -> bool:
        return key in self._times

    def __len__(self) -> int:
        return len(self._times)

    def add(self, *keys: K, now: float) -> None:
        """Add members to the expiring set, or restart their lifetime."""
        for key in keys:
            self._times[key] = now
            self._times.move_to_end(key)

    def expire(self, *, now: float) -> None:
        """Drop the members that are too old."""
        while self._times and next(iter(self._times.values())) < now - TRANSITION_S:
            self._times.popitem(last=False)


class Choices:
    """Judges whether FerroLB could have chosen the addresses that MetalLB has assigned.

    It allows for MetalLB not yet having seen a recently freed address or a recently changed pool.
    """

    def __init__(self) -> None:
        self.changed_pools: Final = _Recent[str]()
        self._freed = _Recent[IPAddress]()
        self._shared = _Recent[IPAddress]()
        # edited while an assignment was due: MetalLB's write fails, but it reserves the address
        self._interrupted = _Recent[ServiceKey]()
        self._left = _Recent[IPAddress]()

    def expire(self, *, now: float) -> None:
        """Forget address and pool changes so old that MetalLB must have processed them."""
        for recent in (
            self.changed_pools,
            self._freed,
            self._shared,
            self._interrupted,
            self._left,
        ):
            recent.expire(now=now)

    def on_change(self, engine: Shadow, old: Service, new: Service | None, *, now: float) -> None:
        """Remember the addresses whose availability a Service's update or deletion may change.

        Call this before `engine.follow` applies the change, as it needs the earlier allocations.
        """
        held = addresses_shown(old)
        kept = addresses_shown(new) if new and new.is_load_balancer else frozenset()
        self._freed.add(*(held - kept), now=now)
        if new is not None and new.is_load_balancer and kept != held:
            return
        if any(
            service and service.annotation(Annotation.ALLOW_SHARED_IP) for service in (old, new)
        ):
            self._shared.add(*held, now=now)
        if (due := frozenset(engine.trial(old).addresses)) != held:
            self._interrupted.add(old.key, now=now)
            self._left.add(*(held - due), now=now)

    def judge(
        self, engine: Shadow, state: Decisions, *, old: Service, new: Service
    ) -> Comparison | None:
        """Compare MetalLB's assignment with ours; None if equal, or if a race explains it."""
        ours, theirs = engine.trial(old), addresses_shown(new)
        if theirs == frozenset(ours.addresses):
            return None
        rule = find_rule(state, old, ours=ours, theirs=theirs)
        if uses := engine.other_uses(old.key, theirs.difference(ours.addresses)):
            rule = Rule.NODE_ADDRESS if uses[0].is_last_resort else Rule.IN_USE
        elif engine.joins_only_on_request(old, theirs.difference(ours.addresses)):
            rule = Rule.LOCAL_JOINS
        if rule is not None:
            return address_difference(ours, theirs, rule)
        if not self._can_reach(engine, state, old=old, new=new):
            return address_difference(ours, theirs, None)
        if ours.addresses != engine.trial(old, is_forgetful=True).addresses:
            is_shared = any(engine.holders(ip) - {old.key} for ip in ours.addresses)
            rule = Rule.SHARES_FIRST if is_shared else Rule.FREED
            rule = Rule.RECREATED if ours.rule is AddressRule.FORMER else rule
            return address_difference(ours, theirs, rule)
        if find_equal_pool(state, old, ours=ours, theirs=theirs):
            return address_difference(ours, theirs, Rule.POOL_ORDER)
        return None

    def _can_reach(self, engine: Shadow, state: Decisions, *, old: Service, new: Service) -> bool:
        """Return whether FerroLB could also have chosen the addresses that MetalLB assigned.

        This allows for recent changes that MetalLB may not have seen, and for equally ranked pools.
        """
        theirs = addresses_shown(new)
        pools = (pool_of(state, theirs), pool_mark(new))
        if any(pool in self.changed_pools for pool in pools) or any(
            ip in self._left or ip in self._shared for ip in theirs
        ):
            return True
        reserved = len(self._interrupted) - (old.key in self._interrupted)
        skipped: set[IPAddress] = set()
        for _ in range(MAX_SKIPPED):
            ours = engine.trial(old, without=skipped, is_forgetful=True)
            if theirs == frozenset(ours.addresses) or ours.pool in self.changed_pools:
                return True
            if pool := find_equal_pool(state, old, ours=ours, theirs=theirs):
                request = {**old.annotations, Annotation.ADDRESS_POOL.stable: pool}
                old = replace(old, annotations=request)
                continue
            extra = set(ours.addresses) - theirs - skipped
            if ours.reason is Reason.KEPT and extra & addresses_shown(old):
                return any(ip in self._left for ip in extra)
            recently_changed = {ip for ip in extra if ip in self._freed or ip in self._shared}
            reserved -= not recently_changed
            if not extra or reserved < 0:
                return False
            skipped |= recently_changed or extra
        return True
