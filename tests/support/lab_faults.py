"""Faults that administrators meet, and healthy Services that might be mistaken for faulty ones."""

import threading
from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum
from functools import partial
from itertools import combinations
from typing import Any, Final

from tests.support.cluster import wait_until
from tests.support.lab_tenant import NODES, Action, Change, Tenant

from ferrolb.model import EXCLUDE_LABEL


class Repair(Enum):
    """What ends a fault."""

    PASTED = "the lines below `Do:`, unchanged"
    COMMENTED_OUT = "the commands that `Do:` has as comments"
    CHOOSING = "the commands, which are comments while other tenants have BGPPeers too"
    BY_HAND = "undoing it"


class Part(Enum):
    """Where a fault is. The two of a pair are in different parts."""

    ADDRESS = "address"
    ADVERTISEMENT = "advertisement"
    SESSION = "session"
    PODS = "pods"
    NETWORK = "network"
    CLUSTER = "cluster"
    """It reaches other tenants, so it has the lab to itself."""


@dataclass(frozen=True, kw_only=True)
class Fault(Change):
    """A change that breaks a Service, and what `explain` must say of it."""

    part: Part
    code: str
    """Empty if nothing in the cluster can know the cause; `name` is then its row in the manual."""
    repair: Repair = Repair.BY_HAND
    given: tuple[Change, ...] = ()
    """How the tenant differs from the plain one before the fault."""
    is_from_start: bool = False
    """The Service is created with the fault; other faults hit one that has answered."""
    is_outage: bool = True
    """False: requests succeed, but the Service has less than it asks for."""
    is_remark: bool = False
    """The cluster knows the setting, but not that it is wrong. `--connect` makes it the verdict."""
    has_bystander: bool = True
    """False: no Service in the lab is without a finding."""
    lingers: bool = False
    """The finding outlasts the fault on purpose."""

    @property
    def reaches_others(self) -> bool:
        """Whether it affects other tenants, or what `explain` says of them."""
        return self.part is Part.CLUSTER or not self.has_bystander

    @property
    def is_only_in_objects(self) -> bool:
        """Whether it can be tried without a kernel, a router or a service proxy."""
        if self.part is Part.CLUSTER:
            return self.code in {"networkUnavailable", "excludedByLabel"}
        has_actions = any(change.inject for change in (self, *self.given))
        return self.part in {Part.ADDRESS, Part.ADVERTISEMENT} and not has_actions


def spec(**fields: Any) -> dict[str, Any]:
    return {"spec": fields}


def meta(**fields: Any) -> dict[str, Any]:
    return {"metadata": fields}


def on(*nodes: str) -> list[Any]:
    return [{"matchLabels": {"kubernetes.io/hostname": one}} for one in nodes]


def shell(host: str, script: str) -> Action:
    return lambda tenant: tenant.run(host, script)


def on_nodes(script: str) -> Action:
    return shell("sw", "\n".join(f"ip netns exec {node} sh -ec '{script}'" for node in NODES))


def router(*lines: str) -> Action:
    return lambda tenant: tenant.configure_router(*lines)


def patch(paths: list[str], content: Any) -> Action:
    def act(tenant: Tenant) -> None:
        for path in paths:
            tenant.patch(path, content)

    return act


def lab_fault(kind: str, target: str) -> dict[str, Action]:
    """Return `inject` and `undo` for one of the lab's own faults."""
    return {
        "inject": lambda tenant: tenant.cluster.lab.fault(kind, target),
        "undo": lambda tenant: tenant.cluster.lab.heal(kind, target),
    }


def node_metadata(nodes: tuple[str, ...], field: str, key: str) -> dict[str, Action]:
    paths = [f"/api/v1/nodes/{one}" for one in nodes]
    return {
        "inject": patch(paths, {"metadata": {field: {key: "true"}}}),
        "undo": patch(paths, {"metadata": {field: {key: None}}}),
    }


