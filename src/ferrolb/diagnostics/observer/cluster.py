"""Caches the Kubernetes objects that the observer watches, and builds snapshots from them."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

from ferrolb.decisions.config import read_conditions
from ferrolb.diagnostics.snapshot import ProgramPod, Snapshot, find_installation, read_program_pod
from ferrolb.model import Namespace, NodeName, array_at, parse_address
from ferrolb.platform import kube

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable

    import msgspec


_OUTDATED: Final = "a watch is down: the API server is unreachable or refuses it; see the log"

_DISPENSABLE: Final = (
    kube.ADDRESS_POOLS,
    kube.CONFIGURATION_STATES,
    kube.SERVICE_L2_STATUSES,
    kube.SERVICE_BGP_STATUSES,
    kube.FRR_CONFIGURATIONS,
)
"""The kinds that may be absent, because not every version or mode of MetalLB has them."""


@dataclass(frozen=True, slots=True)
class Extract[V]:
    """A Kubernetes object reduced, for caching, to its identifying metadata and one value."""

    metadata: kube.Identity
    value: V


@dataclass(frozen=True, slots=True)
class WatchedKind[T: kube.ApiObject]:
    """A kind to watch, with its namespace, its decoder and the cache to fill."""

    resource: kube.Resource
    namespace: str | None
    cache: kube.Cache[T]
    decode: Callable[[msgspec.Raw], T]


class Cluster:
    """The observer's caches of cluster objects. The caller fills them; it opens no connection."""

    def __init__(self, namespace: str, resources: Iterable[kube.Resource]) -> None:
        """Create the caches, with one for each of `resources` in MetalLB's `namespace`."""
        self.namespace: Final = namespace
        self.watches: Final[dict[str, WatchedKind[Any]]] = {}
        """The caches that the caller must keep current, by kind."""
        self._is_changed = True
        self._unwatched: object = None  # what can change without a watch event
        self._nodes = self.add(kube.NODES, kube.decode_node)
        self._namespaces = self.add(kube.NAMESPACES, kube.decode_namespace)
        self._pods = self.add(kube.PODS, _decode_pod, namespace)
        self._objects = {
            resource.kind: self.add(resource, kube.decode_raw, namespace) for resource in resources
        }
        for cache in self._objects.values():
            cache.subscribe(self._on_configuration)
        states = self.add(kube.CONFIGURATION_STATES, kube.decode_raw, namespace)
        self._objects[kube.CONFIGURATION_STATES.kind] = states
        self._depend_on(states, lambda obj: read_conditions(obj.content))
        self._depend_on(
            self._nodes, lambda node: (kube.node_from(node), node.addresses, node.is_unreachable)
        )
        self._depend_on(self._namespaces, self._selectable_labels)
        self._depend_on(self._pods, lambda pod: pod.value)

    def add[T: kube.ApiObject](
        self,
        resource: kube.Resource,
        decode: Callable[[msgspec.Raw], T],
        namespace: str | None = None,
    ) -> kube.Cache[T]:
        """Register a Kubernetes kind to be watched, and return the cache for its objects."""
        cache: kube.Cache[T] = kube.Cache()
        self.watches[resource.kind] = WatchedKind(resource, namespace, cache, decode)
        return cache

    def next_snapshot(self, outdated: Collection[kube.Resource]) -> Snapshot | None:
        """Return a new snapshot, or None if nothing relevant has changed since the last call."""
        absent = [watch.resource for watch in self.watches.values() if watch.cache.is_absent]
        unread = {resource.kind: _OUTDATED for resource in outdated} | {
            resource.kind: f"{resource.plural} are not defined, or the observer may not list them"
            for resource in absent
            if resource not in _DISPENSABLE
        }
        now = datetime.now(UTC)
        restarting = [
            obj.metadata.name for obj in self._nodes.values() if obj.plugin_restart_left_s(now)
        ]
        unwatched = (absent, unread, restarting)
        if not self._is_changed and self._unwatched == unwatched:
            return None
        self._is_changed = False
        self._unwatched = unwatched
        nodes = (kube.node_from(obj, now=now) for obj in self._nodes.values())
        objects = {
            kind: [obj.content for obj in cache.values()] for kind, cache in self._objects.items()
        }
        pods = [pod.value for pod in self._pods.values() if pod.value]
        unreachable = {node.metadata.name for node in self._nodes.values() if node.is_unreachable}
        return Snapshot(
            installation=find_installation(
                pods, objects, namespace=self.namespace, unreachable_nodes=unreachable
            ),
            nodes={node.name: node for node in nodes},
            node_addresses={
                NodeName(node.metadata.name): tuple(map(parse_address, node.addresses))
                for node in self._nodes.values()
            },
            namespaces={
                Namespace(namespace.metadata.name): namespace.metadata.labels or {}
                for namespace in self._namespaces.values()
            },
            objects=objects,
            unread=unread,
            undefined=frozenset(resource.kind for resource in absent),
        )

    def _selectable_labels(self, namespace: kube.NamespaceObject) -> object:
        """Return a Namespace's labels if any pool has namespaceSelectors, else None.

        Namespaces come and go often, and matter only if a pool selects them.
        """
        pools = self._objects[kube.IP_ADDRESS_POOLS.kind].values()
        path = ("spec", "serviceAllocation", "namespaceSelectors")
        is_selected = any(array_at(obj.content, *path) for obj in pools)
        return (namespace.metadata.labels or {}) if is_selected else None

    def _on_configuration(self, change: kube.Change[kube.RawObject]) -> None:
        self._is_changed |= kube.is_selected_anew(change)

    def _depend_on[T: kube.ApiObject](
        self, cache: kube.Cache[T], part: Callable[[T], object]
    ) -> None:
        def on_change(change: kube.Change[T]) -> None:
            old, new = (
                None if version is None else part(version) for version in (change.old, change.new)
            )
            self._is_changed |= old != new

        cache.subscribe(on_change)


def _decode_pod(data: msgspec.Raw) -> Extract[ProgramPod | None]:
    raw = kube.decode_raw(data)
    pod = read_program_pod(raw.content, is_running=kube.decode_pod(data).is_at_work)
    is_program = pod is not None and pod.component in ("controller", "speaker")
    return Extract(raw.metadata, pod if is_program else None)
