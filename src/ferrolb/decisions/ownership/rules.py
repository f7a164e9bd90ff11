"""The decision about one part of a Service. `machine` has the guarantees that these rules give."""

from __future__ import annotations

from dataclasses import dataclass, replace
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Announce, NodeRule, Withhold, WithholdReason, interfaces_of
from ferrolb.decisions.announce import judge as judge_plainly
from ferrolb.decisions.election import address_text, digest
from ferrolb.decisions.ownership.actions import AnnounceAgain
from ferrolb.decisions.ownership.needs import Owner, Question, Target
from ferrolb.decisions.ownership.plan import Placed
from ferrolb.decisions.ownership.takeovers import Finding
from ferrolb.decisions.ownership.watch import Health
from ferrolb.protocols.records import Ask, Consent

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.decisions.announce import Judgement, NodeVerdicts
    from ferrolb.decisions.ownership.cluster import Cluster
    from ferrolb.decisions.ownership.first_use import FirstUse
    from ferrolb.decisions.ownership.links import Links
    from ferrolb.decisions.ownership.parts import Claim, Parts, Pass
    from ferrolb.decisions.ownership.plan import Plan
    from ferrolb.decisions.ownership.prober import Prober
    from ferrolb.decisions.ownership.speakers import Speakers
    from ferrolb.decisions.ownership.takeovers import Takeovers
    from ferrolb.decisions.ownership.watch import Watch
    from ferrolb.model import IPAddress, NodeName
    from ferrolb.protocols.records import Port, Record, Replica

SUCCESSORS: Final = 3
"""So many nodes watch a doubted owner and each other, so that two may die together."""

ASK_S: Final = 1.0
"""Between two requests for an address. The owner remembers one for twice as long."""

FORBIDDEN_S: Final = 1.0
"""Longest time that a node answers for an address that it may not announce any more."""

YIELD_S: Final = 5.0
"""By the plain rule, the same for a node that is still eligible."""

DISPUTE_S: Final = 1.0
"""Time for the records to settle a double announcement, before the segment has to."""

_UNREACHABLE: Final = frozenset({NodeRule.NETWORK_UNAVAILABLE, NodeRule.NO_ENDPOINT})
"""Traffic that comes to such a node is lost, so silence is better."""


def rank(node: NodeName, ip: IPAddress) -> bytes:
    """Return what decides between two nodes whatever their views are; the lower value wins."""
    return digest(node, address_text(ip))


