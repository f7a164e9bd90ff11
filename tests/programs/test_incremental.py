"""After any changes, running speakers announce what follows from all objects, read from scratch."""

import asyncio
from collections import Counter
from random import Random

from msgspec.json import encode
from tests.programs.cluster import bare, run_programs
from tests.programs.manifests import FROM_POOL
from tests.programs.objects import (
    NO_GOSSIP,
    OWN,
    SLOW_FAILOVER,
)
from tests.programs.places import observe
from tests.support.cluster import advertisement, node, pool, service
from tests.support.repetitions import amount

from ferrolb.decisions.announce import Advertise, View, addresses_of, decide, decide_routes
from ferrolb.decisions.config import ConfigurationObjects
from ferrolb.model import EXCLUDE_LABEL, MAINTENANCE_ANNOTATION
from ferrolb.platform import kube

CLUSTERS = amount(12, long=300)
SETTLE_S = 5
HANDOVER_S = 31
"""An old owner goes on for 30 s if the elected node has no speaker."""

NODES = ("n1", "n2", "n3", "n4")
SERVICES = 6
KEYS = ("of-layer2", "of-preference", "of-routes", "of-peer")
"""Each kind of selector has a label of its own, so that none is kept for the sake of another."""

OF_OBJECTS = ("layer2", "routes", "peer", "service", "endpoints")
OF_NODES = (*KEYS, EXCLUDE_LABEL, "maintenance", "NetworkUnavailable", "Ready", "speaker", "gone")


