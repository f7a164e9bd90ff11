"""Decides once for all the addresses of a failing node that would go the same way.

Services form a *batch* if they have the same owner, and the same successors up to this node,
interfaces and failover time. Only the first, the *representative*, is evaluated while the owner
fails. It goes through the doubt, the turns, the witness and the veto by the ordinary rules.

When it takes its address, it takes some more of the batch along, by their `forecast`. The next
Service then represents the rest. So each piece of a takeover begins with an evaluation, which
notices if the owner has returned, and the speaker does other work between the pieces. The
other speakers get the representatives' records at once, which holds back their turns, and the rest
after the last piece.

A batch only puts evaluations off. Each Service is evaluated when it leaves, for whatever reason.

Some addresses need a decision of their own first, and so move more slowly: those with a placement,
shared ones whose Services need different nodes, `Local` ones with terminating Pods, and those whose
next node is starting or in maintenance. All do while a node reports a failed interface or does not
serve, if the owner answers a probe, or if only a client can be the witness.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass, field, replace
from itertools import islice
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.failover.states import Owning

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence, Set

    from ferrolb.decisions.announce import Announce
    from ferrolb.decisions.failover.announcement import Announcement
    from ferrolb.decisions.failover.context import Context
    from ferrolb.decisions.failover.evaluation import Evaluation
    from ferrolb.model import IPNetwork, NodeName, PoolName, ServiceKey

PIECE: Final = 50
"""How many Services are taken along at once. Their records and frames take about 10 ms."""


class _Failure(NamedTuple):
    """What all takeovers from one node depend on. If it changes, the batches are formed anew."""

    owner: NodeName
    candidates: Set[NodeName]
    subnets: tuple[IPNetwork, ...]
    """Those of this node and the owner. An address's subnets choose its interfaces."""


class _Likeness(NamedTuple):
    """What the Services of a batch have in common, besides their owner."""

    line: Sequence[NodeName]
    pool: PoolName | None
    advertisements: tuple[str, ...]
    subnets: tuple[IPNetwork, ...]
    has_flows: bool


@dataclass(slots=True)
class _Batch:
    failure: _Failure
    likeness: _Likeness
    members: OrderedDict[ServiceKey, Announcement] = field(default_factory=OrderedDict)
    vacant_since: float = inf
    """When the turns of the successors have begun, for all members."""

    @property
    def representative(self) -> ServiceKey:
        return next(iter(self.members))


