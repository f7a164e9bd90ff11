"""Knows which Services have Pods on which node, and which of those Pods to avoid."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.model import BadAddress, NodeName, ServiceKey, parse_address

if TYPE_CHECKING:
    from collections.abc import Iterator, KeysView, Set

    from ferrolb.model import IPAddress
    from ferrolb.speaker.shared import Shared


class PodIndex:
    """The Services whose proxy may choose any Pod for each new connection, by their Pods' nodes."""

    def __init__(self, shared: Shared) -> None:
        self._services = shared.watches.services
        self._slices = shared.endpoints.slices
        self._nodes_of: dict[ServiceKey, list[tuple[str, ...]]] = {}
        self._by_node: dict[NodeName, set[ServiceKey]] = {}  # no set is empty

    @property
    def nodes(self) -> KeysView[NodeName]:
        """The nodes with such Pods."""
        return self._by_node.keys()

    def services_on(self, node: NodeName) -> Set[ServiceKey]:
        """Return the Services with a Pod on a node."""
        return self._by_node.get(node, frozenset())

    def reconcile(self, key: ServiceKey) -> bool:
        """Follow a Service; return whether its nodes have changed."""
        obj = self._services.get(key)
        is_free = obj is not None and obj.ingress and not (obj.is_local or obj.has_affinity)
        after = [each.nodes for each in self._slices(key)] if is_free else []
        before = self._nodes_of.pop(key, [])
        if after:
            self._nodes_of[key] = after
        if after == before:
            return False
        old, new = ({NodeName(name) for names in own for name in names} for own in (before, after))
        for name in old - new:
            self._by_node[name].remove(key)
            if not self._by_node[name]:
                del self._by_node[name]
        for name in new - old:
            self._by_node.setdefault(name, set()).add(key)
        return True

    def pairs(self, dead: frozenset[NodeName]) -> Iterator[tuple[IPAddress, IPAddress]]:
        """Yield each Service address with each of its Pods on these nodes, if it has others."""
        for key in set[ServiceKey]().union(*map(self.services_on, dead)):
            obj = self._services.get(key)
            for ip in _parsed(entry.ip for entry in (obj.ingress if obj else ())):
                slices = [each for each in self._slices(key) if each.version == ip.version]
                # a proxy uses terminating Pods only while none is ready
                ready = [n for each in slices for n in each.nodes if n not in each.terminating]
                if not dead.issuperset(ready or (n for each in slices for n in each.nodes)):
                    pods = (text for each in slices for name in dead for text in each.pods_on(name))
                    yield from ((ip, pod) for pod in _parsed(pods) if pod.version == ip.version)


def _parsed(texts: Iterator[str]) -> Iterator[IPAddress]:
    return (ip for ip in map(parse_address, texts) if not isinstance(ip, BadAddress))
