"""What was read of a cluster, and what could not be read."""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING

from ferrolb.diagnostics.snapshot.installation import Installation
from ferrolb.diagnostics.snapshot.writes import Writes
from ferrolb.model import AddressCondition, text_at

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import datetime

    from ferrolb.diagnostics.snapshot.backends import Backends
    from ferrolb.diagnostics.snapshot.marks import MarkedPod
    from ferrolb.model import (
        Endpoints,
        JsonObject,
        Namespace,
        Node,
        NodeName,
        RequestedAddress,
        Service,
        ServiceKey,
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class Webhook:
    """A Service that must answer before the API server admits a pool or an advertisement."""

    configuration: str
    service: ServiceKey
    has_service: bool
    has_endpoint: bool
    component: str = ""
    """The label `component` of the Pods that the Service selects."""


@dataclass(frozen=True, kw_only=True)
class Snapshot:
    """The state of a cluster as one command has read it; what it did not ask for is empty."""

    installation: Installation = field(default_factory=Installation)
    lacks_speaker_workload: bool = False
    """The controller has a Pod, and its namespace has neither Pod nor DaemonSet of speakers."""
    speaker_workloads: Sequence[JsonObject] = ()
    """The speakers' DaemonSets. They are read only if some node has no speaker's Pod."""
    services: Mapping[ServiceKey, Service] = field(default_factory=dict)
    has_all_services: bool = False
    service_objects: Mapping[ServiceKey, JsonObject] = field(default_factory=dict, compare=False)
    """The whole object of each Service. It is decoded on access, so ask only for a few."""
    refusals: Mapping[ServiceKey, AddressCondition] = field(default_factory=dict)
    """By Service, the status condition in which the controller says why it assigned no address."""
    events: Mapping[ServiceKey, Sequence[JsonObject]] = field(default_factory=dict)
    status_writers: Mapping[ServiceKey, str] = field(default_factory=dict)
    """By Service, the field manager that wrote its addresses, unless it is FerroLB or MetalLB."""
    logged: Mapping[str, str] = field(default_factory=dict)
    """By Pod name, the last error that a controller or speaker has logged.

    Logs are read only of Pods that crash, or that may explain a finding.
    """
    webhooks: tuple[Webhook, ...] = ()
    endpoints: Mapping[ServiceKey, Endpoints] = field(default_factory=dict)
    endpoint_samples: Mapping[ServiceKey, tuple[str, ...]] = field(default_factory=dict)
    """Addresses of each Service's usable endpoints, at least one on each of its nodes."""
    endpoint_versions: Mapping[ServiceKey, frozenset[int]] = field(default_factory=dict)
    """The IP versions of each Service's usable endpoints."""
    replicated: frozenset[ServiceKey] = frozenset()
    """The Services with several usable endpoints of one IP family."""
    backends: Mapping[ServiceKey, Backends] = field(default_factory=dict)
    """The Pods and NetworkPolicies of Services; in a large cluster, not of all."""
    marked: Mapping[ServiceKey, Sequence[MarkedPod]] = field(default_factory=dict)
    """The marked Pods of the Services that ask for `--drop-dead-endpoints`."""
    nodes: Mapping[NodeName, Node] = field(default_factory=dict)
    node_addresses: Mapping[NodeName, tuple[RequestedAddress, ...]] = field(default_factory=dict)
    has_only_tainted_nodes: bool = False
    """Whether there are nodes, and each has the control-plane taint."""
    namespaces: Mapping[Namespace, Mapping[str, str]] = field(default_factory=dict)
    """The labels of each Namespace."""
    layer2: Mapping[ServiceKey, Mapping[NodeName, tuple[str, ...]]] = field(default_factory=dict)
    """From ServiceL2Status: the announcing nodes with their interfaces; none means all."""
    layer2_addresses: Mapping[tuple[ServiceKey, NodeName], frozenset[RequestedAddress]] = field(
        default_factory=dict
    )
    """By Service and node, the addresses that the node's ServiceL2Status lists.

    Only Services whose addresses may be on different nodes have such lists.
    """
    election_keys: Mapping[ServiceKey, str] = field(default_factory=dict)
    """From ServiceL2Status: the address whose hash ranks the nodes, if it is not the first."""
    pinned: frozenset[ServiceKey] = frozenset()
    """From ServiceL2Status: the Services whose addresses have had siblings, and stay."""
    bgp: Mapping[ServiceKey, Mapping[NodeName, tuple[str, ...]]] = field(default_factory=dict)
    """From ServiceBGPStatus: the announcing nodes with the names of their BGPPeers."""
    objects: Mapping[str, Sequence[JsonObject]] = field(default_factory=dict)
    """By kind, the Kubernetes objects of any namespace that have no field of their own here."""
    unread: Mapping[str, str] = field(default_factory=dict)
    """By kind, why it could not be read: `you may not list nodes`."""
    undefined: frozenset[str] = frozenset()
    """Kinds that the API server does not have."""
    writes: Writes = field(default_factory=Writes, compare=False)
    api_server: str = ""
    """The URL of the API server that the snapshot was read from; empty for saved files."""
    now: datetime | None = None
    """The API server's time; None for saved files other than an archive of `gather`."""

    def own(self, kind: str) -> list[JsonObject]:
        """Return the objects of a kind in the installation's namespace."""
        namespace = self.installation.namespace
        found = self.objects.get(kind, ())
        return [obj for obj in found if text_at(obj, "metadata", "namespace") == namespace]

    def find(self, kind: str, name: str) -> JsonObject | None:
        """Return one object of the installation's namespace."""
        return self._objects_by_name.get((kind, name))

    def state(self, name: str) -> JsonObject | None:
        """Return the ConfigurationState `controller` or `speaker-NODE`."""
        return self.find("ConfigurationState", name)

    @cached_property
    def warnings(self) -> dict[str, list[JsonObject]]:
        """The Warning events in the installation's namespace, by the kind of their object."""
        found: dict[str, list[JsonObject]] = {}
        for event in self.own("Event"):
            if text_at(event, "type") != "Normal":
                found.setdefault(text_at(event, "involvedObject", "kind"), []).append(event)
        return found

    @cached_property
    def _objects_by_name(self) -> dict[tuple[str, str], JsonObject]:
        return {
            (kind, text_at(obj, "metadata", "name")): obj
            for kind in self.objects
            for obj in self.own(kind)
        }
