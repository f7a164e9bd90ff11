"""The solicited-node multicast groups that NDP needs (RFC 4861 section 7.2.1)."""

from __future__ import annotations

from collections import Counter
from ipaddress import IPv6Address
from typing import TYPE_CHECKING

from ferrolb.protocols.arp_ndp.ndp import solicited_node_group

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Set

    from ferrolb.model import IPAddress, ServiceKey
    from ferrolb.protocols.arp_ndp.outcome import (
        Group,
    )


class MulticastGroups:
    """Counts the users of each group: this node's addresses, and those that it stands in for."""

    def __init__(self) -> None:
        self._indexes: Mapping[str, int] = {}
        self._group_users: dict[Group, int] = {}
        # the groups of other nodes' addresses, each with an interface's name
        self._stand_ins: dict[ServiceKey, list[tuple[str, IPv6Address]]] = {}
        self._stand_in_groups: Counter[tuple[str, IPv6Address]] = Counter()
        self._groups: frozenset[Group] | None = frozenset()

    def groups(self) -> Set[Group]:
        """Return the groups to join; cached until they change."""
        if self._groups is None:
            indexes = self._indexes
            others = (
                (indexes[name], group) for name, group in self._stand_in_groups if name in indexes
            )
            self._groups = frozenset((*self._group_users, *others))
        return self._groups

    def set_indexes(self, indexes: Mapping[str, int]) -> None:
        """Set the index of each interface, by its name."""
        self._indexes = indexes
        if self._stand_ins:
            self._groups = None

    def stand_in(self, key: ServiceKey, ips: Iterable[IPAddress], names: Iterable[str]) -> bool:
        """Set another node's addresses of a Service; return whether `groups` has changed."""
        groups = [IPv6Address(solicited_node_group(ip.packed)) for ip in ips if ip.version == 6]
        wanted = [(name, group) for name in names for group in groups]
        before = self._stand_ins.pop(key, [])
        if wanted:
            self._stand_ins[key] = wanted
        if wanted == before:
            return False
        self._stand_in_groups.update(wanted)
        for membership in before:
            self._stand_in_groups[membership] -= 1
            if not self._stand_in_groups[membership]:
                del self._stand_in_groups[membership]
        self._groups = None
        return True

    def count(self, index: int, packed: bytes, by: int) -> None:
        """Add (1) or remove (-1) an IPv6 address that this node announces on an interface."""
        group = (index, IPv6Address(solicited_node_group(packed)))
        users = self._group_users.get(group, 0) + by
        if users:
            self._group_users[group] = users
        else:
            del self._group_users[group]
        self._groups = None
