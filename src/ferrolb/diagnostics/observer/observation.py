"""Feeds cached cluster objects into the comparison of MetalLB with FerroLB; opens no connection."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.compare import (
    AddressComparer,
    AnnouncementComparer,
    Ledger,
    Published,
    Subject,
    read_frr_routes,
)
from ferrolb.diagnostics.observer.cluster import Cluster, Extract
from ferrolb.model import NodeName, ServiceKey
from ferrolb.platform import kube

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator

    import msgspec

    from ferrolb.diagnostics.compare import Difference, FrrRoutes

_POOLS: Final = (kube.IP_ADDRESS_POOLS, kube.ADDRESS_POOLS, kube.COMMUNITIES)
_ANNOUNCING: Final = (
    kube.L2_ADVERTISEMENTS,
    kube.BGP_ADVERTISEMENTS,
    kube.BGP_PEERS,
    kube.BFD_PROFILES,
)
_FRR_PREFIX: Final = "metallb-"
"""The prefix that, followed by the node, names the FRRConfiguration of a MetalLB speaker."""


class Observation:
    """Compares the decisions of MetalLB's controller or speakers with FerroLB's.

    Fill the caches of `cluster.watches`, then call `compare` about once a second.
    """

    def __init__(
        self,
        component: str,
        *,
        namespace: str,
        clock: Callable[[], float],
        node: str = "",
        is_watching: Callable[[], bool] = lambda: True,
    ) -> None:
        """Create the object caches and the comparer that check MetalLB's decisions against ours.

        `component` is "controller" or "speaker". `is_watching` returns whether all watches are
        open. Only then do changes arrive in the order in which they happened; a relist loses that
        order.
        """
        is_controller = component == "controller"
        self.component: Final = component
        self.cluster: Final = Cluster(namespace, _POOLS if is_controller else _POOLS + _ANNOUNCING)
        self.ledger: Final = Ledger()
        self._clock = clock
        self._comparer: AddressComparer | AnnouncementComparer = (
            _follow_controller(self.cluster, clock, is_watching)
            if is_controller
            else _Speakers(self.cluster, clock, node).comparer
        )
        self.subjects: Final = self._comparer.subjects

    def compare(self, outdated: Collection[kube.Resource] = ()) -> Iterator[list[Difference]]:
        """Compare MetalLB with FerroLB; yield per object the differences that began or ended."""
        now = self._clock()
        if snapshot := self.cluster.next_snapshot(outdated):
            self._comparer.configure(snapshot, now=now)
        for name, comparisons in self._comparer.compare(now=now):
            yield self.ledger.put(name, comparisons, now=self._clock())


def _follow_controller(
    cluster: Cluster, clock: Callable[[], float], is_watching: Callable[[], bool]
) -> AddressComparer:
    comparer = AddressComparer()

    def on_service(change: kube.Change[kube.ServiceObject]) -> None:
        service = None if change.new is None else kube.service_from(change.new)
        key = ServiceKey(*change.key)
        comparer.on_service(key, service, now=clock(), is_in_order=is_watching())

    def on_pool(change: kube.Change[kube.RawObject]) -> None:
        if kube.is_selected_anew(change):
            comparer.on_pool(change.key.name, now=clock())

    cluster.add(kube.SERVICES, kube.decode_service).subscribe(on_service)
    for resource in (kube.IP_ADDRESS_POOLS, kube.ADDRESS_POOLS):
        cluster.watches[resource.kind].cache.subscribe(on_pool)
    return comparer


class _Speakers:
    """Feeds Services, endpoints and MetalLB's statuses into the comparison of announcements."""

    def __init__(self, cluster: Cluster, clock: Callable[[], float], node: str) -> None:
        self.comparer: Final = AnnouncementComparer(self._read, node=node)
        self._clock = clock
        self._services = cluster.add(kube.SERVICES, kube.decode_announced_service)
        self._services.subscribe(lambda change: self.comparer.on_service(ServiceKey(*change.key)))
        self._endpoints = kube.EndpointIndex(self.comparer.on_service)
        slices = cluster.add(kube.ENDPOINT_SLICES, kube.decode_endpoint_slice)
        slices.subscribe(self._endpoints.on_change)
        self._statuses: dict[Subject, kube.ServiceIndex[kube.ServiceStatusObject]] = {}
        for subject, resource, decode in (
            (Subject.NODE, kube.SERVICE_L2_STATUSES, kube.decode_l2_status),
            (Subject.ROUTES, kube.SERVICE_BGP_STATUSES, kube.decode_bgp_status),
        ):
            self._statuses[subject] = kube.ServiceIndex(_service_of)
            cache = cluster.add(resource, decode, cluster.namespace)
            cache.subscribe(partial(self._on_status, subject))
        cluster.add(kube.FRR_CONFIGURATIONS, _decode_frr).subscribe(self._on_frr)

    def _on_status(self, subject: Subject, change: kube.Change[kube.ServiceStatusObject]) -> None:
        for key in self._statuses[subject].apply(change):
            self.comparer.on_service(key)
        if change.new is not None and change.new.status.node:
            self.comparer.on_status(subject, NodeName(change.new.status.node), now=self._clock())

    def _on_frr(self, change: kube.Change[Extract[FrrRoutes]]) -> None:
        if change.key.name.startswith(_FRR_PREFIX):
            node = NodeName(change.key.name.removeprefix(_FRR_PREFIX))
            self.comparer.on_frr(node, None if change.new is None else change.new.value)

    def _read(self, key: ServiceKey) -> Published:
        found = self._services.get(key)
        return Published(
            service=None if found is None else kube.announced_service_from(found),
            endpoints=self._endpoints.endpoints(key),
            interfaces=self._statuses_by_node(Subject.NODE, key),
            peers=self._statuses_by_node(Subject.ROUTES, key),
        )

    def _statuses_by_node(
        self, subject: Subject, key: ServiceKey
    ) -> dict[NodeName, tuple[str, ...]]:
        statuses = (status_object.status for status_object in self._statuses[subject].get(key))
        return {
            NodeName(status.node): status.peers
            if isinstance(status, kube.BgpStatusContent)
            else status.interfaces
            for status in statuses
        }


def _service_of(obj: kube.ServiceStatusObject) -> ServiceKey | None:
    """Return the Service of a status object, or None while its status is empty.

    MetalLB creates the object first, and fills in its status afterwards.
    """
    return obj.status.key if obj.status.node else None


def _decode_frr(data: msgspec.Raw) -> Extract[FrrRoutes]:
    raw = kube.decode_raw(data)
    return Extract(raw.metadata, read_frr_routes(raw.content))
