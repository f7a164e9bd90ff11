"""The rules for an address of another node: asking for it, standing in, and taking it over."""

from __future__ import annotations

from dataclasses import replace
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.announce import (
    Announce,
    Withhold,
    interfaces_of,
)
from ferrolb.decisions.failover.actions import CheckApi
from ferrolb.decisions.failover.announcement import StandIn
from ferrolb.decisions.failover.cluster import NEIGHBOURS
from ferrolb.decisions.failover.dependencies import (
    EchoTarget,
    ProbeTarget,
    SpeakerPing,
)
from ferrolb.decisions.failover.evidence import Presence
from ferrolb.decisions.failover.plan import Urgency
from ferrolb.decisions.failover.states import (
    Asking,
    Owning,
    PeerAnnouncement,
    Provisional,
    Standby,
    StandingIn,
    TakingOver,
)
from ferrolb.decisions.failover.steps import (
    ASK_S,
    announce,
    await_start,
    failback_s,
    has_failed,
    is_able,
    plan_move,
    probe_of,
    take,
)
from ferrolb.decisions.failover.takeovers import Finding
from ferrolb.decisions.failover.turns import await_api, await_turn, line_of
from ferrolb.decisions.failover.watch import Health
from ferrolb.protocols.records import Ask

if TYPE_CHECKING:
    from ferrolb.decisions.announce import Judgement
    from ferrolb.decisions.failover.context import Context
    from ferrolb.decisions.failover.evaluation import Evaluation
    from ferrolb.decisions.failover.evidence import Assessment
    from ferrolb.decisions.failover.states import State
    from ferrolb.model import InterfaceRule, IPAddress, MacAddress, NodeName
    from ferrolb.protocols.records import NodeInterface, Record

SUCCESSORS: Final = 3
"""How many of the nodes next in line for an address monitor its failing owner.

They also ping each other, so the takeover works even if two nodes die at once.
"""

CONSENT_S: Final = 0.5
"""How long an owner that cannot keep an address has to hand it over. Then it is taken."""


class _Step(NamedTuple):
    """The next state, and the election without the owner if it has led to that state."""

    state: State
    succession: Judgement | None = None


def as_successor(
    ctx: Context, ev: Evaluation, record: Record, election: Judgement
) -> Announce | Withhold:
    """Find the next state of an address whose record names another node."""
    announcement, owner = ev.announcement, record.node
    verdict = ctx.evidence.verdict(owner, now=ev.now)
    if not verdict.is_member and _detect_stranger(ctx, ev, election, owner):
        # No speaker can stand in for it, or would learn of its end. So only its veto counts.
        verdict = replace(verdict, grace_end=-inf, reason=f"the gossip has never reached {owner}")
    if ev.now < verdict.grace_end and verdict.kernel is not Health.SILENT:
        announcement.stand_in = _stand_in(ctx, ev, record, election, verdict)
    if owner not in ctx.replica.facts:
        rule = interfaces_of(election.advertisements, ctx.node)
        interfaces = ctx.own_interfaces.admitted(rule, *announcement.addresses)
        announcement.listens_on = tuple(interface.name for interface in interfaces)
    if _is_overdue(ctx, ev, election, verdict):
        reason = f"{verdict.reason or f'{owner} does not consent'}, and may not keep the address"
        is_eligible = owner in election.verdict.order
        verdict = replace(verdict, grace_end=-inf, has_veto=is_eligible, reason=reason)
    if verdict.is_working:
        state, succession = _beside_working_owner(ctx, ev, record, election), None
    else:
        state, succession = _beside_failing_owner(ctx, ev, record, election, verdict)
    if isinstance(state, Owning | Provisional):
        decision = announce(ctx, ev, succession or election, state)
        if isinstance(state, Owning):
            # A silent candidate may have written the next term, just as it was cut off.
            rivals = ctx.evidence.silent - {owner} if succession else set()
            take(ctx, ev, election, skips=len(rivals))
        return decision
    if isinstance(state, Standby) and announcement.stand_in and verdict.is_absent:
        state = StandingIn(owner, verdict.reason)
    announcement.enter(state)
    # Events and logs take the first node of the ranking for the announcer.
    if owner in (order := election.verdict.order)[1:]:
        order = (owner, *(other for other in order if other != owner))
        election = replace(election, verdict=replace(election.verdict, order=order))
    return election.withhold(ctx.node)


