"""Teams' Services and pools in a cluster in memory, and a judge of each address that is assigned.

The judge sees only what the API server stores, and knows nothing of the controller's code.
"""

import asyncio
from collections import defaultdict
from ipaddress import ip_address, ip_network
from typing import NamedTuple

from tests.support.cluster import pool

RECORD = "ferrolb.io/last-addresses"
MARK = "metallb.io/ip-allocated-from-pool"
PREFIXES = ("metallb.io", "metallb.universe.tf")
NAMESPACES = ("blog", "mail", "shop")

_FOR_SHOP = {"priority": 1, "namespaceSelectors": [{"matchLabels": {"team": "shop"}}]}
POOLS = {
    one["metadata"]["name"]: one
    for one in (
        pool("public", "10.1.0.0/30", "fd01::/126"),
        pool("spare", "10.2.0.0/31"),
        pool("internal", "10.3.0.0/30", "fd03::/126", autoAssign=False),
        pool("shop", "10.4.0.0/31", "fd04::/127", serviceAllocation=_FOR_SHOP),
    )
}
POOL_OF = {
    str(ip): name
    for name, one in POOLS.items()
    for prefix in one["spec"]["addresses"]
    for ip in ip_network(prefix)
}


def key_of(obj):
    return obj["metadata"].get("namespace", ""), obj["metadata"]["name"]


def shown(obj):
    balancer = (obj or {}).get("status", {}).get("loadBalancer", {})
    return [entry["ip"] for entry in balancer.get("ingress", [])]


def annotation(obj, name):
    return obj["metadata"].get("annotations", {}).get(name)


def named_pool(obj):
    names = (annotation(obj, f"{prefix}/address-pool") for prefix in PREFIXES)
    return next(filter(None, names), None)


def is_waiting(obj):
    return obj["spec"]["type"] == "LoadBalancer" and not shown(obj)


def versions_of(obj):
    return {ip_address(ip).version for ip in obj["spec"]["clusterIPs"]}


def has_sharing_key(obj):
    return any(annotation(obj, f"{prefix}/allow-shared-ip") for prefix in PREFIXES)


def is_applied(obj):
    """Return whether the Service's record comes from a server-side apply."""
    return "managedFields" in obj["metadata"]


class Last(NamedTuple):
    ips: list[str]
    from_named_pool: bool


