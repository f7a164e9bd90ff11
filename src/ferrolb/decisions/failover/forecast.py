"""Says which nodes would replace the owner of an address, without another election.

Each evaluation of another node's address leaves a *forecast*. While the owner works, that is the
ranking without it, if the owner's loss cannot change the order of the others. Once the owner fails,
the evaluation finds the successors itself.
"""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.failover.steps import should_pin

if TYPE_CHECKING:
    from collections.abc import Sequence, Set

    from ferrolb.decisions.announce import Judgement
    from ferrolb.decisions.failover.context import Context
    from ferrolb.decisions.failover.evaluation import Evaluation
    from ferrolb.model import L2Advertisement, NodeName, PoolName
    from ferrolb.protocols.records import Record

SUCCESSORS: Final = 3
"""How many of the nodes next in line for an address monitor its failing owner.

They also ping each other, so the takeover works even if two nodes die at once.
"""

_KEPT: Final = 2 * SUCCESSORS
"""How many nodes of a ranking are kept. Some may be gone by the time that the owner dies."""


class Forecast(NamedTuple):
    """The nodes that would get their turns for an address, and how this one would announce it."""

    record: Record
    line: tuple[NodeName, ...]
    """The first successors, in their order."""
    speakers: Set[NodeName]
    """The nodes among which they were elected."""
    is_by_hash: bool
    """Whether the line keeps its order if some of `speakers` are lost."""
    is_eligible: bool
    """Whether this node is anywhere in the ranking."""
    pool: PoolName | None
    advertisements: tuple[L2Advertisement, ...]
    is_pinned: bool = False

    def line_up_to(self, node: NodeName, candidates: Set[NodeName]) -> Sequence[NodeName] | None:
        """Return the successors among `candidates`, up to and including `node`.

        The line is empty if `node` is not among the first few. None: only an election can tell.
        """
        if self.is_by_hash and candidates <= self.speakers:
            line = tuple(islice(filter(candidates.__contains__, self.line), SUCCESSORS))
            is_whole = len(line) == SUCCESSORS or not self.is_eligible
        elif candidates == self.speakers:
            line = self.line
            is_whole = True
        else:
            return None
        if node in line:
            return line[: line.index(node) + 1]
        return () if line and is_whole else None


def from_ranking(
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
        ctx.evidence.present,
        is_by_hash=True,
        is_eligible=ctx.node in ranking.order,
        pool=election.pool,
        advertisements=election.advertisements,
    )


def from_succession(ctx: Context, ev: Evaluation, record: Record, election: Judgement) -> Forecast:
    """Return the forecast for a failing owner, whose successors the evaluation has just elected."""
    return Forecast(
        record,
        ev.successors or (),
        ctx.evidence.candidates(without=record.node, now=ev.now),
        is_by_hash=False,
        is_eligible=ctx.node in election.verdict.order,
        pool=election.pool,
        advertisements=election.advertisements,
        is_pinned=should_pin(ctx, ev, election),
    )
