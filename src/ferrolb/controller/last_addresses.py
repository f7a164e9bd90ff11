"""Completes the record of a Service's last addresses where no status write has brought it.

That is so after an upgrade, and after somebody has removed the annotation. Nothing depends on these
writes, so they go one at a time, and only while no Service waits for the controller. A record that
somebody else has set stays, and one that is refused or removed again is given up.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.model import Reason, ServiceKey
from ferrolb.platform import clock
from ferrolb.platform.kube import (
    ApiError,
    ConflictError,
    ForbiddenError,
    NotFoundError,
    QueueDriver,
    allocated_from,
    is_not_admitted,
    record_of,
)
from ferrolb.platform.reconcile import CALM_S
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ferrolb.decisions.assign import Outcome
    from ferrolb.platform.kube import Cache, Change, ServiceObject, StatusWriter


class _Attempt(NamedTuple):
    uid: str
    record: str
    at: float
    """When the record was written; infinite once it has been given up."""


class LastAddressWriter:
    """Writes `ferrolb.io/last-addresses` on Services whose status needs no change."""

    def __init__(
        self,
        services: Cache[ServiceObject],
        writer: StatusWriter,
        *,
        turn: Callable[[], Awaitable[None]],
    ) -> None:
        """Create the writer; `turn` returns once the controller may write, and has time for it."""
        self._services = services
        self._writer = writer
        self._turn = turn
        # the version in which each Service was found to lack its record
        self._due: dict[ServiceKey, str] = {}
        self._attempts: dict[ServiceKey, _Attempt] = {}
        self.queue = QueueDriver("last addresses", self._reconcile, workers=1, grace_s=0)

    def on_outcome(self, outcome: Outcome) -> None:
        """Queue a Service that keeps addresses which its annotation does not record."""
        key, obj = outcome.key, self._services.get(outcome.key)
        is_kept = outcome.verdict.addresses and outcome.verdict.reason is not Reason.KEPT_FOR_NOW
        if not (obj and is_kept and allocated_from(obj)) or obj.metadata.has_foreign_record:
            return
        if obj.last_addresses == (record := record_of(obj.ingress)):
            return
        last = self._attempts.get(key)
        if last and last[:2] == (obj.metadata.uid, record) and clock.now() < last.at + CALM_S:
            self._attempts[key] = last._replace(at=inf)
        else:
            self._due[key] = obj.metadata.resourceVersion
            self.queue.add(key)

    def on_change(self, change: Change[ServiceObject]) -> None:
        """Forget a deleted Service."""
        if change.new is None:
            self._attempts.pop(ServiceKey(*change.key), None)

    async def _reconcile(self, key: ServiceKey) -> None:
        await self._turn()
        obj = self._services.get(key)
        version = self._due.get(key)
        # a later version gets a pass of its own, which queues it again
        if obj is not None and obj.metadata.resourceVersion == version:
            await self._write(key, obj)
        if self._due.get(key) == version:
            self._due.pop(key, None)

    async def _write(self, key: ServiceKey, obj: ServiceObject) -> None:
        at = inf
        try:
            self._services.put_written(await self._writer.write_last_addresses(obj))
            at = clock.now()
        except ConflictError, NotFoundError:
            return
        except ApiError as error:
            if not (is_not_admitted(error) or isinstance(error, ForbiddenError)):
                raise
            get_logger().warning("addresses not recorded", service=str(key), error=str(error))
        if key in self._services:
            self._attempts[key] = _Attempt(obj.metadata.uid, record_of(obj.ingress), at)
