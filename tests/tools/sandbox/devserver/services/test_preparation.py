"""What becomes of a Service when it is created, updated, and its status written."""

from copy import deepcopy
from ipaddress import ip_network
from typing import Any

import pytest

from ferrolb.sandbox.devserver.services.preparation import (
    prepare_service_create,
    prepare_service_status,
    prepare_service_update,
)
from ferrolb.sandbox.devserver.services.ranges import ServiceRanges


def dual() -> ServiceRanges:
    return ServiceRanges([ip_network("10.96.0.0/24"), ip_network("fd00::/120")])


def single() -> ServiceRanges:
    return ServiceRanges([ip_network("10.96.0.0/24")])


def service(**spec: Any) -> Any:
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "web", "namespace": "default"},
        "spec": {"selector": {"app": "web"}, "ports": [{"port": 80}], **spec},
    }


def create(obj: Any, ranges: ServiceRanges | None = None) -> Any:
    """Create and store; the errors as texts when refused."""
    ranges = ranges or dual()
    before = deepcopy(obj)
    prepared = prepare_service_create(obj, ranges)
    assert obj == before, "the caller's object is left alone"
    if prepared.errors:
        return [str(error) for error in prepared.errors]
    ranges.replace(None, prepared.obj)
    return prepared.obj


def update(obj: Any, old: Any, ranges: ServiceRanges) -> Any:
    before = deepcopy((obj, old))
    prepared = prepare_service_update(obj, old, ranges)
    assert (obj, old) == before
    if prepared.errors:
        return [str(error) for error in prepared.errors]
    ranges.replace(old, prepared.obj)
    return prepared.obj


def spec(created: Any) -> Any:
    assert isinstance(created, dict), created
    return created["spec"]


def families(made: Any) -> Any:
    made = spec(made)
    return (
        made["ipFamilyPolicy"],
        made["ipFamilies"],
        [
            item if item == "None" else item.rpartition(":" if ":" in item else ".")[0]
            for item in made["clusterIPs"]
        ],
    )


V4 = "10.96.0"


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        (
            {"ipFamilyPolicy": "RequireDualStack"},
            'spec.ipFamilyPolicy: Invalid value: "RequireDualStack": '
            "this cluster is not configured for dual-stack services",
        ),
        (
            {"ipFamilies": ["IPv6"]},
            'spec.ipFamilies[0]: Invalid value: "IPv6": not configured on this cluster',
        ),
        (
            {"clusterIP": "fd00::1"},
            'spec.clusterIPs[0]: Invalid value: ["fd00::1"]: '
            "IPv6 is not configured on this cluster",
        ),
    ],
)
def test_family_that_the_cluster_lacks(given, expected):
    assert create(service(**given), single()) == [expected]


def test_exhausted_ranges_are_internal_errors():
    ranges = ServiceRanges([ip_network("10.0.0.0/30")], range(30000, 30002))
    create(service(type="NodePort"), ranges)
    local = service(type="LoadBalancer", externalTrafficPolicy="Local")
    assert create(local, ranges) == [
        "spec.healthCheckNodePort: Internal error: "
        "failed to allocate a HealthCheck NodePort 0: range is full"
    ]
    create(service(type="NodePort"), ranges)
    assert create(service(), ranges) == [
        "spec.clusterIPs: Internal error: failed to allocate a serviceIP: range is full"
    ]
    headful = ServiceRanges([ip_network("10.0.0.0/24")], range(30000, 30000))
    assert create(service(type="NodePort"), headful) == [
        "spec.ports[0].nodePort: Internal error: failed to allocate a nodePort: range is full"
    ]


# --- updates


def test_new_node_port_while_leaving_node_port_is_refused():
    ranges = dual()
    old = create(service(type="NodePort"), ranges)
    changed = deepcopy(old)
    changed["spec"] |= {"type": "ClusterIP"}
    changed["spec"]["ports"][0]["nodePort"] = 30001
    assert update(changed, old, ranges) == [
        "spec.ports[0].nodePort: Forbidden: may not be used when `type` is 'ClusterIP'"
    ]