def condition(paths: list[str], kind: str, *, bad: str, good: str) -> dict[str, Action]:
    return {
        name: patch(paths, {"status": {"conditions": [{"type": kind, "status": status}]}})
        for name, status in (("inject", bad), ("undo", good))
    }


def firewall(host: str, family: str, hook: str, rule: str) -> dict[str, Action]:
    chain = f"chain filter$number {{ type filter hook {hook} priority -300; {rule} drop; }}"
    return {
        "inject": shell(host, f"nft 'table {family} filter$number {{ {chain}; }}'"),
        "undo": shell(host, f"nft delete table {family} filter$number"),
    }


def other_host(address: str) -> dict[str, Action]:
    return {
        "inject": shell("rogue", f"ip address add {address} dev eth0 nodad"),
        "undo": shell("rogue", f"ip address delete {address} dev eth0"),
    }


class Rival:
    """Another load balancer: it puts its own address back into the status."""

    def __init__(self) -> None:
        self._running: dict[Tenant, tuple[threading.Event, threading.Thread]] = {}

    def start(self, tenant: Tenant) -> None:
        stopped = threading.Event()
        thread = threading.Thread(target=self._run, args=(tenant, stopped), daemon=True)
        self._running[tenant] = stopped, thread
        thread.start()

    def stop(self, tenant: Tenant) -> None:
        stopped, thread = self._running.pop(tenant)
        stopped.set()
        thread.join()

    def _run(self, tenant: Tenant, stopped: threading.Event) -> None:
        status = {"status": {"loadBalancer": {"ingress": [{"ip": "10.91.0.1"}]}}}
        while not stopped.wait(0.5):
            tenant.patch("/api/v1/namespaces/$name/services/web/status", status, manager="kube-vip")


def _fail_readiness(tenant: Tenant) -> None:
    def is_running(path: str) -> bool:
        return tenant.api.get(tenant.fill(path)).json()["status"].get("phase") == "Running"

    wait_until("the Pods run", lambda: all(map(is_running, _PODS)))
    _READINESS["inject"](tenant)


POOL, IPS, SHARE = (
    f"metallb.io/{name}" for name in ("address-pool", "loadBalancerIPs", "allow-shared-ip")
)
GOLD: Final = [{"matchLabels": {"tier": "gold"}}]
DUAL_STACK: Final = spec(ipFamilyPolicy="RequireDualStack", ipFamilies=["IPv4", "IPv6"])
POLICY_LOCAL: Final = spec(externalTrafficPolicy="Local")

_PODS: Final = [f"/api/v1/namespaces/$name/pods/web-{one}/status" for one in ("n1", "n2")]
_READINESS: Final = condition(_PODS, "Ready", bad="False", good="True")
_RIVAL: Final = Rival()

# What a tenant may have without any fault.

_CABLES: Final = """
ip link add $card type bridge mcast_snooping 0; ip link set $card up
for host in router n1 n2 n3; do
  ip link add $card-$host up master $card type veth peer name $card netns $host
done
"""

_ADDRESSES: Final = """
for one in router:2 n1:11 n2:12 n3:13; do host=${one%:*} last=${one#*:}
  printf '%s\\n' "address add 10.98.$number.$last/24 dev $card" \\
    "address add fd00:98:$number::$last/64 dev $card nodad" "link set $card up" |
    ip -n $host -batch -
done
"""


def _add_cards(tenant: Tenant) -> None:
    tenant.run("sw", _CABLES)
    tenant.cluster.wait_router_knows(tenant.variables["card"])
    tenant.run("sw", _ADDRESSES)


VLAN: Final = Change(
    name="a second card on each node, towards the router",
    inject=_add_cards,
    undo=shell(
        "sw", "for end in -router -n1 -n2 -n3 ''; do echo link delete $card$end; done | ip -batch -"
    ),
)

