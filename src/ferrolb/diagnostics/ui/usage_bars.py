"""Divides pools into ranges of free, assigned and reserved addresses, for the page to draw.

The work grows with the number of used addresses, not with the size of a pool.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from dataclasses import dataclass, replace
from enum import StrEnum
from ipaddress import IPv4Address, IPv6Address
from itertools import groupby
from operator import itemgetter
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.assign import uses_of_node, uses_of_service
from ferrolb.decisions.config import read_used_addresses
from ferrolb.diagnostics.report import name_some
from ferrolb.diagnostics.rows import natural
from ferrolb.model import BadAddress, IPAddress, PoolName, PoolRule, SubnetAddress, is_buggy

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import AddressEntry, IPNetwork, Pool

MAX_CELLS: Final = 256
"""The most cells drawn for an address range; beyond that, a cell stands for many addresses."""

_BUGGY: Final = "left out by avoidBuggyIPs"
_EXCLUDED: Final = f"left out by {PoolRule.EXCLUDE}"

type _Span = tuple[int, int, int]
"""A range of addresses, as its IP version and its first and last address."""


class Use(StrEnum):
    """The state of an address in a pool's usage bar, such as free, assigned or reserved."""

    FREE = "free"
    ASSIGNED = "assigned"
    SHARED = "shared"
    RESERVED = "reserved"
    """An address that a node, host or other load balancer uses, or that its pool holds back."""
    FROZEN = "frozen"
    """An address that its Service keeps although no valid pool contains it."""


@dataclass(frozen=True, slots=True)
class Run:
    """Consecutive addresses of a pool with the same use, such as free or assigned."""

    first: IPAddress
    last: IPAddress
    use: Use
    count: int = 1
    services: tuple[str, ...] = ()
    note: str = ""

    @property
    def text(self) -> str:
        """The address range as text, in the notation of a pool's `spec.addresses`."""
        return str(self.first) if self.count == 1 else f"{self.first}-{self.last}"

    @property
    def label(self) -> str:
        """The range's caption in a pool's usage bar: the last octet or IPv6 group of its start."""
        number = int(self.first)
        return str(number & 0xFF) if self.first.version == 4 else f"{number & 0xFFFF:x}"


@dataclass(frozen=True, slots=True)
class UsageBar:
    """The usage bar for one line of a pool's `spec.addresses`.

    Addresses that Services keep although no valid pool contains them ("frozen") get a bar too.
    """

    title: str
    runs: Sequence[Run]

    def counts(self) -> dict[Use, int]:
        """Return how many of the bar's addresses are free, assigned, reserved or frozen."""
        counts: Counter[Use] = Counter()
        for run in self.runs:
            counts[run.use] += run.count
        return {use: counts[use] for use in Use if counts[use]}

    def cells(self) -> Sequence[Run]:
        """Return a pool usage bar's cells: one per address up to `MAX_CELLS`, else ranges."""
        if sum(run.count for run in self.runs) <= MAX_CELLS:
            return [cell for run in self.runs for cell in _split_into_addresses(run)]
        if len(self.runs) <= MAX_CELLS:
            return self.runs
        groups = (list(group) for _, group in groupby(self.runs, key=lambda run: run.use))
        return [
            Run(group[0].first, group[-1].last, group[0].use, sum(run.count for run in group))
            for group in groups
        ]


def pool_strips(decisions: Decisions) -> dict[PoolName, list[UsageBar]]:
    """Return the usage bars of all pools, including invalid ones, in the order of their names."""
    pools, held = decisions.pools.pools, _assigned_runs(decisions)
    used = sorted((_reserved_runs(decisions) | held).values(), key=_position)
    strips: dict[PoolName, list[UsageBar]] = {name: [] for name in pools.invalid}
    for name, pool in pools.pools.items():
        excluded = _spans(pool.rules.excluded)
        strips[name] = [
            UsageBar(entry.text, list(_runs(pool, entry, used, excluded))) for entry in pool.entries
        ]
    if pools.is_frozen:
        for name, runs in _frozen_runs(decisions, held).items():
            strips.setdefault(name, []).append(UsageBar("in no valid pool", runs))
    return {name: strips[name] for name in sorted(strips, key=natural)}


def _assigned_runs(decisions: Decisions) -> dict[IPAddress, Run]:
    users: dict[IPAddress, list[str]] = {}
    for key, service in decisions.snapshot.services.items():
        if service.is_load_balancer and decisions.view.announces(service):
            for ip in service.addresses_in_status:
                if not isinstance(ip, BadAddress):
                    users.setdefault(ip, []).append(str(key))
    return {
        ip: Run(
            ip,
            ip,
            Use.SHARED if keys[1:] else Use.ASSIGNED,
            services=tuple(sorted(keys, key=natural)),
        )
        for ip, keys in users.items()
    }


