"""Compares the node and the interfaces by which MetalLB and FerroLB announce on layer 2."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Announce, addresses_of, decide
from ferrolb.diagnostics.compare.rules import Rule
from ferrolb.diagnostics.compare.values import Comparison, Subject, different, not_comparable, same
from ferrolb.model import Annotation, NodeName

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ferrolb.decisions.announce import View
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import Endpoints, Service, ServiceKey

_NO_NODE: Final = NodeName("")
_NO_INTERFACE: Final = "the elected node may lack the interfaces that an L2Advertisement names"
_NO_SPEAKER: Final = "a ServiceL2Status names a node whose speaker is not known to run"


def view_after_switch(state: Decisions) -> View:
    """Return the cluster state for the layer 2 election, as if all speakers were FerroLB's."""
    has_gossip = state.view.members is not None
    return replace(state.view, is_mixed=False, foreign=frozenset(), skips_terminating=has_gossip)


class Layer2:
    """Compares MetalLB's ServiceL2Status objects with FerroLB's layer 2 election."""

    def __init__(self, state: Decisions, nodes: frozenset[NodeName]) -> None:
        """Prepare to compare the layer 2 announcements of `nodes`, electing among all speakers."""
        self._nodes = nodes
        self._running = state.running_speakers
        self._beside_metallb = state.view
        self._view = view = view_after_switch(state)
        self._without = {
            Rule.TERMINATING: replace(view, skips_terminating=False),
            Rule.HINDERED_NODE: replace(view, foreign=state.view.foreign),
            Rule.NEWER_ELECTION: replace(view, is_mixed=True),
        }
        self._usable: set[tuple[NodeName, frozenset[str]]] = set()
        self._contested: dict[ServiceKey, NodeName] = {}

    def proven_members(self) -> set[NodeName]:
        """Return the nodes whose MetalLB speakers must be alive, judging by what they announce.

        Each is the sole announcer of a Service for which other nodes are eligible too. Had its
        speaker died, one of those would have taken over.
        """
        return set(self._contested.values())

    def forget(self, key: ServiceKey) -> None:
        """Stop treating MetalLB's announcement of this Service as proof that a speaker is alive."""
        self._contested.pop(key, None)

    def compare(
        self, service: Service, endpoints: Endpoints, shown: Mapping[NodeName, tuple[str, ...]]
    ) -> list[Comparison]:
        """Compare which node announces a Service under MetalLB, and which would under FerroLB.

        If it is the same node, compare the interfaces too.
        """
        order = decide(service, endpoints, self._view, node=_NO_NODE).verdict.order
        ours, theirs = self._nodes.intersection(order[:1]), self._nodes.intersection(shown)
        if len(order) > 1 and set(shown) == {order[0]} and self._view.members is not None:
            self._contested[service.key] = order[0]
        if ours == theirs:
            interfaces = (self._interfaces(service, endpoints, node, shown[node]) for node in ours)
            return [same(Subject.NODE), *interfaces]
        if shown and self._running.isdisjoint(shown):
            return [not_comparable(Subject.NODE, _NO_SPEAKER)]
        rule = self._find_rule(service, endpoints, theirs)
        if rule is None and not shown and self._may_lack_interface(service, endpoints):
            return [not_comparable(Subject.NODE, _NO_INTERFACE)]
        nodes = order[:1] if order and order[0] not in shown else theirs - ours
        return [different(Subject.NODE, metallb=theirs, ferrolb=ours, rule=rule, nodes=nodes)]

    def _interfaces(
        self, service: Service, endpoints: Endpoints, node: NodeName, shown: tuple[str, ...]
    ) -> Comparison:
        ours = _named_interfaces(service, endpoints, self._view, node)
        if ours == frozenset(shown):
            self._usable.add((node, ours))
            return same(Subject.INTERFACES)
        # MetalLB keeps the former announcement if the node has none of the new interfaces
        keeps_all = bool(shown) and ours.issuperset(shown)
        if ours and not keeps_all and (node, ours) not in self._usable:
            return not_comparable(Subject.INTERFACES, _NO_INTERFACE)
        return different(
            Subject.INTERFACES, metallb=shown or ["all"], ferrolb=ours or ["all"], nodes=[node]
        )

    def _may_lack_interface(self, service: Service, endpoints: Endpoints) -> bool:
        view = self._beside_metallb
        node = decide(service, endpoints, view, node=_NO_NODE).verdict.leader or _NO_NODE
        names = _named_interfaces(service, endpoints, view, node)
        return bool(names) and (node, names) not in self._usable

    def _find_rule(
        self, service: Service, endpoints: Endpoints, theirs: frozenset[NodeName]
    ) -> Rule | None:
        """Return the documented difference that explains why MetalLB elected another node."""
        rules = list(self._applicable(service, endpoints))
        views = [(rule, self._without[rule]) for rule in rules]
        for rule, view in views + [(rule, self._beside_metallb) for rule in rules[:1]]:
            order = decide(service, endpoints, view, node=_NO_NODE).verdict.order
            if self._nodes.intersection(order[:1]) == theirs:
                return rule
        return None

    def _applicable(self, service: Service, endpoints: Endpoints) -> Iterator[Rule]:
        view = self._view
        if service.is_local and endpoints.terminating:
            yield Rule.TERMINATING
        if any(
            node.is_in_maintenance or (view.members is None and not node.is_ready)
            for node in view.nodes.values()
        ):
            yield Rule.HINDERED_NODE
        addresses = addresses_of(service)
        pool = view.pool_of(service, addresses) if addresses else None
        is_shared = any(name.endswith(Annotation.ALLOW_SHARED_IP) for name in service.annotations)
        if pool is not None and any(
            advertisement.preferred or (is_shared and advertisement.service_selectors)
            for advertisement in view.advertisements_of(pool, service.labels)
        ):
            yield Rule.NEWER_ELECTION


def _named_interfaces(
    service: Service, endpoints: Endpoints, view: View, node: NodeName
) -> frozenset[str]:
    decision = decide(service, endpoints, view, node=node)
    return frozenset(decision.interfaces.names or () if isinstance(decision, Announce) else ())
