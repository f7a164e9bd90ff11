"""Clusters in which some Services work, and the Service `new` is pending or failing."""

from random import Random

from tests.programs.objects import (
    BGP,
    LAYER2,
    NO_GOSSIP,
    NO_PROBES,
    PEER,
    POOL,
    ROUTES,
    SELECTED,
    SHARING,
    WEB,
    annotated,
    flags,
    joined,
    labelled,
    pods,
    spec,
)
from tests.programs.remedies.racks import PEER_FOR_EACH_RACK, SECOND_ASN, SECOND_PEER, only

from ferrolb.model import EXCLUDE_LABEL

NEW = "Service default/new"
PUBLIC = "IPAddressPool public"
NAMED, PINNED = "metallb.io/address-pool", "metallb.io/loadBalancerIPs"
NODES = ("n1", "n2")
_CLOSING = ("full pool", "retired pool", "limit of a namespace", "class of a pool")
_GOSSIP = joined(NO_PROBES, flags("gossip", failover_time_s=10.0))
_HOMES = (("n1",), ("n2",), NODES)
_NOT_PRIVATE = [{"matchExpressions": [{"key": "private", "operator": "DoesNotExist"}]}]


class Layout:
    """The pool `p` has a few addresses, and often the pool `public` is closed beside it.

    `start` has the holders, and `mistake` the patch that is applied once they work. With BGP, the
    router of n2 often has another AS than that of n1. Each then has its BGPPeer, unless the rack
    is new.
    """

    def __init__(self, seed):
        self.random = random = Random(seed)
        self._homes = {}
        name, make = [*MISTAKES.items()][seed % len(MISTAKES)]
        self.name = name
        self.is_routed = name.startswith("peer") or (
            not name.startswith("layer 2") and random.random() < 0.25
        )
        has_racks = "rack" in name or (self.is_routed and Random(f"racks {seed}").random() < 0.4)
        self.asns = {"n2": SECOND_ASN} if has_racks else {}
        is_off_link = self.is_routed and name != "peer in the subnet"
        self.net = "10.1" if is_off_link else "10.0"
        is_closed = name in _CLOSING
        self.has_public = name != "pool on request" and (is_closed or random.random() < 0.6)
        self.count = random.choice((1, 1, 2))
        self.holders = []
        holders = [self._holder(number) for number in range(self.count)]
        if random.random() < 0.3:
            holders.append(self._sharer(holders[0]))
        self.mistake = joined(*make(self))
        free = random.choice((1, 2, 2)) if name.startswith("taken address") else 2
        size = self.count + (0 if name.startswith("full pool") else free)
        # gossip takes most of the time, and matters to Services that share
        is_crowded = "taken" in name or "full pool" in name
        self.start = joined(
            {WEB: None, "EndpointSlice default/web": None, "Namespace team": {}},
            _GOSSIP if random.random() < (0.85 if is_crowded else 0.15) else NO_GOSSIP,
            BGP if self.is_routed else {},
            PEER_FOR_EACH_RACK if has_racks and "new rack" not in name else {},
            *(labelled(f"Node {node}", "kubernetes.io/hostname", node) for node in NODES),
            spec(POOL, addresses=[f"{self.address(0)}-{self.address(size - 1)}"]),
            self._public_pool() if self.has_public else {},
            *holders,
        )

    def address(self, number):
        return f"{self.net}.1.{number + 1}"

    @property
    def advertisement(self):
        return ROUTES if self.is_routed else LAYER2

    def new(self, *, key="", is_local=None, **fields):
        """Return the Service in question; it may have the Pods or the port of a holder."""
        choose = self.random.choice
        is_local = choose((False, True)) if is_local is None else is_local
        usual = {"app": choose(("new", "new", "h0")), "port": choose((22, 22, 22, 80))}
        return self._service(NEW, key=key, is_local=is_local, **usual | fields)

    def any_key(self):
        return self.random.choice(("", "", "k", "k", "other"))

    def _public_pool(self):
        closed = ({"autoAssign": False}, {"serviceAllocation": {"serviceSelectors": SELECTED}})
        return spec(PUBLIC, addresses=[f"{self.net}.2.0/30"], **self.random.choice(closed))

    def _holder(self, number):
        choose = self.random.choice
        is_own = "Pods" in self.name or "copy" in self.name
        name = (
            f"Service {'default' if is_own else choose(('default', 'default', 'team'))}/h{number}"
        )
        made = self._service(
            name, app=f"h{number}", port=80, key=self.any_key(), is_local=choose((False, True))
        )
        is_asked = "copy" in self.name or choose((False, True))
        request = annotated(name, PINNED, self.address(number)) if is_asked else {}
        self.holders.append(name)
        return joined(made, request, _assigned(name, self.address(number)))

    def _sharer(self, holder):
        """Return a second Service at the first holder's address, with the same Pods."""
        first = self.holders[0]
        name = f"{first}b"
        policy = holder[first]["spec"]["externalTrafficPolicy"]
        made = self._service(name, app="h0", port=443, key="k", is_local=policy == "Local")
        self.holders.append(name)
        return joined(made, annotated(first, SHARING, "k"), _assigned(name, self.address(0)))

    def _service(self, name, *, app, port, key, is_local, homes=None, **fields):
        namespace, short = name.split()[1].split("/")
        homes = self._homes.setdefault((namespace, app), homes or self.random.choice(_HOMES))
        [endpoints] = pods(*homes, of=short).values()
        usual = {
            "type": "LoadBalancer",
            "clusterIPs": ["10.96.0.1"],
            "ipFamilyPolicy": "SingleStack",
            "externalTrafficPolicy": "Local" if is_local else "Cluster",
            "selector": {"app": app},
            "ports": [{"port": port, "protocol": "TCP"}],
        }
        return joined(
            spec(name, **usual | fields),
            {f"EndpointSlice {namespace}/{short}": endpoints},
            annotated(name, SHARING, key) if key else {},
        )


