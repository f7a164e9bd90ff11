"""Checks a BGPAdvertisement's aggregation lengths against the prefixes of a pool."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.errors import Issue

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.model import AddressEntry

MAX_LENGTH: Final = {4: 32, 6: 128}

LENGTH_KEYS: Final = {4: "aggregationLength", 6: "aggregationLengthV6"}
"""The name of the aggregation length's field for each IP version."""


def aggregation_issues(
    lengths: Mapping[int, int], entries: Iterable[AddressEntry], *, path: str
) -> list[Issue]:
    """Return an issue for each pool entry that is smaller than its aggregated route.

    As in MetalLB, the message quotes the IPv4 aggregation length even for an IPv6 entry.
    """
    issues: list[Issue] = []
    for entry in entries:
        shortest = shortest_length(entry)
        version = entry.prefixes[0].version
        if lengths[version] < shortest:
            text = (
                f"invalid aggregation length {lengths[4]}: prefix {shortest} in this pool is more "
                f"specific than the aggregation length for addresses {entry.text}"
            )
            issues.append(Issue(f"{path}.{LENGTH_KEYS[version]}", text))
    return issues


def shortest_length(entry: AddressEntry) -> int:
    """Return the shortest aggregation length that fits a range: that of its largest prefix."""
    return min(prefix.prefixlen for prefix in entry.prefixes)
