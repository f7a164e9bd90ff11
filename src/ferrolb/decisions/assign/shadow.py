"""Mirrors another controller's address assignments, to dry-run what FerroLB would assign."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, override

from ferrolb.decisions.assign.engine import Engine
from ferrolb.decisions.assign.request import addresses_in
from ferrolb.decisions.ipam import AsideUse, ForeignUse, UseKind, claim_of
from ferrolb.model import NodeName

if TYPE_CHECKING:
    from collections.abc import Iterable
    from datetime import datetime

    from ferrolb.decisions.assign.situation import Situation
    from ferrolb.decisions.ipam import Allocation
    from ferrolb.model import IPAddress, PoolSet, Service, ServiceKey, Verdict


class Shadow(Engine):
    """Mirrors another controller's assignments, and dry-runs what FerroLB would assign instead."""

    def __init__(self, *, lb_class: str = "") -> None:
        super().__init__(lb_class=lb_class)
        self._is_trying = self._is_forgetful = False

    def restart(self, *, lb_class: str) -> Shadow:
        """Return a new `Shadow`, which inherits only which addresses Services have lost."""
        shadow = Shadow(lb_class=lb_class)
        shadow.history.former = self.history.former
        shadow.history.manifests = self.history.manifests
        shadow.history.returning.inherit(self.history.returning)
        shadow.advance(self._now)
        return shadow

    def advance(self, now: float) -> None:
        """Set the time of the changes and trials that follow."""
        self._now = now

    def follow(self, service: Service, *, before: Service | None = None) -> None:
        """Reset the Service's allocation to what its status shows; `before` is its last version."""
        key = service.key
        had = (
            addresses_in(before.addresses_in_status) if before and self._is_handled(before) else ()
        )
        if had and not service.ingress:
            self.history.note_last(key, had)
        self._unconfirmed.drop(key)
        self._allocator.unassign(key)
        self._allocator.set_leaving(key, ())
        self.adopt_some([service])
        for ip in addresses_in(service.addresses_in_status) if before else ():
            self.history.returning.on_taken(ip)
        lost = [ip for ip in had if ip not in service.addresses_in_status]
        self.history.note_freed(key, lost, now=self._now)

    def trial(
        self, service: Service, *, without: Iterable[IPAddress] = (), is_forgetful: bool = False
    ) -> Verdict:
        """Dry-run a Service's address assignment, as if the addresses `without` were taken.

        With `is_forgetful`, it does not matter who has had a free address, as with MetalLB.
        """
        key = service.key
        owner = NodeName("")
        taken = [ForeignUse(ip=ip, owner=owner, kind=UseKind.CLUSTER_IP) for ip in without]
        manifest = self.history.manifests.get(key)
        self._allocator.set_foreign(owner, taken)
        self._is_trying, self._is_forgetful = True, is_forgetful
        outcome = self.converge(service, now=self._now)
        self._is_trying = self._is_forgetful = False
        self._allocator.set_foreign(owner, ())
        if not outcome.is_changed:
            return replace(outcome.verdict, addresses=addresses_in(service.addresses_in_status))
        self.history.manifests.pop(key, None)
        self.history.manifests |= {key: manifest} if manifest else {}
        self.follow(service)
        return outcome.verdict

    def other_uses(self, key: ServiceKey, ips: Iterable[IPAddress]) -> list[ForeignUse]:
        """Return the uses of these addresses other than by assignment, such as a Node's IP."""
        return [use for ip in ips for use in self._allocator.foreign(key, ip)]

    def joins_only_on_request(self, service: Service, ips: Iterable[IPAddress]) -> bool:
        """Return whether the Service may share one of these addresses, but has to request it."""
        claim = claim_of(service)
        allocator = self._allocator
        return any(
            allocator.needs_request(claim, ip) and not allocator.conflict(claim, [ip]) for ip in ips
        )

    @override
    def _note_losses(
        self, key: ServiceKey, held: Allocation | None, had: Iterable[IPAddress]
    ) -> None:
        if not self._is_trying:
            super()._note_losses(key, held, had)

    @override
    def _situation_of(self, service: Service, pools: PoolSet, wall: datetime | None) -> Situation:
        situation = replace(super()._situation_of(service, pools, wall), leaves_foreign=True)
        if self._is_forgetful:
            own = situation.own_pool and replace(situation.own_pool, ips=())
            return replace(situation, former=(), recorded=(), own_pool=own, aside=AsideUse.AT_ONCE)
        return situation
