"""The types that describe a planned change, as a sequence of applied and deleted objects."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple, override

from ferrolb.model import text_at

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.diagnostics.report import Cause
    from ferrolb.model import Endpoints, Json, JsonObject, Node, NodeName, Service, ServiceKey


class Target(NamedTuple):
    """Kind, namespace and name of an object that a plan applies or deletes."""

    kind: str
    namespace: str
    name: str

    @classmethod
    def of(cls, kind: str, obj: Json) -> Target:
        """Return the target with this kind, and the object's namespace and name."""
        return cls(kind, text_at(obj, "metadata", "namespace"), text_at(obj, "metadata", "name"))

    @override
    def __str__(self) -> str:
        return "/".join(filter(None, self))


@dataclass(frozen=True, slots=True)
class Step:
    """One object that a plan applies, as the API server would store it; no `content` deletes it."""

    target: Target
    content: JsonObject | None = None
    service: Service | None = None
    node: Node | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Change:
    """The input of a plan: the objects to apply or delete, in order, and the nodes to drain."""

    steps: tuple[Step, ...]
    endpoints: Mapping[ServiceKey, Endpoints]
    """The endpoints of the Services after the change; empty if no EndpointSlice changes."""
    drained: frozenset[NodeName]
    problems: tuple[Cause, ...]
    """Messages about the planned objects that the cluster would refuse or ignore."""
    unknown: tuple[str, ...]
    """Notes for the user on effects of the planned change that cannot be predicted."""
    secrets: Mapping[Target, JsonObject] = field(default_factory=dict, repr=False)
    """The Secrets in the input, as they are written."""
