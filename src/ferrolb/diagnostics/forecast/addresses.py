"""Predicts address assignments by running the controller's code with a simulated clock."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.assign import Urgency, address_request_of
from ferrolb.model import (
    ADDRESS_COUNT_ANNOTATION,
    ADDRESSES_ANNOTATION,
    LAST_ADDRESSES_ANNOTATION,
    TAKEAWAY_DELAY_S,
    Annotation,
    Ingress,
    IPFamilyPolicy,
)
from ferrolb.platform.reconcile import Queue

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.decisions.assign import Engine, Outcome
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress, NodeName, PoolSet, RequestedAddress, Service, ServiceKey

_WRITES_AT_ONCE: Final = 16
"""How many Service statuses the simulation writes concurrently, as the real controller does.

This affects the result: an address that a Service loses is free only once its status is written.
"""

_TICK_S: Final = 2**-20
"""The simulated time between applying two objects of a plan.

It is above zero, so that delayed reconciliations run in the order in which they were scheduled. It
is tiny, so that none of them is due before the plan's last object has been applied.
"""

_HEAD_START_S: Final = 2.0
"""Seconds that the simulated controller runs before the planned change is applied.

A controller that has just started waits briefly for missing pools; that wait must be over.
"""

_MARK: Final = Annotation.IP_ALLOCATED_FROM_POOL.stable
_SEVERAL: Final = frozenset({ADDRESS_COUNT_ANNOTATION, ADDRESSES_ANNOTATION})


@dataclass(frozen=True, slots=True)
class Write:
    """A write of a Service's addresses to its status, as the simulated controller would make it."""

    outcome: Outcome
    is_delayed: bool


