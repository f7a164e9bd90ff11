"""Builds a snapshot step by step, so that a command reads only what its answer needs."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final, override

import msgspec

from ferrolb.decisions.dead_nodes import DROP_LABEL
from ferrolb.diagnostics.collect import resources
from ferrolb.diagnostics.collect.api import ApiSource
from ferrolb.diagnostics.collect.archived import ArchiveSource
from ferrolb.diagnostics.collect.backends import read_namespace_backends
from ferrolb.diagnostics.collect.files import FileSource
from ferrolb.diagnostics.collect.live import LiveSource
from ferrolb.diagnostics.collect.source import CollectError, Query
from ferrolb.diagnostics.collect.spelling import did_you_mean
from ferrolb.diagnostics.snapshot import (
    DEFAULT_NAMESPACE,
    MOVING_KINDS,
    STATUS_KINDS,
    Snapshot,
    Webhook,
    Writes,
    find_installation,
    program_of,
    read_mark,
    read_program_pod,
)
from ferrolb.model import (
    ADDRESSES_ANNOTATION,
    Annotation,
    IPAddress,
    Namespace,
    NodeName,
    RequestedAddress,
    ServiceKey,
    array_at,
    object_at,
    parse_address,
    quote_short,
    text_at,
)
from ferrolb.platform import kube

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from ferrolb.diagnostics.collect.source import Listing, Source
    from ferrolb.diagnostics.snapshot import ProgramPod
    from ferrolb.model import JsonObject, Service


_ALL: Final = Query()


class _Decoding(Mapping[ServiceKey, "JsonObject"]):
    """Objects that are decoded when they are asked for."""

    def __init__(self, texts: Mapping[ServiceKey, msgspec.Raw]) -> None:
        self._texts = texts

    @override
    def __getitem__(self, key: ServiceKey) -> JsonObject:
        return _decode_object(self._texts[key])

    @override
    def __iter__(self) -> Iterator[ServiceKey]:
        return iter(self._texts)

    @override
    def __len__(self) -> int:
        return len(self._texts)


class SnapshotReader:
    """Reads objects from a `Source` into a snapshot, and records the kinds that it cannot read."""

    def __init__(self, source: Source, *, lb_namespace: str = "") -> None:
        """Start with an empty snapshot. Without `lb_namespace`, all namespaces are searched."""
        self._source = source
        self._lb_namespace = lb_namespace
        self._scope = _ALL
        """Where "all" Services, endpoints and events are read: everywhere, or in one namespace."""
        self._snapshot = Snapshot()
        self._objects: dict[str, list[JsonObject]] = {}
        self._service_texts: dict[ServiceKey, msgspec.Raw] = {}
        """The JSON of each Service, for its target ports, which the model does not have."""
        self._moving: list[tuple[str, Sequence[msgspec.Raw]]] = []
        """The lists of the objects whose changes move addresses."""
        self._withdrawals = source.withdrawals if isinstance(source, LiveSource) else {}
        self._unread: dict[str, str] = {}
        self._undefined: set[str] = set()
        self.client = source.client if isinstance(source, ApiSource) else None
        self._gathered = source.time if isinstance(source, ArchiveSource) else None
        self.saved_errors = source.last_errors if isinstance(source, ArchiveSource) else {}
        """When reading from an archive: the last error in each Pod's log, by Pod name."""
        self._is_whole = not isinstance(source, FileSource)
        if isinstance(source, FileSource) and source.skipped:
            self._unread["files"] = source.skipped[0].removesuffix(".")

    def snapshot(self) -> Snapshot:
        """Return a snapshot of the cluster objects that were read so far."""
        return replace(
            self._snapshot,
            objects=dict(self._objects),
            service_objects=_Decoding(self._service_texts),
            unread=dict(self._unread),
            undefined=frozenset(self._undefined),
            writes=Writes([*self._moving], {**self._withdrawals}),
            api_server=self.client.server if self.client else "",
            now=self.client.server_time if self.client else self._gathered,
        )

    def require(self, *kinds: str) -> None:
        """Raise `CollectError` if one of these kinds could not be read."""
        if missing := [self._unread[kind] for kind in kinds if kind in self._unread]:
            raise CollectError("notReadable", f"The answer is not known: {'; '.join(missing)}.")

    def require_installation(self) -> None:
        """Raise `CollectError` if controller and speakers run only outside the given namespace."""
        snapshot = self.snapshot()
        found = snapshot.installation
        is_there = found.is_found or snapshot.speaker_workloads
        if found.others and not (is_there or snapshot.own(kube.IP_ADDRESS_POOLS.kind)):
            raise CollectError(
                "notFound",
                f"There is no installation in the namespace {found.namespace}; "
                f"try --lb-namespace={min(found.others)}.",
            )

    def require_namespace(self, name: str) -> None:
        """Raise `CollectError` if a namespace is known not to exist. Read the Services first."""
        snapshot = self._snapshot
        # a team's rights show neither the other Namespaces nor their Services
        if snapshot.namespaces or not self.client:
            known = {*snapshot.namespaces, *(key.namespace for key in snapshot.services)}
            if name not in known:
                hint = did_you_mean(name, ((each, each) for each in known))
                raise CollectError("notFound", f"There is no namespace {quote_short(name)}.{hint}")

    async def read_configuration(self, *, lb_class: str = "") -> None:
        """Read custom resources, Nodes, Namespaces, and the controller's and speakers' Pods.

        If several load balancers are installed, the one that serves `lb_class` is chosen.
        """
        nodes, namespaces, pods, custom = await asyncio.gather(
            self._read(kube.NODES, _ALL, kube.decode_node),
            self._read(kube.NAMESPACES, _ALL, kube.decode_namespace),
            asyncio.gather(
                *(self._search(kube.PODS, query, _decode_pod) for query in resources.PROGRAMS)
            ),
            asyncio.gather(
                *(
                    self._search(resource, _ALL, _decode_object)
                    for resource in resources.CONFIGURATION
                )
            ),
        )
        self._objects.update(
            zip((resource.kind for resource in resources.CONFIGURATION), custom, strict=True)
        )
        self._unread.pop(kube.ADDRESS_POOLS.kind, None)  # obsolete, so roles rarely include it
        unique = {(pod.namespace, pod.name): pod for listed in pods for pod in listed if pod}
        node_from = partial(kube.node_from, with_cordon=True, now=self.snapshot().now)
        self._snapshot = replace(
            self._snapshot,
            installation=find_installation(
                list(unique.values()),
                self._objects,
                namespace=self._lb_namespace,
                lb_class=lb_class,
                unreachable_nodes={node.metadata.name for node in nodes if node.is_unreachable},
            ),
            nodes={node.name: node for node in map(node_from, nodes)},
            node_addresses={
                NodeName(node.metadata.name): tuple(map(parse_address, node.addresses))
                for node in nodes
            },
            has_only_tainted_nodes={node.has_control_plane_taint for node in nodes} == {True},
            namespaces={
                Namespace(namespace.metadata.name): namespace.metadata.labels or {}
                for namespace in namespaces
            },
        )
        if not (self._snapshot.installation.is_found or self._lb_namespace):
            await self._locate_workloads()
        await self._read_speaker_workloads()

    async def has_installation_in(self, namespace: str) -> bool:
        """Return whether Pods, workloads or reports of a load balancer are seen in a namespace."""
        own = Query(namespace=namespace)
        states, daemon_sets, deployments, *pods = await asyncio.gather(
            self._source.read(kube.CONFIGURATION_STATES, own),
            self._source.read(resources.DAEMON_SETS, own),
            self._source.read(kube.DEPLOYMENTS, own),
            *(
                self._source.read(kube.PODS, replace(query, namespace=namespace))
                for query in resources.PROGRAMS
            ),
        )
        workloads = (
            *self._decode(resources.DAEMON_SETS, daemon_sets, _decode_object),
            *self._decode(kube.DEPLOYMENTS, deployments, _decode_object),
        )
        has_pod = any(any(self._decode(kube.PODS, listing, _decode_pod)) for listing in pods)
        return has_pod or bool(states.items) or any(map(program_of, workloads))

    async def _locate_workloads(self) -> None:
        """Find the namespace of an installation that has workloads, but not a single Pod."""
        found = await asyncio.gather(
            self._workloads(resources.DAEMON_SETS, _ALL),
            *(self._workloads(kube.DEPLOYMENTS, query) for query in resources.CONTROLLERS),
        )
        names = {text_at(obj, "metadata", "namespace") for some in found for obj in some or ()}
        installation = self._snapshot.installation
        if names and installation.namespace not in names:
            installation = replace(installation, namespace=min(names))
            self._snapshot = replace(self._snapshot, installation=installation)

    async def _read_speaker_workloads(self) -> None:
        installation = self._snapshot.installation
        nodes = self._snapshot.nodes
        found = None
        if not nodes or nodes.keys() - installation.speakers.keys():
            own = Query(namespace=installation.namespace)
            found = await self._workloads(resources.DAEMON_SETS, own)
        has_only_controllers = bool(installation.controllers) and not installation.speakers
        self._snapshot = replace(
            self._snapshot,
            speaker_workloads=found or (),
            lacks_speaker_workload=found == [] and has_only_controllers,
        )

    async def read_controller_workloads(self) -> None:
        """Read the controller's Deployments, for advice only: a failure is not recorded."""
        own = Query(namespace=self._snapshot.installation.namespace)
        self._objects[kube.DEPLOYMENTS.kind] = await self._workloads(kube.DEPLOYMENTS, own) or []

    async def _workloads(self, resource: kube.Resource, query: Query) -> list[JsonObject] | None:
        """Return the workloads of controller and speakers; None if they cannot be listed."""
        listing = await self._source.read(resource, query)
        found = self._decode(resource, listing, _decode_object)
        return None if listing.failure else [obj for obj in found if program_of(obj)]

    async def read_programs(self) -> list[ProgramPod]:
        """Return the installation's Pods that have a node; raise `CollectError` if not readable."""
        found = await asyncio.gather(
            *(self._search(kube.PODS, query, _decode_pod) for query in resources.PROGRAMS)
        )
        self.require(kube.PODS.kind)
        pods = [
            *{(pod.namespace, pod.name): pod for listed in found for pod in listed if pod}.values()
        ]
        namespace = find_installation(pods, {}, namespace=self._lb_namespace).namespace
        return [pod for pod in pods if pod.namespace == namespace and pod.node]

    async def read_services(self, key: ServiceKey | None = None) -> None:
        """Read one Service, or all."""
        if key is None:
            self._add_services(await self._read(kube.SERVICES, self._scope, self._decode_service))
            if kube.SERVICES.kind not in self._unread and self._scope is _ALL:
                self._snapshot = replace(self._snapshot, has_all_services=True)
            return
        query = Query(namespace=key.namespace, name=key.name)
        for obj, writer in await self._read(kube.SERVICES, query, self._decode_with_writer):
            self._add_services([obj])
            if writer not in {"", *kube.CONTROLLER_MANAGERS}:
                writers = {**self._snapshot.status_writers, key: writer}
                self._snapshot = replace(self._snapshot, status_writers=writers)

    async def read_visible_services(self, namespace: str) -> None:
        """Read all Services. If that fails, confine this and later lists to `namespace`, if any."""
        await self.read_services()
        if namespace and self._unread.pop(kube.SERVICES.kind, ""):
            self._scope = Query(namespace=namespace)
            await self.read_services()

    async def read_warnings(self) -> None:
        """Read the Warning events of the installation's namespace, and those of Nodes."""
        own = Query(namespace=self._snapshot.installation.namespace, fields={"type": "Warning"})
        of_nodes = Query(
            namespace="default", fields={"involvedObject.kind": "Node", "type": "Warning"}
        )
        await asyncio.gather(*(self.read_objects(kube.EVENTS, query) for query in (own, of_nodes)))

    def add_logged(self, errors: Mapping[str, str]) -> None:
        """Add to the snapshot the last logged error of some Pods, by Pod name."""
        self._snapshot = replace(self._snapshot, logged={**self._snapshot.logged, **errors})

    async def find_services(self, namespace: str, *, name: str = "") -> dict[ServiceKey, bool]:
        """Map each Service, or each one called `name`, to whether its type is LoadBalancer.

        They are not added to the snapshot. If listing all namespaces fails, only `namespace` is
        searched.
        """
        query = Query(name=name).as_list()
        listing = await self._source.read(kube.SERVICES, query)
        if listing.failure:
            listing = await self._source.read(kube.SERVICES, replace(query, namespace=namespace))
        found = {}
        for item in listing.items:
            with suppress(msgspec.DecodeError, UnicodeDecodeError, RecursionError):
                service = kube.service_from(kube.decode_service(item))
                found[service.key] = service.is_load_balancer
        return found

    async def read_services_at(self, ips: Iterable[IPAddress]) -> None:
        """Read the Services that mention one of the addresses; the others are not decoded."""
        texts = [str(ip).encode() for ip in ips]

        def decode(data: msgspec.Raw) -> kube.ServiceObject | None:
            content = bytes(data).lower()
            return self._decode_service(data) if any(text in content for text in texts) else None

        self._add_services(filter(None, await self._read(kube.SERVICES, _ALL, decode)))

    async def read_sharers(self, namespace: str) -> None:
        """Read the Services with a sharing key; only one namespace's if the rest is forbidden."""
        listing = await self._source.read(kube.SERVICES, _ALL)
        if listing.failure:
            listing = await self._source.read(kube.SERVICES, Query(namespace=namespace))
        name = Annotation.ALLOW_SHARED_IP.encode()

        def decode(data: msgspec.Raw) -> kube.ServiceObject | None:
            return self._decode_service(data) if name in bytes(data) else None

        self._add_services(filter(None, self._decode(kube.SERVICES, listing, decode)))

    async def read_with_pods_of(self, service: Service) -> None:
        """Read the other Services with this one's namespace and selector, if that is allowed."""
        listing = await self._source.read(kube.SERVICES, Query(namespace=service.key.namespace))
        found = self._decode(kube.SERVICES, listing, self._decode_service)
        self._add_services(
            obj
            for obj in found
            if obj.metadata.name != service.key.name
            and kube.service_from(obj).selector == service.selector
        )

    async def read_events(self, key: ServiceKey) -> None:
        """Read the events of one Service."""
        about = {"involvedObject.kind": "Service", "involvedObject.name": key.name}
        found = await self._read(
            kube.EVENTS, Query(namespace=key.namespace, fields=about), _decode_object
        )
        self._snapshot = replace(self._snapshot, events={**self._snapshot.events, key: found})

    async def read_all_events(self, fields: dict[str, str]) -> None:
        """Add to the snapshot all events about Services that match this field selector."""
        query = replace(self._scope, fields={"involvedObject.kind": "Service", **fields})
        found = await self._read(kube.EVENTS, query, _decode_object)
        events = {key: list(known) for key, known in self._snapshot.events.items()}
        for event in found:
            about = object_at(event, "involvedObject")
            key = ServiceKey(text_at(about, "namespace"), text_at(about, "name"))
            events.setdefault(key, []).append(event)
        self._snapshot = replace(self._snapshot, events=events)

    async def read_overwrites(self) -> None:
        """Read the events that tell whether another program writes the status of Services."""
        reasons = ("StatusOverwritten", "StatusSettled")
        await asyncio.gather(*(self.read_all_events({"reason": reason}) for reason in reasons))

    async def read_webhooks(self) -> None:
        """Read the webhooks that guard the configuration, and whether their Services exist."""
        found = []
        for obj in await self.read_objects(kube.VALIDATING_WEBHOOK_CONFIGURATIONS):
            for key in _guarding_services(obj):
                service, slices = await asyncio.gather(
                    self._source.read(kube.SERVICES, Query(namespace=key.namespace, name=key.name)),
                    self._source.read(kube.ENDPOINT_SLICES, _slices_of(key)),
                )
                if failure := service.failure or slices.failure:
                    self._unread["Webhook"] = failure
                elif service.items or self._is_whole:  # saved files may lack any Service
                    usable = (
                        endpoint_slice.has_usable
                        for endpoint_slice in self._decode(
                            kube.ENDPOINT_SLICES, slices, kube.decode_endpoint_slice
                        )
                    )
                    found.append(
                        Webhook(
                            configuration=text_at(obj, "metadata", "name"),
                            service=key,
                            has_service=bool(service.items),
                            has_endpoint=any(usable),
                            component=_selected_component(
                                self._decode(kube.SERVICES, service, _decode_object)
                            ),
                        )
                    )
        self._snapshot = replace(self._snapshot, webhooks=tuple(found))

    async def read_endpoints(self, key: ServiceKey | None = None) -> None:
        """Read the endpoints of one Service, or of all."""
        query = _slices_of(key) if key else self._scope
        slices: dict[ServiceKey, list[kube.EndpointSliceObject]] = {}
        for endpoint_slice in await self._read(
            kube.ENDPOINT_SLICES, query, kube.decode_endpoint_slice
        ):
            if owner := endpoint_slice.key:
                slices.setdefault(owner, []).append(endpoint_slice)
        found = {owner: kube.endpoints_from(own_slices) for owner, own_slices in slices.items()}
        samples = {
            owner: tuple(address for one in own_slices for address in one.samples.split())
            for owner, own_slices in slices.items()
        }
        versions = {
            owner: frozenset(one.version for one in own_slices if one.version and one.has_usable)
            for owner, own_slices in slices.items()
        }
        replicated = {owner for owner, own_slices in slices.items() if _has_several(own_slices)}
        self._snapshot = replace(
            self._snapshot,
            replicated=self._snapshot.replicated.difference(slices) | replicated,
            endpoints={**self._snapshot.endpoints, **found},
            endpoint_samples={**self._snapshot.endpoint_samples, **samples},
            endpoint_versions={**self._snapshot.endpoint_versions, **versions},
        )

    async def read_backends(self, *keys: ServiceKey) -> None:
        """Read the Pods that some Services of one namespace select, and its NetworkPolicies."""
        known = self._snapshot.services
        services = [known[key] for key in keys if known[key].selector]
        if not services:
            return
        found = await read_namespace_backends(self._source, services, texts=self._service_texts)
        # saved files cannot tell a kind that was left out from one without objects
        if self._is_whole and found.failure:
            self._unread[f"Backend in {keys[0].namespace}"] = found.failure
        backends = {**self._snapshot.backends, **found.by_service}
        self._snapshot = replace(self._snapshot, backends=backends)

    async def read_marks(self) -> None:
        """Read which Pods `--drop-dead-endpoints` has marked, for the Services read so far."""
        marked = {}
        for key, service in self._snapshot.services.items():
            if service.selector and DROP_LABEL in service.labels:
                query = Query(namespace=key.namespace, labels=dict(service.selector))
                listing = await self._source.read(kube.PODS, query)
                pods = self._decode(kube.PODS, listing, _decode_object)
                marked[key] = [*filter(None, map(read_mark, pods))]
        self._snapshot = replace(self._snapshot, marked=marked)

    async def read_announcements(
        self, key: ServiceKey | None = None, *, node: str = "", with_bgp: bool = True
    ) -> None:
        """Read the ServiceL2Status and ServiceBGPStatus of one Service, one node, or all."""
        labels = {kube.NODE_LABEL: node} if node else {}
        if key:
            labels |= {
                "metallb.io/service-name": key.name,
                "metallb.io/service-namespace": key.namespace,
            }
        query = Query(namespace=self._snapshot.installation.namespace, labels=labels)
        layer2 = await self._read(kube.SERVICE_L2_STATUSES, query, _decode_with_addresses)
        bgp = []
        if with_bgp:
            bgp = await self._read(kube.SERVICE_BGP_STATUSES, query, kube.decode_bgp_status)
        self._snapshot = replace(
            self._snapshot,
            layer2={
                **self._snapshot.layer2,
                **_statuses_by_service([status_object for status_object, _ in layer2]),
            },
            layer2_addresses={
                **self._snapshot.layer2_addresses,
                **{
                    (status_object.status.key, NodeName(status_object.status.node)): ips
                    for status_object, ips in layer2
                    if ips
                },
            },
            pinned=self._snapshot.pinned.union(
                status_object.labels.key
                for status_object, _ in layer2
                if status_object.labels and status_object.labels.is_pinned
            ),
            election_keys={
                **self._snapshot.election_keys,
                **{
                    found.key: found.election_key
                    for status_object, _ in layer2
                    if (found := status_object.labels) and found.election_key
                },
            },
            bgp={**self._snapshot.bgp, **_statuses_by_service(bgp)},
        )

    async def read_objects(self, resource: kube.Resource, query: Query = _ALL) -> list[JsonObject]:
        """Add objects of any kind to `Snapshot.objects`, and return them."""
        found = await self._read(resource, query, _decode_object)
        self._objects[resource.kind] = [*self._objects.get(resource.kind, ()), *found]
        return found

    def _decode_service(self, data: msgspec.Raw) -> kube.ServiceObject:
        obj = kube.decode_service(data)
        self._service_texts[ServiceKey(obj.metadata.namespace, obj.metadata.name)] = data
        return obj

    def _decode_with_writer(self, data: msgspec.Raw) -> tuple[kube.ServiceObject, str]:
        return self._decode_service(data), kube.decode_address_writer(data)

    def _add_services(self, objects: Iterable[kube.ServiceObject]) -> None:
        services = dict(self._snapshot.services)
        refusals = dict(self._snapshot.refusals)
        for obj in objects:
            service = kube.service_from(obj)
            services[service.key] = service
            condition = None if service.ingress else kube.condition_from(obj)
            if condition is not None and not condition.is_assigned:
                refusals[service.key] = condition
        self._snapshot = replace(self._snapshot, services=services, refusals=refusals)

    async def _search[T](
        self, resource: kube.Resource, query: Query, decode: Callable[[msgspec.Raw], T]
    ) -> list[T]:
        """List a kind in all namespaces; if that is forbidden, in the load balancer's own."""
        narrow = replace(query, namespace=self._lb_namespace or DEFAULT_NAMESPACE)
        return await self._read(resource, query, decode, fallback=narrow)

    async def _read[T](
        self,
        resource: kube.Resource,
        query: Query,
        decode: Callable[[msgspec.Raw], T],
        *,
        fallback: Query | None = None,
    ) -> list[T]:
        listing = await self._source.read(resource, query)
        if listing.failure and fallback is not None:
            listing = await self._source.read(resource, fallback)
        if listing.failure:
            self._unread[resource.kind] = listing.failure
        if listing.is_undefined:
            self._undefined.add(resource.kind)
        if resource.kind in {*MOVING_KINDS, *STATUS_KINDS}:
            self._moving.append((resource.kind, listing.items))
        return self._decode(resource, listing, decode)

    def _decode[T](
        self, resource: kube.Resource, listing: Listing, decode: Callable[[msgspec.Raw], T]
    ) -> list[T]:
        found = []
        for item in listing.items:
            try:
                found.append(decode(item))
            except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
                self._unread[resource.kind] = f"one of the {resource.plural} is malformed: {error}"
        return found