def _assigned(name, ip):
    status = {name: {"status": {"loadBalancer": {"ingress": [{"ip": ip}]}}}}
    return joined(status, annotated(name, "metallb.io/ip-allocated-from-pool", "p"))


def _requesting(layout, text, **fields):
    by_field = spec(NEW, loadBalancerIP=text)
    request = layout.random.choice((by_field, annotated(NEW, PINNED, text)))
    return layout.new(**{"key": layout.any_key()} | fields), request


def _taken(layout):
    return _requesting(layout, layout.address(0))


def _own_pool(layout, *, namespace="", **fields):
    """Return a Service that names a pool of its own."""
    own = spec(f"IPAddressPool {namespace}own", **{"addresses": [f"{layout.net}.3.0/30"]} | fields)
    return own, layout.new(), annotated(NEW, NAMED, "own")


def _in_advertisement(**fields):
    return lambda layout: (layout.new(), spec(layout.advertisement, **fields))


def _with_rule(name, value):
    return lambda layout: (layout.new(port=80), annotated(POOL, name, value))


def _local_on_other_node(layout):
    key = layout.random.choice(("", "k"))
    new = layout.new(is_local=True, app="new", homes=("n2",), key=key)
    return new, spec(layout.advertisement, nodeSelectors=only("n1"))


def _in_second_rack(layout):
    return layout.new(is_local=True, app="new", homes=("n2",))


def _local_apart(layout):
    """Return a Service that wants to share with a `Local` holder, on no common node."""
    holders = [name for name in layout.holders if "/h0" in name]
    patches = [spec(name, externalTrafficPolicy="Local") for name in holders]
    patches += (pods("n1", of=name.rpartition("/")[2]) for name in holders)
    wish = {"key": "k", "app": "new", "port": 22, "is_local": True, "homes": ("n2",)}
    return *patches, *_requesting(layout, layout.address(0), **wish)


