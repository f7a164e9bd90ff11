"""The real kube-proxy on the lab's nodes: what it needs beside itself, and when it serves."""

from __future__ import annotations

import asyncio
from functools import partial
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.lab.network.namespaces import must_run, run_in

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.sandbox.lab.network.topology import NodeHost
    from ferrolb.sandbox.lab.supervising.programs import Program

TABLE: Final = "ferrolb-pods"

MASQUERADE: Final = "0x4000"
"""kube-proxy's own mark on packets whose source is to become the node's (bit 14, its default)."""

_POLL_S: Final = 0.1


def program_name(node: NodeHost) -> str:
    """Return what a node's kube-proxy is called among the lab's programs."""
    return f"kube-proxy-{node.name}"


def delivery_rules(node: NodeHost) -> str:
    """Return the table that hides the client from a pod of the node itself.

    kube-proxy masquerades what leaves the node. The lab's pods are in their node's own namespace,
    so what is for them does not leave it.
    """
    return (
        f"table inet {TABLE} {{\n"
        " chain deliver { type nat hook input priority 100; policy accept;\n"
        f"  meta nfproto ipv4 meta mark and {MASQUERADE} == {MASQUERADE} snat ip to {node.ipv4}\n"
        f"  meta nfproto ipv6 meta mark and {MASQUERADE} == {MASQUERADE} snat ip6 to {node.ipv6}\n"
        " }\n"
        "}\n"
    )


async def prepare_nodes(nodes: Sequence[NodeHost]) -> None:
    """Write what each node needs beside its kube-proxy.

    Raises:
        LabError: `nft` refused it.
    """
    for node in nodes:
        await must_run(node.name, ["nft", "-f", "-"], stdin=delivery_rules(node))


async def await_serving(programs: Mapping[NodeHost, Program]) -> None:
    """Wait until every kube-proxy has written its rules of both families.

    Raises:
        LabError: one has ended, or takes too long.
    """
    await asyncio.gather(
        *(
            program.reaches(partial(_has_rules, node), lacking="wrote no rules", every_s=_POLL_S)
            for node, program in programs.items()
        )
    )


async def _has_rules(node: NodeHost) -> bool:
    listed = await run_in(node.name, ["nft", "list", "tables"])
    return all(f"table {family} kube-proxy\n" in listed.stdout for family in ("ip", "ip6"))