class Judge:
    """Collects the broken rules in `faults`."""

    def __init__(self, server):
        self.faults = []
        self.last = {}
        """What each Service has had, as far as it or its backup can tell."""
        self.recreated = {}
        """The former addresses of Services without their record: only the controller knows them."""
        self.latest_holder = {}
        self.promised = set()
        """The pools of the file that is being applied."""
        self.waiting = set()
        """The Services that have waited since before that file."""
        self.unrecorded = set()
        """The Services on which another writer undoes or refuses the record."""
        self._team_uids = set()  # of the Services that have had an address of their team's pool
        self._server = server
        self._holders = defaultdict(set)
        self._teams = defaultdict(set)  # the namespaces of an address's latest holders
        self._since, self._left_at = {}, {}
        server._watches["services"].append(self._on_service)

    @property
    def services(self):
        return self._server.objects["services"]

    @property
    def pools(self):
        return {name for _, name in self._server.objects["ipaddresspools"]}

    def has_lost_pool(self, obj):
        last = self.last.get(key_of(obj))
        return bool(last and last.from_named_pool) and named_pool(obj) not in self.pools

    def has_team_pool(self, key, pools):
        labels = self._server.objects["namespaces"]["", key[0]]["metadata"]["labels"]
        return "shop" in pools and labels.get("team") == "shop"

    def has_had_team_pool(self, key):
        former = self.last[key].ips if key in self.last else self.recreated.get(key, ())
        return any(POOL_OF[ip] == "shop" for ip in former)

    def check_at_rest(self):
        for key, obj in self.services.items():
            is_ours = not (is_applied(obj) or key in self.unrecorded)
            if is_ours and shown(obj) and annotation(obj, RECORD) != ",".join(shown(obj)):
                self.faults.append(f"record: {key} has {shown(obj)}, {annotation(obj, RECORD)}")
            may_fall_back = annotation(obj, MARK) is None or named_pool(obj) in self.pools
            if is_waiting(obj) and may_fall_back and self._best_pools(obj, self.pools):
                self.faults.append(f"pending: {key} could have an address")

    def _on_service(self, _version, old, new):
        key = key_of(old or new)
        now = asyncio.get_running_loop().time()
        if old is None:
            self._since[key] = now
        elif new and is_applied(old) and annotation(old, RECORD) != annotation(new, RECORD):
            self.faults.append(f"overwritten: {key} has brought {annotation(old, RECORD)}")
        if new and new["spec"]["type"] != "LoadBalancer":
            self._team_uids.discard(new["metadata"]["uid"])
        for ip in shown(old):
            self._holders[ip].discard(key)
            self._left_at[ip] = now
        if shown(new) and shown(new) != shown(old):
            self._judge(new, age_s=now - self._since[key], had_none=not shown(old))
            self._judge_choice(new, recorded=(annotation(old, RECORD) or "").split(","))
            before = self.last.get(key)
            is_named = named_pool(new) == POOL_OF[shown(new)[0]]
            self.last[key] = Last(shown(new), is_named or bool(before and before.from_named_pool))
            if POOL_OF[shown(new)[0]] == "shop":
                self._team_uids.add(new["metadata"]["uid"])
            for ip in shown(new):
                if not self._holders[ip]:
                    self._teams[ip].clear()
                self._teams[ip].add(key[0])
                self.latest_holder[ip] = key
        for ip in shown(new):
            self._holders[ip].add(key)

    def _judge(self, obj, *, age_s, had_none):
        key, ips, named = key_of(obj), shown(obj), named_pool(obj)
        given, last = POOL_OF[ips[0]], self.last.get(key)
        if named not in (None, given):
            if last and last.from_named_pool:
                self.faults.append(f"lost pool: {key} leaves {named} for {given}")
            elif age_s < 2 or named in self.promised:
                self.faults.append(f"early fallback: {key} has not waited for {named}")
        best = self._best_pools(obj, self.pools | self.promised)
        former = last.ips if last else self.recreated.get(key, ())
        is_chosen = not (self._shares(ips) or set(ips) & set(former))
        if key in self.waiting and "shop" in best and given != "shop" and is_chosen:
            self.faults.append(f"order of a file: {key} gets {given}")
        for ip in ips:
            others = [one for one in self._free(given, {ip_address(ip).version}) if one != ip]
            if self._is_others(key, ip) and any(self._is_nobodys(key, one) for one in others):
                self.faults.append(f"freed address: {key} gets {ip} of {self._teams[ip]}")
        has_moved = had_none and last and ips != last.ips and POOL_OF[last.ips[0]] in best
        is_known = not (is_applied(obj) or key in self.unrecorded)
        if (
            has_moved
            and is_known
            and not any(self._holders[ip] or self._is_others(key, ip) for ip in last.ips)
        ):
            self.faults.append(f"last address: {key} gets {ips}, not {last.ips}")

    def _judge_choice(self, obj, *, recorded):
        key, ips = key_of(obj), shown(obj)
        given = POOL_OF[ips[0]]
        former = self.last[key].ips if key in self.last else self.recreated.get(key, ())
        is_new = set(ips).isdisjoint((*former, *recorded))
        if given != "shop" and named_pool(obj) not in self.pools:
            if obj["metadata"]["uid"] in self._team_uids:
                self.faults.append(f"lost team pool: {key} gets {given}")
            elif is_new and self.has_team_pool(key, self.pools):
                self.faults.append(f"overflow: {key} gets {given}")
        partners = [
            other
            for other in self.services.values()
            if key_of(other) != key and has_sharing_key(other) and shown(other)
            if POOL_OF[shown(other)[0]] == given
        ]
        if has_sharing_key(obj) and is_new and partners and not self._shares(ips):
            self.faults.append(f"parted: {key} gets {ips}, not {shown(partners[0])}")

    def _shares(self, ips):
        return any(self._holders[ip] for ip in ips)

    def _is_others(self, key, ip):
        return not self._holders[ip] and self._teams[ip] and key[0] not in self._teams[ip]

    def _is_nobodys(self, key, ip):
        waiting = (obj for obj in self.services.values() if is_waiting(obj))
        is_awaited = any(ip in (annotation(obj, RECORD) or "").split(",") for obj in waiting)
        # the controller may not have had the answer to the write that has freed it
        is_fresh = self._left_at.get(ip, -1) > asyncio.get_running_loop().time() - 0.05
        return not (is_awaited or is_fresh or self._is_others(key, ip))

    def _free(self, name, versions):
        return [
            ip
            for ip, home in POOL_OF.items()
            if home == name and not self._holders[ip] and ip_address(ip).version in versions
        ]

    def _best_pools(self, obj, pools):
        """Return the pools of the highest precedence that have free addresses for a Service."""
        usable = {
            name
            for name in pools
            if (name != "shop" or self.has_team_pool(key_of(obj), pools))
            and all(self._free(name, {version}) for version in versions_of(obj))
        }
        if named_pool(obj) in pools:
            return usable & {named_pool(obj)}
        if self.has_team_pool(key_of(obj), pools) or self.has_had_team_pool(key_of(obj)):
            return usable & {"shop"}
        return usable - {"internal"}
