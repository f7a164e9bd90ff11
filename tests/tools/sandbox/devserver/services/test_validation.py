"""What is refused in a Service, and in which words."""

from typing import Any

import pytest

from ferrolb.sandbox.devserver.services.preparation import prepare_service_create
from ferrolb.sandbox.devserver.services.ranges import ServiceRanges


def errors(metadata: Any = None, /, **spec: Any) -> list[str]:
    obj: Any = {
        "metadata": {"name": "web", **(metadata or {})},
        "spec": {"ports": [{"port": 80}], **spec},
    }
    return [str(error) for error in prepare_service_create(obj, ServiceRanges()).errors]


def ports(*entries: Any) -> Any:
    return {"ports": [{"port": 80 + i, "name": f"p{i}"} | e for i, e in enumerate(entries)]}


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"ports": []}, "spec.ports: Required value"),
        (
            {"ports": [{"port": 65536, "targetPort": 1}]},
            "spec.ports[0].port: Invalid value: 65536: must be between 1 and 65535, inclusive",
        ),
        (
            {"ports": [{"port": 0, "targetPort": 1}]},
            "spec.ports[0].port: Invalid value: 0: must be between 1 and 65535, inclusive",
        ),
        (
            {"ports": [{"port": 1, "targetPort": 70000}]},
            "spec.ports[0].targetPort: Invalid value: 70000: "
            "must be between 1 and 65535, inclusive",
        ),
        (ports({}, {"name": ""}), "spec.ports[1].name: Required value"),
        (ports({}, {"name": "p0"}), 'spec.ports[1].name: Duplicate value: "p0"'),
        (
            ports({}, {"port": 80}),
            'spec.ports[1]: Duplicate value: {"AppProtocol":null,"Name":"","NodePort":0,"Port":80,'
            '"Protocol":"TCP","TargetPort":0}',
        ),
        (
            ports({"protocol": "ICMP"}),
            'spec.ports[0].protocol: Unsupported value: "ICMP": '
            'supported values: "SCTP", "TCP", "UDP"',
        ),
        (
            ports({"nodePort": 30001}),
            "spec.ports[0].nodePort: Forbidden: may not be used when `type` is 'ClusterIP'",
        ),
        (
            {"type": "LoadBalancer", "clusterIP": "None"},
            'spec.clusterIPs[0]: Invalid value: "None": '
            "may not be set to 'None' for LoadBalancer services",
        ),
        (
            {"type": "NodePort", "clusterIP": "None"},
            'spec.clusterIPs[0]: Invalid value: "None": '
            "may not be set to 'None' for NodePort services",
        ),
        ({"type": "ExternalName"}, "spec.externalName: Required value"),
        (
            {"type": "ExternalName", "externalName": "x", "ipFamilies": ["IPv4"]},
            "spec.ipFamilies: Forbidden: may not be set for ExternalName services",
        ),
        (
            {"type": "Balancer"},
            'spec.type: Unsupported value: "Balancer": supported values: '
            '"ClusterIP", "ExternalName", "LoadBalancer", "NodePort"',
        ),
        (
            {"sessionAffinity": "Cookie"},
            'spec.sessionAffinity: Unsupported value: "Cookie": '
            'supported values: "ClientIP", "None"',
        ),
        (
            {
                "sessionAffinity": "ClientIP",
                "sessionAffinityConfig": {"clientIP": {"timeoutSeconds": 86401}},
            },
            "spec.sessionAffinityConfig.clientIP.timeoutSeconds: Invalid value: 86401: "
            "must be greater than 0 and less than 86400",
        ),
        (
            {"externalIPs": ["1.2.3"]},
            'spec.externalIPs[0]: Invalid value: "1.2.3": '
            "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)",
        ),
        (
            {"externalIPs": ["192.0.2.1", "::"]},
            'spec.externalIPs[1]: Invalid value: "::": may not be unspecified (::)',
        ),
        (
            {"externalIPs": ["::1"]},
            'spec.externalIPs[0]: Invalid value: "::1": '
            "may not be in the loopback range (127.0.0.0/8, ::1/128)",
        ),
        (
            {"externalIPs": ["169.254.1.1"]},
            'spec.externalIPs[0]: Invalid value: "169.254.1.1": '
            "may not be in the link-local range (169.254.0.0/16, fe80::/10)",
        ),
        (
            {"externalIPs": ["224.0.0.5"]},
            'spec.externalIPs[0]: Invalid value: "224.0.0.5": '
            "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)",
        ),
        (
            {"loadBalancerSourceRanges": ["10.0.0.0/8"]},
            "spec.LoadBalancerSourceRanges: Forbidden: "
            "may only be used when `type` is 'LoadBalancer'",
        ),
        (
            {"type": "LoadBalancer", "loadBalancerSourceRanges": ["10.0.0.0/33"]},
            'spec.LoadBalancerSourceRanges[0]: Invalid value: "10.0.0.0/33": '
            "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)",
        ),
        (
            {"allocateLoadBalancerNodePorts": False},
            "spec.allocateLoadBalancerNodePorts: Forbidden: "
            "may only be used when `type` is 'LoadBalancer'",
        ),
        (
            {"loadBalancerClass": "x.io/y"},
            "spec.loadBalancerClass: Forbidden: may only be used when `type` is 'LoadBalancer'",
        ),
        (
            {"externalTrafficPolicy": "Local"},
            'spec.externalTrafficPolicy: Invalid value: "Local": '
            "may only be set for externally-accessible services",
        ),
        (
            {"type": "NodePort", "externalTrafficPolicy": "Near"},
            'spec.externalTrafficPolicy: Unsupported value: "Near": '
            'supported values: "Cluster", "Local"',
        ),
        (
            {"healthCheckNodePort": 30001},
            "spec.healthCheckNodePort: Invalid value: 30001: may only be set when `type` is "
            "'LoadBalancer' and `externalTrafficPolicy` is 'Local'",
        ),
        (
            {"internalTrafficPolicy": "Near"},
            'spec.internalTrafficPolicy: Unsupported value: "Near": '
            'supported values: "Cluster", "Local"',
        ),
        (
            {"trafficDistribution": "Near"},
            'spec.trafficDistribution: Unsupported value: "Near": supported values: '
            '"PreferClose", "PreferSameZone", "PreferSameNode"',
        ),
        ({"selector": {"a": 1}}, "spec.selector.a: Invalid value: 1: must be a string"),
    ],
)
def test_invalid_service_is_refused(spec, expected):
    assert errors(**spec) == [expected]
