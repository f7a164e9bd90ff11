"""Runs the controllers' leader election on a Lease or a Secret, and reports the result.

The first choice is a Lease, the second a Secret. If RBAC forbids both, the controller assumes that
it is the only one. It switches to a better choice once RBAC allows that, but never back: a
brief denial would turn every standby into a leader.

A denial at start-up may be brief too, because role bindings can arrive after the Pods. So the
controller leads without an election only if Lease and Secret are still forbidden after it has
successfully listed the resources that it watches.
"""

from __future__ import annotations

import asyncio
import hashlib
import math
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.controller.leader_election.candidate import MAX_HOLDER_CHARS, Candidate
from ferrolb.controller.leader_election.lease_store import LeaseStore
from ferrolb.controller.leader_election.term import Term
from ferrolb.model import EventNote, EventType, served_classes
from ferrolb.model.rbac import LEASE_NAME
from ferrolb.platform import clock
from ferrolb.platform.kube import LEASES, SECRETS, ForbiddenError
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.controller.options import ControllerOptions
    from ferrolb.platform.kube import ApiClient, EventRecorder, Rights
    from ferrolb.platform.telemetry import ControllerMetrics

REASON: Final = "LeaderElection"

ROLLOUT_DURATIONS: Final = 3
"""How long a standby waits before it reports that RBAC forbids the Lease, in lease durations.

Until then, the two controllers may just be the old and the new Pod of a rolling update.
"""

REFUSAL_VALID_S: Final = 1.0
"""Seconds for which a controller relies on RBAC having forbidden the election's Lease and Secret.

A controller that leads without an election checks again before any later write: once access is
granted, another controller may be elected. Under load, this costs two requests a second.
"""

_VERBS: Final = ("create", "get", "list", "watch", "update")


def lease_name(lb_class: str) -> str:
    """Return the name of the Lease; each loadBalancerClass has its own leader.

    If `lb_class` lists several classes, the name depends only on the first, so that old and new
    replicas share a leader during a rollout that adds a class.
    """
    first = served_classes(lb_class)[0]
    digest = hashlib.sha256(first.encode(errors="replace")).hexdigest()[:10]
    return f"{LEASE_NAME}-{digest}" if first else LEASE_NAME


