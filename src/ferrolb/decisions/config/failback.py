"""Parses an L2Advertisement's `ferrolb.io/failback`: when addresses return to a recovered node."""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.durations import read_seconds
from ferrolb.decisions.config.errors import Issue
from ferrolb.decisions.config.path_annotations import own_annotations
from ferrolb.decisions.config.typos import plain
from ferrolb.model import quote_short, read_boolean

if TYPE_CHECKING:
    from ferrolb.model import Json

FAILBACK: Final = "ferrolb.io/failback"

_WORDS: Final = {"immediate": 0.0, "never": inf}


def read_failback(raw: Json) -> tuple[float | None, list[Issue]]:
    """Return the seconds until an address returns to a recovered node, and any warnings.

    They come from `ferrolb.io/failback`, and are None if that is unreadable.
    """
    value = str(own_annotations(raw).get(FAILBACK, "immediate"))
    text = "".join(plain(value).lower().split())
    if (seconds := _WORDS.get(text, read_seconds(text))) is not None:
        return seconds, []
    if not text.isdigit() and (returns := read_boolean(text)) is not None:
        return 0.0 if returns else inf, []
    message = (
        f"annotation {FAILBACK} has no effect: {quote_short(value)} is not immediate, never, "
        "or a time such as 90s, 10m or 24h"
    )
    return None, [Issue(f"metadata.annotations[{FAILBACK}]", message)]


def asks_for_failback(raw: Json) -> bool:
    """Return whether `ferrolb.io/failback` is set to a valid value other than `never`."""
    return FAILBACK in own_annotations(raw) and read_failback(raw)[0] not in (None, inf)