_NEIGHBORS: Final = [
    f"neighbor {network}{last} peer-group $name"
    for network in ("10.98.$number.", "fd00:98:$number::")
    for last in (11, 12, 13)
]
SESSIONS: Final = Change(
    name="sessions with the router",
    edits={"peer": {}},
    inject=router(
        "neighbor $name peer-group",
        "neighbor $name remote-as 64513",
        "neighbor $name passive",
        *("address-family ipv4 unicast", "neighbor $name activate", "exit-address-family"),
        *("address-family ipv6 unicast", "neighbor $name activate", "exit-address-family"),
        *_NEIGHBORS,
    ),
    undo=router("no neighbor $name peer-group"),
)
ROUTED: Final = (VLAN, SESSIONS)


def setup(name: str, edits: Mapping[str, Any], **actions: Action) -> Change:
    return Change(name=name, edits=edits, **actions)


BGP: Final = (
    *ROUTED,
    setup("BGP", {"ad": None, "bgp-ad": {}, "pool": spec(addresses=["$far/32", "$far6/128"])}),
)
IN_VLAN: Final = (
    VLAN,
    setup("a pool in a VLAN", {"pool": spec(addresses=["10.98.$number.96/30"])}),
)
LOCAL: Final = setup("policy Local", {"service": POLICY_LOCAL})
IPV6: Final = setup("IPv6", {"service": spec(ipFamilies=["IPv6"])})
BOTH_FAMILIES: Final = setup("both families", {"pool": spec(addresses=["$ip/32", "$ip6/128"])})
SESSION6: Final = setup("a session over IPv6", {"peer": spec(peerAddress="$router6")})
ON_REQUEST: Final = setup(
    "a pool on request",
    {"pool": spec(autoAssign=False), "service": meta(annotations={POOL: "$name"})},
)
SHARED: Final = setup(
    "a shared address",
    {
        "holder": meta(annotations={SHARE: "key"}),
        "service": meta(annotations={SHARE: "key", IPS: "$ip"}),
    },
)
PINNED: Final = setup("a requested address", {"service": spec(loadBalancerIP="$ip")})
ONLY_N3: Final = setup(
    "one Pod, with policy Local", {"pod1": None, "pod2": None, "pod3": {}, "service": POLICY_LOCAL}
)
VIA_OTHER_NODE: Final = setup(
    "Pods on a node that does not announce",
    {"pod1": None, "pod2": None, "pod3": {}, "ad": spec(nodeSelectors=on("n1", "n2"))},
)
BFD: Final = setup("BFD", {"bfd": {}, "peer": spec(bfdProfile="$name")})

