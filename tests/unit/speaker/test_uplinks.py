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
        ({"ens3": {"mac": MAC, **PORT}}, {"ens3": "br-ex"}),
        (
            {
                "bond0": {"kind": "bond", "mac": MAC},
                "bond0.20": {"kind": "vlan", "mac": MAC, **PORT},
                "bond0.30": {"kind": "vlan", "mac": MAC, "subnets": SUBNET},
            },
            {"bond0.20": "br-ex", "bond0.30": "bond0.30"},
        ),
        ({"ens3": {"mac": MAC, **PORT}, "ens4": PORT}, {"ens3": "br-ex", "ens4": "br-ex"}),
        ({"ens3": PORT, "ens4": {"subnets": SUBNET}}, {}),
        ({"ens3": {"mac": MAC}}, {}),
    ],
    ids=["NIC", "VLANs of a bond", "bond of Open vSwitch", "another MAC", "no port"],
)
def test_each_device_is_found_with_the_interface_that_it_leads_to(more, expected):
    interfaces = [
        KernelInterface(index=index, name=name, **{"mac": OTHER} | fields)
        for index, (name, fields) in enumerate((NODE | more).items(), 1)
    ]
    found = find_uplinks(interfaces, bridge="br-ex")
    assert {one.name: interfaces[one.interface - 1].name for one in found} == expected
