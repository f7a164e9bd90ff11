"""Decodes ServiceL2Status and ServiceBGPStatus, which say which node announces which Service.

The first also names the interfaces, the second the peers. As in `speaker_objects`, only the fields
in use are kept, because each speaker holds these objects for the whole cluster.
"""

from __future__ import annotations

import sys
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, override

import msgspec

from ferrolb.model import ADDRESSES_ANNOTATION, ServiceKey
from ferrolb.platform.kube.decoding.objects import Identity

if TYPE_CHECKING:
    from ferrolb.model import Json, JsonObject

NODE_LABEL: Final = "metallb.io/node"
SERVICE_LABEL: Final = "metallb.io/service-name"
NAMESPACE_LABEL: Final = "metallb.io/service-namespace"
CONTESTED_ANNOTATION: Final = "ferrolb.io/contested"
ELECTION_KEY_ANNOTATION: Final = "ferrolb.io/election-key"
PINNED_ANNOTATION: Final = "ferrolb.io/pinned"


@dataclass(frozen=True, slots=True)
class PodOwner:
    """A Pod that owns objects: they are collected as garbage once it is gone."""

    name: str
    uid: str

    def to_json(self) -> JsonObject:
        """Return the Pod as an item of `ownerReferences`, without the `controller` flag."""
        return {"apiVersion": "v1", "kind": "Pod", "name": self.name, "uid": self.uid}


@dataclass(frozen=True, slots=True)
class NodeOwner:
    """A Node that owns objects together with a Pod, so that they outlast the Pod."""

    name: str
    uid: str

    def to_json(self) -> JsonObject:
        """Return the Node as an item of `ownerReferences`."""
        return {"apiVersion": "v1", "kind": "Node", "name": self.name, "uid": self.uid}


class ServiceStatusMeta(Identity, frozen=True, gc=False):
    """Metadata of a ServiceL2Status or ServiceBGPStatus."""

    uid: str = ""


class ServiceStatusLabels(msgspec.Struct, frozen=True, gc=False):
    """The labels and FerroLB annotations of a ServiceL2Status or ServiceBGPStatus.

    It is built only if the object has all three labels: node, Service name and Service namespace.
    """

    node: str
    service: str
    namespace: str
    addresses: str = ""
    """The comma-separated addresses that the node announces for the Service.

    It is set only if the Service's addresses may be on different nodes.
    """
    is_contested: bool = False
    """Whether another node seems to announce the Service too.

    A speaker sets this when it has deleted another node's status object, and that was re-created.
    """
    election_key: str = ""
    """The address whose hash ranks the nodes, if that is not the first of the Service."""
    is_pinned: bool = False
    """Whether the addresses do not fail back, because they have or have had siblings."""

    @property
    def key(self) -> ServiceKey:
        """The namespace and name of the Service that the labels name."""
        return ServiceKey(self.namespace, self.service)


class _StatusContent(msgspec.Struct, frozen=True, gc=False):
    """The immutable `status` fields that ServiceL2Status and ServiceBGPStatus share."""

    node: str = ""
    serviceName: str = ""
    serviceNamespace: str = ""

    @property
    def key(self) -> ServiceKey:
        """The namespace and name of the Service that the status names."""
        return ServiceKey(self.serviceNamespace, self.serviceName)

    def to_json(self) -> JsonObject:
        """Return the status as a merge patch that overwrites every field."""
        return {
            "node": self.node,
            "serviceName": self.serviceName,
            "serviceNamespace": self.serviceNamespace,
        }


class ServiceStatusContent(_StatusContent, frozen=True, gc=False):
    """`status` of a ServiceL2Status."""

    interfaces: tuple[str, ...] = ()
    """The interfaces that announce the Service; empty: all."""

    @override
    def to_json(self) -> JsonObject:
        entries: list[Json] = [{"name": name} for name in self.interfaces]
        return {**_StatusContent.to_json(self), "interfaces": entries or None}


class BgpStatusContent(_StatusContent, frozen=True, gc=False):
    """`status` of a ServiceBGPStatus."""

    peers: tuple[str, ...] = ()
    """The names of the BGPPeers to which the node advertises the Service, sorted."""

    @override
    def to_json(self) -> JsonObject:
        return {**_StatusContent.to_json(self), "peers": list(self.peers)}