class Leadership:
    """Runs the leader election, and provides a `Term` whenever this process becomes leader."""

    def __init__(
        self,
        client: ApiClient,
        options: ControllerOptions,
        identity: str,
        *,
        metrics: ControllerMetrics,
        recorder: EventRecorder,
        rights: Rights,
    ) -> None:
        self._options = options
        self._metrics = metrics
        self._recorder = recorder
        self._rights = rights
        self._log = get_logger(identity=identity)
        name = lease_name(options.lb_class)
        duration_s = options.lease_duration_s
        lease = LeaseStore(client, LEASES, namespace=options.namespace, name=name)
        secret = LeaseStore(client, SECRETS, namespace=options.namespace, name=name)
        self._lease = Candidate(lease, identity, duration_s=duration_s, on_step=self._update)
        self._secret = Candidate(
            secret,
            identity,
            duration_s=duration_s,
            on_step=self._update,
            on_write=self._lease.hasten,
        )
        self._alone: Term | None = None
        self._may_list = asyncio.Event()
        self._changed = asyncio.Event()
        self._followed = ""
        self._needs_right_at = math.inf
        self.term: Term | None = None
        self.tried = asyncio.Event()
        """Set once the first attempt to become leader has ended, whether won, lost or failed."""
        metrics.leader.set_function(self._is_leading)
        metrics.leader_election.set_function(self._lease.joined.is_set)

    async def run(self) -> None:
        """Take part in the election until cancelled; then hand over."""
        await self._elect((self._lease, self._secret) if self._options.leader_elect else ())

    async def on_listed(self) -> None:
        """Check once more whether RBAC allows an election; call it after the initial API lists.

        Their success shows that the role bindings have arrived. Only after this check may the
        controller lead without an election.
        """
        if not self._may_list.is_set():
            await self._are_all_refused(since=clock.now())
            self._may_list.set()

    async def wait_for_term(self) -> Term:
        """Return once this controller is the leader."""
        while self.term is None or self.term.ended.is_set():
            self._changed.clear()
            await self._changed.wait()
        return self.term

    def hasten(self) -> None:
        """Retry a failed step of the election now, because the API is back after an outage."""
        if (candidate := self._current_candidate()).error is not None:
            candidate.hasten()

    async def _elect(self, candidates: Sequence[Candidate]) -> None:
        """Run the leader election on the Lease, or on the Secret while RBAC forbids the Lease.

        While RBAC forbids both, this controller leads without an election.
        """
        if not candidates:
            await self._lead_alone()
            return
        first = candidates[0]
        async with asyncio.TaskGroup() as group:
            group.create_task(first.run(), name="leader election")
            await first.decided.wait()
            if not first.joined.is_set():
                self._log.info(
                    f"no leader election by a {first.store.resource.kind}: run one controller only",
                    reason=str(first.error),
                )
                fallback = group.create_task(self._elect(candidates[1:]))
                await first.joined.wait()
                fallback.cancel()

    async def _lead_alone(self) -> None:
        if self._options.leader_elect:
            self.tried.set()
            await self._may_list.wait()
            if not await self._may_write_alone():
                return
        term = self._alone = Term(may_write=self._may_write_alone)
        self._update()
        try:
            await term.ended.wait()
        finally:
            term.end()

    async def _may_write_alone(self) -> bool:
        return await self._are_all_refused(since=clock.now() - REFUSAL_VALID_S)

    async def _are_all_refused(self, *, since: float) -> bool:
        if not self._options.leader_elect:
            return True
        if not await self._lease.is_still_refused(since=since):
            return False
        return await self._secret.is_still_refused(since=since)

    def _current_candidate(self) -> Candidate:
        is_refused = self._lease.decided.is_set() and not self._lease.joined.is_set()
        return self._secret if is_refused else self._lease

    def _is_leading(self) -> bool:
        return self.term is not None and (
            self.term is self._alone or self._current_candidate().is_leading
        )

    def _update(self) -> None:
        candidate = self._current_candidate()
        is_joined = candidate.joined.is_set()
        term = candidate.term if is_joined else self._alone
        if term is not None and term is not self.term:
            self._report_term(candidate)
        self.term = term
        self._report_standby(candidate.holder if term is None else "")
        self._report_right()
        if term or is_joined or (candidate.error and not candidate.decided.is_set()):
            self.tried.set()
        self._changed.set()

    def _report_term(self, candidate: Candidate) -> None:
        self._metrics.leader_terms.inc()
        self._log.info("became leader")
        if self._lease.joined.is_set():
            note = EventNote(EventType.NORMAL, REASON, f"{candidate.holder} became leader")
            self._recorder.record(candidate.store.subject, note)

    def _report_standby(self, holder: str) -> None:
        if holder == self._followed:
            return
        self._followed = holder
        self._needs_right_at = math.inf
        if not holder:
            return
        if self._lease.joined.is_set():
            self._log.info("standing by", leader=holder[:MAX_HOLDER_CHARS])
        else:
            self._log.info(
                "standing by", leader=holder[:MAX_HOLDER_CHARS], no_lease=str(self._lease.error)
            )
            self._needs_right_at = clock.now() + ROLLOUT_DURATIONS * self._options.lease_duration_s

    def _report_right(self) -> None:
        """Report that RBAC forbids access to the Lease, if this controller needs that access.

        It does if it has used the Lease before, or has been a standby for longer than a rolling
        update takes. A single controller works without a Lease.
        """
        error = self._lease.error
        right = error.right if isinstance(error, ForbiddenError) else None
        is_needed = self._lease.joined.is_set() or clock.now() >= self._needs_right_at
        if right is None or not is_needed:
            self._rights.set_needed(())
        else:
            verbs = _VERBS if right.verb == "get" else (right.verb,)
            self._rights.set_needed([replace(right, verb=verb, name="") for verb in verbs])
