"""When the objects were last written whose changes move addresses between nodes."""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from functools import cached_property
from types import MappingProxyType
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.model import ServiceKey

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

MOVE_S: Final = 8.0
"""For how long after its cause a move counts as in progress. The API's times are whole seconds."""

NEW_S: Final = 30.0
"""The age up to which a Service that is not served counts as starting, and not as faulty."""

STATUS_KINDS: Final = ("ServiceL2Status", "ServiceBGPStatus")
MOVING_KINDS: Final = (
    "Node",
    "Pod",
    "L2Advertisement",
    "BGPAdvertisement",
    "Service",
    "EndpointSlice",
)

_EVERY_SERVICE: Final = ""


class _Write(msgspec.Struct, gc=False):
    time: str = ""
    subresource: str = ""


class _Meta(msgspec.Struct, rename="camel", gc=False):
    namespace: str = ""
    name: str = ""
    labels: dict[str, str] | None = None
    creation_timestamp: str | None = None
    managed_fields: tuple[_Write, ...] | None = None


class _Spec(msgspec.Struct, rename="camel", gc=False):
    node_name: str = ""


class _Head(msgspec.Struct, gc=False):
    metadata: _Meta
    spec: _Spec | None = None


_HEAD: Final = msgspec.json.Decoder(_Head)


class Writes:
    """Reads the times from the objects' JSON on first use, which few answers need."""

    def __init__(
        self,
        objects: Sequence[tuple[str, Sequence[msgspec.Raw]]] = (),
        withdrawals: Mapping[ServiceKey, str] = MappingProxyType({}),
    ) -> None:
        """`objects` are lists with their kind. `withdrawals` are when a watch saw a status go."""
        self._objects = objects
        self._withdrawals = withdrawals

    def times(self, key: ServiceKey, nodes: Iterable[str]) -> Iterator[str]:
        """Yield the times of the last writes that may move a Service from or to these nodes.

        A node's Pod is its speaker. Its statuses for other Services count too, as it takes over
        only some dozens in a second.
        """
        yield self._withdrawals.get(key, "")
        yield self._newest.get(key, "")
        yield from (self._newest.get(node, "") for node in (_EVERY_SERVICE, *nodes))

    def of_node(self, node: str) -> str:
        """Return when a Node was last changed, apart from its status; "" if unknown."""
        return self._newest.get(f"Node/{node}", "")

    def of_statuses(self, node: str) -> str:
        """Return when a node's speaker last wrote a Service's status object; "" if unknown."""
        return self._newest.get(f"status/{node}", "")

    @cached_property
    def _newest(self) -> dict[ServiceKey | str, str]:
        newest = defaultdict[ServiceKey | str, str](str)
        for kind, items in self._objects:
            for item in items:
                with suppress(msgspec.DecodeError, UnicodeDecodeError, RecursionError):
                    head = _HEAD.decode(item)
                    for subject in _subjects(kind, head):
                        newest[subject] = max(newest[subject], _last_write(kind, head.metadata))
        return newest


def _last_write(kind: str, meta: _Meta) -> str:
    """A kubelet's heartbeats move nothing."""
    writes = (
        each for each in meta.managed_fields or () if not (kind == "Node" and each.subresource)
    )
    return max((meta.creation_timestamp or "", *(each.time for each in writes)))


def _subjects(kind: str, head: _Head) -> tuple[ServiceKey | str, ...]:
    meta = head.metadata
    labels = meta.labels or {}
    if kind == "Pod":
        return (head.spec.node_name,) if head.spec and head.spec.node_name else ()
    if kind in STATUS_KINDS:
        node = labels.get("metallb.io/node", "?")
        return service_of_status(labels), node, f"status/{node}"
    if kind == "Node":
        return _EVERY_SERVICE, f"Node/{meta.name}"
    if kind == "EndpointSlice":
        return (ServiceKey(meta.namespace, labels.get("kubernetes.io/service-name", "")),)
    return (ServiceKey(meta.namespace, meta.name) if kind == "Service" else _EVERY_SERVICE,)


def service_of_status(labels: Mapping[str, object]) -> ServiceKey:
    """Return the Service that the labels of a ServiceL2Status or ServiceBGPStatus name."""
    return ServiceKey(
        str(labels.get("metallb.io/service-namespace")), str(labels.get("metallb.io/service-name"))
    )
