"""Describes a cluster as one dict, and each change as a merge patch for it.

A key is "Kind name" or "Kind namespace/name". "Links n1" has a node's interfaces, and
"Flags speaker", "Flags gossip" and "Flags controller" have fields of the programs' options.
"Flags n1" has those of one node's speaker.
"""

from base64 import b64encode
from functools import reduce

from tests.fakes.memory_api import merge
from tests.fakes.memory_hosts import GATEWAY
from tests.fakes.memory_router import ASN

from ferrolb.decisions.election import elect
from ferrolb.model import parse_address
from ferrolb.speaker.options import CheckMode, FailoverProfile

OWN = "metallb-system"
NODES = ("n1", "n2", "n3")
_ADDRESSES = (f"10.0.0.{host}" for host in range(1, 99))
IP, SECOND_IP, *_ = (ip for ip in _ADDRESSES if elect(parse_address(ip), NODES, scores={}) == NODES)
"""The hash ranks the nodes for them as n1, n2, n3."""

STRANGER = bytes.fromhex("02dd00000001")
WEB = "Service default/web"
SECOND = "Service default/www"
POOL = "IPAddressPool p"
LAYER2 = "L2Advertisement a"
ROUTES = "BGPAdvertisement b"
PEER = "BGPPeer r"
SELECTED = [{"matchLabels": {"chosen": "yes"}}]
INVALID = [{"matchExpressions": [{"key": "a", "operator": "Near"}]}]
SHARING = "metallb.io/allow-shared-ip"


def joined(*patches):
    """Return one patch with the effect of all, deletions included."""

    def join(old, new):
        if isinstance(old, dict) and isinstance(new, dict):
            return old | {name: join(old.get(name), value) for name, value in new.items()}
        return new

    return reduce(join, patches, {})


def spec(key, **fields):
    return {key: {"spec": fields}}


def status(key, **fields):
    return {key: {"status": fields}}


def annotated(key, name, value="true"):
    name = name if "/" in name else f"ferrolb.io/{name}"
    return {key: {"metadata": {"annotations": {name: value}}}}


def labelled(key, name="chosen", value="yes"):
    return {key: {"metadata": {"labels": {name: value}}}}


def condition(name, kind, value):
    return status(f"Node {name}", conditions=[{"type": kind, "status": value}])


def flags(program, **fields):
    return {f"Flags {program}": fields}


def link(node, name, *addresses, **fields):
    return {f"Links {node}": {name: fields | ({"addresses": addresses} if addresses else {})}}


def node_addresses(name, *ips):
    return status(f"Node {name}", addresses=[{"type": "InternalIP", "address": ip} for ip in ips])


def node_ip(name):
    return f"10.0.9.{name[1:]}"


def machine(name):
    """Return a node without the Pod of a speaker."""
    return joined(
        node_addresses(name, node_ip(name)),
        condition(name, "Ready", "True"),
        link(name, "eth0", f"{node_ip(name)}/16"),
    )


def dual_stack(name):
    return link(name, "eth0", f"{node_ip(name)}/16", f"fd00:99::9:{name[1:]}/64")


def speaker_pod(name):
    return joined(
        labelled(f"Pod {name}", "component", "speaker"),
        spec(f"Pod {name}", nodeName=name),
        status(f"Pod {name}", phase="Running", podIP=node_ip(name)),
    )


def node(name):
    return machine(name) | speaker_pod(name)


def pod_ip(node):
    return f"10.244.{node[1:]}.1"


def pods(*nodes, of="web", terminating=()):
    endpoints = [
        {
            "nodeName": name,
            "addresses": [pod_ip(name)],
            "targetRef": {"kind": "Pod", "name": f"{of}-{name}", "uid": name},
            "conditions": {
                "ready": name not in terminating,
                "serving": True,
                "terminating": name in terminating,
            },
        }
        for name in nodes
    ]
    key = f"EndpointSlice default/{of}"
    ports = [{"port": 8080, "protocol": "TCP"}]
    return joined(
        labelled(key, "kubernetes.io/service-name", of),
        {key: {"addressType": "IPv4", "endpoints": endpoints, "ports": ports}},
    )


def portless_pods(*nodes, of="web"):
    """Kubernetes lists Pods that lack the named `targetPort` in a slice without ports."""
    [fields] = pods(*nodes, of=of).values()
    return {f"EndpointSlice default/{of}-portless": fields | {"ports": []}}


