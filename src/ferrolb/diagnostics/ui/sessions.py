"""The web page's table of BGP and BFD sessions: a row per node, and a column per BGPPeer."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.diagnostics.explain import Finding, session_state
from ferrolb.diagnostics.report import Severity
from ferrolb.diagnostics.ui.selection import natural

if TYPE_CHECKING:
    from datetime import datetime

    from ferrolb.decisions.config import SessionFacts
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import BgpPeer, NodeName


@dataclass(frozen=True, slots=True)
class Status:
    """The state of a BGP or BFD session between a node and a router, as the page shows it."""

    severity: Severity
    text: str
    why: str = ""
    since: datetime | None = None


@dataclass(frozen=True, slots=True)
class Cell:
    """One node with one BGPPeer: the state of BGP, and of BFD if the peer has a profile."""

    peer: BgpPeer
    states: tuple[Status, ...]

    @property
    def is_up(self) -> bool:
        """Whether the BGP session, and the BFD session if there is one, are known to be up."""
        return all(status.severity is Severity.OK for status in self.states)


def session_rows(decisions: Decisions) -> dict[NodeName, dict[str, Cell]]:
    """Return each node's BGP and BFD states by BGPPeer; nodes with a session not up come first.

    A node has no row if it has no speaker, or if no BGPPeer selects it.
    """
    snapshot = decisions.snapshot
    speakers = snapshot.installation.speakers or snapshot.nodes
    rows = {
        node: {peer.name: Cell(peer, _states(decisions, node, peer)) for peer in peers}
        for node in sorted(snapshot.nodes, key=natural)
        if node in speakers and (peers := decisions.bgp(node).peers)
    }
    return dict(sorted(rows.items(), key=lambda row: all(cell.is_up for cell in row[1].values())))


def _states(decisions: Decisions, node: NodeName, peer: BgpPeer) -> tuple[Status, ...]:
    if node not in decisions.running_speakers:  # its last report may still say "up"
        return (Status(Severity.ERROR, "Speaker not running"),)
    facts = decisions.facts.get(node)
    for session in facts.sessions if facts else ():
        if session.peer == peer.name:
            return (_bgp(session, session_state(decisions, node, peer)), *_bfd(session, peer))
    if facts is None or facts.is_frr_k8s or "sessions" in facts.truncated:
        why = "frr-k8s has the session" if facts and facts.is_frr_k8s else "no report was read"
        return (Status(Severity.UNKNOWN, "BGP not known", why),)
    return (Status(Severity.ERROR, "BGP not started"),)


def _bgp(session: SessionFacts, state: Finding) -> Status:
    if session.is_up:
        return Status(Severity.OK, "BGP up", since=session.since)
    return Status(Severity.ERROR, "BGP down", state.text, session.since)


def _bfd(session: SessionFacts, peer: BgpPeer) -> tuple[Status, ...]:
    if session.bfd == "up":
        return (Status(Severity.OK, "BFD up"),)
    if session.bfd:
        return (Status(Severity.ERROR, "BFD down", session.bfd_fault),)
    # speakers of older releases do not report BFD
    return (Status(Severity.UNKNOWN, "BFD not known"),) if peer.bfd_profile else ()
