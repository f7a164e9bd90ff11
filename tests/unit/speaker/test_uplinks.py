"""Where the rules that keep connections go on a node of OVN-Kubernetes."""

from ipaddress import ip_network

import pytest

from ferrolb.platform.net import KernelInterface
from ferrolb.speaker.connections.uplinks import find_uplinks

MAC, OTHER = bytes.fromhex("020000000001"), bytes.fromhex("020000000002")
SUBNET = frozenset({ip_network("10.0.0.0/24")})
PORT = {"master": 1}
NODE = {
    "ovs-system": {"kind": "openvswitch"},
    "br-ex": {"kind": "openvswitch", "mac": MAC, "subnets": SUBNET},
    "ovn-k8s-mp0": {"kind": "openvswitch", "subnets": SUBNET},
    "genev_sys_6081": {"kind": "geneve", **PORT},
}


@pytest.mark.parametrize(
    ("more", "expected"),
    [
        ({"ens3": {"mac": MAC, **PORT}}, ["ens3"]),
        (
            {
                "bond0": {"kind": "bond", "mac": MAC},
                "bond0.20": {"kind": "vlan", "mac": MAC, **PORT},
                "bond0.30": {"kind": "vlan", "mac": MAC, "subnets": SUBNET},
            },
            ["bond0.20"],
        ),
        ({"ens3": PORT, "ens4": {"mac": MAC, **PORT}}, ["ens4", "ens3"]),
        ({"ens3": PORT, "ens4": {"subnets": SUBNET}}, []),
        ({"ens3": {"mac": MAC}}, []),
    ],
    ids=["NIC", "VLANs of a bond", "bond of Open vSwitch", "another MAC", "no port"],
)
def test_the_bridges_ports_are_found_and_first_that_with_its_mac_address(more, expected):
    interfaces = [
        KernelInterface(index=index, name=name, **{"mac": OTHER} | fields)
        for index, (name, fields) in enumerate((NODE | more).items(), 1)
    ]
    found = find_uplinks(interfaces, bridge="br-ex")
    assert [(one.name, one.mac) for one in found] == [(name, MAC) for name in expected]
