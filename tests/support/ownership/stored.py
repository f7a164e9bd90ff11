"""The stories in `tests/simulation/stories`. A line is `STORY => FIGURES`, below its title.

A figure is a field of `Harm`, or one of these:

| figure | meaning |
|---|---|
| `hops` | all moves of the address that moves most |
| `first`, `last` | the time of the first and the last move |
| `answers` | the most answers to one request |
| `macs` | how many MAC addresses all answers have had |

`cached=0.5` is an upper limit, and `first=0.3..0.5` a range. Harm and `hops` are 0 unless given.
"""

from collections import Counter
from math import inf
from pathlib import Path
from typing import NamedTuple

from tests.support.ownership.generator import story_at
from tests.support.ownership.judge import Trial
from tests.support.ownership.run import Harm, total
from tests.support.ownership.story import Story, parse_story

FOLDER = Path(__file__).parents[2] / "simulation" / "stories"

SEEDS = range(300)
"""The seeds of `generated.txt`."""


class Stored(NamedTuple):
    title: str
    story: Story
    figures: str

    @property
    def limits(self):
        words = (word.split("=") for word in self.figures.split() if word != "none")
        ranges = {name: text.rpartition("..") for name, text in words}
        return {name: (float(low or -inf), float(high)) for name, (low, _, high) in ranges.items()}

    @property
    def harm(self):
        return Harm(**{name: high for name, (_, high) in self.limits.items()})

    def breaches(self):
        """Play the story; return its faults, and the figures that are beyond their limits."""
        trial = Trial(self.story)
        seen, limits = figures_of(trial), dict.fromkeys((*Harm._fields, "hops"), (0, 0))
        return trial.faults | {
            name: f"{seen[name]:g}"
            for name, (low, high) in (limits | self.limits).items()
            if not low <= seen[name] <= high
        }


def figures_of(trial):
    moves = [each for each in trial.run.sightings if each.what == "moving"]
    return trial.harm._asdict() | {
        "hops": max(Counter(each.ip for each in moves).values(), default=0),
        "first": moves[0].at if moves else inf,
        "last": moves[-1].at if moves else inf,
        "answers": trial.run.most_answers,
        "macs": len(trial.run.named),
    }


def read(name):
    title, found = "", []
    for line in filter(None, (FOLDER / f"{name}.txt").read_text().splitlines()):
        if line.startswith("#"):
            title = line.lstrip("# ")
        else:
            story, figures = line.split(" => ")
            found.append(Stored(title, parse_story(story), figures))
    return found


def record(name):
    """Replace the figures in a file with today's; return their former and their new sums."""
    path, before = FOLDER / f"{name}.txt", total(each.harm for each in read(name))
    lines = path.read_text().splitlines()
    if name == "generated":
        lines = [line for line in lines if line.startswith("#")]
        lines += (f"{story_at(seed)} => " for seed in SEEDS)
    parts = (line.partition(" => ") for line in lines)
    lines = [
        text + (arrow and f"{arrow}{Trial(parse_story(text)).harm}") for text, arrow, _ in parts
    ]
    path.write_text("\n".join(lines) + "\n")
    return before, total(each.harm for each in read(name))
