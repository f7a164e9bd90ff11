"""A site's configuration as one file, random edits of it, and what each version announces.

`File.ways` is the tests' oracle. It follows from the file alone, and uses none of the product.
"""

from copy import deepcopy
from dataclasses import dataclass, field
from enum import Enum
from ipaddress import ip_address, ip_network
from itertools import count
from random import Random

from tests.support.cluster import advertisement, pool, service

LAYER2 = "L2Advertisement"
BGP = "BGPAdvertisement"
ROUTERS = {4: "10.99.0.2", 6: "fd00:99::2"}
SERVICES = ("web", "mail", "dns", "git")
APPLY_S = 2.0
"""By docs/allocation.md, the objects of one edit must arrive within this time."""
BLOCKS = tuple(map(str, ip_network("203.0.113.0/24").subnets(new_prefix=29)))[1:-1]


class Pruning(Enum):
    """When the objects are deleted that the new file lacks."""

    FIRST = "before the new objects are applied"
    IMMEDIATE = "right after them"
    LATE = "when everything has settled"
    ABSENT = "not until the programs have been restarted"


@dataclass(eq=False)
class Pool:
    name: str
    ranges: list[str]
    reserved: dict[str, str] = field(default_factory=dict)

    def has(self, ip):
        return any(ip_address(ip) in ip_network(prefix) for prefix in self.ranges)

    def written(self):
        obj = pool(self.name, *self.ranges)
        lines = [f"default/{name} = {ip}" for name, ip in self.reserved.items() if self.has(ip)]
        obj["metadata"]["labels"] = {"pool": self.name}
        obj["metadata"]["annotations"] = {"ferrolb.io/reserve": "\n".join(lines)} if lines else {}
        return obj


@dataclass(eq=False)
class Peer:
    name: str
    version: int
    hold_s: int = 90

    def written(self):
        spec = {"peerAddress": ROUTERS[self.version], "holdTime": f"{self.hold_s}s"}
        obj = advertisement(self.name, myASN=64513, peerASN=64512, **spec)
        return obj | {"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer"}


@dataclass(eq=False)
class Advertisement:
    kind: str
    name: str
    pools: list[Pool]
    peers: list[Peer]
    uses_labels: bool = False

    def written(self):
        spec = {"ipAddressPools": [one.name for one in self.pools]}
        if self.uses_labels:
            selectors = [{"matchLabels": {"pool": one.name}} for one in self.pools]
            spec = {"ipAddressPoolSelectors": selectors}
        if self.peers:
            spec["peers"] = [peer.name for peer in self.peers]
        return advertisement(self.name, **spec) | {"kind": self.kind}


@dataclass(eq=False)
class Service:
    name: str
    pool: Pool | None
    is_dual: bool
    request: str = ""

    def written(self):
        asked = {"address-pool": self.pool and self.pool.name, "loadBalancerIPs": self.request}
        return service(
            self.name,
            annotations={f"metallb.io/{name}": text for name, text in asked.items() if text},
            ports=[{"port": 80, "targetPort": 8080}],
            selector={"app": "web"},
            ipFamilyPolicy="PreferDualStack" if self.is_dual else "SingleStack",
        )


@dataclass
class File:
    pools: list[Pool]
    peers: list[Peer]
    advertisements: list[Advertisement]
    services: list[Service]

    def objects(self):
        """Return the objects by kind, namespace and name."""
        used = [one for one in self.advertisements if one.pools]
        written = [part.written() for part in (*self.pools, *self.peers, *used, *self.services)]
        return {key_of(obj): obj for obj in written}

    def pool_with(self, ip):
        return next(one.name for one in self.pools if one.has(ip))

    def advertisers(self, ip, kind):
        of_kind = [one for one in self.advertisements if one.kind == kind]
        return {one.name for one in of_kind if any(selected.has(ip) for selected in one.pools)}

    def ways(self, ips):
        """Return each address with each kind of advertisement that announces it."""
        return {
            (ip, one.kind)
            for one in self.advertisements
            for selected in one.pools
            for ip in filter(selected.has, ips)
        }


def key_of(obj):
    return obj["kind"], obj["metadata"]["namespace"], obj["metadata"]["name"]


