"""Chooses the Pods of a dead node to mark as not ready."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.model import array_at, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ferrolb.model import Json

DROP_LABEL: Final = "ferrolb.io/drop-dead-endpoints"
"""With the value "true", it allows marking the Pods of a Service of any type."""

MARK_REASON: Final = "NodeSilent"
"""The reason of a marked Pod's condition `Ready`, and of its event."""


class PodId(NamedTuple):
    """A Pod in a known namespace. The uid tells it from a successor with the same name."""

    name: str
    uid: str


class _Family(NamedTuple):
    """The endpoints of one Service in one IP family."""

    service: str
    address_type: str


def pods_to_mark(
    slices: Iterable[Json], *, node: str, services: Collection[str], silent: Collection[str]
) -> set[PodId]:
    """Return the ready Pods of `services` on `node`, given all EndpointSlices of their namespace.

    A Pod is spared if any Service, among `services` or not, would keep no ready endpoint on a
    node that is not `silent`.
    """
    on_node: defaultdict[_Family, set[PodId]] = defaultdict(set)
    served_elsewhere: set[_Family] = set()
    for each in slices:
        if not array_at(each, "ports"):
            continue  # service proxies skip its endpoints
        service = text_at(each, "metadata", "labels", "kubernetes.io/service-name")
        family = _Family(service, text_at(each, "addressType"))
        for endpoint in filter(_is_ready, array_at(each, "endpoints")):
            host = text_at(endpoint, "nodeName")
            target = object_at(endpoint, "targetRef")
            if host != node and host not in silent:
                served_elsewhere.add(family)
            elif host == node and text_at(target, "kind") == "Pod":
                on_node[family].add(PodId(text_at(target, "name"), text_at(target, "uid")))
    wanted = {pod for family in on_node if family.service in services for pod in on_node[family]}
    return wanted.difference(*(on_node[family] for family in on_node.keys() - served_elsewhere))


def _is_ready(endpoint: Json) -> bool:
    """With `publishNotReadyAddresses`, only `serving` follows the Pod. Both default to true."""
    conditions = object_at(endpoint, "conditions")
    return False not in (conditions.get("ready"), conditions.get("serving"))
