"""A healthy cluster of any size, with all that its controller and speakers would have written.

No program runs in it. Half of the Services are announced on layer 2, and half by BGP. Each has one
Pod and `externalTrafficPolicy: Local`, so one node announces it.
"""

from collections.abc import Iterator
from datetime import UTC, datetime
from enum import Enum, auto
from ipaddress import IPv4Address, IPv4Network
from typing import Final

import ferrolb
from bench.large_objects import worker_name, worker_object
from bench.objects import POOL_NAMESPACE, cluster_ip, service_name
from ferrolb.decisions.config import (
    ASN_FROM_LABEL,
    PEER_VALUES,
    SEVERAL_ADDRESSES,
    SOURCE_FROM,
    AddressFacts,
    GossipFacts,
    InterfaceFacts,
    NodeFacts,
    PeerValueFacts,
    SessionFacts,
    facts_condition,
)
from ferrolb.model import Json, JsonObject, object_at
from ferrolb.platform import kube

type Item = tuple[kube.Resource, JsonObject]

TEAMS: Final = 50
"""The namespaces over which the Services are spread."""

_POOLS: Final = {"lan": IPv4Network("10.51.0.0/16"), "routed": IPv4Network("198.18.0.0/16")}
_ROUTERS: Final = {"a": "10.48.0.1", "b": "10.48.0.2"}
_ASN: Final = 64512
_MARK: Final = "ferrolb/1 #8 /300 +flows +judge +pods"
_ASN_LABEL: Final = "example.com/asn"
_SOURCES: Final = "10.50.0.0/16"
_SINCE: Final = datetime(2026, 1, 1, tzinfo=UTC)
_STAMP: Final = f"{_SINCE:%Y-%m-%dT%H:%M:%SZ}"


class Peering(Enum):
    """How the nodes get their two BGP sessions."""

    SHARED = auto()
    ANNOTATED = auto()
    """The shared BGPPeers take the AS number and the source address from each node."""
    PER_NODE = auto()


def team_of(number: int) -> str:
    """Return the namespace of the Service of this number."""
    return f"team-{number % TEAMS}"


def namespaces() -> Iterator[Item]:
    """Yield the namespaces of the Services."""
    return (_item(kube.NAMESPACES, team_of(number)) for number in range(TEAMS))


def _installation(nodes: int) -> Iterator[Item]:
    """Yield the Nodes, the programs' Pods, the controller's report, and the advertisements."""
    yield _program_pod("controller", "controller", 0)
    yield _state("controller", "poolReconcilerValid", {"metallb.io/component-type": "controller"})
    yield _own(kube.L2_ADVERTISEMENTS, "lan", spec={"ipAddressPools": ["lan"]})
    yield _own(kube.BGP_ADVERTISEMENTS, "routed", spec={"ipAddressPools": ["routed"]})
    for number in range(nodes):
        node = worker_object(number)
        object_at(node, "metadata", "labels")[_ASN_LABEL] = str(_ASN + 1 + number)
        yield kube.NODES, _head(kube.NODES) | node
        yield _program_pod("speaker", f"speaker-{number}", number)


def _pools(services: int) -> Iterator[Item]:
    """Yield the pools, which have counted so many Services."""
    for name, network in _POOLS.items():
        status: JsonObject = {
            "assignedIPv4": services // 2,
            "availableIPv4": network.num_addresses - services // 2,
            "assignedIPv6": 0,
            "availableIPv6": 0,
        }
        spec: JsonObject = {"addresses": [str(network)]}
        yield _own(kube.IP_ADDRESS_POOLS, name, spec=spec, status=status)


