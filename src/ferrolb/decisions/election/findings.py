"""Encodes and parses what the forwarding check says in a speaker's gossip metadata.

| word | meaning |
|---|---|
| `*STAGE:CAUSE:INTERFACE:RANGES:SEGMENTS` | a fault of this node |
| `^NODE:…` | a fault that the absent speaker of another node had reported |
| `%NODE:RANGES:RANGES` | the sampled addresses that fail through that node, and those that pass |
| `&ADDRESS,HOST` | this node misses that host on the segment of that Service address |
| `$ADDRESS,HOST` | this node reaches a host that another one misses |
| `;probation` | this node has just started, and waits for its probers' answers |
| `(NODE` | an objection: probes do not pass through that node yet |
| `(NODE:RANGES:RANGES` | its grounds, as after `%` |
| `)NODE` | an approval: they pass, or cannot judge it |

RANGES are the distances between the bounds of `AddressRanges`, in hex, separated by dots.
"""

from __future__ import annotations

from contextlib import suppress
from ipaddress import ip_address
from itertools import accumulate, pairwise
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.election.metadata import with_words, words
from ferrolb.model import AddressRanges, Fault, FaultCause, FaultStage

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.model import IPAddress


_DISTANCE_LIMIT: Final = 2**129
"""More than all IPv4 and IPv6 addresses together."""


class ProbeResults(NamedTuple):
    """What a speaker's probes show about another node, which is in trouble."""

    node_id: str
    failed: AddressRanges
    served: AddressRanges


class SegmentHost(NamedTuple):
    """A host on the segment of a Service's address."""

    beside: IPAddress
    ip: IPAddress


class Findings(NamedTuple):
    """One speaker's part in the forwarding check. All of it is empty in a cluster at rest."""

    faults: frozenset[Fault] = frozenset()
    remembered: frozenset[tuple[str, Fault]] = frozenset()
    """Faults of other nodes, each with the `node_id` of its node."""
    results: frozenset[ProbeResults] = frozenset()
    missed: frozenset[SegmentHost] = frozenset()
    reached: frozenset[SegmentHost] = frozenset()
    is_on_probation: bool = False
    objections: frozenset[str] = frozenset()
    approvals: frozenset[str] = frozenset()
    """The `node_id` of other nodes on probation, by this speaker's answer."""
    grounds: frozenset[ProbeResults] = frozenset()
    """For each objection, the Services that fail, and some that pass."""


def with_findings(metadata: bytes, findings: Findings) -> bytes:
    """Return gossip metadata with these findings added."""
    for sign, texts in (
        (b";", ["probation"] if findings.is_on_probation else []),
        (b"(", findings.objections),
        (b")", findings.approvals),
        (b"*", map(_fault_text, findings.faults)),
        (b"%", map(_results_text, findings.results)),
        (b"&", (f"{host.beside},{host.ip}" for host in findings.missed)),
        (b"$", (f"{host.beside},{host.ip}" for host in findings.reached)),
        (b"^", (f"{node}:{_fault_text(fault)}" for node, fault in findings.remembered)),
        (b"(", map(_results_text, findings.grounds)),
    ):
        metadata = with_words(metadata, sign, texts)
    return metadata


def read_findings(metadata: bytes) -> Findings:
    """Parse the findings in gossip metadata, skipping malformed words."""

    def read[T](sign: bytes, parse: Callable[[str], T]) -> frozenset[T]:
        found = set()
        for word in words(metadata, sign):
            with suppress(ValueError):
                found.add(parse(word))
        return frozenset(found)

    return Findings(
        faults=read(b"*", _read_fault),
        remembered=read(b"^", _read_remembered),
        results=read(b"%", _read_results),
        missed=read(b"&", _read_host),
        reached=read(b"$", _read_host),
        is_on_probation=bool(words(metadata, b";")),
        objections=frozenset(word for word in words(metadata, b"(") if ":" not in word),
        approvals=words(metadata, b")"),
        grounds=read(b"(", _read_results),
    )


def _fault_text(fault: Fault) -> str:
    ranges = ranges_text(fault.addresses)
    segments = ",".join(sorted(fault.segments))
    return f"{fault.stage}:{fault.cause}:{fault.interface}:{ranges}:{segments}"


def _read_fault(text: str) -> Fault:
    stage, cause, interface, ranges, segments = text.split(":")
    known = frozenset(filter(None, segments.split(",")))
    return Fault(FaultStage(stage), FaultCause(cause), interface, read_ranges(ranges), known)


def _read_remembered(text: str) -> tuple[str, Fault]:
    node, _, fault = text.partition(":")
    return node, _read_fault(fault)


def _results_text(results: ProbeResults) -> str:
    return f"{results.node_id}:{ranges_text(results.failed)}:{ranges_text(results.served)}"


def _read_results(text: str) -> ProbeResults:
    node, failed, served = text.split(":")
    return ProbeResults(node, read_ranges(failed), read_ranges(served))


def _read_host(text: str) -> SegmentHost:
    beside, ip = map(ip_address, text.split(","))
    return SegmentHost(beside, ip)


def ranges_text(ranges: AddressRanges) -> str:
    """Return address ranges as part of a word."""
    return ".".join(f"{bound - before:x}" for before, bound in pairwise((0, *ranges.bounds)))


def read_ranges(text: str) -> AddressRanges:
    """Return the ranges that `ranges_text` describes, or raise ValueError."""
    distances = [int(word, 16) for word in text.split(".") if word]
    if not all(0 <= distance < _DISTANCE_LIMIT for distance in distances):
        raise ValueError("a range is out of bounds")
    return AddressRanges(tuple(accumulate(distances)))
