"""Follows a request to an announced Service, by the speakers' facts and by test connections."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import addresses_of
from ferrolb.diagnostics.explain import segment
from ferrolb.diagnostics.explain.catalogue import of_requests, of_services
from ferrolb.diagnostics.explain.catalogue.entry import names_in
from ferrolb.diagnostics.explain.clients import Symptom, is_proven
from ferrolb.diagnostics.explain.steps import (
    BROKEN_BY,
    MAY_BREAK,
    OF_ROUTED_CLIENTS,
    Result,
    Stage,
    Step,
)
from ferrolb.diagnostics.report import Severity, command, name_some
from ferrolb.model import Endpoints, Port

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.diagnostics.explain.catalogue import Entry, Finding
    from ferrolb.diagnostics.explain.checks.examination import Examination
    from ferrolb.diagnostics.explain.clients import Connection
    from ferrolb.diagnostics.explain.finding import Announcement
    from ferrolb.model import IPAddress, Service

_MAX_HOSTS: Final = 3
"""The most Pods in a suggested packet capture."""


def trace_of(
    examination: Examination,
    service: Service,
    *,
    ways: Sequence[Announcement],
    connections: Sequence[Connection] = (),
) -> Trace | None:
    """Return the trace to the address that fares worst; None if none is announced."""
    traces = (
        Trace(examination, service, ip=ip, ways=ways, connections=connections)
        for ip in addresses_of(service)
    )
    return max(
        (trace for trace in traces if trace.nodes),
        key=lambda trace: (trace.failure is not None, bool(trace.probes.silent)),
        default=None,
    )


class Trace:
    """What is known of each step on the way to one address of a Service."""

    def __init__(
        self,
        examination: Examination,
        service: Service,
        *,
        ip: IPAddress,
        ways: Sequence[Announcement],
        connections: Sequence[Connection],
    ) -> None:
        decisions = examination.decisions
        self._snapshot = decisions.snapshot
        self._faults = decisions.faults
        self._service = service
        self._ip = ip
        self._pod_nodes = self._snapshot.endpoints.get(service.key, Endpoints()).nodes
        self._connections = [each for each in connections if each.ip == ip]
        self.failure = next((each for each in self._connections if each.error), None)
        self._symptom = self.failure.symptom if self.failure else Symptom.NONE
        self._is_intermittent = self.failure is not None and self.failure.is_intermittent
        self._client = self.failure if self.failure and not self.failure.insider else None
        """The failed connection, if it has taken a client's way."""
        self._owners = {node for way in ways for node in way.places.get(str(ip), ())}
        """The nodes that announce the address on layer 2."""
        self._routing = {node for way in ways if not way.places for node in way.nodes}
        """The nodes that announce it by BGP."""
        self.nodes = sorted(self._owners | self._routing)
        self._facts = [decisions.facts[node] for node in self.nodes if node in decisions.facts]
        ports = (port.port for port in service.ports if port.protocol == "TCP")
        self._port = self.failure.port if self.failure else next(ports, 0)
        self.probes = examination.probes.about(service, ip, port=self._port, nodes=self.nodes)
        self._protocol = "ARP" if ip.version == 4 else "NDP"
        self._is_layer2 = bool(self._owners) or service.key in self._snapshot.layer2

    def steps(self, findings: Iterable[Finding]) -> list[Step]:
        """Return the steps in order; errors among the Service's findings count as evidence."""
        errors = (finding.code for finding in findings if finding.severity is Severity.ERROR)
        broken = {BROKEN_BY[code]: Result.FAILS for code in errors if code in BROKEN_BY}
        names = (self._protocol if self._is_layer2 else "route", "node", "Pod", "reply")
        return [*map(Step, names, (self._results | broken).values())]

    @cached_property
    def broken(self) -> Stage | None:
        """The first step that was seen to fail."""
        return next((stage for stage in Stage if self._results[stage] is Result.FAILS), None)

    def remark(self) -> Finding | None:
        """Return a remark if probes fail through an announcing node, and no client disproves it."""
        if not self.probes.silent or is_proven(self._connections):
            return None
        entry = of_requests.PROBES_UNANSWERED
        if self.probes.controls:
            entry = of_requests.PROBES_END_AT_NODE
        elif self._are_pod_nodes_failing:
            entry = of_requests.PROBES_END_AT_POD_NODE
        elif self._are_pods_silent:
            entry = of_requests.PROBES_END_AT_POD
        looks = [command("ferrolb", "explain", "node", node) for node in sorted(self._pod_nodes)]
        return entry.with_values(self._values() | {"fix": looks[:_MAX_HOSTS]})

    def why_not_connected(self) -> Finding | None:
        """Return where the test connection was lost, with a command that decides the question."""
        if self.failure is None:
            return None
        remark = self.remark()
        suspects = (
            "the path of the reply, or a firewall or policy that drops only the traffic of clients"
        )
        if self._results[Stage.ARRIVAL] is not Result.OK:
            suspects = f"the route from here, {suspects}"
        key = self._service.key
        values = {
            "result": self.failure.describe(),
            "insider": self.failure.insider,
            "mac": self.failure.mac,
            "probes": remark.text if remark else "",
            "suspects": suspects,
            "fix": command(
                *("kubectl", "describe", "endpointslices", "-n", key.namespace),
                *("-l", f"kubernetes.io/service-name={key.name}"),
            ),
        }
        return (self._arrival_fault or self._later_fault()).with_values(self._values() | values)

    def is_explained_by(self, finding: Finding) -> bool:
        """Return whether a finding can be the cause of the failed test connection."""
        stages = MAY_BREAK.get(finding.code, set(Stage) if self.broken is None else set())
        if finding.code in OF_ROUTED_CLIENTS and not self._may_be_routed(finding):
            return False
        if finding.entry is of_services.OUTSIDE_SOURCE_RANGES:
            return True
        is_undeclared = finding.entry is of_services.TARGET_PORT_NOT_DECLARED
        if is_undeclared and finding.values["port"] != Port("TCP", self._port):
            return False
        if self.broken is not None:
            return self.broken in stages
        if self._client is None or self._symptom is Symptom.REFUSED or self._is_intermittent:
            return Stage.POD in stages
        return not (is_undeclared and self.probes.answering)

    def _may_be_routed(self, finding: Finding) -> bool:
        """Return False if this machine is in the subnet of an interface that a finding names."""
        if self._client is None or self._client.source is None:
            return False
        named = {*names_in([finding.values.get("name"), finding.values.get("names")])}
        source = self._client.source
        near = (each for facts in self._facts for each in segment.interfaces_for(facts, source))
        return named.isdisjoint(interface.name for interface in near)

    @cached_property
    def _results(self) -> dict[Stage, Result]:
        if is_proven(self._connections):
            return dict.fromkeys(Stage, Result.OK)
        if self._client and self._symptom is Symptom.STALLED:
            return dict.fromkeys(Stage, Result.OK) | {Stage.REPLY: Result.FAILS}
        return {
            Stage.ARRIVAL: self._arrival_result(),
            Stage.NODE: self._node_result(),
            Stage.POD: self._pod_result(),
            Stage.REPLY: Result.UNKNOWN,
        }

    def _arrival_result(self) -> Result:
        if self._arrival_fault:
            return Result.FAILS
        if any(not (each.error or each.insider) for each in self._connections):
            return Result.OK
        if self._client and (self._is_intermittent or self._is_announcer_mac(self._client.mac)):
            return Result.OK
        # the speakers' counters prove nothing: a node may have asked, or the reply may be lost
        return Result.UNKNOWN

    def _node_result(self) -> Result:
        probes = self.probes
        if probes.silent and probes.controls:
            return self._silence_result()
        if probes.silent and self._are_pod_nodes_failing:
            return Result.FAILS
        if self._is_intermittent:  # the way to one Pod may be broken, while probes reach the others
            return Result.UNKNOWN
        return Result.OK if probes.forwarding.issuperset(self.nodes) else Result.UNKNOWN

    def _pod_result(self) -> Result:
        is_refused = self._symptom is Symptom.REFUSED
        if self.probes.answering:
            return Result.UNKNOWN if is_refused or self._is_intermittent else Result.OK
        if self._connections and self.failure is None:
            return Result.OK
        if is_refused:
            return Result.FAILS
        return self._silence_result() if self._are_pods_silent else Result.UNKNOWN

    def _silence_result(self) -> Result:
        """Return what silent probes prove. A Pod's node applies a NetworkPolicy to their source."""
        may_be_policy = self.probes.silent <= self._pod_nodes and self._client is None
        return Result.UNKNOWN if may_be_policy else Result.FAILS

    @property
    def _are_pods_silent(self) -> bool:
        """Whether the Service is silent through nodes that forward to other Services' Pods."""
        has_other_cause = self.probes.controls or self._are_pod_nodes_failing
        return bool(self.probes.silent & self.probes.forwarding) and not has_other_cause

    @property
    def _are_pod_nodes_failing(self) -> bool:
        """Whether the forwarding check has found fault with every node that has one of its Pods."""
        return bool(self._pod_nodes) and all(
            any(fault.is_confirmed for fault in self._faults.get(node, ()))
            for node in self._pod_nodes
        )

    @cached_property
    def _arrival_fault(self) -> Entry | None:
        """What shows that a client's request has not been sent to an announcing node."""
        client = self._client
        if client is None or client.is_intermittent:
            return None
        # a node without routes to the Pods reports the same as a router
        is_unrouted = client.symptom is Symptom.NO_ROUTE and not self.probes.silent
        if client.source is None or (is_unrouted and not client.mac):
            return of_requests.NO_ROUTE
        if client.symptom is Symptom.UNRESOLVED:
            return of_requests.UNRESOLVED if self._is_layer2 else of_requests.ROUTE_NOT_USED
        # speakers report only the MAC addresses of interfaces with a subnet
        knows_macs = any(segment.interfaces_for(facts, client.source) for facts in self._facts)
        is_foreign = bool(client.mac) and knows_macs and not self._is_announcer_mac(client.mac)
        # if there is another cause, that host may be a working ARP proxy
        has_other_cause = bool(self.probes.silent) or client.symptom is Symptom.STALLED
        return (
            of_requests.OTHER_MAC if self._owners and is_foreign and not has_other_cause else None
        )

    def _later_fault(self) -> Entry:
        if self._is_intermittent and self.broken not in {Stage.NODE, Stage.REPLY}:
            return of_requests.INTERMITTENT_BY_ROUTE if self._routing else of_requests.INTERMITTENT
        if self._symptom is Symptom.REFUSED and self.broken is not Stage.NODE:
            return of_requests.REFUSED
        if self.broken is Stage.REPLY:
            return of_requests.STALLED
        if self.probes.silent:
            return of_requests.LOST_WITH_PROBES
        if self._client is None:
            return of_requests.LOST_INSIDE
        counts = [facts.questions_for(self._ip) for facts in self._facts]
        is_unasked = bool(counts) and all(each and not each.asked for each in counts)
        if is_unasked and self._owners == set(self.nodes) and not self._client.mac:
            return of_requests.LOST_UNASKED
        is_sound = self._results[Stage.NODE] is self._results[Stage.POD] is Result.OK
        return of_requests.LOST_ON_THE_WAY if is_sound else of_requests.LOST

    def _is_announcer_mac(self, mac: str) -> bool:
        macs = (interface.mac for facts in self._facts for interface in facts.interfaces)
        return bool(mac) and mac in macs

    def _values(self) -> dict[str, object]:
        ip = self._ip
        samples = self._snapshot.endpoint_samples.get(self._service.key, ())
        pods = [address for address in samples if (":" in address) == (ip.version == 6)]
        return {
            "service": self._service.key,
            "node": sorted(self.probes.silent) or self.nodes,
            "announcers": self.nodes,
            "others": sorted(self.probes.controls),
            "pod_nodes": sorted(self._pod_nodes) or "the host of the endpoint",
            "ip": ip,
            "port": self._port,
            "hosts": " or ".join(f"host {host}" for host in (ip, *pods[:_MAX_HOSTS])),
            "protocol": self._protocol,
            "resolution": f"arp host {ip}" if ip.version == 4 else "icmp6",
            "family": f"ipv{ip.version}",
            "client": (self._client and self._client.source) or "CLIENT",
            "next_hops": self._next_hops_advice(),
            "elsewhere": self._elsewhere_advice(),
        }

    def _next_hops_advice(self) -> str:
        if not self._routing:
            return ""
        return of_requests.COMPARE_NEXT_HOPS.format(
            nodes=name_some(sorted(self._routing)), family=f"ipv{self._ip.version}", ip=self._ip
        )

    def _elsewhere_advice(self) -> str:
        """Return the advice to use the nodes through which this very Service answers, if any."""
        if not (self.probes.silent and self.probes.answering):
            return ""
        text = of_requests.ANNOUNCE_ELSEWHERE.format(nodes=name_some(sorted(self.probes.answering)))
        return text + (of_requests.OWN_GUESTS if self.probes.silent <= self._pod_nodes else "")
