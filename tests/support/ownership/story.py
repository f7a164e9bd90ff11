"""A story: a simulated cluster and what happens to it, as one line of text.

    n1 n2 has_gateway=False; service a 10.20.128.1; limit echo all n1; at 2 restart n1 for 3

The nodes and the fields of `Setup` come first. A step without `at` holds from before the speakers
start, and one without `for` holds for good. `events` has the kinds of steps.
"""

import shlex
from ast import literal_eval
from dataclasses import dataclass, fields
from math import inf

from tests.support.ownership.nodes import Network, Setup

PLAIN = Setup(addresses=0)
"""What a story need not mention."""


@dataclass(frozen=True)
class Step:
    kind: str
    words: tuple[str, ...] = ()
    at: float = -inf
    seconds: float = inf

    @property
    def end(self):
        return inf if self.seconds == inf else max(self.at, 0.0) + self.seconds

    def __str__(self):
        start = f"at {self.at:g} " if self.at > -inf else ""
        end = f" for {self.seconds:g}" if self.seconds < inf else ""
        return start + shlex.join((self.kind, *self.words)) + end


@dataclass(frozen=True)
class Story:
    setup: Setup
    steps: tuple[Step, ...]

    @property
    def settings(self):
        """The fields of the set-up that differ from `PLAIN`."""
        values = {each.name: getattr(self.setup, each.name) for each in fields(Setup)}
        del values["names"]
        return {name: value for name, value in values.items() if value != getattr(PLAIN, name)}

    def __str__(self):
        settings = (f"{name}={_text_of(value)}" for name, value in self.settings.items())
        return "; ".join((" ".join((*self.setup.names, *settings)), *map(str, self.steps)))


def _text_of(value):
    return value.name if isinstance(value, Network) else value


def _value_of(name, text):
    if name == "network":
        return Network[text]
    return text if name == "annotation" else literal_eval(text)


def parse_story(text):
    head, *steps = map(shlex.split, text.split(";"))
    pairs = (word.split("=", 1) for word in head if "=" in word)
    settings = {name: _value_of(name, text) for name, text in pairs}
    names = tuple(word for word in head if "=" not in word)
    return Story(Setup(names=names, addresses=0, **settings), tuple(map(_parse_step, steps)))


def _parse_step(words):
    at, seconds = -inf, inf
    if words[0] == "at":
        at, words = float(words[1]), words[2:]
    if words[-2:-1] == ["for"]:
        seconds, words = float(words[-1]), words[:-2]
    return Step(words[0], tuple(words[1:]), at, seconds)
