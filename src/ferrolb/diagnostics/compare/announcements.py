"""Compares what MetalLB's speakers announce with what FerroLB's would, on all nodes or one."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.announce import Election, Sharers
from ferrolb.diagnostics.compare.configuration import compare_configuration, find_obstacle
from ferrolb.diagnostics.compare.layer2 import Layer2
from ferrolb.diagnostics.compare.routes import Routes
from ferrolb.diagnostics.compare.rules import Rule
from ferrolb.diagnostics.compare.values import (
    SILENT_S,
    TRANSITION_S,
    Result,
    Subject,
    not_comparable,
)
from ferrolb.diagnostics.snapshot import Decisions, Snapshot

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ferrolb.diagnostics.compare.routes import FrrRoutes
    from ferrolb.diagnostics.compare.values import Compared, Comparison
    from ferrolb.model import Endpoints, NodeName, Service, ServiceKey

_STATUSES: Final = {
    Subject.NODE: ("ServiceL2Status", (0, 14, 9)),
    Subject.ROUTES: ("ServiceBGPStatus", (0, 15, 0)),
}
"""For layer 2 and for BGP, MetalLB's status kind and the first version that always writes it.

From these versions on, a missing object means that nothing is announced. With an older or unknown
version it means that only after one object of the kind has been seen.
"""

_CONNECT_S: Final = 10.0
"""The connect time-out of MetalLB's native BGP, during which a lock also blocks its layer 2."""

_PLUGIN_RESTARTS: Final = "a network plugin restarts; FerroLB would keep what MetalLB has moved"

_VERSION: Final = re.compile(r":v?(0)\.(\d{1,4})\.(\d{1,4})")


class Published(NamedTuple):
    """A Service, and what MetalLB's speakers report about it."""

    service: Service | None
    endpoints: Endpoints
    interfaces: Mapping[NodeName, tuple[str, ...]]
    peers: Mapping[NodeName, tuple[str, ...]]


