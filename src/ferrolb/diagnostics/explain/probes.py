"""What the speakers' probes show about one port of a Service."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.forwarding import PodPath, path_through, pod_nodes_of
from ferrolb.diagnostics.explain.clients import shuts_out
from ferrolb.diagnostics.explain.finding import age_s
from ferrolb.diagnostics.explain.gossip import cut_off_nodes, silent_nodes
from ferrolb.diagnostics.explain.silent_endpoints import stranded_services
from ferrolb.model import BadAddress, Endpoints, NodeName, ProbeOutcome

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ferrolb.decisions.config import LaneFacts
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress, Port, Service

_REPORT_DELAY_S: Final = 4.0
"""Until speakers report that probes pass again. The API's times are whole seconds."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProbeEvidence:
    """The nodes with each result. One about which its probers disagree has none."""

    answering: frozenset[NodeName]
    """Nodes through which the Service answers, announcing or not."""
    forwarding: frozenset[NodeName]
    """Announcing nodes through which some Service answers that takes the same way."""
    silent: frozenset[NodeName]
    """Announcing nodes through which the Service is silent, or else all that take its way."""
    controls: frozenset[NodeName]
    """Nodes through which those silent Services answer."""


class ProbeReports:
    """The probe results of all running speakers, without failures that a silent node explains."""

    def __init__(self, decisions: Decisions) -> None:
        self._decisions = decisions
        self._lanes: dict[str, list[LaneFacts]] = defaultdict(list)
        self._answered: dict[tuple[str, int], set[NodeName]] = defaultdict(set)
        self._silent: dict[tuple[str, int], set[NodeName]] = defaultdict(set)
        # by node and pool, from speakers of 0.8, which report nothing finer
        self._outcomes: dict[tuple[str, str], set[str]] = defaultdict(set)
        apart = cut_off_nodes(decisions)
        stranded = {str(ip) for each in stranded_services(decisions) for ip in addresses_of(each)}
        has_silent_node = bool(silent_nodes(decisions))
        for prober in probers(decisions):
            facts = decisions.facts[prober]
            for lane in facts.lanes:
                if lane.node not in apart:
                    self._add(_without(lane, stranded) if has_silent_node else lane)
            for probe in () if facts.lanes else facts.probes:
                self._outcomes[probe.node, probe.pool].add(probe.seen)
        self.suspects = {
            *(node for node, lanes in self._lanes.items() if any(map(_is_dead, lanes))),
            *(node for (node, _), seen in self._outcomes.items() if ProbeOutcome.SILENT in seen),
        }
        """The nodes with a lane in which some speaker's probes all fail."""

    def _add(self, lane: LaneFacts) -> None:
        self._lanes[lane.node].append(lane)
        for destination in lane.answered:
            self._answered[destination].add(NodeName(lane.node))
        for destination in lane.silent:
            self._silent[destination].add(NodeName(lane.node))

    def about(
        self, service: Service, ip: IPAddress, *, port: int, nodes: Collection[NodeName]
    ) -> ProbeEvidence:
        """Return the results for a TCP port of an address that `nodes` announce."""
        destination = (str(ip), port)
        pool = self._decisions.view.pool_of(service, (ip,)) or ""
        endpoints = self._decisions.snapshot.endpoints.get(service.key, Endpoints())
        pod_nodes = pod_nodes_of(endpoints, is_local=service.is_local)
        forwarding: set[NodeName] = set()
        silent = self._silent[destination].intersection(nodes) - self._answered[destination]
        controls = self._answering_nodes(destination)
        for node in nodes:
            path = path_through(node, pod_nodes, is_local=service.is_local)
            lanes = [
                lane
                for lane in self._lanes[node]
                if lane.version == ip.version and pool in lane.pools
            ]
            same = [lane for lane in lanes if lane.path == path.name.lower()]
            # the way to remote Pods includes all that local ones need
            comparable = lanes if path is PodPath.LOCAL else same
            # topology hints can put the Service into a shorter lane
            is_answering = node in self._answering_nodes(destination)
            if is_answering or any(lane.answered for lane in comparable):
                forwarding.add(node)
                continue
            # on the Pods' own node, another Service may be silent by its own NetworkPolicy
            others = set() if path is PodPath.LOCAL else self._controls_of(same)
            controls |= others
            is_pool_silent = bool(port) and self._outcomes[node, pool] == {ProbeOutcome.SILENT}
            if others or is_pool_silent or any(lane.is_exhausted for lane in same):
                silent.add(node)
        if silent and (self._shuts_out_probers(service, ip) or self._has_just_changed(service)):
            silent.clear()
        return ProbeEvidence(
            answering=frozenset(self._answering_nodes(destination)),
            forwarding=frozenset(forwarding),
            silent=frozenset(silent),
            controls=frozenset(controls - silent),
        )

    def is_answered(self, ip: IPAddress, port: Port) -> bool:
        """Return whether a port of an address answers probes through some node."""
        return port.protocol == "TCP" and bool(self._answering_nodes((str(ip), port.port)))

    def _answering_nodes(self, destination: tuple[str, int]) -> set[NodeName]:
        return self._answered[destination] - self._silent[destination]

    def _controls_of(self, lanes: Iterable[LaneFacts]) -> set[NodeName]:
        """Return the nodes through which the silent Services of these lanes answer."""
        return {
            node for lane in lanes for each in lane.silent for node in self._answering_nodes(each)
        }

    def _has_just_changed(self, service: Service) -> bool:
        """Return whether the reports may be older than a Service's endpoints or its nodes."""
        snapshot = self._decisions.snapshot
        ages = (age_s(snapshot, time) for time in snapshot.writes.times(service.key, ()))
        return any(age is not None and abs(age) < _REPORT_DELAY_S for age in ages)

    def _shuts_out_probers(self, service: Service, ip: IPAddress) -> bool:
        return any(
            shuts_out(service, source)
            for addresses in self._decisions.snapshot.node_addresses.values()
            for source in addresses
            if not isinstance(source, BadAddress) and source.version == ip.version
        )


def probers(decisions: Decisions) -> set[NodeName]:
    """Return the nodes whose reports on probes are current, and say something about the others."""
    gaps = decisions.gaps
    unreliable = gaps.silent.union(gaps.without_api, gaps.outdated, cut_off_nodes(decisions))
    return decisions.facts.keys() - unreliable


def _without(lane: LaneFacts, ips: Collection[str]) -> LaneFacts:
    """Forget the silence of these addresses, which may also be what has exhausted the lane."""
    silent = tuple(each for each in lane.silent if each[0] not in ips)
    return replace(lane, silent=silent, is_exhausted=False)


def _is_dead(lane: LaneFacts) -> bool:
    return not lane.answered and (lane.is_exhausted or bool(lane.silent))
