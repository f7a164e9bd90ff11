"""The Service reconciler: decides one Service's addresses, and writes its status at most once."""

from __future__ import annotations

from contextlib import AbstractAsyncContextManager, nullcontext
from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from ferrolb.controller.refused_writes import RefusedWrites
from ferrolb.controller.status_conflicts import StatusConflicts
from ferrolb.decisions.assign import MESSAGE_LIMIT_BYTES, decide_condition
from ferrolb.model import Reason, ServiceKey
from ferrolb.platform import clock
from ferrolb.platform.kube import (
    ApiError,
    NotFoundError,
    Origin,
    RequeueAfter,
    condition_from,
    own_pool_from,
    service_from,
    subject_of,
)
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.controller.signals import Signals
    from ferrolb.decisions.assign import Engine, Outcome
    from ferrolb.model import AddressCondition, EventNote, Service
    from ferrolb.platform.kube import Cache, Change, EventRecorder, ServiceObject, StatusWriter
    from ferrolb.platform.telemetry import ControllerMetrics

    Guard = Callable[[ServiceObject, Outcome], AbstractAsyncContextManager[None]]


class ServiceReconciler:
    """Has the assignment engine choose a Service's addresses, and writes them to its status.

    The engine decides in memory, and the status write follows. An address that the Service gives up
    stays reserved until that write has succeeded, so two statuses never show it at the same time.
    """

    def __init__(  # noqa: PLR0913 - each is a part of the controller
        self,
        *,
        services: Cache[ServiceObject],
        engine: Engine,
        writer: StatusWriter,
        recorder: EventRecorder,
        metrics: ControllerMetrics,
        signals: Signals,
        guard: Guard = lambda _obj, _outcome: nullcontext(),
        record: Callable[[Service, Outcome], None] = lambda _service, _outcome: None,
    ) -> None:
        """Create a reconciler for the Services in the cache `services`.

        `guard` returns a context manager that encloses each write of a Service's status, and may
        delay or refuse it.
        """
        self._guard = guard
        self._record = record
        self._services = services
        self._engine = engine
        self._writer = writer
        self._recorder = recorder
        self._metrics = metrics
        self._signals = signals
        self._conflicts = StatusConflicts(writer, recorder)
        self._refusals = RefusedWrites(engine, recorder)
        self._log = get_logger(controller="ServiceReconciler")
        self._pending: set[ServiceKey] = set()
        # outcomes whose status write has not been confirmed, and whose events are therefore unsent
        self._unconfirmed: dict[ServiceKey, Outcome] = {}
        # Services whose status is being written, with the last version that the watch showed of
        # each meanwhile: the echo of the write often comes before its answer
        self._writing: dict[ServiceKey, str] = {}
        self._resolved = 0

    def on_change(self, change: Change[ServiceObject]) -> None:
        """Queue a Service for reconciliation after another client changed it."""
        key = ServiceKey(*change.key)
        if change.new is not None and key in self._writing:
            self._writing[key] = change.new.metadata.resourceVersion
        elif change.origin is not Origin.WRITE:
            if change.new is not None and _may_use_addresses(change.new):
                self._signals.wake(self._engine.set_uses(service_from(change.new)))
            self._signals.wake([key])

    async def reconcile(self, key: tuple[str, str]) -> RequeueAfter | None:
        """Decide a Service's addresses and write its status. API errors cause a retry."""
        service_key = ServiceKey(*key)
        self._metrics.updates.inc()
        obj = self._services.get(key)
        if obj is None:
            self._forget(service_key)
            return None
        now = clock.now()
        service = service_from(obj)
        shown = condition_from(obj)
        outcome = self._engine.converge(service, now=now, wall=datetime.now(UTC))
        was_waiting = service_key in self._pending
        condition = decide_condition(service, outcome, shown, was_waiting=was_waiting)
        self._signals.wake(outcome.wake)
        self._signals.pools_touched(self._engine.pools_touched())
        if self._count_resolved() and await self._conflicts.is_overruled(obj, outcome):
            self._signals.overruled()
            return None
        unconfirmed = self._unconfirmed.get(service_key)
        if outcome.is_changed:
            admitted = await self._conflicts.admit(obj, outcome)
            if isinstance(admitted, RequeueAfter):
                # nothing has happened that an event could report; what lasts is reported with
                # the write
                self._unconfirmed[service_key] = replace(outcome, events=())
                return _earlier_requeue(admitted, outcome.look_again_s)
            self._unconfirmed[service_key] = outcome = admitted
            await self._write(obj, outcome, condition)
        self._unconfirmed.pop(service_key, None)
        self._record(service, outcome)
        self._record_events(obj, outcome, unconfirmed)
        if (condition, outcome.own_pool) != (shown, service.own_pool) and not outcome.is_changed:
            # after the events, which report the refusal even if the status cannot be written
            admitted = await self._conflicts.admit(obj, outcome)
            if isinstance(admitted, RequeueAfter):
                return _earlier_requeue(admitted, outcome.look_again_s)
            await self._write(obj, outcome, condition)
        self._refusals.end(service_key)
        return _earlier_requeue(self._conflicts.rest(service_key), outcome.look_again_s)

    def _forget(self, key: ServiceKey) -> None:
        self._signals.wake(self._engine.forget(key, now=clock.now()))
        self._signals.pools_touched(self._engine.pools_touched())
        self._recorder.end(key)
        self._recorder.forget("Service", *key)
        self._unconfirmed.pop(key, None)
        self._conflicts.forget(key)
        self._refusals.end(key)
        self._count_pending(key, is_pending=False)
        self._log.debug("service deleted", _event="serviceDeleted", service=str(key))

    async def _write(
        self, obj: ServiceObject, outcome: Outcome, condition: AddressCondition | None
    ) -> None:
        self._writing[outcome.key] = ""
        try:
            async with self._guard(obj, outcome):
                if outcome.is_changed:
                    written = await self._writer.write_service(
                        obj,
                        outcome.addresses,
                        outcome.pool,
                        condition=condition,
                        own_pool=outcome.own_pool,
                    )
                else:
                    written = await self._writer.write_conditions(obj, condition, outcome.own_pool)
        except NotFoundError:
            return  # it was deleted since; the watch says so, and the pass over that releases
        except ApiError as error:
            self._signals.wake(self._refusals.on_error(obj, service_from(obj), error))
            self._signals.pools_touched(self._engine.pools_touched())
            raise
        finally:
            seen = self._writing.pop(outcome.key)
        if seen not in ("", written.metadata.resourceVersion):
            self._signals.wake([outcome.key])
        self._conflicts.written(obj, outcome, written)
        self._services.put_written(written)
        if outcome.is_changed or not obj.ingress:  # else they may be another balancer's addresses
            self._signals.wake(self._engine.on_status_written(service_from(written)))
        if not outcome.is_changed:
            return
        self._log.info(
            "updated service object",
            _event="serviceUpdated",
            service=str(outcome.key),
            ips=[str(ip) for ip in outcome.addresses],
            pool=outcome.pool,
            reason=outcome.verdict.reason.value,
        )

    def _record_events(
        self, obj: ServiceObject, outcome: Outcome, unconfirmed: Outcome | None
    ) -> None:
        """Send a Service's new Kubernetes events, and repeat those that stay true."""
        subject = subject_of(obj)
        for note in _missed_events(obj, outcome, unconfirmed):
            self._recorder.record(subject, note)
        if unconfirmed is not None or not outcome.is_repeat:
            for note in outcome.events:
                if unconfirmed is not None or note not in outcome.reported:
                    self._recorder.record(subject, note)
            if outcome.verdict.text:
                self._metrics.update_errors.inc()
                self._log.warning(
                    "no address for service",
                    _event="allocationFailed",
                    service=str(outcome.key),
                    error=outcome.verdict.text[:MESSAGE_LIMIT_BYTES],  # it quotes annotations
                )
        lasting = self._engine.current_events(outcome.key)
        self._recorder.keep(outcome.key, subject, lasting, is_recorded=True)
        if outcome.verdict.reason is not Reason.AWAITING_POOLS:
            is_pending = bool(outcome.verdict.text) and not outcome.verdict.is_assigned
            self._count_pending(outcome.key, is_pending=is_pending)

    def _count_resolved(self) -> int:
        """Add the newly resolved duplicate addresses to the metric, and return their number."""
        new = self._engine.duplicates_resolved - self._resolved
        self._metrics.duplicates_resolved.inc(new)
        self._resolved += new
        return new

    def _count_pending(self, key: ServiceKey, *, is_pending: bool) -> None:
        if is_pending:
            self._pending.add(key)
        else:
            self._pending.discard(key)
        self._metrics.pending.set(len(self._pending))


