"""The steps that the failover rules have in common: announcing, consenting and leaving."""

from __future__ import annotations

from dataclasses import replace
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import (
    Announce,
    NodeRule,
    Withhold,
    WithholdReason,
    is_draining,
)
from ferrolb.decisions.election import elect
from ferrolb.decisions.failover.dependencies import (
    ProbeTarget,
    Started,
)
from ferrolb.decisions.failover.plan import Urgency, placed
from ferrolb.decisions.failover.states import (
    Leaving,
    Probing,
    Standby,
    consent_of,
)
from ferrolb.protocols.records import Consent

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.decisions.announce import Judgement, NodeVerdicts
    from ferrolb.decisions.failover.context import Context
    from ferrolb.decisions.failover.evaluation import Evaluation
    from ferrolb.decisions.failover.states import HandoverRequest, PeerAnnouncement, State
    from ferrolb.model import InterfaceRule, NodeName

ASK_S: Final = 1.0
"""Seconds between requests that a node hand over an address. It remembers one for twice as long."""

FORBIDDEN_S: Final = 1.0
"""Longest time that a node which is no longer eligible for an address keeps answering for it.

This bridges the time until the newly elected node answers.
"""

YIELD_S: Final = 5.0
"""Longest time that an eligible node keeps answering after MetalLB's election picks another."""

DISPUTE_S: Final = 1.0
"""Seconds that two nodes may announce one address before probes and a hash pick the winner."""

_UNREACHABLE: Final = frozenset({NodeRule.NETWORK_UNAVAILABLE, NodeRule.NO_ENDPOINT})
"""The reasons for excluding a node from the election which mean that it cannot deliver traffic.

Such a node stops answering ARP and NDP at once, without waiting for its successor.
"""


def is_able(node: NodeName, ranking: NodeVerdicts) -> bool:
    """Return whether a node is eligible for an address, and fit to keep it."""
    return node in ranking.order and node not in ranking.unfit


def failback_s(ranking: NodeVerdicts) -> float:
    """Return how long a better node waits before it asks a working owner for an address."""
    return ranking.failback_s if ranking.placing is None else ranking.placing.failback_s


def await_start(ctx: Context, ev: Evaluation) -> bool:
    """Return whether this speaker takes addresses: it has seen every Service, and is staying.

    Until it has seen them, the evaluation is made to depend on that.
    """
    if not ctx.has_decided:
        ev.dependencies.append(Started())
    return ctx.has_decided and not ctx.is_leaving


def has_failed(ctx: Context, ev: Evaluation, rule: InterfaceRule) -> bool:
    """Return whether this node has no interface for a Service, or one that it used is down."""
    ips, failed = ev.announcement.addresses, ev.view.fitness.failed.get(ctx.node, ())
    is_down = any(interface.serves(ips) and not interface.lacks_ndp for interface in failed)
    return is_down or not ctx.own_interfaces.admitted(rule, *ips)


def probe_of(ctx: Context, ev: Evaluation, heard: PeerAnnouncement) -> ProbeTarget:
    """Return how to ask a speaker that was heard on the segment whether it still answers.

    A stranger cannot report that it lacks NDP, so it is asked for the IPv6 address if possible.
    """
    if heard.node in ctx.replica.facts:
        return ProbeTarget(heard.interface, heard.mac, heard.at)
    lacks_ndp = any(each.lacks_ndp for each in ev.view.fitness.failed.get(ctx.node, ()))
    ip = ev.announcement.address_of(4 if lacks_ndp else 6)
    return ProbeTarget(heard.interface, heard.mac, heard.at, ip.version)


def plan_move(
    ctx: Context,
    ev: Evaluation,
    election: Judgement,
    *,
    keeper: NodeName | None,
    urgency: Urgency = Urgency.NONE,
) -> NodeName | None:
    """Enter the address in the placement plan, and return its next node; None if it stays.

    The failback delay is not considered. `keeper` is the owner, or None if no node can keep it.
    """
    ranking, placing = election.verdict, election.verdict.placing
    if placing is None:
        ctx.plan.discard(ev.group.ip, now=ev.now)
        is_pinned = ev.election_group and ev.group.record and ev.group.record.is_pinned
        fails_back = failback_s(ranking) < inf and not is_pinned
        stays = keeper is not None and urgency is Urgency.NONE and not fails_back
        return None if stays or ranking.leader == keeper else ranking.leader
    address = placed(ev.group.ip, ranking.order, placing, owner=keeper, urgency=urgency)
    return ctx.plan.put(address, now=ev.now)


def stand_by(ctx: Context, ev: Evaluation, election: Judgement) -> Withhold:
    """Enter `Standby`."""
    ev.announcement.enter(Standby())
    return election.withhold(ctx.node)


