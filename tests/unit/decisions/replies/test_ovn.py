"""What a speaker learns from OVN-Kubernetes' annotation on its Node."""

import json

import pytest

from ferrolb.decisions.replies import read_ovn_gateway
from ferrolb.platform.kube import decode_node


@pytest.mark.parametrize(
    ("text", "bridge", "routes_via_host"),
    [
        ('{"default": {"mode": "shared", "interface-id": "breth0_n1"}}', "breth0", False),
        ('{"default": {"mode": "local", "interface-id": "br_a_n1", "vlan-id": "0"}}', "br_a", True),
        ('{"default": {"mode": "local"}}', "br-ex", True),
        ('{"default": 1}', "br-ex", False),
        ("", "br-ex", False),
    ],
)
def test_the_annotation_names_bridge_and_mode(text, bridge, routes_via_host):
    node = {"metadata": {"name": "n1", "annotations": {"k8s.ovn.org/l3-gateway-config": text}}}
    gateway = read_ovn_gateway(decode_node(json.dumps(node).encode()).metadata.ovn_gateway)
    assert gateway.bridge == bridge
    assert gateway.routes_via_host == routes_via_host