def test_external_name_with_another_cluster_ip_is_refused():
    ranges = dual()
    old = create(service(), ranges)
    changed = deepcopy(old)
    changed["spec"] |= {
        "type": "ExternalName",
        "externalName": "example.com",
        "clusterIP": "10.96.0.99",
        "clusterIPs": ["10.96.0.99"],
    }
    assert update(changed, old, ranges) == [
        "spec.clusterIPs: Forbidden: may not be set for ExternalName services"
    ]


def test_prefer_dual_stack_survives_a_change_of_the_cluster():
    narrow = single()
    old = create(service(ipFamilyPolicy="PreferDualStack"), narrow)
    wide = dual()
    wide.replace(None, old)
    assert families(update(old, old, wide)) == ("PreferDualStack", ["IPv4"], [V4])


@pytest.mark.parametrize("operation", ["create", "update"])
@pytest.mark.parametrize(
    ("obj", "expected"),
    [
        ({"spec": []}, "spec: Invalid value: []: spec in body must be of type object"),
        (
            service(type=1),
            "spec.type: Invalid value: 1: spec.type in body must be of type string",
        ),
        (
            service(ports={}),
            "spec.ports: Invalid value: {}: spec.ports in body must be of type array",
        ),
        (
            service(ports=[1]),
            "spec.ports[0]: Invalid value: 1: spec.ports[0] in body must be of type object",
        ),
        (
            service(ports=[{"port": True}]),
            "spec.ports[0].port: Invalid value: true: "
            "spec.ports[0].port in body must be of type integer",
        ),
        (
            service(clusterIPs=[1]),
            "spec.clusterIPs[0]: Invalid value: 1: "
            "spec.clusterIPs[0] in body must be of type string",
        ),
    ],
)
def test_wrong_json_types_are_refused(operation, obj, expected):
    ranges = dual()
    made = create(obj) if operation == "create" else update(obj, create(service(), ranges), ranges)
    assert made == [expected]


# --- status


def status(ingress: Any, kind: str = "LoadBalancer") -> Any:
    old = create(service(type=kind))
    sent = deepcopy(old)
    sent["status"] = {"loadBalancer": {"ingress": ingress}}
    sent["spec"] = {"type": "Nonsense"}
    sent["metadata"]["annotations"] = {"a": "b"}
    prepared = prepare_service_status(sent, old)
    assert sent["spec"] == {"type": "Nonsense"}, "the caller's object is left alone"
    if prepared.errors:
        return [str(error) for error in prepared.errors]
    assert prepared.obj["spec"] == old["spec"]
    assert prepared.obj["metadata"] == sent["metadata"]
    made: Any = prepared.obj["status"]
    return made["loadBalancer"]["ingress"]


@pytest.mark.parametrize(
    ("ingress", "expected"),
    [
        ([{"ip": "192.0.2.1"}], [{"ip": "192.0.2.1", "ipMode": "VIP"}]),
        (
            [{"ip": "2001:db8::1", "ipMode": "Proxy"}],
            [{"ip": "2001:db8::1", "ipMode": "Proxy"}],
        ),
        ([{"hostname": "lb.example.com"}], [{"hostname": "lb.example.com"}]),
        ([], []),
        (
            [{"ip": "192.0.2"}],
            [
                'status.loadBalancer.ingress[0].ip: Invalid value: "192.0.2": '
                "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)"
            ],
        ),
        (
            [{"ip": 7}],
            ["status.loadBalancer.ingress[0].ip: Invalid value: 7: must be a string"],
        ),
        (
            [{"ip": "192.0.2.1", "ipMode": "X"}],
            [
                'status.loadBalancer.ingress[0].ipMode: Unsupported value: "X": '
                'supported values: "Proxy", "VIP"'
            ],
        ),
        (
            [{"hostname": "a", "ipMode": "VIP"}],
            [
                "status.loadBalancer.ingress[0].ipMode: Forbidden: "
                "may not be specified when `ip` is not set"
            ],
        ),
        (
            [{"hostname": "192.0.2.1"}],
            [
                'status.loadBalancer.ingress[0].hostname: Invalid value: "192.0.2.1": '
                "must be a DNS name, not an IP address"
            ],
        ),
        ([7], ["status.loadBalancer.ingress[0]: Invalid value: 7: must be an object"]),
        ({"a": 1}, ['status.loadBalancer.ingress: Invalid value: {"a":1}: must be a list']),
    ],
)
def test_load_balancer_status(ingress, expected):
    assert status(ingress) == expected
