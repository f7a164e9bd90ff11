"""Predicts which BGP sessions a planned change would begin, restart, or make impossible."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.config import ASN_FROM_LABEL, PEER_KIND, SOURCE_FROM
from ferrolb.diagnostics.forecast import can_bind
from ferrolb.diagnostics.report import Cause, Severity, name_some
from ferrolb.model import object_at

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import BgpPeer, JsonObject, NodeName, PeerFault


class Restart(NamedTuple):
    """A BGPPeer whose sessions would restart, on which nodes, and for which fields."""

    peer: str
    nodes: list[NodeName]
    fields: list[str]

    def as_cause(self) -> Cause:
        """Return the warning for the plan's output."""
        changed = name_some(self.fields) or "its settings"
        text = (
            f"a change of {changed} ends the sessions of {name_some(self.nodes)}, and the router "
            "does not have their routes until the sessions restart"
        )
        return Cause(f"{PEER_KIND}/{self.peer}", text, "sessionRestart", severity=Severity.WARNING)

    def as_json(self) -> JsonObject:
        """Return the entry for `restartedSessions`."""
        return {"peer": self.peer, "nodes": [*self.nodes], "fields": [*self.fields]}


def restarts(before: Decisions, after: Decisions) -> list[Restart]:
    """Return the sessions that would get other settings, unless they are reported as down."""
    nodes: dict[tuple[str, str], list[NodeName]] = {}
    values: dict[tuple[str, str], set[str]] = {}
    staying = before.snapshot.nodes.keys() & after.snapshot.nodes.keys()
    for node in sorted(staying & before.running_speakers):
        for old, new in _changed_peers(before, after, node):
            nodes.setdefault((old.name, new.name), []).append(node)
            values.setdefault((old.name, new.name), set()).update(_changed_values(old, new))
    found = []
    for (old_name, new_name), own in sorted(nodes.items()):
        fields = _changed_fields(_spec(before, old_name), _spec(after, new_name))
        found.append(Restart(new_name, own, sorted({*fields, *values[old_name, new_name]})))
    return found


class NodeSession(NamedTuple):
    """A session with the node's own AS number or source address, as a change would make it."""

    node: NodeName
    peer: BgpPeer

    def as_cause(self) -> Cause:
        """Return the line for the plan's output."""
        peer = self.peer
        source = f" from {peer.source_address}" if peer.source_address else ""
        kind = "iBGP" if peer.is_internal else "eBGP"
        text = f"would connect to {PEER_KIND} {peer.name} in AS {peer.shown_asn}{source}, by {kind}"
        return Cause(self.node, text, is_finding=False)

    def as_json(self) -> JsonObject:
        """Return the entry for `nodeSessions`."""
        return {
            "node": self.node,
            "peer": self.peer.name,
            "myASN": self.peer.shown_asn,
            "sourceAddress": str(self.peer.source_address or ""),
            "isInternal": self.peer.is_internal,
        }


def node_sessions(before: Decisions, after: Decisions) -> list[NodeSession]:
    """Return the sessions with a node's own values that would be new, or get other values."""
    if not after.node_bgp.has_node_values:
        return []
    return [
        NodeSession(node, peer)
        for node in sorted(after.snapshot.nodes)
        if node in after.running_speakers or node not in before.snapshot.nodes
        for peer in after.bgp(node).peers
        if peer.has_node_values
        and (
            node not in before.snapshot.nodes
            or _own_values(peer) not in map(_own_values, before.bgp(node).peers)
        )
    ]


def _own_values(peer: BgpPeer) -> object:
    origins = peer.my_asn_label, peer.source_from
    return peer.name, peer.shown_asn, peer.is_internal, peer.source_address, origins


class Sources(NamedTuple):
    """What is wrong with the source addresses that a change would newly give to nodes."""

    problems: list[Cause]
    unknown: list[str]


