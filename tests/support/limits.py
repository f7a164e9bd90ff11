"""The limits that the manual or a module's docstring states. A judge excuses nothing else."""

import ast
from collections.abc import Callable
from typing import NamedTuple

from tests.support.examples import section
from tests.support.installers import ROOT


class Limit(NamedTuple):
    name: str
    file: str
    """A page below `docs/`, or a module below `src/ferrolb/`."""
    heading: str
    """The page's heading, or the words before the colon that begin a paragraph of the docstring."""
    applies: Callable[..., bool]

    @property
    def is_stated(self):
        if self.file.endswith(".md"):
            return bool(section(f"docs/{self.file}", self.heading).strip())
        module = ast.parse((ROOT / "src/ferrolb" / self.file).read_text())
        return f"\n\n{self.heading}:" in ast.get_docstring(module)


class Limits(list):
    """The limits that one judge knows."""

    def stated(self, file, heading):
        """Return a decorator for the rule that recognizes a limit below this heading."""

        def add(rule):
            self.append(Limit(rule.__name__.replace("_", " "), file, heading, rule))
            return rule

        return add

    def excuse(self, *evidence):
        """Return the name of the first limit that applies, or None."""
        return next((limit.name for limit in self if limit.applies(*evidence)), None)
