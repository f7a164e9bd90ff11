"""The deadlines for an address that is *vacant*: it has no owner, or one that cannot keep it.

The node that should take it may be paused, or may not know, because it has lost the API server. So
the nodes behind it get their *turns*, one after the other.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.failover.actions import CheckApi
from ferrolb.decisions.failover.dependencies import GossipPort, Owner, SpeakerPing, Wait
from ferrolb.decisions.failover.takeovers import FRESH_S

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.decisions.failover.context import Context
    from ferrolb.decisions.failover.evaluation import Evaluation
    from ferrolb.model import NodeName

TURN_S: Final = 2.0
"""How long each node in line has to take a vacant address, before the next one does."""

LONG_TURN_S: Final = 10.0
"""A turn lasts up to so much longer if its node is probably acting.

That is so while it takes other addresses, of which it may have thousands. It is also so if its
gossip port does not answer: a speaker that is cut off takes the address, and cannot say so.
"""

SERVICES_PER_S: Final = 10
"""Extend a responsive successor's turn by 1 s for so many Services on the failed node.

With little CPU, it may need that long for its first address. A paused speaker answers no ping.
"""


def line_of(first: NodeName | None, others: Iterable[NodeName]) -> list[NodeName]:
    """Return the nodes in the order of their turns; none until the plan has named the first."""
    if not first:
        return []
    return list(dict.fromkeys((first, *others)))


def busy_s_for(ctx: Context, owner: NodeName) -> float:
    """Return how long a busy successor may need to begin taking a failed node's addresses."""
    return ctx.dependencies.count(Owner(owner)) // SERVICES_PER_S


def await_turn(
    ctx: Context,
    ev: Evaluation,
    line: Sequence[NodeName],
    *,
    extra_s: float = 0.0,
    busy_s: float = 0.0,
) -> bool:
    """Return whether it is this node's turn; if not, have the Service evaluated again then.

    Each node ahead in `line` gets `TURN_S`, and the first one `extra_s` more. The turns begin anew
    when one of them takes an address, and for `busy_s` also when one answers a ping. They do so too
    when a node besides the owner dies, because it may have held back the turns of the others.
    """
    if ctx.node not in line:
        return False
    since = ev.note_vacancy()
    ahead = line[: line.index(ctx.node)]
    if not ahead:
        return True
    turns_s = len(ahead) * TURN_S
    if ev.wait_until(since + turns_s + LONG_TURN_S):
        return True
    last_active_at = max(ctx.took_at.get(name, -inf) for name in ahead)
    owner = None if ev.group.record is None else ev.group.record.node
    began = max(since + extra_s, last_active_at, ctx.liveness.last_death_at(besides=owner))
    if busy_s:
        ev.dependencies += map(SpeakerPing, ahead)
        last_heard_at = max(ctx.heard_at.get(name, -inf) for name in ahead)
        began = max(began, min(last_heard_at, since + busy_s))
    if not ev.wait_until(began + turns_s):
        return False
    ev.dependencies += map(GossipPort, ahead)
    return ctx.open_ports.issuperset(ahead)


def await_api(ctx: Context, ev: Evaluation, *, since: float) -> bool:
    """Return whether the API server has answered around `since` or later; if not, ask it."""
    if not ctx.has_api:
        return False
    if ctx.api_answered_at + FRESH_S >= since:
        return True
    ctx.pending.add(CheckApi())
    ev.dependencies.append(Wait.API_ANSWER)
    return False
