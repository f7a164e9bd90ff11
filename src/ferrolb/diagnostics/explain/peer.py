"""A BGPPeer, and the sessions that the speakers report for it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import (
    PEER_KIND,
    reported_errors,
)
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import Kind, of_answers, of_bgp
from ferrolb.diagnostics.explain.catalogue.entry import names_in
from ferrolb.diagnostics.explain.configuration import invalid, misplaced, served_by_earlier
from ferrolb.diagnostics.explain.finding import answer_of, by_nodes, group_by_nodes, not_found
from ferrolb.diagnostics.explain.sessions import session_state, shortfalls
from ferrolb.diagnostics.report import Answer, Severity, count_of, name_some
from ferrolb.model import quote, text_at

if TYPE_CHECKING:
    from ferrolb.diagnostics.explain.checks.examination import Examination


_OPENINGS: Final = {
    Severity.ERROR: "has no session on {}:",
    Severity.UNKNOWN: "is configured on {}:",
    Severity.WARNING: "is connected, but on {}",
}
"""How `ferrolb explain` begins its summary of a BGPPeer whose sessions have problems.

The keys are the problems' severities, worst first; `{}` stands for the affected nodes.
"""


def explain_peer(examination: Examination, name: str) -> Answer:
    """Return which nodes have a session with a router, and why the others have none."""
    decisions = examination.decisions
    snapshot = decisions.snapshot
    subject = f"BGPPeer {quote(name)}"
    ref = kubectl.own_ref(snapshot, PEER_KIND, name)
    earlier = served_by_earlier(decisions, ref)
    found = misplaced(snapshot, PEER_KIND, name) or invalid(
        decisions, decisions.review.errors, PEER_KIND, name=name
    )
    if found and not earlier:
        return answer_of(found, snapshot, "The")
    if snapshot.find(PEER_KIND, name) is None:
        return not_found(
            PEER_KIND, name, [text_at(peer, "metadata", "name") for peer in snapshot.own(PEER_KIND)]
        )
    speakers = snapshot.installation.speakers or snapshot.nodes
    states = {
        node: session_state(decisions, node, peer)
        for node in sorted(snapshot.nodes)
        if node in speakers
        for peer in decisions.bgp(node).wanted_peers
        if peer.name == decisions.bgp(node).twins.get(name, name)
    }
    if not states:
        return answer_of(
            of_bgp.PEER_UNUSED(peer=name, ref=ref), snapshot, f"{subject} has no session:"
        )
    # only the speakers read Secrets
    errors = (
        error
        for node in states
        if node in decisions.facts
        for error in reported_errors(snapshot.state(f"speaker-{node}"), ref)
    )
    if found := earlier or invalid(decisions, errors, PEER_KIND):
        running = {node: state for node, state in states.items() if state.code != found.code}
        return answer_of(found, snapshot, "The", by_nodes(running))
    lacking = {node: finding for node in states for finding in shortfalls(decisions, node, name)}
    states |= {
        node: finding
        for node, finding in lacking.items()
        if states[node].severity is Severity.OK or states[node].entry is of_answers.SESSION_UNKNOWN
    }
    groups = group_by_nodes(states.items())
    also = examination.remarks({Kind.PEER: [name], Kind.OBJECT: [*names_in(ref)]}, states.values())
    for severity, opening in _OPENINGS.items():
        if first := next((group for group in groups if group.finding.severity is severity), None):
            others = [group.as_cause() for group in groups if group is not first]
            words = opening.format(name_some(first.nodes))
            return answer_of(first.finding, snapshot, f"{subject} {words}", [*others, *also])
    found = of_answers.PEER_CONNECTED(count=count_of(len(states), "node"))
    return answer_of(found, snapshot, f"{subject} is connected:", [*also, *by_nodes(states)])