def peers(nodes: int, peering: Peering) -> Iterator[Item]:
    """Yield the BGPPeers."""
    annotations: JsonObject = {}
    if peering is Peering.ANNOTATED:
        annotations = {ASN_FROM_LABEL: _ASN_LABEL, SOURCE_FROM: _SOURCES}
    for node in range(nodes if peering is Peering.PER_NODE else 1):
        for name, address in _routers_of(node, peering).items():
            spec: JsonObject = {"myASN": _ASN, "peerASN": 64500, "peerAddress": address}
            if peering is Peering.PER_NODE:
                labels: JsonObject = {"kubernetes.io/hostname": worker_name(node)}
                spec |= {
                    "sourceAddress": _node_ip(node),
                    "nodeSelectors": [{"matchLabels": labels}],
                }
            meta: JsonObject = {"namespace": POOL_NAMESPACE, "annotations": annotations}
            yield _item(kube.BGP_PEERS, name, meta, spec=spec)


def routing(nodes: int, services: int, peering: Peering) -> Iterator[Item]:
    """Yield all that depends on the peering: BGPPeers, speakers' reports, ServiceBGPStatuses."""
    yield from peers(nodes, peering)
    yield from (_report(node, peering) for node in range(nodes))
    for number in range(1, services, 2):
        names: list[Json] = [*_routers_of(number % nodes, peering)]
        yield _announcement(kube.SERVICE_BGP_STATUSES, number, number % nodes, peers=names)


def _report(node: int, peering: Peering) -> Item:
    name = worker_name(node)
    asn = _ASN + 1 + node if peering is Peering.ANNOTATED else _ASN
    sessions = (
        SessionFacts(peer=peer, address=address, my_asn=asn, is_up=True, since=_SINCE)
        for peer, address in _routers_of(node, peering).items()
    )
    values = (
        PeerValueFacts(
            peer=peer,
            my_asn=asn,
            my_asn_label=_ASN_LABEL,
            source=_node_ip(node),
            source_from=_SOURCES,
        )
        for peer in _routers_of(node, peering)
    )
    mac = f"02:fe:00:00:{node >> 8:02x}:{node & 255:02x}"
    facts = NodeFacts(
        node=name,
        pod=f"speaker-{node}",
        version=ferrolb.__version__,
        started=_SINCE,
        written=_SINCE,
        features=(SEVERAL_ADDRESSES, PEER_VALUES),
        gossip=GossipFacts(port=7946, mark=_MARK, forwarding_check="move"),
        interfaces=(InterfaceFacts(name="eth0", mac=mac, subnets=("10.48.0.0/14",)),),
        addresses=(_node_ip(node),),
        interface_addresses=(AddressFacts(address=_node_ip(node), interface="eth0"),),
        peer_values=tuple(values if peering is Peering.ANNOTATED else ()),
        sessions=tuple(sessions),
    )
    found = facts_condition(facts)
    labels: JsonObject = {"metallb.io/component-type": "speaker", "metallb.io/node-name": name}
    condition = _condition(found.type, found.message)
    return _state(f"speaker-{name}", "configReconcilerValid", labels, condition)


