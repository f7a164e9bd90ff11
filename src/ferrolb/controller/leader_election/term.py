"""Permits a leader's writes to Services, and tracks those that the API server may still apply."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.controller.leader_election.election import InFlight
from ferrolb.platform import clock
from ferrolb.platform.kube import Cache, ConflictError, service_from

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable

    from ferrolb.controller.leader_election.election import LeaderElection
    from ferrolb.decisions.assign import Outcome
    from ferrolb.model import ServiceKey
    from ferrolb.platform.kube import ServiceObject

MAX_NAMED: Final = 128
"""The most Services with unfinished writes that the Lease names (17 kB); beyond, it says "all"."""


class Term:
    """One period as leader; permits a Service write only if the next leader could block it.

    A delayed write may reach the API server after the leader has changed. A new leader therefore
    fences the Services that the Lease declares: it annotates them, so that such writes fail with a
    conflict. A write is permitted while the Lease is valid and declares its Service.

    The Lease always declares the Services without an address. Any other is named there before its
    addresses are changed: a successor cannot work out what was decided on an older configuration.
    """

    def __init__(
        self,
        election: LeaderElection | None = None,
        *,
        inherited: InFlight | None = None,
        renew: Callable[[], None] = lambda: None,
        may_write: Callable[[], Awaitable[bool]] | None = None,
    ) -> None:
        """Create the state of one period as leader, with no Service write in flight.

        `renew` requests a renewal of the Lease. Without an `election` there is no Lease, and all
        writes are permitted until the term ends. It also ends when `may_write` returns False.
        """
        self._may_write = may_write
        self._election = election
        self._renew = renew
        self.inherited = InFlight() if election is None else inherited
        """The Services that the previous leader's delayed API requests may still change.

        None if no Lease existed before this controller became the leader.
        """
        self.freed = election.record.freed if election and election.record else ""
        """The list of freed addresses in the Lease; the next renewal stores a new value."""
        self.on_unanswered: Callable[[], None] = lambda: None
        """Is called when the API server fails to answer a request for the Lease."""
        self.ended = asyncio.Event()
        self._renewed = asyncio.Event()
        self._is_fenced = False
        self._services: Cache[ServiceObject] = Cache()
        self._writing: dict[ServiceKey, ServiceObject] = {}
        self._failed: dict[ServiceKey, ServiceObject] = {}

    def on_fenced(self, services: Cache[ServiceObject]) -> None:
        """Note that the previous leader's delayed writes to Services can no longer succeed.

        A write of ours that seemed to fail may still be applied until its Service changes. The
        cache `services` is kept to detect that change.
        """
        self._is_fenced = True
        self._services = services

    def start_over(self) -> None:
        """Prepare to restart address assignment within the same term as leader.

        The caller must then annotate the Services with unfinished writes of ours, so that those
        writes fail with a conflict, as it does after a change of leader.
        """
        self.inherited = self.in_flight()
        self._is_fenced = False
        self._services = Cache()

    def on_renewed(self) -> None:
        """Wake the Service writes that wait for a renewal of the Lease."""
        self._renewed.set()
        self._renewed = asyncio.Event()

    def end(self) -> None:
        """End this period as leader: refuse all Service writes from now on."""
        self.ended.set()
        self._renewed.set()

    def in_flight(self) -> InFlight:
        """Return the Services that delayed API requests may still change, to list in the Lease.

        While this controller leads, that includes all Services without an address. Afterwards it is
        only those with unfinished writes.
        """
        is_open = not self.ended.is_set()
        if not self._is_fenced:
            inherited = self.inherited or InFlight(waiting=True)
            return replace(inherited, waiting=inherited.waiting or is_open)
        # a failed write may land as long as its Service has the same version
        self._failed = {
            key: obj for key, obj in self._failed.items() if self._services.get(key) == obj
        }
        writes = self._failed | self._writing
        waiting = is_open or len(writes) > MAX_NAMED
        names = frozenset(str(key) for key, obj in writes.items() if obj.ingress or not waiting)
        if len(names) > MAX_NAMED:
            return InFlight(all=True)
        return InFlight(waiting=waiting, services=names)

    async def permit(self, name: str = "") -> None:
        """Wait until this leader may write to a Service.

        The Lease must be valid, and must tell the next leader to block our delayed writes to the
        Service `name` or, without a name, to all Services that have no address.

        Raises:
            ConflictError: the term has ended.
        """
        election = self._election
        if self._may_write is not None and not await self._may_write():
            self.end()
        while not self.ended.is_set():
            if election is None or (
                election.is_active(now=clock.now())
                and election.is_declared(name, is_waiting=not name)
            ):
                return
            self._renew()
            await self._renewed.wait()
        raise ConflictError("this controller is no longer the leader", code=409)

    @asynccontextmanager
    async def writing(self, obj: ServiceObject, outcome: Outcome) -> AsyncIterator[None]:
        """Wait until this leader may write a Service's status, which the `with` block then does.

        A write that changes addresses is tracked for `in_flight`.

        Raises:
            ConflictError: this controller is no longer the leader.
        """
        if self._election is None or not _changes_addresses(obj, outcome):
            await self.permit()
            yield
            return
        key = outcome.key
        self._writing[key] = obj
        try:
            await self.permit(str(key) if obj.ingress else "")
            yield
        except BaseException:
            self._failed[key] = obj
            raise
        finally:
            del self._writing[key]


def _changes_addresses(obj: ServiceObject, outcome: Outcome) -> bool:
    shown = {entry.ip for entry in service_from(obj).ingress} if obj.ingress else set()
    return outcome.is_changed and shown != set(outcome.addresses)
