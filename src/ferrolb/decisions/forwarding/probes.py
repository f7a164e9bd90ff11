"""Probes through other nodes: one at a time while they pass, and more after a failure.

On each subnet, a speaker probes the two nodes that follow it by name. A failure counts if that
address has passed there before, and still passes through a third node, the *control*. Then, or
when the node reports a fault of its own, *sweeps* find out which addresses it still serves.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from itertools import compress, islice
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.election import ProbeResults, node_id
from ferrolb.decisions.forwarding.jobs import Syn
from ferrolb.model import AddressRanges, FaultCause

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.decisions.forwarding.context import Context, Path, Target
    from ferrolb.decisions.forwarding.jobs import Job, Query
    from ferrolb.decisions.forwarding.segments import Segments
    from ferrolb.model import IPAddress, MacAddress, NodeName, PoolName

PROBERS: Final = 2
"""How many speakers probe a node. With `Local`, one may be the only possible control."""

TRIES: Final = 3

PROOF, PROOF_CONTROL = 32, 10
"""A proof is so many probes that all fail, of which so many pass through the control.

Half of those may fail too, since the node's own Pods may be out of reach. If half of a Service's
Pods hang instead, chance gives that result once in 10^10 times.
"""

MAX_BACKOFF_S: Final = 600.0
"""The longest pause between attempts at a proof for an address that fails through all nodes."""

BATCH: Final = 100
"""How many addresses a sweep probes in one round."""

HURRY_S, MIN_PAUSE_S, MAX_PAUSE_S = 10.0, 2.0, 30.0
"""Sweeps do not pause for so long after a change. Later they pause 0.4 s for each address."""

FAILED, SERVED = 0.1, 0.7
"""Limits for the moving average of an address's accepted probes."""


class Lane(NamedTuple):
    """The addresses that take the same way through a node. Each lane gets its turn."""

    path: Path
    version: int
    interface: str
    node: NodeName


@dataclass(slots=True)
class _Turns:
    targets: list[Target] = field(default_factory=list)
    count: int = 0
    misses: int = 0
    last_passed: dict[PoolName, IPAddress | None] = field(default_factory=dict)


@dataclass(slots=True)
class _Probed:
    """What is known about a node."""

    passed: dict[IPAddress, Path] = field(default_factory=dict)
    failing_since: dict[IPAddress, float] = field(default_factory=dict)
    retry_at: dict[IPAddress, float] = field(default_factory=dict)
    proven: set[IPAddress] = field(default_factory=set)
    failed: set[IPAddress] = field(default_factory=set)
    shares: dict[IPAddress, float] = field(default_factory=dict)


class _Way(NamedTuple):
    source: IPAddress
    mac: MacAddress


