"""Decides whether this node keeps, hands over or takes over a Service's layer-2 addresses.

The docstring of `decisions.failover.machine` lists what these rules guarantee.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Announce, NodeRule, Withhold, WithholdReason, interfaces_of
from ferrolb.decisions.announce import judge as judge_plainly
from ferrolb.decisions.election import address_text, digest
from ferrolb.decisions.failover.actions import AnnounceAgain, CheckApi
from ferrolb.decisions.failover.cluster import NEIGHBOURS
from ferrolb.decisions.failover.needs import Hail, Owner, Question, Target
from ferrolb.decisions.failover.parts import Claim, StandIn
from ferrolb.decisions.failover.plan import Urgency, placed
from ferrolb.decisions.failover.takeovers import Finding
from ferrolb.decisions.failover.watch import Health
from ferrolb.protocols.records import Ask, Consent

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.decisions.announce import Judgement, NodeVerdicts
    from ferrolb.decisions.failover.cluster import Cluster
    from ferrolb.decisions.failover.first_use import FirstUse
    from ferrolb.decisions.failover.links import Links
    from ferrolb.decisions.failover.parts import Parts, Pass
    from ferrolb.decisions.failover.plan import Plan
    from ferrolb.decisions.failover.prober import Prober
    from ferrolb.decisions.failover.speakers import Speakers
    from ferrolb.decisions.failover.takeovers import Takeovers
    from ferrolb.decisions.failover.watch import Watch
    from ferrolb.model import InterfaceRule, IPAddress, MacAddress, NodeName
    from ferrolb.protocols.records import Port, Record, Replica

SUCCESSORS: Final = 3
"""How many of the nodes next in line for an address monitor its failing owner.

They also ping each other, so the takeover works even if two nodes die at once.
"""

ASK_S: Final = 1.0
"""Seconds between requests that a node hand over an address. It remembers one for twice as long."""

FORBIDDEN_S: Final = 1.0
"""Longest time that a node which is no longer eligible for an address keeps answering for it.

This bridges the time until the newly elected node answers.
"""

YIELD_S: Final = 5.0
"""Longest time that an eligible node keeps answering after MetalLB's election picks another."""

DISPUTE_S: Final = 1.0
"""Seconds that two nodes may announce one address before probes and a hash pick the winner."""

_UNREACHABLE: Final = frozenset({NodeRule.NETWORK_UNAVAILABLE, NodeRule.NO_ENDPOINT})
"""The reasons for excluding a node from the election which mean that it cannot deliver traffic.

Such a node stops answering ARP and NDP at once, without waiting for its successor.
"""


def rank(node: NodeName, ip: IPAddress) -> bytes:
    """Return the hash that breaks a tie between nodes for an address; the lower value wins."""
    return digest(node, address_text(ip))


