"""Random commands on the allocator and the engine keep the invariants A1 to A5.

The allocator is compared, answer by answer, with a reference that scans every address. The engine
lives in a cluster whose writes may be lost, may land without being seen, and whose caches lag.
"""

from dataclasses import dataclass, field

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule
from tests.property.allocation_machine import (
    ADDRESSES,
    NAMES,
    POOL_NAMES,
    PORTS,
    PREFER,
    REQUIRE,
    SINGLE,
    Cluster,
    may_share,
    parse,
    pool_addresses,
    pool_sets,
)
from tests.support.builders import make_key, make_pool, make_pools, make_ports
from tests.support.repetitions import examples

from ferrolb.decisions.ipam import Allocator, Assigned, Claim, Terms, is_compatible
from ferrolb.model import Family, IPAddress, Pool, PoolName, PoolSet, ServiceKey

pytestmark = pytest.mark.rule("A1", "A2", "A3", "A4", "A5")


terms = st.builds(
    Terms,
    ports=st.lists(st.sampled_from(PORTS), unique=True, max_size=2).map(
        lambda ports: make_ports(*ports)
    ),
    sharing=st.sampled_from(("", "k", "k", "l")),
    backend=st.sampled_from(("", "", "app=x")),
)
claims = st.builds(
    Claim,
    key=st.sampled_from(NAMES).map(make_key),
    labels=st.sampled_from(({}, {"app": "x"})),
    family=st.sampled_from((Family.IPV4, Family.IPV4, Family.IPV6, Family.DUAL)),
    policy=st.sampled_from((SINGLE, PREFER, REQUIRE)),
    primary=st.sampled_from((Family.IPV4, Family.IPV6)),
    terms=terms,
)


@dataclass
class Reference:
    """The allocator in its simplest form: lists, and scans of them."""

    pools: dict[PoolName, Pool] = field(default_factory=dict)
    held: dict[ServiceKey, tuple[tuple[IPAddress, ...], Terms]] = field(default_factory=dict)

    def owner(self, ips: tuple[IPAddress, ...]) -> PoolName | None:
        for name, pool in self.pools.items():
            if ips and set(ips) <= set(pool_addresses(pool)):
                return name
        return None

    def fits(self, claim: Claim, ip: IPAddress) -> bool:
        for key, (ips, theirs) in self.held.items():
            if key == claim.key or ip not in ips:
                continue
            if not may_share(claim.terms, theirs):
                return False
        return True

    def assign(self, claim: Claim, ips: tuple[IPAddress, ...]) -> bool:
        owner = self.owner(ips)
        if owner is None or not is_compatible(self.pools[owner], claim):
            return False
        if len(ips) > 2 or len({ip.version for ip in ips}) < len(ips):
            return False
        if not all(self.fits(claim, ip) for ip in ips):
            return False
        self.held[claim.key] = (tuple(sorted(ips, key=lambda ip: ip.version)), claim.terms)
        return True

    def first(self, claim: Claim, pool: Pool, version: int) -> IPAddress | None:
        taken = {ip for key, (ips, _) in self.held.items() if key != claim.key for ip in ips}
        fitting = [ip for ip in pool_addresses(pool, version) if self.fits(claim, ip)]
        return min(fitting, key=lambda ip: ip not in taken, default=None)

    def is_own(self, claim: Claim, pool: Pool) -> bool:
        pin, versions = pool.allocation, {prefix.version for prefix in pool.prefixes}
        lacking = set(claim.versions) - versions
        may_start = not lacking or (claim.policy == PREFER and len(lacking) < len(claim.versions))
        return bool(pin and (pin.namespaces or pin.service_selectors) and may_start)

    def of_pool(self, claim: Claim, pool: Pool) -> tuple[IPAddress, ...]:
        found = {4: self.first(claim, pool, 4), 6: self.first(claim, pool, 6)}
        if claim.family != Family.DUAL:
            one = found[4 if claim.family == Family.IPV4 else 6]
            return () if one is None else (one,)
        ips = tuple(ip for ip in found.values() if ip is not None)
        if claim.policy == SINGLE or (claim.policy == REQUIRE and len(ips) < 2):
            return ()
        return ips

    def allocate(self, claim: Claim) -> tuple[IPAddress, ...]:
        pinned, unpinned = [], []
        for name, pool in self.pools.items():
            if pool.auto_assign and is_compatible(pool, claim):
                if pool.allocation is None:
                    unpinned.append((0, name))
                else:
                    pinned.append((pool.allocation.priority or 99, name))
        if own := [one for one in pinned if self.is_own(claim, self.pools[one[1]])]:
            pinned, unpinned = [one for one in pinned if one in own or one[0] < min(own)[0]], []
        for group in (sorted(pinned), sorted(unpinned)):
            if ips := self.of_pools(claim, [self.pools[name] for _, name in group]):
                return ips
        return ()

    def of_pools(self, claim: Claim, pools: list[Pool]) -> tuple[IPAddress, ...]:
        wanted = 2 if claim.family == Family.DUAL else 1
        answers = [self.of_pool(claim, pool) for pool in pools]
        for ips in answers:
            if len(ips) == wanted:
                return ips
        primary = 6 if claim.primary == Family.IPV6 else 4
        for version in (primary, 10 - primary):
            for ips in answers:
                if ips and ips[0].version == version:
                    return ips
        return ()


