"""A Pod network like Flannel's: a VXLAN device on each node, with fixed entries for the others."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.lab.network.namespaces import must_run
from ferrolb.sandbox.lab.network.topology import INTERFACE

if TYPE_CHECKING:
    from ferrolb.sandbox.lab.network.topology import NodeHost, Topology

DEVICE: Final = "flannel.1"


async def join_overlay(topology: Topology, node: NodeHost) -> None:
    """Give a node its device, and routes to the Pods of all others."""
    tunnel = f"vxlan id 1 local {node.ipv4} dev {INTERFACE} dstport 8472 nolearning"
    lines = [f"link add {DEVICE} address {_mac(node)} up type {tunnel}\n"]
    lines += (f"address add {pods[0]} dev {DEVICE}\n" for pods in node.pods)
    others = [other for other in topology.nodes if other != node]
    for other in others:
        for pods in other.pods:
            lines.append(f"neighbour add {pods[0]} lladdr {_mac(other)} dev {DEVICE}\n")
            lines.append(f"route add {pods} via {pods[0]} dev {DEVICE} onlink\n")
    await must_run(node.name, ["ip", "-batch", "-"], stdin=lines[0])
    ends = "".join(f"fdb add {_mac(other)} dev {DEVICE} dst {other.ipv4}\n" for other in others)
    await must_run(node.name, ["bridge", "-batch", "-"], stdin=ends)
    await must_run(node.name, ["ip", "-batch", "-"], stdin="".join(lines[1:]))


async def leave_overlay(node: NodeHost) -> None:
    """Delete a node's device with its routes, as a reboot does."""
    await must_run(node.name, ["ip", "link", "delete", DEVICE])


def _mac(node: NodeHost) -> str:
    return f"02:fe:00:00:f1:{node.number:02x}"
