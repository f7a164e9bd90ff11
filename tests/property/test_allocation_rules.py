"""Several addresses, the rules of pools and classes, in the cluster of `test_allocation`.

Writes are lost, caches lag and the leader changes. The rules are judged from the statuses alone.
"""

from dataclasses import replace
from typing import Any

from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import initialize, multiple, rule
from tests.property.allocation_machine import (
    NAMES,
    PORTS,
    PREFER,
    REQUIRE,
    SINGLE,
    V4,
    V6,
    Cluster,
    may_share,
    pool_addresses,
    status,
    statuses,
)
from tests.support.builders import make_pools
from tests.support.pool_rules import ruled_pool, several
from tests.support.repetitions import examples
from tests.support.world import make_engine

from ferrolb.decisions.assign import Engine
from ferrolb.decisions.ipam import claim_of
from ferrolb.model import NodeName, Pool, PoolSet, Service, ServiceKey

SERVED = (None, "gold")
RANGES = {
    "a": (("10.0.0.0/29", "2001:db8::/126"), ("10.0.0.1-10.0.0.5", "2001:db8::/126")),
    "b": (("10.0.2.0/30",),),
}
RULES = {
    "exclude": ("10.0.0.1", "10.0.0.0/30,10.0.2.0-10.0.2.1,2001:db8::", "unreadable"),
    "reuse_after": ("4s", "1h", "unreadable"),
    "max_per_namespace": ("1", "2", "3"),
    "retired": ("true", "false", "false"),
    "classes": ("gold", "none", "gold,none"),
    "external_ips": ("request",),
    "announce_classes": ("other",),
}


@st.composite
def pool_sets(draw: st.DrawFn) -> PoolSet:
    pools = []
    for name, choices in RANGES.items():
        names = draw(st.lists(st.sampled_from(sorted(RULES)), unique=True, max_size=3))
        rules = {one: draw(st.sampled_from(RULES[one])) for one in names}
        pools.append(ruled_pool(name, *draw(st.sampled_from(choices)), **rules))
    return make_pools(*pools)


LISTS = ("10.0.0.1,10.0.0.2", "10.0.0.2,10.0.0.6,2001:db8::1", "10.0.0.3", "10.0.2.1,10.0.0.4")
services = st.builds(
    several,
    st.sampled_from(NAMES),
    count=st.sampled_from((None, None, None, 1, 2, 2, 3, 3, "x")),
    addresses=st.sampled_from((None,) * 12 + LISTS),
    external=st.sampled_from(("",) * 12 + LISTS),
    cluster_ips=st.sampled_from((V4, V4, V4, f"{V4},{V6}")),
    policy=st.sampled_from((PREFER, PREFER, SINGLE, REQUIRE)),
    sharing=st.sampled_from((None, None, "k")),
    ports=st.lists(st.sampled_from(PORTS), unique=True, max_size=1),
    pool=st.sampled_from((None, None, None, "a", "b")),
    lb_class=st.sampled_from((*SERVED, None, None, None, None, "other")),
    age=st.integers(0, 3),
)


