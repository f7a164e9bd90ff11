"""Where an advertisement announces which ranges.

An *exit* is an interface on layer 2, and a router with BGP.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from ferrolb.model.ranges import NO_RANGES, AddressRanges

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.model.address import IPAddress

EVERY_EXIT: Final = "/"
"""Stands for all exits; no interface can have this name."""


@dataclass(frozen=True, slots=True)
class Extent:
    """What an advertisement announces. Extents are equal if they limit it alike."""

    by_exit: Mapping[str, AddressRanges] | None = field(compare=False, repr=False)
    """None if that is not known, as for a version that FerroLB 0.8 has saved."""
    limited: AddressRanges = NO_RANGES
    """The ranges of its pools that it must not announce at all of its exits."""
    _remaining: frozenset[tuple[str, AddressRanges]] = field(init=False, default=frozenset())

    def __post_init__(self) -> None:
        if self.limited and self.by_exit:
            parts = {own: own & self.limited for own in set(self.by_exit.values())}
            remaining = ((name, parts[own]) for name, own in self.by_exit.items())
            object.__setattr__(self, "_remaining", frozenset(remaining))

    def limits(self, ip: IPAddress) -> bool:
        """Return whether an address is kept from some of the advertisement's exits."""
        return bool(self.limited) and ip in self.limited

    def exits_left(self, ip: IPAddress) -> frozenset[str]:
        """Return the exits of an address that is `limited`."""
        return frozenset(name for name, ranges in self._remaining if ip in ranges)

    def excludes(self, ip: IPAddress) -> bool:
        """Return whether an address of the advertisement's pools has no exit left."""
        return self.limits(ip) and not self.exits_left(ip)

    def at(self, exit_name: str) -> AddressRanges:
        """Return the ranges that it is known to announce at an exit."""
        return (self.by_exit or {}).get(exit_name, NO_RANGES)

    def limited_at(self, exits: Iterable[str]) -> AddressRanges:
        """Return the ranges that are kept from some of these exits."""
        return AddressRanges.union(self.limited - own for own in set(map(self.at, exits)))

    def joined(self, other: Extent, *, exits: Iterable[str]) -> Extent:
        """Return this extent with what `other` announces at these exits."""
        if self.by_exit is None:
            return self
        more = {name: self.at(name) | other.at(name) for name in exits if other.at(name)}
        return Extent({**self.by_exit, **more}, self.limited)


NO_EXTENT: Final = Extent({})
"""That of an advertisement which has not announced anything yet."""