class ServiceStatusObject(msgspec.Struct, frozen=True, gc=False):
    """One ServiceL2Status or ServiceBGPStatus."""

    metadata: ServiceStatusMeta
    labels: ServiceStatusLabels | None = None
    owners: tuple[str, ...] = ()
    """The uids of the owner references."""
    status: ServiceStatusContent | BgpStatusContent = ServiceStatusContent()

    @property
    def key(self) -> ServiceKey | None:
        """The namespace and name of the Service that the labels name; None if one is missing."""
        return self.labels.key if self.labels is not None else None


class _WireLabels(msgspec.Struct, frozen=True, gc=False):
    node: str | None = msgspec.field(default=None, name=NODE_LABEL)
    service: str | None = msgspec.field(default=None, name=SERVICE_LABEL)
    namespace: str | None = msgspec.field(default=None, name=NAMESPACE_LABEL)


class _WireAnnotations(msgspec.Struct, frozen=True, gc=False):
    addresses: str = msgspec.field(default="", name=ADDRESSES_ANNOTATION)
    contested: str = msgspec.field(default="", name=CONTESTED_ANNOTATION)
    election_key: str = msgspec.field(default="", name=ELECTION_KEY_ANNOTATION)
    pinned: str = msgspec.field(default="", name=PINNED_ANNOTATION)


class _WireOwner(msgspec.Struct, frozen=True, gc=False):
    uid: str = ""


class _WireMeta(ServiceStatusMeta, frozen=True, gc=False):
    labels: _WireLabels | None = None
    annotations: _WireAnnotations | None = None
    ownerReferences: tuple[_WireOwner, ...] | None = None


class _WireInterface(msgspec.Struct, frozen=True, gc=False):
    name: str = ""


class _WireStatus(msgspec.Struct, frozen=True, gc=False):
    node: str = ""
    serviceName: str = ""
    serviceNamespace: str = ""
    interfaces: tuple[_WireInterface, ...] | None = None
    peers: tuple[str, ...] | None = None


class _Wire(msgspec.Struct, frozen=True, gc=False):
    metadata: _WireMeta = _WireMeta()
    status: _WireStatus | None = None


_decoder: Final = msgspec.json.Decoder(_Wire)


def decode_l2_status(data: bytes | msgspec.Raw) -> ServiceStatusObject:
    """Decode one ServiceL2Status.

    Raises:
        msgspec.DecodeError: not JSON, or a field has a type that the schema does not allow.
    """
    wire = _decoder.decode(data)
    labels = _labels(wire.metadata)
    status = wire.status or _WireStatus()
    content = ServiceStatusContent(
        node=sys.intern(status.node),
        serviceName=_service(status, labels),
        serviceNamespace=sys.intern(status.serviceNamespace),
        interfaces=tuple(sys.intern(interface.name) for interface in status.interfaces or ()),
    )
    return _object(wire.metadata, labels, content)


def decode_bgp_status(data: bytes | msgspec.Raw) -> ServiceStatusObject:
    """Decode one ServiceBGPStatus.

    Raises:
        msgspec.DecodeError: not JSON, or a field has a type that the schema does not allow.
    """
    wire = _decoder.decode(data)
    labels = _labels(wire.metadata)
    status = wire.status or _WireStatus()
    content = BgpStatusContent(
        node=sys.intern(status.node),
        serviceName=_service(status, labels),
        serviceNamespace=sys.intern(status.serviceNamespace),
        peers=tuple(sys.intern(peer) for peer in status.peers or ()),
    )
    return _object(wire.metadata, labels, content)


def _object(
    meta: _WireMeta,
    labels: ServiceStatusLabels | None,
    content: ServiceStatusContent | BgpStatusContent,
) -> ServiceStatusObject:
    return ServiceStatusObject(
        metadata=ServiceStatusMeta(
            meta.name, sys.intern(meta.namespace), meta.resourceVersion, uid=meta.uid
        ),
        labels=labels,
        owners=tuple(sys.intern(owner.uid) for owner in meta.ownerReferences or ()),
        status=content,
    )


def _service(status: _WireStatus, labels: ServiceStatusLabels | None) -> str:
    """Return the Service's name, reusing the label's string if equal, to save memory."""
    name = status.serviceName
    return labels.service if labels is not None and labels.service == name else name


def _labels(meta: _WireMeta) -> ServiceStatusLabels | None:
    wire = meta.labels
    annotations = meta.annotations or _WireAnnotations()
    if wire is None or wire.node is None or wire.service is None or wire.namespace is None:
        return None
    return ServiceStatusLabels(
        sys.intern(wire.node),
        wire.service,
        sys.intern(wire.namespace),
        annotations.addresses,
        is_contested=annotations.contested == "true",
        election_key=annotations.election_key,
        is_pinned=annotations.pinned == "true",
    )
