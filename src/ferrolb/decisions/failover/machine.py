"""Whether this node answers for a layer-2 address: first use, handover, failover and standing in.

The speakers exchange a *record* for each address (`protocols.records`), which names its node, the
*owner*. ICMP echoes show whether a node lives (`watch`), and the gossip shows whether its speaker
runs (`speakers`). An ARP or NDP frame can stop a takeover or reveal a foreign host, but no rule
depends on hearing one: switches may hide any of them.

**1. An address leaves its owner only for one of four reasons.** Only a new record moves it, and
`rules` replaces a record only if:

- the owner has consented. It does so only if its own view of the cluster agrees, so two nodes with
  different views cannot keep taking the address from each other;
- the owner's kernel has answered no echo for the failover time;
- the owner's speaker is absent, and its node shuts down or cannot serve any more;
- the owner's speaker has been absent for longer than a restart may take (the *restart grace*).

In the last three cases the owner's speaker can stop the takeover by answering a probe. Also, some
other host (a *witness*) must answer, to show that this node is not the one that is cut off
(`takeovers`). So a pause, a restart or a fault of the gossip moves nothing, alone or together.

**2. Speakers that reach each other announce one MAC address.** A node announces only while the
record names it, and all copies of a record converge. A new owner, and the nodes that ping the
former one, send the record to the former owner until it is acknowledged. A node that stops
answering tells the owner, which announces again, so clients hear the owner last. *Stand-ins*,
speakers that answer on the owner's behalf, give the record's MAC address, so they need no
agreement. The gossip's suspicion of a speaker does not change the order of successors, so only one
node takes over a dead owner's address.

**3. Some node answers for each address.** A former owner answers until the new one has the record.
Two stand-ins answer while the owner's speaker is absent; at other times they answer requests that a
client has to repeat. If a client keeps asking despite their answers, the restart grace ends early.
Two nodes ping each owner. When it is failing, its next three successors ping it and each other.

Limits: without a witness, a successor announces but writes no record, and stops when the owner
answers. Speakers that the gossip does not connect end a double announcement only if they hear each
other on the segment. On a node that never answers an echo, a paused speaker looks like a dead node.

While any speaker in the gossip keeps no records, all follow the *plain rule*: the first node in the
election announces. The others still write records, which apply again once that speaker has been
gone for the restart grace.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import starmap
from math import inf
from typing import TYPE_CHECKING, Final, assert_never

from ferrolb.decisions.announce import (
    Announce,
    Withhold,
    WithholdReason,
    addresses_of,
    decide,
    unfit_reason,
)
from ferrolb.decisions.election import PROTOCOL
from ferrolb.decisions.failover.actions import (
    Mute,
    NodeSilent,
    Probe,
    Send,
)
from ferrolb.decisions.failover.agenda import Agenda
from ferrolb.decisions.failover.cluster import Cluster
from ferrolb.decisions.failover.first_use import FirstUse
from ferrolb.decisions.failover.inbox import Inbox
from ferrolb.decisions.failover.links import Links
from ferrolb.decisions.failover.needs import Hail, Needs, Owner, Question, Takeover, Target
from ferrolb.decisions.failover.parts import Part, Parts, Pass
from ferrolb.decisions.failover.plan import Plan
from ferrolb.decisions.failover.prober import Prober
from ferrolb.decisions.failover.rules import Rules, rank
from ferrolb.decisions.failover.speakers import Speakers
from ferrolb.decisions.failover.takeovers import Takeovers
from ferrolb.decisions.failover.watch import Health, Watch
from ferrolb.model.deadlines import earliest
from ferrolb.protocols.records import (
    Facts,
    Record,
    Replica,
    Silent,
    Withdrawn,
    fits,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from ferrolb.decisions.announce import View
    from ferrolb.decisions.failover.actions import Action, Echo
    from ferrolb.decisions.failover.needs import Need
    from ferrolb.decisions.failover.parts import ForeignHost, StandIn
    from ferrolb.decisions.failover.speakers import Speaker
    from ferrolb.model import Endpoints, IPAddress, MacAddress, NodeName, Service, ServiceKey
    from ferrolb.protocols.arp_ndp import ArpBudget
    from ferrolb.protocols.records import Port

RECORDS_S: Final = 10.0
"""Longest time that a starting speaker waits to learn from the others who owns each address."""


class Ownership:
    """Decides which addresses this node answers for. Call `take_actions` after each event."""

    def __init__(  # noqa: PLR0913 - settings and sources, all by name
        self,
        node: NodeName,
        *,
        failover_s: float,
        grace_s: float,
        shortens_hangs: bool = True,
        budget: ArpBudget,
        chance: Callable[[], float],
        node_at: Callable[[MacAddress], NodeName | None],
        now: float,
    ) -> None:
        """Create one speaker's failover state machine, which knows no address's owner yet.

        Args:
            node: this node.
            failover_s: how long a node may be silent before its addresses move.
            grace_s: how long a node keeps its addresses while its speaker is absent.
            shortens_hangs: whether `grace_s` is cut short if the speaker hangs instead of exiting.
            budget: the ARP rate limit, which probes share with gratuitous announcements.
            chance: returns a random number from 0 to below 1.
            node_at: looks up the node of a MAC address that no speaker has published, or None.
            now: monotonic seconds, as in all methods.
        """
        self._node = node
        self._budget = budget
        self._now, self._joined_at = now, inf
        self._parts = Parts()
        self._needs = Needs(begin=self._begin, end=self._end)
        self._replica = Replica(
            node,
            rank=lambda record: rank(record.node, record.ip),
            chance=chance,
            relays_to=lambda name: name != node and self._cluster.watches(name),
        )
        self._speakers = Speakers(node, grace_s=grace_s, shortens_hangs=shortens_hangs)
        self._cluster: Cluster = Cluster(node, self._speakers, self._replica.facts, node_at=node_at)
        self._links = Links()
        self._watch = Watch(failover_s=failover_s)
        self._prober = Prober(budget, addresses_of=self._addresses_of)
        self._plan = Plan()
        self._takeovers = Takeovers(self._links, self._watch, self._prober)
        self._agenda = Agenda()
        self._rules = Rules(
            node=node,
            parts=self._parts,
            replica=self._replica,
            speakers=self._speakers,
            cluster=self._cluster,
            links=self._links,
            watch=self._watch,
            prober=self._prober,
            plan=self._plan,
            takeovers=self._takeovers,
            first_use=FirstUse(self._parts, self._prober, node_at=self._cluster.node_at),
            act=self._agenda.add,
        )
        self._inbox = Inbox(self._rules, self._needs, self._agenda)
        # the events of the segment, which make the machine an announcer's listener
        self.on_request, self.on_frame = self._inbox.on_request, self._inbox.on_frame
        self.has_records = False
        """Whether this speaker has learned the addresses' owners from the other speakers.

        It also becomes true when the wait for that information times out.
        """
        self.foreign_hosts: Final[dict[ServiceKey, Mapping[IPAddress, ForeignHost]]] = {}
        """By Service and address, the host outside the cluster that already uses the address.

        This node does not announce such an address.
        """
        self.has_excess_facts = False
        """Whether this node's interface list and gossip metadata are too large to publish."""
        self._mark = b""
        self._macs: frozenset[MacAddress] = frozenset()
        self._peers: list[NodeName] = []  # the other members; if there are none, the last ones
        self._owners: set[NodeName] = set()
        self._watched: list[NodeName] = []
        self._inherited: set[IPAddress] = set()  # what an earlier process announced here
        self._arp_users: dict[ServiceKey, int] = {}
        self._replica.publish(Facts(), now=now)

    # What it knows

    @property
    def is_plain(self) -> bool:
        """Whether each address is simply announced by its top-ranked node, as in MetalLB.

        This fallback applies while some speaker does not exchange records of who owns an address.
        """
        return self._rules.is_plain

    @property
    def records(self) -> Mapping[IPAddress, Record]:
        """This speaker's copy of the records that say which node owns an address.

        Addresses that move together share one record, whose key is the first of them.
        """
        return self._replica.records

    @property
    def facts(self) -> Mapping[NodeName, Facts]:
        """The interfaces, MAC addresses and metadata that each speaker has published, by node."""
        return self._replica.facts

    @property
    def refused(self) -> int:
        """How many other speakers' messages were dropped: malformed, or over the storage limit."""
        return self._replica.refused

    @property
    def has_news(self) -> bool:
        """Whether an ARP or NDP frame or an ICMP echo has left work for `take_actions`."""
        return bool(self._agenda or self._prober.changed or self._watch.has_news)

    def absent_owners(self) -> dict[NodeName, bool]:
        """Return the nodes that own addresses although their speaker is absent.

        A node maps to True if its speaker is known to have exited. The caller should then call
        `on_going_down` if the node is shutting down. For False, it should call `on_ended` if it
        finds that the speaker has exited by now.
        """
        speakers = self._speakers
        return {
            name: speakers.has_ended(name)
            for name in self._owners - speakers.running
            if (name == self._node or Target(name) in self._watch)
            and self._now < speakers.grace_end(name, now=self._now)
        }

    def nodes_without_echo(self) -> list[NodeName]:
        """Return the monitored nodes that answer gossip pings but never an ICMP echo."""
        return self._watch.without_echo()

    def node_at(self, mac: MacAddress) -> NodeName | None:
        """Return the node that has a MAC address, if that is known."""
        return self._cluster.node_at(mac)

    def stand_in(self, key: ServiceKey) -> StandIn | None:
        """Return how this node answers ARP or NDP for a Service on its owner's behalf, or None."""
        part = self._parts.by_key.get(key)
        return None if part is None else part.stand_in

    def has_consented(self, key: ServiceKey) -> bool:
        """Return whether this node has agreed that another one take over a Service's addresses."""
        part = self._parts.by_key.get(key)
        return part is not None and part.consented_to is not None

    # The decision

    def decide(
        self,
        key: ServiceKey,
        service: Service | None,
        endpoints: Endpoints,
        view: View,
        *,
        now: float,
    ) -> Announce | Withhold:
        """Decide whether this node announces a Service on layer 2.

        If the Service's addresses are spread over nodes, call this for each group of addresses that
        `keyed_parts` returns.
        """
        self._now = now
        self.foreign_hosts.pop(key, None)
        is_fit = service is not None and unfit_reason(service, view) is None
        part = self._follow(key, addresses_of(service) if service and is_fit else ())
        if part is None or service is None:
            return decide(service, endpoints, view, node=self._node, now=now)
        if not self.has_records:
            return Withhold(reason=WithholdReason.NOT_OWNER)
        run, part.stand_in = Pass(part, service, endpoints, view, now), None
        part.may_be_announced |= service.allocated_from in view.routed_pools
        record = self.records.get(part.ip)
        rules = self._rules
        decision = rules.by_plain_rule(run) if self.is_plain else rules.by_record(run)
        written = self.records.get(part.ip)
        if written is not record:
            self._inbox.on_record(part.ip)
        if run.foreign_hosts:
            self.foreign_hosts[key] = run.foreign_hosts
        answering = decision if isinstance(decision, Announce) else None
        has_answered = part.answering is not None or part.ip in self._inherited
        self._inherited.discard(part.ip)
        if has_answered and not answering and written and written.node != self._node:
            self._replica.channel.send(written.node, (Withdrawn(part.ip),), now=now)
        part.answering = answering
        self._needs.set(key, run.needs)
        is_busy = answering or any(isinstance(need, Question | Takeover) for need in run.needs)
        self._count_arp(key, part.addresses if is_busy else ())
        return replace(decision, recheck_at=earliest(decision.recheck_at, run.recheck_at))

    def check_held(self, ip: IPAddress, *, now: float) -> None:
        """Probe once by ARP or NDP whether another host also has an address announced here."""
        for part in self._parts.having(ip):
            if part.answering:
                for port in self._links.admitted(part.answering.interfaces, ip):
                    self._prober.send_once(Probe(port.name, ip, None), now=now)

    def on_joined(self, *, now: float) -> None:
        """Start the time limit for learning from other speakers who owns each address.

        Call it once joining the gossip has succeeded or failed.
        """
        self._joined_at = min(self._joined_at, now)

    def on_reported(self, ip: IPAddress, node: NodeName, *, now: float) -> None:
        """At startup, take a ServiceL2Status's node as the address's owner if none is known."""
        self._now = now
        if node == self._node:
            self._inherited.add(ip)
        if ip not in self.records and self._replica.merge(Record(ip, 0, node), now=now):
            self._inbox.on_record(ip)

    def on_decided(self) -> None:
        """Let this node take over addresses, now that it has evaluated every Service once."""
        self._rules.has_decided = self._rules.may_acquire = True
        self._agenda.must_decide_all |= not self.is_plain

    def on_leaving(self) -> None:
        """Stop taking over addresses, because this speaker is about to exit.

        It also stops answering ARP and NDP on behalf of absent speakers, because the other speakers
        no longer tell it who owns each address.
        """
        self._rules.may_acquire, self._inbox.stands_in = False, False

    def set_api(self, *, is_reachable: bool) -> None:
        """Record whether the API server is reachable, and so whether cached objects are current."""
        self._agenda.must_decide_all |= is_reachable != self._rules.has_api
        self._rules.has_api = is_reachable

    # Events of this node and of the gossip

    def set_ports(
        self, ports: Iterable[Port], gateways: Mapping[str, IPAddress], *, now: float
    ) -> None:
        """Set this node's usable interfaces, and their gateways by interface name."""
        self._links.set_ports(ports, gateways, now=now)
        self._inbox.on_cluster_changed()

    def set_macs(self, macs: frozenset[MacAddress]) -> None:
        """Set this node's MAC addresses, by which speakers recognize its ARP and NDP frames."""
        self._macs, self._agenda.must_review = macs, True

    def set_mark(self, mark: bytes) -> None:
        """Set the metadata that this speaker sends to the others along with its interface list."""
        self._mark, self._agenda.must_review = mark, True

    def on_members(self, members: Mapping[NodeName, Speaker], *, now: float) -> None:
        """Update which speakers run from the gossip's member list, which includes this one."""
        speakers, replica = self._speakers, self._replica
        if members == speakers.members:
            return
        for name in speakers.members.keys() - members.keys() - self._owners - {self._node}:
            replica.release(name, now=now)
        for name in members:
            replica.use(name)
        speakers.on_members(members, owners=self._owners, now=now)
        others = [name for name, member in members.items() if member.protocol >= PROTOCOL]
        others = sorted(name for name in others if name != self._node)
        self._peers = sorted(others, key=lambda name: name not in speakers.running) or self._peers
        replica.on_members(others, started=speakers.running, now=now)
        self._inbox.on_cluster_changed()

    def on_ended(self, node: NodeName, *, now: float) -> None:
        """Record that a node's speaker has exited: it left the gossip, or its sockets closed."""
        self._speakers.on_ended(node, now=now)
        self._agenda.decide_again(self._needs.users(Owner(node)))

    def on_going_down(self, node: NodeName) -> None:
        """Let the addresses of a node that is shutting down move without awaiting its speaker."""
        if self._speakers.end_grace(node):
            self._agenda.decide_again(self._needs.users(Owner(node)))

    def on_datagram(self, data: bytes, *, now: float) -> NodeName | None:
        """Handle another speaker's failover datagram, which may be malformed; return its sender."""
        sender, news = self._replica.on_datagram(data, now=now)
        if sender is not None:
            self._speakers.on_heard(sender, now=now)
            for entry in news:
                self._inbox.on_entry(sender, entry, now)
        return sender

    def on_echo_reply(
        self, node: NodeName, address: IPAddress | None, *, by_kernel: bool, now: float
    ) -> None:
        """Record that a node is alive: it has answered an ICMP echo, or its speaker a ping."""
        self._watch.on_reply(Target(node, address), by_kernel=by_kernel, now=now)
        for owner in self._takeovers.on_echo_reply(now=now):
            self._agenda.decide_again(self._needs.users(Takeover(owner)))

    # Time and actions

    def next_echo(self) -> float:
        """Return when `take_echoes` is next due, to send the ICMP echoes that monitor nodes."""
        return self._watch.next_deadline()

    def take_echoes(self, *, now: float) -> list[Echo]:
        """Return the ICMP echo requests to send now, which check that other nodes are alive.

        If `has_news` is true afterwards, call `take_actions`.
        """
        return self._watch.echoes_to_send(now=now)

    def next_deadline(self) -> float:
        """Return when the next failover timer expires, so that `take_actions` must be called."""
        timed = (self._replica, self._speakers, self._prober, self._plan)
        own = min(inf if self.has_records else self._records_deadline(), self._review_deadline())
        return min(own, *(component.next_deadline() for component in timed))

    def take_actions(self, *, now: float) -> list[Action]:
        """Run the due failover timers, and return the queued actions in order; safe at any time."""
        self._now = now
        watch, prober, replica = self._watch, self._prober, self._replica
        if not self.has_records and (replica.is_complete or now >= self._records_deadline()):
            self.has_records = replica.is_complete = True
            self._agenda.must_decide_all = True
        if self._agenda.must_review or prober.changed or now >= self._review_deadline():
            self._review(now)
        replica.on_deadline(now=now)
        self._agenda.add(*prober.probes_to_send(now=now))
        if silent := [Silent(name) for name in self._watched if watch.must_report(name, now=now)]:
            replica.tell_all(silent, now=now)
        owners = {target.node for target in watch.changed}
        for name in owners:
            if name in watch.silent:
                self._agenda.add(NodeSilent(name, watch.silent_since(name)))
            is_doubted = watch.health(Target(name)) is not Health.ANSWERING
            self._speakers.on_doubted(name, is_doubted=is_doubted, now=now)
            if not is_doubted:
                replica.channel.retract(Silent(name))
        owners.update(self._speakers.take_overdue(now=now))
        changed: tuple[Need, ...] = (*watch.changed, *prober.changed, *map(Owner, sorted(owners)))
        for need in changed:
            self._agenda.decide_again(self._needs.users(need))
        watch.changed, prober.changed = [], []
        for ip in self._plan.take_changes(now=now):
            self._agenda.decide_again(part.key for part in self._parts.of_record(ip))
        self._agenda.add(*starmap(Send, replica.channel.datagrams_to_send(now=now)))
        return self._agenda.take()

    def _records_deadline(self) -> float:
        members, present = self._speakers.members, self._speakers.present - {self._node}
        has_old = any(speaker.protocol < PROTOCOL for speaker in members.values())
        return self._joined_at + (RECORDS_S if present and not has_old else 0.0)

    def _review_deadline(self) -> float:
        saw_old = self._replica.facts[self._node].saw_old_speaker
        return min(self._links.next_deadline(), self._speakers.old_until if saw_old else inf)

    def _review(self, now: float) -> None:
        """Update what this speaker tells others about its interfaces, and which nodes it pings.

        Also update the set of interfaces on which it must not answer or announce for now.
        """
        was_catching_up = self._links.is_catching_up
        questions = self._links.open_questions(
            is_answered=lambda question: self._prober[question].answer is not None,
            neighbour=self._cluster.neighbour,
            now=now,
        )
        if self._links.is_catching_up and not was_catching_up:
            self._replica.catch_up(self._peers, now=now)
        self._publish(is_returning=bool(questions) or self._links.is_catching_up, now=now)
        known = self._replica.facts
        if self._agenda.must_review:
            members = (name for name in (self._node, *self._speakers.members) if name in known)
            self._rules.is_plain = any(known[name].saw_old_speaker for name in members)
            self._watched = sorted(filter(self._cluster.watches, self._owners - {self._node}))
        self._needs.set(None, (*questions, *map(Target, self._watched)))
        self._agenda.must_review = False
        muted = self._links.muted if self._peers and not self.is_plain else frozenset()
        if muted != self._rules.muted:
            self._rules.muted = muted
            self._agenda.add(Mute(muted))

    def _publish(self, *, is_returning: bool, now: float) -> None:
        before = self._replica.facts[self._node]
        facts = Facts(
            ports=self._links.published(),
            is_returning=is_returning,
            saw_old_speaker=now < self._speakers.old_until,
            mark=self._mark,
            macs=self._macs,
        )
        self.has_excess_facts = not fits(facts)
        if self.has_excess_facts:
            facts = replace(facts, ports=before.ports, mark=before.mark, macs=before.macs)
        if facts != before:
            self._replica.publish(facts, now=now)
            self._cluster.on_macs_changed()
        if facts != replace(before, mark=facts.mark, macs=facts.macs):
            self._inbox.on_cluster_changed()

    def _follow(self, key: ServiceKey, addresses: tuple[IPAddress, ...]) -> Part | None:
        """Create, update or drop a Service's failover state to match its addresses; return it."""
        addresses = tuple(dict.fromkeys(addresses))  # a status may name one twice
        before = self._parts.by_key.get(key)
        if before is not None and before.addresses == addresses:
            return before
        # at the start, every address may be in service already
        new = {ip for ip in addresses if self._rules.has_decided and not self._parts.having(ip)}
        new = {ip for ip in new if ip not in self.records or ip in self.records[ip].withheld}
        for ip in addresses:
            new.update(ip for other in self._parts.having(ip) if ip in other.unchecked)
        part = Part(key, addresses, unchecked=new) if addresses else None
        if before is not None:
            self._needs.set(key, ())
            self._count_arp(key, ())
            self._parts.remove(before)
            if part is not None and part.ip == before.ip:
                part = replace(before, addresses=addresses, unchecked=new)
            elif not any(self._parts.of_record(before.ip)):
                self._replica.release(before.ip, now=self._now)
                self._plan.discard(before.ip, now=self._now)
        if part is not None:
            self._parts.add(part)
            self._replica.revive(part.ip, now=self._now)
        return part

    def _count_arp(self, key: ServiceKey, addresses: Iterable[IPAddress]) -> None:
        count = sum(ip.version == 4 for ip in addresses)
        self._budget.addresses += count - self._arp_users.pop(key, 0)
        if count:
            self._arp_users[key] = count

    def _addresses_of(self, question: Question) -> list[IPAddress]:
        return [self._parts.by_key[key].ip for key in self._needs.users(question)]

    def _begin(self, need: Need) -> None:
        match need:
            case Owner(node):
                self._owners.add(node)
                self._replica.use(node)
                self._agenda.must_review = True
            case Hail(node):
                self._replica.catch_up([node], now=self._now)
            case Target():
                self._watch.begin(need, now=self._now)
            case Question():
                self._prober.begin(need, now=self._now)
            case Takeover():
                pass  # the checks have begun with the decision
            case _:
                assert_never(need)

    def _end(self, need: Need) -> None:
        match need:
            case Owner(node):
                self._owners.remove(node)
                self._agenda.must_review = True
                if node != self._node and node not in self._speakers.members:
                    self._replica.release(node, now=self._now)
                    self._rules.claims.pop(node, None)
            case Hail():
                pass  # the channel gives up by itself
            case Target():
                self._watch.end(need)
            case Question():
                self._prober.end(need)
            case Takeover(node):
                self._takeovers.end(node)
            case _:
                assert_never(need)
