"""Owners that leave in order: for how long no node answers, and for how long two do.

The `drain` measurement also sends a UDP request every millisecond. A request is *late* if its
answer takes over 1 s, and *lost* if no answer comes within 8 s. Requests that overflow a Pod's
receive buffer are counted separately. To avoid overflows, set `net.core.rmem_max` to 4 MiB.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.lab.judging.probing import doubles, silences
from ferrolb.sandbox.lab.measuring.figures import summary
from ferrolb.sandbox.lab.measuring.requesting import Requests
from ferrolb.sandbox.lab.measuring.scenery import IPV4, IPV6, annotate
from ferrolb.sandbox.lab.measuring.stage import SETTLE_S

if TYPE_CHECKING:
    from ferrolb.model import JsonObject, NodeName
    from ferrolb.sandbox.lab.measuring.stage import Stage

STOP: Final = "stop"
"""The owner's speaker gets SIGTERM."""
MAINTENANCE: Final = "maintenance"
"""The owner's Node is annotated."""
ROLLOUT: Final = "rollout"
"""Each speaker is replaced, one after the other, as Kubernetes updates a DaemonSet."""
DRAINS: Final = (STOP, MAINTENANCE, ROLLOUT)

ASK_S: Final = 0.001
"""From one question to the next while an owner leaves: as often as a busy client's requests."""


def drain(stage: Stage, how: str, samples: int) -> JsonObject:
    """Let the owner leave, again and again; time without any answer, and with two."""
    gaps_ms: list[float] = []
    overlaps_ms: list[float] = []
    requests = Requests()
    claim = None
    for _ in range(samples):
        if claim is not None:
            # else the last successor would leave while the owner is still returning
            stage.owner(IPV4, but=claim.node)
        owner = stage.steady_owner()
        stage.judge.resume(interval_s=ASK_S)
        begin = time.monotonic()
        with requests.go_on(stage.lab):
            _leave(stage, how, owner)
            claim = stage.first_claim(begin, but=owner)
            time.sleep(SETTLE_S)
        if claim is not None:
            spans = stage.witness.timeline(begin).get(IPV4, ())
            gaps_ms.append(1000 * max((to - since for since, to in silences(spans)), default=0.0))
            questions = max((span.questions for span in doubles(spans)), default=0)
            overlaps_ms.append(1000 * ASK_S * questions)
        stage.stir()
        _return(stage, how, owner)
    return {
        "name": f"l2 drain by {how}: longest time without an answer",
        "unit": "ms",
        **summary(gaps_ms, samples - len(gaps_ms)),
        "overlap": summary(overlaps_ms, samples - len(overlaps_ms)),
        "series": {"no answer": [*gaps_ms], "two answer": [*overlaps_ms]},
        "requests": requests.made,
        "lost_requests": requests.lost,
        "late_requests": requests.late,
        "unread_requests": requests.unread,
        "question_every_ms": 1000 * ASK_S,
    }


def _leave(stage: Stage, how: str, owner: NodeName) -> None:
    if how == STOP:
        stage.judge.fault(STOP, owner)
    elif how == MAINTENANCE:
        _annotate(stage, owner, is_maintained=True)
    else:
        for node in stage.status.nodes:
            stage.judge.fault("restart", node.name)
            stage.await_ready(node.name)


def _return(stage: Stage, how: str, owner: NodeName) -> None:
    if how == STOP:
        stage.judge.heal(STOP, owner)
    elif how == MAINTENANCE:
        _annotate(stage, owner, is_maintained=False)


def _annotate(stage: Stage, owner: NodeName, *, is_maintained: bool) -> None:
    """Let the address move: while it does, two nodes may answer for a moment."""
    for ip in (IPV4, IPV6):
        stage.judge.expect(ip)
    annotate(stage.lab.kubeconfig, owner, is_maintained=is_maintained)
