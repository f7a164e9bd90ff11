"""Asks about saved objects, and checks that `ferrolb gather` keeps what the answer needs."""

import json
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from ferrolb.diagnostics.collect.redaction import Redactor


def gathered(objects: Iterable[Any]) -> list[Any]:
    """Return the objects as an archive has them."""
    plain = json.loads(json.dumps([*objects]))
    ordered = sorted(plain, key=lambda obj: (obj["kind"] == "Event", obj["kind"] == "Pod"))
    return [*map(Redactor().redact, ordered)]


def ask_saved[T](path: Path, objects: list[Any], ask: Callable[[], T]) -> T:
    """Write the objects to `path` and return the answer, which an archive must give too."""
    answers = []
    for items in (gathered(objects), objects):
        path.write_text(json.dumps({"kind": "List", "items": items}))
        answers.append(ask())
    reduced, whole = answers
    assert reduced == whole, f"kept_fields.py lacks a field:\n{reduced}\n{whole}"
    return whole
