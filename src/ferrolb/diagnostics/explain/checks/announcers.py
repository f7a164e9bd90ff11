"""Finds addresses that several speakers keep announcing."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain.catalogue import Finding, of_layer2
from ferrolb.diagnostics.explain.checks.check import Check

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import NodeName


def _announced_twice(decisions: Decisions) -> Iterator[Finding]:
    """Yield findings for addresses that several nodes keep announcing at the same time.

    Two speakers must report an address, because the facts of a dead one stay for a while.
    """
    reporters: dict[str, list[NodeName]] = defaultdict(list)
    for node, facts in sorted(decisions.facts.items()):
        for address in facts.contested:
            reporters[address].append(node)
    by_nodes: dict[tuple[NodeName, ...], set[str]] = defaultdict(set)
    for address, nodes in reporters.items():
        if len(nodes) > 1:
            by_nodes[tuple(nodes)].add(address)
    for group, addresses in by_nodes.items():
        services = [
            key
            for key, service in decisions.snapshot.services.items()
            if not addresses.isdisjoint(map(str, service.addresses_in_status))
        ]
        if services:
            yield of_layer2.ANNOUNCED_TWICE(service=services, node=[*group], ips=sorted(addresses))


ANNOUNCERS: Final = Check("announcers", _announced_twice, needs_facts=True)