class Author(Random):
    """Changes one thing at a time: a pass for another reason would hide a missing one."""

    def __init__(self, seed, cluster):
        super().__init__(seed)
        self.has_gossip = seed % 3 != 0
        self.cluster = cluster
        self.api = cluster.server

    def selectors(self, key):
        operator = self.choice(["In", "In", "NotIn", "Exists", "DoesNotExist"])
        values = {"values": ["x"]} if operator.endswith("In") else {}
        selector = {"matchExpressions": [{"key": key, "operator": operator, **values}]}
        return [selector] if self.random() < 0.7 else []

    def layer2(self):
        preferred = [{"weight": 1, "preference": one} for one in self.selectors("of-preference")]
        spec = {"nodeSelectors": self.selectors("of-layer2"), "preferredNodeSelectors": preferred}
        self.cluster.apply(advertisement(**spec))

    def routes(self):
        one = advertisement(nodeSelectors=self.selectors("of-routes"))
        self.cluster.apply(one | {"kind": "BGPAdvertisement"})

    def peer(self):
        spec = {"myASN": 1, "peerASN": 1, "peerAddress": "10.9.0.1"}
        one = advertisement("router", **spec, nodeSelectors=self.selectors("of-peer"))
        self.cluster.apply(one | {"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer"})

    def service(self, number=None):
        number = self.randrange(SERVICES) if number is None else number
        spec = {
            "type": self.choices(["LoadBalancer", "ClusterIP"], [4, 1])[0],
            "externalTrafficPolicy": self.choice(["Cluster", "Local"]),
        }
        status = {"loadBalancer": {"ingress": [{"ip": f"10.0.0.{number + 1}"}]}}
        one = service(f"s{number}", annotations={FROM_POOL: "p"}, **spec)
        self.api.put("services", one | {"status": status})

    def endpoints(self, number=None):
        name = f"s{self.randrange(SERVICES) if number is None else number}"
        labels = {"kubernetes.io/service-name": name}
        metadata = {"namespace": "default", "name": name, "labels": labels}
        some = [{"nodeName": one} for one in self.sample(NODES, self.randint(0, 4))]
        self.api.put(
            "endpointslices", {"metadata": metadata, "ports": [{"port": 8080}], "endpoints": some}
        )

    def node(self, name):
        labels = {key: "x" for key in KEYS if self.random() < 0.6}
        self.api.put("nodes", node(name, **labels))

    def start(self):
        self.cluster.change(SLOW_FAILOVER if self.has_gossip else NO_GOSSIP)
        self.cluster.add_router("10.9.0.1", asn=1)
        self.cluster.apply(pool("p", "10.0.0.0/24"))
        for make in (self.layer2, self.routes, self.peer):
            make()
        for number in range(SERVICES):
            self.service(number)
            self.endpoints(number)
        for name in NODES:
            self.node(name)
        self.cluster.deploy(*NODES[:3])

    async def change(self, kind):
        """Make a change; return its kind, which is "new" if it has met a deleted Node."""
        name = self.choice(NODES)
        if kind in OF_OBJECTS:
            getattr(self, kind)()
        elif (old := self.api.objects["nodes"].get(("", name))) is None:
            self.node(name)
            return "new"
        elif kind == "gone":
            self.api.remove("nodes", ("", name))
        elif kind == "speaker":
            await self.switch_speaker(name, old)
        else:
            await self.api.patch(f"/api/v1/nodes/{name}", self.flipped(kind, old))
        return kind

    async def switch_speaker(self, name, obj):
        if name in self.cluster.tasks:
            await self.cluster.stop(name)
            self.api.remove("pods", (OWN, name))
        elif kube.decode_node(encode(obj)).is_ready:  # otherwise it would report that it starts
            self.cluster.deploy(name)

    def flipped(self, kind, obj):
        metadata = obj["metadata"]
        if kind == "maintenance":
            is_set = MAINTENANCE_ANNOTATION in metadata.get("annotations", {})
            return {"metadata": {"annotations": {MAINTENANCE_ANNOTATION: None if is_set else "on"}}}
        if kind in ("Ready", "NetworkUnavailable"):
            fault = {"type": kind, "status": str(kind != "Ready")}
            return {"status": None if "status" in obj else {"conditions": [fault]}}
        return {"metadata": {"labels": {kind: None if kind in metadata["labels"] else "x"}}}

    def read(self, plural, decode):
        return [decode(encode(one)) for one in self.api.objects[plural].values()]

    def expected(self):
        """Return what `observe` should, from whole Nodes and without any index."""
        speakers = frozenset(self.cluster.tasks)
        objects = ConfigurationObjects.by_kind(
            lambda kind: list(self.api.objects[kind.lower() + "s"].values())
        )
        nodes = {one.name: one for one in map(kube.node_from, self.read("nodes", kube.decode_node))}
        pools = objects.load_pools()
        view = View(
            pools=pools.pools,
            advertisements=objects.load_advertisements(nodes=nodes).by_pool,
            nodes=nodes,
            members=speakers if self.has_gossip else None,
        )
        labels = {name: nodes[name].labels if name in nodes else {} for name in speakers}
        bgp = {
            n: objects.load_bgp(pools=pools, node_labels=labels[n], is_frr=False) for n in labels
        }
        slices = self.read("endpointslices", kube.decode_endpoint_slice)
        found = {}
        for obj in self.read("services", kube.decode_announced_service):
            one = kube.announced_service_from(obj)
            ends = kube.endpoints_from(each for each in slices if each.key == one.key)
            leader = decide(one, ends, view, node=NODES[0]).verdict.leader
            routes = {n: decide_routes(one, ends, view, bgp[n], node=n) for n in speakers}
            if one.is_load_balancer:
                found[str(one.key)] = {
                    "addresses": [str(ip) for ip in addresses_of(one)],
                    "layer2": leader if leader in speakers else None,
                    "bgp": {n: ["router"] for n in routes if isinstance(routes[n], Advertise)},
                }
        return found


async def compare(seed, effective):
    async with bare(NODES) as cluster:
        author = Author(seed, cluster)
        author.start()
        kind, before = "start", None
        kinds = [*OF_OBJECTS, *OF_NODES]
        for number, following in enumerate(author.sample(kinds, len(kinds))):
            await asyncio.sleep(SETTLE_S)
            expected = author.expected()
            if observe(cluster) != expected:
                await asyncio.sleep(HANDOVER_S)
            assert observe(cluster) == expected, f"seed {seed}, change {number}: {kind}"
            effective[kind] += expected != before
            kind, before = await author.change(following), expected


def test_speakers_announce_after_each_change_what_follows_from_scratch(memory_hosts):
    effective = Counter()
    for seed in range(CLUSTERS):
        run_programs(compare(seed, effective))
    assert set(+effective) == {*OF_OBJECTS, *OF_NODES, "start", "new"}
