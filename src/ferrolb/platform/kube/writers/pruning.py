"""Finds the fields that the API server has pruned from a write, because the CRD lacks them."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.model import Json


def pruned_fields(written: Json, stored: Json) -> frozenset[str]:
    """Return the names of the written fields that the stored object lacks.

    A field that is false or empty does not count: it asks for nothing.
    """
    return frozenset(_missing(written, stored))


def _missing(written: Json, stored: Json) -> Iterator[str]:
    if isinstance(written, dict) and isinstance(stored, dict):
        for name, value in written.items():
            if name in stored:
                yield from _missing(value, stored[name])
            elif value:
                yield name
    elif isinstance(written, list) and isinstance(stored, list):
        for item, stored_item in zip(written, stored, strict=False):
            yield from _missing(item, stored_item)