@dataclass(kw_only=True)
class Rules:
    """Decides whether this node announces a Service on layer 2, and lists what that depends on."""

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
    act: Callable[[AnnounceAgain | CheckApi], None]
    has_api: bool = True
    is_plain: bool = False
    muted: frozenset[str] = frozenset()
    """The interfaces that must send no ARP or NDP replies or announcements after losing carrier."""
    has_decided: bool = False
    """Whether this speaker has seen every Service."""
    may_acquire: bool = False
    """Whether this node may take over addresses: it has seen every Service, and is not stopping."""

    def __post_init__(self) -> None:
        # what a speaker without facts has claimed last; such a speaker is not in the gossip
        self.claims: dict[NodeName, Claim] = {}

    def by_record(self, run: Pass) -> Announce | Withhold:
        """Decide whether to announce an address, by the speakers' shared record of its owner.

        This applies while all speakers keep such records; otherwise `by_plain_rule` does.
        """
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
        """Decide whether to announce an address by MetalLB's election, whoever owns it now.

        A node that loses the election keeps answering briefly, until the winner announces.
        """
        part = run.part
        election = judge_plainly(run.service, run.endpoints, run.view, now=run.now)
        record, leader = self.replica.records.get(part.ip), election.verdict.leader
        self.plan.discard(part.ip, now=run.now)
        if leader == self.node:
            if self._defers(run):
                return Withhold(reason=WithholdReason.NOT_OWNER)
            was_leaving, part.leaving_since = part.leaving_since < inf, inf
            # The record will count again. Two views that differ mend it in turns, so not at once.
            is_taking = was_leaving or not part.answering
            if record is not None and record.node != self.node:
                part.outbid_since = min(part.outbid_since, run.now)
                is_taking = is_taking or run.has_come(part.outbid_since + DISPUTE_S)
            return self._announce(run, election, is_taking=is_taking)
        self._consent(run, record, to=[*part.asks])
        part.may_be_announced |= leader is not None
        is_replaced = part.claimed_at > min(part.leaving_since, run.now) - FORBIDDEN_S or (
            record is not None and record.node != self.node
        )
        return election.withhold(self.node) if is_replaced else self._linger(run, election)

    def _defers(self, run: Pass) -> bool:
        """Return whether to leave an address to another node that also announces it.

        This node does so while it cannot reach the API server, as the other's data is then newer.
        The other must answer ARP or NDP probes and also be a gossip member, because a switch may
        answer probes for a dead node.
        """
        rival, members = run.part.rival, run.view.members
        if rival is None or self.has_api or (members is not None and rival.node not in members):
            return False
        question = Question(rival.interface, run.part.ip, rival.at)
        inquiry = self.prober[question]
        if inquiry.is_pending or inquiry.answer == rival.mac:
            run.needs.append(question)
            return not inquiry.is_pending
        run.part.rival = None
        return False

    # This node has the record

    def _as_owner(self, run: Pass, record: Record, election: Judgement) -> Announce | Withhold:
        part, verdict = run.part, election.verdict
        if part.answering is None:
            part.unchecked = set(record.withheld).intersection(part.addresses)
        can_keep = _is_able(self.node, verdict)
        next_node = self._next_node(run, election, owner=self.node if can_keep else None)
        if can_keep and part.consented_to != next_node:
            part.consented_to = None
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
            return self.by_record(run)
        decision = self._announce(run, election, is_taking=False)
        if not isinstance(decision, Announce):
            return decision
        is_alone = bool(self.muted) and self.speakers.present <= {self.node}
        return replace(
            decision,
            successor=part.consented_to if can_keep else next_node or verdict.leader,
            is_cut_off=is_alone and self._has_failed(run, decision.interfaces),
        )

    def _consent(self, run: Pass, record: Record | None, *, to: list[NodeName]) -> None:
        """Agree to hand the address over to the first node in `to` that has a valid request.

        This node keeps answering ARP and NDP until the other has taken over.
        """
        asks = run.part.asks
        for name, (ask, at) in [*asks.items()]:
            is_own = record is not None and (record.node, record.term) == (self.node, ask.term)
            if not is_own or run.now > at + 2 * ASK_S:
                del asks[name]
        if asker := next((name for name in to if name in asks), None):
            ask, _ = asks.pop(asker)
            run.part.consented_to = asker
            self.replica.channel.send(asker, (Consent(ask.ip, ask.term),), now=run.now)

    def _linger(self, run: Pass, election: Judgement) -> Announce | Withhold:
        """Keep answering ARP and NDP briefly after losing an election, to bridge the handover."""
        part, verdict = run.part, election.verdict
        excluded = verdict.excluded if part.answering else ()  # as many as there are nodes
        rules = {out.rule for out in excluded if out.node == self.node}
        is_reachable = part.answering and not self._has_failed(run, part.answering.interfaces)
        if part.answering and verdict.leader and is_reachable and not rules & _UNREACHABLE:
            part.leaving_since = min(part.leaving_since, run.now)
            if not run.has_come(part.leaving_since + (FORBIDDEN_S if rules else YIELD_S)):
                return replace(
                    part.answering, verdict=verdict, successor=verdict.leader, recheck_at=None
                )
        part.leaving_since = inf
        return election.withhold(self.node)

    def _has_failed(self, run: Pass, rule: InterfaceRule) -> bool:
        """Return whether this node has no interface for a Service, or one that it used is down."""
        ips, failed = run.part.addresses, run.view.fitness.failed.get(self.node, ())
        return not self.links.admitted(rule, *ips) or any(card.serves(ips) for card in failed)

    def _loses_dispute(self, run: Pass, record: Record) -> bool:
        """Return whether to give up an address that a node missing from the gossip announces too.

        If that node still answers probes after `DISPUTE_S`, the node with the lower hash wins.
        """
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

    # Another node has the record

    def _as_other(self, run: Pass, record: Record, election: Judgement) -> Announce | Withhold:
        owner, part, speakers = record.node, run.part, self.speakers
        can_keep = _is_able(owner, election.verdict)
        has_grace = run.now < speakers.grace_end(owner, now=run.now)
        is_absent = owner not in speakers.running
        if has_grace and owner not in self.watch.silent:
            part.stand_in = self._stand_in(run, record, election)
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
        is_out = not has_grace or (
            is_unable and run.has_come(speakers.surely_absent_at(owner, now=run.now))
        )
        return self._as_successor(run, record, election, is_out=is_out)

    def _stand_in(self, run: Pass, record: Record, election: Judgement) -> StandIn | None:
        """Return how to answer ARP and NDP on behalf of an owning node whose speaker is absent.

        The replies carry that node's MAC address. Return None if this node shares no segment with
        it, or if enough other speakers are ahead in line for this task.
        """
        owner, before = record.node, self.cluster.stand_ins_before
        macs: dict[str, dict[IPAddress, MacAddress]] = {}
        places = []
        for ip in run.part.addresses:
            for own, other in self._ways(election, owner, ip):
                if (place := before(owner, own)) < NEIGHBOURS:
                    macs.setdefault(own.name, {}).setdefault(ip, other.mac)
                    places.append(place)
        if not macs:
            return None
        return StandIn(
            owner,
            tuple(ip for ip in run.part.addresses if ip not in record.withheld),
            interfaces_of(election.advertisements, owner),
            macs,
            is_reporting=owner not in self.speakers.running and not places[0],
        )

    def _as_successor(
        self, run: Pass, record: Record, election: Judgement, *, is_out: bool
    ) -> Announce | Withhold:
        """Decide whether to take over an address from a node that may have failed.

        That node's speaker is absent, or the node does not answer pings.
        """
        owner, watch = record.node, self.watch
        can_keep = _is_able(owner, election.verdict)
        succession, first, line = self._succession(run, owner, election, is_out=is_out)
        if self.node not in line:
            return _withhold(election, self.node, owner)
        ways = self._ways(election, owner, run.part.ip)
        served = (other.address_beside(ip) for _, other in ways for ip in run.part.addresses)
        is_absent = owner not in self.speakers.running
        targets = [Target(owner, ip) for ip in served if ip is not None and is_absent]
        run.needs += (Target(owner), *targets)
        if is_absent and not self.speakers.has_ended(owner):
            run.needs.append(Hail(owner))
        health = watch.health(Target(owner))
        if health is not Health.ANSWERING:
            run.needs += map(Target, line[: line.index(self.node)])
        is_segment_alone = not is_out and health is Health.ANSWERING
        if first != self.node or not self.may_acquire:
            return _withhold(election, self.node, owner)
        if not can_keep and owner in self.speakers.members and self._ask(run, record):
            return self._announce(run, succession)
        health = self._worst_health(owner, targets)
        if not is_out and health < Health.FAILING:
            return _withhold(election, self.node, owner)
        rule = interfaces_of(succession.advertisements, self.node)
        ports = self.links.admitted(rule, run.part.ip)
        if not ways and self._is_locating(run, owner, ports):
            return _withhold(election, self.node, owner)
        others = sorted(self.speakers.running - {self.node, owner, *watch.silent})
        finding = self.takeovers.check(
            owner,
            run,
            ports=ports,
            others=None if is_segment_alone else others,
            vetoes=self._vetoes(run, owner, ways),
        )
        is_out = is_out or self._worst_health(owner, targets) is Health.SILENT
        is_cut_off = finding is Finding.FREE_WITHOUT_WITNESS and self._has_failed(run, rule)
        if finding is Finding.WAIT or not is_out or is_cut_off:
            return _withhold(election, self.node, owner)
        return self._announce(run, succession, is_recorded=finding is Finding.FREE)

    def _succession(
        self, run: Pass, owner: NodeName, election: Judgement, *, is_out: bool
    ) -> tuple[Judgement, NodeName | None, list[NodeName]]:
        """Work out which nodes would take over an address from `owner`.

        Return the election without `owner`, the successor, and the first few candidates in order.

        A node whose speaker is missing from the gossip remains a candidate while it answers pings
        and its restart grace period lasts. So speakers that only lost their gossip connection still
        agree on one successor.
        """
        is_due = is_out or self.watch.health(Target(owner)) is not Health.ANSWERING
        unheard = self.speakers.unheard(now=run.now) - {owner} if is_due else set()
        silent = self.watch.silent.intersection((*election.verdict.order, *unheard)) - {owner}
        succession = self.cluster.elect(run, without={owner, *silent}, also=unheard)
        keeper = owner if _is_able(owner, election.verdict) else None
        urgency = Urgency.NOW if is_due else Urgency.IN_RESERVE
        first = self._next_node(run, succession, owner=keeper, urgency=urgency)
        line = [*dict.fromkeys(filter(None, (first, *succession.verdict.order[:SUCCESSORS])))]
        awaited = [name for name in line if name in unheard]
        for name in awaited:
            run.has_come(self.speakers.grace_end(name, now=run.now))
        run.needs += map(Target, (*awaited, *sorted(silent)))
        return succession, first, line

    def _is_locating(self, run: Pass, owner: NodeName, ports: list[Port]) -> bool:
        """Probe for an owner's unpublished MAC address; return whether the probe is pending."""
        if owner in self.claims or owner in self.replica.facts:
            return False
        questions = [Question(port.name, run.part.ip) for port in ports]
        run.needs += questions
        for question in questions:
            if mac := self.prober[question].answer:
                self.claims[owner] = Claim(owner, question.interface, mac, run.now)
                return False
        return any(self.prober[question].is_pending for question in questions)

    def _vetoes(
        self, run: Pass, owner: NodeName, ways: list[tuple[Port, Port]]
    ) -> list[tuple[str, MacAddress]]:
        """Return the hosts whose reply to a probe would forbid taking over `owner`'s address.

        Each is given as the local interface to probe on, and the host's MAC address.
        """
        vetoes = [(own.name, other.mac) for own, other in ways]
        if not vetoes and (claim := self.claims.get(owner)):
            vetoes = [(claim.interface, claim.mac)]
        if self.speakers.is_leaving(owner, now=run.now):
            vetoes = []
        if claim := run.part.contradiction:  # a successor that the gossip does not reach
            vetoes.append((claim.interface, claim.mac))
        return vetoes

    def _worst_health(self, owner: NodeName, interfaces: list[Target]) -> Health:
        return max((self.watch.health(Target(owner)), *map(self.watch.proven_health, interfaces)))

    def _ask(self, run: Pass, record: Record) -> bool:
        """Ask the owning node each second to hand over an address; return whether it has agreed."""
        part = run.part
        if part.consent == record.term:
            return True
        if run.now >= part.asked_at + ASK_S:
            if run.now < part.asked_at + 2 * ASK_S:
                self.act(CheckApi())
            part.asked_at = run.now
            ask = Ask(part.ip, record.term, self.has_api)
            self.replica.channel.send(record.node, (ask,), now=run.now)
        return run.has_come(part.asked_at + ASK_S)

    def _ways(self, election: Judgement, owner: NodeName, ip: IPAddress) -> list[tuple[Port, Port]]:
        """Pair each local interface with those on its segment on which `owner` announces `ip`."""
        rule = interfaces_of(election.advertisements, owner)
        ways = self.cluster.shared_segments([*self.links.ports.values()], owner, rule, ip)
        return sorted(ways, key=lambda way: way[1].address_beside(ip) is None)

    # Whichever node has the record

    def _next_node(
        self,
        run: Pass,
        election: Judgement,
        *,
        owner: NodeName | None,
        urgency: Urgency = Urgency.NONE,
    ) -> NodeName | None:
        """Return the node that the address should move to; None if it should stay.

        The failback delay is not applied here. `owner` is the current node, or None if the address
        has no node that can keep it.
        """
        verdict, placing = election.verdict, election.verdict.placing
        may_move = _failback_s(verdict) < inf
        if placing is None:
            self.plan.discard(run.part.ip, now=run.now)
            stays = owner is not None and urgency is Urgency.NONE and not may_move
            return None if stays or verdict.leader == owner else verdict.leader
        address = placed(run.part.ip, verdict.order, placing, owner=owner, urgency=urgency)
        return self.plan.put(address, now=run.now)

    def _announce(
        self, run: Pass, election: Judgement, *, is_taking: bool = True, is_recorded: bool = True
    ) -> Announce | Withhold:
        """Announce the addresses that no outside host uses, and record this node as their owner."""
        part, decision = run.part, election.announce(run.part.addresses, self.node)
        occupied = self.first_use.check(
            run, lambda ip: self.links.admitted(decision.interfaces, ip)
        )
        withheld = tuple(ip for ip in part.addresses if ip in part.unchecked)
        if free := tuple(ip for ip in part.addresses if ip not in part.unchecked):
            record = self.replica.records.get(part.ip)
            if record is not None and record.node == self.node:
                is_taking = set(withheld) != set(record.withheld).intersection(part.addresses)
            if is_recorded and (is_taking or record is None):
                self.replica.write(part.ip, self.node, withheld, now=run.now)
            part.stand_in = None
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
    """Return a decision that `node` does not announce an address.

    `owner` is moved to the top of the ranking, so that events and logs name it as the announcer.
    """
    order = election.verdict.order
    if owner in order[1:]:
        order = (owner, *(other for other in order if other != owner))
        election = replace(election, verdict=replace(election.verdict, order=order))
    return election.withhold(node)