class RuledCluster(Cluster):
    def __init__(self) -> None:
        self.older: list[NodeName] = []
        self.probes = 0
        super().__init__()

    def make_engine(self) -> Engine:
        engine = make_engine(lb_class="gold,none")
        engine.set_older_speakers(self.older)
        return engine

    @initialize(target=Cluster.keys, pools=pool_sets(), made=st.lists(services, max_size=6))
    def start(self, pools: PoolSet, made: list[Service]) -> Any:
        self.set_pools(pools)
        for service in made:
            self.apply(service)
        return multiple(*self.services)

    @rule(target=Cluster.keys, service=services)
    def apply(self, service: Service) -> Any:
        if old := self.services.get(service.key):
            service = replace(service, load_balancer_class=old.load_balancer_class)
        self.wake(self.engine.set_uses(service))
        return super().apply(service)

    @rule(pools=pool_sets())
    def set_pools(self, pools: PoolSet) -> None:
        super().set_pools(pools)

    @rule(key=Cluster.keys, texts=statuses)
    def foreign_write(self, key: ServiceKey, texts: list[str]) -> None:
        if self.services[key].load_balancer_class not in SERVED:
            super().foreign_write(key, texts)

    @rule(nodes=st.sampled_from(([], [], [NodeName("old")])))
    def set_speakers(self, nodes: list[NodeName]) -> None:
        self.older = nodes
        self.wake(self.engine.set_older_speakers(nodes))

    @rule()
    def change_leader(self) -> None:
        freed = self.engine.history.reuse_delay.entries()
        self.restart()
        self.engine.restore_freed(freed, now=self.now)

    def step(self, key: ServiceKey, fate: str) -> None:
        super().step(key, fate)
        if key in self.engine.waiting_for_speakers():  # `set_speakers` wakes it; it needs no timer
            self.later.pop(key, None)

    @rule(pools=pool_sets())
    def only_the_rules_change(self, pools: PoolSet) -> None:
        """No rule takes an address away; `external-ips` changes requests, and is left as it is."""
        self.come_to_rest()
        before = {key: one.ingress for key, one in self.services.items()}
        self.set_pools(make_pools(*(with_rules(one, pools) for one in self.pools.pools.values())))
        self.change_leader()
        self.come_to_rest()
        assert all(set(had) <= set(self.services[key].ingress) for key, had in before.items())

    @rule(key=Cluster.keys, count=st.integers(1, 4))
    def only_the_count_changes(self, key: ServiceKey, count: int) -> None:
        self.come_to_rest()
        old = self.services[key]
        if old.external_ips or "ferrolb.io/addresses" in old.annotations or not old.allocated_from:
            return
        if old.annotations.get("ferrolb.io/address-count") == "x":
            return
        marks = {**old.annotations, "ferrolb.io/address-count": str(count)}
        self.apply(replace(old, annotations=marks))
        self.come_to_rest()
        for version in (4, 6):
            had, has = (of_family(one, version) for one in (old, self.services[key]))
            assert has[: len(had)] == had[:count]
            assert len(has) <= count

    @rule()
    def new_service_obeys_every_rule(self) -> None:
        self.come_to_rest()
        others = list(self.services.values())
        self.probes += 1
        key = ServiceKey("team", f"probe{self.probes}")
        self.engine.history.reuse_delay.expire(self.now)
        cooling = {one.ip for one in self.engine.history.reuse_delay.entries()}
        self.apply(several(str(key), count=2, cluster_ips="10.96.0.9"))
        self.come_to_rest()
        probe = self.services[key]
        given = status(probe)
        self.delete(key)
        used = {ip for one in others for ip in (*status(one), *one.external_ips)}
        free = {name: free_for_team(one, others, used) for name, one in self.pools.pools.items()}
        if not given:
            assert not any(room and ips for room, ips in free.values())
            return
        room, ips = free[probe.allocated_from]
        assert given <= ips
        assert len(given) == min(1 if self.older else 2, room, len(ips))
        if given & cooling:
            assert ips - cooling <= given

    def check_write(self, before: Service, after: Service) -> None:
        assert after.load_balancer_class in SERVED
        for key, other in self.services.items():
            common = (status(after) - status(before)) & status(other)
            if key != after.key and common and other.load_balancer_class in SERVED:
                assert may_share(self.terms[after.key], self.terms[key]), (after, other)
        if after.ingress:
            pool = self.pools.pools[after.allocated_from]
            assert status(after) - status(before) <= set(pool_addresses(pool))

    def check_no_duplicates(self) -> None:
        ours = [one for one in self.services.values() if one.load_balancer_class in SERVED]
        for one in ours:
            assert len(status(one)) == len(one.ingress)
            for two in ours:
                if one.key < two.key and status(one) & status(two):
                    assert may_share(claim_of(one).terms, claim_of(two).terms)
        for name, usage in self.engine.usage().items():
            pool = self.pools.pools[name]
            shown = {
                ip
                for one in self.services.values()
                for ip in status(one) & set(pool_addresses(pool))
                if one in ours or pool.rules.announces(one.load_balancer_class, ip)
            }
            left = {ip for ip in pool_addresses(pool, 4) if not pool.rules.excludes(ip)} - shown
            assert usage.assigned == len(shown)
            assert usage.available_ipv4 == (0 if pool.rules.is_closed else len(left))


def with_rules(pool: Pool, pools: PoolSet) -> Pool:
    rules = pools.pools[pool.name].rules
    return replace(pool, rules=replace(rules, takes_external_ips=pool.rules.takes_external_ips))


def of_family(service: Service, version: int) -> list[object]:
    return [ip for ip in service.addresses_in_status if ip.version == version]


def free_for_team(pool: Pool, others: list[Service], used: set[object]) -> tuple[int, set[object]]:
    """Return how many IPv4 addresses a Service without class in `team` may get, and which."""
    rules = pool.rules
    ips = {ip for ip in pool_addresses(pool, 4) if not rules.excludes(ip)} - used
    if (
        rules.is_retired
        or "ferrolb.io/exclude" in rules.unreadable
        or "" not in (rules.classes or [""])
    ):
        return 0, ips
    held = {
        ip
        for one in others
        if one.key.namespace == "team" and one.allocated_from == pool.name
        for ip in of_family(one, 4)
    }
    return (
        99 if rules.max_per_namespace is None else max(rules.max_per_namespace - len(held), 0)
    ), ips


RuledCluster.TestCase.settings = settings(Cluster.TestCase.settings, max_examples=examples(80))
TestRuledCluster = RuledCluster.TestCase
