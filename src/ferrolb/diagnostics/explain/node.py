"""Whether a node may announce, and what its speaker reports."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.diagnostics.explain import segment
from ferrolb.diagnostics.explain.backups import backup_route
from ferrolb.diagnostics.explain.catalogue import Finding, Kind, of_answers, of_layer2
from ferrolb.diagnostics.explain.exclusions import node_obstacle
from ferrolb.diagnostics.explain.failover_time import failover_lines
from ferrolb.diagnostics.explain.finding import answer_of, not_found, time_of
from ferrolb.diagnostics.explain.forwarding import not_serving, probation_lines
from ferrolb.diagnostics.explain.gossip import blocked_gossip, cut_off, without_api
from ferrolb.diagnostics.explain.planned_work import cordon_line
from ferrolb.diagnostics.explain.programs import speaker_complaint
from ferrolb.diagnostics.explain.routing import no_peer
from ferrolb.diagnostics.explain.sessions import session_state, shortfalls
from ferrolb.diagnostics.report import Answer, Cause, Severity, count_of, name_some

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.explain.checks.examination import Examination
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import NodeName


def explain_node(examination: Examination, name: NodeName) -> Answer:
    """Return the answer of `ferrolb explain node`: whether it may announce, and what it does."""
    decisions = examination.decisions
    snapshot = decisions.snapshot
    if name not in snapshot.nodes:
        return not_found("node", name, snapshot.nodes)
    if found := node_obstacle(decisions, name):
        going_on = [*_traffic_for_other_nodes(decisions, name)]
        if absent := segment.standing_in(decisions).get(name):
            opening = f"Node {name} keeps its addresses for now, but"
            return answer_of(found, snapshot, opening, [absent.as_cause(), *going_on])
        return answer_of(found, snapshot, f"Node {name} announces nothing:", going_on)
    apart = [finding.rated(Severity.ERROR) for finding in cut_off(decisions, [name])]
    sessions = [session_state(decisions, name, peer) for peer in decisions.bgp(name).wanted_peers]
    problems = [
        *apart,
        *(finding for finding in sessions if finding.severity is Severity.ERROR),
        *filter(None, _problems(decisions, name)),
    ]
    lines = [finding.as_cause() for finding in problems[1:]]
    lines += [finding.as_cause("BGP") for finding in sessions if finding not in problems]
    lines += examination.remarks({Kind.NODE: [name]}, [*problems, *sessions])
    lines += (backup_route(name, each).as_cause("BGP") for each in decisions.backups.get(name, ()))
    lines.sort(key=lambda line: not line.is_finding)
    lines += cordon_line(decisions, name)
    if facts := decisions.facts.get(name):
        lines.append(Cause("speaker", f"{facts.version}, since {time_of(facts.started)}"))
        lines += failover_lines([facts])
        lines += probation_lines(decisions, name)
        lines += _traffic_for_other_nodes(decisions, name)
        lines += [
            Cause(interface.name, name_some(interface.subnets))
            for interface in facts.interfaces
            if interface.can_announce
        ]
    if problems:
        state = "is cut off:" if apart else "may announce, but"
        return answer_of(problems[0], snapshot, f"Node {name} {state}", lines)
    counts = [
        f"{count_of(sum(name in nodes for nodes in statuses.values()), 'Service')} {how}"
        for kind, statuses, how in (
            ("ServiceL2Status", snapshot.layer2, "on layer 2"),
            ("ServiceBGPStatus", snapshot.bgp, "over BGP"),
        )
        if kind not in {*snapshot.unread, *snapshot.undefined}
    ]
    if not counts:
        return answer_of(
            of_answers.NODE_UNKNOWN(), snapshot, f"Node {name} may announce, but", lines
        )
    state = "is in maintenance" if decisions.view.maintenance_of(name) else "is eligible"
    return answer_of(
        of_answers.NODE_ANNOUNCES(counts=" and ".join(counts)),
        snapshot,
        f"Node {name} {state}:",
        lines,
    )


def _traffic_for_other_nodes(decisions: Decisions, name: NodeName) -> Iterator[Cause]:
    """Yield the lines of `ferrolb explain node` about traffic for other nodes' addresses.

    They name the nodes with an absent speaker for which this node answers ARP and NDP, and count
    the connections that it still serves for addresses that have moved away.
    """
    if facts := decisions.facts.get(name):
        if facts.stand_ins:
            yield Cause(
                "stands in", f"for {name_some([stand_in.node for stand_in in facts.stand_ins])}"
            )
        yield from segment.carried([facts])


def _problems(decisions: Decisions, name: NodeName) -> Iterator[Finding | None]:
    yield not_serving(decisions, name)
    yield without_api(decisions, [name])
    yield blocked_gossip(decisions, [name])
    yield segment.closed_socket(decisions, name)
    yield speaker_complaint(decisions.snapshot, name)
    listing = [
        advertisement
        for of_pool in decisions.view.advertisements.values()
        for advertisement in of_pool
        if name in advertisement.nodes
    ]
    if listing:
        yield segment.no_strict_arp(decisions, [name])
    bgp = decisions.bgp(name)
    routed = [advertisement for of_pool in bgp.by_pool.values() for advertisement in of_pool]
    if routed and not (bgp.wanted_peers or listing or "BGPPeer" in decisions.snapshot.unread):
        yield no_peer(decisions, name, advertisement=routed[0])
    yield from shortfalls(decisions, name)
    lost = decisions.view.lost_interfaces.get(name, frozenset())
    for advertisement in listing:
        if advertisement.interfaces and advertisement.interfaces <= lost:
            yield of_layer2.INTERFACE_LOST(
                node=name, names=sorted(advertisement.interfaces), layer2=advertisement.name
            )
    if listing:
        failed = decisions.view.fitness.failed.get(name, ())
        found = (segment.failed_interface(decisions, name, interface) for interface in failed)
        yield from (each for each in found if each.entry is not of_layer2.SOCKET_NOT_OPENED)
        names = _named_without_ndp(decisions, name).difference(each.name for each in failed)
        yield from (of_layer2.NO_NDP(node=name, name=each) for each in sorted(names))
        yield segment.starting(decisions, name)
    yield segment.dropped_echo(decisions, [name])


def _named_without_ndp(decisions: Decisions, node: NodeName) -> set[str]:
    """Return the node's interfaces that cannot answer NDP, and are named for an IPv6 pool."""
    view = decisions.view
    facts = decisions.facts.get(node)
    named = {
        interface
        for name, pool in view.pools.pools.items()
        if any(prefix.version == 6 for prefix in pool.prefixes)
        for advertisement in view.advertisements_of_pool(name)
        if node in advertisement.nodes
        for interface in advertisement.interfaces
    }
    return named.intersection(facts.interfaces_without_ndp if facts else ())