HEALTHY: Final[dict[str, tuple[Change, ...]]] = {
    "layer 2": (),
    "layer 2 with policy Local": (LOCAL,),
    "layer 2 with IPv6": (BOTH_FAMILIES, IPV6),
    "layer 2 with dual stack": (BOTH_FAMILIES, setup("dual stack", {"service": DUAL_STACK})),
    "dual stack preferred and not to be had": (
        setup("preferred", {"service": spec(ipFamilyPolicy="PreferDualStack")}),
    ),
    "a shared address": (SHARED,),
    "a pool on request": (ON_REQUEST,),
    "selectors that match": (
        setup(
            "selectors",
            {
                "ad": spec(serviceSelectors=GOLD, nodeSelectors=on("n1", "n3")),
                "service": meta(labels={"tier": "gold"}),
            },
        ),
    ),
    "a named targetPort": (
        setup("named", {"service": spec(ports=[{"port": 80, "targetPort": "http"}])}),
    ),
    "Pods that declare no port": (
        setup(
            "undeclared",
            dict.fromkeys(("pod1", "pod2"), spec(containers=[{"name": "web", "image": "any"}])),
        ),
    ),
    "a NetworkPolicy that admits everybody": (
        setup("policy", {"policy": spec(ingress=[{"ports": [{"port": "http"}]}])}),
    ),
    "source ranges that admit the client": (
        setup("ranges", {"service": spec(loadBalancerSourceRanges=["10.90.0.0/24"])}),
    ),
    "a pool outside the subnets that is routed onto the link": (
        setup(
            "routed",
            {"pool": spec(addresses=["$far/32"])},
            inject=shell("router", "ip route add $far dev eth0"),
        ),
    ),
    "a pool on a second card": (*IN_VLAN, setup("named", {"ad": spec(interfaces=["$card"])})),
    "BGP": BGP,
    "BGP with policy Local": (*BGP, LOCAL),
    "BGP with IPv6": (*BGP, IPV6, SESSION6),
    "BGP with dual stack": (
        *BGP,
        setup("dual stack", {"service": DUAL_STACK, "peer": spec(dualStackAddressFamily=True)}),
    ),
    "BGP with a password and BFD": (
        *BGP,
        BFD,
        setup(
            "secured",
            {"peer": spec(password="shared"), "bfd": spec(detectMultiplier=50)},  # noqa: S106
            inject=router("neighbor $name password shared", "neighbor $name bfd"),
        ),
    ),
    "BGP from some nodes": (*BGP, setup("some", {"peer": spec(nodeSelectors=on("n2", "n3"))})),
    "BGP with source ranges that admit the client": (
        *BGP,
        setup("ranges", {"service": spec(loadBalancerSourceRanges=["10.97.0.0/24"])}),
    ),
    "layer 2 and BGP": (*ROUTED, setup("both", {"bgp-ad": {}})),
}

INTENDED: Final = (
    setup(
        "a node in maintenance",
        {},
        **node_metadata(("n1",), "annotations", "ferrolb.io/maintenance"),
    ),
    setup(
        "a node that is excluded on purpose", {}, **node_metadata(("n1",), "labels", EXCLUDE_LABEL)
    ),
)
"""States of the whole cluster in which Services are healthy."""


def fault(name: str, code: str, edits: Mapping[str, Any] | None = None, **more: Any) -> Fault:
    return Fault(name=name, code=code, edits=edits or {}, **more)


PASTED, COMMENTED_OUT = Repair.PASTED, Repair.COMMENTED_OUT
address = partial(fault, part=Part.ADDRESS, is_from_start=True)
advertisement = partial(fault, part=Part.ADVERTISEMENT)
session = partial(fault, part=Part.SESSION, given=BGP)
pods = partial(fault, part=Part.PODS)
network = partial(fault, part=Part.NETWORK)
cluster = partial(fault, part=Part.CLUSTER)

