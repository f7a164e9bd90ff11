"""Says which nodes would replace the owner of an address, without another election.

While the owner works, that is the ranking without it, if the owner's loss cannot change the order
of the others. Once the owner fails, the evaluation elects the successors itself.
"""

from __future__ import annotations

from itertools import takewhile
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.failover.announcement import SUCCESSORS, Forecast
from ferrolb.decisions.failover.states import Standby
from ferrolb.decisions.failover.steps import is_able, should_pin
from ferrolb.decisions.liveness import EchoTarget

if TYPE_CHECKING:
    from collections.abc import Set

    from ferrolb.decisions.announce import Judgement, NodeVerdicts
    from ferrolb.decisions.failover.context import Context
    from ferrolb.decisions.failover.evaluation import Evaluation
    from ferrolb.decisions.failover.states import State
    from ferrolb.model import NodeName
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
    liveness = ctx.liveness
    if ev.successors is None:
        line = _line_by_hash(ev, record.node, election) if isinstance(state, Standby) else None
        speakers: Set[NodeName] = liveness.speakers.present
    else:
        # Without its own pings, a stand-in may doubt a living node for any length of time.
        may_doubt_for_long = (
            announcement.stand_in and EchoTarget(record.node) not in liveness.echoes
        )
        line = None if ev.is_held_back or may_doubt_for_long else ev.successors
        speakers = liveness.candidates(without=record.node, now=ev.now)
    if line is None:
        return None
    return Forecast(
        record,
        line,
        speakers,
        is_by_hash=ev.successors is None,
        is_eligible=ctx.node in election.verdict.order,
        pool=election.pool,
        advertisements=election.advertisements,
        is_pinned=should_pin(ctx, ev, election),
        has_flows=ev.service.has_flows,
    )


def is_ranked_by_hash(ev: Evaluation, ranking: NodeVerdicts) -> bool:
    """Return whether no placement and no ailing node makes one node's rank depend on another."""
    fitness = ev.view.fitness
    has_ailing_nodes = fitness.failed or fitness.faults or ev.endpoints.terminating
    return not (ranking.is_placed or ranking.placing or has_ailing_nodes)


def _line_by_hash(
    ev: Evaluation, owner: NodeName, election: Judgement
) -> tuple[NodeName, ...] | None:
    """Return the successors of a working owner; None if its loss could change their order."""
    ranking = election.verdict
    if ev.endpoints.sharing or not is_ranked_by_hash(ev, ranking):
        return None
    # If an unfit node came first, the nodes would be sorted anew.
    fit = takewhile(lambda node: node not in ranking.unfit, ranking.order[:_KEPT])
    return tuple(node for node in fit if node != owner)
