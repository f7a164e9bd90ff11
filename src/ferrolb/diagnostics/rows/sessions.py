"""The rows of the BGP sessions: one for each node and BGPPeer."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.diagnostics.explain import session_state
from ferrolb.diagnostics.report import Severity
from ferrolb.diagnostics.rows.order import natural

if TYPE_CHECKING:
    from datetime import datetime

    from ferrolb.decisions.config import SessionFacts
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import BgpPeer, JsonObject, NodeName


@dataclass(frozen=True, slots=True)
class Status:
    """The state of a BGP or BFD session between a node and a router."""

    severity: Severity
    text: str
    why: str = ""
    since: datetime | None = None
    code: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class SessionRow:
    """One node with one BGPPeer: the state of BGP, and of BFD if the peer has a profile."""

    node: NodeName
    peer: BgpPeer
    bgp: Status
    bfd: Status | None = None

    @property
    def is_up(self) -> bool:
        """Whether the BGP session, and the BFD session if there is one, are known to be up."""
        return all(status.severity is Severity.OK for status in (self.bgp, self.bfd) if status)

    def as_json(self) -> JsonObject:
        """Return the item of `ferrolb get sessions`."""
        peer, bgp, bfd = self.peer, self.bgp, self.bfd
        why = bgp.why
        if not why and bfd and bfd.severity is Severity.ERROR:
            why = f"BFD is down: {bfd.why}" if bfd.why else "BFD is down"
        return {
            "node": self.node,
            "peer": peer.name,
            "address": peer.endpoint[0],
            "myASN": peer.shown_asn,
            "peerASN": peer.peer_asn if isinstance(peer.peer_asn, int) else peer.peer_asn.value,
            "state": bgp.text,
            "since": bgp.since.isoformat(timespec="seconds") if bgp.since else None,
            "bfd": bfd.text if bfd else "",
            "code": bgp.code,
            "why": why,
        }


def session_rows(decisions: Decisions) -> list[SessionRow]:
    """Return the sessions of the nodes that have a speaker, sorted by node and BGPPeer."""
    snapshot = decisions.snapshot
    speakers = snapshot.installation.speakers or snapshot.nodes
    return [
        _row(decisions, node, peer)
        for node in sorted(snapshot.nodes, key=natural)
        if node in speakers
        for peer in sorted(decisions.bgp(node).wanted_peers, key=lambda peer: natural(peer.name))
    ]


def _row(decisions: Decisions, node: NodeName, peer: BgpPeer) -> SessionRow:
    facts = decisions.facts.get(node)
    sessions = facts.sessions if facts else ()
    session = next((each for each in sessions if each.peer == peer.name), None)
    found = session_state(decisions, node, peer)
    code, bfd = str(found.code), None
    if node not in decisions.running_speakers:  # its last report may still say "up"
        bgp = Status(Severity.ERROR, "down", found.text, code=code)
    elif session:
        bfd = _bfd(session, peer)
        if session.is_up:
            bgp = Status(Severity.OK, "up", since=session.since)
        else:
            bgp = Status(Severity.ERROR, "down", found.text, session.since, code)
    elif peer not in decisions.bgp(node).peers:  # the node lacks its own AS number or address
        bgp = Status(Severity.ERROR, "not started", found.text, code=code)
    elif facts is None or facts.is_frr_k8s or "sessions" in facts.truncated:
        why = "frr-k8s has the session" if facts and facts.is_frr_k8s else "no report was read"
        bgp = Status(Severity.UNKNOWN, "unknown", why, code=code)
    else:
        bgp = Status(Severity.ERROR, "not started", found.text, code=code)
    return SessionRow(node=node, peer=peer, bgp=bgp, bfd=bfd)


def _bfd(session: SessionFacts, peer: BgpPeer) -> Status | None:
    if session.bfd == "up":
        return Status(Severity.OK, "up")
    if session.bfd:
        return Status(Severity.ERROR, "down", session.bfd_fault)
    # speakers of older releases do not report BFD
    return Status(Severity.UNKNOWN, "unknown") if peer.bfd_profile else None
