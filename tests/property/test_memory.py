"""Memory of earlier objects only prolongs announcements, and only while an object is invalid.

A *way* is an address with the router or interface that gets it. What the written objects ask for
follows from them alone, without any code of the product.
"""

from ipaddress import ip_address, ip_network
from random import Random

import pytest
from tests.support.last_valid import Cluster, made
from tests.support.repetitions import amount

POOL = "IPAddressPool"
PEER = "BGPPeer"
LAYER2 = "L2Advertisement"
BGP = "BGPAdvertisement"

RANGES = ("10.0.0.0/26", "10.0.0.64/26", "fd00::/65", "10.0.0.0/25", "fd00::/64", "10.0.1.0/24")
ADDRESSES = ("10.0.0.1", "10.0.0.65", "10.0.1.1", "fd00::1", "fd00::8000:0:0:1")
POOLS = ("a", "b", "c", "d")
PEERS = ("p", "q", "r")
ROUTERS = ("10.9.0.1", "10.9.0.2", "10.9.0.3")
INTERFACES = ("lan", "dmz", "storage")
TYPO = "typo"
BAD_SELECTOR = {"matchExpressions": [{"key": "rack", "operator": TYPO}]}
EDITS = 15


class Author(Random):
    """Edits a few objects at a time: with mistakes, missing names, leftovers and reverts."""

    def first_file(self):
        pools = [made(POOL, POOLS[at], addresses=[RANGES[at]]) for at in range(3)]
        peer = made(PEER, PEERS[0], myASN=1, peerASN=1, peerAddress=ROUTERS[0])
        return [*pools, peer, made(LAYER2, "x"), made(BGP, "x")]

    def edit(self, objects, history):
        if self.random() < 0.2:
            earlier = self.choice(history)
            return [*earlier.values(), *(key for key in objects if key not in earlier)]
        if self.random() < 0.25:
            return self.sample(sorted(objects), min(len(objects), 1))
        writers = [self.pool, self.pool, self.peer, self.layer2, self.bgp]
        return [write() for write in self.sample(writers, self.randint(1, 3))]

    def pool(self):
        addresses = self.sample([*RANGES, TYPO], self.choice([1, 1, 2]))
        return made(POOL, self.choice(POOLS), labels=self.labels(), addresses=addresses)

    def peer(self):
        spec = {"peerAddress": self.choice(ROUTERS), "holdTime": self.choice(["9s", "90s", TYPO])}
        return made(PEER, self.choice(PEERS), myASN=1, peerASN=1, **spec)

    def layer2(self):
        return self.advertisement(LAYER2, interfaces=self.some(INTERFACES))

    def bgp(self):
        return self.advertisement(BGP, peers=self.some(PEERS))

    def advertisement(self, kind, **spec):
        if self.random() < 0.25:
            spec["ipAddressPoolSelectors"] = [{"matchLabels": self.labels()}]
        if self.random() < 0.3:
            spec[self.choice(["nodeSelectors", "ipAddressPoolSelectors"])] = [BAD_SELECTOR]
        return made(kind, self.choice("xxy"), ipAddressPools=self.some(POOLS), **spec)

    def labels(self):
        return {"zone": self.choice(["inside", "public"])}

    def some(self, names):
        return self.sample(names, self.randint(0, 2))


def selects(spec, pool):
    names = spec.get("ipAddressPools", [])
    selectors = spec.get("ipAddressPoolSelectors", [])
    is_labelled = {"matchLabels": pool["metadata"]["labels"]} in selectors
    return pool["metadata"]["name"] in names or is_labelled or not (names or selectors)


def exits_of(advertisement, cluster):
    if advertisement["kind"] == LAYER2:
        return advertisement["spec"].get("interfaces") or INTERFACES
    names = advertisement["spec"].get("peers") or PEERS
    peers = [peer for peer in cluster.of_kind(PEER) if peer["metadata"]["name"] in names]
    return [peer["spec"]["peerAddress"] for peer in peers]


def written_ways(cluster):
    return {
        (ip, exit_name)
        for advertisement in (*cluster.of_kind(LAYER2), *cluster.of_kind(BGP))
        for pool in cluster.of_kind(POOL)
        if selects(advertisement["spec"], pool)
        for line in pool["spec"]["addresses"]
        for ip in ADDRESSES
        if line != TYPO and ip_address(ip) in ip_network(line)
        for exit_name in exits_of(advertisement, cluster)
    }


def announced_ways(cluster):
    ways = set()
    for fact in cluster.seen(*ADDRESSES):
        match fact:
            case _, "route", (router, *_), route:
                ways.add((str(route.prefix[0]), router))
            case _, "layer2", ip, interfaces, _:
                ways.update((ip, name) for name in interfaces or INTERFACES)
    return ways


@pytest.mark.parametrize("seed", range(amount(60, long=600)))
def test_memory_only_prolongs(seed):
    author = Author(seed)
    cluster = Cluster(*author.first_file())
    history = []
    for _ in range(EDITS):
        history.append(dict(cluster.objects))
        allowed = announced_ways(cluster)
        edit = author.edit(cluster.objects, history)
        cluster.now += 60
        for arriving in author.choice([[edit], [[change] for change in edit]]):
            cluster.apply(*arriving)
            assert announced_ways(cluster) <= allowed | written_ways(cluster), arriving
            allowed |= announced_ways(cluster)

        seen = cluster.seen(*ADDRESSES)
        fresh = Cluster(*cluster.objects.values())
        if not fresh.speakers[0].errors:
            assert not cluster.speakers[0].errors
            assert seen == fresh.seen(*ADDRESSES)
            assert announced_ways(cluster) == written_ways(cluster)
        elif author.random() < 0.3:
            cluster.restart()
            assert cluster.seen(*ADDRESSES) == seen