def _detect_stranger(ctx: Context, ev: Evaluation, election: Judgement, owner: NodeName) -> bool:
    """Return whether the owner's speaker has answered a probe, but has never been in the gossip."""
    if owner in ctx.replica.facts or ctx.node not in election.verdict.order[:SUCCESSORS]:
        return False
    rule = interfaces_of(election.advertisements, ctx.node)
    _locate(ctx, ev, owner, ctx.own_interfaces.admitted(rule, ev.announcement.ip))
    if owner in ctx.claims.keys() - ctx.strangers:  # a switch may have answered in its name
        ev.dependencies.append(target := probe_of(ctx, ev, ctx.claims[owner]))
        if ctx.prober[target].answer:
            ctx.strangers.add(owner)
    return owner in ctx.strangers


def _is_overdue(ctx: Context, ev: Evaluation, election: Judgement, verdict: Assessment) -> bool:
    """Return whether the owner cannot keep the address, and its consent is no longer awaited.

    Only a current view counts, or two nodes could keep taking the address from each other. For
    the same reason, an owner that has overruled this node's refusal is not overruled in turn.
    """
    owner, ranking, refused = verdict.node, election.verdict, ev.announcement.requests
    if is_able(owner, ranking):
        refused.pop(owner, None)
        return False
    if ctx.node not in ranking.order or not ctx.has_api:
        return False
    if verdict.has_ended:
        return True
    since = ev.note_vacancy()
    if not ev.wait_until(since + CONSENT_S):
        return False
    is_unheard = ctx.replica.channel.is_unacknowledged(owner, since=ev.now - CONSENT_S / 2)
    is_lost = verdict.is_absent or is_unheard or not (owner in ranking.order or owner in refused)
    return is_lost and await_api(ctx, ev, since=since)


def _beside_working_owner(
    ctx: Context, ev: Evaluation, record: Record, election: Judgement
) -> State:
    """Ask for an address that the owner cannot keep, does not know, or should give back."""
    owner, ranking = record.node, election.verdict
    keeper = owner if is_able(owner, ranking) else None
    first = plan_move(ctx, ev, election, keeper=keeper)
    able = (node for node in ranking.order if node != owner and node not in ranking.unfit)
    lacks_api = owner in ctx.evidence.without_api
    if ctx.node in ev.endpoints.arriving and owner in ranking.order:
        is_due = False
    elif keeper is None:
        is_due = await_turn(ctx, ev, line_of(first, able))
    elif not ctx.has_api:
        is_due = False
    elif ctx.groups.is_incomplete(ev.group):
        is_due = await_turn(ctx, ev, [*able] if lacks_api else [owner, *able])
    else:
        due = ev.announcement.able_since + failback_s(ranking)
        is_due = first == ctx.node and not lacks_api and ev.wait_until(due)
    return _ask(ctx, ev, record) if is_due and await_start(ctx, ev) else Standby()


def _ask(ctx: Context, ev: Evaluation, record: Record) -> Asking | Owning:
    state = ev.announcement.state
    if not (isinstance(state, Asking) and state.record == record):
        state = Asking(record, -inf)
    if state.has_consent:
        return Owning(f"{record.node} has handed the address over")
    if ev.now >= state.asked_at + ASK_S:
        if state.asked_at > -inf:
            ctx.pending.add(CheckApi())
        state = Asking(record, ev.now)
        ask = Ask(record.ip, record.term, ctx.has_api, ev.group.checksum)
        ctx.replica.channel.send(record.node, (ask,), now=ev.now)
    ev.wait_until(state.asked_at + ASK_S)
    return state


