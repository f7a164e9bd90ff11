"""Plays the stored weeks against whole programs, and checks the judge itself."""

import os
import random
import subprocess
import sys
from functools import cache
from pathlib import Path
from unittest.mock import patch

import pytest
import structlog
from tests.support.repetitions import amount
from tests.support.weeks import (
    faults_of,
    parse_story,
    record,
    show,
    shrink,
    stored,
    story_at,
    triples,
)
from tests.support.weeks.layout import SETTINGS
from tests.support.weeks.limits import LIMITS
from tests.support.weeks.outcome import Fault, Harm
from tests.support.weeks.planted import PLANTED
from tests.support.weeks.story import ALL, Kind, Policy, Trait, Way
from tests.support.weeks.week import play

from ferrolb.decisions.election import Rules
from ferrolb.speaker.layer2.component import Layer2

WEEKS = stored.read()
SHORT = "week virtual n1 n2; app a l2 Cluster 10.0.0.10 n1 n2; day; at 0 cut a for 4"


@cache
def played(story):
    """Return a week's outcome, and the rules by which its speakers have elected among several."""
    rules = set()
    real = Layer2.set_view

    def set_view(layer2, view):
        if len(view.members or ()) > 1:
            rules.update(view.rules)
        real(layer2, view)

    with patch.object(Layer2, "set_view", set_view):
        return play(story), rules


@pytest.mark.parametrize("week", WEEKS, ids=lambda week: week.source)
def test_stored_week_passes(week):
    outcome, _ = played(week.story)
    assert outcome.faults == {}


@pytest.mark.parametrize("seed", range(amount(3, long=100)))
def test_three_events_together_pass(seed):
    assert faults_of(triples.story_at(seed)) == {}


def test_total_harm_does_not_rise():
    recorded = sum((week.harm for week in WEEKS), Harm()).amounts()
    found = sum((played(week.story)[0].harm for week in WEEKS), Harm()).amounts()
    assert {name: amount for name, amount in found.items() if amount > recorded[name]} == {}


def test_every_rule_is_in_force_in_some_week():
    assert set().union(*(played(week.story)[1] for week in WEEKS)) == set(Rules)


def test_stored_weeks_have_every_kind_of_step_app_and_settings():
    stories = [week.story for week in WEEKS]
    steps = [step for story in stories for step in story.steps]
    apps = [app for story in stories for app in story.apps]
    assert {story.settings for story in stories} == set(SETTINGS)
    assert {step.kind for step in steps} == set(Kind)
    assert {step.kind for step in steps if step.target == ALL} >= {Kind.PATCH, Kind.API}
    assert {(app.way, app.policy) for app in apps} == {(w, p) for w in Way for p in Policy}
    assert any(story.unreachable for story in stories)
    assert any(story.cordon_flag for story in stories)
    assert any(story.favourite for story in stories)
    assert {trait for story in stories for trait in story.router} == set(Trait)


@pytest.mark.manual
@pytest.mark.parametrize("limit", LIMITS, ids=lambda limit: limit.name)
def test_limit_is_documented(limit):
    assert limit.is_stated


@pytest.mark.parametrize("planted", PLANTED.values(), ids=list(PLANTED))
def test_judge_finds_a_planted_fault(planted, monkeypatch):
    story = parse_story(planted.story)
    assert faults_of(story) == {}
    planted.plant(monkeypatch)
    assert planted.fault in faults_of(story)


def test_shrinking_leaves_the_step_that_causes_the_fault(monkeypatch):
    def faults(story):
        return {"fault": ""} if Kind.CUT in {step.kind for step in story.steps} else {}

    monkeypatch.setattr("tests.support.weeks.shrinker.faults_of", faults)
    longer = SHORT + "; at 1 api all for 3; day; at 0 off n1 for 8; app b bgp Pair 10.7.0.1 n1"
    assert str(shrink(parse_story(longer), "fault")) == SHORT


def test_story_survives_its_text_form():
    for story in (*map(story_at, range(200)), *map(triples.story_at, range(200))):
        assert parse_story(str(story)) == story


@pytest.mark.parametrize("text", ["metal n1", SHORT + "; at 1 dance n1 for 2", "week metal x1"])
def test_unreadable_story_is_refused(text):
    with pytest.raises(ValueError, match=r"not|neither"):
        parse_story(text)


def test_exception_is_a_fault(monkeypatch, capsys):
    monkeypatch.setattr(Layer2, "set_view", lambda *_: 1 / 0)
    assert list(faults_of(parse_story(SHORT))) == [Fault.EXCEPTION]
    assert show(parse_story(SHORT))
    assert "ZeroDivisionError" in capsys.readouterr().out


def test_recording_rewrites_only_the_harm(monkeypatch, tmp_path):
    file = tmp_path / "weeks.txt"
    file.write_text(f"# a remark\n{SHORT} | unserved_s=9\n")
    monkeypatch.setattr(stored, "FILE", file)
    old, new = record()
    assert (old.unserved_s, str(new)) == (9, str(play(parse_story(SHORT)).harm))
    assert file.read_text() == f"# a remark\n{SHORT} | {new}\n"


def test_week_leaves_no_global_state():
    def state():
        return structlog.get_config(), random.getstate(), random.SystemRandom, random.uniform

    before = state()
    faults_of(parse_story(SHORT))
    assert state() == before


def test_week_is_the_same_with_another_order_of_sets():
    story = (
        "week production n1 n2 n3; app a l2 Local 10.0.0.34 n1 n2 n3; "
        "app c bgp Local 10.7.0.92 n2 n3; day; at 0 maintenance n3 for 4; at 1 switch all for 2"
    )
    code = f"from tests.support.weeks import *; show(parse_story('{story}'), log_level='debug')"
    first, second = (
        subprocess.check_output(
            [sys.executable, "-c", code],
            cwd=Path(__file__).parents[2],
            env=os.environ | {"PYTHONHASHSEED": seed},
            text=True,
        )
        for seed in ("1", "3")
    )
    assert first == second
