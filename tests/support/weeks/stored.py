"""The weeks that CI plays, with the harm that each did when it was last recorded."""

from pathlib import Path
from typing import NamedTuple

from tests.support.weeks.generator import story_at
from tests.support.weeks.outcome import Harm
from tests.support.weeks.story import Story, parse_story
from tests.support.weeks.week import play

FILE = Path(__file__).parents[2] / "simulation" / "stories" / "weeks.txt"
_BEFORE_HARM = " | "


class Stored(NamedTuple):
    source: str
    """`seed N`, or a story's text."""
    story: Story
    harm: Harm


def read():
    return [_parse(line) for line in FILE.read_text().splitlines() if _is_entry(line)]


def record():
    """Play the stored weeks, and write down their harm. Return the old and the new total."""
    old = Harm()
    new = Harm()
    lines = FILE.read_text().splitlines()
    for index, line in enumerate(lines):
        if _is_entry(line):
            stored = _parse(line)
            harm = play(stored.story).harm
            lines[index] = f"{stored.source}{_BEFORE_HARM}{harm}"
            old += stored.harm
            new += harm
    FILE.write_text("\n".join(lines) + "\n")
    return old, new


def _is_entry(line):
    return bool(line.strip()) and not line.startswith("#")


def _parse(line):
    source, _, harm = line.partition(_BEFORE_HARM)
    match source.split():
        case ["seed", seed]:
            return Stored(source, story_at(int(seed)), Harm.parse(harm))
    return Stored(source, parse_story(source), Harm.parse(harm))
