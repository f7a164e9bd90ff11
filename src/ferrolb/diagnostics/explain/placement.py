"""Explains the layer 2 announcement of a Service whose addresses may be on several nodes."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.config import NODES, PLACEMENT
from ferrolb.decisions.election import Rules
from ferrolb.decisions.failover import settle
from ferrolb.diagnostics.explain.catalogue import Finding, of_layer2
from ferrolb.diagnostics.explain.finding import Announcement
from ferrolb.diagnostics.explain.layer2 import Layer2
from ferrolb.diagnostics.explain.remarks import is_remark
from ferrolb.diagnostics.report import Cause, Severity, name_some

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.decisions.announce import AddressElection
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import NodeName, PoolName, Service


def examine_layer2(
    decisions: Decisions, parts: Sequence[AddressElection], *, pool: PoolName
) -> Announcement:
    """Return which node announces each of a Service's addresses, and the most severe problem."""
    announcements = [
        Layer2(decisions, part, pool=pool, holder=holder).examine()
        for part, holder in zip(parts, _holders(decisions, parts), strict=True)
    ]
    places = {
        str(ip): found.nodes
        for part, found in zip(parts, announcements, strict=True)
        for ip in part.addresses
    }
    if len(parts) == 1 or all(announcement.is_ruled_out for announcement in announcements):
        problem = announcements[0].problem or _ignored_placement_finding(
            decisions, parts[0].service, pool
        )
        return replace(announcements[0], problem=problem, places=places)
    names = [" and ".join(map(str, part.addresses)) for part in parts]
    problems = [
        (name, announcement.problem)
        for name, announcement in zip(names, announcements, strict=True)
        if announcement.problem
    ]
    name, problem = min(
        problems,
        key=lambda pair: (pair[1].severity is not Severity.ERROR, is_remark(pair[1])),
        default=("", None),
    )
    if problem and [announcement.problem for announcement in announcements] != [problem] * len(
        announcements
    ):
        problem = problem.after(f"for {name},")
    nodes = tuple(sorted({node for announcement in announcements for node in announcement.nodes}))
    return Announcement(
        summary=f"by {name_some(nodes)}" if nodes else "",
        nodes=nodes,
        problem=problem,
        remark=next(filter(None, (announcement.remark for announcement in announcements)), None),
        causes=tuple(
            Cause(name, announcement.summary or "not announced")
            for name, announcement in zip(names, announcements, strict=True)
        ),
        places=places,
    )


def _holders(decisions: Decisions, parts: Sequence[AddressElection]) -> list[NodeName | None]:
    """Return the layer 2 node, present or predicted, of each address group of a Service."""
    holders = {part.addresses[0]: decisions.holder_of(part.service) for part in parts}
    if len(parts) == 1 or all(holders.values()):
        return list(holders.values())
    pairs = zip(parts, holders.values(), strict=True)
    settled = settle({part.addresses[0]: (part.ranking(owner=node), node) for part, node in pairs})
    return [node or settled.get(ip) for ip, node in holders.items()]


def _ignored_placement_finding(
    decisions: Decisions, service: Service, pool: PoolName
) -> Finding | None:
    view = decisions.view
    ips = addresses_of(service)
    selecting = view.advertisements_for(service, pool)
    if Rules.PLACEMENT in view.rules:
        is_slow = bool(decisions.facts) and Rules.FAILBACK not in view.rules
        is_wanted = any(advertisement.is_spread for advertisement in selecting)
        return of_layer2.SPREAD_NOT_IN_FORCE(service=service.key) if is_slow and is_wanted else None
    used = {
        "a node for each address": len(ips) > len({ip.version for ip in ips}),
        PLACEMENT: any(advertisement.is_spread for advertisement in selecting),
        NODES: any(advertisement.is_in_subnet for advertisement in selecting),
    }
    if not any(used.values()):
        return None
    return of_layer2.PLACEMENT_NOT_IN_FORCE(
        service=service.key,
        annotations=[name for name, is_made in used.items() if is_made],
        older=sorted(view.foreign),
    )
