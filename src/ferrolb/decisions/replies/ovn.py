"""Finds out which requests OVN-Kubernetes serves without the node's netfilter and routes.

In its default gateway mode, "shared", the external bridge hands requests for a Service's ports
straight to OVN. Echo requests, and all that arrives on other interfaces, go to the host. In the
mode "local", which OpenShift calls `routingViaHost`, the bridge's requests go to the host too.
"""

from __future__ import annotations

from typing import Final

import msgspec

from ferrolb.decisions.config import OvnFacts

OVN_INTERFACE: Final = "ovn-k8s-mp0"
"""The management port, which every node of OVN-Kubernetes has."""

_OPENSHIFT_BRIDGE: Final = "br-ex"


class _Gateway(msgspec.Struct, frozen=True, rename="kebab"):
    mode: str = ""
    interface_id: str = ""
    """`BRIDGE_NODE`; a node's name has no underscore."""


class _Gateways(msgspec.Struct, frozen=True):
    default: _Gateway


def read_ovn_gateway(annotation: str) -> OvnFacts:
    """Parse a Node's `k8s.ovn.org/l3-gateway-config`; OpenShift's defaults fill what it lacks."""
    try:
        gateway = msgspec.json.decode(annotation, type=_Gateways).default
    except msgspec.DecodeError, RecursionError:
        gateway = _Gateway()
    bridge, _, _ = gateway.interface_id.rpartition("_")
    return OvnFacts(bridge=bridge or _OPENSHIFT_BRIDGE, routes_via_host=gateway.mode == "local")
