"""One speaker's part in the forwarding check.

There are three sources: the node's own `signs`, the hosts on its `segments`, and other speakers'
`probes` through it. Each speaker gives the `verdict` on its own node, and gossips it. The election
reads that from `Fitness`, as it reads a start or a failed interface. So addresses leave by the
ordinary handover, and the last candidate keeps them.
"""

from __future__ import annotations

from collections import deque
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.election import Findings, node_id
from ferrolb.decisions.forwarding.context import Context
from ferrolb.decisions.forwarding.probes import BATCH, Lane, Probes
from ferrolb.decisions.forwarding.segments import Segments
from ferrolb.decisions.forwarding.signs import Sign, Signs
from ferrolb.decisions.forwarding.verdict import Verdict
from ferrolb.model import FaultCause

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterable, Mapping, Sequence

    from ferrolb.decisions.forwarding.context import Peer, Target
    from ferrolb.decisions.forwarding.jobs import Query
    from ferrolb.model import Fault, IPAddress, NodeName
    from ferrolb.protocols.arp_ndp import ArpBudget
    from ferrolb.protocols.records import NodeInterface

ROUND_S: Final = 0.5
"""How long the answers to a round of queries are awaited."""

TURN_S: Final = 0.99
"""A healthy cluster gets one query from each speaker in every second round."""

MAX_REMEMBERED: Final = 4
"""The most absent speakers whose faults this one repeats for them."""


class ForwardingCheck:
    """Call `step` every `ROUND_S`, send its queries, and gossip `findings`."""

    def __init__(
        self,
        node: NodeName,
        *,
        announced: Callable[[], Container[IPAddress]],
        hosts_of: Callable[[str], Sequence[IPAddress]],
        budget: ArpBudget,
    ) -> None:
        """Create a check that knows no address yet.

        Args:
            node: this node.
            announced: returns the addresses that this node announces, on layer 2 or by BGP.
            hosts_of: returns the hosts to ask on an interface.
            budget: the ARP rate limit.
        """
        self._ctx = ctx = Context(node)
        self._segments = Segments(ctx, hosts_of=hosts_of, budget=budget)
        self._probes = Probes(ctx, self._segments)
        self._verdict = Verdict(ctx, announced)
        self._turns: deque[Lane | str] = deque()
        self._turn_at = -inf
        self._remembered: dict[NodeName, list[Fault]] = {}
        self._trouble: set[object] = set()
        self._may_move = self._has_begun = self._must_plan = self._has_news = False
        self._is_examined = False
        self.signs: Final = Signs()
        self.by_pool: Final = self._probes.by_pool

    @property
    def findings(self) -> Findings:
        """What to gossip."""
        absent = self._remembered.items()
        return Findings(
            faults=self._verdict.faults,
            remembered=frozenset((node_id(name), each) for name, own in absent for each in own),
            results=frozenset(self._probes.results.values()),
            missed=frozenset(host for hosts in self._segments.missed.values() for host in hosts),
            reached=frozenset(self._segments.reached),
        )

    @property
    def has_trouble(self) -> bool:
        """Whether some node has a fault."""
        return bool(self._trouble or self._verdict.faults)

    @property
    def is_resting(self) -> bool:
        """Whether the next step may come a round later, if this round's query was answered."""
        is_busy = self._has_news or self.has_trouble or len(self._ctx.jobs) > 1
        return not is_busy and self._turn_at == self._ctx.now

    def set_targets(self, targets: Mapping[IPAddress, Target]) -> None:
        """Set the addresses to check."""
        self._must_plan |= targets != self._ctx.targets
        self._ctx.targets = targets

    def set_cluster(
        self, own: Iterable[NodeInterface], peers: Mapping[NodeName, Peer], *, may_move: bool
    ) -> None:
        """Set this node's interfaces, the other running speakers, and whether faults may rank."""
        ctx, interfaces = self._ctx, {interface.name: interface for interface in own}
        self._remember(peers)
        self._must_plan |= (interfaces, _layout(peers)) != (ctx.interfaces, _layout(ctx.peers))
        ring = sorted(peers, key=lambda name: (name < ctx.node, name))
        ctx.interfaces, ctx.peers = interfaces, {name: peers[name] for name in ring}
        self._may_move, self._has_news = may_move, True
        if not self._has_begun:
            self._inherit()

    def step(self, answers: Iterable[bool], *, now: float) -> list[Query]:
        """Take the answers to the last round's queries, and return those of the next round."""
        ctx, self._has_begun = self._ctx, True
        ctx.now = now
        if self._must_plan:
            self._probes.plan()
            self._segments.plan()
        ctx.jobs.end_round(answers)
        was_examined = self._is_examined
        if self._has_news or self._must_plan:
            self._read_findings()
        self._has_news = self._must_plan = False
        cut_off = sorted(self._segments.cut_off)
        signs = [*self.signs.bad, *(Sign(FaultCause.SEGMENT, interface=name) for name in cut_off)]
        if signs or was_examined or self._is_examined or self._verdict.faults:
            sweep_s = len(ctx.targets) // BATCH * ROUND_S
            self._verdict.judge(signs, sweep_s=sweep_s, may_move=self._may_move)
        if now >= self._turn_at + TURN_S:
            self._turn_at = now
            self._start_turn()
        return ctx.jobs.begin_round()

    def _start_turn(self) -> None:
        lanes, segments = self._probes.lanes, self._segments
        for _ in range(len(self._turns) + len(lanes) + len(segments.serving)):
            self._turns = self._turns or deque([*lanes, *segments.serving])
            turn = self._turns.popleft()
            if isinstance(turn, Lane) and turn in lanes:
                self._ctx.jobs.start(turn, self._probes.take_turn(turn))
                return
            if isinstance(turn, str) and segments.is_due(turn):
                self._ctx.jobs.start(turn, segments.take_turn(turn))
                return

    def _read_findings(self) -> None:
        peers, before = self._ctx.peers.items(), self._trouble
        results = [each for _, peer in peers for each in peer.findings.results]
        self._is_examined = node_id(self._ctx.node) in (each.node_id for each in results)
        self._trouble = {(name, fault.cause) for name, peer in peers for fault in peer.faults}
        self._trouble.update(each.node_id for each in results if each.failed)
        if self._trouble != before:
            self._probes.on_trouble()
        self._segments.on_findings()

    def _remember(self, peers: Mapping[NodeName, Peer]) -> None:
        """Keep the faults of speakers that have left, because a restart makes them forget."""
        for name in self._ctx.peers.keys() - peers.keys():
            if faults := [fault for fault in self._ctx.peers[name].faults if fault.is_confirmed]:
                self._remembered[name] = faults
        absent = [pair for pair in self._remembered.items() if pair[0] not in peers]
        self._remembered = dict(absent[-MAX_REMEMBERED:])

    def _inherit(self) -> None:
        own = node_id(self._ctx.node)
        told = (pair for peer in self._ctx.peers.values() for pair in peer.findings.remembered)
        for fault in {fault for node, fault in told if node == own} - self._verdict.inherited:
            self._verdict.faults = self._verdict.inherited = self._verdict.inherited | {fault}
            self.signs.inherited.add(fault.cause)
            if fault.cause is FaultCause.SEGMENT:
                self._segments.on_heard(fault.interface)


def _layout(peers: Mapping[NodeName, Peer]) -> object:
    return {name: (peer.interfaces, peer.knows_check) for name, peer in peers.items()}
