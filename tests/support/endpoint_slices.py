"""Builds EndpointSlices for the rules about dead nodes."""


def slice_of(service, nodes, family="IPv4", **conditions):
    endpoints = [
        {"nodeName": node, "conditions": conditions, "targetRef": {"kind": "Pod", "name": node}}
        for node in nodes
    ]
    labels = {"kubernetes.io/service-name": service}
    return {
        "metadata": {"labels": labels},
        "addressType": family,
        "ports": [{"port": 8080}],
        "endpoints": endpoints,
    }