FAULTS: Final = (
    address(
        "the pool is full",
        "noFreeAddress",
        {"pool": spec(addresses=["$ip/32"]), "holder": {}, "spare": {}, "spare-ad": {}},
        repair=COMMENTED_OUT,
    ),
    address(
        "avoidBuggyIPs leaves no address",
        "noFreeAddress",
        {"pool": spec(addresses=["10.90.$number.0/32"], avoidBuggyIPs=True)},
    ),
    address(
        "autoAssign is off", "notAutoAssign", {"pool": spec(autoAssign=False)}, repair=COMMENTED_OUT
    ),
    address(
        "the pool wants a label",
        "pinnedElsewhere",
        {"pool": spec(serviceAllocation={"serviceSelectors": GOLD})},
        repair=COMMENTED_OUT,
    ),
    address(
        "the pool is for another namespace",
        "pinnedElsewhere",
        {"pool": spec(serviceAllocation={"namespaces": ["default"]})},
        given=(ON_REQUEST,),
        repair=COMMENTED_OUT,
    ),
    address(
        "the pool is for a misspelt namespace",
        "pinnedElsewhere",
        {"pool": spec(serviceAllocation={"namespaces": ["taem-$number"]})},
        repair=COMMENTED_OUT,
    ),
    address(
        "the annotation is misspelt",
        "annotationIgnored",
        {"service": meta(annotations={POOL: None, "metallb.io/adress-pool": "$name"})},
        given=(ON_REQUEST,),
        repair=PASTED,
    ),
    address(
        "the annotation is written as a label",
        "annotationIgnored",
        {"service": meta(annotations=None, labels={POOL: "$name"})},
        given=(ON_REQUEST,),
        repair=PASTED,
    ),
    address(
        "the name of the pool is misspelt",
        "poolNotFound",
        {"service": meta(annotations={POOL: "taem-$number"})},
        given=(ON_REQUEST,),
        repair=COMMENTED_OUT,
    ),
    address(
        "the requested address is in no pool",
        "notInPool",
        {"service": spec(loadBalancerIP="10.90.$number.200")},
        repair=COMMENTED_OUT,
    ),
    address(
        "the requested address has a prefix length",
        "badRequest",
        {"service": meta(annotations={IPS: "$ip/24"})},
        repair=PASTED,
    ),
    address(
        "another Service has the requested address",
        "addressInUse",
        {"holder": {}, "service": spec(loadBalancerIP="$ip")},
        repair=COMMENTED_OUT,
    ),
    address(
        "the sharing keys differ",
        "sharingRefused",
        {"service": meta(annotations={SHARE: "other"})},
        given=(SHARED,),
        repair=PASTED,
    ),
    address(
        "both Services of an address want one port",
        "portInUse",
        {"holder": spec(ports=[{"port": 80, "targetPort": 8080}])},
        given=(SHARED,),
        repair=COMMENTED_OUT,
    ),
    address(
        "only one Service of an address has policy Local",
        "sharingRefused",
        {"service": POLICY_LOCAL},
        given=(SHARED,),
        repair=COMMENTED_OUT,
    ),
    address(
        "the pool has no prefix length",
        "poolInvalid",
        {"pool": spec(addresses=["$ip"])},
        repair=PASTED,
    ),
    address("two pools overlap", "poolInvalid", {"spare": {}}, given=(ON_REQUEST,), repair=PASTED),
    address(
        "the pool is in the wrong namespace",
        "wrongNamespace",
        {"pool": meta(namespace="$name")},
        repair=PASTED,
    ),
    address(
        "the Service has another class",
        "otherClass",
        {"service": spec(loadBalancerClass="example.org/none")},
        repair=COMMENTED_OUT,
    ),
    address(
        "the Service has the type ClusterIP",
        "notLoadBalancer",
        {"service": spec(type="ClusterIP", allocateLoadBalancerNodePorts=None)},
        repair=COMMENTED_OUT,
    ),
    address(
        "dual stack is required of a pool without IPv6",
        "noAddressOfFamily",
        {"service": DUAL_STACK},
        repair=COMMENTED_OUT,
    ),
    address("the pool has only IPv6", "noAddressOfFamily", {"pool": spec(addresses=["$ip6/128"])}),
    address(
        "the address is requested by externalIPs",
        "externalIPNotAnnounced",
        {"service": spec(externalIPs=["$ip2"])},
    ),
    cluster(  # while any pool is invalid, the controller leaves an unknown address alone
        "another load balancer writes the status",
        "StatusOverwritten",
        inject=_RIVAL.start,
        undo=_RIVAL.stop,
        lingers=True,
    ),
    advertisement("there is no L2Advertisement", "noAdvertisement", {"ad": None}, repair=PASTED),
    advertisement(
        "the advertisement misspells the pool",
        "noAdvertisement",
        {"ad": spec(ipAddressPools=["taem-$number"])},
        repair=PASTED,
    ),
    advertisement(
        "the advertisement selects pools by a label that none has",
        "noAdvertisement",
        {"ad": spec(ipAddressPools=None, ipAddressPoolSelectors=GOLD)},
        repair=PASTED,
    ),
    advertisement(
        "the advertisement is in the wrong namespace",
        "wrongNamespace",
        {"ad": meta(namespace="$name")},
        is_from_start=True,
        repair=PASTED,
    ),
    advertisement(
        "the advertisement selects no node",
        "notSelected",
        {"ad": spec(nodeSelectors=GOLD)},
        repair=PASTED,
    ),
    advertisement(
        "the advertisement selects other Services",
        "noMatchingAdvertisement",
        {"ad": spec(serviceSelectors=GOLD)},
        repair=PASTED,
    ),
    advertisement(
        "the advertisement of a shared address has serviceSelectors",
        "sharedIPWithServiceSelector",
        {
            "ad": spec(serviceSelectors=GOLD),
            **dict.fromkeys(("service", "holder"), meta(labels={"tier": "gold"})),
        },
        given=(SHARED,),
        repair=COMMENTED_OUT,
    ),
    advertisement(
        "the advertisement names an interface that no node has",
        "noInterface",
        {"ad": spec(interfaces=["ens192"])},
        repair=PASTED,
    ),
    advertisement(
        "the advertisement names the interface of another subnet",
        "wrongInterface",
        {"ad": spec(interfaces=["eth0"])},
        given=IN_VLAN,
        is_from_start=True,
        repair=PASTED,
    ),
    advertisement(
        "the interface is changed to that of another subnet",
        "wrongInterface",
        {"ad": spec(interfaces=["$card"])},
        given=(VLAN,),
        repair=PASTED,
    ),
    advertisement(
        "policy Local has no Pod on a selected node",
        "noLocalEndpoints",
        {"ad": spec(nodeSelectors=on("n1", "n2"))},
        given=(ONLY_N3,),
        repair=COMMENTED_OUT,
    ),
    advertisement(
        "a pool in the nodes' subnet has only BGP",
        "notOnLayer2",
        {"ad": None},
        given=HEALTHY["layer 2 and BGP"],
        repair=PASTED,
    ),
    advertisement(
        "there is no BGPAdvertisement",
        "noAdvertisement",
        {"bgp-ad": None},
        given=BGP,
        repair=Repair.CHOOSING,
    ),
    advertisement(
        "the BGPAdvertisement selects no node",
        "notSelected",
        {"bgp-ad": spec(nodeSelectors=GOLD)},
        given=BGP,
        repair=PASTED,
    ),
    advertisement(
        "the BGPAdvertisement misspells the peer",
        "noPeer",
        {"bgp-ad": spec(peers=["taem-$number"])},
        given=BGP,
        repair=Repair.CHOOSING,
    ),
    advertisement(
        "the BGPAdvertisement names an unknown community",
        "invalidConfiguration",
        {"bgp-ad": spec(communities=["no-such-alias"])},
        given=BGP,
        is_from_start=True,
    ),
    session(
        "the peer selects no node",
        "noPeer",
        {"peer": spec(nodeSelectors=GOLD)},
        repair=Repair.CHOOSING,
    ),
    session("myASN is wrong", "wrongOwnAS", {"peer": spec(myASN=64999)}),
    session("peerASN is wrong", "wrongPeerAS", {"peer": spec(peerASN=64999)}, repair=PASTED),
    session("peerAddress is wrong", "notReached", {"peer": spec(peerAddress="10.98.$number.3")}),
    session("peerPort is wrong", "notReached", {"peer": spec(peerPort=1179)}),
    session(
        "sourceAddress is not the node's",
        "noSession",
        {"peer": spec(sourceAddress="10.98.$number.4")},
    ),
    session(
        "the router wants a password",
        "notReached",
        inject=router("neighbor $name password secret"),
        undo=router("no neighbor $name password"),
    ),
    session(
        "the router has shut the neighbors down",
        "rejected",
        inject=router("neighbor $name shutdown"),
        undo=router("no neighbor $name shutdown"),
    ),
    session(
        "the BFDProfile does not exist",
        "invalidConfiguration",
        {"bfd": None},
        given=(
            *BGP,
            BFD,
            setup("BFD", {"bfd": spec(detectMultiplier=50)}, inject=router("neighbor $name bfd")),
        ),
        is_from_start=True,
    ),
    session("the router does not run BFD", "bfdDown", BFD.edits, is_outage=False),
    session(
        "an IPv6 address has only a session over IPv4",
        "familyNotCarried",
        {"service": DUAL_STACK},
        is_from_start=True,
        repair=COMMENTED_OUT,
    ),
    session(
        "the router has not activated IPv6",
        "familyNotCarried",
        given=HEALTHY["BGP with dual stack"],
        inject=router("address-family ipv6 unicast", "no neighbor $name activate"),
        undo=router("address-family ipv6 unicast", "neighbor $name activate"),
    ),
    pods("the selector matches no Pod", "noEndpoint", {"service": spec(selector={"app": "wbe"})}),
    pods("no Pod is ready", "noEndpoint", inject=_fail_readiness, undo=_READINESS["undo"]),
    pods(
        "targetPort is left out",
        "targetPortNotDeclared",
        {"service": spec(ports=[{"port": 80}])},
        is_remark=True,
    ),
    pods(
        "targetPort has a name that no Pod has",
        "noTargetPort",
        {"service": spec(ports=[{"port": 80, "targetPort": "www"}])},
        repair=COMMENTED_OUT,
    ),
    pods(
        "a NetworkPolicy admits only other Pods",
        "networkPolicy",
        {"policy": spec(ingress=[{"from": [{"podSelector": {}}]}])},
        is_remark=True,
        # the lab has no network plugin that would do this
        **firewall("sw", "netdev", "ingress device p-client", "ip daddr { $ip, $ip2, $far }"),
    ),
    network(
        "the source ranges leave out the client",
        "sourceRanges",
        {"service": spec(loadBalancerSourceRanges=["172.16.0.0/12"])},
        is_remark=True,
    ),
    network(
        "nothing routes the pool to the nodes",
        "outsideSubnets",
        {"pool": spec(addresses=["10.92.$number.10/32"])},
        is_from_start=True,
    ),
    network(
        "another host has the address",
        "addressClaimed",
        given=(PINNED,),
        is_from_start=True,
        **other_host("$ip/32"),
    ),
    network(
        "another host has the IPv6 address",
        "addressClaimed",
        given=(BOTH_FAMILIES, IPV6),
        is_from_start=True,
        **other_host("$ip6/128"),
    ),
    network(
        "another load balancer has left the address on a node",
        "addressClaimed",
        given=(PINNED, LOCAL),
        inject=shell("n3", "ip address add $ip/32 dev eth0"),
        undo=shell("n3", "ip address delete $ip/32 dev eth0"),
    ),
    network(
        "rp_filter is strict on the second card",
        "strictRPFilter",
        given=(*IN_VLAN, LOCAL),
        inject=on_nodes("echo 1 > /proc/sys/net/ipv4/conf/$card/rp_filter"),
        undo=on_nodes("echo 2 > /proc/sys/net/ipv4/conf/$card/rp_filter"),
    ),
    network(
        "the nodes do not forward from the second card",
        "noForwarding",
        given=(*IN_VLAN, VIA_OTHER_NODE),
        has_bystander=False,  # a node that does not serve puts all its Services in doubt
        inject=on_nodes("echo 0 > /proc/sys/net/ipv4/conf/$card/forwarding"),
        undo=on_nodes("echo 1 > /proc/sys/net/ipv4/conf/$card/forwarding"),
    ),
    network(
        "rp_filter is strict on the card towards the router",
        "strictRPFilter",
        given=(*BGP, LOCAL),
        is_remark=True,
        inject=on_nodes("echo 1 > /proc/sys/net/ipv4/conf/$card/rp_filter"),
        undo=on_nodes("echo 2 > /proc/sys/net/ipv4/conf/$card/rp_filter"),
    ),
    network(
        "the second cards have no carrier",
        "noInterface",
        given=IN_VLAN,
        inject=shell("sw", "for node in n1 n2 n3; do ip link set $card-$node down; done"),
        undo=shell("sw", "for node in n1 n2 n3; do ip link set $card-$node up; done"),
    ),
    cluster(
        "the only Pod's speaker hangs",
        "speakerNotRunning",
        given=(ONLY_N3,),
        **lab_fault("freeze", "n3"),
    ),
    cluster(
        "the only Pod's speaker has crashed",
        "speakerNotRunning",
        given=(ONLY_N3,),
        **lab_fault("kill", "n3"),
    ),
    cluster(
        "the only Pod's speaker does not reach the API server",
        "notAnnouncedYet",
        given=(ONLY_N3,),
        is_from_start=True,
        **lab_fault("api-stop", "n3"),
    ),
    cluster(
        "the only Pod's node has no network plugin",
        "networkUnavailable",
        given=(ONLY_N3,),
        **condition(["/api/v1/nodes/n3/status"], "NetworkUnavailable", bad="True", good="False"),
    ),
    cluster(
        "the controller is not running",
        "controllerNotRunning",
        is_from_start=True,
        has_bystander=False,
        **lab_fault("stop", "controller"),
    ),
    cluster(
        "all nodes have the exclude label",
        "excludedByLabel",
        has_bystander=False,
        repair=PASTED,
        **node_metadata(NODES, "labels", EXCLUDE_LABEL),
    ),
    session(
        "The router filters the route",
        "",
        inject=router(
            "address-family ipv4 unicast",
            "neighbor $name route-map undefined in",
            "do clear bgp peer-group $name in",
        ),
        undo=router(
            "address-family ipv4 unicast",
            "no neighbor $name route-map undefined in",
            "do clear bgp peer-group $name in",
        ),
    ),
    pods(
        "The program in a ready Pod does not listen",
        "",
        {"service": spec(ports=[{"port": 80, "targetPort": 8081}])},
        given=HEALTHY["Pods that declare no port"],
    ),
    network(
        "A switch drops ARP",
        "",
        **firewall("sw", "netdev", "egress device p-client", "arp saddr ip $ip"),
    ),
    network(
        "A firewall drops the requests",
        "",
        given=BGP,
        **firewall("router", "ip", "prerouting", "ip daddr $far"),
    ),
)