def _beside_failing_owner(
    ctx: Context, ev: Evaluation, record: Record, election: Judgement, verdict: Assessment
) -> _Step:
    """Watch an owner whose speaker is absent or whose kernel is in doubt, and be ready for it."""
    owner, can_keep = record.node, is_able(record.node, election.verdict)
    is_due = ev.now >= verdict.grace_end or verdict.kernel is not Health.ANSWERING
    succession, first, line = _succession(ctx, ev, owner, election, is_due=is_due)
    if ctx.node not in line:
        return _Step(Standby())
    segments = _shared_segments(ctx, election, owner, ev.announcement.ip)
    verdict = _watch(ctx, ev, verdict, segments)
    if verdict.kernel is not Health.ANSWERING:
        ev.dependencies += map(EchoTarget, line[: line.index(ctx.node)])
    is_failing = ev.now >= verdict.grace_end or verdict.health >= Health.FAILING
    # A speaker that is only unheard may be answering the first successor's probes.
    is_gone = verdict.has_ended or not verdict.has_veto or verdict.health >= Health.FAILING
    is_next = await_turn(ctx, ev, line) if first and is_failing and is_gone else first == ctx.node
    if not (is_next and await_start(ctx, ev)):
        return _Step(Standby())
    # The owner's consent would pass over the veto of a node that has announced already.
    may_ask = not can_keep and verdict.is_member and ev.announcement.contradiction is None
    state: State = _ask(ctx, ev, record) if may_ask else Standby()
    if is_failing and not isinstance(state, Owning):
        rule = interfaces_of(succession.advertisements, ctx.node)
        checked = _take_over(ctx, ev, verdict, rule, segments)
        # While it can be asked, the owner's consent may come before the checks end.
        if not (isinstance(state, Asking) and isinstance(checked, TakingOver)):
            state = checked
    return _Step(state, succession)


def _watch(
    ctx: Context,
    ev: Evaluation,
    verdict: Assessment,
    segments: list[tuple[NodeInterface, NodeInterface]],
) -> Assessment:
    """Gather this node's own evidence on the owner, and return the verdict with it."""
    owner = verdict.node
    ev.dependencies.append(EchoTarget(owner))
    if not verdict.is_absent:  # its speaker reports an interface that fails
        return ctx.evidence.with_health(verdict, (), now=ev.now)
    if verdict.speaker is Presence.UNHEARD:
        ev.dependencies.append(SpeakerPing(owner))
    # An echo that is lost on this node's own interface says nothing about the owner's.
    failed = ev.view.fitness.failed.get(ctx.node, ())
    ips = [
        ip
        for ip in ev.announcement.addresses
        if not any(interface.serves([ip]) for interface in failed)
    ]
    served = (interface.address_beside(ip) for _, interface in segments for ip in ips)
    targets = [EchoTarget(owner, ip) for ip in served if ip is not None]
    ev.dependencies += targets
    return ctx.evidence.with_health(verdict, targets, now=ev.now)


def _take_over(
    ctx: Context,
    ev: Evaluation,
    verdict: Assessment,
    rule: InterfaceRule,
    segments: list[tuple[NodeInterface, NodeInterface]],
) -> TakingOver | Provisional | Owning:
    """Run the checks before a takeover, which begin shortly before the owner counts as dead."""
    owner, interfaces = verdict.node, ctx.own_interfaces.admitted(rule, ev.announcement.ip)
    is_grace_over, finding = ev.now >= verdict.grace_end, Finding.CHECKING
    if segments or not _locate(ctx, ev, owner, interfaces):
        finding = ctx.takeovers.check(
            owner,
            ev,
            interfaces=interfaces,
            is_segment_alone=not is_grace_over and verdict.kernel is Health.ANSWERING,
            vetoes=_vetoes(ctx, ev, verdict, segments),
        )
    # a witness makes the watch count the owner's silence again
    if is_grace_over or _watch(ctx, ev, verdict, segments).health is Health.SILENT:
        if finding is Finding.FREE:
            return Owning(verdict.reason)
        if finding is Finding.FREE_WITHOUT_WITNESS and not has_failed(ctx, ev, rule):
            return Provisional(owner)
    reason = f"{verdict.reason}, but {finding.value}"
    return TakingOver(owner, reason, tuple(interface.name for interface in interfaces))


