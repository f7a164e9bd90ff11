"""A state machine that gives random commands to the engine, and checks its invariants."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    Bundle,
    RuleBasedStateMachine,
    consumes,
    initialize,
    multiple,
    precondition,
    rule,
)
from tests.support.builders import make_pool, make_pools, make_selector, make_service
from tests.support.repetitions import examples
from tests.support.world import make_engine, written

from ferrolb.decisions.assign import Engine
from ferrolb.decisions.ipam import Claim, Terms, claim_of, is_compatible
from ferrolb.model import (
    TAKEAWAY_DELAY_S,
    Annotation,
    BadAddress,
    Family,
    IPAddress,
    IPFamilyPolicy,
    Pool,
    PoolSet,
    Reason,
    Service,
    ServiceKey,
    family_of,
    is_buggy,
    parse_address,
)

SINGLE, PREFER, REQUIRE = IPFamilyPolicy

BLOCKS = (
    "10.0.0.0/30",
    "10.0.0.254-10.0.1.1",
    "10.0.2.0/31",
    "2001:db8::/127",
    "2001:db8:1::/126",
)
POOL_NAMES = ("a", "b", "c")
NAMES = ("default/s0", "default/s1", "default/s2", "team/s3", "team/s4", "team/s5")
PORTS = ("TCP/80", "TCP/443", "UDP/53")


@st.composite
def pool_sets(draw: st.DrawFn, *, half_bad: bool = True) -> PoolSet:
    """Draw pools of disjoint blocks, of all kinds; some may be invalid."""
    owner = st.sampled_from(("a", "a", "a", "b", "b", "c", None))
    owners = draw(st.lists(owner, min_size=len(BLOCKS), max_size=len(BLOCKS)))
    order = draw(st.permutations(range(5)))
    pools = []
    for name in POOL_NAMES:
        ranges = [BLOCKS[at] for at in order if owners[at] == name]
        if ranges:
            pin: dict[str, Any] = draw(
                st.sampled_from(
                    (
                        {},
                        {},
                        {},
                        {"namespaces": ["team"]},
                        {"selectors": [make_selector(app="x")], "priority": 2},
                        {"priority": 1},
                    )
                )
            )
            pools.append(
                make_pool(
                    name,
                    *ranges,
                    auto_assign=draw(st.sampled_from((True, True, False))),
                    avoid_buggy_ips=draw(st.booleans()),
                    **pin,
                )
            )
    invalid = draw(st.lists(st.sampled_from(POOL_NAMES), max_size=1)) if half_bad else []
    return make_pools(*pools, invalid=draw(st.sampled_from(([], [], invalid))))


ADDRESSES = (
    "10.0.0.0",
    "10.0.0.1",
    "10.0.0.255",
    "10.0.2.1",
    "2001:db8::",
    "2001:db8:1::1",
    "9.9.9.9",
)


def pool_addresses(pool: Pool, version: int | None = None) -> Iterator[IPAddress]:
    for prefix in pool.prefixes:
        if version in (None, prefix.version):
            for ip in prefix:
                if not (pool.avoid_buggy_ips and is_buggy(ip)):
                    yield ip


def parse(text: str) -> IPAddress:
    ip = parse_address(text)
    assert not isinstance(ip, BadAddress)
    return ip


V4, V6 = "10.96.0.1", "fd00::1"
CLUSTER_IPS = (*[V4] * 9, V6, V6, *[f"{V4},{V6}"] * 4, f"{V6},{V4}", "")
services = st.builds(
    make_service,
    st.sampled_from(NAMES),
    cluster_ips=st.sampled_from(CLUSTER_IPS),
    policy=st.sampled_from((SINGLE,) * 4 + (PREFER, PREFER, REQUIRE)),
    sharing=st.sampled_from((None, None, None, "k", "k", "l")),
    ports=st.lists(st.sampled_from(PORTS), unique=True, max_size=2),
    local=st.sampled_from((False, False, True)),
    selector=st.sampled_from(({"app": "x"}, {"app": "y"})),
    labels=st.sampled_from(({}, {"app": "x"})),
    pool=st.sampled_from((None, None, None, *POOL_NAMES)),
    ip=st.sampled_from((*[""] * 8, "10.0.0.1", "10.0.2.0", "2001:db8::", "9.9.9.9", "x")),
    ips=st.sampled_from((None,) * 8 + ("10.0.0.1,2001:db8::", "2001:db8:1::1")),
    load_balancer=st.sampled_from((True,) * 9 + (False,)),
    lb_class=st.sampled_from((None,) * 19 + ("other",)),
    age=st.integers(0, 3),
)
passes = st.lists(
    st.tuples(st.integers(0, 5), st.sampled_from(("lands", "lands", "lost", "unseen"))),
    min_size=1,
    max_size=6,
)
statuses = st.lists(st.sampled_from(ADDRESSES), max_size=2)


def status(service: Service) -> frozenset[object]:
    return frozenset(entry.ip for entry in service.ingress)


def may_share(one: Terms, two: Terms) -> bool:
    is_alike = (one.sharing, one.backend) == (two.sharing, two.backend)
    return bool(one.sharing) and is_alike and not {*one.ports} & {*two.ports}


class Cluster(RuleBasedStateMachine):
    """Services change, writes are lost, caches lag, controllers restart."""

    keys: Bundle[ServiceKey] = Bundle("keys")

    def __init__(self) -> None:
        super().__init__()
        self.now = 0.0
        self.later: dict[ServiceKey, float] = {}  # when to look again
        self.engine = self.make_engine()
        self.pools = make_pools()
        self.engine.set_pools(self.pools)
        self.engine.adopt([])
        self.services: dict[ServiceKey, Service] = {}  # as the API server has them
        self.cache: dict[ServiceKey, Service] = {}  # as the controller has seen them
        self.terms: dict[ServiceKey, Terms] = {}  # on which the engine last judged a Service
        self.queue: set[ServiceKey] = set()

    def make_engine(self) -> Engine:
        return make_engine()

    # users, administrators, and other writers

    @initialize(target=keys, pools=pool_sets(half_bad=False), made=st.lists(services, max_size=6))
    def start(self, pools: PoolSet, made: list[Service]) -> Any:
        self.set_pools(pools)
        for service in made:
            self.apply(service)
        return multiple(*self.services)

    @rule(target=keys, service=services)
    def apply(self, service: Service) -> Any:
        old = self.services.get(service.key)
        if old is not None:
            service = replace(
                written(service, old.ingress, old.allocated_from),
                created=old.created,
                own_pool=old.own_pool,
            )
        self.services[service.key] = self.cache[service.key] = service
        self.queue.add(service.key)
        return service.key if old is None else multiple()

    @rule(key=consumes(keys))
    def delete(self, key: ServiceKey) -> None:
        for book in (self.services, self.cache, self.terms, self.later):
            book.pop(key, None)
        self.queue.discard(key)
        self.wake(self.engine.forget(key))

    @rule(pools=pool_sets())
    def set_pools(self, pools: PoolSet) -> None:
        self.pools = pools
        self.wake(self.engine.set_pools(pools))

    @rule(key=keys, texts=statuses)
    def foreign_write(self, key: ServiceKey, texts: list[str]) -> None:
        changed = written(self.services[key], [parse(text) for text in texts], None)
        self.services[key] = self.cache[key] = changed
        self.step(key, "lands")

    # the controller

    @precondition(lambda self: self.queue)
    @rule(passes=passes)
    def make_passes(self, passes: list[tuple[int, str]]) -> None:
        for at, fate in passes:
            if self.queue:
                self.step(sorted(self.queue)[at % len(self.queue)], fate)

    @rule(key=keys)
    def look_again(self, key: ServiceKey) -> None:
        self.cache[key] = self.services[key]
        self.queue.add(key)

    @rule(seconds=st.sampled_from((0.5, 3.0, 5.0)))
    def wait(self, seconds: float) -> None:
        self.now += seconds
        for key in [key for key, due in self.later.items() if due <= self.now]:
            del self.later[key]
            self.queue.add(key)

    @rule()
    def restart(self) -> None:
        self.engine = self.make_engine()
        self.engine.set_pools(self.pools)
        self.cache = dict(self.services)
        self.engine.adopt(self.cache.values())
        self.terms = {key: claim_of(service).terms for key, service in self.cache.items()}
        self.queue = set(self.services)

    @rule()
    def come_to_rest(self) -> None:
        self.cache = dict(self.services)
        for _ in range(300):
            if not self.queue:
                self.wait(TAKEAWAY_DELAY_S)
            if not self.queue:
                break
            self.step(min(self.queue), "lands")
        else:
            raise AssertionError(f"no end of passes: {self.queue}")
        self.check_no_duplicates()
        self.check_no_op_pass()
        self.check_restart_changes_nothing()

    def step(self, key: ServiceKey, fate: str) -> None:
        self.queue.discard(key)
        seen = self.cache[key]
        outcome = self.engine.converge(seen, now=self.now)
        if outcome.look_again_s is not None:
            self.later[key] = self.now + outcome.look_again_s
        self.terms[key] = claim_of(seen).terms
        self.wake(outcome.wake)
        if not outcome.is_changed and outcome.own_pool == seen.own_pool:
            return
        if seen is not self.services[key] or fate == "lost":  # a conflict, or an outage
            self.cache[key] = self.services[key]
            self.queue.add(key)
            return
        changed = replace(seen, own_pool=outcome.own_pool)
        if not outcome.is_changed:
            self.services[key] = self.cache[key] = changed
            return
        changed = written(changed, outcome.addresses, outcome.pool)
        self.check_write(seen, changed)
        self.services[key] = changed
        if fate == "unseen":
            self.queue.add(key)
            return
        self.cache[key] = changed
        self.wake(self.engine.on_status_written(changed))

    def wake(self, keys: frozenset[ServiceKey]) -> None:
        self.queue |= keys & self.services.keys()

    # what must hold

    def check_write(self, before: Service, after: Service) -> None:
        """A1, A3: nothing is given that another's status names; A2: nothing legal is taken."""
        for key, other in self.services.items():
            common = (status(after) - status(before)) & status(other)
            if key != after.key and common and other.load_balancer_class is None:
                assert may_share(self.terms[after.key], self.terms[key]), (after, other)
        if status(before) - status(after):
            assert not self.is_legal(before), (before, after)

    def is_legal(self, service: Service) -> bool:
        """Decide, without the engine, whether a Service may hold what its status says."""
        claim = claim_of(service)
        if not service.is_load_balancer or service.load_balancer_class or not service.cluster_ips:
            return False
        if claim.policy == REQUIRE and len(service.cluster_ips) < 2:
            return False
        family = family_of(entry.ip for entry in service.ingress if entry.ip is not None)
        if family != claim.family and not (claim.family == Family.DUAL and claim.policy == PREFER):
            return False
        if Family.UNKNOWN in (family, claim.family):
            return False
        for key, other in self.services.items():
            if key != service.key and status(other) & status(service):
                return False  # which Service keeps a contested address is checked elsewhere
        return self.is_configured(service, claim)

    def is_configured(self, service: Service, claim: Claim) -> bool:
        ips = tuple(entry.ip for entry in service.ingress if entry.ip is not None)
        known = {ip: name for name, pool in self.pools.pools.items() for ip in pool_addresses(pool)}
        covered = {ip for pool in self.pools.pools.values() for p in pool.prefixes for ip in p}
        if self.pools.is_frozen and not set(ips) <= covered:
            origin = service.allocated_from
            return origin in self.pools.invalid or origin not in self.pools.pools
        owners = {known.get(ip) for ip in ips}  # type: ignore[arg-type]
        owner = owners.pop()
        if owners or owner is None or not is_compatible(self.pools.pools[owner], claim):
            return False
        requested = [text for text in (service.load_balancer_ip,) if text]
        requested += [
            t for t in service.annotations.get("metallb.io/loadBalancerIPs", "").split(",") if t
        ]
        if "x" in requested or (service.load_balancer_ip and len(requested) > 1):
            return True  # a request that cannot be read takes nothing away
        if requested and {parse(text) for text in requested} != set(ips):
            return False
        pool = service.annotation(Annotation.ADDRESS_POOL)
        return pool not in self.pools.pools or pool == owner

    def check_no_duplicates(self) -> None:
        """A1, strictly, once everything has been looked at."""
        handled = [s for s in self.services.values() if s.load_balancer_class is None]
        for one in handled:
            for two in handled:
                # what another load balancer wrote into both stays until there is a replacement
                is_ours = one.allocated_from or two.allocated_from
                if is_ours and one.key < two.key and status(one) & status(two):
                    assert may_share(claim_of(one).terms, claim_of(two).terms), (one, two)

    def check_no_op_pass(self) -> None:
        """A4: a refused Service gets the reason; A5: nothing is written or said twice."""
        for service in self.services.values():  # the first look after a write may have news
            self.wake(self.engine.converge(service, now=self.now).wake)
        assert not self.queue
        self.engine.pools_touched()
        for service in self.services.values():
            outcome = self.engine.converge(service, now=self.now)
            assert not outcome.is_changed
            assert outcome.is_repeat or not outcome.events
            assert outcome.wake == frozenset()
            silent = (Reason.NOT_LOAD_BALANCER, Reason.NO_CLUSTER_IP, Reason.OTHER_CLASS)
            if not outcome.verdict.is_assigned and outcome.verdict.reason not in silent:
                assert self.engine.current_events(service.key)
        assert self.engine.pools_touched() == frozenset()

    def check_restart_changes_nothing(self) -> None:
        """A2 over a restart; A4: no Service waits that could be served."""
        engine = self.make_engine()
        engine.set_pools(self.pools)
        engine.adopt(self.services.values())
        # another load balancer's address is held in doubt, and counted, until the delay is over
        for now in (self.now, self.now + TAKEAWAY_DELAY_S):
            for service in self.services.values():
                outcome = engine.converge(service, now=now)
                assert not outcome.is_changed, (service, outcome)
        assert engine.usage() == self.engine.usage()


Cluster.TestCase.settings = settings(
    max_examples=examples(200),
    stateful_step_count=40,
    deadline=None,
    suppress_health_check=[HealthCheck.filter_too_much, HealthCheck.too_slow],
)
