"""What users are told about a node that does not serve, and by which speaker."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.model import EventNote, EventType, FaultCause, FaultStage, NodeName, quote

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.decisions.election import Report
    from ferrolb.model import Fault

MAX_RELAYED: Final = 8
"""The most faults of other nodes in a speaker's ConfigurationState."""


class _Texts(NamedTuple):
    symptom: str
    cure: str


_TEXTS: Final = {
    FaultCause.PROBES: _Texts(
        "probes through its interface {} no longer pass, while they pass through another node",
        "check its firewall and CNI plugin, and restart its service proxy",
    ),
    FaultCause.SEGMENT: _Texts(
        "no host answers on its interface {} any more, while another node reaches one there",
        "check the VLANs of its switch port",
    ),
    FaultCause.PROXY: _Texts(
        "its service proxy is not healthy, or has stopped together with the kubelet",
        "check kube-proxy, or start k3s again",
    ),
    FaultCause.PODS: _Texts(
        "it has lost its routes to the Pods of other nodes",
        "restart its CNI plugin",
    ),
    FaultCause.FORWARDING: _Texts(
        "IP forwarding has been switched off on its interface {}",
        "set net.ipv4.ip_forward or net.ipv6.conf.all.forwarding to 1",
    ),
}


def symptom_of(fault: Fault) -> str:
    """Return what was seen of a node."""
    return _TEXTS[fault.cause].symptom.format(quote(fault.interface))


def cure_of(fault: Fault) -> str:
    """Return what will probably end a node's fault."""
    return _TEXTS[fault.cause].cure


def not_serving(node: NodeName, fault: Fault) -> EventNote:
    """Return the Warning for the Node."""
    effect = "Other nodes are preferred" if fault.stage is FaultStage.AVOIDED else "Nothing moves"
    return EventNote(
        EventType.WARNING,
        "nodeNotServing",
        f"{node} does not serve: {symptom_of(fault)}. {effect}. To end this, {cure_of(fault)}",
    )


def faults_to_relay(
    node: NodeName, reports: Mapping[NodeName, Report]
) -> list[tuple[NodeName, Fault]]:
    """Return the faults that `node` reports for speakers which may not reach the API server.

    A node without the service proxy's rules has lost the server's ClusterIP too, and notices that
    only after a minute. The first speaker by name that is not in doubt reports for all.
    """
    found = [
        (name, fault)
        for name, report in reports.items()
        for fault in report.findings.faults
        if fault.is_confirmed and (fault.cause is FaultCause.PROBES or not report.has_api)
    ]
    able = {name for name, report in reports.items() if report.has_api}
    faulty = {name for name, _ in found}
    reporter = min(able - faulty, default=None)
    if node != reporter:
        return []
    found.sort(key=lambda pair: pair[0])
    return found[:MAX_RELAYED]
