"""Reads typed fields from JSON of any shape, and records an issue for each wrong type."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, assert_never

from ferrolb.decisions.config.errors import Issue
from ferrolb.model import object_at

if TYPE_CHECKING:
    from ferrolb.model import Json, JsonArray, JsonObject

_INT_LIMIT: Final = 2**63
"""Integers of the API are signed 64-bit numbers."""


class Reader:
    """Reads the fields of one object; null and absent are the same, as in the Kubernetes API."""

    def __init__(self) -> None:
        self.issues: list[Issue] = []

    def report(self, path: str, message: str, *, transient: bool = False, cause: str = "") -> None:
        """Record a validation issue for the field at `path`."""
        self.issues.append(Issue(path, message, transient, cause))

    def mapping(self, value: Json, path: str) -> JsonObject:
        """Return the value if it is an object, else `{}`; a wrong type records an issue."""
        if isinstance(value, dict):
            return value
        if value is not None:
            self.mismatch(path, "an object", value)
        return {}

    def items(self, value: Json, path: str) -> JsonArray:
        """Return the value if it is a list, else `[]`; a wrong type records an issue."""
        if isinstance(value, list):
            return value
        if value is not None:
            self.mismatch(path, "a list", value)
        return []

    def text(self, value: Json, path: str) -> str:
        """Return the value if it is a string, else ""; a wrong type records an issue."""
        if isinstance(value, str):
            return value
        if value is not None:
            self.mismatch(path, "a string", value)
        return ""

    def boolean(self, value: Json, path: str, *, default: bool) -> bool:
        """Return the value if it is a boolean, else `default`; a wrong type records an issue."""
        if isinstance(value, bool):
            return value
        if value is not None:
            self.mismatch(path, "a boolean", value)
        return default

    def integer(self, value: Json, path: str, *, default: int) -> int:
        """Return the value if it is an int64, else `default`; a wrong type records an issue."""
        if value is None:
            return default
        if isinstance(value, bool) or not isinstance(value, int):
            self.mismatch(path, "a 64-bit integer", value)
            return default
        if not -_INT_LIMIT <= value < _INT_LIMIT:
            self.mismatch(path, "a 64-bit integer", value)
            return default
        return value

    def number(self, spec: JsonObject, key: str, bounds: tuple[int, int]) -> int | None:
        """Return an integer of `spec`; None if absent, or out of bounds, which records an issue.

        Both bounds are allowed.
        """
        path = f"spec.{key}"
        low, high = bounds
        if spec.get(key) is None:
            return None
        found = self.integer(spec[key], path, default=low)
        if low <= found <= high:
            return found
        self.report(path, f"{path}: must be from {low} to {high}, is {found}")
        return None

    def switch(self, spec: JsonObject, key: str) -> bool:
        """Return a boolean of `spec`; absent, it is false."""
        return self.boolean(spec.get(key), f"spec.{key}", default=False)

    def texts(self, value: Json, path: str) -> list[tuple[str, str]]:
        """Return (path, text) of every string of a list; of other items note an issue."""
        found: list[tuple[str, str]] = []
        for index, item in enumerate(self.items(value, path)):
            where = f"{path}[{index}]"
            if isinstance(item, str):
                found.append((where, item))
            else:
                self.mismatch(where, "a string", item)
        return found

    def mismatch(self, path: str, wanted: str, value: Json) -> None:
        """Note that `value`, at `path`, is not what is `wanted` there ("a list", ...)."""
        self.report(path, f"{path or 'object'}: must be {wanted}, is {_shape(value)}")


def object_name(raw: Json) -> tuple[str, str]:
    """Return namespace and name of an API object, "" for what is not a string."""
    metadata = object_at(raw).get("metadata")
    if not isinstance(metadata, dict):
        return "", ""
    namespace, name = metadata.get("namespace"), metadata.get("name")
    return (
        namespace if isinstance(namespace, str) else "",
        name if isinstance(name, str) else "",
    )


def label_map(raw: Json) -> dict[str, str]:
    """Return `metadata.labels` of an API object, without what is not a string."""
    labels = object_at(raw, "metadata").get("labels")
    if not isinstance(labels, dict):
        return {}
    return {key: value for key, value in labels.items() if isinstance(value, str)}


def unreadable_object(namespace: str, name: str) -> JsonObject:
    """Return an invalid placeholder for an API object that exists but cannot be decoded.

    Its `spec` is a string, so that parsing fails. Omitting `spec` would not do: an L2Advertisement
    without one is valid, and announces every pool from every node.
    """
    return {"metadata": {"namespace": namespace, "name": name}, "spec": "unreadable"}


def creation_time(raw: Json) -> str:
    """Return `metadata.creationTimestamp` as written, "" where there is none."""
    created = object_at(raw, "metadata").get("creationTimestamp")
    return created if isinstance(created, str) else ""


def _shape(value: Json) -> str:
    match value:
        case None:
            return "null"
        case bool():
            return "a boolean"
        case int() | float():
            return "a number"
        case str():
            return "a string"
        case list():
            return "a list"
        case dict():
            return "an object"
        case _:
            assert_never(value)