class AnnouncementComparer:
    """Compares MetalLB's layer 2 announcements and BGP routes with those of FerroLB's rules.

    Nodes without a running speaker are left out, because their status objects are stale.
    """

    subjects: Final = (Subject.NODE, Subject.INTERFACES, Subject.ROUTES, Subject.CONFIGURATION)

    def __init__(self, read: Callable[[ServiceKey], Published], *, node: str = "") -> None:
        """Create a comparer of MetalLB's and FerroLB's announcements on `node` (empty: all).

        `read` returns a Service together with what MetalLB's speakers report about it.
        """
        self._read = read
        self._only = node
        self._state = Decisions(Snapshot())
        self._nodes: frozenset[NodeName] = frozenset()
        self._start_election()
        self._obstacle = ""
        self._version: tuple[int, ...] = ()
        self._configurations: dict[str, list[Comparison]] = {}
        self._stale: set[NodeName] = set()
        self._seen: set[Subject] = set()
        self._written_at: dict[NodeName, float] = {}
        self._members: set[NodeName] = set()
        self._frr: dict[NodeName, FrrRoutes] = {}
        self._services: set[ServiceKey] = set()
        self._prefixes: set[str] = set()
        self._due: set[ServiceKey] = set()
        self._due_prefixes: set[str] = set()
        self._differing: dict[tuple[str, Subject], float] = {}

    def on_service(self, key: ServiceKey) -> None:
        """Mark a Service for comparison, because it, its endpoints or its statuses changed."""
        self._due.add(key)

    def on_status(self, subject: Subject, node: NodeName, *, now: float) -> None:
        """Record when a MetalLB speaker last wrote a ServiceL2Status or ServiceBGPStatus."""
        self._written_at[node] = now
        if subject not in self._seen:
            self._seen.add(subject)
            self._due |= self._services

    def on_frr(self, node: NodeName, routes: FrrRoutes | None) -> None:
        """Record a node's FRRConfiguration; None if it has none."""
        old = self._frr.pop(node, None)
        if routes is not None:
            self._frr[node] = routes
        if old is None or routes is None:
            self._due |= self._services
        changed = (old or {}).items() ^ (routes or {}).items()
        self._due_prefixes.update(prefix for prefix, _ in changed)

    def configure(self, snapshot: Snapshot, *, now: float) -> None:
        """Update configuration and nodes from a snapshot; not Services, endpoints or statuses."""
        if not self._configurations:
            self._written_at = dict.fromkeys(snapshot.nodes, now)
        self._written_at = {node: self._written_at.get(node, 0) for node in snapshot.nodes}
        self._state = state = Decisions(snapshot, like_speakers=True)
        pods = {
            node: pod
            for node, pod in snapshot.installation.speakers.items()
            if pod.is_running and node in snapshot.nodes and self._only in ("", node)
        }
        component = f"speaker on {self._only}" if self._only else "speaker"
        self._obstacle = find_obstacle(snapshot, pods.values(), component=component)
        if any(node.is_plugin_restarting for node in snapshot.nodes.values()):
            self._obstacle = self._obstacle or _PLUGIN_RESTARTS
        self._version = min((_version_of(pod.image) for pod in pods.values()), default=())
        self._nodes = frozenset(() if self._obstacle else pods)
        self._start_election()
        self._due |= self._services
        self._due_prefixes.update(self._prefixes, *self._frr.values())
        self._configurations = {name: [] for name in self._configurations}
        self._stale = set()
        if self._obstacle:
            unknown = not_comparable(Subject.CONFIGURATION, self._obstacle)
            self._configurations["speakers"] = [unknown]
        for node in self._nodes:
            name = f"speaker-{node}"
            errors = (*state.pools.errors, *state.advertisements.errors, *state.bgp(node).errors)
            found, is_stale = compare_configuration(snapshot.state(name), errors)
            self._configurations[name] = [replace(found, nodes=frozenset({node}))]
            if is_stale:
                self._stale.add(node)

    def _start_election(self) -> None:
        """Prepare FerroLB's election; `compare` enters the Services that are due."""
        state = self._state
        self._sharers = Sharers(lambda key: self._read(key).endpoints, lb_class=state.view.lb_class)
        election = Election(state.view, self._sharers).under(state.current_rules)
        self._layer2 = Layer2(state, election, self._nodes)
        self._routes = Routes(state, election, self._nodes)

    def compare(self, *, now: float) -> Iterator[Compared]:
        """Compare MetalLB's announcements with FerroLB's where they changed or still differ."""
        due, self._due = self._due, set()
        for key in list(due):
            due |= self._sharers.on_service(key, self._read(key).service)
        for key in due:
            found = self._compare(key)
            if any(comparison.metallb for comparison in found):
                self._due.add(key)
            yield self._classify(str(key), found, now)
        if due:
            self._members = self._layer2.proven_members()
        yield from self._compare_prefixes(now)
        for name, found in self._configurations.items():
            yield self._classify(name, found, now)
        self._configurations = {
            name: comparisons for name, comparisons in self._configurations.items() if comparisons
        }

    def _compare(self, key: ServiceKey) -> list[Comparison]:
        service, _, interfaces, peers = self._read(key)
        self._due_prefixes.update(self._routes.prefixes_of(key))
        self._routes.forget(key)
        self._layer2.forget(key)
        if service is None or not (service.is_load_balancer and service.ingress):
            self._services.discard(key)
            return []
        self._services.add(key)
        if self._obstacle:
            return [not_comparable(Subject.NODE, self._obstacle)]
        found = self._require_status_objects(
            Subject.NODE, self._layer2.compare(service, interfaces)
        )
        found += self._require_status_objects(Subject.ROUTES, self._routes.compare(service, peers))
        self._due_prefixes.update(self._routes.prefixes_of(key))
        return [
            comparison
            for comparison in found
            if comparison.metallb or self._state.view.handles(service)
        ]

    def _compare_prefixes(self, now: float) -> Iterator[Compared]:
        is_used = self._state.snapshot.installation.bgp_type == "frr-k8s"
        due, self._due_prefixes = self._due_prefixes, set()
        for prefix in due if is_used else due & self._prefixes:
            found = self._routes.compare_prefix(prefix, self._frr) if is_used else []
            (self._prefixes.add if found else self._prefixes.discard)(prefix)
            if any(comparison.metallb for comparison in found):
                self._due_prefixes.add(prefix)
            yield self._classify(prefix, found, now)
        is_missing = is_used and any(
            node not in self._frr and self._state.bgp(node).peers for node in self._nodes
        )
        unknown = not_comparable(Subject.ROUTES, "a node has no readable FRRConfiguration")
        yield "prefixes", [unknown] if is_missing else []

    def _require_status_objects(
        self, subject: Subject, found: list[Comparison]
    ) -> list[Comparison]:
        kind, since = _STATUSES[subject]
        is_written = subject in self._seen or self._version >= since
        if not found or (is_written and kind not in self._state.snapshot.undefined):
            return found
        return [not_comparable(subject, f"no {kind} is readable; older MetalLBs write none")]

    def _classify(self, name: str, found: list[Comparison], now: float) -> Compared:
        """Refine the unexplained differences between MetalLB's and FerroLB's announcements.

        A difference is explained if MetalLB runs on a stale configuration. It gets more time before
        it is reported if MetalLB's speaker may be dead, or blocked in connecting to a BGP peer.
        """
        before = {subject: self._differing.pop((name, subject), now) for subject in self.subjects}
        classified = list(found)
        for index, comparison in enumerate(found):
            if comparison.result is not Result.UNEXPLAINED:
                continue
            since = self._differing[name, comparison.subject] = before[comparison.subject]
            if self._is_stale(comparison):
                classified[index] = replace(comparison, rule=Rule.INVALID_OBJECT)
            elif self._may_have_failed(comparison.nodes, since):
                classified[index] = replace(comparison, patience_s=SILENT_S)
            elif self._has_native_sessions(comparison.nodes):
                classified[index] = replace(comparison, patience_s=TRANSITION_S + _CONNECT_S)
        return name, classified

    def _is_stale(self, found: Comparison) -> bool:
        if found.subject is Subject.NODE:
            return bool(self._stale)
        return found.subject is not Subject.CONFIGURATION and found.nodes <= self._stale

    def _has_native_sessions(self, nodes: frozenset[NodeName]) -> bool:
        is_native = self._state.snapshot.installation.bgp_type in ("", "native")
        return is_native and any(self._state.bgp(node).peers for node in nodes)

    def _may_have_failed(self, nodes: frozenset[NodeName], since: float) -> bool:
        return nodes < self._state.running_speakers and not any(
            node in self._members or self._written_at.get(node, 0) >= since for node in nodes
        )


def _version_of(image: str) -> tuple[int, ...]:
    found = _VERSION.search(image)
    return tuple(map(int, found.groups())) if found else ()
