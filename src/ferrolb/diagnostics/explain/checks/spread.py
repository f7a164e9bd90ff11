"""Finds L2Advertisements with `spread` whose addresses stay unevenly divided among the nodes."""

from __future__ import annotations

from collections import Counter, defaultdict
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.config import FAILBACK, L2_ADVERTISEMENT_KIND, POOL_KIND
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import Finding, of_layer2
from ferrolb.diagnostics.explain.checks.check import Check
from ferrolb.model import Endpoints, NodeName

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ferrolb.decisions.announce import Placing
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress


class _Held(NamedTuple):
    node: NodeName
    placing: Placing


def _uneven_spreads(decisions: Decisions) -> Iterator[Finding]:
    if not any(
        advertisement.is_spread
        for of_pool in decisions.view.advertisements.values()
        for advertisement in of_pool
    ):
        return
    for name, addresses in sorted(_addresses_by_advertisement(decisions).items()):
        loads = Counter(held.node for held in addresses.values())
        gap, fullest, emptiest = max(
            ((loads[old] - loads[new], old, new) for old, new in _moves(addresses.values())),
            default=(0, NodeName(""), NodeName("")),
        )
        if gap > 1:
            ref = kubectl.own_ref(decisions.snapshot, L2_ADVERTISEMENT_KIND, name)
            yield of_layer2.UNEVEN_SPREAD(
                layer2=name,
                fullest=fullest,
                most=loads[fullest],
                emptiest=emptiest,
                fewest=loads[emptiest],
                fix=kubectl.set_metadata("annotate", ref, {FAILBACK: "10m"}),
            )


def _addresses_by_advertisement(decisions: Decisions) -> dict[str, dict[IPAddress, _Held]]:
    """Return by L2Advertisement with `spread` its addresses, each with its node.

    A shared address counts once, as does a dual-stack pair.
    """
    snapshot = decisions.snapshot
    found: dict[str, dict[IPAddress, _Held]] = defaultdict(dict)
    for key in sorted(snapshot.layer2.keys() & snapshot.services.keys()):
        # In a large cluster no endpoints are read. An announced Service has at least these.
        assumed = Endpoints(has_usable=True, nodes=frozenset(snapshot.layer2[key]))
        endpoints = snapshot.endpoints.get(key, assumed)
        for election in decisions.election.layer2(snapshot.services[key], assumed=endpoints):
            node = decisions.holder_of(election.service)
            placing = election.verdict(owner=node).placing
            if node and placing and placing.spread and node in placing.able:
                found[placing.spread][election.addresses[0]] = _Held(node, placing)
    return found


def _moves(addresses: Collection[_Held]) -> set[tuple[NodeName, NodeName]]:
    """Return the (old node, new node) pairs between which an address could be moved.

    Only addresses that the speakers never rebalance by themselves are considered.
    """
    siblings = Counter((placing.first_sibling, node) for node, placing in addresses)
    return {
        (old, new)
        for old, placing in set(addresses)
        if not placing.evens_out or placing.failback_s == inf
        for new in placing.able
        if placing.first_sibling is None
        or siblings[placing.first_sibling, new] < siblings[placing.first_sibling, old]
    }


SPREAD: Final = Check("spread", _uneven_spreads, (POOL_KIND, "Node"), needs_facts=True)
