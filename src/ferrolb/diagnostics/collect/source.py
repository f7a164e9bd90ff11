"""The interface for reading objects, whether from an API server or from saved files."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Protocol

from ferrolb.model import object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    import msgspec

    from ferrolb.model import JsonObject
    from ferrolb.platform.kube import Resource


class CollectError(Exception):
    """A command cannot read what it needs: print the message and exit with status 2."""

    def __init__(self, code: str, sentence: str) -> None:
        super().__init__(sentence)
        self.code = code


@dataclass(frozen=True, slots=True, kw_only=True)
class Query:
    """Which objects of a kind are wanted; empty fields select all."""

    namespace: str = ""
    name: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)
    fields: Mapping[str, str] = field(default_factory=dict)
    """Required values by field path, such as `involvedObject.name`, as in a field selector."""

    def as_list(self) -> Query:
        """Return the query with its name as a field selector, as list and watch requests need."""
        named = {"metadata.name": self.name} if self.name else {}
        return replace(self, name="", fields={**self.fields, **named})

    def selects(self, obj: JsonObject) -> bool:
        """Return whether an object matches the query's namespace, name, labels and fields."""
        meta = object_at(obj, "metadata")
        return (
            self.namespace in {"", text_at(meta, "namespace")}
            and self.name in {"", text_at(meta, "name")}
            and all(text_at(meta, "labels", key) == value for key, value in self.labels.items())
            and all(text_at(obj, *key.split(".")) == value for key, value in self.fields.items())
        )


@dataclass(frozen=True, slots=True)
class Listing:
    """The result of listing one Kubernetes kind: the objects as JSON, or why that failed."""

    items: Sequence[msgspec.Raw] = ()
    failure: str = ""
    is_undefined: bool = False
    version: str = ""
    """The list's `resourceVersion`, from which a watch can start."""


class Source(Protocol):
    """A reader of Kubernetes objects: from an API server, saved files or an archive."""

    async def read(self, resource: Resource, query: Query) -> Listing:
        """Return the selected objects; raise `CollectError` if nothing at all can be read."""
