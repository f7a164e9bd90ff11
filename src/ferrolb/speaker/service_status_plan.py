"""Plans the writes that correct one Service's ServiceL2Status or ServiceBGPStatus objects.

If this node announces the Service, there must be exactly one object, this node's. If not, this node
must have none. A Service whose addresses are on several nodes has an object for each node, which
lists that node's addresses.

For BGP the caller passes only this node's objects, so those of other nodes are left alone. This
module does no I/O.
"""

from __future__ import annotations

import hashlib
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.model import InterfaceRule
from ferrolb.platform.kube import (
    BgpStatusContent,
    ServiceStatusContent,
    ServiceStatusLabels,
    ServiceStatusObject,
)

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.model import IPAddress, NodeName, ServiceKey

MAX_LABEL_VALUE: Final = 63
"""The most characters in a label's value; a node's name may have 253."""

_DIGEST_CHARS: Final = 8
"""The length of the hash that ends a truncated node name, to keep similar names apart."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Wanted:
    """The status object that the Service should have."""

    labels: ServiceStatusLabels
    status: ServiceStatusContent | BgpStatusContent
    owner_uid: str = ""
    """The uid of the Pod that should be the first owner; empty: owners are left as they are."""


class Share(NamedTuple):
    """One node's addresses and interfaces, of a Service that is spread over several nodes."""

    interfaces: InterfaceRule
    addresses: tuple[IPAddress, ...]


@dataclass(frozen=True, slots=True)
class Create:
    """Create a status object for the Service, because this node has none."""

    wanted: Wanted


@dataclass(frozen=True, slots=True)
class PatchMetadata:
    """Correct the object's labels or owner."""

    obj: ServiceStatusObject
    wanted: Wanted


@dataclass(frozen=True, slots=True)
class PatchStatus:
    """Write the status, because it is absent or names other interfaces."""

    obj: ServiceStatusObject
    wanted: Wanted


@dataclass(frozen=True, slots=True)
class Delete:
    """Delete a ServiceL2Status or ServiceBGPStatus that is wrong or superfluous."""

    obj: ServiceStatusObject
    is_foreign: bool = False
    """Whether the object is another node's, whose speaker gets time to delete it first."""


type Told = InterfaceRule | frozenset[str]
"""Through which interfaces a Service is announced, or to which BGPPeers."""

type Action = Create | PatchMetadata | PatchStatus | Delete


def node_label(node: NodeName) -> str:
    """Return a node's name as a label value; if too long, it is truncated and ends in a hash.

    The label cannot be omitted instead: other speakers ignore a status object without it, even an
    outdated one.
    """
    if len(node) <= MAX_LABEL_VALUE:
        return node
    digest = hashlib.sha256(node.encode()).hexdigest()[:_DIGEST_CHARS]
    return f"{node[: MAX_LABEL_VALUE - _DIGEST_CHARS - 1]}-{digest}"


def wanted_status(  # noqa: PLR0913 - four have a default
    key: ServiceKey,
    told: Told,
    *,
    node: NodeName,
    owner_uid: str = "",
    addresses: str = "",
    is_contested: bool = False,
    election_key: str = "",
    is_pinned: bool = False,
) -> Wanted:
    """Return the desired status object for a Service that `node` announces."""
    return Wanted(
        labels=ServiceStatusLabels(
            node=node_label(node),
            service=key.name,
            namespace=key.namespace,
            addresses=addresses,
            is_contested=is_contested,
            election_key=election_key,
            is_pinned=is_pinned,
        ),
        status=_content(key, told, node=node),
        owner_uid=owner_uid,
    )


def _content(
    key: ServiceKey, told: Told, *, node: NodeName
) -> ServiceStatusContent | BgpStatusContent:
    if isinstance(told, InterfaceRule):
        interfaces = tuple(sorted(told.names or ()))
        return ServiceStatusContent(node, key.name, key.namespace, interfaces)
    return BgpStatusContent(node, key.name, key.namespace, tuple(sorted(told)))


