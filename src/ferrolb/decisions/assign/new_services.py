"""Knows the Services that are so new that a reservation still changes their address."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING, Final

from ferrolb.model import AddressRule

if TYPE_CHECKING:
    from datetime import datetime

    from ferrolb.model import Service, ServiceKey, Verdict

LATE_RESERVATION: Final = timedelta(minutes=1)
"""How long after a Service's creation its reservation may arrive. Kustomize and Helm apply Services
before pools; after a longer time, clients may know the address."""


class NewServices:
    """Tells new Services with an automatically chosen address from all others."""

    def __init__(self) -> None:
        self._settled: dict[ServiceKey, str] = {}

    def follows_reservation(self, service: Service, wall: datetime | None) -> bool:
        """Return whether a reservation may replace the Service's address at this time of day."""
        is_ours = bool(service.allocated_from) or not service.ingress
        return is_ours and _is_new(service, wall) and self._settled.get(service.key) != service.uid

    def note(self, service: Service, verdict: Verdict, wall: datetime | None) -> None:
        """Remember a new Service that has the address of a request or of a reservation."""
        is_named = verdict.rule in (AddressRule.REQUESTED, AddressRule.RESERVED)
        # a move counts once the status shows it: its write may fail
        is_moving = not {*service.addresses_in_status} <= {*verdict.addresses}
        if not _is_new(service, wall):
            self.forget(service.key)
        elif is_named and verdict.is_assigned and not is_moving:
            self._settled[service.key] = service.uid

    def forget(self, key: ServiceKey) -> None:
        """Forget a Service."""
        self._settled.pop(key, None)


def _is_new(service: Service, wall: datetime | None) -> bool:
    return bool(wall and service.created and abs(wall - service.created) <= LATE_RESERVATION)
