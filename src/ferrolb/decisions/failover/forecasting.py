"""Makes the `forecast` that each evaluation of another node's address leaves.

While the owner works, that is the ranking without it, if the owner's loss cannot change the order
of the others. Once the owner fails, the evaluation elects the successors itself.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.failover.forecast import SUCCESSORS, Forecast
from ferrolb.decisions.failover.states import Standby
from ferrolb.decisions.failover.steps import is_able, should_pin

if TYPE_CHECKING:
    from ferrolb.decisions.announce import Judgement
    from ferrolb.decisions.failover.context import Context
    from ferrolb.decisions.failover.evaluation import Evaluation
    from ferrolb.decisions.failover.states import State
    from ferrolb.protocols.records import Record

_KEPT: Final = 2 * SUCCESSORS
"""How many nodes of a ranking are kept. Some may be gone by the time that the owner dies."""


def forecast_of(
    ctx: Context, ev: Evaluation, record: Record, election: Judgement, state: State
) -> Forecast | None:
    """Return a forecast if the address waits for nothing but its owner's failure."""
    announcement = ev.announcement
    if not is_able(record.node, election.verdict) or election.recheck_at is not None:
        return None
    if announcement.unchecked or record.withheld or announcement.contradiction:
        return None
    if ev.successors is None:
        return _from_ranking(ctx, ev, record, election) if isinstance(state, Standby) else None
    # Without its own pings, a stand-in may doubt a living node for any length of time.
    may_doubt_for_long = announcement.stand_in and not ctx.liveness.is_pinged(record.node)
    if ev.is_held_back or may_doubt_for_long:
        return None
    return Forecast(
        record,
        ev.successors,
        ctx.liveness.candidates(without=record.node, now=ev.now),
        is_by_hash=False,
        is_eligible=ctx.node in election.verdict.order,
        pool=election.pool,
        advertisements=election.advertisements,
        is_pinned=should_pin(ctx, ev, election),
    )


def _from_ranking(
    ctx: Context, ev: Evaluation, record: Record, election: Judgement
) -> Forecast | None:
    """Return the forecast for an owner that keeps its address so far; None if there is none."""
    ranking = election.verdict
    fitness = ev.view.fitness
    depends_on_others = ranking.is_placed or ranking.placing or ev.endpoints.sharing
    has_ailing_nodes = fitness.failed or fitness.faults or ev.endpoints.terminating
    if depends_on_others or has_ailing_nodes:
        return None
    line = []
    for node in ranking.order[:_KEPT]:
        if node in ranking.unfit:
            break  # if it came first, the nodes would be sorted anew
        if node != record.node:
            line.append(node)
    return Forecast(
        record,
        tuple(line),
        ctx.liveness.present,
        is_by_hash=True,
        is_eligible=ctx.node in ranking.order,
        pool=election.pool,
        advertisements=election.advertisements,
        is_pinned=should_pin(ctx, ev, election),
    )