class Assignments:
    """Simulates the controller, to predict the addresses of Services after a change.

    Each `set_*` method applies one changed object, and runs the reconciliations that are due at
    once. `finish` runs the delayed ones.
    """

    def __init__(self, before: Decisions) -> None:
        self._before = before
        self._pools = before.pools.pools
        self._queue: Queue[ServiceKey] = Queue(jitter=float, rank=self._urgency)
        self._now = -_HEAD_START_S
        self.services: Final = dict(before.snapshot.services)
        self.outcomes: Final[dict[ServiceKey, Outcome]] = {}
        """By Service, the simulated controller's latest decision on its addresses, if any."""
        self.writes: Final[dict[ServiceKey, Write]] = {}
        """By Service, the simulated status write that the plan reports.

        That is the first write that removes an address or, if none does, the last write.
        """
        self.chosen: Final[set[ServiceKey]] = set()
        """The Services to which the simulated controller has assigned some free address."""
        self.applied: Final[set[ServiceKey]] = set()
        """The Services that the user's planned change applies directly."""

    def set_pools(self, pools: PoolSet) -> None:
        """Simulate that the controller gets a new set of pools."""
        if pools != self._pools:
            self._work(self._engine, self._engine.set_pools(pools, now=self._now))
            self._pools = pools

    def set_node(self, node: NodeName, addresses: Iterable[RequestedAddress]) -> None:
        """Simulate that the controller sees a Node's IP addresses change."""
        self._work(self._engine, self._engine.set_node(node, addresses))

    def set_service(self, key: ServiceKey, service: Service | None) -> None:
        """Simulate that a Service is applied, keeping its status; None deletes it."""
        engine = self._engine
        old = self.services.pop(key, None)
        if service is not None:
            ingress = old.ingress if old and service.is_load_balancer else ()
            last = (old or service).last_addresses
            service = _with_status(service, ingress, (old or service).allocated_from, last=last)
            service = replace(service, own_pool=old.own_pool if old else None)
            if old is None:
                service = replace(service, created=self._before.snapshot.now)
            self.services[key] = service
            self.applied.add(key)
            if service.external_ips:
                self._wake(engine.set_uses(service))
        self._work(engine, [key])

    def finish(self) -> None:
        """Advance the simulated clock until the controller has no delayed work left."""
        while (deadline := self._queue.next_deadline()) is not None:
            self._now = max(self._now, deadline)
            self._work(self._engine, ())

    def competitor_of(self, key: ServiceKey) -> ServiceKey | None:
        """Return the applied Service that has got by chance what this applied one requests.

        The simulated controller reacts to each object at once. If the real one is a little slower
        than kubectl, it sees the request in time, and serves that first.
        """
        if key not in self.applied:
            return None
        for ip in address_request_of(self.services[key], self._pools).ips:
            had = {holder.key for holder in self._before.holders_of([ip])}
            for holder in sorted(self._engine.holders(ip) & self.applied - had):
                if ip not in address_request_of(self.services[holder], self._pools).ips:
                    return holder
        return None

    @cached_property
    def _unstarted_engine(self) -> Engine:
        """The allocation engine, without triggering the initial reconciliation that `_engine` runs.

        The work queue uses it to rank Services, also during that reconciliation.
        """
        return self._before.engine(takeaway_delay_s=TAKEAWAY_DELAY_S)

    @cached_property
    def _engine(self) -> Engine:
        """The simulated controller's allocation engine, built on first use.

        It first reconciles the Services that may still wait for an address, as the real controller
        would have done before the planned change.
        """
        engine = self._unstarted_engine
        self._work(
            engine, [key for key, service in self.services.items() if self._may_wait(service)]
        )
        self._now = 0.0
        self._work(engine, ())
        return engine

    def _may_wait(self, service: Service) -> bool:
        """Return whether a Service may still be waiting for an address that it has requested.

        The simulation reconciles such Services before it applies the change.
        """
        wanted = 1 if service.ip_family_policy is IPFamilyPolicy.SINGLE_STACK else 2
        is_served = len(service.ingress) == wanted and service.allocated_from in self._pools.pools
        is_as_asked = service.annotation(Annotation.ADDRESS_POOL) in ("", service.allocated_from)
        may_want_more = (
            service.external_ips
            or not _SEVERAL.isdisjoint(service.annotations)
            or service.key in self._pools.reserved
        )
        is_settled = is_served and is_as_asked and not (may_want_more or self._pools.is_frozen)
        return service.is_load_balancer and not is_settled

    def _work(self, engine: Engine, keys: Iterable[ServiceKey]) -> None:
        self._wake(keys)
        while writing := self._decide(engine):
            for outcome in writing:
                self._write(engine, outcome)
            for outcome in writing:
                self._end_pass(outcome)
        self._now += _TICK_S

    def _decide(self, engine: Engine) -> list[Outcome]:
        writing: list[Outcome] = []
        while len(writing) < _WRITES_AT_ONCE and (key := self._queue.take(now=self._now)):
            if key not in self.services:
                self._wake(engine.forget(key, now=self._now))
                self._queue.done(key)
                continue
            outcome = self.outcomes[key] = engine.converge(
                self.services[key], now=self._now, wall=self._before.snapshot.now
            )
            self._wake(outcome.wake)
            if outcome.is_changed:
                writing.append(outcome)
            else:
                self._end_pass(outcome)
        return writing

    def _write(self, engine: Engine, outcome: Outcome) -> None:
        key = outcome.key
        ingress = tuple(Ingress(ip=ip) for ip in outcome.addresses)
        new = set(outcome.addresses).difference(self.services[key].addresses_in_status)
        last = outcome.addresses or self.services[key].last_addresses
        written = _with_status(self.services[key], ingress, outcome.pool, last=last)
        self.services[key] = replace(written, own_pool=outcome.own_pool)
        if key not in self.writes or not self.writes[key].outcome.verdict.loss:
            self.writes[key] = Write(outcome, self._now >= TAKEAWAY_DELAY_S)
        is_predictable = engine.is_predetermined(key, new)
        if not is_predictable:
            self.chosen.add(key)
        self._wake(engine.on_status_written(self.services[key]))

    def _end_pass(self, outcome: Outcome) -> None:
        self._queue.done(outcome.key)
        if outcome.look_again_s is not None:
            self._queue.add_after(outcome.key, outcome.look_again_s, now=self._now)

    def _wake(self, keys: Iterable[ServiceKey]) -> None:
        for key in sorted(keys):
            self._queue.add(key)

    def _urgency(self, key: ServiceKey) -> Urgency:
        if (service := self.services.get(key)) is None:
            return Urgency.DELETED
        if self._unstarted_engine.has_open_request(key):
            return Urgency.ASKS_FOR_ADDRESS
        return Urgency.of(
            address=service.load_balancer_ip
            or service.annotation(Annotation.LOAD_BALANCER_IPS)
            or service.annotations.get(ADDRESSES_ANNOTATION),
            pool=service.annotation(Annotation.ADDRESS_POOL),
            has_address=bool(service.ingress) and self._unstarted_engine.has_address(key),
            returns=self._unstarted_engine.history.returning.may_return(key),
        )


def _with_status(
    service: Service, ingress: tuple[Ingress, ...], pool: str | None, *, last: Sequence[IPAddress]
) -> Service:
    annotations = {name: value for name, value in service.annotations.items() if name != _MARK}
    if pool is not None:
        annotations[_MARK] = pool
    if last:
        annotations[LAST_ADDRESSES_ANNOTATION] = ",".join(map(str, last))
    return replace(service, ingress=ingress, annotations=annotations)
