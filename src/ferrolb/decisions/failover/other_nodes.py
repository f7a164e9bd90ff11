"""Chooses the nodes that this speaker pings, and applies what the checks of nodes find."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.dead_nodes import SilenceReport
from ferrolb.decisions.failover.actions import (
    NodeSilent,
)
from ferrolb.decisions.failover.cluster import NEIGHBOURS
from ferrolb.decisions.failover.dependencies import GossipPort, Owner, Takeover
from ferrolb.decisions.liveness import EchoMonitor, EchoTarget, Reachability
from ferrolb.protocols.records import (
    Reached,
    Silent,
    Stopped,
)

if TYPE_CHECKING:
    from ferrolb.decisions.failover.context import Context
    from ferrolb.decisions.liveness import Echo, Speakers
    from ferrolb.model import IPAddress, NodeName


class OtherNodes:
    """Takes the results of pings and port checks, and queues the Services that they affect."""

    def __init__(self, ctx: Context, speakers: Speakers, watch: EchoMonitor) -> None:
        self._ctx = ctx
        self._node = ctx.node
        self._pending = ctx.pending
        self._replica = ctx.replica
        self._dependencies = ctx.dependencies
        self._speakers = speakers
        self._watch = watch
        self._also_watched: frozenset[NodeName] = frozenset()
        self._carriers: frozenset[NodeName] = frozenset()
        self.watched: list[NodeName] = []
        """The nodes of which this speaker is one of the two regular watchers."""

    def choose_watched(self) -> None:
        """Update `watched`, because the owners or the speakers have changed."""
        others = (self._ctx.owners | self._also_watched | self._carriers) - {self._node}
        self.watched = sorted(filter(self._ctx.cluster.watches, others))

    def watch_also(self, nodes: frozenset[NodeName]) -> None:
        """Have two speakers ping each of these nodes, as if it owned an address."""
        if nodes != self._also_watched:
            self._also_watched = nodes
            self._pending.must_review = True

    def watch_carriers(self, nodes: frozenset[NodeName]) -> bool:
        """Do the same for the nodes that packets are passed to; return whether they are new."""
        if nodes == self._carriers:
            return False
        self._carriers = nodes
        self._pending.must_review = True
        return True

    def doubted(self) -> dict[NodeName, float]:
        """Return the nodes that miss some speaker's pings, and since when."""
        return self._watch.doubted()

    def has_ended(self, node: NodeName) -> bool:
        """Return whether a node's speaker has exited, and the next one has not yet started."""
        return self._speakers.has_ended(node)

    def silence_report(self) -> SilenceReport:
        """Return which nodes of `watch_also` this speaker watches and misses.

        If this node is cut off, others name it after its own failover time. So by then it must
        name them, even if their time is longer.
        """
        watch = self._watch
        watched = self._also_watched.intersection(self.watched)
        silent = watched & watch.silent
        own_s = watch.failover_s_of(self._node)
        named = silent.union(name for name in watched if watch.is_missed_for(name, own_s))
        return SilenceReport(named, frozenset(filter(self._is_confirmed, silent)))

    def _is_confirmed(self, node: NodeName) -> bool:
        """Return whether a second speaker misses a node, or none runs.

        That nobody contradicts is not enough: the other watcher's answer may be lost too.
        """
        others = self._also_watched - {self._node, node}
        return self._watch.is_missed_by_others(node) or all(map(self._speakers.has_ended, others))

    def absent_owners(self) -> dict[NodeName, bool]:
        """Return the nodes that own addresses although their speaker is absent.

        A node maps to True if its speaker is known to have exited. The caller should then call
        `on_going_down` at any sign of a shutdown. For False, it should call `on_ended` if it finds
        that the speaker has exited by now. For both, it should call `on_kubelet`.
        """
        speakers = self._speakers
        return {
            name: speakers.has_ended(name)
            for name in self._ctx.owners - speakers.running
            if (name == self._node or EchoTarget(name) in self._watch)
            and self._ctx.now < speakers.grace_end(name, now=self._ctx.now)
        }

    def kubelets_to_check(self) -> list[NodeName]:
        """Return the nodes whose kubelet port the caller should try, and report to `on_kubelet`.

        They are the nodes that this speaker pings, or would ping if they owned an address.
        """
        return self._speakers.before(NEIGHBOURS) if self._ctx.owners else []

    def nodes_without_echo(self) -> list[NodeName]:
        """Return the monitored nodes that live, but keep missing ICMP echoes."""
        return self._watch.without_echo()

    def is_deserted(self, node: NodeName) -> bool:
        """Return whether the forwarding check has ended the grace of a node's absent speaker."""
        return self._speakers.fails_probes(node)

    def is_restarting(self, node: NodeName) -> bool:
        """Return whether a node keeps addresses although its speaker has exited."""
        return node in self._ctx.owners and node in self._speakers.restarting(now=self._ctx.now)

    def is_shutting_down(self, node: NodeName) -> bool:
        """Return whether a node's speaker has reported that its kubelet has stopped."""
        facts = self._replica.facts.get(node)
        return facts is not None and facts.is_shutting_down

    def on_ended(self, node: NodeName, *, said_goodbye: bool = False, now: float) -> None:
        """Record that a node's speaker has exited: it left the gossip, or its sockets closed."""
        if said_goodbye:
            self._speakers.on_goodbye(node)
        self._speakers.on_ended(node, now=now)
        self._pending.decide_again(self._dependencies.users(Owner(node)))

    def on_going_down(self, node: NodeName, reason: str = "its node shuts down") -> None:
        """Let the addresses of a node that is shutting down move without awaiting its speaker."""
        if self._speakers.end_grace(node, reason):
            self._pending.decide_again(self._dependencies.users(Owner(node)))

    def on_not_serving(self, node: NodeName, *, now: float) -> None:
        """End the restart grace of a node that fails the forwarding check.

        All speakers are told, because the node's successor may not be among those that probe it.
        """
        report = Stopped(node, fails_probes=True)
        if self._speakers.on_stopped(report, now=now):
            self._replica.tell_all((report,), now=now)
            self._pending.decide_again(self._dependencies.users(Owner(node)))

    def on_kubelet(self, node: NodeName, *, is_open: bool, now: float) -> None:
        """Record whether another node's kubelet accepts a connection."""
        if self._speakers.on_kubelet(node, is_open=is_open, now=now):
            if node in self.watched:  # a successor may not have seen the port open
                self._replica.tell_all((Stopped(node),), now=now)
            self._pending.decide_again(self._dependencies.users(Owner(node)))

    def on_echo_reply(
        self, node: NodeName, address: IPAddress | None, *, is_echo: bool, now: float
    ) -> None:
        """Record that a node is alive: it has answered an ICMP echo, or its speaker a ping."""
        target = EchoTarget(node, address)
        self._watch.on_reply(target, is_echo=is_echo, now=now)
        if address is not None and self._ctx.own_interfaces.on_echo_reply(address):
            self._pending.must_review = True
        for owner in self._ctx.takeovers.on_echo_reply(target, now=now):
            self._pending.decide_again(self._dependencies.users(Takeover(owner)))

    def on_gossip_port(
        self, node: NodeName, address: IPAddress | None, *, is_open: bool, now: float
    ) -> None:
        """Record that a TCP connection to the gossip's port was accepted or refused.

        Either shows that the node's kernel is alive, with one exception: if a speaker should be
        listening there, a refusal comes from a firewall, which may outlive the node.
        """
        waiting = self._dependencies.users(GossipPort(node))
        if is_open and waiting and node not in self._ctx.open_ports:
            self._pending.decide_again(waiting)
            self._ctx.open_ports.add(node)
        should_listen = address is None and node in self._speakers.present
        if is_open or not should_listen:
            self.on_echo_reply(node, address, is_echo=False, now=now)

    def next_echo(self) -> float:
        """Return when `take_echoes` is next due, to send the ICMP echoes that monitor nodes."""
        return self._watch.next_deadline()

    def take_echoes(self, *, now: float) -> list[Echo]:
        """Return the ICMP echo requests to send now, which check that other nodes are alive.

        If `has_news` is true afterwards, call `take_actions`.
        """
        return self._watch.echoes_to_send(now=now)

    def share_results(self, now: float) -> set[NodeName]:
        """Tell other speakers the results of pings; return the nodes whose health has changed."""
        watch = self._watch
        channel = self._replica.channel
        for speaker, name in watch.contradictions:
            channel.send(speaker, (Reached(name),), now=now)
        watch.contradictions = []
        changed = {target.node for target in watch.changed}
        for name in sorted(changed):
            if name in watch.silent:
                self._pending.add(NodeSilent(name, watch.silent_since(name)))
            is_doubted = watch.health(EchoTarget(name)) is not Reachability.REACHABLE
            self._speakers.on_doubted(name, is_doubted=is_doubted, now=now)
            if is_doubted:
                channel.retract(Reached(name))
            else:
                channel.retract(Silent(name))
                channel.hasten(name, now=now)
        for name in watch.take_reports(now=now):
            report = Silent(name, max(now - watch.silent_since(name), 0.0))
            if name in self.watched:
                self._replica.tell_all((report,), now=now)
            elif name in self._ctx.owners:
                for watcher in self._ctx.cluster.watchers(name):
                    channel.send(watcher, (report,), now=now)
        return changed