@dataclass(kw_only=True)
class Rules:
    """Decides with the machine's components. What a decision depends on is added to its pass."""

    node: NodeName
    parts: Parts
    replica: Replica
    speakers: Speakers
    cluster: Cluster
    links: Links
    watch: Watch
    prober: Prober
    plan: Plan
    takeovers: Takeovers
    first_use: FirstUse
    act: Callable[[AnnounceAgain], None]
    has_api: bool = True
    may_acquire: bool = False
    """Whether this speaker has seen every Service, and is not about to stop."""

    def __post_init__(self) -> None:
        # what a speaker without facts has claimed last; such a speaker is not in the gossip
        self.claims: dict[NodeName, Claim] = {}

    def by_record(self, run: Pass) -> Announce | Withhold:
        """Decide while all speakers keep records."""
        part = run.part
        record = self.replica.records.get(part.ip)
        owner = None if record is None else record.node
        election = self.cluster.elect(run, owner=owner)
        is_able = _is_able(self.node, election.verdict)
        part.able_since = min(part.able_since, run.now) if is_able else inf
        part.has_candidates = election.verdict.leader is not None
        if not part.has_candidates:
            if not any(other.has_candidates for other in self.parts.of_record(part.ip)):
                self.plan.discard(part.ip, now=run.now)
                self._consent(run, record, to=[*part.asks])
            return election.withhold(self.node)
        if record is None:
            if self._next_node(run, election, owner=None) == self.node and self.may_acquire:
                return self._announce(run, election)
            return election.withhold(self.node)
        run.needs.append(Owner(record.node))
        if record.node == self.node:
            return self._as_owner(run, record, election)
        part.unchecked = set(record.withheld).intersection(part.addresses)
        part.leaving_since, part.rival = inf, None
        return self._as_other(run, record, election)

    def by_plain_rule(self, run: Pass) -> Announce | Withhold:
        """Decide as MetalLB does, but answer for a former address until its new node is heard."""
        part = run.part
        election = judge_plainly(run.service, run.endpoints, run.view, now=run.now)
        record, leader = self.replica.records.get(part.ip), election.verdict.leader
        self.plan.discard(part.ip, now=run.now)
        if leader == self.node:
            was_leaving, part.leaving_since = part.leaving_since < inf, inf
            return self._announce(run, election, is_taking=was_leaving or not part.answering)
        self._consent(run, record, to=[*part.asks])
        if leader is not None:
            part.unchecked.clear()  # that node checks them
        is_replaced = part.claimed_at > min(part.leaving_since, run.now) - FORBIDDEN_S or (
            record is not None and record.node != self.node
        )
        return election.withhold(self.node) if is_replaced else self._linger(run, election)

    # This node has the record

    def _as_owner(self, run: Pass, record: Record, election: Judgement) -> Announce | Withhold:
        part, verdict = run.part, election.verdict
        if part.answering is None:
            part.unchecked = set(record.withheld).intersection(part.addresses)
        can_keep = _is_able(self.node, verdict)
        next_node = self._next_node(run, election, owner=self.node if can_keep else None)
        self._consent(
            run,
            record,
            to=[
                name
                for name, (ask, _) in part.asks.items()
                if name == next_node or not can_keep or (ask.has_api and not self.has_api)
            ],
        )
        if self.node not in verdict.order:
            return self._linger(run, election)
        part.leaving_since = inf
        if self._loses_dispute(run, record):
            run.recheck_at = run.now
            return election.withhold(self.node)
        return self._announce(run, election, is_taking=False)

    def _consent(self, run: Pass, record: Record | None, *, to: list[NodeName]) -> None:
        """Let the first of these nodes take the address. This one answers until that one has it."""
        asks = run.part.asks
        for name, (ask, at) in [*asks.items()]:
            is_own = record is not None and (record.node, record.term) == (self.node, ask.term)
            if not is_own or run.now > at + 2 * ASK_S:
                del asks[name]
        if asker := next((name for name in to if name in asks), None):
            ask, _ = asks.pop(asker)
            self.replica.channel.send(asker, (Consent(ask.ip, ask.term),), now=run.now)

    def _linger(self, run: Pass, election: Judgement) -> Announce | Withhold:
        """Go on answering for a moment, although another node is elected."""
        part, verdict = run.part, election.verdict
        rules = {out.rule for out in verdict.excluded if out.node == self.node}
        if part.answering is not None and verdict.leader and not rules & _UNREACHABLE:
            part.leaving_since = min(part.leaving_since, run.now)
            if not run.has_come(part.leaving_since + (FORBIDDEN_S if rules else YIELD_S)):
                return replace(
                    part.answering, verdict=verdict, successor=verdict.leader, recheck_at=None
                )
        part.leaving_since = inf
        return election.withhold(self.node)

    def _loses_dispute(self, run: Pass, record: Record) -> bool:
        """End a double announcement with a speaker that no record reaches, by `rank`."""
        part, rival = run.part, run.part.rival
        if rival is None or rival.node in self.speakers.present:
            part.rival = None
            return False
        if not run.has_come(rival.at + DISPUTE_S):
            return False
        question = Question(rival.interface, rival.mac, rival.at)
        inquiry = self.prober[question]
        if inquiry.is_pending:
            run.needs.append(question)
            return False
        if inquiry.answer and rank(rival.node, part.ip) < rank(self.node, part.ip):
            self.claims[rival.node], part.rival = rival, None
            self.replica.write(part.ip, rival.node, record.withheld, now=run.now)
            return True
        self.act(AnnounceAgain(part.addresses))
        part.rival = rival._replace(at=run.now) if inquiry.answer else None
        run.has_come(run.now + DISPUTE_S)
        return False

    # Another node has it

    def _as_other(self, run: Pass, record: Record, election: Judgement) -> Announce | Withhold:
        owner, part, speakers = record.node, run.part, self.speakers
        can_keep = _is_able(owner, election.verdict)
        has_grace = run.now < speakers.grace_end(owner, now=run.now)
        is_absent = owner not in speakers.running
        if has_grace and owner not in self.watch.silent:
            part.stand_in = {
                own.name: other.mac
                for own, other in reversed(self._ways(election, owner))
                if self.cluster.stands_in(owner, own)
            }
        if not is_absent and self.watch.health(Target(owner)) is Health.ANSWERING:
            is_wanted = (
                self._next_node(run, election, owner=owner if can_keep else None) == self.node
            )
            due = part.able_since + _failback_s(election.verdict) if can_keep else run.now
            if is_wanted and self.may_acquire and run.has_come(due) and self._ask(run, record):
                return self._announce(run, election)
            return _withhold(election, self.node, owner)
        # A view without the API may be old, and the owner would have handed the address over.
        is_unable = is_absent and not can_keep and self.has_api
        is_out = not has_grace or (is_unable and run.has_come(speakers.surely_absent_at(owner)))
        return self._as_successor(run, record, election, is_out=is_out)

    def _as_successor(
        self, run: Pass, record: Record, election: Judgement, *, is_out: bool
    ) -> Announce | Withhold:
        """The owner's speaker is absent, or its node is doubted."""
        owner, watch = record.node, self.watch
        silent = watch.silent.intersection(election.verdict.order) - {owner}
        succession = self.cluster.elect(run, without={owner, *silent})
        can_keep = _is_able(owner, election.verdict)
        first = self._next_node(run, succession, owner=owner if can_keep else None, is_doubted=True)
        line = [*dict.fromkeys(filter(None, (first, *succession.verdict.order[:SUCCESSORS])))]
        if self.node not in line:
            return _withhold(election, self.node, owner)
        ways = self._ways(election, owner)
        served = (other.address_beside(ip) for _, other in ways for ip in run.part.addresses)
        is_absent = owner not in self.speakers.running
        targets = [Target(owner, ip) for ip in served if ip is not None and is_absent]
        run.needs += (Target(owner), *targets, *map(Target, sorted(silent)))
        health = watch.health(Target(owner))
        if health is not Health.ANSWERING:
            run.needs += map(Target, line[: line.index(self.node)])
        is_out = is_out or any(map(watch.has_fallen_silent, targets))
        if first != self.node or not self.may_acquire:
            return _withhold(election, self.node, owner)
        if not can_keep and owner in self.speakers.members and self._ask(run, record):
            return self._announce(run, succession)
        if (not is_out and health < Health.FAILING) or self._leaves_it_to_others(run, owner):
            return _withhold(election, self.node, owner)
        vetoes = [(own.name, other.mac) for own, other in ways]
        if not vetoes and (claim := self.claims.get(owner)):
            vetoes = [(claim.interface, claim.mac)]
        if self.speakers.is_leaving(owner, now=run.now):
            vetoes = []
        if claim := run.part.contradiction:  # a successor that the gossip does not reach
            vetoes.append((claim.interface, claim.mac))
        finding = self.takeovers.check(
            owner,
            run,
            ports=self.links.admitted(interfaces_of(succession.advertisements, self.node)),
            others=sorted(self.speakers.running - {self.node, owner, *silent}),
            vetoes=vetoes,
        )
        is_out = is_out or watch.health(Target(owner)) is Health.SILENT
        if finding is Finding.WAIT or not is_out:
            return _withhold(election, self.node, owner)
        return self._announce(run, succession, is_recorded=finding is Finding.FREE)

    def _leaves_it_to_others(self, run: Pass, owner: NodeName) -> bool:
        """Return whether this speaker's own gossip has probably failed.

        Then the others find a successor among themselves, and would not hear of this one.
        """
        for name in self.speakers.unheard(now=run.now):
            if name != owner:
                run.needs.append(Target(name))
                if name not in self.watch.silent:
                    return not run.has_come(self.speakers.grace_end(name, now=run.now))
        return False

    def _ask(self, run: Pass, record: Record) -> bool:
        """Ask the owner for its address, again and again; return whether it has consented."""
        part = run.part
        if part.consent == record.term:
            return True
        if run.now >= part.asked_at + ASK_S:
            part.asked_at = run.now
            ask = Ask(part.ip, record.term, self.has_api)
            self.replica.channel.send(record.node, (ask,), now=run.now)
        return run.has_come(part.asked_at + ASK_S)

    def _ways(self, election: Judgement, owner: NodeName) -> list[tuple[Port, Port]]:
        """Return the interfaces through which the owner announces, each after one of this node."""
        rule = interfaces_of(election.advertisements, owner)
        return [*self.cluster.shared_segments([*self.links.ports.values()], owner, rule)]

    # Both

    def _next_node(
        self, run: Pass, election: Judgement, *, owner: NodeName | None, is_doubted: bool = False
    ) -> NodeName | None:
        """Return where the address goes next, whatever failback's delay; None: it stays.

        `owner` is None if it has none that can keep it.
        """
        verdict, placing = election.verdict, election.verdict.placing
        may_move = _failback_s(verdict) < inf
        if placing is None:
            self.plan.discard(run.part.ip, now=run.now)
            stays = owner is not None and not is_doubted and not may_move
            return None if stays or verdict.leader == owner else verdict.leader
        placed = Placed(
            ip=run.part.ip,
            service=placing.eldest,
            spread=placing.spread,
            able=tuple(node for node in verdict.order if node in placing.able),
            owner=owner,
            is_doubted=is_doubted and owner is not None,
            may_part=may_move,
            may_even_out=may_move and placing.evens_out,
        )
        return self.plan.put(placed, now=run.now)

    def _announce(
        self, run: Pass, election: Judgement, *, is_taking: bool = True, is_recorded: bool = True
    ) -> Announce | Withhold:
        """Announce what no foreign host has, and let the record say so."""
        part, decision = run.part, election.announce(run.part.addresses, self.node)
        occupied = self.first_use.check(run, self.links.admitted(decision.interfaces))
        withheld = tuple(ip for ip in part.addresses if ip in part.unchecked)
        if free := tuple(ip for ip in part.addresses if ip not in part.unchecked):
            record = self.replica.records.get(part.ip)
            if record is not None and record.node == self.node:
                is_taking = set(withheld) != set(record.withheld).intersection(part.addresses)
            if is_recorded and (is_taking or record is None):
                self.replica.write(part.ip, self.node, withheld, now=run.now)
            part.stand_in = {}
            return replace(decision, addresses=free, occupied=occupied)
        asking = WithholdReason.LOAD_BALANCER_IP_CHANGED
        return Withhold(
            reason=WithholdReason.ADDRESS_CLAIMED if occupied else asking,
            verdict=election.verdict,
            recheck_at=election.recheck_at,
            occupied=occupied,
        )


def _is_able(node: NodeName, verdict: NodeVerdicts) -> bool:
    return node in verdict.order and node not in verdict.unfit


def _failback_s(verdict: NodeVerdicts) -> float:
    return verdict.failback_s if verdict.placing is None else verdict.placing.failback_s


def _withhold(election: Judgement, node: NodeName, owner: NodeName) -> Withhold:
    """Return a decision whose verdict names the owner first, as events and logs report it."""
    order = election.verdict.order
    if owner in order[1:]:
        order = (owner, *(other for other in order if other != owner))
        election = replace(election, verdict=replace(election.verdict, order=order))
    return election.withhold(node)
