"""The service proxy of a lab: what stands where a cluster has kube-proxy."""

from __future__ import annotations

import asyncio
from ipaddress import ip_address, ip_network
from typing import TYPE_CHECKING, Final, Protocol

from ferrolb.platform.kube import Cache, ObjectKey
from ferrolb.platform.telemetry import get_logger
from ferrolb.sandbox.lab.errors import LabError
from ferrolb.sandbox.lab.network.namespaces import must_run
from ferrolb.sandbox.lab.workloads.health_ports import HealthPorts
from ferrolb.sandbox.lab.workloads.objects import Conditions
from ferrolb.sandbox.lab.workloads.proxy_rules import (
    ProxyEndpoint,
    ProxyPort,
    ProxyService,
    proxy_rules,
)
from ferrolb.sandbox.lab.workloads.slices import SERVICE_LABEL

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.model import IPAddress
    from ferrolb.platform.kube import Change
    from ferrolb.sandbox.lab.network.topology import NodeHost
    from ferrolb.sandbox.lab.workloads.objects import ServiceObject, SliceObject

_SHARE: Final = 4.0
"""After a round the proxies rest this many times as long: at most a fifth of one processor."""
_RETRY_S: Final = 1.0


class ServiceProxy(Protocol):
    """Lets one node serve Services; a cluster's own proxy may take its place."""

    async def program(self, services: Sequence[ProxyService]) -> None:
        """Make the node serve these Services and no others."""


class NftProxy:
    """The lab's own: one nftables table a node, written as one transaction when it changes.

    Changing it Service by Service would be quicker for one, and could go wrong in more ways.
    """

    def __init__(self, node: NodeHost) -> None:
        self._node = node
        self._written = ""
        self._health_ports = HealthPorts(node.name)

    async def program(self, services: Sequence[ProxyService]) -> None:
        """Write the table.

        Raises:
            LabError: `nft` refused it; what was there stays in force.
        """
        text = proxy_rules(services, self._node)
        if text != self._written:
            await must_run(self._node.name, ["nft", "-f", "-"], stdin=text)
            self._written = text
        name = self._node.name
        await self._health_ports.serve(
            {each.health_port: each.is_ready_on(name) for each in services if each.health_port}
        )


class ProxyKeeper:
    """Follows Services and EndpointSlices and programs every node's proxy."""

    def __init__(
        self,
        proxies: Mapping[str, ServiceProxy],
        *,
        services: Cache[ServiceObject],
        slices: Cache[SliceObject],
    ) -> None:
        self._proxies = proxies
        self._services = services
        self._slices = slices
        # by Service: names of its slices
        self._slices_of: dict[ObjectKey, set[ObjectKey]] = {}
        self._wanted: dict[ObjectKey, ProxyService] = {}
        self._dirty = asyncio.Event()
        self._dirty.set()

    def start(self) -> None:
        """Look at everything there is, and at every change from now on."""
        self._services.subscribe(lambda change: self._look(change.key))
        self._slices.subscribe(self._on_slice)
        for key, endpoint_slice in [(key, self._slices.get(key)) for key in self._slices]:
            if endpoint_slice is not None:
                self._note(key, endpoint_slice)
        for key in list(self._services):
            self._look(key)

    async def run(self) -> None:
        """Program until cancelled."""
        loop = asyncio.get_running_loop()
        while True:
            await self._dirty.wait()
            self._dirty.clear()
            began = loop.time()
            try:
                services = list(self._wanted.values())
                await asyncio.gather(*(proxy.program(services) for proxy in self._proxies.values()))
            except LabError as error:
                get_logger().error("cannot program the service proxy", error=str(error))
                self._dirty.set()
                await asyncio.sleep(_RETRY_S)
            await asyncio.sleep((loop.time() - began) * _SHARE)

    def _on_slice(self, change: Change[SliceObject]) -> None:
        if change.old is not None:
            owner = _owner(change.key, change.old)
            self._slices_of.get(owner, set()).discard(change.key)
            self._look(owner)
        if change.new is not None:
            self._look(self._note(change.key, change.new))

    def _note(self, key: ObjectKey, endpoint_slice: SliceObject) -> ObjectKey:
        owner = _owner(key, endpoint_slice)
        self._slices_of.setdefault(owner, set()).add(key)
        return owner

    def _look(self, key: ObjectKey) -> None:
        """Work out what a Service needs now; nothing is programmed if that is as it was."""
        service = self._services.get(key)
        before = self._wanted.get(key)
        if service is None:
            self._wanted.pop(key, None)
            after = None
        else:
            found = (
                self._slices.get(slice_key) for slice_key in sorted(self._slices_of.get(key, ()))
            )
            after = proxy_service(service, [obj for obj in found if obj is not None])
            self._wanted[key] = after
        if after != before:
            self._dirty.set()


def proxy_service(service: ServiceObject, slices: Sequence[SliceObject]) -> ProxyService:
    """Return what a proxy needs to know of a Service and its slices."""
    spec = service.spec
    return ProxyService(
        name=f"{service.metadata.namespace}/{service.metadata.name}",
        internal=_addresses(spec.cluster_ips or ()),
        external=_addresses([entry.ip for entry in service.status.load_balancer.ingress or ()]),
        is_local=spec.external_traffic_policy == "Local",
        health_port=spec.health_port,
        sources=tuple(ip_network(text.strip(), strict=False) for text in spec.source_ranges or ()),
        ports=tuple(
            ProxyPort(
                protocol=port.protocol, port=port.port, endpoints=_endpoints(port.name, slices)
            )
            for port in spec.ports or ()
        ),
    )


def _endpoints(port: str, slices: Sequence[SliceObject]) -> tuple[ProxyEndpoint, ...]:
    """Return the endpoints of a port, in the slices' order; a slice names ports as the Service."""
    found: list[ProxyEndpoint] = []
    for endpoint_slice in slices:
        numbers = [entry.port for entry in endpoint_slice.ports or () if (entry.name or "") == port]
        for endpoint in endpoint_slice.endpoints or ():
            conditions = endpoint.conditions or Conditions()
            is_ready = conditions.ready is not False  # nothing said means ready
            is_usable = is_ready or (conditions.serving and conditions.terminating)
            if not (numbers and numbers[0] and is_usable):
                continue
            found += [
                ProxyEndpoint(address, numbers[0], endpoint.node_name or "", is_ready)
                for address in _addresses(endpoint.addresses or ())
            ]
    return tuple(found)


def _addresses(texts: Sequence[str]) -> tuple[IPAddress, ...]:
    """Read addresses; what is none (`None` of a headless Service, a host name) is left out."""
    found: list[IPAddress] = []
    for text in texts:
        try:
            found.append(ip_address(text))
        except ValueError:
            continue
    return tuple(found)


def _owner(key: ObjectKey, endpoint_slice: SliceObject) -> ObjectKey:
    return ObjectKey(key.namespace, (endpoint_slice.metadata.labels or {}).get(SERVICE_LABEL, ""))
