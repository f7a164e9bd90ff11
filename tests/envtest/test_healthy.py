"""Everyday changes in a healthy cluster harm no bystander, and leave no node accused."""

import os
import secrets
import sys
import time
from datetime import UTC, datetime

import pytest
from tests.support.healthy.changes import DenyAll, SourceRanges, Taint
from tests.support.healthy.cluster import running
from tests.support.healthy.judge import BystanderJudge
from tests.support.healthy.layout import Kind, Pool
from tests.support.healthy.story import Story

SHORT_SEED = 59620
WARM_UP_S = 10
"""For the first probes. The check suspects only a node through which they have passed."""
PAUSE_S = 4
"""After each change. It is longer than the check takes to confirm a fault."""


def play(story, folder, **options):
    """Make the story's changes in a new lab. A failure tells the story so far."""
    told = []

    def tell(text):
        told.append(f"{datetime.now(UTC):%T} {text}")
        sys.stdout.write(f"{told[-1]}\n")
        sys.stdout.flush()

    tell(f"seed {story.seed}: {story.layout}")
    try:
        with running(story.layout, folder, **options) as cluster:
            judge = BystanderJudge(cluster)
            with judge.watching():
                time.sleep(WARM_UP_S)
                for change in story.changes:
                    tell(change)
                    change.make(cluster)
                    time.sleep(PAUSE_S)
                    judge.assert_unharmed()
                    judge.wait_no_alert()
                judge.assert_status_accuses_nobody()
    except Exception as error:
        error.add_note("\n".join(told))
        error.add_note(f"replay: make test-long SUITE=healthy MINUTES=0 SEED={story.seed}")
        raise


def test_a_taint_a_network_policy_and_source_ranges_harm_no_bystander(tmp_path):
    story = Story(SHORT_SEED)
    del story.changes[3:]
    # if the generator changes, find another seed that has all of this
    assert [type(change) for change in story.changes] == [Taint, DenyAll, SourceRanges]
    assert story.layout.pools == (Pool.ARP, Pool.BGP)
    assert {app.kind for app in story.layout.bystanders} == set(Kind)
    play(story, tmp_path)


@pytest.mark.long
def test_generated_changes_harm_no_bystander(tmp_path):
    """Play one cluster, and then those of the following seeds until the time is over."""
    seed = int(os.environ.get("FERROLB_TRIAL_SEED") or secrets.randbelow(10**9))
    end = time.monotonic() + 60 * float(os.environ.get("FERROLB_TRIAL_MINUTES") or 0)
    play(Story(seed), tmp_path)
    while time.monotonic() < end:
        seed += 1
        play(Story(seed), tmp_path)