def _reserved_runs(decisions: Decisions) -> dict[IPAddress, Run]:
    snapshot = decisions.snapshot
    view = decisions.view
    groups = (
        *(
            uses_of_service(service, is_handled=view.handles(service))
            for service in snapshot.services.values()
        ),
        *(uses_of_node(*entry) for entry in snapshot.node_addresses.items()),
    )
    owners: dict[IPAddress, list[str]] = {}
    for pool in decisions.pools.pools.pools.values():
        for line in pool.reservations:
            for ip in line.ips:
                owners.setdefault(ip, []).append(str(line.service))
    notes = {ip: f"kept for {name_some(names)}" for ip, names in owners.items()}
    notes |= {
        use.ip: use.describe() for uses in groups for use in uses if view.index.pool_of([use.ip])
    }
    for state in snapshot.own("ConfigurationState"):
        for ip, mac in read_used_addresses(state).items():
            notes[ip] = SubnetAddress.reported_as(mac) or f"another host, {mac.hex(':')}"
    return {ip: Run(ip, ip, Use.RESERVED, note=note) for ip, note in notes.items()}


def _frozen_runs(decisions: Decisions, held: dict[IPAddress, Run]) -> dict[PoolName, list[Run]]:
    origins = {
        str(key): service.allocated_from for key, service in decisions.snapshot.services.items()
    }
    found: dict[PoolName, list[Run]] = {}
    for run in sorted(held.values(), key=_position):
        if decisions.view.index.pool_of([run.first]) is None and (pool := origins[run.services[0]]):
            found.setdefault(PoolName(pool), []).append(replace(run, use=Use.FROZEN))
    return found


def _runs(pool: Pool, entry: AddressEntry, used: list[Run], excluded: list[_Span]) -> Iterator[Run]:
    for version, first, last in _spans(entry.prefixes):
        start = bisect_left(used, (version, first), key=_position)
        following = first
        for run in used[start : bisect_right(used, (version, last), key=_position)]:
            yield from _split_unassigned(pool, (version, following, int(run.first) - 1), excluded)
            yield run
            following = int(run.first) + 1
        yield from _split_unassigned(pool, (version, following, last), excluded)


def _spans(prefixes: Iterable[IPNetwork]) -> list[_Span]:
    """Return each group of adjacent or overlapping prefixes, in the order of their addresses."""
    spans: list[_Span] = []
    for version, first, last in sorted(
        (prefix.version, int(prefix[0]), int(prefix[-1])) for prefix in prefixes
    ):
        if spans and spans[-1][0] == version and spans[-1][2] + 1 >= first:
            spans[-1] = version, spans[-1][1], max(spans[-1][2], last)
        else:
            spans.append((version, first, last))
    return spans


def _split_unassigned(pool: Pool, span: _Span, excluded: list[_Span]) -> Iterator[Run]:
    """Split an unassigned part of a pool into ranges of free and of reserved addresses."""
    version, following, last = span
    address = IPv4Address if version == 4 else IPv6Address
    start = bisect_left(excluded, (version, following), key=itemgetter(0, 2))
    for _, low, high in excluded[
        start : bisect_right(excluded, (version, last), key=itemgetter(0, 1))
    ]:
        begin, end = max(low, following), min(high, last)
        yield from _unused_runs(pool, version, following, begin - 1)
        if begin <= end:
            yield Run(address(begin), address(end), Use.RESERVED, end - begin + 1, note=_EXCLUDED)
        following = end + 1
    yield from _unused_runs(pool, version, following, last)


def _unused_runs(pool: Pool, version: int, first: int, last: int) -> Iterator[Run]:
    if first > last:
        return
    address = IPv4Address if version == 4 else IPv6Address
    run = Run(address(first), address(last), Use.FREE, last - first + 1)
    if version == 6 or not pool.avoid_buggy_ips:
        yield run
    elif run.count > 2 * MAX_CELLS:
        skipped = sum((last - end) // 256 - (first - 1 - end) // 256 for end in (0, 255))
        yield replace(run, count=run.count - skipped, note="without .0 and .255")
    else:
        for is_skipped, group in groupby(map(IPv4Address, range(first, last + 1)), key=is_buggy):
            ips = list(group)
            use = Use.RESERVED if is_skipped else Use.FREE
            yield Run(ips[0], ips[-1], use, len(ips), note=_BUGGY if is_skipped else "")


def _split_into_addresses(run: Run) -> Iterator[Run]:
    for offset in range(run.count):
        yield replace(run, first=run.first + offset, last=run.first + offset, count=1)


def _position(run: Run) -> tuple[int, int]:
    return run.first.version, int(run.first)
