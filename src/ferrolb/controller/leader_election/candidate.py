"""Runs the leader election on one Lease or Secret: the API requests and the timers."""

from __future__ import annotations

import asyncio
import math
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.controller.leader_election.election import LeaderElection
from ferrolb.controller.leader_election.presence import has_ended
from ferrolb.controller.leader_election.term import Term
from ferrolb.platform import clock
from ferrolb.platform.kube import (
    LEASES,
    AlreadyExistsError,
    ApiError,
    BadRequestError,
    ConflictError,
    ForbiddenError,
    InvalidError,
    NotFoundError,
    is_outage,
)
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.controller.leader_election.election import LeaseRecord
    from ferrolb.controller.leader_election.lease_store import LeaseStore

RELEASE_S: Final = 1.0
"""Time limit for releasing the Lease at shutdown; a program has 1.8 s to stop."""

REFUSED_RETRY_S: Final = 60.0
"""The longest pause between two tries while the API refuses the Lease or Secret."""

_REFUSALS: Final = (BadRequestError, ForbiddenError, InvalidError, NotFoundError)
MAX_HOLDER_CHARS: Final = 300
"""How much of a Lease's `holderIdentity` is logged."""


class Candidate:
    """Acquires, renews and releases one Lease, or the Secret that stands in for it."""

    def __init__(
        self,
        store: LeaseStore,
        identity: str,
        *,
        duration_s: int,
        on_step: Callable[[], None],
        on_write: Callable[[], None] = lambda: None,
    ) -> None:
        """Create a participant in the leader election on the Lease or Secret in `store`.

        `on_step` is called when the election's state may have changed, and `on_write` before each
        write of that object.
        """
        self.store = store
        self._identity = identity
        self._on_step = on_step
        self._on_write = on_write
        self._is_on_demand = store.resource is not LEASES
        self._election = LeaderElection(
            identity, duration_s=duration_s, is_on_demand=self._is_on_demand
        )
        self._log = get_logger(resource=store.resource.plural)
        self._wake = asyncio.Event()
        self._is_known = False
        self._is_wanted = False
        self._watched: str | None = None
        self._refused_at = -math.inf
        self._stepped = asyncio.Event()
        self._has_left = False
        self.term: Term | None = None
        self.error: Exception | None = None
        """Why the last try to read or write the Lease failed."""
        self.decided = asyncio.Event()
        """Set once the Lease or Secret has been seen, or the API has refused access to it."""
        self.joined = asyncio.Event()
        """Set once the election's Lease or Secret has been seen.

        From then on, an RBAC denial is treated as a temporary API outage.
        """

    @property
    def holder(self) -> str:
        """The identity of the leader as last read; empty if there is none."""
        return "" if self._election.record is None else self._election.record.holder

    @property
    def is_leading(self) -> bool:
        """Whether this controller would assign an address now."""
        is_idle = self._is_on_demand and self.error is None
        return self.term is not None and (is_idle or self._election.is_active(now=clock.now()))

    def hasten(self) -> None:
        """Make the next step of the election now, without waiting for its timer."""
        self._wake.set()

    async def is_still_refused(self, *, since: float) -> bool:
        """Return whether access to the Lease is denied, by a try begun at `since` or later."""
        if self._refused_at < since and not self.joined.is_set():
            self.hasten()
        while self._refused_at < since and not self.joined.is_set():
            if self._has_left:
                return False
            self._stepped.clear()
            await self._stepped.wait()
        return not self.joined.is_set()

    async def run(self) -> None:
        """Take part in the election until cancelled; then release the Lease."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._watch(), name="lease watch")
            try:
                await self._campaign()
            finally:
                self._has_left = True
                self._stepped.set()
                await self._release()

    async def _watch(self) -> None:
        await self.joined.wait()
        await self.store.watch(self._on_version)

    def _on_version(self, version: str) -> None:
        self._watched = version
        self._wake.set()

    def _want_renewal(self) -> None:
        self._is_wanted = True
        if self.error is None:
            self._wake.set()

    async def _campaign(self) -> None:
        refused_s = retry_s = self._election.retry_s
        while True:
            self._wake.clear()
            wait_s = retry_s
            began_at = clock.now()
            try:
                async with asyncio.timeout(self._election.deadline_s):
                    await self._step()
            except (ApiError, TimeoutError) as error:
                if isinstance(error, _REFUSALS) and not self.joined.is_set():
                    self._refused_at = began_at
                    if self.decided.is_set():
                        wait_s = refused_s = min(2 * refused_s, REFUSED_RETRY_S)
                self._on_error(error)
            else:
                self.error = None
                wait_s = min(retry_s, self._election.next_deadline() - clock.now())
            self._on_step()
            self._stepped.set()
            with suppress(TimeoutError):
                async with asyncio.timeout(max(0.0, wait_s)):
                    await self._wake.wait()

    async def _step(self) -> None:
        election = self._election
        watched, self._watched = self._watched, None
        is_changed = election.record is None or watched not in (None, election.record.version)
        if self.term is None or is_changed or not self._is_known:
            await self._read()
        proposal = (
            election.propose(now=clock.now()) if self.term is None else self._renewal(self.term)
        )
        if proposal is None:
            return
        before = election.record
        if not await self._write(proposal) or election.term is None:
            return
        if self.term is None:
            inherited = None if before is None else before.in_flight
            self.term = Term(election, inherited=inherited, renew=self._want_renewal)
        self._is_wanted = False
        self.term.on_renewed()

    def _renewal(self, term: Term) -> LeaseRecord | None:
        election = self._election
        in_flight = term.in_flight()
        record = election.record
        is_outdated = record and (record.in_flight, record.freed) != (in_flight, term.freed)
        is_due = self._is_wanted or clock.now() >= election.next_deadline()
        if is_due or (is_outdated and self._is_on_demand):
            return election.renew(in_flight, freed=term.freed)
        return None

    async def _read(self) -> None:
        self._is_known = False
        record = await self.store.read()
        if record is None:
            self._election.on_absent(now=clock.now())
        else:
            is_dead = has_ended(record.holder, own=self._identity)
            self._election.on_read(record, now=clock.now(), is_holder_dead=is_dead)
        self._on_answer()

    async def _write(self, proposal: LeaseRecord) -> bool:
        """Write the Lease. If another client wrote first, read it again and return False."""
        self._is_known = False
        self._on_write()
        sent_at = clock.now()
        before = self._election.record
        try:
            written = await self.store.write(proposal)
        except AlreadyExistsError, ConflictError, NotFoundError:
            await self._read()
            if self._election.record == before:
                raise
            return False
        self._election.on_written(written, sent_at=sent_at, now=clock.now())
        self._on_answer()
        return True

    def _on_answer(self) -> None:
        self._is_known = True
        if self._election.record is not None:
            self.joined.set()
            self.decided.set()
        if self.term is not None and self._election.term is None:
            self._log.warning("no longer the leader", holder=self.holder[:MAX_HOLDER_CHARS])
            self.term.end()
            self.term = None

    def _on_error(self, error: Exception) -> None:
        if isinstance(error, _REFUSALS) and not self.joined.is_set():
            self.decided.set()
        elif type(error) is not type(self.error):
            self._log.warning("leader election failed", error=str(error) or "no answer in time")
        if self.term is not None and (isinstance(error, TimeoutError) or is_outage(error)):
            self.term.on_unanswered()
        self.error = error

    async def _release(self) -> None:
        """Release the Lease without waiting for unfinished writes to Services.

        The next leader makes those fail by changing the Services' resourceVersion.
        """
        election, term, self.term = self._election, self.term, None
        if term is not None:
            term.end()
        try:
            async with asyncio.timeout(RELEASE_S):
                if self.joined.is_set() and not self._is_known and self.error is None:
                    await self._read()  # the cancelled request may have acquired it
                while record := election.release(None if term is None else term.in_flight()):
                    await self._write(record if term is None else replace(record, freed=term.freed))
        except (ApiError, TimeoutError) as error:
            self._log.warning("leadership not released", error=str(error) or "no answer in time")
