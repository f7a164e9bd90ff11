"""What speakers report of each other: a silent or cut-off node, a blocked port, no API server."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ferrolb.decisions.dead_nodes import read_silence_report
from ferrolb.diagnostics.explain import segment
from ferrolb.diagnostics.explain.catalogue import Finding, of_layer2, of_nodes
from ferrolb.diagnostics.report import Cause, name_some
from ferrolb.model import BadAddress, NodeName

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.diagnostics.snapshot import Decisions


def without_api(decisions: Decisions, nodes: Collection[str]) -> Finding | None:
    """Return a finding if the speakers of some of these nodes cannot reach the API server."""
    found = sorted(decisions.gaps.without_api.intersection(nodes))
    return of_nodes.SPEAKER_LACKS_API(node=found) if found else None


def silent_nodes(decisions: Decisions) -> frozenset[str]:
    """Return the Ready nodes whose kernels do not answer the others: they are dead, or cut off.

    With `--drop-dead-endpoints`, speakers report dead ones some seconds sooner.
    """
    state = decisions.snapshot.state
    reports = {
        node: read_silence_report(state(f"speaker-{node}")) for node in silence_reporters(decisions)
    }
    confirmed = {node for report in reports.values() for node in report.confirmed}
    speaking = {node for node, report in reports.items() if report.named}
    return decisions.gaps.dead.union(confirmed - speaking, cut_off_nodes(decisions))


def silence_reporters(decisions: Decisions) -> list[NodeName]:
    """Return the nodes whose speakers have `--drop-dead-endpoints` in force."""
    facts = decisions.facts.items()
    return [node for node, own in facts if own.gossip and own.gossip.reports_silence]


def cut_off_nodes(decisions: Decisions) -> dict[NodeName, str]:
    """Return the nodes that still report, but have lost the network that connects the nodes.

    Each comes with the interface that has lost its link. That is "" for a node whose link is up,
    while its kernel answers none of the others, and they reach each other.
    """
    if not decisions.gaps.blocked:
        return {}
    involved = {NodeName(node) for pair in decisions.gaps.blocked for node in pair}
    found = {node: link for node in sorted(involved) if (link := _lost_link(decisions, node))}
    linked = decisions.facts.keys() - decisions.gaps.silent - found.keys()
    missed = Counter(
        NodeName(other.node)
        for node in linked - decisions.gaps.outdated
        for other in decisions.facts[node].unreached
        if other.is_node_silent and other.node in linked
    )
    alone = [node for node, count in missed.items() if count == len(linked) - 1]
    has_majority = len(linked) - len(alone) > max(len(alone), 1)
    return found | dict.fromkeys(sorted(alone) if has_majority else (), "")


def _lost_link(decisions: Decisions, node: NodeName) -> str:
    """Return the interface with a Node's address if it has no carrier; else ""."""
    facts = decisions.facts[node]
    if all(interface.has_carrier for interface in facts.interfaces):
        return ""
    own = [
        interface
        for ip in decisions.snapshot.node_addresses.get(node, ())
        if not isinstance(ip, BadAddress)
        for interface in segment.interfaces_for(facts, ip)
    ]
    return own[0].name if own and not any(interface.has_carrier for interface in own) else ""


def cut_off(decisions: Decisions, nodes: Collection[str]) -> list[Finding]:
    """Return a finding for each of these nodes that is cut off. It blames no other node."""
    return [
        (of_layer2.GOSSIP_WITHOUT_LINK if link else of_layer2.GOSSIP_CUT_OFF)(node=node, name=link)
        for node, link in cut_off_nodes(decisions).items()
        if node in nodes
    ]


def blocked_gossip(
    decisions: Decisions, nodes: Collection[str], *, only_confirmed: bool = False
) -> Finding | None:
    """Return a finding if one of these nodes and another speaker cannot exchange gossip.

    Nodes that are cut off do not count. With `only_confirmed`, both speakers must be known to run,
    since only then may both announce an address.
    """
    apart = set[str](cut_off_nodes(decisions))
    left_out = decisions.gaps.unconfirmed if only_confirmed else frozenset()
    blocked = [
        pair for pair in decisions.gaps.blocked if apart.isdisjoint(pair) and pair not in left_out
    ]
    pairs = [pair for pair in blocked if pair[0] in nodes or pair[1] in nodes]
    filtered = {frozenset((path.source, path.target)) for path in decisions.gaps.filtered}
    if not pairs or not filtered.isdisjoint(map(frozenset, pairs)):
        return _one_protocol(decisions, nodes)
    with_other_key = [pair for pair in pairs if _keys_differ(decisions, *pair)]
    first, second = (with_other_key or pairs)[0]
    gossip = decisions.facts[NodeName(second)].gossip
    isolated = set(pairs[0]).intersection(*blocked)
    entry = of_layer2.GOSSIP_ISOLATED if len(isolated) == 1 else of_layer2.GOSSIP_BLOCKED
    return (of_layer2.GOSSIP_KEYS_DIFFER if with_other_key else entry)(
        isolated=min(isolated, default=""),
        node=[node for pair in pairs for node in pair],
        first=first,
        second=second,
        port=f"port {gossip.port}" if gossip else "the gossip port",
        causes=tuple(
            Cause(node, f"does not reach {name_some(b for a, b in pairs if a == node)}")
            for node in dict(pairs)
        ),
    )


def _keys_differ(decisions: Decisions, first: str, second: str) -> bool:
    """Return whether two speakers' gossip keys differ: only one has a key, or neither can decrypt.

    Both must report gossip that they cannot decrypt. If only one does, an unrelated host may have
    sent it.
    """
    own, other = (decisions.facts[NodeName(node)].gossip for node in (first, second))
    if own is None or other is None:
        return False
    return own.is_encrypted != other.is_encrypted or (own.hears_other_key and other.hears_other_key)


def _one_protocol(decisions: Decisions, nodes: Collection[str]) -> Finding | None:
    """Return a finding if only TCP or only UDP passes between one of these nodes and another."""
    paths = decisions.gaps.filtered
    first = next((path for path in paths if path.source in nodes or path.target in nodes), None)
    if first is None:
        return None
    pairs = [(path.source, path.target) for path in paths if path.blocked == first.blocked]
    involved = sorted({node for pair in pairs for node in pair})
    where = f"among {name_some(involved)}"
    for common in (first.source, first.target):
        if all(common in pair for pair in pairs):
            where = f"between {common} and {name_some(n for n in involved if n != common)}"
    gossip = decisions.facts[NodeName(first.source)].gossip
    return of_layer2.GOSSIP_ONE_PROTOCOL(
        node=involved,
        port=f"port {gossip.port}" if gossip else "the gossip port",
        blocked=first.blocked,
        working="UDP" if first.blocked == "TCP" else "TCP",
        where=where,
        causes=tuple(
            Cause(
                node,
                f"no {first.blocked} answer from {name_some(b for a, b in pairs if a == node)}",
            )
            for node in dict(pairs)
        ),
    )
