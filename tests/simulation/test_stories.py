"""The stored stories cost clients no more than their files say.

- `promised.txt` has the manual's promises, and `found.txt` regression cases. No story may exceed
  its limits.
- `generated.txt` has the first 200 seeds. The test fails if a story fails in a new way, total
  outages or moves increase, or the generator gives other stories.
- `exceptions.txt` has the known limits. The test fails if a figure changes.

`make soak ARGS=--record` saves each story's outages and moves in the last two files, and prints the
totals. If a total rises, the commit message must say why and give the old and new values.
"""

from functools import cache
from pathlib import Path

import pytest
from tests.support.ownership.events import FILTERS
from tests.support.ownership.generator import KINDS, story_at
from tests.support.ownership.judge import Trial
from tests.support.ownership.planted import FAULTS
from tests.support.ownership.run import Harm, total
from tests.support.ownership.shrinker import shrink
from tests.support.ownership.stored import SEEDS, outcome, read
from tests.support.ownership.story import parse_story

MANUAL = Path(__file__).parents[2] / "docs" / "protocols" / "failover.md"


@cache
def played(story):
    trial = Trial(story)
    return trial.harm, trial.faults


@pytest.mark.parametrize("stored", read("promised") + read("found"), ids=lambda each: each.title)
def test_a_story_keeps_its_limits(stored):
    assert stored.breaches() == {}, f'make soak STORY="{stored.story}"'


@pytest.mark.parametrize("stored", read("generated"))
def test_a_generated_story_has_no_new_fault(stored):
    _, faults = played(stored.story)
    assert faults.keys() <= stored.faults, f'make soak STORY="{stored.story}"'


@pytest.mark.parametrize("figure", Harm._fields)
def test_the_harm_of_the_generated_stories_does_not_rise(figure):
    before = total(each.harm for each in read("generated"))
    now = total(played(each.story)[0] for each in read("generated"))
    assert getattr(now, figure) <= getattr(before, figure), "see `make soak ARGS=--record`"


@pytest.mark.parametrize("stored", read("exceptions"), ids=lambda each: each.title)
def test_an_exception_fails_as_listed_and_is_in_the_manual(stored):
    assert stored.faults
    assert outcome(Trial(stored.story)) == stored.figures
    assert f"| {stored.title} |" in MANUAL.read_text()


def test_the_generated_stories_are_those_of_todays_generator():
    stories = [each.story for each in read("generated")]
    assert stories == [*map(story_at, SEEDS)], "see `make soak ARGS=--record`"


def test_the_generated_stories_have_every_kind_of_event():
    kinds = {step.kind for each in read("generated") for step in each.story.steps}
    assert kinds >= {*KINDS, *FILTERS} - {"filter"}


def test_a_speaker_that_never_starts_is_no_excuse():
    with FAULTS["a speaker never starts"]:
        assert "unserved" in Trial(parse_story("n6 n5; service a 10.20.128.131")).faults


@pytest.mark.parametrize("fault", ["no-forwarding", "no-rules"])
def test_the_plain_rule_has_the_forwarding_check_too(fault):
    story = parse_story(f"n6 n5 n8 is_local=False; service a 10.20.128.131; at 0 {fault} n6")
    plain = Trial(story).plain
    assert all(each.machine.is_plain for each in plain.run.processes)
    assert 0 < plain.harm.cached < 10


def test_a_story_survives_being_written_down():
    for story in map(story_at, range(300)):
        assert parse_story(str(story)) == story


def test_a_failure_is_shrunk_to_what_it_needs():
    story = parse_story(
        "n3 n5 has_ipv6=True; service a fd00::107; drop kubelet all all;"
        " at 0 maintenance n5 for 1; at 2 crash n3 for 12; at 3 no-endpoint n3"
    )
    with FAULTS["an absent owner keeps the address without an endpoint"]:
        short = shrink(story, "worse")
    assert str(short) == "n3 n5; service a fd00::107; at 0 crash n3 for 12; at 1 no-endpoint n3"
