"""Random clusters and random changes, on which `plan` is compared with the programs."""

from random import Random

from tests.fakes.memory_api import merge
from tests.support.cluster import advertisement, node, pool, service

from ferrolb.diagnostics.collect import Intent
from ferrolb.diagnostics.plan import Target
from ferrolb.model import EXCLUDE_LABEL

POOLS = ("a", "b", "c")
NAMESPACES = ("shop", "mail")
ROUTERS = {"r1": "10.9.0.1", "r2": "10.9.0.2", "r6": "fd09::1"}


class Author(Random):
    """Writes objects from so few names and addresses that they compete."""

    lb_class = ""
    has_races = False
    second_octets = (0, 0, 0)
    """Of each pool. Only nodes with an odd number are attached to 10.1.0.0/16."""

    def __init__(self, seed):
        super().__init__(seed)
        self.nodes = [f"n{number}" for number in range(1, self.choice([2, 3, 3, 3, 4]) + 1)]
        self.created = 0

    def some(self, chance, **fields):
        return {name: value for name, value in fields.items() if self.random() < chance}

    def labels(self):
        return {"zone": self.choice("xy")}

    def selectors(self):
        return [{"matchLabels": self.labels()}]

    def address(self, net, host):
        return f"10.{self.second_octets[net]}.{net}.{host}"

    def size(self):
        return self.randint(1, 4)

    def pool(self, name=None):
        name = name or self.choice(POOLS)
        net = POOLS.index(self.choice(POOLS) if self.random() < 0.05 else name)
        first = self.randint(0, 3)
        lines = [f"{self.address(net, first)}-{self.address(net, first + self.size())}"]
        lines += self.choices([[], [f"fd0{net}::10/127"], ["10.0.0.0/33"]], [15, 15, 1])[0]
        pin = self.some(
            0.4,
            priority=self.randint(1, 2),
            namespaces=[self.choice(NAMESPACES)],
            namespaceSelectors=self.selectors(),
            serviceSelectors=self.selectors(),
        )
        spec = self.some(0.15, autoAssign=False, avoidBuggyIPs=True, serviceAllocation=pin)
        return merge(pool(name, *lines, **spec), {"metadata": {"labels": self.labels()}})

    def scope(self):
        return self.some(0.4, nodeSelectors=self.selectors()) | self.some(
            0.08,
            ipAddressPools=self.sample(POOLS, 2),
            ipAddressPoolSelectors=self.selectors(),
            serviceSelectors=self.selectors(),
        )

    def layer2(self):
        preferred = [{"weight": 10, "preference": self.selectors()[0]}]
        spec = self.some(
            0.1, interfaces=[f"eth{self.randrange(3)}"], preferredNodeSelectors=preferred
        )
        return advertisement(self.choice("llm"), **self.scope(), **spec)

    def bgp(self):
        spec = self.some(0.2, peers=self.sample(sorted(ROUTERS), 2), localPref=100)
        return advertisement(self.choice("llm"), **self.scope(), **spec) | {
            "kind": "BGPAdvertisement"
        }

    def peer(self):
        name = self.choice(sorted(ROUTERS))
        spec = {"myASN": 1, "peerASN": 1, "peerAddress": ROUTERS[name]}
        kind = {"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer"}
        return advertisement(name, **spec, **self.some(0.4, nodeSelectors=self.selectors())) | kind

    def node(self, name=None):
        labels = self.labels() | self.some(0.08, **{EXCLUDE_LABEL: ""})
        annotations = self.some(0.2, **{"ferrolb.io/maintenance": "true"})
        return merge(
            node(name or self.choice(self.nodes), **labels),
            {"metadata": {"annotations": annotations}},
        )

    def namespace(self, name=None):
        return node(name or self.choice(NAMESPACES), **self.labels()) | {"kind": "Namespace"}

    def new_key(self):
        """Names are not used again: only the controller knows a deleted Service's address."""
        self.created += 1
        return self.choice(NAMESPACES), f"s{self.created}"

    def service(self, key):
        address = self.address(self.randrange(2), self.randint(2, 4))
        requested = {"address-pool": self.choice(POOLS), "allow-shared-ip": "key"}
        obj = service(
            key[1],
            annotations={f"metallb.io/{k}": v for k, v in self.some(0.25, **requested).items()},
            ports=[{"port": self.choice([53, 80, 443])}],
            selector=self.labels(),
            ipFamilyPolicy=self.choices(
                ["SingleStack", "PreferDualStack", "RequireDualStack"], [8, 2, 1]
            )[0],
            **self.some(0.2, loadBalancerIP=address, externalTrafficPolicy="Local"),
            **self.some(0.05, type="ClusterIP", externalIPs=[address]),
        )
        return merge(obj, {"metadata": {"namespace": key[0], "labels": self.labels()}})

    def slice(self, key):
        states = [
            {"ready": True},
            {"ready": False},
            {"ready": False, "serving": True, "terminating": True},
        ]
        return {
            "apiVersion": "discovery.k8s.io/v1",
            "kind": "EndpointSlice",
            "metadata": {
                "namespace": key[0],
                "name": key[1],
                "labels": {"kubernetes.io/service-name": key[1]},
            },
            "ports": [{"port": 8080}],
            "endpoints": [
                {"nodeName": name, "conditions": self.choices(states, [8, 1, 2])[0]}
                for name in self.sample(self.nodes, self.randint(1, len(self.nodes)))
            ],
        }

    def cluster(self):
        yield service("kubernetes", type="ClusterIP", ipFamilyPolicy="PreferDualStack")
        yield from map(self.node, self.nodes)
        yield from map(self.namespace, NAMESPACES)
        yield from map(self.pool, POOLS[: self.randint(1, 3)])
        plain = advertisement("l")
        routed = [plain | {"kind": "BGPAdvertisement"}, self.peer(), self.peer()]
        yield from self.choice([[plain], [plain], routed, [plain, *routed]])
        for _ in range(self.randint(3, 8)):
            key = self.new_key()
            yield from (self.slice(key), self.service(key))

    def intent(self, objects):
        keys = [key for key in objects["services"] if key[0] in NAMESPACES] or [self.new_key()]
        kinds = ("IPAddressPool", "L2Advertisement", "BGPAdvertisement", "BGPPeer")
        targets = [Target(kind, *key) for kind in kinds for key in objects[kind.lower() + "s"]]
        targets += [Target("Service", *key) for key in keys[1:]]
        applied, deleted, drained = [], [], []
        for action in self.choices(
            ["configure", "edit", "create", "scale", "delete", "drain"],
            [15, 3, 1, 1, 2, 6],
            k=self.choice([1, 2, 3]),
        ):
            if action == "configure":
                makers = [self.pool, self.layer2, self.node, self.bgp, self.peer, self.namespace]
                applied.append(self.choices(makers, [6, 4, 4, 2, 2, 1])[0]())
            elif action == "create":
                key = self.new_key()
                applied += [self.slice(key), self.service(key)]
            elif action == "delete":
                deleted = self.sample(targets, min(1, len(targets)))
            elif action == "drain":
                drained = [self.choice(self.nodes)]
            else:
                applied.append(
                    (self.service if action == "edit" else self.slice)(self.choice(keys))
                )
        return Intent(applied=applied, deleted=deleted, drained=drained)


