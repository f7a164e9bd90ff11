"""Decides whether this node has the API server's virtual IP. It does no I/O.

It reuses the speakers' failover state machine, `Ownership`. The virtual IP is modelled as a Service
whose address never moves back to a recovered node, and a node whose API server is worse than
another's (see `server`) as being in maintenance. So the address leaves a node only for a healthier
one.

The kernel answers for the address even while this program is not running. That makes three
differences from a speaker:

- The owning node removes the address when a successor has asked for it, before it sends its
  consent.
- A node whose program is absent keeps the address until its lifetime in the kernel expires, even if
  its API server is not ready. `Ownership` behaves so when told that the API is unreachable.
  A quick reboot removes the address sooner, so the other nodes ping the address itself too.
- No node answers ARP or NDP on behalf of another: clients' requests only name witnesses.
"""

from __future__ import annotations

from ipaddress import ip_network
from math import inf
from typing import TYPE_CHECKING, Final, assert_never

from ferrolb.decisions.announce import Announce, View
from ferrolb.decisions.election import MARK, Report, with_report
from ferrolb.decisions.failover import (
    AnnounceAgain,
    Answer,
    CheckApi,
    Decide,
    Mute,
    NodeSilent,
    Ownership,
    Probe,
    ReadMetadata,
    Send,
    SendMetadata,
    Withdraw,
)
from ferrolb.model import (
    AddressEntry,
    Endpoints,
    Ingress,
    InterfaceRule,
    L2Advertisement,
    Namespace,
    Node,
    Pool,
    PoolName,
    PoolSet,
    Service,
    ServiceKey,
)
from ferrolb.protocols.arp_ndp import Announcer, ArpBudget
from ferrolb.vip.cluster_tags import ClusterTags
from ferrolb.vip.server import STEADY_S, Check, Checks, LastChecks, Server

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ferrolb.decisions.announce import Occupied
    from ferrolb.decisions.liveness import Speaker
    from ferrolb.model import IPAddress, MacAddress, NodeName

EXPIRY_S: Final = 2.0
"""The most seconds that the kernel takes to remove an IP address whose lifetime has expired."""

HANDOVER_S: Final = 1.0
"""Seconds that a node waits to learn of a new owner before it adds the virtual IP again.

This applies if it may have agreed to a handover, or was frozen or absent for longer than the
address's lifetime.
"""

STOP_S: Final = 3.0
"""The most seconds that this program goes on after SIGTERM, for its last checks and a handover."""

REFRESH_S: Final = 60.0
"""Seconds between periodic gratuitous ARP or NDP frames, in case a router missed earlier ones."""

_KEY: Final = ServiceKey(Namespace("default"), "kubernetes")
_POOL: Final = PoolName("vip")
_HOLDS: Final = "holds"


