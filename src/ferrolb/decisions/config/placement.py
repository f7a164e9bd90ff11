"""Parses the L2Advertisement annotations that spread addresses or keep them in their subnet.

These are `ferrolb.io/placement` and `ferrolb.io/nodes`.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.errors import Issue
from ferrolb.decisions.config.path_annotations import own_annotations
from ferrolb.decisions.config.typos import plain
from ferrolb.model import quote_short

if TYPE_CHECKING:
    from ferrolb.model import Json

PLACEMENT: Final = "ferrolb.io/placement"
NODES: Final = "ferrolb.io/nodes"

_WORDS: Final = {PLACEMENT: ("hash", "spread"), NODES: ("all", "in-subnet")}
"""The default and the one other value of `ferrolb.io/placement` and of `ferrolb.io/nodes`."""


def read_placement(raw: Json) -> tuple[bool | None, bool | None, list[Issue]]:
    """Return whether an L2Advertisement is annotated `spread` and `in-subnet`, and the issues.

    Each of the two is None if its annotation is unreadable.
    """
    annotations = own_annotations(raw)
    remarks = []
    values: dict[str, bool] = {}
    for key, (default, other) in _WORDS.items():
        value = str(annotations.get(key, default))
        if _letters(value) in (default, _letters(other)):
            values[key] = _letters(value) != default
        else:
            cause = f"{key} has no effect: {quote_short(value)} is unknown"
            remarks.append(_issue(key, f"{cause}; write {other}, or {default} for the default"))
    return values.get(PLACEMENT), values.get(NODES), remarks


def _letters(text: str) -> str:
    return re.sub(r"[\s_-]", "", plain(text).lower())


def _issue(key: str, message: str) -> Issue:
    return Issue(f"metadata.annotations[{key}]", f"annotation {message}")
