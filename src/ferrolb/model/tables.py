"""Lays out text for a terminal of a given width. Words, and so addresses, are never broken."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Sequence

_MIN_WRAPPED: Final = 20
"""Columns that wrapped text needs to stay readable."""


def table_lines(
    rows: Sequence[Sequence[str]], *, width: int | None = None, indent: str = "", gap: str = "  "
) -> list[str]:
    """Return a heading and its rows as aligned lines.

    If they exceed `width`, the last column wraps. If that is not enough, each row becomes a block
    with one line for each column.
    """
    if not rows:
        return []
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    starts = [indent + gap.join([*map(str.ljust, row[:-1], widths), ""]) for row in rows]
    lines = [
        line
        for start, row in zip(starts, rows, strict=True)
        for line in hanging_lines(start, row[-1], width=width)
    ]
    if width is None or len(rows) == 1 or max(map(len, lines)) <= width:
        return lines
    labels = [f"{indent}{heading:{max(map(len, rows[0]))}}{gap}" for heading in rows[0]]
    lines = []
    for row in rows[1:]:
        for label, cell in zip(labels, row, strict=True):
            lines += hanging_lines(label, cell, width=width)
        lines.append("")
    return lines[:-1]


def hanging_lines(start: str, text: str, *, width: int | None) -> list[str]:
    """Return `start` and `text`, with further lines of `text` aligned below its first.

    Lines break after a space or comma; not at all if `start` leaves too little room.
    """
    if width is None or len(start + text) <= width or width - len(start) < _MIN_WRAPPED:
        return [(start + text).rstrip()]
    lines = [start]
    for word in re.split("(?<=[ ,])(?! )", text):
        if len(lines[-1]) > len(start) and len(lines[-1] + word.rstrip()) > width:
            lines.append(" " * len(start))
        lines[-1] += word
    return [line.rstrip() for line in lines]
