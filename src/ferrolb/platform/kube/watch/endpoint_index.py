"""Objects of a cache by the Service they belong to, and the endpoints of each Service."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.model import BadAddress, IPAddress, NodeName, parse_address
from ferrolb.platform.kube.decoding.speaker_objects import endpoints_from
from ferrolb.platform.kube.watch.cache import ApiObject, key_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from ferrolb.model import Endpoints, ServiceKey
    from ferrolb.platform.kube.decoding.speaker_objects import EndpointSliceObject
    from ferrolb.platform.kube.watch.cache import Change


class ServiceIndex[T: ApiObject]:
    """Groups objects by Service; `service_of` gives None for those that belong to none."""

    def __init__(self, service_of: Callable[[T], ServiceKey | None]) -> None:
        self._service_of = service_of
        # no key of _groups has an empty group
        self._groups: dict[ServiceKey, tuple[T, ...]] = {}

    def __len__(self) -> int:
        return len(self._groups)

    def get(self, key: ServiceKey) -> tuple[T, ...]:
        """Return the objects of one Service, in no order."""
        return self._groups.get(key, ())

    def apply(self, change: Change[T]) -> tuple[ServiceKey, ...]:
        """Update the index for a changed object; return the Services it belonged or belongs to."""
        old = None if change.old is None else self._service_of(change.old)
        new = None if change.new is None else self._service_of(change.new)
        if old is not None:
            self._set(old, tuple(obj for obj in self.get(old) if key_of(obj) != change.key))
        if new is not None and change.new is not None:
            self._set(new, (*self.get(new), change.new))
        return tuple(key for key in dict.fromkeys((old, new)) if key is not None)

    def _set(self, key: ServiceKey, group: tuple[T, ...]) -> None:
        if group:
            self._groups[key] = group
        else:
            self._groups.pop(key, None)


class EndpointIndex:
    """The merged endpoints of each Service. Subscribe `on_change` to the cache of slices."""

    def __init__(
        self,
        changed: Callable[[ServiceKey], None],
        *,
        is_followed: Callable[[ServiceKey], bool] = lambda _: True,
    ) -> None:
        """Create an empty index of EndpointSlices.

        `changed` is called when a Service's endpoints change, if `is_followed` is true for it.
        """
        self._changed = changed
        self._is_followed = is_followed
        self._slices: ServiceIndex[EndpointSliceObject] = ServiceIndex(lambda obj: obj.key)
        self._progress: dict[ServiceKey, tuple[frozenset[NodeName], frozenset[NodeName]]] = {}
        self._subscribers: list[Callable[[ServiceKey, Endpoints, Endpoints], None]] = []
        self.slices = self._slices.get

    def subscribe(self, callback: Callable[[ServiceKey, Endpoints, Endpoints], None]) -> None:
        """Have a Service's former and new endpoints reported when its slices change them."""
        self._subscribers.append(callback)

    def endpoints(self, key: ServiceKey) -> Endpoints:
        """Return which nodes have usable endpoints of a Service, from all its EndpointSlices."""
        found = endpoints_from(self._slices.get(key))
        if key not in self._progress:
            return found
        arriving, refusing = self._progress[key]
        return replace(found, arriving=arriving, refusing=refusing)

    def set_progress(
        self,
        key: ServiceKey,
        *,
        arriving: Iterable[NodeName] = (),
        refusing: Iterable[NodeName] = (),
    ) -> None:
        """Add to a Service's endpoints what a speaker has found out about its rollout."""
        before = self._progress.pop(key, None)
        progress = (frozenset(arriving), frozenset(refusing))
        if any(progress):
            self._progress[key] = progress
        if self._progress.get(key) != before:
            self._changed(key)

    def draining(self, key: ServiceKey, node: NodeName) -> Iterator[tuple[IPAddress, int]]:
        """Yield the addresses and TCP ports of a Service's terminating endpoints on a node."""
        for found in self._slices.get(key):
            for name, text in found.draining:
                if name == node and not isinstance(ip := parse_address(text), BadAddress):
                    yield from ((ip, port) for port in found.tcp_ports)

    def samples(self, key: ServiceKey) -> Iterator[tuple[str, str]]:
        """Yield the node name and the unparsed IP of a usable endpoint on each node."""
        for found in self._slices.get(key):
            yield from zip(found.nodes, found.samples.split(" "), strict=False)

    def on_change(self, change: Change[EndpointSliceObject]) -> None:
        """Index a changed EndpointSlice; call `changed` if its Service's endpoints now differ."""
        keys = {obj.key for obj in (change.old, change.new) if obj is not None and obj.key}
        before = {key: self.endpoints(key) for key in keys if key and self._is_followed(key)}
        for key in self._slices.apply(change):
            if key in before and (after := self.endpoints(key)) != before[key]:
                for callback in self._subscribers:
                    callback(key, before[key], after)
                self._changed(key)
