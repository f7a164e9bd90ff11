"""What must not move an address, done for long or often: how many times it moved all the same."""

from __future__ import annotations

import random
import subprocess
import sys
import time
from contextlib import contextmanager
from itertools import pairwise
from os import sched_getaffinity
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.lab.measuring.scenery import IPV4
from ferrolb.sandbox.lab.measuring.stage import SETTLE_S

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.model import JsonObject, NodeName
    from ferrolb.sandbox.lab.measuring.stage import Stage

LOSSES: Final = {"loss": "loss:20", "bursts": "bursts:5"}
"""What strikes the port of each node, and lasts; samples are seconds."""
FREEZE: Final = "freeze"
"""The owner stands still for a moment, again and again; samples are freezes."""
API_STOP: Final = "api-stop"
"""No node reaches the API server; samples are seconds."""
TROUBLES: Final = (*LOSSES, FREEZE, API_STOP)

FREEZE_S: Final = (0.05, 0.28)
_TOO_LONG_S: Final = 0.29
"""On a busy machine a freeze may end late: then it may move the address."""
_PAUSE_S: Final = (0.5, 1.0)
_ASK_S: Final = 0.05
"""The witness remembers half an hour of answers to so many questions."""
_APART_S: Final = 1.0
"""Claims that are so far apart belong to two moves."""


@contextmanager
def busy_cpus() -> Iterator[None]:
    """Let a process count on each CPU."""
    argv = [sys.executable, "-c", "while True: pass"]
    processes = [subprocess.Popen(argv) for _ in sched_getaffinity(0)]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()


def steadiness(stage: Stage, trouble: str, samples: int) -> JsonObject:
    """Trouble the speakers for long, and count how often another node claims the address."""
    owner = stage.owner(IPV4)
    stage.judge.resume(interval_s=_ASK_S)
    began, late = time.monotonic(), 0
    if trouble == FREEZE:
        moves, late = _freeze(stage, owner, samples)
    else:
        word, targets = LOSSES.get(trouble, trouble), [node.name for node in stage.status.nodes]
        for target in targets:
            stage.judge.fault(word, target)
        time.sleep(samples)
        for target in targets:
            stage.judge.heal(word, target)
        time.sleep(SETTLE_S)
        moves = _moves(stage, began, owner)
    return {
        "name": f"false takeovers, {trouble}",
        "samples": samples - late,
        "moves": moves,
        "late": late,
        "seconds": round(time.monotonic() - began),
    }


def _freeze(stage: Stage, owner: NodeName, samples: int) -> tuple[int, int]:
    """Return how many freezes moved the address, and how many were too long to count."""
    moves = late = 0
    for _ in range(samples):
        # no fault that the judge knows: nothing excuses a second owner
        struck = stage.lab.fault(FREEZE, owner)
        time.sleep(random.uniform(*FREEZE_S))  # noqa: S311 - no secret depends on it
        thawed = stage.lab.heal(FREEZE, owner)
        time.sleep(random.uniform(*_PAUSE_S))  # noqa: S311 - neither here
        if thawed.at - (struck.at - struck.took_s) > _TOO_LONG_S:
            late += 1
        else:
            moves += _moves(stage, struck.at, owner) > 0
    return moves, late


def _moves(stage: Stage, since: float, owner: NodeName) -> int:
    claims = stage.witness.claims(since)
    times = [claim.t for claim in claims if claim.kind.is_claim and claim.node != owner]
    return sum(after - before > _APART_S for before, after in pairwise([0.0, *times]))
