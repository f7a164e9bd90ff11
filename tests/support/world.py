"""A small cluster for tests: Services with their statuses, and one engine that decides on them.

It does what the controller does, without its I/O: queues keys, runs passes, writes outcomes
into the statuses, records events, queues the Services that an outcome wakes.
"""

from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from types import MappingProxyType
from typing import TYPE_CHECKING

from tests.support.builders import make_key, make_pools

from ferrolb.decisions.assign import Engine, Outcome
from ferrolb.decisions.ipam import PoolUsage
from ferrolb.model import (
    TAKEAWAY_DELAY_S,
    Annotation,
    EventNote,
    Ingress,
    IPAddress,
    NodeName,
    Pool,
    PoolName,
    PoolSet,
    Service,
    ServiceKey,
    parse_address,
)
from ferrolb.platform.runtime import DEFAULT_NAMESPACE

if TYPE_CHECKING:
    from collections.abc import Iterable

POOL_MARK = Annotation.IP_ALLOCATED_FROM_POOL.stable


def make_engine(*, lb_class: str = "") -> Engine:
    """Return an engine with the controller's settings."""
    return Engine(lb_class=lb_class, namespace=DEFAULT_NAMESPACE, takeaway_delay_s=TAKEAWAY_DELAY_S)


@dataclass
class World:
    """Services as the API server has them, under one engine."""

    lb_class: str = ""
    now: float = 0.0
    """The clock moves only by `wait` and `wait_out_delay`."""
    started: datetime | None = None
    """The time of day at `now` 0; without it, every Service is old."""
    later: dict[ServiceKey, float] = field(default_factory=dict)
    pools: PoolSet | None = None
    services: dict[ServiceKey, Service] = field(default_factory=dict)
    queue: set[ServiceKey] = field(default_factory=set)
    events: list[tuple[ServiceKey, EventNote]] = field(default_factory=list)
    writes: list[ServiceKey] = field(default_factory=list)
    passes: list[ServiceKey] = field(default_factory=list)
    outcomes: dict[ServiceKey, Outcome] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.engine = self.make_engine()

    def make_engine(self) -> Engine:
        return make_engine(lb_class=self.lb_class)

    # what users and administrators do

    def apply(self, *services: Service) -> World:
        """Create Services, or change all but the status of existing ones; then run."""
        for service in services:
            self.put(service)
        return self.run()

    def put(self, service: Service) -> None:
        """As `apply`, without running. A new Service may bring a status with it."""
        old = self.services.get(service.key)
        if old is not None:
            service = written(service, old.ingress, old.allocated_from)
            service = replace(service, created=old.created, uid=old.uid, own_pool=old.own_pool)
        self.services[service.key] = service
        self.queue |= {service.key} | (self.engine.set_uses(service) & self.services.keys())

    def delete(self, *names: str) -> World:
        for name in names:
            key = make_key(name)
            del self.services[key]
            self.queue.discard(key)
            self.queue |= self.engine.forget(key, now=self.now)
        return self.run()

    def set_pools(self, *pools: Pool, invalid: Iterable[str] = ()) -> World:
        """Put pools in force; the first time this is the start of the controller."""
        return self.configure(make_pools(*pools, invalid=invalid))

    def configure(self, pools: PoolSet) -> World:
        is_start, self.pools = self.pools is None, pools
        concerned = self.engine.set_pools(self.pools)
        if is_start:
            self.engine.adopt(self.services.values())
            self.queue |= self.services.keys()
        self.queue |= concerned & self.services.keys()
        return self.run()

    def foreign_write(self, name: str, *ips: str) -> World:
        """Let another client write a status."""
        key = make_key(name)
        self.services[key] = replace(
            self.services[key], ingress=tuple(Ingress(ip=parse_address(ip)) for ip in ips)
        )
        self.queue.add(key)
        return self.run()

    def restart(self) -> World:
        """Start a new controller, with nothing but what the API server has."""
        self.engine = self.make_engine()
        if self.pools is not None:
            self.engine.set_pools(self.pools)
            self.engine.adopt(self.services.values())
        self.queue = set(self.services)
        return self.run()

    def set_node(self, name: str, *ips: str) -> World:
        """Let a Node have these addresses, none when it goes."""
        woken = self.engine.set_node(NodeName(name), [parse_address(ip) for ip in ips])
        self.queue |= woken & self.services.keys()
        return self.run()

    def wait(self, seconds: float) -> World:
        """Let time pass."""
        self.now += seconds
        due = {key for key, at in self.later.items() if at <= self.now}
        for key in due:
            del self.later[key]
        self.queue |= due & self.services.keys()
        return self.run()

    def wait_out_delay(self) -> World:
        """Let the takeaway delay pass: until then a Service keeps even an illegal address."""
        return self.wait(TAKEAWAY_DELAY_S)

    # what the controller does

    def run(self) -> World:
        for _ in range(20 * len(self.services) + 20):
            if not self.queue:
                return self
            self.step(min(self.queue))
        raise AssertionError(f"no end of passes: {sorted(self.queue)}")

    def step(self, key: ServiceKey, *, is_lost: bool = False) -> Outcome:
        """Make one pass; a lost write changes nothing and is tried again later."""
        self.queue.discard(key)
        self.passes.append(key)
        wall = self.started and self.started + timedelta(seconds=self.now)
        outcome = self.engine.converge(self.services[key], now=self.now, wall=wall)
        if outcome.look_again_s is not None:
            self.later[key] = self.now + outcome.look_again_s
        self.outcomes[key] = outcome
        self.queue |= outcome.wake
        if is_lost:
            self.queue.add(key)
            return outcome
        self.services[key] = replace(self.services[key], own_pool=outcome.own_pool)
        if outcome.is_changed:
            self.writes.append(key)
            changed = written(self.services[key], outcome.addresses, outcome.pool)
            self.services[key] = changed
            self.queue |= self.engine.on_status_written(changed) & self.services.keys()
        if not outcome.is_repeat:
            self.events.extend((key, event) for event in outcome.events)
        return outcome

    # what a user sees

    def ips(self, name: str = "svc") -> list[str]:
        return [str(entry.ip) for entry in self.services[make_key(name)].ingress]

    def mark(self, name: str = "svc") -> str | None:
        """Return the annotation that names the pool."""
        return self.services[make_key(name)].allocated_from

    def told(self, name: str = "svc") -> list[str]:
        """Return the events of one Service, each as "Type Reason Message"."""
        key = make_key(name)
        return [f"{e.type} {e.reason} {e.message}" for at, e in self.events if at == key]

    def usage(self, pool: str) -> PoolUsage:
        """Return the counters of one pool."""
        return self.engine.usage()[PoolName(pool)]

    def reasons(self, name: str = "svc") -> list[str]:
        return [event.split()[1] for event in self.told(name)]

    def last(self, name: str = "svc") -> Outcome:
        return self.outcomes[make_key(name)]

    def forget_history(self) -> World:
        self.events.clear()
        self.writes.clear()
        self.passes.clear()
        return self

    def rerun(self) -> World:
        """Look at every Service once more."""
        self.queue |= self.services.keys()
        return self.run()


def written(service: Service, ingress: Iterable[Ingress | IPAddress], pool: str | None) -> Service:
    """Return the Service with this status and this pool annotation."""
    entries = tuple(e if isinstance(e, Ingress) else Ingress(ip=e) for e in ingress)
    marks = {name: value for name, value in service.annotations.items() if name != POOL_MARK}
    if pool is not None:
        marks[POOL_MARK] = pool
    return replace(service, ingress=entries, annotations=MappingProxyType(marks))
