"""Keeps reserved addresses from other Services, and finds reservations that are not met."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.ipam.foreign import UseKind
from ferrolb.decisions.ipam.refusal import refuse
from ferrolb.decisions.ipam.rules import RuleViolation
from ferrolb.model import PoolRule, Reason, ServiceKey, quote, quote_some

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ferrolb.decisions.ipam.allocation import Allocation
    from ferrolb.decisions.ipam.occupancy import Occupancy
    from ferrolb.decisions.ipam.pools import PoolState
    from ferrolb.decisions.ipam.refusal import Refused
    from ferrolb.model import IPAddress


def reserved_for_others(state: PoolState, key: ServiceKey, ip: IPAddress) -> Refused | None:
    """Return a refusal if the pool reserves the address, and not for this Service."""
    owners = state.reserved_for.get(ip)
    if owners is None or key in owners:
        return None
    cause = f"request another address, or name this Service in {PoolRule.RESERVE} of the pool"
    return refuse(Reason.RESERVED, _describe_reservation(state, ip), state.name, cause=cause)


def unmet_reservations(
    state: PoolState, allocations: Mapping[ServiceKey, Allocation], occupancy: Occupancy
) -> Iterator[RuleViolation]:
    """Yield each reserved address that others use, and each named Service that has another."""

    def violation(services: list[ServiceKey], detail: str) -> RuleViolation:
        return RuleViolation(
            pool=state.name, rule=PoolRule.RESERVE, services=tuple(services), detail=detail
        )

    for ip, owners in state.reserved_for.items():
        if others := sorted(occupancy.holders(ip).difference(owners)):
            text = f"{_describe_reservation(state, ip)}, but stays assigned to {quote_some(others)}"
            yield violation([*others, *owners], text)
        for use in occupancy.foreign(owners[0], ip):
            other = use.owner
            is_external = use.kind is UseKind.EXTERNAL_IP and other not in owners
            if is_external and isinstance(other, ServiceKey):
                text = (
                    f"{_describe_reservation(state, ip)}, but is also {use.describe()}; "
                    "remove it there"
                )
                yield violation([other, *owners], text)
    for line in state.pool.reservations:
        held = allocations.get(line.service)
        if held is None or held.is_doubtful or line.is_unreadable:
            continue
        lacking = [ip for ip in line.ips if ip not in held.ips]
        if lacking and (instead := [ip for ip in held.ips if ip not in line.ips]):
            yield violation(
                [line.service],
                f"{quote(line.service)} keeps {quote_some(instead)} instead of the reserved "
                f"{quote_some(lacking)}; correct the line, or create the Service again without a "
                "request",
            )


def _describe_reservation(state: PoolState, ip: IPAddress) -> str:
    return f"{quote(ip)} is reserved for {quote_some(state.reserved_for[ip])}"
