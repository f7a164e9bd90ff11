"""MED and AS-path prepending by the annotations of a BGPAdvertisement."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.errors import Issue
from ferrolb.decisions.config.typos import plain
from ferrolb.model import object_at, quote_short

if TYPE_CHECKING:
    from ferrolb.model import Json, JsonObject

MED: Final = "ferrolb.io/med"
PREPEND: Final = "ferrolb.io/as-path-prepend"

_LIMITS: Final = {MED: 2**32 - 1, PREPEND: 10}
"""The largest MED and AS-path prepend count that annotations may set.

Ten repetitions are FRR's limit for `last-as`; many networks filter much longer paths.
"""

_MEANINGS: Final = {MED: "the metric", PREPEND: "how often to repeat the own AS number"}
_PREFIXES: Final = ("ferrolb.", "metallb.")


@dataclass(frozen=True, slots=True, kw_only=True)
class PathAnnotations:
    """A BGPAdvertisement's MED and prepend count; an invalid annotation counts as missing."""

    med: int | None
    prepend: int
    invalid: tuple[Issue, ...]


def read_path_annotations(raw: Json) -> PathAnnotations:
    """Parse the MED and AS-path prepending annotations of one BGPAdvertisement."""
    values: dict[str, int] = {}
    invalid = []
    for key, value in own_annotations(raw).items():
        path = f"metadata.annotations[{key}]"
        if key not in _LIMITS:
            continue
        text = plain(str(value)).strip()
        if re.fullmatch(r"[0-9]{1,20}", text) and int(text) <= _LIMITS[key]:
            values[key] = int(text)
        else:
            message = (
                f"annotation {key} has no effect: {quote_short(str(value))} is not a whole number "
                f"from 0 to {_LIMITS[key]} ({_MEANINGS[key]})"
            )
            invalid.append(Issue(path, message))
    return PathAnnotations(
        med=values.get(MED),
        prepend=values.get(PREPEND, 0),
        invalid=tuple(invalid),
    )


def own_annotations(raw: Json) -> JsonObject:
    """Return an object's annotations whose keys start with `ferrolb.` or `metallb.`."""
    annotations = object_at(raw, "metadata", "annotations")
    return {key: value for key, value in annotations.items() if key.lower().startswith(_PREFIXES)}
