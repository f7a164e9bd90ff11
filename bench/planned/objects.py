"""A column's pools, advertisements, peers and Services."""

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Final

from bench.objects import POOL_NAMESPACE
from bench.planned import router
from bench.planned.columns import Column
from bench.planned.targets import POD_PORT, POOLS, PORT, Target, targets_of
from ferrolb.model import JsonObject
from ferrolb.sandbox.demo.routers import ASN, NODES_ASN

_BFD: Final = {"receiveInterval": 300, "transmitInterval": 300, "detectMultiplier": 6}
"""Twice the usual multiplier, because nodes and router share a few cores."""


def configuration(column: Column) -> Iterator[JsonObject]:
    for protocol, ranges in POOLS.items():
        addresses = [ranges[family] for family in column.families(protocol)]
        yield _resource("IPAddressPool", protocol, {"addresses": addresses})
    annotations: JsonObject = {}
    session: JsonObject = {"myASN": NODES_ASN, "peerASN": ASN}
    if column.follows_manual:
        annotations["ferrolb.io/failback"] = "never"
        session |= {"bfdProfile": "standard", "enableGracefulRestart": True}
        yield _resource("BFDProfile", "standard", _BFD)
    yield _resource("L2Advertisement", "l2", {"ipAddressPools": ["l2"]}, annotations=annotations)
    yield _resource("BGPAdvertisement", "bgp", {"ipAddressPools": ["bgp"]})
    for family in column.families("bgp"):
        peer = {**session, "peerAddress": router.ADDRESSES[family]}
        yield _resource("BGPPeer", f"router{family}", peer, version="v1beta2")


def services(column: Column) -> Iterator[JsonObject]:
    for _, group in groupby(targets_of(column), key=lambda target: target.service):
        targets = list(group)
        yield _service(targets, "TCP")
        if targets[0].has_udp:
            yield _service(targets, "UDP")


def _service(targets: Sequence[Target], transport: str) -> JsonObject:
    first = targets[0]
    annotations = {"metallb.io/loadBalancerIPs": ",".join(target.ip for target in targets)}
    if first.has_udp:
        annotations["metallb.io/allow-shared-ip"] = first.service
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": f"{first.service}-{transport.lower()}", "annotations": annotations},
        "spec": {
            "type": "LoadBalancer",
            "externalTrafficPolicy": first.policy,
            "ipFamilyPolicy": "RequireDualStack" if len(targets) > 1 else "SingleStack",
            "selector": {"app": "web"},
            "ports": [{"protocol": transport, "port": PORT, "targetPort": POD_PORT}],
        },
    }


def _resource(
    kind: str,
    name: str,
    spec: JsonObject,
    *,
    version: str = "v1beta1",
    annotations: JsonObject | None = None,
) -> JsonObject:
    return {
        "apiVersion": f"metallb.io/{version}",
        "kind": kind,
        "metadata": {"name": name, "namespace": POOL_NAMESPACE, "annotations": annotations or {}},
        "spec": spec,
    }
