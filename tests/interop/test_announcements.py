"""MetalLB's speakers and ours get the same edits: `make test-announcements`.

Each product has a lab. Once an edit has settled, every difference in the routes and in the answers
to ARP requests must be a row of docs/differences.md.

Each lab has FerroLB's controller, three nodes, two segments, an iBGP router and an eBGP router. A
seed gives a first file and 25 edits: changed selections and attributes, missing names, renamed,
split and merged pools with or without pruning, invalid objects, reverts and restarts.

After each edit, the test compares every route's prefix, next hop, communities and local preference,
and the node and interface that answer ARP. While MetalLB refuses the configuration,
`tests/support/announcements/bounds.py` judges FerroLB instead.

The default run has 12 first files. A failure prints the edits so far, and a command that replays
them, such as `make test-announcements SEED=3 SEQUENCES=1`.
"""

import os
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest
from tests.support.announcements.cluster import (
    EditedCluster,
    with_metallbs_speakers,
    with_our_speakers,
)
from tests.support.announcements.edits import edits
from tests.support.announcements.judge import Judge, Row
from tests.support.cluster import DEADLINE_S
from tests.support.installers import ROOT

SEQUENCES = int(os.environ.get("FERROLB_SEQUENCES", "0"))
FIRST_SEED = int(os.environ.get("FERROLB_TRIAL_SEED") or 0)
EDITS = 25
SEQUENCES_AT_ONCE = 4
"""A sequence mostly waits."""
SETTLE_S = 7
"""Longer than every delay before a withdrawal. No event says that none will come."""


def say(*lines):
    sys.stdout.write("\n".join(lines) + "\n")
    sys.stdout.flush()


def side_by_side(step, clusters):
    with ThreadPoolExecutor() as threads:
        return list(threads.map(step, clusters))


def settled_verdict(judge, clusters):
    """Wait until two looks in a row are the same, and all their differences are explained."""
    time.sleep(SETTLE_S)
    deadline = time.monotonic() + DEADLINE_S
    sights = None
    while time.monotonic() < deadline:
        earlier, sights = sights, side_by_side(EditedCluster.look, clusters)
        verdict = judge.verdict(*sights)
        if sights == earlier and not verdict.unexplained:
            return verdict
    if sights != earlier:
        verdict.unexplained.append("the announcements keep changing")
    return verdict


def tell_failure(seed, made, verdict):
    say(
        f"seed {seed} fails after these edits:",
        *(f"{number:3} {edit}" for number, edit in enumerate(made)),
        *verdict.unexplained,
        f"replay: make test-announcements SEED={seed} SEQUENCES=1",
    )


def play(folder, seed):
    """Count the outcomes of a seed's edits, up to the first unexplained difference."""
    outcomes = Counter()
    judge = Judge()
    sequence = edits(seed, EDITS)
    with with_our_speakers(folder, seed) as ours, with_metallbs_speakers(folder, seed) as theirs:
        for number, edit in enumerate(sequence):
            judge.note(edit)
            side_by_side(partial(EditedCluster.carry_out, edit=edit), (ours, theirs))
            ours.wait_members()
            verdict = settled_verdict(judge, (ours, theirs))
            outcomes["edits"] += 1
            if verdict.unexplained:
                tell_failure(seed, sequence[: number + 1], verdict)
                return outcomes + Counter(unexplained=1)
            outcomes.update(verdict.rows or ["equal"])
    say(f"seed {seed} passes")
    return outcomes


@pytest.mark.parametrize("row", Row, ids=lambda row: row.name)
def test_the_manual_has_each_row_that_the_judge_names(row):
    assert f"\n| {row} |" in (ROOT / "docs/differences.md").read_text()


@pytest.mark.skipif(not SEQUENCES, reason="long, and needs MetalLB: make test-announcements")
def test_each_difference_from_metallb_is_documented(tmp_path_factory):
    folder = tmp_path_factory.mktemp("lab")
    seeds = range(FIRST_SEED, FIRST_SEED + SEQUENCES)
    with ThreadPoolExecutor(SEQUENCES_AT_ONCE) as threads:
        by_seed = dict(zip(seeds, threads.map(partial(play, folder), seeds), strict=True))
    totals = sum(by_seed.values(), Counter())
    say(*(f"{totals[name]:6} {name}" for name in ("edits", "equal", *Row, "unexplained")))
    failed_seeds = [seed for seed, outcomes in by_seed.items() if outcomes["unexplained"]]
    assert not failed_seeds
