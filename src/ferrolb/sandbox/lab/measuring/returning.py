"""Speakers that come back: for how long two answer, and whether one claims what is not its own."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Final

from ferrolb.model import NodeName
from ferrolb.sandbox.lab.judging.probing import doubles
from ferrolb.sandbox.lab.measuring.scenery import IPV4
from ferrolb.sandbox.lab.measuring.stage import SETTLE_S

if TYPE_CHECKING:
    from ferrolb.model import JsonObject
    from ferrolb.sandbox.lab.measuring.stage import Stage

RESTART: Final = "restart"
"""Strikes a speaker that announces nothing; all else strikes the owner, for a second."""
RETURNS: Final = ("freeze", "port-down", RESTART)
_AWAY_S: Final = 1.0


def returning(stage: Stage, fault: str, samples: int) -> JsonObject:
    """Let a speaker go and come back, again and again."""
    overlaps_ms: list[float] = []
    thefts = answered_twice = 0
    for _ in range(samples):
        owner = stage.steady_owner()
        if fault == RESTART:
            other = next(NodeName(node.name) for node in stage.status.nodes if node.name != owner)
            effect = stage.judge.fault(fault, other)
            since = effect.at - effect.took_s
            time.sleep(2 * SETTLE_S)
            claims = stage.witness.claims(since, IPV4)
            thefts += any(claim.kind.is_claim and claim.node == other for claim in claims)
        else:
            stage.judge.fault(fault, owner)
            time.sleep(_AWAY_S)
            since = stage.judge.heal(fault, owner).at
            time.sleep(SETTLE_S)
        twice = [*doubles(stage.witness.timeline(since).get(IPV4, ()))]
        answered_twice += sum(span.questions for span in twice)  # a single one spans 0 ms
        overlaps_ms.append(1000 * (twice[-1].last - twice[0].first) if twice else 0.0)
    return {
        "name": f"back after {fault}",
        "series": {"two answer": [round(overlap, 1) for overlap in overlaps_ms]},
        "answered_twice": answered_twice,
        "thefts": thefts,
    }