@dataclass
class Edit:
    kinds: list[str]
    old: File
    new: File
    applied: list[dict]
    pruned: list[tuple[str, str, str]]
    pruning: Pruning
    has_webhooks: bool

    def __str__(self):
        applied = [(*key_of(obj)[::2], obj["spec"]) for obj in self.applied]
        return f"{self.kinds}, {self.pruning}: applied {applied}, pruned {self.pruned}"

    def steady(self, before, after):
        """Return what must be announced throughout, given the addresses by Service."""
        kept = {ip for name, ips in before.items() for ip in ips if ip in after[name]}
        ways = self.old.ways(kept) & self.new.ways(kept)
        return {way for way in ways if not self.awaits_pruning(*way)}

    def awaits_pruning(self, ip, kind):
        """Return whether the manual lets an address be silent until a leftover pool is gone.

        Its new pool cannot come into force, and is refused or has only other advertisements.
        """
        if self.pruning in (Pruning.FIRST, Pruning.IMMEDIATE):
            return False
        new_pool = self.new.pool_with(ip)
        if new_pool == self.old.pool_with(ip) or new_pool not in self._blocked_pools():
            return False
        is_repointed = self.old.advertisers(ip, kind) & self.new.advertisers(ip, kind)
        return self.has_webhooks or not is_repointed

    def _blocked_pools(self):
        """Return the leftover pools, and those that need a range which they or such a pool keep."""
        names = {name for kind, _, name in self.pruned if kind == "IPAddressPool"}
        for _ in self.new.pools:
            kept = {prefix for one in self.old.pools if one.name in names for prefix in one.ranges}
            names |= {one.name for one in self.new.pools if kept.intersection(one.ranges)}
        return names

    def withdrawn(self, announced):
        """Return what should be silent even before the pruning: no leftover object concerns it."""
        written = [one.written() for one in self.new.pools]
        unchanged = [one for one in self.old.pools if one.written() in written]
        ips = [ip for ip, _ in announced if any(one.has(ip) for one in unchanged)]
        kinds = {LAYER2, BGP}.difference(kind for kind, *_ in self.pruned)
        return announced & {(ip, kind) for ip in ips for kind in kinds} - self.new.ways(ips)

    def may_restart(self, ip, kind):
        """Return whether an address is routed by a session whose settings change."""
        peers = zip(self.old.peers, self.new.peers, strict=True)
        changed = [new.version for old, new in peers if old.hold_s != new.hold_s]
        return kind == BGP and ip_address(ip).version in changed


