"""Finds the speakers that lack a feature: MetalLB's, and those of older releases."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.facts import read_facts
from ferrolb.decisions.config.reading import object_name
from ferrolb.model import NodeName

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.model import Json

SEVERAL_ADDRESSES: Final = "severalAddresses"
"""The feature name by which a speaker reports that it elects a node per address of a Service.

Speakers list their features in `NodeFacts.features`.
"""

PEER_VALUES: Final = "peerValues"
"""The feature of taking a BGPPeer's AS number and source address from the node."""

_STATE_PREFIX: Final = "speaker-"


def speakers_without(
    feature: str, states: Iterable[Json], *, pods: Mapping[str, NodeName]
) -> frozenset[NodeName]:
    """Return the nodes whose speakers have not reported the feature.

    `states` are the ConfigurationStates in which speakers report features. `pods` maps the name of
    each running speaker Pod to its node. Unless it is empty, `pods` determines which speakers
    exist: a ConfigurationState may outlast its speaker, and older releases of MetalLB write none.
    """
    reported: dict[NodeName, str | None] = {}
    for state in states:
        name = object_name(state)[1]
        facts = read_facts(state)
        if facts is not None:
            reported[NodeName(facts.node)] = facts.pod if feature in facts.features else None
        elif name.startswith(_STATE_PREFIX):
            reported[NodeName(name.removeprefix(_STATE_PREFIX))] = None
    if pods:
        return frozenset(node for pod, node in pods.items() if reported.get(node) not in ("", pod))
    return frozenset(node for node, pod in reported.items() if pod is None)