MISTAKES = {
    **{f"taken address {number}": _taken for number in range(6)},
    "taken by a copy": lambda it: _requesting(it, it.address(0), app="h0", port=80),
    "taken by the same Pods": lambda it: _requesting(it, it.address(0), app="h0", port=22, key=""),
    "full pool": lambda it: (it.new(),),
    "full pool with a key": lambda it: (it.new(key="k"),),
    "full pool with the same Pods": lambda it: (it.new(app="h0", port=22),),
    "address in no pool": lambda it: _requesting(it, "10.0.7.7"),
    "address with a length": lambda it: _requesting(it, f"{it.address(it.count)}/24"),
    "address of another family": lambda it: _requesting(it, "fd00::1"),
    "address of another pool": lambda it: (*_own_pool(it), *_requesting(it, it.address(it.count))),
    "excluded address": lambda it: (
        annotated(POOL, "exclude", it.address(it.count)),
        *_requesting(it, it.address(it.count)),
    ),
    "reserved address": lambda it: (
        annotated(POOL, "reserve", f"{it.address(it.count)} team/later"),
        *_requesting(it, it.address(it.count)),
    ),
    "misspelt pool": lambda it: (it.new(), annotated(NEW, NAMED, "publik")),
    "misspelt annotation": lambda it: (it.new(), annotated(NEW, "metallb.io/adress-pool", "p")),
    "request for a former balancer": lambda it: (
        it.new(key=it.any_key()),
        annotated(NEW, "kube-vip.io/loadbalancerIPs", it.address(it.count + 1)),
    ),
    "another type": lambda it: (it.new(type="NodePort"),),
    "another class": lambda it: (it.new(loadBalancerClass="theirs"),),
    "one cluster IP": lambda it: (it.new(ipFamilyPolicy="RequireDualStack"),),
    "dual stack": lambda it: (
        it.new(ipFamilyPolicy="RequireDualStack", clusterIPs=["10.96.0.1", "fd96::1"]),
    ),
    "pool on request": lambda it: (it.new(), spec(POOL, autoAssign=False)),
    "pool of another namespace": lambda it: _own_pool(
        it, serviceAllocation={"namespaces": ["team"]}
    ),
    "retired pool": _with_rule("retired", "true"),
    "limit of a namespace": _with_rule("max-per-namespace", "0"),
    "class of a pool": _with_rule("classes", "gold"),
    "pool in another namespace": lambda it: _own_pool(it, namespace="team/"),
    "invalid entry": lambda it: (
        spec(POOL, addresses=[f"{it.address(0)}-{it.address(it.count - 1)}", it.address(98)]),
        it.new(),
        annotated(NEW, PINNED, it.address(98)),
    ),
    "invalid pool": lambda it: (
        spec(POOL, addresses=[it.address(98)]),
        *_requesting(it, it.address(98)),
    ),
    "pool without advertisement": lambda it: (
        spec(it.advertisement, ipAddressPools=["p", "public"]),
        *_own_pool(it, autoAssign=False),
    ),
    "advertisement of other Services": _in_advertisement(serviceSelectors=SELECTED),
    "advertisement of no node": _in_advertisement(nodeSelectors=SELECTED),
    "Pods on no announcing node": _local_on_other_node,
    "excluded nodes": lambda it: (
        it.new(),
        *(labelled(f"Node {node}", EXCLUDE_LABEL) for node in NODES),
    ),
    "layer 2 with selectors and a taken address": lambda it: (
        spec(LAYER2, serviceSelectors=_NOT_PRIVATE),
        *_requesting(it, it.address(0), port=22),
    ),
    "layer 2 with selectors and a key": lambda it: (
        spec(LAYER2, serviceSelectors=_NOT_PRIVATE),
        it.new(key="own"),
    ),
    "layer 2 on a missing interface": _in_advertisement(interfaces=["eth7"]),
    "layer 2 outside the subnets": lambda it: _own_pool(it, addresses=["10.7.0.0/30"]),
    "peer in the subnet": lambda it: (it.new(),),
    "peer misspelt": _in_advertisement(peers=["rr"]),
    "peer of no node": lambda it: (it.new(), spec(PEER, nodeSelectors=SELECTED)),
    "peer with another AS": lambda it: (it.new(), spec(PEER, peerASN=64999)),
    "taken by Pods on another node": _local_apart,
    "peer of all nodes and a new rack": lambda it: (it.new(),),
    "peer of all nodes and Pods in a new rack": lambda it: (_in_second_rack(it),),
    "peer of a rack with another AS": lambda it: (
        _in_second_rack(it),
        spec(SECOND_PEER, peerASN=64999),
    ),
    "peer of a rack without nodes": lambda it: (
        _in_second_rack(it),
        spec(SECOND_PEER, nodeSelectors=SELECTED),
    ),
}