def _served(number: int, *, nodes: int) -> Iterator[Item]:
    """Yield a Service with an address, its Pod and its EndpointSlice."""
    name, team, node = service_name(number), team_of(number), number % nodes
    pool = _pool_of(number)
    ingress: JsonObject = {"ip": str(_POOLS[pool][1 + number // 2])}
    annotations: JsonObject = {"metallb.io/ip-allocated-from-pool": pool}
    yield _service(number, annotations, status={"loadBalancer": {"ingress": [ingress]}})
    ip = str(IPv4Address("10.200.0.1") + number)
    container: JsonObject = {"name": "web", "image": "web", "ports": [{"containerPort": 8080}]}
    yield _pod({"name": name, "namespace": team, "labels": {"app": name}}, container, node, ip)
    endpoint: JsonObject = {
        "addresses": [ip],
        "nodeName": worker_name(node),
        "conditions": {"ready": True, "serving": True, "terminating": False},
        "targetRef": {"kind": "Pod", "namespace": team, "name": name},
    }
    yield _item(
        kube.ENDPOINT_SLICES,
        name,
        {"namespace": team, "labels": {"kubernetes.io/service-name": name}},
        addressType="IPv4",
        ports=[{"name": "", "port": 8080, "protocol": "TCP"}],
        endpoints=[endpoint],
    )


def _announcement(resource: kube.Resource, number: int, node: int, **more: Json) -> Item:
    name, team = service_name(number), team_of(number)
    labels: JsonObject = {
        kube.NODE_LABEL: worker_name(node),
        "metallb.io/service-name": name,
        "metallb.io/service-namespace": team,
    }
    status: JsonObject = {"node": worker_name(node), "serviceName": name, "serviceNamespace": team}
    return _own(resource, name, labels, spec={}, status=status | more)


def pending(number: int) -> Item:
    """Return a Service that asks for an address which no pool has."""
    wanted = IPv4Address("100.64.0.1") + number
    return _service(number, {"metallb.io/loadBalancerIPs": str(wanted)})


def whole(nodes: int, services: int, peering: Peering = Peering.SHARED) -> Iterator[Item]:
    """Yield all objects of a cluster."""
    yield from (*namespaces(), *_installation(nodes), *_pools(services))
    yield from routing(nodes, services, peering)
    for number in range(services):
        yield from _served(number, nodes=nodes)
        if _pool_of(number) == "lan":
            yield _announcement(kube.SERVICE_L2_STATUSES, number, number % nodes)


def _pool_of(number: int) -> str:
    return "routed" if number % 2 else "lan"


def _node_ip(node: int) -> str:
    return f"10.50.{node >> 8}.{node & 255}"


def _routers_of(node: int, peering: Peering) -> dict[str, str]:
    return {
        f"{worker_name(node) if peering is Peering.PER_NODE else 'router'}-{side}": address
        for side, address in _ROUTERS.items()
    }


def _head(resource: kube.Resource) -> JsonObject:
    return {"apiVersion": resource.api_version, "kind": resource.kind}


def _item(resource: kube.Resource, name: str, meta: Json = None, **rest: Json) -> Item:
    metadata = {"name": name, "creationTimestamp": _STAMP} | object_at(meta)
    return resource, {**_head(resource), "metadata": metadata, **rest}


def _own(resource: kube.Resource, name: str, labels: Json = None, **rest: Json) -> Item:
    return _item(resource, name, {"namespace": POOL_NAMESPACE, "labels": labels or {}}, **rest)


def _condition(kind: str, message: str = "") -> JsonObject:
    return {
        "type": kind,
        "status": "True",
        "reason": "Reconciled",
        "message": message,
        "lastTransitionTime": _STAMP,
    }


def _state(name: str, validity: str, labels: JsonObject, *conditions: Json) -> Item:
    status: JsonObject = {"result": "Valid", "conditions": [_condition(validity), *conditions]}
    return _own(kube.CONFIGURATION_STATES, name, labels, status=status)


def _service(number: int, annotations: JsonObject, **rest: Json) -> Item:
    name = service_name(number)
    spec: JsonObject = {
        "type": "LoadBalancer",
        "externalTrafficPolicy": "Local",
        "allocateLoadBalancerNodePorts": False,
        "clusterIP": cluster_ip(number),
        "ipFamilies": ["IPv4"],
        "selector": {"app": name},
        "ports": [{"port": 80, "protocol": "TCP", "targetPort": 8080}],
    }
    meta: JsonObject = {"namespace": team_of(number), "annotations": annotations}
    return _item(kube.SERVICES, name, meta, spec=spec, **rest)


def _program_pod(component: str, name: str, node: int) -> Item:
    labels: JsonObject = {"app": "metallb", "component": component}
    image = f"localhost/ferrolb-{component}:{ferrolb.__version__}"
    meta: JsonObject = {"name": name, "namespace": POOL_NAMESPACE, "labels": labels}
    return _pod(meta, {"name": component, "image": image}, node, _node_ip(node))


def _pod(meta: JsonObject, container: JsonObject, node: int, ip: str) -> Item:
    status: JsonObject = {
        "phase": "Running",
        "podIP": ip,
        "podIPs": [{"ip": ip}],
        "conditions": [{"type": "Ready", "status": "True"}],
    }
    spec: JsonObject = {"nodeName": worker_name(node), "containers": [container]}
    return _item(kube.PODS, str(meta["name"]), meta, spec=spec, status=status)
