"""Finds Services, addresses, nodes and pools."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.model import BadAddress, parse_address
from ferrolb.ui.messages import Entry

if TYPE_CHECKING:
    from collections.abc import Sequence

MAX_RESULTS: Final = 15
"""Rows that are shown; the browser's time for each key press grows with them."""


def search(entries: Sequence[Entry], text: str) -> list[Entry]:
    """Return the entries that contain all words; those with such a whole word come first."""
    text = text.strip().lower()
    first = []
    if not isinstance(ip := parse_address(text.strip("[]")), BadAddress):
        text = str(ip)
        first.append(Entry("address", text))
    for word in set(text.split()):
        entries = [one for one in entries if word in one.words]
    whole = f" {text} "
    return first + sorted(entries, key=lambda one: whole not in one.words)


def words_of(*texts: str) -> str:
    """Return `Entry.words`."""
    return f" {' '.join(texts).lower()} "
