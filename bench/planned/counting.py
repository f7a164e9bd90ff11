"""Counts the losses among the notes."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from datetime import timedelta
from typing import Final, NamedTuple

from msgspec.structs import replace

from bench.planned.notes import Kind, Note

_NOTICING: Final = timedelta(seconds=0.3)
"""The client may learn of a Pod's end this long after it has sent a request there."""


class Losses(NamedTuple):
    failed: int
    """Requests from a new port."""
    broken: int
    """Connections whose Pod still ran."""
    ended: int
    """Connections whose Pod had stopped."""


def judged(notes: Sequence[Note]) -> Iterator[Note]:
    """Yield the notes; a broken connection becomes `ENDED` if its Pod had stopped."""
    stops = {note.subject: note.at for note in notes if note.kind is Kind.STOP}
    for note in notes:
        stop = stops.get(note.pod)
        if stop is not None and stop <= note.at + _NOTICING:
            yield replace(note, kind=Kind.ENDED)
        else:
            yield note


def count(notes: Sequence[Note], names: Iterable[str]) -> dict[str, Losses]:
    """Return the losses of each of these addresses."""
    counts = Counter((note.subject, note.kind) for note in judged(notes))
    return {
        name: Losses(
            failed=counts[name, Kind.FAILED],
            broken=counts[name, Kind.BROKEN],
            ended=counts[name, Kind.ENDED],
        )
        for name in names
    }
