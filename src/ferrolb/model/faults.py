"""What the forwarding check finds out about a node that runs, but does not serve some addresses."""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass
from enum import StrEnum
from itertools import groupby
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Container, Iterable

    from ferrolb.model.address import IPAddress

MAX_RANGES: Final = 300
"""The most ranges in one set of addresses, because the gossip carries it."""

_FAMILIES: Final = {4: range(2**32), 6: range(2**32, 2**32 + 2**128)}


@dataclass(frozen=True, slots=True)
class AddressRanges:
    """Some of the Services' addresses. The unused ones between them count too, to save space."""

    bounds: tuple[int, ...] = ()
    """Where ranges begin and end, ascending. IPv6 addresses are numbered after those of IPv4."""

    @staticmethod
    def of(
        chosen: Container[IPAddress], *, among: Iterable[IPAddress], with_excess: bool = False
    ) -> AddressRanges:
        """Return ranges with `chosen` and no other of `among`; a whole family if all are chosen.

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

    def __contains__(self, ip: IPAddress) -> bool:
        return bisect_right(self.bounds, _number(ip)) % 2 == 1

    def __bool__(self) -> bool:
        return bool(self.bounds)


def _number(ip: IPAddress) -> int:
    return _FAMILIES[ip.version].start + int(ip)


class ProbeOutcome(StrEnum):
    """What the probes for a pool show about a node, in the words of `ferrolb status`."""

    PASSING = ""
    INCOMPLETE = "some Services cannot be probed"
    LOSSY = "some probes get no answer"
    SILENT = "probes get no answer"


class FaultCause(StrEnum):
    """What was seen. The values are labels of a metric."""

    PROBES = "probes"
    SEGMENT = "segment"
    PROXY = "proxy"
    PODS = "pods"
    FORWARDING = "forwarding"


class FaultStage(StrEnum):
    """What follows from a fault."""

    SUSPECTED = "suspected"
    """Nothing yet: it is new, or accepted probes overrule it."""
    REPORTED = "reported"
    """Users are told, and nothing moves."""
    AVOIDED = "avoided"
    """Users are told, and the node ranks last."""
    RECOVERING = "recovering"
    """It has ended, but the node still ranks lower for the addresses that it has lost."""


class Fault(NamedTuple):
    """A speaker's statement that its node does not serve some addresses."""

    stage: FaultStage
    cause: FaultCause
    interface: str
    addresses: AddressRanges
    segments: frozenset[str] = frozenset()
    """The checksums of the interface's subnets. Successors that are on them come first."""

    @property
    def is_confirmed(self) -> bool:
        """Whether users are told."""
        return self.stage in (FaultStage.REPORTED, FaultStage.AVOIDED)

    @property
    def is_ranked(self) -> bool:
        """Whether the election prefers other nodes because of it."""
        return self.stage in (FaultStage.AVOIDED, FaultStage.RECOVERING)

    def concerns(self, addresses: Iterable[IPAddress]) -> bool:
        """Return whether it is about one of these addresses."""
        return any(ip in self.addresses for ip in addresses)
