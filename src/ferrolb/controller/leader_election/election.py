"""One candidate's state machine: when to write the Lease, and when it may act as the leader.

It is pure. `now` is this process's monotonic time; the times in the Lease are never used.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from typing import Final

MAX_DURATION_S: Final = 300
"""A longer duration in a Lease counts as this: an edit must not stop all controllers for days."""

_TERM_LIMIT: Final = 2**31
"""A Lease's `leaseTransitions` is an int32."""


@dataclass(frozen=True, slots=True, kw_only=True)
class InFlight:
    """The Services for which a leader's write requests may still be on their way.

    Such a request can reach the API server after another controller has become the leader.
    """

    all: bool = False
    waiting: bool = False
    """Whether the leader may have unfinished write requests for any Service without an address."""
    services: frozenset[str] = frozenset()
    """Services for which the leader may have unfinished write requests, as `namespace/name`."""

    def covers(self, name: str, *, is_waiting: bool) -> bool:
        """Return whether the leader may have an unfinished write request for this Service."""
        return self.all or (self.waiting and is_waiting) or name in self.services


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseRecord:
    """What the election reads and writes of a Lease."""

    holder: str = ""
    term: int = 0
    duration_s: int = 0
    in_flight: InFlight = InFlight(all=True)
    is_challenged: bool = False
    """Whether a standby has asked the idle leader to prove it is alive by renewing the Lease."""
    is_edited: bool = False
    """Whether the Lease was edited or restored from outside, so a leader may still be active."""
    freed: str = ""
    """The leaders' list of recently freed addresses. It is here to outlast their Pods."""
    version: str = ""


class LeaderElection:
    """One controller's state in the leader election.

    The caller reads the Lease, calls `propose`, writes the proposed record, and reports the result
    of each read and write.

    With `is_on_demand`, an idle leader does not renew the Lease. It renews before it acts, and when
    a standby asks it to (a *challenge*). The Lease expires only if a challenge goes unanswered.
    """

    def __init__(self, identity: str, *, duration_s: int, is_on_demand: bool = False) -> None:
        self._identity = identity
        self._duration_s = duration_s
        self._is_on_demand = is_on_demand
        self.deadline_s = duration_s * 2 / 3
        """Seconds after a renewal of the Lease for which this controller may act as the leader."""
        self.retry_s = duration_s * 2 / 15
        """Seconds between two renewals of the Lease, and between two tries to acquire it."""
        self.record: LeaseRecord | None = None
        """The Lease's content as last seen; None until there has been a Lease."""
        self.term: int | None = None
        """The number of this controller's current period as leader; None for a standby.

        It stays the same across an outage in which no other controller took over.
        """
        # `record` as the API server stored it
        self._stored: LeaseRecord | None = None
        self._seen_at = 0.0
        self._is_vacant = True
        self._renewed_at = -math.inf
        self._written_version: str | None = None
        # what the Lease may say: it is not known whether an unanswered write has landed
        self._declared: set[InFlight] = set()

    def is_active(self, *, now: float) -> bool:
        """Return whether this controller is the leader and may still act as such.

        It may for `deadline_s` after renewing the Lease; no other can take over in that time.
        """
        return self.term is not None and now < self._renewed_at + self.deadline_s

    def is_declared(self, name: str, *, is_waiting: bool) -> bool:
        """Return whether the Lease lists this Service as one that we may be writing to.

        The next leader makes our unfinished writes to the listed Services fail.
        """
        return all(declared.covers(name, is_waiting=is_waiting) for declared in self._declared)

    def on_read(self, record: LeaseRecord, *, now: float, is_holder_dead: bool = False) -> None:
        """Update the election's state from the Lease as read from the API server.

        Pass `is_holder_dead` only with proof that the holder's process has ended, not after a
        timeout: the Lease then counts as vacant.
        """
        before, stored, self._stored = self.record, self._stored, record
        # not only the version: a server that was restored from a backup uses versions again
        if before is not None and record == stored:
            record = before
        else:
            self._seen_at = now
            self._written_version = None
            if before is not None and record.term < before.term:  # an old copy was put back
                record = replace(record, is_edited=True, in_flight=InFlight(all=True))
            self._declared = {record.in_flight}
        self.record = record
        if (record.holder, record.term) != (self._identity, self.term):
            self.term = None
        is_unheld = is_holder_dead or record.holder in ("", self._identity)
        self._is_vacant = is_unheld and not record.is_edited

    def on_absent(self, *, now: float) -> None:
        """Note that there is no Lease. Standbys give an active leader time to create it again."""
        if self.record is None:
            return
        self._stored = None
        if self.record.version:
            self._seen_at = now
        self.record = replace(
            self.record, version="", in_flight=InFlight(all=True), is_challenged=True
        )
        self._is_vacant = False
        if not (self.is_active(now=now) or self._is_on_demand):
            self.term = None

    def next_deadline(self) -> float:
        """Return when this candidate must next write the Lease, if nothing else happens."""
        record = self.record
        if record is None:
            return -math.inf
        if self.term is not None:
            if record.version != self._written_version:
                return -math.inf
            return math.inf if self._is_on_demand else self._renewed_at + self.retry_s
        if self._is_vacant:
            return -math.inf
        if self._must_challenge(record):
            return self._seen_at + self.retry_s
        return self._seen_at + max(self._duration_s, min(record.duration_s, MAX_DURATION_S))

    def propose(self, *, now: float) -> LeaseRecord | None:
        """Return the Lease record by which a standby takes over or asks for a renewal, if due."""
        record = self.record
        if now < self.next_deadline():
            return None
        if record is None:
            return self._own_record(0, InFlight(waiting=True), "")
        if self._must_challenge(record):
            return replace(record, is_challenged=True)
        # the predecessor's writes stay declared until they are fenced
        return self._own_record(
            (record.term + 1) % _TERM_LIMIT, replace(record.in_flight, waiting=True), record.freed
        )

    def renew(self, in_flight: InFlight, *, freed: str = "") -> LeaseRecord:
        """Return the Lease record that the leader must write to stay the leader.

        The record lists `in_flight`, the Services for which it may have unfinished writes.
        """
        self._declared.add(in_flight)
        return self._own_record(self.term or 0, in_flight, freed)

    def release(self, in_flight: InFlight | None) -> LeaseRecord | None:
        """Stop leading; return the record that frees the Lease, or None if we do not hold it."""
        self._renewed_at = -math.inf
        record = self.record
        if record is None or record.holder != self._identity or not self._is_vacant:
            return None
        return replace(record, holder="", in_flight=in_flight or record.in_flight)

    def on_written(self, record: LeaseRecord, *, sent_at: float, now: float) -> None:
        """Note a successful write of the Lease, which may begin or extend the own term."""
        self.on_read(record, now=now)
        if record.holder == self._identity and not record.is_challenged:
            self.term = record.term
            self._renewed_at = sent_at
            self._written_version = record.version

    def _must_challenge(self, record: LeaseRecord) -> bool:
        return self._is_on_demand and not (self._is_vacant or record.is_challenged)

    def _own_record(self, term: int, in_flight: InFlight, freed: str) -> LeaseRecord:
        return LeaseRecord(
            holder=self._identity,
            term=term,
            duration_s=self._duration_s,
            in_flight=in_flight,
            freed=freed,
        )