def check_sources(before: Decisions, after: Decisions) -> Sources:
    """Return the nodes that would get a `sourceAddress` which they do not, or may not, have."""
    nodes: dict[tuple[str, str, bool | None], list[NodeName]] = {}
    for node in sorted(after.running_speakers & after.snapshot.nodes.keys()):
        former = before.bgp(node).peers if node in before.snapshot.nodes else ()
        known = {(peer.name, peer.source_address) for peer in former}
        for peer in after.bgp(node).peers:
            if not peer.source_from and (peer.name, peer.source_address) not in known:
                key = peer.name, str(peer.source_address), can_bind(before, node, peer)
                nodes.setdefault(key, []).append(node)
    found = Sources([], [])
    for (name, source, is_possible), own in nodes.items():
        if is_possible is None:
            found.unknown.append(f"whether the sourceAddress {source} is on {name_some(own)}")
        elif not is_possible:
            text = (
                f"its sourceAddress {source} is not an address of {name_some(own)}; to let each "
                f"node use its own, set the annotation {SOURCE_FROM} instead"
            )
            found.problems.append(
                Cause(f"{PEER_KIND}/{name}", text, "sourceAddressMissing", severity=Severity.ERROR)
            )
    if after.node_bgp.has_node_values:
        found.problems.extend(_new_faults(before, after))
        found.unknown.extend(_unknown_values(before, after))
    return found


def _new_faults(before: Decisions, after: Decisions) -> Iterator[Cause]:
    """Yield a line for the nodes that would newly lack their own AS number or source address."""
    groups: dict[tuple[str, str, bool], list[tuple[NodeName, PeerFault]]] = {}
    for node in sorted(after.snapshot.nodes):
        is_new = node not in before.snapshot.nodes
        if not (is_new or node in after.running_speakers) or after.view.excluding_rule(node):
            continue
        for fault in after.bgp(node).faults:
            if is_new or fault not in before.bgp(node).faults:
                key = fault.peer.name, fault.text, fault.kept is not None
                groups.setdefault(key, []).append((node, fault))
    for (name, what, is_kept), members in groups.items():
        effect = (
            "keeps its earlier values, which a new speaker may not" if is_kept else "has no session"
        )
        nodes = name_some([node for node, _ in members])
        text = f"on {nodes} the node {what}, so it {effect}; {members[0][1].fix}"
        severity = Severity.WARNING if is_kept else Severity.ERROR
        yield Cause(f"{PEER_KIND}/{name}", text, "nodeValueMissing", severity=severity)


def _unknown_values(before: Decisions, after: Decisions) -> Iterator[str]:
    sessions = node_sessions(before, after)
    if nodes := {node for node, peer in sessions if peer.source_from and not peer.source_address}:
        yield f"which address {SOURCE_FROM} finds on {name_some(sorted(nodes))}"
    if before.snapshot.installation.is_metallb and (nodes := {node for node, _ in sessions}):
        yield (
            f"the sessions of {name_some(sorted(nodes))} until their speakers are replaced: those "
            f"ignore {ASN_FROM_LABEL} and {SOURCE_FROM}"
        )


def _changed_values(old: BgpPeer, new: BgpPeer) -> Iterator[str]:
    """Yield the fields that would differ on one node, perhaps without a change of the spec."""
    if old.my_asn != new.my_asn:
        yield "myASN"
    if old.source_address != new.source_address:
        yield "sourceAddress"


def _changed_peers(
    before: Decisions, after: Decisions, node: NodeName
) -> Iterator[tuple[BgpPeer, BgpPeer]]:
    facts = before.facts.get(node)
    down = {session.peer for session in (facts.sessions if facts else ()) if not session.is_up}
    by_endpoint = {peer.endpoint: peer for peer in after.bgp(node).peers}
    by_name = {peer.name: peer for peer in by_endpoint.values()}
    for old in before.bgp(node).peers:
        new = by_endpoint.get(old.endpoint) or by_name.get(old.name)
        if new is None or old.name in down or can_bind(before, node, new) is False:
            continue
        if new != old and not new.as_session().is_twin_of(old.as_session()):
            yield old, new


def _spec(state: Decisions, peer: str) -> JsonObject:
    return object_at(state.snapshot.find(PEER_KIND, peer), "spec")


def _changed_fields(old: JsonObject, new: JsonObject) -> list[str]:
    names = {*old, *new} - {"nodeSelectors"}
    return sorted(name for name in names if (old.get(name) or None) != (new.get(name) or None))
