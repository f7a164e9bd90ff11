"""Compares the node and the interfaces by which MetalLB and FerroLB announce on layer 2."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Announce
from ferrolb.diagnostics.compare.rules import ELECTION_DIFFERENCES, Rule
from ferrolb.diagnostics.compare.values import Comparison, Subject, different, not_comparable, same

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.decisions.announce import AddressElection, Election
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import NodeName, Service, ServiceKey

_NO_INTERFACE: Final = "the elected node may not have the interfaces that an L2Advertisement names"
_NO_SPEAKER: Final = "a ServiceL2Status names a node whose speaker is not known to run"
_PLACED: Final = "its node would depend on where FerroLB places the other addresses"


class Layer2:
    """Compares MetalLB's ServiceL2Status objects with FerroLB's layer 2 election."""

    def __init__(self, state: Decisions, election: Election, nodes: frozenset[NodeName]) -> None:
        """Prepare to compare the layer 2 announcements of `nodes`, electing among all speakers."""
        self._nodes = nodes
        self._running = state.running_speakers
        self._ferrolb = election
        metallb_rules = state.snapshot.installation.release.rules
        self._metallb = election.by_metallb(metallb_rules)
        rules = election.view.rules
        # FerroLB's election, each time without one difference
        self._without = {
            rule: election.under(rules & ~added)
            for rule, added in ELECTION_DIFFERENCES.items()
            if added not in metallb_rules
        }
        self._without[Rule.HINDERED_NODE] = election.by_metallb(rules)
        # from MetalLB's election to FerroLB's, each time with one more difference
        self._steps: dict[Rule, Election] = {}
        so_far = metallb_rules
        for rule, added in ELECTION_DIFFERENCES.items():
            so_far |= added & rules
            self._steps[rule] = election.by_metallb(so_far)
        self._steps[Rule.HINDERED_NODE] = election.under(so_far)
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
        self, service: Service, shown: Mapping[NodeName, tuple[str, ...]]
    ) -> list[Comparison]:
        """Compare which node announces a Service under MetalLB, and which would under FerroLB.

        If it is the same node, compare the interfaces too.
        """
        election = self._ferrolb.layer2(service)[0]
        verdict = election.verdict(owner=min(shown, default=None))
        if verdict.placing:
            return [not_comparable(Subject.NODE, _PLACED)]
        order = verdict.order
        ours = self._nodes.intersection(order[:1])
        theirs = self._nodes.intersection(shown)
        if len(order) > 1 and set(shown) == {order[0]} and election.view.members is not None:
            self._contested[service.key] = order[0]
        if ours == theirs:
            interfaces = (self._interfaces(election, node, shown[node]) for node in ours)
            return [same(Subject.NODE), *interfaces]
        if shown and self._running.isdisjoint(shown):
            return [not_comparable(Subject.NODE, _NO_SPEAKER)]
        rule = self._find_rule(service, theirs)
        if rule is None and not shown and self._may_lack_interface(service):
            return [not_comparable(Subject.NODE, _NO_INTERFACE)]
        nodes = order[:1] if order and order[0] not in shown else theirs - ours
        return [different(Subject.NODE, metallb=theirs, ferrolb=ours, rule=rule, nodes=nodes)]

    def _interfaces(
        self, election: AddressElection, node: NodeName, shown: tuple[str, ...]
    ) -> Comparison:
        ours = _named_interfaces(election, node)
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

    def _may_lack_interface(self, service: Service) -> bool:
        election = self._metallb.layer2(service)[0]
        node = election.verdict().leader
        if node is None:
            return False
        names = _named_interfaces(election, node)
        return bool(names) and (node, names) not in self._usable

    def _find_rule(self, service: Service, theirs: frozenset[NodeName]) -> Rule | None:
        """Return the documented difference that explains why MetalLB elected another node."""

        def agrees(election: Election) -> bool:
            order = election.layer2(service)[0].verdict().order
            return self._nodes.intersection(order[:1]) == theirs

        for rule, election in self._without.items():
            if agrees(election):
                return rule
        if not agrees(self._metallb):
            return None
        # several differences apply: name the first
        return next((rule for rule, election in self._steps.items() if not agrees(election)), None)


def _named_interfaces(election: AddressElection, node: NodeName) -> frozenset[str]:
    decision = election.decide(node, owner=node)
    names = decision.interfaces.names if isinstance(decision, Announce) else None
    return names or frozenset()
