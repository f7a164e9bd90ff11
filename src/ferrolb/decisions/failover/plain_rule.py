"""The plain rule: the first node in MetalLB's election announces, whoever owns the address."""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING

from ferrolb.decisions.announce import Announce, Withhold, WithholdReason, judge
from ferrolb.decisions.election import Rules
from ferrolb.decisions.failover.dependencies import ProbeTarget
from ferrolb.decisions.failover.states import Deferring, Elected, Leaving
from ferrolb.decisions.failover.steps import (
    DISPUTE_S,
    FORBIDDEN_S,
    announce,
    consent,
    leave,
    stand_by,
    take,
)

if TYPE_CHECKING:
    from ferrolb.decisions.announce import Judgement
    from ferrolb.decisions.failover.context import Context
    from ferrolb.decisions.failover.evaluation import Evaluation


def by_plain_rule(ctx: Context, ev: Evaluation) -> Announce | Withhold:
    """Find the next state of an address while some speaker keeps no records."""
    announcement = ev.announcement
    state = ev.announcement.state
    record = ev.group.record
    election = judge(ev.service, ev.endpoints, ev.view, now=ev.now)
    is_outbid = record is not None and record.node != ctx.node
    ctx.plan.discard(ev.group.ip, now=ev.now)
    if election.verdict.leader == ctx.node:
        arriving = ev.endpoints.arriving if Rules.SERVING in ev.view.rules else frozenset()
        can_wait = not (announcement.answering or arriving.issuperset(election.verdict.order))
        if ctx.node in arriving and can_wait:  # the former node answers until it hears this one
            return stand_by(ctx, ev, election)
        return _decide_as_elected(ctx, ev, election, is_outbid=is_outbid)
    request = consent(ctx, ev)
    announcement.may_be_announced |= election.verdict.leader is not None
    since = state.since if isinstance(state, Leaving) else ev.now
    if is_outbid or announcement.claimed_at > since - FORBIDDEN_S:
        return stand_by(ctx, ev, election)
    return leave(ctx, ev, election, request)


def _decide_as_elected(
    ctx: Context, ev: Evaluation, election: Judgement, *, is_outbid: bool
) -> Announce | Withhold:
    """Announce, and keep the ownership record current for when all speakers use records again.

    A node without the API server defers to a claimant, whose view is newer. The claimant must
    answer probes and also be a gossip member, because a switch may answer probes for a dead node.
    """
    state = ev.announcement.state
    members = ev.view.members
    claimant = state.claimant if isinstance(state, Elected | Deferring) else None
    if claimant is not None and not ctx.has_api and (members is None or claimant.node in members):
        target = ProbeTarget(claimant.interface, ev.announcement.ip, claimant.at)
        result = ctx.prober[target]
        if result.answer == claimant.mac:
            ev.dependencies.append(target)
            ev.announcement.state = Deferring(claimant)
            return Withhold(reason=WithholdReason.NOT_OWNER)
        if result.is_pending:
            ev.dependencies.append(target)
        else:
            claimant = None
    # Two speakers with different views would overwrite the record in turns, so each waits.
    since = inf
    is_due = True
    if is_outbid and isinstance(state, Elected):
        since = min(state.outbid_since, ev.now)
        is_due = ev.wait_until(since + DISPUTE_S)
    decision = announce(ctx, ev, election, Elected(inf if is_due else since, claimant))
    if is_due and isinstance(decision, Announce):
        take(ctx, ev, election)
    return decision