class AllocatorAgainstReference(RuleBasedStateMachine):
    """Every answer of the allocator is the answer of the reference."""

    def __init__(self) -> None:
        super().__init__()
        self.allocator = Allocator()
        self.reference = Reference()

    @initialize(pools=pool_sets(half_bad=False))
    def start(self, pools: PoolSet) -> None:
        self.set_pools(pools)

    @rule(pools=pool_sets(half_bad=False))
    def set_pools(self, pools: PoolSet) -> None:
        for key in self.allocator.set_pools(pools):
            self.allocator.set_leaving(key, ())  # as if every status had been emptied at once
        self.reference.pools = dict(pools.pools)
        for key, (ips, _) in list(self.reference.held.items()):
            if self.reference.owner(ips) is None:
                del self.reference.held[key]

    @rule(claim=claims, texts=st.lists(st.sampled_from(ADDRESSES), min_size=1, max_size=3))
    def assign(self, claim: Claim, texts: list[str]) -> None:
        ips = tuple(parse(text) for text in texts)
        given_ = self.allocator.assign(claim, ips)
        assert isinstance(given_, Assigned) is self.reference.assign(claim, ips)

    @rule(claim=claims)
    def allocate(self, claim: Claim) -> None:
        held = self.reference.held.get(claim.key)
        given_ = self.allocator.allocate(claim)
        if held is not None:
            assert isinstance(given_, Assigned) is self.reference.assign(claim, held[0])
            return
        self.same(claim, given_, self.reference.allocate(claim))

    @rule(claim=claims, name=st.sampled_from(POOL_NAMES))
    def allocate_from_pool(self, claim: Claim, name: str) -> None:
        self.unassign(claim.key)
        pool = self.reference.pools.get(PoolName(name))
        expected = () if pool is None else self.reference.of_pool(claim, pool)
        if pool is not None and not is_compatible(pool, claim):
            expected = ()
        self.same(claim, self.allocator.allocate_from_pool(claim, PoolName(name)), expected)

    @rule(claim=claims)
    def allocate_another(self, claim: Claim) -> None:
        held = self.reference.held.get(claim.key)
        if held is None or len(held[0]) != 1:
            return
        owner = self.reference.owner(held[0])
        assert owner is not None
        pool = self.reference.pools[owner]
        version = 10 - held[0][0].version
        extra = self.reference.first(claim, pool, version)
        given_ = self.allocator.allocate_another(claim, version)
        both = () if extra is None else (*held[0], extra)
        is_given = bool(both) and self.reference.assign(claim, both)
        assert isinstance(given_, Assigned) is is_given
        if isinstance(given_, Assigned):
            assert set(given_.ips) == set(both)

    @rule(key=st.sampled_from(NAMES).map(make_key))
    def unassign(self, key: ServiceKey) -> None:
        self.allocator.unassign(key)
        self.reference.held.pop(key, None)

    def same(self, claim: Claim, answer: object, expected: tuple[IPAddress, ...]) -> None:
        assert isinstance(answer, Assigned) is bool(expected), (answer, expected)
        if isinstance(answer, Assigned):
            assert answer.ips == expected
            assert self.reference.assign(claim, expected)

    @invariant()
    def holds_the_same(self) -> None:
        held = {key: (a.ips, a.terms) for key, a in self.allocator.allocations.items()}
        assert held == self.reference.held
        for name, usage in self.allocator.usage().items():
            pool = self.reference.pools[name]
            mine = [
                ips for ips, _ in self.reference.held.values() if self.reference.owner(ips) == name
            ]
            distinct = {ip for ips in mine for ip in ips}
            everything = list(pool_addresses(pool))
            assert usage.services == len(mine)
            assert usage.assigned_ipv4 == sum(ip.version == 4 for ip in distinct)
            assert usage.assigned_ipv6 == sum(ip.version == 6 for ip in distinct)
            assert usage.capacity == len(everything)
            assert usage.capacity_ipv4 == sum(ip.version == 4 for ip in everything)


AllocatorAgainstReference.TestCase.settings = settings(
    max_examples=examples(60), stateful_step_count=40, deadline=None
)
TestAllocatorAgainstReference = AllocatorAgainstReference.TestCase
TestCluster = Cluster.TestCase


@given(
    ranges=st.lists(
        st.sampled_from(("10.0.0.0/15", "10.8.0.250-10.8.2.3", "10.9.0.0/32", "2001:db8::/64")),
        unique=True,
        min_size=1,
    ),
    avoid=st.booleans(),
    skipped=st.integers(0, 600),
)
@settings(deadline=None, max_examples=20)
def test_nth_address_is_the_nth_of_the_list(ranges, avoid, skipped):
    pool = make_pool("p", *ranges, avoid_buggy_ips=avoid)
    version = pool.prefixes[0].version
    family = Family.IPV4 if version == 4 else Family.IPV6
    expected = [
        ip for ip, _ in zip(pool_addresses(pool, version), range(skipped + 1), strict=False)
    ]
    allocator = Allocator()
    allocator.set_pools(make_pools(pool))
    for number, ip in enumerate(expected):
        key = ServiceKey("default", f"s{number}")
        answer = allocator.allocate(Claim(key=key, family=family))
        assert isinstance(answer, Assigned)
        assert answer.ips == (ip,)
