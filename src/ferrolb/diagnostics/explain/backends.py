"""Finds target ports and NetworkPolicies that keep a Service's traffic from reaching its Pods."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import parse_selectors
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import Entry, Finding, of_services
from ferrolb.diagnostics.report import Severity
from ferrolb.model import Json, JsonObject, Port, Service, array_at, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.snapshot import Backend, Backends, Snapshot

_EVERYWHERE: Final = ("0.0.0.0/0", "::/0")


def about_backends(snapshot: Snapshot, service: Service) -> Iterator[Finding]:
    """Yield findings about a Service's target ports and NetworkPolicies, if Pods were read."""
    backends = snapshot.backends.get(service.key)
    if backends is None or not backends.pods:
        return
    limiting: set[str] = set()
    for port, target in backends.targets.items():
        led = [(pod, to) for pod in backends.pods if (to := pod.target(port.protocol, target))]
        if not led:
            found = _target_port_finding(of_services.NO_TARGET_PORT, service, backends, port)
            yield found if len(backends.targets) == 1 else found.rated(Severity.WARNING)
        elif not backends.is_gateway and all(pod.ports and to not in pod.ports for pod, to in led):
            yield _target_port_finding(
                of_services.TARGET_PORT_NOT_DECLARED, service, backends, port
            )
        limiting.update(name for pod, to in led for name in _limiting_policies(backends, pod, to))
    if limiting:
        yield of_services.NETWORK_POLICY(service=service.key, names=sorted(limiting))


def are_backends_unread(snapshot: Snapshot, service: Service) -> bool:
    """Return whether a Service with an address selects Pods that were not read."""
    has_pods = service.is_load_balancer and bool(service.ingress and service.selector)
    return has_pods and service.key not in snapshot.backends


def _target_port_finding(entry: Entry, service: Service, backends: Backends, port: Port) -> Finding:
    """Return a finding about a wrong `targetPort`, with a fix if the Pods offer only one port."""
    declared = sorted({pod_port for pod in backends.pods for pod_port in pod.ports}, key=str)
    ref = kubectl.ref_of(service)
    fix = ""
    if (
        len(possible := [pod_port for pod_port in declared if pod_port.protocol == port.protocol])
        == 1
    ):
        index = [*backends.targets].index(port)
        fix = kubectl.set_field(ref, f"ports/{index}/targetPort", possible[0].port)
    return entry(
        service=service.key,
        port=port,
        target=str(backends.targets[port]),
        declared=declared or ["none"],
        ref=ref,
        fix=fix,
    )


def _limiting_policies(backends: Backends, pod: Backend, port: Port) -> list[str]:
    """Return the policies that isolate a Pod, unless one of them opens the port to everybody."""
    isolating = [policy for policy in backends.policies if _isolates(policy, pod)]
    rules = (rule for policy in isolating for rule in array_at(policy, "spec", "ingress"))
    if any(_admits_everybody(rule) and _covers(rule, pod, port) for rule in rules):
        return []
    return [text_at(policy, "metadata", "name") for policy in isolating]


def _isolates(policy: JsonObject, pod: Backend) -> bool:
    written = object_at(policy, "spec", "podSelector")
    selectors = parse_selectors([written], path="spec", field="podSelector").selectors
    kinds = array_at(policy, "spec", "policyTypes") or ["Ingress"]
    return "Ingress" in kinds and any(selector.matches(pod.labels) for selector in selectors)


def _admits_everybody(rule: Json) -> bool:
    sources = array_at(rule, "from")
    return not sources or any(
        text_at(source, "ipBlock", "cidr") in _EVERYWHERE
        and not array_at(source, "ipBlock", "except")
        for source in sources
    )


def _covers(rule: Json, pod: Backend, port: Port) -> bool:
    def matches(entry: JsonObject) -> bool:
        first, last = entry.get("port"), entry.get("endPort")
        if (text_at(entry, "protocol") or "TCP") != port.protocol:
            return False
        if isinstance(first, int):
            return first <= port.port <= (last if isinstance(last, int) else first)
        return not first or first in pod.ports.get(port, ())

    entries = array_at(rule, "ports")
    return not entries or any(matches(object_at(entry)) for entry in entries)