def _has_several(slices: list[kube.EndpointSliceObject]) -> bool:
    """Return whether a Service has several usable endpoints of one IP family."""
    versions = [one.version for one in slices if one.has_usable]
    return any(one.has_several for one in slices) or len(versions) > len(set(versions))


def _slices_of(key: ServiceKey) -> Query:
    return Query(namespace=key.namespace, labels={"kubernetes.io/service-name": key.name})


def _selected_component(services: Iterable[JsonObject]) -> str:
    selector = object_at(next(iter(services), None), "spec", "selector")
    return text_at(selector, "component") or text_at(selector, "app.kubernetes.io/component")


def _guarding_services(configuration: JsonObject) -> list[ServiceKey]:
    """Return the Services that a webhook configuration for `metallb.io` objects calls.

    Webhooks with `failurePolicy: Ignore` are skipped. The result is empty if the configuration also
    covers other API groups.
    """
    webhooks = array_at(configuration, "webhooks")
    rules = (rule for webhook in webhooks for rule in array_at(webhook, "rules"))
    if {text_at(group) for rule in rules for group in array_at(rule, "apiGroups")} != {
        "metallb.io"
    }:
        return []
    services = (
        object_at(webhook, "clientConfig", "service")
        for webhook in webhooks
        if text_at(webhook, "failurePolicy") != "Ignore"
    )
    keys = {
        ServiceKey(text_at(service, "namespace"), text_at(service, "name")) for service in services
    }
    return sorted(filter(all, keys))


def _decode_object(data: msgspec.Raw) -> JsonObject:
    return kube.decode_raw(data).content


def _decode_with_addresses(
    data: msgspec.Raw,
) -> tuple[kube.ServiceStatusObject, frozenset[RequestedAddress]]:
    text = ""
    if ADDRESSES_ANNOTATION.encode() in bytes(data):  # few have it, and there may be 10,000
        text = text_at(_decode_object(data), "metadata", "annotations", ADDRESSES_ANNOTATION)
    return kube.decode_l2_status(data), frozenset(map(parse_address, filter(None, text.split(","))))


def _decode_pod(data: msgspec.Raw) -> ProgramPod | None:
    return read_program_pod(_decode_object(data), is_running=kube.decode_pod(data).is_at_work)


def _statuses_by_service(
    objects: list[kube.ServiceStatusObject],
) -> dict[ServiceKey, dict[NodeName, tuple[str, ...]]]:
    found: dict[ServiceKey, dict[NodeName, tuple[str, ...]]] = {}
    for status in (status_object.status for status_object in objects if status_object.status.node):
        names = status.peers if isinstance(status, kube.BgpStatusContent) else status.interfaces
        found.setdefault(status.key, {})[NodeName(status.node)] = names
    return found