class Editor(Random):
    """Writes a file, and edits it again and again.

    A webhook refuses the new object, so speakers never see it. Edits that then look exactly like a
    withdrawal are left out with `has_webhooks`; docs/allocation.md lists them.
    """

    def __init__(self, seed, *, has_webhooks):
        super().__init__(seed)
        self.has_webhooks = has_webhooks
        self._serials = count(1)
        self._unused = list(BLOCKS)
        self._addresses = {}
        pools = [Pool(self._name(), [self._block(), self._block()]) for _ in range(2)]
        pools[0].ranges.append(self._prefix())
        peers = [Peer(self._name(), version) for version in ROUTERS]
        wishes = [*pools, None, self.choice(pools)]
        services = [
            Service(name, wish, is_dual=self.random() < 0.5)
            for name, wish in zip(SERVICES, wishes, strict=True)
        ]
        self.file = File(pools, peers, [], services)
        for kind in (LAYER2, BGP):
            self._advertise(kind, self.sample(pools, self.choice([1, 2, 2])))

    def edit(self, addresses):
        """Change one to three things; `addresses` are those that each Service has now."""
        self._addresses = addresses
        old = deepcopy(self.file)
        taken = {prefix for one in old.pools for prefix in one.ranges}
        self._unused = [block for block in BLOCKS if block not in taken]
        before = old.objects()
        kinds = []
        while (after := self.file.objects()) == before:
            kinds = self.sample(self._kinds(), self.randint(1, 3))
            for kind in kinds:
                kind()
        applied = [obj for key, obj in after.items() if obj != before.get(key)]
        pruned = [key for key in before if key not in after]
        self.shuffle(applied)
        self.shuffle(pruned)
        pruning = self.choice(list(Pruning)) if pruned else Pruning.IMMEDIATE
        names = [kind.__name__ for kind in kinds]
        return Edit(names, old, deepcopy(self.file), applied, pruned, pruning, self.has_webhooks)

    def _kinds(self):
        return [
            *(self.rename_pool, self.split_pool, self.merge_pools, self.move_range),
            *(self.renumber, self.set_ipv6_prefix, self.rename_peer, self.change_peer),
            *(self.rename_advertisement, self.split_advertisement, self.merge_advertisements),
            *(self.withdraw, self.announce, self.reserve, self.request, self.change_families),
        ]

    def rename_pool(self):
        self.choice(self.file.pools).name = self._name()

    def split_pool(self):
        whole = self.choice(self.file.pools)
        if (moved := self._take_range(whole)) is None:
            return
        part = Pool(self._name(), [moved])
        self.file.pools.append(part)
        for one in self.file.advertisements:
            if whole in one.pools:
                one.pools.append(part)
        self._follow(part)

    def merge_pools(self):
        if len(self.file.pools) < 2:
            return
        whole, part = self.sample(self.file.pools, 2)
        self.file.pools.remove(part)
        whole.ranges += part.ranges
        whole.reserved |= part.reserved
        if self.has_webhooks or self.random() < 0.5:
            whole.name = self._name()
        for one in self.file.advertisements:
            one.pools = list(dict.fromkeys(whole if old is part else old for old in one.pools))
        for one in self.file.services:
            if one.pool is part:
                one.pool = whole

    def move_range(self):
        target = self.choice(self.file.pools)
        if moved := self._take_range(self.choice(self.file.pools)):
            target.ranges.append(moved)
            self._follow(target)

    def renumber(self):
        ranges = self.choice(self.file.pools).ranges
        ranges.remove(self.choice([prefix for prefix in ranges if "." in prefix]))
        ranges.append(self._block())

    def set_ipv6_prefix(self):
        chosen = self.choice(self.file.pools)
        chosen.ranges = [*(prefix for prefix in chosen.ranges if "." in prefix), self._prefix()]

    def rename_peer(self):
        self.choice(self.file.peers).name = self._name()

    def change_peer(self):
        if not self.has_webhooks:
            peer = self.choice(self.file.peers)
            peer.hold_s += 3
            peer.name = self.choice([peer.name, self._name()])

    def rename_advertisement(self):
        self.choice(self.file.advertisements).name = self._name()

    def split_advertisement(self):
        whole = self.choice(self.file.advertisements)
        if whole.pools[1:]:
            self._advertise(whole.kind, [whole.pools.pop()])

    def merge_advertisements(self):
        whole, part = self.sample(self.file.advertisements, 2)
        if whole.kind == part.kind:
            whole.pools = list(dict.fromkeys(whole.pools + part.pools))
            self.file.advertisements.remove(part)

    def withdraw(self):
        del self.choice(self.file.advertisements).pools[:1]

    def announce(self):
        self.choice(self.file.advertisements).pools = list(self.file.pools)

    def reserve(self):
        for one in self.file.pools:
            held = self._addresses.items()
            one.reserved = {name: ip for name, ips in held for ip in ips[:1] if one.has(ip)}

    def request(self):
        chosen = self.choice(self.file.services)
        chosen.request = "" if chosen.request else ",".join(self._addresses[chosen.name])

    def change_families(self):
        chosen = self.choice(self.file.services)
        chosen.is_dual = not chosen.is_dual
        chosen.request = ""

    def _take_range(self, source):
        """Remove and return a range of a pool, but never its last one for IPv4."""
        ranges = [prefix for prefix in source.ranges if "." in prefix]
        if len(ranges) < 2:
            return None
        taken = self.choice(ranges)
        source.ranges.remove(taken)
        return taken

    def _follow(self, target):
        """Let Services that name their pool name the one that their address is in now."""
        for one in self.file.services:
            if one.pool and any(map(target.has, self._addresses[one.name])):
                one.pool = target

    def _advertise(self, kind, pools):
        peers = self.file.peers if kind == BGP and self.random() < 0.7 else []
        uses_labels = not self.has_webhooks and self.random() < 0.3
        self.file.advertisements.append(
            Advertisement(kind, self._name(), pools, peers, uses_labels)
        )

    def _name(self):
        return f"{self.choice('amz')}{next(self._serials)}"

    def _block(self):
        return self._unused.pop(self.randrange(len(self._unused)))

    def _prefix(self):
        return f"fd00:100:0:{next(self._serials)}::10/125"
