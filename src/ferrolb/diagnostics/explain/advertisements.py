"""Names the advertisements by which nodes announce a Service, if its pool has several.

Advertisements add up, as in MetalLB. One that is left over therefore undoes what another restricts.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.config import BGP_ADVERTISEMENT_KIND, L2_ADVERTISEMENT_KIND
from ferrolb.diagnostics.report import Cause
from ferrolb.model import quote, quote_some

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from ferrolb.diagnostics.explain.service import Diagnosis
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import NodeName, PoolName, Service


class _Scope(NamedTuple):
    """What one advertisement allows for a Service."""

    name: str
    nodes: frozenset[NodeName]
    outlets: frozenset[str]
    """Its interfaces or BGPPeers; empty for all."""
    has_service_selectors: bool
    selects_service: bool

    def undoes(self, other: _Scope) -> bool:
        """Return whether it allows all that another allows, and more."""
        has_outlets = not self.outlets or (bool(other.outlets) and other.outlets <= self.outlets)
        is_wider = self.nodes > other.nodes or self.outlets != other.outlets
        return (
            not self.has_service_selectors
            and self.nodes >= other.nodes
            and has_outlets
            and (is_wider or not other.selects_service)
        )


def advertisement_lines(decisions: Decisions, found: Diagnosis) -> Iterator[Cause]:
    """Yield a line for each protocol; it is a finding if a restriction has no effect."""
    service = found.service
    ips = addresses_of(service)
    pool = decisions.view.pool_of(service, ips) if ips else None
    for way in found.ways:
        if pool is None or not way.nodes:
            continue
        if way.places:
            yield from _lines(
                L2_ADVERTISEMENT_KIND, _on_layer2(decisions, service, pool), way.nodes
            )
        else:
            yield from _lines(BGP_ADVERTISEMENT_KIND, _routed(decisions, service, pool), way.nodes)


def _on_layer2(decisions: Decisions, service: Service, pool: PoolName) -> list[_Scope]:
    view = decisions.view
    selecting = {each.name for each in view.advertisements_for(service, pool)}
    return [
        _Scope(
            each.name,
            each.nodes,
            each.interfaces,
            has_service_selectors=bool(each.service_selectors),
            selects_service=each.name in selecting,
        )
        for each in view.advertisements_of_pool(pool)
    ]


def _routed(decisions: Decisions, service: Service, pool: PoolName) -> list[_Scope]:
    nodes = decisions.snapshot.nodes
    return [
        _Scope(
            each.name,
            frozenset(name for name, node in nodes.items() if each.is_at(node.labels)),
            each.peers,
            has_service_selectors=bool(each.service_selectors),
            selects_service=each.selects(service.labels),
        )
        for each in (reach.advertisement for reach in decisions.review.reach.get(pool, ()))
    ]


def _lines(kind: str, scopes: Sequence[_Scope], nodes: Collection[NodeName]) -> Iterator[Cause]:
    used = [each for each in scopes if each.selects_service and not each.nodes.isdisjoint(nodes)]
    if len(scopes) < 2 or not used:
        return
    for wide in used:
        if undone := [each.name for each in scopes if wide.undoes(each)]:
            text = (
                f"{kind} {quote(wide.name)}; advertisements add up, so the narrower "
                f"{quote_some(undone)} does not restrict it"
            )
            yield Cause("allowed by", text, is_finding=True)
            return
    yield Cause("allowed by", f"{kind} {quote_some([each.name for each in used])}")