def service(name, *, port=80, **fields):
    usual = {
        "type": "LoadBalancer",
        "clusterIPs": ["10.96.0.1"],
        "ipFamilyPolicy": "SingleStack",
        "ports": [{"port": port, "protocol": "TCP"}],
    }
    return spec(f"Service default/{name}", **usual | fields) | pods("n1", "n2", of=name)


def assigned(key, *ips, pool="p"):
    ingress = status(key, loadBalancer={"ingress": [{"ip": ip} for ip in ips]})
    return joined(ingress, annotated(key, "metallb.io/ip-allocated-from-pool", pool))


def password(text):
    data = {"password": b64encode(text.encode()).decode()}
    return {"Secret word": {"type": "kubernetes.io/basic-auth", "data": data}}


USUAL = joined(
    {"Namespace default": {}, "Pod c1": {}, LAYER2: {"spec": {}}},
    node("n1"),
    node("n2"),
    spec(POOL, addresses=[f"{IP}/32"]),
    service("web"),
)
"""n1 answers for the one address of the one Service."""

TWO_ADDRESSES = spec(POOL, addresses=[f"{IP}/32", f"{SECOND_IP}/32"])
LOCAL = spec(WEB, externalTrafficPolicy="Local")
FAILBACK = annotated(LAYER2, "failback", "immediate")
MAINTENANCE = annotated("Node n1", "maintenance")
CORDON = spec("Node n1", unschedulable=True)
NO_GOSSIP = flags("speaker", gossip=False)
SLOW_FAILOVER = flags("gossip", failover_profile=FailoverProfile.METALLB)
NO_PROBES = flags("gossip", forwarding_check=CheckMode.OFF)
KEEPING = flags("speaker", keeps_connections=True)
NOT_KEEPING = flags("speaker", keeps_connections=False)
REPLY_VIA = annotated(LAYER2, "reply-via", f"{GATEWAY}/16")
PING = annotated(LAYER2, "answer-ping")
BGP = {LAYER2: None} | spec(ROUTES) | spec(PEER, myASN=64500, peerASN=ASN, peerAddress=str(GATEWAY))
BFD = spec("BFDProfile quick", receiveInterval=100) | spec(PEER, bfdProfile="quick")
FRR_K8S = BGP | flags("speaker", bgp_type="frr-k8s")
PASSWORD = spec(PEER, password="secret")  # noqa: S106
SECRET_PASSWORD = spec(PEER, passwordSecret={"name": "word", "namespace": OWN})
SHARERS = joined(
    service("www", port=81, externalTrafficPolicy="Local"),
    assigned(SECOND, IP),
    *(annotated(key, name) for key in (WEB, SECOND) for name in (SHARING, "share-with-other-pods")),
    FAILBACK,
)
WEBHOOKS = "ValidatingWebhookConfiguration metallb-webhook-configuration"
CALLED = {"clientConfig": {"service": {"name": "metallb-webhook-service", "namespace": OWN}}}

_CLUSTER_SCOPED = (
    "CustomResourceDefinition",
    "FRRNodeState",
    "Namespace",
    "Node",
    "ValidatingWebhookConfiguration",
)


def plural_of(kind):
    return "communities" if kind == "Community" else f"{kind.lower()}s"


def locate(key):
    """Return an object's plural, and its namespace and name."""
    kind, path = key.split()
    namespace, _, name = path.rpartition("/")
    return plural_of(kind), ("" if kind in _CLUSTER_SCOPED else namespace or OWN, name)


def empty_object(key):
    kind = key.split()[0]
    _, (namespace, name) = locate(key)
    version = "metallb.io/v1beta2" if kind == "BGPPeer" else "metallb.io/v1beta1"
    return {"apiVersion": version, "kind": kind, "metadata": {"namespace": namespace, "name": name}}


def difference(old, new, name=""):
    """Return the merge patch that turns `old` into `new`, and spares what others have added."""
    if name in ("metadata", "annotations"):
        new = new or {}
    if not isinstance(old, dict) or not isinstance(new, dict):
        return new
    keys = (key for key in old | new if old.get(key) != new.get(key))
    return {key: difference(old.get(key), new.get(key), key) for key in keys}


def usual_with(*patches):
    return merge(USUAL, joined(*patches))
