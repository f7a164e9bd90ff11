"""The limits that the manual states. A judge excuses nothing else."""

from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

MANUAL = Path(__file__).parents[2] / "docs"


class Limit(NamedTuple):
    name: str
    page: str
    sentence: str
    """The words of that page which state it."""
    applies: Callable[..., bool]

    @property
    def is_stated(self):
        return self.sentence in " ".join((MANUAL / self.page).read_text().split())


class Limits(list):
    """The limits that one judge knows."""

    def stated(self, page, sentence):
        """Return a decorator for the rule that recognizes what a sentence states."""

        def add(rule):
            self.append(Limit(rule.__name__.replace("_", " "), page, sentence, rule))
            return rule

        return add

    def excuse(self, *evidence):
        """Return the name of the first limit that applies, or None."""
        return next((limit.name for limit in self if limit.applies(*evidence)), None)
