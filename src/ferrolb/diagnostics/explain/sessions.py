"""The BGP sessions that the speakers report."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import (
    PEER_KIND,
    WITHOUT_RESTART,
    SessionFacts,
    SessionFailure,
    reports_error,
    without_bfd,
)
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import (
    Entry,
    Finding,
    of_answers,
    of_bgp,
    of_node_values,
    of_nodes,
)
from ferrolb.diagnostics.explain.finding import time_of
from ferrolb.diagnostics.explain.node_values import doubtful_values, no_session
from ferrolb.diagnostics.explain.peer_users import PeerUsers
from ferrolb.diagnostics.explain.programs import (
    is_only_starting,
    speaker_complaint,
    speaker_problem,
)
from ferrolb.diagnostics.explain.remedy import Remedy
from ferrolb.diagnostics.report import Cause, Severity, name_some

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import BgpPeer, NodeName


_FAILURES: Final = {
    "": of_nodes.FIRST_ATTEMPT,
    SessionFailure.WRONG_OWN_AS: of_bgp.WRONG_OWN_AS,
    SessionFailure.WRONG_PEER_AS: of_bgp.WRONG_PEER_AS,
    SessionFailure.BAD_ROUTER_ID: of_bgp.BAD_ROUTER_ID,
    SessionFailure.BAD_HOLD_TIME: of_bgp.BAD_HOLD_TIME,
    SessionFailure.NOT_REACHED: of_bgp.NOT_REACHED,
    SessionFailure.REJECTED: of_bgp.REJECTED,
}


_OF_SOURCE: Final = {
    of_bgp.COMPETING_SESSION: of_node_values.COMPETING_SESSION,
    of_bgp.REJECTED_FROM_SOURCE: of_node_values.REJECTED_FROM_SOURCE,
    of_bgp.SOURCE_MISSING: of_node_values.SOURCE_MISSING,
}
"""The findings that advise a `sourceAddress`, each with its form for a peer of several nodes."""

_CORRECT_AS: Final = "correct peerASN or dynamicASN"


def shortfalls(decisions: Decisions, node: NodeName, peer: str = "") -> Iterator[Finding]:
    """Yield findings for a node's BGP sessions that flap, or are not quite as configured.

    Only established sessions count, of `peer` or of all. The worst finding of each comes last.
    """
    yield from doubtful_values(decisions, node, peer)
    facts = decisions.facts.get(node)
    for session in facts.sessions if facts else ():
        if not session.is_up or peer not in {"", session.peer}:
            continue
        if session.lacks_restart:
            yield of_bgp.NO_GRACEFUL_RESTART(
                node=node, peer=session.peer, router=session.address, why=WITHOUT_RESTART
            )
        if session.bfd_fault:
            yield of_bgp.BFD_DOWN(
                node=node,
                peer=session.peer,
                router=session.address,
                why=without_bfd(session.bfd_fault),
            )
        if session.flapping:
            yield _flapping_finding(node, session)


def _flapping_finding(node: NodeName, session: SessionFacts) -> Finding:
    return (of_bgp.ECHO_LOST if session.loses_echo else of_bgp.FLAPPING)(
        node=node, peer=session.peer, router=session.address, why=session.flapping
    )


def _failure_of(session: SessionFacts, peer: BgpPeer) -> Entry:
    if peer.address and peer.address.version == 6 and peer.address.is_link_local:
        return of_bgp.LINK_LOCAL_PEER
    if session.has_rival:
        return of_bgp.COMPETING_SESSION
    entry = _FAILURES.get(session.failure, of_bgp.NO_SESSION)
    if entry is of_bgp.NOT_REACHED and session.password_flaw:
        return of_bgp.NOT_REACHED_WITH_FLAWED_PASSWORD
    if entry is of_bgp.NOT_REACHED and (peer.password or peer.password_secret):
        return of_bgp.NOT_REACHED_WITH_PASSWORD
    if entry is of_bgp.REJECTED and session.source and peer.address:
        return of_bgp.REJECTED_FROM_SOURCE
    return entry


def _for_users(entry: Entry, peer: BgpPeer, users: PeerUsers) -> Entry:
    """Return the form of a finding whose advice suits all nodes that use the BGPPeer."""
    is_shared = bool(users.only_this_node().others)
    has_unlike = bool(users.by_failure().others)
    if entry is of_bgp.WRONG_OWN_AS and not peer.local_asn:
        if peer.my_asn_label:
            return of_node_values.WRONG_AS_IN_LABEL
        if is_shared:
            return of_node_values.WRONG_AS_OF_SOME if has_unlike else of_node_values.WRONG_AS_OF_ALL
    if peer.address is None:
        return entry
    if entry is of_bgp.NOT_REACHED and has_unlike and not peer.source_from:
        return of_node_values.NOT_REACHED
    return _OF_SOURCE.get(entry, entry) if is_shared or peer.source_from else entry


def _source(decisions: Decisions, node: NodeName, session: SessionFacts) -> Iterator[Cause]:
    if session.source:
        known = [str(ip) for ip in decisions.snapshot.node_addresses.get(node, ())]
        others = (
            f"; its Node has {name_some(known)}" if known and session.source not in known else ""
        )
        yield Cause("source", f"{node} connects from {session.source}{others}")


def session_of(decisions: Decisions, node: NodeName, peer: str) -> SessionFacts | None:
    """Return what a node's speaker publishes about its session with a BGPPeer."""
    facts = decisions.facts.get(node)
    return next(
        (session for session in (facts.sessions if facts else ()) if session.peer == peer), None
    )


