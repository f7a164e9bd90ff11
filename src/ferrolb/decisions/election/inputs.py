"""Derives from the speakers' gossip metadata what the elections need to know about them.

Speakers pass the metadata that they hear, and commands the copies in the speakers' reports. So
both elect from the same inputs.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ferrolb.decisions.election.capabilities import RULES_WITHOUT_GOSSIP, Rules, common_rules
from ferrolb.decisions.election.metadata import is_ferrolb, lost_interfaces, working_sessions
from ferrolb.decisions.election.reports import fitness_of
from ferrolb.model import Fitness

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.model import NodeName


@dataclass(frozen=True, slots=True, kw_only=True)
class GossipInputs:
    """What the speakers tell each other for the elections. The defaults apply without gossip."""

    rules: Rules = RULES_WITHOUT_GOSSIP
    """The rules that every speaker knows."""
    foreign: frozenset[NodeName] = frozenset()
    """The nodes that run MetalLB's speaker, which tells nothing."""
    lost_interfaces: Mapping[NodeName, frozenset[str]] = field(default_factory=dict)
    """The interfaces that advertisements name and a node cannot use, for the nodes with some."""
    fitness: Fitness = field(default_factory=Fitness)
    sessions: Mapping[NodeName, frozenset[str]] = field(default_factory=dict)
    """The `session_id` of each working BGP session. An unlisted node is assumed to have all."""


def gossip_inputs(by_node: Mapping[NodeName, bytes], *, peers_prefer: bool = False) -> GossipInputs:
    """Return the elections' inputs for speakers with this metadata; see `common_rules`."""
    ours = {name: metadata for name, metadata in by_node.items() if is_ferrolb(metadata)}
    return GossipInputs(
        rules=common_rules(by_node.values(), peers_prefer=peers_prefer),
        foreign=frozenset(by_node.keys() - ours.keys()),
        lost_interfaces={
            name: lost for name, metadata in ours.items() if (lost := lost_interfaces(metadata))
        },
        fitness=fitness_of(by_node),
        sessions={name: working_sessions(metadata) for name, metadata in ours.items()},
    )
