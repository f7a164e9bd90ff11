"""Keeps the list of addresses that the forwarding check looks at."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.announce import addresses_of, interfaces_of, unfit_reason
from ferrolb.decisions.forwarding import PodQuery, Target
from ferrolb.model import BadAddress, InterfaceRule, parse_address
from ferrolb.platform.kube import announced_service_from
from ferrolb.platform.runtime import in_pieces
from ferrolb.protocols.records import answering_interfaces

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ferrolb.decisions.announce import View
    from ferrolb.model import IPAddress, ServiceKey
    from ferrolb.platform.kube import AnnouncedServiceObject
    from ferrolb.protocols.arp_ndp import Reach
    from ferrolb.protocols.records import NodeInterface
    from ferrolb.speaker.shared import Shared


class Targets:
    """Reads changed Services later and in pieces, so that it delays no announcement."""

    def __init__(self, shared: Shared, reach: Reach) -> None:
        self._shared = shared
        self._reach = reach
        self._by_service: dict[ServiceKey, list[Target]] = {}
        self._interfaces: Sequence[NodeInterface] = ()
        self._requested = 0
        self.outdated: set[ServiceKey] = set()

    def set_interfaces(self, interfaces: Sequence[NodeInterface]) -> None:
        """Follow this node's interfaces, and through which of them clients have asked."""
        requested = sum(len(self._reach.requested(each.name)) for each in interfaces)
        if interfaces != self._interfaces or (len(interfaces) > 1 and requested != self._requested):
            self._interfaces, self._requested = interfaces, requested
            self.outdated.update(self._by_service)

    async def read(self, view: View) -> dict[IPAddress, Target]:
        """Return all targets. A shared address is probed by one of its Services."""
        keys, self.outdated = self.outdated, set()
        async for key in in_pieces(keys):
            obj = self._shared.watches.services.get(key)
            self._by_service[key] = [*self._targets_of(obj, view)] if obj else []
            if not self._by_service[key]:
                del self._by_service[key]
        every = (target for targets in self._by_service.values() for target in targets)
        return {each.ip: each for each in sorted(every, key=lambda each: each.port)}

    def _targets_of(self, obj: AnnouncedServiceObject, view: View) -> Iterator[Target]:
        shared, service = self._shared, announced_service_from(obj)
        ips = () if unfit_reason(service, view) else addresses_of(service)
        if not ips or (pool := view.pool_of(service, ips)) is None or view.node_having(ips):
            return
        service, endpoints, _ = shared.sharers.joint(service, view)
        advertisements, nodes, rule = view.advertisements_of(pool, service.labels), None, None
        if advertisements and pool not in view.routed_pools:
            nodes = view.eligibility(advertisements).eligible
            rule = interfaces_of(advertisements, shared.node) if shared.node in nodes else None
        if not (endpoints.has_usable and (nodes or pool in view.routed_pools)):
            return
        node = view.nodes.get(shared.node)
        own_ips, slices = node.internal_ips if node else (), shared.endpoints.slices(service.key)
        pods = {
            pod.version: PodQuery(pod, dict(each.tcp_ports).get(obj.port_name, 0))
            for each in slices
            if (text := each.sample_on(shared.node))
            and not isinstance(pod := parse_address(text), BadAddress)
        }
        stays_here = service.is_local or endpoints.nodes == {shared.node}
        for ip in ips:
            own_pod = pods.get(ip.version)
            yield Target(
                ip=ip,
                pool=pool,
                interface=self._interface_for(ip, rule or InterfaceRule(), own_ips),
                port=obj.probe_port,
                homes=endpoints.nodes,
                is_local=service.is_local,
                nodes=nodes,
                is_sticky=any(
                    each.has_hints or (obj.has_affinity and each.has_several) for each in slices
                ),
                own_pod=own_pod,
                needs_forwarding=not (stays_here and own_pod and str(own_pod.ip) in own_ips),
            )

    def _interface_for(self, ip: IPAddress, rule: InterfaceRule, own_ips: Sequence[str]) -> str:
        """Return the interface through which an address's clients most probably come."""

        def evidence(interface: NodeInterface) -> tuple[bool, ...]:
            return (
                interface.address_beside(ip) is not None,
                ip.packed in self._reach.requested(interface.name),
                rule.is_named(interface.name),
                any(str(own.ip) in own_ips for own in interface.addresses),
            )

        best = max(answering_interfaces(self._interfaces, rule, ip), key=evidence, default=None)
        return best.name if best and any(evidence(best)) else ""
