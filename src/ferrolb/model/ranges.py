"""Sets of addresses of both IP versions, stored as ranges."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from dataclasses import dataclass
from heapq import nlargest
from ipaddress import IPv4Address, IPv6Address
from itertools import chain, groupby, zip_longest
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Iterator

    from ferrolb.model.address import IPAddress, IPNetwork

MAX_RANGES: Final = 300
"""The most ranges in one set of addresses, because the gossip carries it."""

_FAMILIES: Final = {4: range(2**32), 6: range(2**32, 2**32 + 2**128)}


@dataclass(frozen=True, slots=True)
class AddressRanges:
    """A set of addresses."""

    bounds: tuple[int, ...] = ()
    """Where ranges begin and end, ascending. IPv6 addresses are numbered after those of IPv4."""

    @staticmethod
    def of(
        chosen: Container[IPAddress], *, among: Iterable[IPAddress], with_excess: bool = False
    ) -> AddressRanges:
        """Return ranges with `chosen` and no other of `among`; a whole family if all are chosen.

        The unused addresses between them count too, to save space.
        All addresses beyond `MAX_RANGES` are left out, or included if `with_excess` is set.
        """
        bounds: list[int] = []
        for version, ips in groupby(sorted(among, key=_number), key=lambda ip: ip.version):
            runs = [(is_in, [*run]) for is_in, run in groupby(ips, key=chosen.__contains__)]
            for run in (run for is_in, run in runs if is_in):
                span = range(_number(run[0]), _number(run[-1]) + 1)
                span = _FAMILIES[version] if len(runs) == 1 else span
                bounds += (span.start, span.stop)
        return AddressRanges(tuple(bounds[: 2 * MAX_RANGES + with_excess]))

    @staticmethod
    def exactly(addresses: Iterable[IPAddress]) -> AddressRanges:
        """Return a range for each of a few addresses."""
        numbers = sorted(set(map(_number, addresses)))[:MAX_RANGES]
        return AddressRanges(tuple(bound for number in numbers for bound in (number, number + 1)))

    @staticmethod
    def covering(addresses: Iterable[IPAddress], *, ranges: int) -> AddressRanges:
        """Return at most so many ranges with all these addresses, and as few others as possible."""
        bounds = _join((number, number + 1) for number in map(_number, addresses)).bounds
        gaps = zip(bounds[1::2], bounds[2::2], strict=False)
        widest = nlargest(ranges - 1, gaps, key=lambda gap: gap[1] - gap[0])
        return AddressRanges((*bounds[:1], *chain.from_iterable(sorted(widest)), *bounds[-1:]))

    @staticmethod
    def of_prefixes(prefixes: Iterable[IPNetwork]) -> AddressRanges:
        """Return all addresses of these prefixes."""
        starts = ((_number(prefix.network_address), prefix) for prefix in prefixes)
        return _join((start, start + prefix.num_addresses) for start, prefix in starts)

    @staticmethod
    def union(parts: Iterable[AddressRanges]) -> AddressRanges:
        """Return the addresses that any of the parts has."""
        return _join(span for part in parts for span in part.spans())

    def spans(self) -> Iterator[tuple[int, int]]:
        """Yield the two bounds of each range."""
        return zip_longest(self.bounds[::2], self.bounds[1::2], fillvalue=_FAMILIES[6].stop)

    def texts(self) -> list[str]:
        """Return each range as it is written in a pool."""
        found = []
        for family, address in (_FAMILIES[4], IPv4Address), (_FAMILIES[6], IPv6Address):
            for start, stop in (self & AddressRanges((family.start, family.stop))).spans():
                found.append(f"{address(start - family.start)}-{address(stop - 1 - family.start)}")
        return found

    def overlaps(self, other: AddressRanges) -> bool:
        """Return whether an address is in both; this is quick even if `other` has many ranges."""
        for start, stop in self.spans():
            passed = bisect_right(other.bounds, start)
            if passed % 2 or passed < bisect_left(other.bounds, stop):
                return True
        return False

    def __or__(self, other: AddressRanges) -> AddressRanges:
        return AddressRanges.union([self, other])

    def __invert__(self) -> AddressRanges:
        return AddressRanges(
            tuple(sorted({0, _FAMILIES[6].stop}.symmetric_difference(self.bounds)))
        )

    def __and__(self, other: AddressRanges) -> AddressRanges:
        return ~(~self | ~other)

    def __sub__(self, other: AddressRanges) -> AddressRanges:
        return ~(~self | other)

    def __contains__(self, ip: IPAddress) -> bool:
        return bisect_right(self.bounds, _number(ip)) % 2 == 1

    def __bool__(self) -> bool:
        return bool(self.bounds)


NO_RANGES: Final = AddressRanges()


def _number(ip: IPAddress) -> int:
    return _FAMILIES[ip.version].start + int(ip)


def _join(spans: Iterable[tuple[int, int]]) -> AddressRanges:
    bounds: list[int] = []
    for start, stop in sorted(spans):
        if bounds and start <= bounds[-1]:
            bounds[-1] = max(bounds[-1], stop)
        else:
            bounds += (start, stop)
    return AddressRanges(tuple(bounds))
