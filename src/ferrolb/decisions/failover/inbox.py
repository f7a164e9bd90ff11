"""Applies received ARP and NDP frames, and other speakers' messages, to the failover state."""

from __future__ import annotations

from dataclasses import replace
from math import inf
from typing import TYPE_CHECKING

from ferrolb.decisions.failover.actions import (
    AnnounceAgain,
    CheckApi,
    ReadMarks,
    Withdraw,
)
from ferrolb.decisions.failover.needs import Needs, Owner
from ferrolb.decisions.failover.parts import Claim, Part
from ferrolb.decisions.failover.requests import Requests
from ferrolb.protocols.records import (
    Ask,
    Complete,
    Consent,
    FactsChanged,
    Record,
    Silent,
    Withdrawn,
)

if TYPE_CHECKING:
    from ferrolb.decisions.failover.agenda import Agenda
    from ferrolb.decisions.failover.rules import Rules
    from ferrolb.model import IPAddress, MacAddress, NodeName
    from ferrolb.protocols.records import Entry


class Inbox:
    """Records ARP and NDP frames and speakers' messages, and queues the affected Services."""

    def __init__(self, rules: Rules, needs: Needs, agenda: Agenda) -> None:
        self._rules, self._needs, self._agenda = rules, needs, agenda
        self._node, self._parts, self._replica = rules.node, rules.parts, rules.replica
        self._speakers, self._cluster, self._links = rules.speakers, rules.cluster, rules.links
        self._watch, self._prober = rules.watch, rules.prober
        self._requests = Requests()
        self.stands_in = True
        """Whether this speaker may answer ARP and NDP with another node's MAC address."""

    # Events of the segment

    def on_request(
        self, interface: str, ip: IPAddress, *, client: IPAddress, is_broadcast: bool, now: float
    ) -> MacAddress | None:
        """Handle an ARP or NDP request; return a MAC address to answer with, or None.

        The MAC address is that of the node that owns `ip`, if this node answers in place of its
        speaker. Do not call this for address probes, which must never be answered for another node.
        """
        parts = self._parts.having(ip)
        if parts and self._links.on_client(interface, client):
            self._agenda.must_review = True
        if not (is_broadcast and self.stands_in) or any(part.answering for part in parts):
            return None
        for part in parts:
            record = self._replica.records.get(part.ip)
            if record is None or not part.has_candidates or ip in record.withheld:
                continue
            since = self._speakers.absent_since(record.node)
            asked = self._requests.on_broadcast(ip, client, since=since, now=now)
            if asked.is_unheard and self._speakers.end_grace(record.node):
                self._agenda.decide_again(self._needs.users(Owner(record.node)))
            is_due = since < inf or asked.is_repeated
            if (
                is_due
                and part.stand_in
                and not part.contradiction
                and interface not in self._rules.muted
            ):
                return part.stand_in.macs.get(interface, {}).get(ip)
            break
        return None

    def on_frame(
        self, interface: str, ip: IPAddress, mac: MacAddress, *, is_answer: bool, now: float
    ) -> None:
        """Handle another host's ARP or NDP reply or announcement for an address.

        Only a gratuitous announcement shows that the sender has taken the address. An ordinary
        reply (`is_answer`) may come from a switch that answers in a host's place.
        """
        parts = self._parts.having(ip)
        self._prober.on_answer(interface, ip, mac, now=now)
        if is_answer or not parts:
            return
        self._prober.on_answer(interface, mac, mac, now=now)
        node = self._cluster.node_at(mac)
        for part in parts:
            part.claimed_at = now
            if self._rules.is_plain and part.answering and part.answering.successor:
                self._withdraw(part)
            elif node is not None:
                part.unchecked.discard(ip)
                self._on_claim(part, Claim(node, interface, mac, now))

    def _on_claim(self, part: Part, claim: Claim) -> None:
        """Handle another node's gratuitous ARP or NDP, which is a handover or may be a conflict."""
        record = self._replica.records.get(part.ip)
        if record is not None and (record.node, part.consented_to) == (self._node, claim.node):
            # the frame has overtaken the record, and says the same
            self._replica.merge(
                replace(record, term=record.term + 1, node=claim.node), now=claim.at
            )
            self.on_record(part.ip)
            return
        if record is not None:
            was_contradicted = part.contradiction is not None
            part.contradiction = None if claim.node == record.node else claim
            if part.contradiction and not was_contradicted:
                self._agenda.decide_again((part.key,))
        if part.answering and self._rules.is_plain:
            part.rival = claim
            self._agenda.add(CheckApi())
            self._agenda.decide_again((part.key,))
        elif part.answering and not part.rival and claim.node not in self._speakers.present:
            part.rival = claim
            self._agenda.decide_again((part.key,))

    # Events of other speakers

    def on_record(self, ip: IPAddress) -> None:
        """Re-evaluate an address whose ownership record changed; withdraw it if it has moved."""
        for part in self._parts.of_record(ip):
            part.asked_at, part.consent, part.contradiction = -inf, None, None
            part.consented_to, part.stand_in, part.outbid_since = None, None, inf
            self._agenda.decide_again((part.key,))
            if (
                part.answering
                and not self._rules.is_plain
                and self._replica.records[ip].node != self._node
            ):
                self._withdraw(part)

    def _withdraw(self, part: Part) -> None:
        self._agenda.add(Withdraw(part.key))
        self._agenda.decide_again((part.key,))

    def on_entry(self, sender: NodeName, entry: Entry | FactsChanged, now: float) -> None:
        """Handle one message of another speaker, such as a new owner or a handover request."""
        match entry:
            case Record(ip):
                self.on_record(ip)
            case FactsChanged(is_mark_alone=is_mark_alone):
                self._agenda.add(ReadMarks())
                self._cluster.on_macs_changed()
                if not is_mark_alone:
                    self.on_cluster_changed()
            case Complete() if self._links.is_catching_up:
                self._links.on_caught_up()
                self._agenda.must_review = True
            case Silent(node) if node != self._node:
                self._watch.on_report(node, now=now)
            case Ask():
                self._on_ask(sender, entry, now)
            case Consent(ip, term):
                for part in self._parts.of_record(ip):
                    part.consent = term
                    self._agenda.decide_again((part.key,))
            case Withdrawn(ip):
                parts = self._parts.of_record(ip)
                self._agenda.add(
                    *(AnnounceAgain(part.addresses) for part in parts if part.answering)
                )
            case _:
                pass  # a report about this node, or the end of a routine exchange

    def _on_ask(self, sender: NodeName, ask: Ask, now: float) -> None:
        parts, record = [*self._parts.of_record(ask.ip)], self._replica.records.get(ask.ip)
        for part in parts:
            if sender in part.asks:
                self._agenda.add(CheckApi())
            part.asks[sender] = (ask, now)
            self._agenda.decide_again((part.key,))
        if record is not None and (record.node, record.term) != (self._node, ask.term):
            self._replica.channel.send(sender, (record,), now=now)
        elif not parts and self._rules.has_decided:
            self._replica.channel.send(sender, (Consent(ask.ip, ask.term),), now=now)

    def on_cluster_changed(self) -> None:
        """Queue all Services for a new decision, because speakers or interfaces have changed."""
        self._cluster.on_changed()
        self._agenda.must_review = True
        self._agenda.must_decide_all = True