class RuleAuthor(Author):
    """Also uses FerroLB's annotations, and several classes."""

    lb_class = "a,none"
    has_races = True
    """The controller's reports cause more passes, so delays that end together may swap places."""
    second_octets = (0, 1, 0)

    def size(self):
        return self.randint(3, 9)

    def annotated(self, obj, chance, **values):
        chosen = self.some(chance, **values).items()
        names = {f"ferrolb.io/{name.replace('_', '-')}": value for name, value in chosen}
        return merge(obj, {"metadata": {"annotations": names}})

    def pool(self, name=None):
        name = name or self.choice(POOLS)
        net, first = POOLS.index(name), self.randint(1, 5)
        obj = self.annotated(
            super().pool(name),
            0.15,
            retired="true",
            classes=self.choice(["a", "none"]),
            max_per_namespace=str(self.randint(1, 4)),
        )
        return self.annotated(
            obj,
            0.4,
            exclude=f"{self.address(net, first)}-{self.address(net, first + 1)}",
            reuse_after="48h",
            external_ips="request",
            announce_classes="gateway",
        )

    def layer2(self):
        return self.annotated(super().layer2(), 0.5, nodes="in-subnet", placement="spread")

    def service(self, key):
        obj, net = super().service(key), self.randrange(2)
        if key[1].endswith(("3", "6")) and obj["spec"]["type"] == "LoadBalancer":
            obj["spec"]["loadBalancerClass"] = "a"
        if self.random() < 0.5:
            return self.annotated(obj, 0.8, address_count=str(self.randint(1, 3)))
        obj["spec"].pop("loadBalancerIP", None)
        ips = [self.address(net, host) for host in self.sample(range(2, 7), 2)]
        obj["spec"] |= self.some(0.2, externalIPs=ips)
        return self.annotated(obj, 0.3, addresses=",".join(ips))

    def cluster(self):
        yield from super().cluster()
        yield self.slice(("gateway", "own"))
        guest = service("own", loadBalancerClass="gateway", ipFamilyPolicy="SingleStack")
        status = {"loadBalancer": {"ingress": [{"ip": self.address(0, 3)}]}}
        yield merge(guest, {"metadata": {"namespace": "gateway"}, "status": status})