def _succession(
    ctx: Context, ev: Evaluation, owner: NodeName, election: Judgement, *, is_due: bool
) -> tuple[Judgement, NodeName | None, list[NodeName]]:
    """Return the election without `owner`, the successor, and the first few candidates in order.

    A node whose speaker is missing from the gossip remains a candidate while it answers pings and
    its restart grace lasts. So speakers that only lost their gossip still agree on one successor.
    """
    unheard = ctx.evidence.unheard(now=ev.now) - {owner} if is_due else set()
    silent = (ctx.evidence.silent & {*election.verdict.order, *unheard}) - {owner}
    succession = ctx.cluster.elect(ev, without={owner, *silent}, also=unheard)
    keeper = owner if is_able(owner, election.verdict) else None
    urgency = Urgency.NOW if is_due else Urgency.IN_RESERVE
    first = plan_move(ctx, ev, succession, keeper=keeper, urgency=urgency)
    line = [*dict.fromkeys(filter(None, (first, *succession.verdict.order[:SUCCESSORS])))]
    awaited = [name for name in line if name in unheard]
    for name in awaited:
        ev.wait_until(ctx.evidence.verdict(name, now=ev.now).grace_end)
    ev.dependencies += map(EchoTarget, (*awaited, *sorted(silent)))
    return succession, first, line


def _stand_in(
    ctx: Context, ev: Evaluation, record: Record, election: Judgement, verdict: Assessment
) -> StandIn | None:
    """Return how to answer with the owner's MAC address while its speaker does not.

    Return None if this node shares no segment with it, or if enough others are ahead in line.
    """
    owner, addresses = record.node, ev.announcement.addresses
    macs: dict[str, dict[IPAddress, MacAddress]] = {}
    places = []
    for ip in addresses:
        for own, other in _shared_segments(ctx, election, owner, ip):
            if (place := ctx.cluster.stand_ins_before(owner, own)) < NEIGHBOURS:
                macs.setdefault(own.name, {}).setdefault(ip, other.mac)
                places.append(place)
    if not macs or ev.view.node_having(addresses):
        return None
    return StandIn(
        owner,
        tuple(ip for ip in addresses if ip not in record.withheld),
        interfaces_of(election.advertisements, owner),
        macs,
        is_reporting=verdict.is_absent and not places[0],
    )


def _locate(ctx: Context, ev: Evaluation, owner: NodeName, interfaces: list[NodeInterface]) -> bool:
    """Probe for an owner's unpublished MAC address; return whether the probe is pending."""
    if owner in ctx.claims or owner in ctx.replica.facts:
        return False
    targets = [ProbeTarget(interface.name, ev.announcement.ip) for interface in interfaces]
    ev.dependencies += targets
    for target in targets:
        if mac := ctx.prober[target].answer:
            ctx.claims[owner] = PeerAnnouncement(owner, target.interface, mac, ev.now)
            return False
    return any(ctx.prober[target].is_pending for target in targets)


def _vetoes(
    ctx: Context,
    ev: Evaluation,
    verdict: Assessment,
    segments: list[tuple[NodeInterface, NodeInterface]],
) -> list[ProbeTarget]:
    """Return the probes whose reply would forbid a takeover."""
    vetoes = [ProbeTarget(own.name, other.mac) for own, other in segments]
    if not vetoes and (claim := ctx.claims.get(verdict.node)):
        vetoes = [probe_of(ctx, ev, claim)]
    if verdict.speaker is Presence.LEAVING or not verdict.has_veto:
        vetoes = []
    if claim := ev.announcement.contradiction:  # a successor that the gossip does not reach
        vetoes.append(probe_of(ctx, ev, claim))
    return vetoes


def _shared_segments(
    ctx: Context, election: Judgement, owner: NodeName, ip: IPAddress
) -> list[tuple[NodeInterface, NodeInterface]]:
    """Return pairs of this node's and the owner's interface, those in the subnet of `ip` first."""
    rule = interfaces_of(election.advertisements, owner)
    pairs = ctx.cluster.shared_segments([*ctx.own_interfaces.by_name.values()], owner, rule, ip)
    return sorted(pairs, key=lambda pair: pair[1].address_beside(ip) is None)