class Batches:
    """Forms the batches, and queues each one's representative in the place of its members."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        self._batches: dict[_Failure, dict[_Likeness, _Batch]] = {}
        self._batch_of: dict[ServiceKey, _Batch] = {}

    def is_representative(self, key: ServiceKey) -> bool:
        """Return whether a Service is evaluated for a batch."""
        return key in self._batch_of and self._batch_of[key].representative == key

    def represented_by(self, key: ServiceKey) -> Iterable[Announcement]:
        """Return the members of the batch that a Service represents, if any, itself included."""
        return self._batch_of[key].members.values() if self.is_representative(key) else ()

    def thin_out(self) -> None:
        """Replace the Services that wait for an evaluation by their representatives."""
        ctx = self._ctx
        failures = {failure.owner: self._failure_of(failure.owner) for failure in self._batches}
        for failure in [*self._batches]:
            if failures[failure.owner] != failure:
                self._dissolve(failure)
        for key in ctx.pending.undecided():
            batch = self._batch_of.get(key) or self._join(key, failures)
            if batch is None:
                continue
            member = batch.members[key]
            if key == batch.representative:
                ctx.pending.decide_again((key,))
            elif self._is_unchanged(member):
                ctx.pending.on_decided(key)
                ctx.taking_over.discard(key)
                ctx.pending.decide_again((batch.representative,))
            elif self._is_taken_elsewhere(member, batch):
                self._queue_behind_takeover(key)

    def on_evaluated(self, ev: Evaluation, decision: Announce | None) -> dict[ServiceKey, Announce]:
        """Follow the evaluation of a member; return the others that it has taken along.

        Call it while the Service still has its earlier dependencies.
        """
        announcement = ev.announcement
        batch = self._batch_of.get(announcement.key)
        if batch is None:
            return {}
        is_current = self._failure_of(batch.failure.owner) == batch.failure
        if not is_current or self._likeness_of(announcement, batch.failure) != batch.likeness:
            self._remove(batch, [announcement.key])
            return {}
        if decision is None:
            if announcement.key == batch.representative:
                batch.vacant_since = ev.vacant_since
            return {}
        replica = self._ctx.replica
        with replica.deferring(now=ev.now):
            taken = dict(self._take_along(batch, announcement, decision))
        self._remove(batch, [announcement.key, *taken])
        if batch.members:
            self._ctx.taking_over.add(batch.representative)
        else:
            replica.tell_deferred(now=ev.now)
        return taken

    def discard(self, key: ServiceKey) -> None:
        """Take a Service out of its batch, because it has lost its addresses."""
        if batch := self._batch_of.get(key):
            self._remove(batch, [key])

    def _take_along(
        self, batch: _Batch, leader: Announcement, decision: Announce
    ) -> Iterator[tuple[ServiceKey, Announce]]:
        """Give the next members the state of `leader`, which has just replaced the owner."""
        ctx = self._ctx
        skips = len(ctx.liveness.echoes.dead - {batch.failure.owner})
        for member in islice(filter(self._is_unchanged, batch.members.values()), PIECE):
            group = ctx.groups.of(member)
            in_batch = (each for each in group.announcements if each.key in batch.members)
            sharers = [each for each in in_batch if each is member or self._is_unchanged(each)]
            if isinstance(leader.state, Owning):
                is_pinned = member.forecast is not None and member.forecast.is_pinned
                ctx.groups.write(group, ctx.node, (), is_pinned=is_pinned, skips=skips, now=ctx.now)
            for each in sharers:
                each.state = leader.state
                each.answering = replace(decision, addresses=each.addresses)
                each.stand_in = None
                self._queue_behind_takeover(each.key)
                yield each.key, each.answering

    def _queue_behind_takeover(self, key: ServiceKey) -> None:
        """Queue a Service whose address has a new node, so that only reports are left to make."""
        self._ctx.taking_over.discard(key)
        self._ctx.pending.on_decided(key)
        self._ctx.pending.decide_later((key,))

    def _failure_of(self, owner: NodeName) -> _Failure | None:
        """Return how a node fails; None if its Services must be evaluated one by one."""
        ctx = self._ctx
        if owner not in ctx.owners:  # its death may be forgotten, and would pass for a restart
            return None
        facts = ctx.replica.facts.get(owner)
        if facts is None or not ctx.liveness.status(owner, now=ctx.now).needs_successor(ctx.now):
            return None
        if ctx.liveness.speakers.fails_probes(owner):  # each address decides whether it is pinned
            return None
        interfaces = (*ctx.own_interfaces.by_name.values(), *facts.interfaces)
        subnets = dict.fromkeys(own.network for each in interfaces for own in each.addresses)
        return _Failure(owner, ctx.liveness.candidates(without=owner, now=ctx.now), tuple(subnets))

    def _likeness_of(self, announcement: Announcement, failure: _Failure) -> _Likeness | None:
        forecast = announcement.forecast
        if forecast is None or forecast.record.node != failure.owner:
            return None
        line = forecast.line_up_to(self._ctx.node, failure.candidates)
        if line is None:
            return None
        names = tuple(each.name for each in forecast.advertisements)
        subnets = (net for ip in announcement.addresses for net in failure.subnets if ip in net)
        return _Likeness(line, forecast.pool, names, tuple(subnets), forecast.has_flows)

    def _is_unchanged(self, announcement: Announcement) -> bool:
        """Return whether nothing has happened to an address itself since its forecast."""
        groups = self._ctx.groups
        group = groups.of(announcement)
        forecast = announcement.forecast
        if forecast is None or group.record != forecast.record or group.split_since < inf:
            return False
        is_waiting = announcement.answering is None and announcement.contradiction is None
        return is_waiting and not groups.is_incomplete(group)

    def _is_taken_elsewhere(self, announcement: Announcement, batch: _Batch) -> bool:
        """Return whether another successor has acted, so that this node only has to take note."""
        record = self._ctx.groups.of(announcement).record
        if record is None or record.node == self._ctx.node:
            return False
        return record.node != batch.failure.owner or announcement.contradiction is not None

    def _join(self, key: ServiceKey, failures: dict[NodeName, _Failure | None]) -> _Batch | None:
        """Put a Service into a batch, if its owner fails. `failures` caches that for each owner."""
        announcement = self._ctx.groups.announcements.get(key)
        if announcement is None or announcement.forecast is None:
            return None
        owner = announcement.forecast.record.node
        if owner not in failures:
            failures[owner] = self._failure_of(owner)
        failure = failures[owner]
        if failure is None or not self._is_unchanged(announcement):
            return None
        likeness = self._likeness_of(announcement, failure)
        if likeness is None:
            return None
        batches = self._batches.setdefault(failure, {})
        if likeness not in batches:
            batches[likeness] = _Batch(failure, likeness)
        batch = batches[likeness]
        batch.members[key] = announcement
        self._batch_of[key] = batch
        return batch

    def _remove(self, batch: _Batch, keys: Iterable[ServiceKey]) -> None:
        """Take members out of a batch, and let the next one go on with the checks."""
        ctx = self._ctx
        former = batch.representative
        for key in keys:
            del batch.members[key], self._batch_of[key]
        while batch.members and batch.representative != former:
            member = batch.members[batch.representative]
            self._pass_turns_on(batch, member)
            if self._is_unchanged(member):
                ctx.dependencies.share(former, member.key)
                ctx.pending.decide_again((member.key,))
                return
            del batch.members[member.key], self._batch_of[member.key]
            if self._is_taken_elsewhere(member, batch):
                self._queue_behind_takeover(member.key)
            else:
                ctx.pending.decide_again((member.key,))
        if not batch.members:
            del self._batches[batch.failure][batch.likeness]
            if not self._batches[batch.failure]:
                del self._batches[batch.failure]

    def _dissolve(self, failure: _Failure) -> None:
        for batch in self._batches.pop(failure).values():
            # The pings and checks so far must outlast the representative's next evaluation.
            self._ctx.dependencies.share(batch.representative, next(reversed(batch.members)))
            for key, member in batch.members.items():
                del self._batch_of[key]
                self._pass_turns_on(batch, member)
            self._ctx.pending.decide_again(batch.members)

    def _pass_turns_on(self, batch: _Batch, member: Announcement) -> None:
        """Count the time that the representative has waited for a member too."""
        record = self._ctx.groups.of(member).record
        if record is not None and record.node == batch.failure.owner:
            member.vacant_since = min(member.vacant_since, batch.vacant_since)