SAMPLE: Final = {(one.code, one.repair): one for one in reversed(FAULTS)}.values()
"""The first fault of each finding and kind of repair."""


def possible_pairs() -> list[tuple[Fault, Fault]]:
    """Return the pairs of which each fault stays what it is beside the other."""
    plain = (one for one in FAULTS if one.code and one.is_outage and not one.lingers)
    return [pair for pair in combinations(plain, 2) if _go_together(*pair)]


def _go_together(first: Fault, second: Fault) -> bool:
    orders = ((first, second), (second, first))
    if first.part is second.part or first.code == second.code:
        return False
    if any(_spoils(*order) for order in orders):
        return False
    return first.given == second.given or any(
        one.part is Part.PODS and not one.is_remark and other.given != (ONLY_N3,)
        for one, other in orders
    )


def _spoils(one: Fault, other: Fault) -> bool:
    """Return whether a fault takes away what the other needs."""
    moves_pool = "addresses" in one.edits.get("pool", {}).get("spec", {})
    return (
        not one.edits.keys().isdisjoint(other.edits)
        or (one.is_remark and other.is_remark)
        or (
            moves_pool
            and (other.inject is not None or "$ip" in str(other.edits))
            and other.part is not Part.CLUSTER
        )
        or (one.code == "controllerNotRunning" and "holder" in other.edits)
    )
