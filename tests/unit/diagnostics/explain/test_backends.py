"""What `explain` says of the way from a node to the Pods, on saved clusters."""

import json

import pytest
from tests.fakes.memory_api import merge
from tests.support.checking import ask
from tests.support.routing import bgp_ad, peer_object
from tests.support.saved import ask_saved
from tests.unit.diagnostics.explain.backends import HTTP, backend, policy, web
from tests.unit.diagnostics.explain.saved_objects import DOWN, ETH0, OURS, facts

pytestmark = pytest.mark.rule("ASK-1")

PODS_ONLY = {"from": [{"podSelector": {}}]}
OF_GATEWAY = {"metadata": {"ownerReferences": [{"kind": "GatewayClass", "name": "envoy"}]}}
LABELLED_BY_GATEWAY = {"metadata": {"labels": {"gateway.networking.k8s.io/gateway-name": "web"}}}
TO_ROUTER = {"name": "eth1", "subnets": ["10.99.0.0/24"], "forwards": False}


@pytest.fixture
def findings(tmp_path):
    def run(*objects):
        items = [*OURS, web(8080), backend(HTTP), *objects]
        words = ("explain", "default/web", "-ojson", f"--from={tmp_path}")
        answer = json.loads(ask_saved(tmp_path / "all.json", items, lambda: ask(*words)).text)
        return {one["code"]: one["severity"] for one in answer["findings"]}

    return run


@pytest.mark.parametrize(
    ("objects", "expected"),
    [
        ([], {}),
        ([web("http")], {}),
        ([web("http"), backend(HTTP, field="initContainers")], {}),
        ([web("http"), backend(name="older")], {}),
        ([web(9090), backend(name="silent")], {}),
        ([web("www"), backend(HTTP, app="other")], {}),
        ([web("http"), backend(HTTP, {**HTTP, "name": "metrics"})], {}),
        ([merge(web(8080, 8443), OF_GATEWAY)], {}),
        ([merge(web(8080, 8443), LABELLED_BY_GATEWAY)], {}),
        (
            [web(8080, 8443), backend(HTTP, {"containerPort": 9090})],
            {"targetPortNotDeclared": "ok"},
        ),
        ([web("www")], {"noTargetPort": "error"}),
        ([web("http"), backend({**HTTP, "protocol": "UDP"})], {"noTargetPort": "error"}),
        ([web("http", "www")], {"noTargetPort": "warning"}),
        ([web(None)], {"targetPortNotDeclared": "ok"}),
        ([backend({**HTTP, "protocol": "UDP"})], {"targetPortNotDeclared": "ok"}),
    ],
)
def test_target_ports(findings, objects, expected):
    assert findings(*objects) == expected


@pytest.mark.parametrize(
    ("policies", "is_limited"),
    [
        ([policy()], True),
        ([policy(PODS_ONLY)], True),
        ([policy({"from": [{"ipBlock": {"cidr": "10.0.0.0/8"}}]})], True),
        ([policy({"from": [{"ipBlock": {"cidr": "0.0.0.0/0", "except": ["10.0.0.0/8"]}}]})], True),
        ([policy({"ports": [{"port": 80}]})], True),
        ([policy({"ports": [{"port": 8080, "protocol": "UDP"}]})], True),
        ([policy({"ports": [{"port": "metrics"}]})], True),
        ([policy({})], False),
        ([policy({"from": [{"ipBlock": {"cidr": "0.0.0.0/0"}}]})], False),
        ([policy({"ports": [{"port": 8000, "endPort": 9000}]})], False),
        ([policy(), policy({"ports": [{"port": "http"}]}, name="open")], False),
        ([policy(policyTypes=["Egress"])], False),
        ([policy(podSelector={"matchLabels": {"app": "db"}})], False),
        ([policy(namespace="other")], False),
    ],
)
def test_network_policies(findings, policies, is_limited):
    assert findings(*policies) == ({"networkPolicy": "ok"} if is_limited else {})


@pytest.mark.parametrize(
    ("objects", "is_found"),
    [
        ([facts("n1", interfaces=[{**ETH0, "forwards": False}])], True),
        ([facts("n1", interfaces=[ETH0, TO_ROUTER])], False),
        (
            [
                peer_object(),
                bgp_ad(),
                facts("n1", interfaces=[ETH0, TO_ROUTER], sessions=[{**DOWN, "isUp": True}]),
            ],
            True,
        ),
    ],
)
def test_forwarding_matters_where_requests_arrive(findings, objects, is_found):
    assert ("noForwarding" in findings(*objects)) is is_found
