"""What events and `ferrolb explain` say about a node that does not serve."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.model import EventNote, EventType, FaultCause, FaultStage, quote

if TYPE_CHECKING:
    from ferrolb.model import Fault

_TEXTS: Final = {
    FaultCause.PROBES: (
        "probes through its interface {} no longer pass, while they pass through another node",
        "check its firewall and CNI plugin, and restart its service proxy",
    ),
    FaultCause.SEGMENT: (
        "no host answers on its interface {} any more, while another node reaches one there",
        "check the VLANs of its switch port",
    ),
    FaultCause.PROXY: (
        "its service proxy is not healthy, or has stopped together with the kubelet",
        "check kube-proxy, or start k3s again",
    ),
    FaultCause.PODS: (
        "it has lost its routes to the Pods of other nodes",
        "restart its CNI plugin",
    ),
    FaultCause.FORWARDING: (
        "IP forwarding has been switched off on its interface {}",
        "set net.ipv4.ip_forward or net.ipv6.conf.all.forwarding to 1",
    ),
}


def symptom_of(fault: Fault) -> str:
    """Return what was seen of a node."""
    return _TEXTS[fault.cause][0].format(quote(fault.interface))


def cure_of(fault: Fault) -> str:
    """Return what will probably end a node's fault."""
    return _TEXTS[fault.cause][1]


def not_serving(fault: Fault) -> EventNote:
    """Return the Warning for the Node."""
    effect = "Other nodes are preferred" if fault.stage is FaultStage.AVOIDED else "Nothing moves"
    return EventNote(
        EventType.WARNING,
        "nodeNotServing",
        f"this node does not serve: {symptom_of(fault)}. {effect}. To end this, {cure_of(fault)}",
    )