def announce(
    ctx: Context, ev: Evaluation, election: Judgement, state: State
) -> Announce | Withhold:
    """Enter a state that answers, for the addresses that no other host uses; else `Probing`."""
    announcement = ev.announcement
    decision = election.announce(announcement.addresses, ctx.node)
    occupied = ctx.first_use.check(
        ev, lambda ip: ctx.own_interfaces.admitted(decision.interfaces, ip)
    )
    if free := tuple(ip for ip in announcement.addresses if ip not in announcement.unchecked):
        announcement.enter(state)
        announcement.stand_in = None
        return replace(decision, addresses=free, occupied=occupied)
    announcement.enter(Probing())
    unchecked = WithholdReason.LOAD_BALANCER_IP_CHANGED
    return Withhold(
        reason=WithholdReason.ADDRESS_CLAIMED if occupied else unchecked,
        verdict=election.verdict,
        recheck_at=election.recheck_at,
        occupied=occupied,
    )


def take(ctx: Context, ev: Evaluation, election: Judgement, *, skips: int = 0) -> None:
    """Let the group's records name this node, and the addresses that it withholds."""
    group, record, announcement = ev.group, ev.group.record, ev.announcement
    before = () if record is None else record.withheld
    withheld = [ip for ip in announcement.addresses if ip in announcement.unchecked]
    for ip in before if group.is_aligned else group.addresses:  # those of Services that share
        is_unchecked = any(ip in other.unchecked for other in ctx.groups.having(ip))
        if is_unchecked and ip not in announcement.addresses:
            withheld.append(ip)
    own, placing = record if record and record.node == ctx.node else None, election.verdict.placing
    has_siblings = ev.election_group and placing and placing.eldest
    stays = own and not placing and (own.is_pinned or _is_outranked_by_rollout(ctx, ev, election))
    is_pinned = bool(has_siblings or stays or _replaces_faulty_node(ctx, ev, election))
    if own is None or set(withheld) != set(before) or is_pinned != own.is_pinned:
        ctx.groups.write(group, ctx.node, withheld, is_pinned=is_pinned, skips=skips, now=ev.now)
    ctx.groups.align(group, now=ev.now)


def _is_outranked_by_rollout(ctx: Context, ev: Evaluation, election: Judgement) -> bool:
    """Return whether the end of a rollout would move an address for the hash's sake alone."""
    leader, eligibility = election.verdict.leader, election.eligibility
    if not (leader and eligibility and is_draining(ev.service, ev.endpoints, ev.view)):
        return False
    is_equal = eligibility.scores.get(leader) == eligibility.scores.get(ctx.node)
    return leader != ctx.node and ctx.node in ev.endpoints.ready and is_equal


def _replaces_faulty_node(ctx: Context, ev: Evaluation, election: Judgement) -> bool:
    """Return whether the repair of a node would move an address for the hash's sake alone."""
    eligibility = election.eligibility
    if eligibility is None or eligibility.has_failback_rule or election.verdict.placing:
        return False
    ips = ev.announcement.addresses
    faulty = {node for node in ev.view.fitness.faults if ev.view.fault_of(node, ips)}
    if ev.group.record and ctx.evidence.fails_probes(ev.group.record.node):
        faulty.add(ev.group.record.node)
    if not faulty or ctx.node in faulty:
        return False
    rivals = faulty.intersection(election.verdict.order)
    return elect(ev.group.ip, (ctx.node, *rivals), scores={})[0] != ctx.node


def consent(
    ctx: Context, ev: Evaluation, agrees: Callable[[HandoverRequest], bool] = lambda _: True
) -> HandoverRequest | None:
    """Consent to the first valid request that this node agrees to; return the consent in force.

    An earlier consent is no longer delivered once this node disagrees.
    """
    requests, record, channel = ev.announcement.requests, ev.group.record, ctx.replica.channel
    term = record.term if record is not None and record.node == ctx.node else None
    given = consent_of(ev.announcement.state)
    if given is not None and not (given.ask.term == term and agrees(given)):
        channel.retract(Consent(given.ask.ip, given.ask.term))
        given = None
    for request in [*requests.values()]:
        if request.ask.term != term or ev.now > request.at + 2 * ASK_S:
            del requests[request.node]
        elif agrees(request):
            channel.send(request.node, (Consent(request.ask.ip, request.ask.term),), now=ev.now)
            return requests.pop(request.node)
    return given


def leave(
    ctx: Context, ev: Evaluation, election: Judgement, request: HandoverRequest | None
) -> Announce | Withhold:
    """Be `Leaving` for a moment, if this node has answered so far and can still deliver traffic."""
    answering, state, ranking = ev.announcement.answering, ev.announcement.state, election.verdict
    if not (answering and ranking.leader) or has_failed(ctx, ev, answering.interfaces):
        return stand_by(ctx, ev, election)
    rules = {out.rule for out in ranking.excluded if out.node == ctx.node}
    since = state.since if isinstance(state, Leaving) else ev.now
    if rules & _UNREACHABLE or ev.wait_until(since + (FORBIDDEN_S if rules else YIELD_S)):
        return stand_by(ctx, ev, election)
    ev.announcement.enter(Leaving(since, request))
    return replace(answering, verdict=ranking, successor=ranking.leader, recheck_at=None)