def _may_use_addresses(obj: ServiceObject) -> bool:
    """Return whether a Service may use or reserve addresses that we have not assigned to it.

    These are external IPs, requested IPs, the recorded ones of a Service that has none, and those
    in its status if it has a loadBalancerClass.
    """
    spec = obj.spec
    is_using = spec is not None and (spec.externalIPs or (spec.loadBalancerClass and obj.ingress))
    may_return = not obj.ingress and (obj.last_addresses or own_pool_from(obj))
    return bool(is_using or obj.requested_addresses or may_return)


def _earlier_requeue(again: RequeueAfter | None, delay_s: float | None) -> RequeueAfter | None:
    if delay_s is None or (again is not None and again.delay_s <= delay_s):
        return again
    return RequeueAfter(delay_s)


def _missed_events(
    obj: ServiceObject, outcome: Outcome, unconfirmed: Outcome | None
) -> list[EventNote]:
    """Return the Kubernetes events still to be sent for an earlier write of a Service's status.

    `unconfirmed` is the decision whose write the API server never confirmed, so its events were not
    sent. They are returned only if the Service ends up with the addresses of that decision.
    """
    if unconfirmed is None:
        return []
    standing = tuple(entry.ip for entry in service_from(obj).ingress)
    if (outcome.addresses if outcome.is_changed else standing) != unconfirmed.addresses:
        return []
    return [note for note in unconfirmed.events if note not in outcome.events]
