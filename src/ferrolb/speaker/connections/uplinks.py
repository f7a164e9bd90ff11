"""Finds the devices on which the clients' frames enter a node of OVN-Kubernetes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.connections import Uplink

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.platform.net import KernelInterface

OVS_DATAPATH: Final = "ovs-system"
"""The master of all ports of Open vSwitch's kernel datapath, whatever their bridge."""

_NIC_KINDS: Final = frozenset({"", "bond", "team", "vlan"})


def find_uplinks(interfaces: Collection[KernelInterface], *, bridge: str) -> tuple[Uplink, ...]:
    """Return the external bridge's ports.

    The first has the bridge's MAC address, as OVN-Kubernetes arranges it; else there are none.
    The kernel does not say to which bridge a port belongs, so each NIC of Open vSwitch is listed.
    A lost carrier changes nothing: SYNs must be recorded as soon as it returns.
    """
    by_name = {one.name: one for one in interfaces}
    if bridge not in by_name or OVS_DATAPATH not in by_name:
        return ()
    external = by_name[bridge]
    ports = [
        one
        for one in interfaces
        if one.master == by_name[OVS_DATAPATH].index
        and one.kind != "openvswitch"
        and (one.mac == external.mac or one.kind in _NIC_KINDS)
    ]
    if not any(port.mac == external.mac for port in ports):
        return ()
    ports.sort(key=lambda port: port.mac != external.mac)
    return tuple(Uplink(port.index, port.name, external.mac) for port in ports)
