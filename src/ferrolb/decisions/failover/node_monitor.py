"""Chooses the nodes that this speaker pings, and applies what the checks of nodes find."""

from __future__ import annotations

from itertools import chain, islice
from typing import TYPE_CHECKING

from ferrolb.decisions.dead_nodes import SilenceReport
from ferrolb.decisions.election import RECORDS
from ferrolb.decisions.failover.actions import NodeSilent
from ferrolb.decisions.failover.cluster import NEIGHBOURS
from ferrolb.decisions.failover.dependencies import GossipPort, Owner, Takeover
from ferrolb.decisions.liveness import SLOWEST_BEAT_S, EchoTarget, Reachability, Subscription
from ferrolb.protocols.records import Reached, Silent, Stopped

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from ferrolb.decisions.failover.context import Context
    from ferrolb.model import IPAddress, NodeName


class NodeMonitor:
    """Takes the results of pings and port checks, and queues the Services that they affect."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        self._node = ctx.node
        self._pending = ctx.pending
        self._replica = ctx.replica
        self._dependencies = ctx.dependencies
        self._speakers = ctx.liveness.speakers
        self._echoes = ctx.liveness.echoes
        self._echoes.choose_beat = self._choose_beat
        self._also_watched: frozenset[NodeName] = frozenset()
        self._carriers: frozenset[NodeName] = frozenset()
        self._with_pods: frozenset[NodeName] = frozenset()
        self._subscriptions: list[Subscription] = []
        self.pinged: list[EchoTarget] = []
        """What this speaker pings regardless of any Service."""
        self.watched: list[NodeName] = []
        """The nodes of which this speaker is one of the two regular watchers."""

    def choose_watched(self, *, now: float) -> None:
        """Update `watched` and `pinged`, because the owners or the speakers have changed."""
        others = self._ctx.owners | self._also_watched | self._carriers | self._with_pods
        others.discard(self._node)
        self.watched = sorted(filter(self._ctx.cluster.watches, others))
        by_node = (targets for each in self._subscriptions for targets in each.targets.values())
        self.pinged = [*map(EchoTarget, self.watched), *chain.from_iterable(by_node)]
        self._echoes.follow_failover_times(now=now)

    def _choose_beat(self, target: EchoTarget, usual_s: float) -> float:
        """Return the shortest pause between pings that a subscriber or the failover needs."""
        asked = [each.beat_s for each in self._subscriptions if target.node in each.targets]
        urgent = (self._ctx.owners, self._also_watched, self._carriers)
        if not any(target.node in nodes for nodes in urgent) and self._is_routine(target):
            usual_s = SLOWEST_BEAT_S
        return min(asked if asked and self._is_only_subscribed(target) else [*asked, usual_s])

    def _is_routine(self, target: EchoTarget) -> bool:
        """Return whether a target is pinged, but not for the sake of any Service."""
        return target in self.pinged and self._dependencies.count(target) == 1

    def _is_only_subscribed(self, target: EchoTarget) -> bool:
        return target.node not in self.watched and self._is_routine(target)

    def may_succeed(self, node: NodeName) -> bool:
        """Return whether this speaker pings a node because it is in line for some address."""
        target = EchoTarget(node)
        return self._dependencies.count(target) > (target in self.pinged)

    def subscribe(self, *, beat_s: float) -> Subscription:
        """Return a new subscription to the failure detector."""
        self._subscriptions.append(Subscription(self._echoes, beat_s=beat_s))
        return self._subscriptions[-1]

    def on_subscription_changed(self) -> None:
        """Begin and end the pings that the subscriptions ask for."""
        self._pending.must_review = True

    def watch_also(self, nodes: frozenset[NodeName]) -> None:
        """Have two speakers ping each of these nodes, as if it owned an address."""
        self._pending.must_review |= nodes != self._also_watched
        self._also_watched = nodes

    def monitor_forwarding_targets(self, nodes: frozenset[NodeName]) -> None:
        """Do the same for the nodes that packets are forwarded to."""
        self._pending.must_review |= nodes != self._carriers
        self._carriers = nodes

    def watch_slowly(self, nodes: frozenset[NodeName]) -> None:
        """Do the same, with few pings, for the nodes that have Pods of Services."""
        self._pending.must_review |= nodes != self._with_pods
        self._with_pods = nodes

    def silence_report(self, *, has_flows: bool) -> SilenceReport:
        """Return which nodes of `watch_also` this speaker watches and misses.

        `has_flows` chooses the failover time, as for an address, but never one below the short one.

        If this node is cut off, others name it after its own failover time. So by then it must
        name them, even if their time is longer.
        """
        echoes = self._echoes
        watched = self._also_watched.intersection(self.watched)

        def time_of(name: NodeName) -> float:
            short_s = self._ctx.liveness.times_of(name).short_s
            return max(short_s, echoes.failover_s_of(name, has_flows=has_flows))

        dead = (name for name in watched if echoes.health(EchoTarget(name)) is Reachability.DEAD)
        silent = frozenset(name for name in dead if echoes.is_missed_for(name, time_of(name)))
        own_s = time_of(self._node)
        named = silent.union(name for name in watched if echoes.is_missed_for(name, own_s))
        return SilenceReport(named, frozenset(filter(self._is_confirmed, silent)))

    def _is_confirmed(self, node: NodeName) -> bool:
        """Return whether a second speaker misses a node, or none runs.

        That nobody contradicts is not enough: the other watcher's answer may be lost too.
        """
        others = self._also_watched - {self._node, node}
        is_reported = self._echoes.is_reported(EchoTarget(node))
        return is_reported or all(map(self._speakers.has_ended, others))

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
            if (name == self._node or EchoTarget(name) in self._echoes)
            and not self._is_only_subscribed(EchoTarget(name))
            and self._ctx.now < speakers.grace_end(name, now=self._ctx.now)
        }

    def kubelets_to_check(self) -> list[NodeName]:
        """Return the nodes whose kubelet port the caller should try, and report to `on_kubelet`.

        They are the nodes that this speaker pings, or would ping if they owned an address.
        """
        return self._speakers.before(NEIGHBOURS) if self._ctx.owners else []

    def is_restarting(self, node: NodeName) -> bool:
        """Return whether a node keeps addresses although its speaker has exited."""
        return node in self._ctx.owners and node in self._speakers.restarting(now=self._ctx.now)

    def is_unattended(self, node: NodeName) -> bool:
        """Return whether a node has addresses although its speaker is absent."""
        return node in self._ctx.owners and node not in self._speakers.running

    def follow_probes(self, fails: Callable[[NodeName, Collection[IPAddress]], bool]) -> None:
        """Set what says whether a node provably drops the traffic of one of some addresses."""
        self._ctx.drops_traffic = fails

    def on_ended(self, node: NodeName, *, said_goodbye: bool = False, now: float) -> None:
        """Record that a node's speaker has exited: it left the gossip, or its sockets closed."""
        self._speakers.on_ended(node, said_goodbye=said_goodbye, now=now)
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
        self._echoes.on_reply(target, is_echo=is_echo, now=now)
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
        for subscription in self._subscriptions:
            if not is_open and address is None and node in subscription.unheard:
                subscription.exited.add(node)
        should_listen = address is None and node in self._speakers.present
        if is_open or not should_listen:
            self.on_echo_reply(node, address, is_echo=False, now=now)

    def share_results(self, now: float) -> set[NodeName]:
        """Tell other speakers the results of pings; return the nodes whose health has changed."""
        echoes = self._echoes
        channel = self._replica.channel
        for speaker, name in echoes.contradictions:
            channel.send(speaker, (Reached(name),), now=now)
        echoes.contradictions = []
        changed = {target.node for target in echoes.changed}
        for name in sorted(changed):
            if name in echoes.dead:
                self._pending.add(NodeSilent(name, echoes.missed_since(name)))
            is_doubted = echoes.health(EchoTarget(name)) is not Reachability.REACHABLE
            self._speakers.on_doubted(name, is_doubted=is_doubted, now=now)
            if is_doubted:
                channel.retract(Reached(name))
            else:
                channel.retract(Silent(name))
                channel.hasten(name, now=now)
        for name in echoes.take_reports(now=now):
            report = Silent(name, max(now - echoes.missed_since(name), 0.0))
            if name in self.watched:
                self._replica.tell_all((report,), now=now)
            elif name in self._ctx.owners or EchoTarget(name) in self.pinged:
                others = (each for each in self._speakers.ring(name) if each != self._node)
                for watcher in islice(others, NEIGHBOURS):
                    if self._speakers.members[watcher].protocol >= RECORDS:
                        channel.send(watcher, (report,), now=now)
        return changed
