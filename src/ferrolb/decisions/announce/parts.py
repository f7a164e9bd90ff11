"""Cuts a Service with several addresses of a family into parts that are elected separately."""

from __future__ import annotations

from dataclasses import dataclass, fields
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.election import Rules
from ferrolb.model import BadAddress, Ingress, Service, ServiceKey

if TYPE_CHECKING:
    from ferrolb.decisions.announce.view import View
    from ferrolb.model import IPAddress

_SEPARATOR: Final = "/"
"""Joins a Service's name and an address into a key; it cannot occur in a Service's name."""

_SHARED_FIELDS: Final = tuple(field.name for field in fields(Service) if field.name != "ingress")


@dataclass(frozen=True, slots=True, kw_only=True)
class Part(Service):
    """A Service with only the k-th address of each family in its status."""

    siblings: tuple[IPAddress, ...]
    """The first address of each separately elected address group of the Service, this one too."""


def addresses_of(service: Service) -> tuple[IPAddress, ...]:
    """Return the addresses in a Service's status; empty if any entry lacks a valid one."""
    found: list[IPAddress] = []
    for entry in service.ingress:
        if entry.ip is None or isinstance(entry.ip, BadAddress):
            return ()
        found.append(entry.ip)
    return tuple(found)


def parts_of(service: Service, view: View) -> tuple[Service, ...]:
    """Split a Service into parts with one address per family; usually it is its only part."""
    if len(service.ingress) < 2 or Rules.PLACEMENT not in view.rules:
        return (service,)
    addresses = addresses_of(service)
    counts = {4: 0, 6: 0}
    groups: dict[int, list[IPAddress]] = {}
    for ip in dict.fromkeys(addresses):
        groups.setdefault(counts[ip.version], []).append(ip)
        counts[ip.version] += 1
    if len(groups) < 2:
        return (service,)
    siblings = tuple(group[0] for group in groups.values())
    shared = {name: getattr(service, name) for name in _SHARED_FIELDS}
    return tuple(
        Part(**shared, ingress=tuple(Ingress(ip=ip) for ip in group), siblings=siblings)
        for group in groups.values()
    )


def keyed_parts(service: Service, view: View) -> dict[ServiceKey, Service]:
    """Split a Service into address groups that each elect a node; return them by unique key.

    The first group has the Service's key. The others append their first address to its name.
    """
    parts = parts_of(service, view)
    key = service.key
    keyed = {key: parts[0]}
    for part in parts[1:]:
        keyed[ServiceKey(key.namespace, f"{key.name}{_SEPARATOR}{part.ingress[0].ip}")] = part
    return keyed


def service_key(key: ServiceKey) -> ServiceKey:
    """Return a Service's own key, without the address suffix that `keyed_parts` may have added."""
    name, is_part, _ = key.name.partition(_SEPARATOR)
    return ServiceKey(key.namespace, name) if is_part else key
