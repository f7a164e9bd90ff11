"""Searches an interface name for a regular expression, without exponential backtracking.

Python's engine tries one alternative after the other: `(a|a|a|a)*b` takes a billion steps on a name
of 15 characters. Here all alternatives advance together, as a set of positions: bit n of an integer
is the position before character n. Only whether it matches is computed, not where.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, override

if TYPE_CHECKING:
    from collections.abc import Callable


class Search:
    """One search for a regular expression in an interface name.

    It caches the positions in the name at which repeated subexpressions, such as `a*`, can end.
    """

    def __init__(self, text: str) -> None:
        self.text = text
        self.known: dict[tuple[Part, int], int] = {}

    def finds(self, part: Part) -> bool:
        """Return whether a parsed regular expression matches anywhere in the interface name."""
        return part.ends(self, (1 << len(self.text) + 1) - 1) != 0


class Part(ABC):
    """A node in the syntax tree of a regular expression."""

    is_repeating = False
    """Whether this subexpression contains a repetition such as `*` or `{n,m}`."""

    @abstractmethod
    def ends(self, search: Search, begins: int) -> int:
        """Return the positions (a bit set) where this subexpression can end, given its starts."""


class Character(Part):
    """Matches one character of a class."""

    def __init__(self, is_one: Callable[[str], bool]) -> None:
        self._is_one = is_one

    @override
    def ends(self, search: Search, begins: int) -> int:
        ends = 0
        for at, character in enumerate(search.text):
            if begins >> at & 1 and self._is_one(character):
                ends |= 1 << at + 1
        return ends


class Place(Part):
    """An anchor such as `^`: matches at certain positions, and consumes nothing."""

    def __init__(self, is_there: Callable[[str, int], bool]) -> None:
        self._is_there = is_there

    @override
    def ends(self, search: Search, begins: int) -> int:
        ends = 0
        for at in range(len(search.text) + 1):
            if begins >> at & 1 and self._is_there(search.text, at):
                ends |= 1 << at
        return ends


class Sequence(Part):
    """Matches its parts in order; an empty sequence matches everywhere."""

    def __init__(self, *parts: Part) -> None:
        self._parts = parts
        self.is_repeating = any(part.is_repeating for part in parts)

    @override
    def ends(self, search: Search, begins: int) -> int:
        for part in self._parts:
            if not begins:
                break
            begins = part.ends(search, begins)
        return begins


class Choice(Part):
    """A regular expression's alternation, `a|b`: matches if any alternative does."""

    def __init__(self, *parts: Part) -> None:
        self._parts = parts
        self.is_repeating = any(part.is_repeating for part in parts)

    @override
    def ends(self, search: Search, begins: int) -> int:
        ends = 0
        for part in self._parts:
            ends |= part.ends(search, begins)
        return ends


class Repetition(Part):
    """Matches a subexpression from `least` to `most` times; `most` None is unlimited."""

    is_repeating = True

    def __init__(self, part: Part, least: int, most: int | None) -> None:
        self._part = part
        self._least = least
        self._most = most

    @override
    def ends(self, search: Search, begins: int) -> int:
        if not self._part.is_repeating:
            return self._rounds(search, begins)
        # One within another is asked once for each position, lest depth multiplies the rounds.
        ends = 0
        for at in range(len(search.text) + 1):
            if begins >> at & 1:
                if (self, at) not in search.known:
                    search.known[self, at] = self._rounds(search, 1 << at)
                ends |= search.known[self, at]
        return ends

    def _rounds(self, search: Search, begins: int) -> int:
        # More rounds than there are characters contain a round that consumes none, and so
        # change nothing.
        enough = len(search.text) + 1
        least = min(self._least, enough)
        most = enough if self._most is None else min(self._most, enough)
        ends = begins if least == 0 else 0
        for count in range(1, most + 1):
            begins = self._part.ends(search, begins)
            if count >= least:
                if not begins & ~ends:
                    break
                ends |= begins
        return ends
