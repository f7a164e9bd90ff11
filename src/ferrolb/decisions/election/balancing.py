"""Gives addresses to nodes so that the nodes' loads become as even as possible."""

from __future__ import annotations

from collections import Counter
from functools import lru_cache
from typing import TYPE_CHECKING

from ferrolb.decisions.election.order import elect

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.model import IPAddress, NodeName


def share_out(orders: Sequence[Sequence[NodeName]], loads: Counter[NodeName]) -> list[NodeName]:
    """Pick a node from each address's ranking so that `loads`, which is updated, becomes even.

    All rankings have the same nodes. The target load per node is computed first; each address then
    goes to its highest-ranked node below that load. So a speaker whose `loads` already include some
    of these choices picks the same nodes for the remaining addresses.
    """
    if not orders:
        return []
    level = min(loads[node] for node in orders[0])
    spare = len(orders)
    while (lowest := sum(loads[node] <= level for node in orders[0])) <= spare:
        level, spare = level + 1, spare - lowest
    chosen = []
    for order in orders:
        limit = level + 1 if spare else level
        node = next(node for node in order if loads[node] < limit)
        spare -= loads[node] == level
        loads[node] += 1
        chosen.append(node)
    return chosen


@lru_cache(maxsize=64)  # the passes over the addresses of one Service follow each other
def keep_apart(
    addresses: tuple[IPAddress, ...],
    *,
    listed: frozenset[NodeName],
    able: frozenset[NodeName],
    scores: frozenset[tuple[NodeName, int]],
) -> tuple[NodeName, ...]:
    """Return a node for each of a Service's addresses, spreading them over different nodes.

    The addresses are first spread over all selected nodes (`listed`), working or not. Only those
    whose node cannot announce (is not in `able`) then get another, so the rest stay in place
    whichever other nodes fail. Which node announces an address now is ignored.
    """
    orders = [elect(ip, listed, scores=dict(scores)) for ip in addresses]
    preferred = share_out(orders, Counter())
    away = [
        [node for node in order if node in able]
        for order, first in zip(orders, preferred, strict=True)
        if first not in able
    ]
    others = iter(share_out(away, Counter(preferred)))
    return tuple(first if first in able else next(others) for first in preferred)
