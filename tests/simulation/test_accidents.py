"""Plays a fixed sample of planned work with accidents. `make test-accidents` plays all pairs."""

import pytest
from tests.support.weeks import faults_of, parse_story
from tests.support.weeks.accidents import ACCIDENTS, PAIRS, WORK, story_at
from tests.support.weeks.story import Way

SEEDS = range(24)


@pytest.mark.parametrize("seed", SEEDS)
def test_week_passes(seed):
    assert faults_of(story_at(seed)) == {}, f'make soak ARGS="--program accidents --seed {seed}"'


def test_sample_has_every_kind_of_work_and_accident_and_both_families():
    pairs = [PAIRS[seed % len(PAIRS)] for seed in SEEDS]
    apps = [app for seed in SEEDS for app in story_at(seed).apps]
    assert {work for work, _, _ in pairs} == set(WORK)
    assert {kind for _, (kind, _), _ in pairs} >= {kind for kind, _ in ACCIDENTS}
    assert {(app.way, app.ip.version) for app in apps} == {(w, v) for w in Way for v in (4, 6)}


def test_story_survives_its_text_form():
    for story in map(story_at, range(len(PAIRS))):
        assert parse_story(str(story)) == story
