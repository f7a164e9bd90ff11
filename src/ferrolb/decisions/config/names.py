"""Explains references to objects that do not exist, and suggests the name that was meant."""

from __future__ import annotations

import re
from difflib import SequenceMatcher, get_close_matches
from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.diagnosis import explain_placeholder
from ferrolb.decisions.config.typos import plain
from ferrolb.model import quote, quote_some

if TYPE_CHECKING:
    from collections.abc import Collection

_MAX_NAME_CHARS: Final = 256
"""Characters of a name that are compared; no object has a longer name."""

_MAX_COMPARED: Final = 200
"""Names among which a similar one is searched. Each comparison takes about 50 microseconds."""

_TYPO_RATIO: Final = 0.75
"""The similarity of two names of four letters that differ in one."""

_MIN_SHORT_FORM: Final = 3


def explain_name(written: str, existing: Collection[str]) -> str:
    """Return a remedy for a name that is not among `existing`; "" if there is none to suggest."""
    text = plain(written[:_MAX_NAME_CHARS])
    if placeholder := explain_placeholder(text):
        return f"{placeholder}; write the name"
    words = _words(written)
    if len(words) > 1 and any(word in existing for word in words):
        return "it is read as one name, not as a list; write only one"
    if similar := nearest_name(written, existing):
        return f"did you mean {quote(similar)}?"
    return f"create it, or use one of {quote_some(sorted(existing))}" if existing else ""


def nearest_name(written: str, existing: Collection[str]) -> str | None:
    """Return the name that was probably meant; None if no name is similar."""
    name = "-".join(_words(written)).rpartition("/")[2]
    return most_similar(name, [name] if name in existing else [*islice(existing, _MAX_COMPARED)])


def most_similar(name: str, existing: Collection[str]) -> str | None:
    """Return a name that differs by a typo, else a short or long form, else one that is alike."""
    alike = next(iter(get_close_matches(name, existing, n=1)), None)
    if alike and SequenceMatcher(a=alike, b=name).ratio() >= _TYPO_RATIO:
        return alike
    forms = (
        other
        for other in existing
        if min(len(name), len(other)) >= _MIN_SHORT_FORM
        and (name.startswith(other) or other.startswith(name))
    )
    return min(forms, key=lambda other: (abs(len(other) - len(name)), other), default=alike)


def _words(written: str) -> list[str]:
    return re.findall(r"[^\s,;\"'`\[\]]+", plain(written[:_MAX_NAME_CHARS]).lower())
