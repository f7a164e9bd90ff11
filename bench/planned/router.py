"""FRR as the router between the client and the nodes, for both IP versions."""

from dataclasses import replace
from typing import Final

from ferrolb.sandbox.demo.routers import ASN, NODES_ASN, find_router, run
from ferrolb.sandbox.lab import Lab

ADDRESSES: Final = {4: "10.99.0.2", 6: "fd00:99::2"}

_BY_ADDRESSES_AND_PORTS: Final = ("fib_multipath_hash_fields=0x37", "fib_multipath_hash_policy=3")
"""Policy 1 would use the hash of the client's socket, which changes when TCP repeats a packet."""


def start_router(lab: Lab, *, has_bfd: bool) -> None:
    frr = find_router("FRR")
    files = {**frr.files, "/run/frr/bgpd.conf": _configuration(lab, has_bfd=has_bfd)}
    replace(frr, files=files).start(lab)
    for family in ADDRESSES:
        for setting in _BY_ADDRESSES_AND_PORTS:
            run(lab, "router", ["sysctl", f"net.ipv{family}.{setting}"])


def _configuration(lab: Lab, *, has_bfd: bool) -> str:
    lines = [
        f"router bgp {ASN}",
        f"bgp router-id {ADDRESSES[4]}",
        "no bgp ebgp-requires-policy",
        "no bgp default ipv4-unicast",
    ]
    for node in lab.status().nodes:
        for family, address in (("ipv4", node.ipv4), ("ipv6", node.ipv6)):
            lines.append(f"neighbor {address} remote-as {NODES_ASN}")
            if has_bfd:
                lines.append(f"neighbor {address} bfd")
            lines.append(f"address-family {family} unicast")
            lines.append(f"neighbor {address} activate")
            lines.append("exit-address-family")
    return "\n".join(lines) + "\n"