class Holder:
    """Decides whether this node has the API server's address; call `take_actions` after events."""

    def __init__(  # noqa: PLR0913 - settings and sources, all by name
        self,
        node: NodeName,
        addresses: tuple[IPAddress, ...],
        *,
        inherited: tuple[IPAddress, ...],
        is_routed: bool,
        failover_s: float,
        lifetime_s: float,
        chance: Callable[[], float],
        node_at: Callable[[MacAddress], NodeName | None],
        now: float,
    ) -> None:
        """Create the state machine that decides whether `node` has the API server's virtual IPs.

        `inherited` are those of `addresses` that are already on the node's interface. With
        `is_routed`, the addresses are announced by BGP instead of ARP and NDP.
        """
        self.node: Final = node
        self._addresses = addresses
        self.cluster: Final = ClusterTags(addresses)
        self._is_routed = is_routed
        self._lifetime_s = lifetime_s
        self._acted_at = now
        self.held = inherited
        """The virtual IPs that the interface should have; apply them only once `has_started`."""
        self.has_let_go = False
        """Whether the virtual IPs have left for another node, and are not just suspended."""
        self.has_started = False
        self.occupied: tuple[Occupied, ...] = ()
        self.members: Mapping[NodeName, Speaker] = {}
        budget = ArpBudget()
        self.announcer: Final = Announcer(refresh_s=REFRESH_S, budget=budget)
        """The ARP and NDP announcer for the virtual IPs.

        It sends gratuitous frames, and answers the probes that other nodes send before a takeover.
        """
        self.announcer.reach.watch(_KEY, addresses)
        self.machine: Final = Ownership(
            node,
            failover_s=failover_s,
            grace_s=lifetime_s + EXPIRY_S,
            is_in_kernel=True,
            budget=budget,
            chance=chance,
            # a node outside the gossip is a claimant of a held address, otherwise a foreign host
            node_at=lambda mac: node_at(mac) if self.held else None,
            now=now,
        )
        self.machine.set_api(is_reachable=False)
        self._service = Service(key=_KEY, ingress=tuple(Ingress(ip=ip) for ip in addresses))
        entries = tuple(AddressEntry(text=str(ip), prefixes=(ip_network(ip),)) for ip in addresses)
        self._pools = PoolSet(pools={_POOL: Pool(name=_POOL, entries=entries)})
        self._checks = Checks()
        self._report = with_report(MARK, Report(failover_s=failover_s)).decode()
        """Tells the peers this node's failover time, in a speaker's words."""
        self._metadata = b""
        self._is_muted = False
        self._last_checks: LastChecks | None = None
        self._decide_at = inf
        self._yields_until = -inf

    def server_of(self, node: NodeName) -> Server:
        """Return what a node has last said about its API server."""
        return Server.from_words(self._metadata_words(node))

    def holds(self, node: NodeName) -> bool:
        """Return whether a node has the virtual IP, according to its latest message."""
        return _HOLDS in self._metadata_words(node)

    @property
    def owner(self) -> NodeName | None:
        """The node that owns the virtual IP; None if none is known yet, or BGP is used."""
        # a node that lacks one of the families writes only the other's record
        records = filter(None, map(self.machine.records.get, self._addresses))
        latest = max(records, key=lambda record: record.term, default=None)
        return None if latest is None else latest.node

    def is_present(self, node: NodeName) -> bool:
        """Return whether a node's `ferrolb vip` is in the gossip, and not suspected to be dead."""
        return node in self.members and not self.members[node].is_suspected

    def replaces(self, node: NodeName) -> bool:
        """Return whether packets of another node's connections now arrive at this one."""
        still_serves = self._is_routed and self.is_present(node) and self.holds(node)
        return self.has_started and bool(self.held) and not still_serves

    def on_members(self, members: Mapping[NodeName, Speaker], *, now: float) -> None:
        """Record the gossip's current members, which include this node."""
        self.members = members
        self.machine.on_members(members, now=now)

    def on_check(self, check: Check, *, now: float) -> None:
        """Record the result of a readiness check of this node's API server."""
        if self._last_checks is None:
            self._checks.on_check(check, now=now)

    def on_stopping(self, *, now: float) -> None:
        """Record that this program is to end. From now on, only `on_last_check` counts."""
        self._last_checks = LastChecks(self._checks.state, now=now)
        self.machine.on_leaving()

    def on_last_check(self, check: Check, *, now: float) -> None:
        """Record the result of a check whether the API server is ending along with this program."""
        if (last := self._last_checks) is not None:
            last.on_check(check, now=now)
            if last.is_ending:
                self._checks.on_check(Check.DOWN, now=now)

    def may_end(self, *, now: float) -> bool:
        """Return whether this program is to end, and has no answer or handover to wait for."""
        if (last := self._last_checks) is None:
            return False
        has_address = self.has_started and (bool(self.held) or self.owner == self.node)
        has_peer = any(map(self.is_present, self.members.keys() - {self.node}))
        return not (has_address and has_peer) or last.stays or now >= last.since + STOP_S

    def next_deadline(self) -> float:
        """Return when `take_actions` has to be called at the latest."""
        return min(self.machine.next_deadline(), self._decide_at)

    def take_actions(self, *, now: float) -> list[Send | Probe]:
        """Run the due timers, update `held`, and return the messages and probes to send.

        Send them only after the interface's virtual IPs have been changed to match `held`.
        """
        if self.has_started and now > self._acted_at + STEADY_S:
            self._checks.on_pause(now=now)
        if now > self._acted_at + self._lifetime_s:
            self._yields_until = now + HANDOVER_S
            self._decide_at = now
        self._acted_at = now
        to_send = self._run_machine(now)
        if self.machine.has_records and not self.has_started:
            self.has_started = True
            self.machine.on_decided()
            if self.held and not self._is_routed:
                for ip in self.held:
                    self.machine.services.on_reported(ip, self.node, now=now)
            elif self.owner == self.node:  # the peer that says so may have just been frozen
                self._yields_until = now + HANDOVER_S
        while self.has_started and now >= self._decide_at:
            self._decide_at = inf
            if self._is_routed:
                self._route()
            else:
                self._elect(now)
            to_send += self._run_machine(now)
        if not self.has_started:
            self._decide_at = inf
        return to_send

    def _run_machine(self, now: float) -> list[Send | Probe]:
        words = [self._report, *self._checks.state.value, *self.cluster.own]
        if self.held:
            words.append(_HOLDS)
        metadata = " ".join(words).encode()
        if metadata != self._metadata:
            self._metadata = metadata
            self._decide_at = now
            self.machine.own_facts.set_metadata(metadata)
        to_send: list[Send | Probe] = []
        for action in self.machine.take_actions(now=now):
            match action:
                case Send() | Probe():
                    to_send.append(action)
                case AnnounceAgain(addresses):
                    for ip in addresses:
                        self.announcer.insist(ip, now=now)
                case Mute(interfaces):
                    self._is_muted = bool(interfaces)
                    self._decide_at = now
                case Decide() | ReadMetadata():
                    self._decide_at = now
                # A `Withdraw` comes with its `Decide`. There is no API to check, and no node
                # answers for another. `Peers.join` fetches the metadata of a node that returns.
                case Withdraw() | CheckApi() | Answer() | SendMetadata() | NodeSilent():
                    pass
                case _:
                    assert_never(action)
        return to_send

    def _elect(self, now: float) -> None:
        if self.owner is None:
            for node in filter(self.holds, sorted(self.machine.facts)):
                self.machine.services.on_reported(self._addresses[0], node, now=now)
        endpoints = Endpoints(has_usable=True)
        decision = self.machine.services.decide(
            _KEY, self._service, endpoints, self._view(), now=now
        )
        self.occupied = decision.occupied
        self._decide_at = decision.recheck_at or inf
        held: tuple[IPAddress, ...] = ()
        has_consented = self.machine.services.has_consented(_KEY)
        if not isinstance(decision, Announce):
            self._yields_until = -inf
        elif has_consented:
            self._yields_until = now + HANDOVER_S
        elif now < self._yields_until:
            self._decide_at = min(self._decide_at, self._yields_until)
        elif not self._is_muted:
            held = decision.addresses
        self.announcer.announce(_KEY, dict.fromkeys(held, InterfaceRule()), now=now)
        self.announcer.stand_in(_KEY, *self.machine.services.overheard(_KEY))
        self.held = held
        self.has_let_go = not held and (has_consented or self.owner not in (None, self.node))

    def _view(self) -> View:
        facts = self.machine.facts
        owner = self.owner
        fit = self._fit_nodes()
        nodes = {
            name: Node(
                name=name,
                is_network_unavailable=name in facts and not facts[name].interfaces,
                is_in_maintenance=name not in fit,
            )
            for name in (*self.members, *facts, owner or self.node)
        }
        everywhere = L2Advertisement(name=_POOL, nodes=frozenset(nodes), failback_s=inf)
        return View(
            pools=self._pools,
            advertisements={_POOL: (everywhere,)},
            nodes=nodes,
            members=frozenset(self.members),
        )

    def _fit_nodes(self) -> set[NodeName]:
        """Return the owner if its server may keep the address, and its best possible successors."""
        owner = self.owner
        server = Server.CHANGING if owner is None else self.server_of(owner)
        others = {node: self.server_of(node) for node in self.members if node != owner}
        present = {state for node, state in others.items() if self.is_present(node)}
        best = next((state for state in server.successors if state in present), Server.READY)
        fit = {node for node, state in others.items() if state in (Server.READY, best)}
        return fit | {owner} if owner and server.may_keep else fit

    def _route(self) -> None:
        """Let this node announce the virtual IPs by BGP if its API server passes its checks.

        If no node's API server is better, the nodes that already announce them continue. If there
        are no such nodes, the first of the best by name announces them.
        """
        present = sorted(filter(self.is_present, self.members))
        servers = {*map(self.server_of, present)}
        best = [node for node in present if servers.isdisjoint(self.server_of(node).successors)]
        keepers = [*filter(self.holds, present)] or best[:1]
        server = self.server_of(self.node)
        is_best = self.node in best
        is_fit = server in (Server.READY, Server.SLOW) or (bool(self.held) and server.may_keep)
        self.has_let_go = not (is_fit or (is_best and self.node in keepers))
        self.held = () if self.has_let_go else self._addresses

    def _metadata_words(self, node: NodeName) -> list[str]:
        facts = self.machine.facts.get(node)
        if facts is None or self.cluster.foreign(facts.metadata):
            return []
        return facts.metadata.decode(errors="replace").split()