def session_state(decisions: Decisions, node: NodeName, peer: BgpPeer) -> Finding:
    """Return a finding on a node's BGP session with a peer: that it is up (OK), or why not."""
    snapshot = decisions.snapshot
    facts = decisions.facts.get(node)
    if stopped := speaker_problem(decisions, node) or no_session(decisions, node, peer):
        return stopped
    session = session_of(decisions, node, peer.name)
    router = peer.address or peer.interface
    if session is None:
        is_unknown = facts is None or facts.is_frr_k8s or "sessions" in facts.truncated
        entry = of_answers.SESSION_UNKNOWN if is_unknown else of_nodes.SESSION_NOT_STARTED
        own = kubectl.own_ref(snapshot, PEER_KIND, peer.name)
        is_in_force = node in decisions.earlier_versions.get(own, ()) or not reports_error(
            snapshot.state(f"speaker-{node}"), own
        )
        # an error in the configuration ends no session that is in force
        is_unharmed = facts is not None and is_unknown and is_in_force
        complaint = speaker_complaint(snapshot, node, with_errors=not is_unharmed)
        if is_only_starting(snapshot, node, complaint):
            return of_answers.SESSION_NOT_REPORTED_YET(node=node, peer=peer.name, router=router)
        return complaint or entry(node=node, peer=peer.name, router=router)
    if session.is_up:
        return of_answers.SESSION_UP(router=router, since=time_of(session.since))
    entry = _failure_of(session, peer)
    if entry is of_bgp.NO_SESSION and decisions.peers.has_source(node, peer) is False:
        entry = of_bgp.SOURCE_MISSING
    if session.loses_echo or (session.flapping and entry is of_bgp.NO_SESSION):
        return _flapping_finding(node, session).rated(Severity.ERROR)
    ref = kubectl.own_ref(snapshot, PEER_KIND, peer.name)
    is_evident = session.router_asn and isinstance(peer.peer_asn, int)
    users = PeerUsers(decisions, peer, node)
    entry = _for_users(entry, peer, users)
    last = f"{session.message or 'none'}; down since {time_of(session.since)}"
    return entry(
        node=node,
        peer=peer.name,
        ref=ref,
        router=router,
        port=session.port,
        source=session.source,
        my_asn=session.my_asn,
        label=peer.my_asn_label,
        peer_asn=peer.peer_asn,
        message=session.message,
        flaw=session.password_flaw,
        split=users.only_this_node() if entry in _OF_SOURCE else users.by_failure(),
        correction=f"set peerASN to {session.router_asn}" if is_evident else _CORRECT_AS,
        fix=users.change_peer_asn(ref) if is_evident else Remedy(),
        causes=[Cause("last message", last), *_source(decisions, node, session)],
    )
