"""Cuts a failing story down to what its fault needs."""

from dataclasses import replace
from math import inf

from tests.support.ownership.judge import faults_of
from tests.support.ownership.story import PLAIN


def shrink(story, fault):
    """Return a story that has the same fault, and that no single cut makes simpler."""
    tried, before = {story}, None

    def fails(other):
        is_new = other not in tried
        tried.add(other)
        return is_new and fault in faults_of(other)

    while story != before:
        before = story
        for cuts in (_fewer_steps, _fewer_nodes, _plainer_setup, _fewer_addresses, _earlier):
            while simpler := next(filter(fails, cuts(story)), None):
                story = simpler
    return story


def _fewer_steps(story):
    for index in reversed(range(len(story.steps))):
        yield replace(story, steps=story.steps[:index] + story.steps[index + 1 :])


def _fewer_nodes(story):
    names = story.setup.names
    for name in reversed(names) if len(names) > 2 else ():
        if not any(name in step.words for step in story.steps):
            yield replace(story, setup=replace(story.setup, names=_without(names, name)))


def _plainer_setup(story):
    yield replace(story, setup=replace(PLAIN, names=story.setup.names))
    for name in story.settings:
        yield replace(story, setup=replace(story.setup, **{name: getattr(PLAIN, name)}))


def _fewer_addresses(story):
    for ip in (ip for step in story.steps if step.kind == "service" for ip in step.words[1:]):
        steps = (replace(step, words=_without(step.words, ip)) for step in story.steps)
        yield replace(story, steps=tuple(steps))


def _earlier(story):
    first = min((step.at for step in story.steps if step.at > -inf), default=0.0)
    steps = (replace(step, at=round(step.at - first, 2)) for step in story.steps)
    yield replace(story, steps=tuple(steps))


def _without(words, word):
    return tuple(each for each in words if each != word)
