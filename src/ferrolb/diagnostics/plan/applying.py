"""What `kubectl apply` makes of a file and the live object.

A field that the file lacks is removed only if the previous `kubectl apply` had set it.
"""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Final

from ferrolb.model import array_at, object_at, quote_short, text_at

if TYPE_CHECKING:
    from ferrolb.model import Json, JsonObject

_LAST_APPLIED: Final = "kubectl.kubernetes.io/last-applied-configuration"

_NAME: Final = re.compile(r"[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?")

_NEWEST: Final = "9999-01-01T00:00:00Z"
"""The creationTimestamp of objects yet to be created, so that existing ones win every conflict."""


class RefusedError(Exception):
    """The API server would refuse the object; report the text and go on with the next one."""


def apply_object(live: JsonObject | None, written: JsonObject) -> JsonObject:
    """Return the object after the file was applied; raise `RefusedError` for bad metadata."""
    wanted = _writable_fields(written)
    if not _NAME.fullmatch(text_at(wanted, "metadata", "name")):
        raise RefusedError('a name consists of a-z, 0-9, and "-" or "." between them')
    for part in ("labels", "annotations"):
        for name, value in object_at(wanted, "metadata", part).items():
            if not isinstance(value, str | None):
                raise RefusedError(
                    f"metadata.{part}: put the value of {quote_short(name)} in quotes"
                )
    try:
        last = json.loads(text_at(live, "metadata", "annotations", _LAST_APPLIED))
    except ValueError, RecursionError:
        last = None
    merged = _merge(
        live or {"metadata": {"creationTimestamp": _NEWEST}}, _writable_fields(last), wanted
    )
    if written.get("kind") == "Service" and array_at(wanted, "spec", "ports"):
        ports = (array_at(obj, "spec", "ports") for obj in (live, last, wanted))
        object_at(merged, "spec")["ports"] = _merge_ports(*ports)
    object_at(merged, "metadata", "annotations")[_LAST_APPLIED] = json.dumps(wanted)
    return merged


def _writable_fields(obj: Json) -> JsonObject:
    """Return an object without its status and the metadata that the API server sets.

    The result always has `metadata.annotations`, as what `kubectl apply` sends does.
    """
    metadata = object_at(obj, "metadata")
    kept: JsonObject = {
        name: metadata[name] for name in ("name", "namespace", "labels") if name in metadata
    }
    kept["annotations"] = metadata.get("annotations") or {}
    return {k: v for k, v in object_at(obj).items() if k != "status"} | {"metadata": kept}


def _merge(live: JsonObject, last: JsonObject, wanted: JsonObject) -> JsonObject:
    merged = {name: value for name, value in live.items() if name not in last}
    for name, value in wanted.items():
        if value is None:
            merged.pop(name, None)
        elif isinstance(value, dict):
            merged[name] = _merge(object_at(live, name), object_at(last, name), value)
        else:
            merged[name] = value
    return merged


def _merge_ports(live: list[Json], last: list[Json], wanted: list[Json]) -> list[Json]:
    """Merge a Service's ports by number, keeping those that `kubectl apply` did not add."""
    applied = {str(object_at(port).get("port")) for port in (*last, *wanted)}
    return [*wanted, *(port for port in live if str(object_at(port).get("port")) not in applied)]
