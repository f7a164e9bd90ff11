"""Loads the Services' existing addresses into a standby's allocator, to make takeover fast.

A standby controller loads only the assignments that the configuration allows, and reloads each when
its Service or its pool changes. If two Services show one address, the winner is decided at the
takeover. So the result is the same as if all Services were loaded at the takeover.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ferrolb.model import ServiceKey
from ferrolb.platform.kube import service_from
from ferrolb.platform.runtime import in_pieces

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.assign import Engine
    from ferrolb.model import Service
    from ferrolb.platform.kube import Cache, ServiceObject


class StandbyAdoption:
    """Keeps a standby's allocator in step with the addresses in Services' statuses."""

    def __init__(self, services: Cache[ServiceObject], engine: Engine) -> None:
        """Create a loader that copies the addresses of `services` into the engine's allocator.

        It subscribes to that cache, which must still be empty so that no Service is missed.
        """
        self._services = services
        self._engine = engine
        # each Service is in one of these, or is adopted as the cache has it
        self._changed: set[ServiceKey] = set()
        self._illegal: set[ServiceKey] = set()
        self._has_changes = asyncio.Event()
        self._is_finished = False
        services.subscribe(lambda change: self.invalidate([change.key]))

    def invalidate(self, keys: Iterable[tuple[str, str]]) -> None:
        """Have these Services' addresses reloaded, because they or their pools have changed."""
        if not self._is_finished:
            self._changed.update(ServiceKey(*key) for key in keys)
            self._has_changes.set()

    async def run(self) -> None:
        """Keep loading changed Services' addresses into the allocator, until cancelled."""
        while await self._has_changes.wait():
            await self.adopt_changed()

    async def adopt_changed(self) -> None:
        """Load changed Services' addresses into the allocator; other tasks run in between."""
        self._has_changes.clear()
        async for key in in_pieces(sorted(self._changed)):
            if self._is_finished:
                return
            self._changed.remove(key)
            self._illegal.discard(key)
            service = self._drop(key)
            if service is not None and not self._engine.adopt_if_legal(service):
                self._illegal.add(key)

    def finish(self) -> int:
        """At takeover, load the remaining Services into the allocator; return how many.

        Call it after the Services are listed and the previous leader's late writes are blocked.
        """
        left, self._changed, self._illegal = self._changed | self._illegal, set(), set()
        self._is_finished = True
        services = [*filter(None, map(self._drop, sorted(left)))]
        conflicting = {
            key for service in services for key in self._engine.holders_of_status(service)
        }
        services += filter(None, map(self._drop, sorted(conflicting)))
        self._engine.adopt_some(services)
        return len(services)

    def _drop(self, key: ServiceKey) -> Service | None:
        """Remove a Service from the allocator; return it as it is now, None if it is deleted."""
        self._engine.undo_adoption(key)
        obj = self._services.get(key)
        return None if obj is None else service_from(obj)