class Probes:
    """Decides which SYNs to send, and what their answers mean."""

    def __init__(self, ctx: Context, segments: Segments) -> None:
        self._ctx = ctx
        self._segments = segments
        self._ways: dict[tuple[str, int], dict[NodeName, _Way]] = {}
        self._probed: dict[NodeName, _Probed] = defaultdict(_Probed)
        self._hurries_until = -inf
        self.lanes: dict[Lane, _Turns] = {}
        self.results: Final[dict[NodeName, ProbeResults]] = {}

    def plan(self) -> None:
        """Follow a change of the addresses, speakers or interfaces."""
        ctx, found = self._ctx, defaultdict[Lane, list["Target"]](list)
        targets = _pools_by_turns([each for each in ctx.targets.values() if each.port])
        subnets = {(each.interface, each.ip.version) for each in targets}
        self._ways = {subnet: dict(self._find_ways(*subnet)) for subnet in subnets}
        for target in targets:
            ring = (node for node in self._ways_of(target) if ctx.peers[node].knows_check)
            for node in filter(target.admits, islice(ring, PROBERS)):
                lane = Lane(target.path(node), target.ip.version, target.interface, node)
                found[lane].append(target)
        self.lanes = {lane: self.lanes.get(lane, _Turns()) for lane in sorted(found)}
        for lane, turns in self.lanes.items():
            turns.targets, before = found[lane], turns.last_passed
            turns.last_passed = {each.pool: before.get(each.pool) for each in turns.targets}
        self._forget()

    def on_trouble(self) -> None:
        """Look at once: some node's fault has begun or ended, and others may share it."""
        self._hurries_until = self._ctx.now + HURRY_S
        for lane in self.lanes:
            self._ctx.jobs.start(lane, self.take_turn(lane, is_urgent=True))

    def by_pool(self) -> dict[tuple[NodeName, PoolName], bool]:
        """Return whether each probed node passes each pool's probes, as far as that is known."""
        states = defaultdict[tuple["NodeName", "PoolName"], set[bool | None]](set)
        for lane, turns in self.lanes.items():
            for pool, ip in turns.last_passed.items():
                states[lane.node, pool].add(turns.misses < TRIES and (True if ip else None))
        return {key: all(seen) for key, seen in states.items() if all(seen) or False in seen}

    def take_turn(self, lane: Lane, *, is_urgent: bool = False) -> Job:
        """Send one probe. Every second one after a miss is for an address that has passed."""
        ctx, node, turns, probed = self._ctx, lane.node, self.lanes[lane], self._probed[lane.node]
        if ctx.peers[node].faults:
            ctx.jobs.start(("sweep", node), self._sweep(node))
        known = (each for each in turns.targets if each.ip == turns.last_passed[each.pool])
        if not ((is_urgent or turns.misses % 2) and (target := next(known, None))):
            target, turns.count = turns.targets[turns.count % len(turns.targets)], turns.count + 1
        if any((yield self._syns(target, node))):
            turns.misses, turns.last_passed[target.pool] = 0, target.ip
            self._on_accepted(target, node)
            return
        turns.misses += 1
        if self._has_passed(target, node) and ctx.now >= probed.retry_at.get(target.ip, -inf):
            since = probed.failing_since.setdefault(target.ip, ctx.now)
            probed.retry_at[target.ip] = ctx.now + min(ctx.now - since, MAX_BACKOFF_S)
            self._segments.on_doubt(target.interface)
            ctx.jobs.start(("proof", lane), self._prove(target, node))

    def _has_passed(self, target: Target, node: NodeName) -> bool:
        """Return whether probes have passed before. A new speaker takes the node's word for it."""
        passed, peer = self._probed[node].passed, self._ctx.peers.get(node)
        if target.ip in passed or peer is None:
            return passed.get(target.ip) is target.path(node)
        faults = (fault for fault in peer.faults if fault.cause is FaultCause.PROBES)
        return any(target.ip in fault.addresses for fault in faults)

    def _on_accepted(self, target: Target, node: NodeName) -> None:
        probed = self._probed[node]
        if target.ip in probed.failed:
            self._hurries_until = self._ctx.now + HURRY_S
        probed.passed[target.ip] = target.path(node)
        probed.failing_since.pop(target.ip, None)
        probed.retry_at.pop(target.ip, None)
        probed.proven.discard(target.ip)
        probed.failed.discard(target.ip)
        self._segments.on_heard(target.interface)

    def _prove(self, target: Target, node: NodeName) -> Job:
        probed, syn = self._probed[node], self._syns(target, node)
        controls = self._controls(target, node) * TRIES
        if target.is_sticky or target.ip in probed.failed or not (syn and controls):
            return
        answers = yield syn * TRIES + controls
        is_accepted, control = any(answers[:TRIES]), [*compress(controls, answers[TRIES:])][:1]
        if control and not is_accepted:
            answers = yield (syn + control) * PROOF
            is_accepted = any(answers[::2])
        if is_accepted:
            self._on_accepted(target, node)
        elif control and sum(answers) >= PROOF_CONTROL:
            probed.proven.add(target.ip)
            probed.shares[target.ip] = 0.0
            self._hurries_until = self._ctx.now + HURRY_S
            self._ctx.jobs.start(("sweep", node), self._sweep(node))

    def _sweep(self, node: NodeName) -> Job:
        ctx, probed = self._ctx, self._probed[node]
        while (targets := self._targets_of(node)) and (probed.proven or ctx.peers[node].faults):
            for start in range(0, len(targets), BATCH):
                yield from self._sample(targets[start : start + BATCH], node)
            current = {each.ip for each in targets}
            probed.proven &= current
            probed.failed = (probed.failed & current) | probed.proven if probed.proven else set()
            served = {ip for ip in current if probed.shares.get(ip, 0.0) >= SERVED}
            self.results[node] = ProbeResults(
                node_id(node),
                failed=AddressRanges.of(probed.failed, among=ctx.targets),
                served=AddressRanges.of(served, among=ctx.targets, with_excess=True),
            )
            until = ctx.now + min(max(0.4 * len(targets), MIN_PAUSE_S), MAX_PAUSE_S)
            while self._hurries_until < ctx.now < until:
                yield []
        self.results.pop(node, None)
        probed.proven, probed.failed, probed.shares, probed.retry_at = set(), set(), {}, {}

    def _sample(self, targets: list[Target], node: NodeName) -> Job:
        probed = self._probed[node]
        groups = [
            (each, syn * TRIES + (self._controls(each, node)[:1] if probed.proven else []))
            for each in targets
            if (syn := self._syns(each, node))
        ]
        rest = iter((yield [query for _, queries in groups for query in queries]))
        for target, queries in groups:
            answers = [*islice(rest, len(queries))]
            share = sum(answers[:TRIES]) / TRIES
            probed.shares[target.ip] = (2 * probed.shares.get(target.ip, share) + share) / 3
            if share:
                self._on_accepted(target, node)
            elif any(answers) and probed.shares[target.ip] < FAILED:
                probed.failed.add(target.ip)

    def _targets_of(self, node: NodeName) -> list[Target]:
        own = (turns for lane, turns in self.lanes.items() if lane.node == node)
        return [target for turns in own for target in turns.targets]

    def _syns(self, target: Target, *nodes: NodeName) -> list[Query]:
        ways = filter(None, map(self._ways_of(target).get, nodes))
        return [Syn(target.interface, *way, target.ip, target.port) for way in ways]

    def _controls(self, target: Target, node: NodeName) -> list[Query]:
        others = (name for name in self._ways_of(target) if name != node and target.passes(name))
        return self._syns(target, *islice(others, TRIES))

    def _ways_of(self, target: Target) -> dict[NodeName, _Way]:
        return self._ways.get((target.interface, target.ip.version), {})

    def _find_ways(self, name: str, version: int) -> Iterator[tuple[NodeName, _Way]]:
        own = self._ctx.interfaces[name].addresses if name in self._ctx.interfaces else ()
        sources = [address.ip for address in own if address.version == version]
        for node, peer in self._ctx.peers.items():
            ways = (
                _Way(source, other.mac)
                for other in peer.interfaces
                for source in sources
                if other.address_beside(source) not in (None, source)
            )
            yield from ((node, way) for way in islice(ways, 1))

    def _forget(self) -> None:
        """Drop addresses that are gone, and all but a few nodes that may return."""
        current = {lane.node for lane in self.lanes}
        for node in [node for node in self._probed if node not in current][: -2 * PROBERS]:
            del self._probed[node]
        for probed in self._probed.values():
            for known in (probed.passed, probed.failing_since, probed.retry_at, probed.shares):
                for ip in known.keys() - self._ctx.targets.keys():
                    del known[ip]


def _pools_by_turns(targets: list[Target]) -> list[Target]:
    """Put the first address of each pool first, then the second of each, and so on."""
    seen: Counter[PoolName] = Counter()

    def place(target: Target) -> int:
        seen[target.pool] += 1
        return seen[target.pool]

    return sorted(targets, key=place)
