"""Which Service holds which address, and through which interfaces it may be announced."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping, Set

    from ferrolb.model import InterfaceRule, IPAddress, ServiceKey


class Holdings:
    """Each Service's announced addresses and their allowed interfaces; addresses may be shared."""

    def __init__(self) -> None:
        self._by_key: dict[ServiceKey, dict[IPAddress, InterfaceRule]] = {}
        # the same pairs, the other way round; no inner dictionary is empty
        self._by_ip: dict[IPAddress, dict[ServiceKey, InterfaceRule]] = {}
        # the number of Services for each address
        self._counts: dict[IPAddress, int] = {}

    @property
    def counts(self) -> Mapping[IPAddress, int]:
        """How many Services hold each address; a live view."""
        return MappingProxyType(self._counts)

    def put(self, key: ServiceKey, holdings: Mapping[IPAddress, InterfaceRule]) -> Set[IPAddress]:
        """Set a Service's addresses and their allowed interfaces; return the changed addresses.

        Empty `holdings` remove the Service.
        """
        before = self._by_key.get(key, {})
        touched = {ip for ip in before.keys() | holdings if before.get(ip) != holdings.get(ip)}
        for ip in touched:
            self._put_one(key, ip, holdings.get(ip))
        if holdings:
            self._by_key[key] = dict(holdings)
        else:
            self._by_key.pop(key, None)
        return touched

    def holders(self, ip: IPAddress) -> tuple[ServiceKey, ...]:
        """Return the Services that hold an address."""
        return tuple(self._by_ip.get(ip, ()))

    def admits(self, ip: IPAddress, name: str) -> bool:
        """Return whether any Service with this address may be announced on the interface."""
        return any(rule.admits(name) for rule in self._by_ip.get(ip, {}).values())

    def is_named(self, ip: IPAddress, name: str) -> bool:
        """Return whether an advertisement of any Service with this address names the interface."""
        return any(rule.is_named(name) for rule in self._by_ip.get(ip, {}).values())

    def _put_one(self, key: ServiceKey, ip: IPAddress, rule: InterfaceRule | None) -> None:
        holders = self._by_ip.setdefault(ip, {})
        if rule is None:
            del holders[key]
        else:
            holders[key] = rule
        if holders:
            self._counts[ip] = len(holders)
        else:
            del self._by_ip[ip], self._counts[ip]
