"""Completes the record of a Service's last addresses where no status write has brought it.

That is so after an upgrade, and after somebody has edited the annotation. Nothing depends on these
writes, so they go one at a time, and only while no Service waits for the controller.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.model import Reason
from ferrolb.platform import clock
from ferrolb.platform.kube import (
    BadRequestError,
    ConflictError,
    ForbiddenError,
    InvalidError,
    NotFoundError,
    QueueDriver,
    RequeueAfter,
    allocated_from,
    record_of,
)
from ferrolb.platform.reconcile import Need, Overwrites
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ferrolb.decisions.assign import Outcome
    from ferrolb.model import ServiceKey
    from ferrolb.platform.kube import Cache, ServiceObject, StatusWriter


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
        self._overwrites: Overwrites[ServiceKey] = Overwrites()
        self.queue = QueueDriver("last addresses", self._reconcile, workers=1, grace_s=0)

    def on_outcome(self, outcome: Outcome) -> None:
        """Queue a Service that keeps addresses which its annotation does not record."""
        obj = self._services.get(outcome.key)
        is_kept = outcome.verdict.addresses and outcome.verdict.reason is not Reason.KEPT_FOR_NOW
        if obj and is_kept and allocated_from(obj) and obj.last_addresses != record_of(obj.ingress):
            self._due[outcome.key] = obj.metadata.resourceVersion
            self.queue.add(outcome.key)

    async def _reconcile(self, key: ServiceKey) -> RequeueAfter | None:
        await self._turn()
        obj = self._services.get(key)
        version = self._due.get(key)
        # a later version gets a pass of its own, which queues it again
        if obj is not None and obj.metadata.resourceVersion == version:
            need = Need(wanted=record_of(obj.ingress), found=obj.last_addresses)
            if wait_s := self._overwrites.wait_s(key, need, now=clock.now()):
                return RequeueAfter(wait_s)
            await self._write(key, obj, need)
        if self._due.get(key) == version:
            self._due.pop(key, None)
        return None

    async def _write(self, key: ServiceKey, obj: ServiceObject, need: Need) -> None:
        try:
            written = await self._writer.write_last_addresses(obj)
        except ConflictError, NotFoundError:
            return
        except (BadRequestError, ForbiddenError, InvalidError) as error:
            get_logger().warning("addresses not recorded", service=str(key), error=str(error))
            return
        self._overwrites.written(key, need, left=written.last_addresses, now=clock.now())
        self._services.put_written(written)
