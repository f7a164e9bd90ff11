"""Predicts which BGP sessions a planned change would restart, or make impossible."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.config import PEER_KIND
from ferrolb.diagnostics.forecast import can_bind
from ferrolb.diagnostics.report import Cause, Severity, name_some
from ferrolb.model import object_at

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import BgpPeer, JsonObject, NodeName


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
    staying = before.snapshot.nodes.keys() & after.snapshot.nodes.keys()
    for node in sorted(staying & before.running_speakers):
        for old, new in _changed_peers(before, after, node):
            nodes.setdefault((old.name, new.name), []).append(node)
    return [
        Restart(new_name, own, _changed_fields(_spec(before, old_name), _spec(after, new_name)))
        for (old_name, new_name), own in sorted(nodes.items())
    ]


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
            if (peer.name, peer.source_address) not in known:
                key = peer.name, str(peer.source_address), can_bind(before, node, peer)
                nodes.setdefault(key, []).append(node)
    found = Sources([], [])
    for (name, source, is_possible), own in nodes.items():
        if is_possible is None:
            found.unknown.append(f"whether the sourceAddress {source} is on {name_some(own)}")
        elif not is_possible:
            text = (
                f"its sourceAddress {source} is not an address of {name_some(own)}; give each node "
                "its own BGPPeer, with nodeSelectors"
            )
            found.problems.append(
                Cause(f"{PEER_KIND}/{name}", text, "sourceAddressMissing", severity=Severity.ERROR)
            )
    return found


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
        if replace(new, name=old.name, node_selectors=old.node_selectors) != old:
            yield old, new


def _spec(state: Decisions, peer: str) -> JsonObject:
    return object_at(state.snapshot.find(PEER_KIND, peer), "spec")


def _changed_fields(old: JsonObject, new: JsonObject) -> list[str]:
    names = {*old, *new} - {"nodeSelectors"}
    return sorted(name for name in names if (old.get(name) or None) != (new.get(name) or None))
