"""The type of a decoded JSON document, and how to read one of unknown shape."""

from __future__ import annotations

type Json = JsonObject | JsonArray | str | int | float | bool | None
type JsonObject = dict[str, Json]
type JsonArray = list[Json]


def object_at(value: Json, *path: str) -> JsonObject:
    """Return the object at `path`, not a copy; a new empty one if there is no object."""
    for name in path:
        value = value.get(name) if isinstance(value, dict) else None
    return value if isinstance(value, dict) else {}


def array_at(value: Json, *path: str) -> JsonArray:
    """Return the array at `path`, not a copy; a new empty one if there is no array."""
    for name in path:
        value = value.get(name) if isinstance(value, dict) else None
    return value if isinstance(value, list) else []


def text_at(value: Json, *path: str) -> str:
    """Return the string at `path`; an empty one if there is no string."""
    for name in path:
        value = value.get(name) if isinstance(value, dict) else None
    return value if isinstance(value, str) else ""