def service_of(obj: ServiceStatusObject, *, node: NodeName) -> ServiceKey | None:
    """Return the Service that a status object's labels name.

    If a label is missing, return None, unless the object's `status` names `node`. Then return the
    Service in that `status`, so that `node` repairs or deletes the object; no other node would.
    """
    if obj.labels is not None:
        return obj.labels.key
    return obj.status.key if obj.status.node == node else None


def is_own(obj: ServiceStatusObject, *, node: NodeName) -> bool:
    """Return whether a ServiceL2Status or ServiceBGPStatus is this node's.

    Either label or status may say so. When MetalLB 0.14 takes an address, it puts its label on the
    former node's object, cannot change that object's status, and waits for that node to delete it.
    """
    is_labelled = obj.labels is not None and obj.labels.node == node_label(node)
    return is_labelled or obj.status.node == node


def plan(
    objects: Sequence[ServiceStatusObject], wanted: Wanted | None, *, node: NodeName
) -> tuple[Action, ...]:
    """Return the ordered writes that correct one Service's status objects; empty if none.

    A `Create` does not write the object's `status`, so plan again once the object exists. `wanted`
    is None if this node does not announce the Service.
    """
    own = [obj for obj in objects if is_own(obj, node=node)]
    if wanted is None:
        return tuple(Delete(obj) for obj in own)
    kept = min(
        (obj for obj in own if _can_become(obj, wanted)),
        key=lambda obj: (obj.status != wanted.status, obj.metadata.name),
        default=None,
    )
    deletes = [
        Delete(obj, is_foreign=not is_own(obj, node=node)) for obj in objects if obj is not kept
    ]
    # own objects first: they are deleted without a wait
    deletes.sort(key=lambda delete: delete.is_foreign)
    return (*deletes, *_repairs(kept, wanted))


def plan_shares(
    key: ServiceKey,
    objects: Sequence[ServiceStatusObject],
    shares: Mapping[NodeName, Share],
    *,
    node: NodeName,
    owner_uid: str,
    is_contested: bool = False,
) -> tuple[Action, ...]:
    """Return the status writes for a Service whose addresses are on several nodes.

    `shares` has the addresses of this node, and of nodes on whose behalf it answers while their
    speakers are absent. Any other node's object is deleted only if it lists one of those addresses,
    or lists no address.
    """
    actions: list[Action] = []
    rest = list(objects)
    for name in dict.fromkeys((node, *shares)):
        own = [obj for obj in rest if is_own(obj, node=name)]
        wanted = None
        rest = [obj for obj in rest if obj not in own]
        if (share := shares.get(name)) is not None:
            text = ",".join(map(str, share.addresses))
            if name != node:  # several nodes may stand in for one, each for some addresses
                text = next(filter(None, map(_addresses, own)), text)
            uid = owner_uid if name == node else ""
            wanted = wanted_status(
                key,
                share.interfaces,
                node=name,
                owner_uid=uid,
                addresses=text,
                is_contested=is_contested and name == node,
            )
        actions += plan(own, wanted, node=name)
    here = {"", *(str(ip) for share in shares.values() for ip in share.addresses)}
    wrong = (obj for obj in rest if not here.isdisjoint(_addresses(obj).split(",")))
    return (*actions, *(Delete(obj, is_foreign=True) for obj in wrong))


def _addresses(obj: ServiceStatusObject) -> str:
    return "" if obj.labels is None else obj.labels.addresses


def _can_become(obj: ServiceStatusObject, wanted: Wanted) -> bool:
    """Return whether a status object's immutable node and Service fields are unset or right."""
    has, wants = obj.status, wanted.status
    return (
        has.node in ("", wants.node)
        and has.serviceName in ("", wants.serviceName)
        and has.serviceNamespace in ("", wants.serviceNamespace)
    )


def _repairs(kept: ServiceStatusObject | None, wanted: Wanted) -> list[Action]:
    if kept is None:
        return [Create(wanted)]
    actions: list[Action] = []
    is_owned = not wanted.owner_uid or kept.owners[:1] == (wanted.owner_uid,)
    if kept.labels != wanted.labels or not is_owned:
        actions.append(PatchMetadata(kept, wanted))
    if kept.status != wanted.status:
        actions.append(PatchStatus(kept, wanted))
    return actions
