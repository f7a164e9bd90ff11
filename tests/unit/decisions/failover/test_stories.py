"""One short story for each promise or former fault that has one. tests/simulation plays all."""

from math import inf

import pytest
from tests.support.ownership.stored import read

SHORT_S = 10.0
"""A story costs CPU time for each second until its last change."""


def is_short(story):
    return not any(SHORT_S < at < inf for step in story.steps for at in (step.at, step.end))


STORIES = {
    stored.title: stored
    for stored in reversed(read("promised") + read("found"))  # so the first of a title stays
    if is_short(stored.story)
}


@pytest.mark.parametrize("title", STORIES)
def test_a_story_keeps_its_limits(title):
    stored = STORIES[title]
    assert stored.breaches() == {}, f'make soak STORY="{stored.story}"'
