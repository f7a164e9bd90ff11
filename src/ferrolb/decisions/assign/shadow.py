"""Mirrors another controller's address assignments, to dry-run what FerroLB would assign."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, override

from ferrolb.decisions.assign.engine import Engine
from ferrolb.decisions.assign.request import addresses_in
from ferrolb.decisions.ipam import ForeignUse, UseKind, claim_of
from ferrolb.model import NodeName

if TYPE_CHECKING:
    from collections.abc import Iterable
    from datetime import datetime

    from ferrolb.decisions.assign.memory import Former
    from ferrolb.decisions.assign.situation import Situation
    from ferrolb.model import IPAddress, Service, ServiceKey, Verdict


class Shadow(Engine):
    """Mirrors another controller's assignments, and dry-runs what FerroLB would assign instead."""

    def __init__(self, *, lb_class: str = "", former: Former | None = None) -> None:
        super().__init__(lb_class=lb_class)
        self._former = former or self._former

    def restart(self, *, lb_class: str) -> Shadow:
        """Return a new `Shadow`, which inherits only the former addresses of deleted Services."""
        return Shadow(lb_class=lb_class, former=self._former)

    def follow(self, service: Service) -> None:
        """Reset the Service's allocation to what its status shows."""
        self._unconfirmed.drop(service.key)
        self._allocator.unassign(service.key)
        self._allocator.set_leaving(service.key, ())
        self.adopt_some([service])

    def trial(self, service: Service, *, without: Iterable[IPAddress] = ()) -> Verdict:
        """Dry-run a Service's address assignment, as if the addresses `without` were taken."""
        owner = NodeName("")
        taken = [ForeignUse(ip=ip, owner=owner, kind=UseKind.CLUSTER_IP) for ip in without]
        self._allocator.set_foreign(owner, taken)
        outcome = self.converge(service)
        self._allocator.set_foreign(owner, ())
        if not outcome.is_changed:
            return replace(outcome.verdict, addresses=addresses_in(service.addresses_in_status))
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

    def pop_former(self, key: ServiceKey) -> tuple[IPAddress, ...]:
        """Return and forget the addresses of a deleted Service of this name."""
        if former := self._former.get(key):
            self._former.put(key, ())
        return former

    @override
    def _situation_of(
        self, service: Service, wall: datetime | None, *, is_unreported: bool
    ) -> Situation:
        situation = super()._situation_of(service, wall, is_unreported=is_unreported)
        return replace(situation, leaves_foreign=True)
