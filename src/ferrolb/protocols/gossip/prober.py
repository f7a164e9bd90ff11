"""Detects failed gossip members by pinging one member at a time.

One that does not answer is pinged again, indirectly through other members and by TCP.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.protocols.gossip.constants import VERSION_CRC, VERSION_NACK, VERSION_TCP_PING
from ferrolb.protocols.gossip.messages import IndirectPing, Ping, Suspect, encode_message
from ferrolb.protocols.gossip.relays import send
from ferrolb.protocols.gossip.timers import Timer, TimerKind, next_in_phase
from ferrolb.protocols.gossip.values import MemberState, SocketAddress

if TYPE_CHECKING:
    from ferrolb.model import NodeName
    from ferrolb.protocols.gossip.context import Context
    from ferrolb.protocols.gossip.roster import Node, Roster
    from ferrolb.protocols.gossip.streams import Streams

_PROBE = Timer(TimerKind.PROBE)
_TIMEOUT = Timer(TimerKind.PROBE_TIMEOUT)
_VERDICT = Timer(TimerKind.PROBE_VERDICT)


@dataclass(slots=True, kw_only=True)
class _Probe:
    name: NodeName
    address: SocketAddress
    incarnation: int
    version_max: int
    sequence: int
    verdict_at: float
    nacks_expected: int = 0
    nacks: int = 0


class Prober:
    """Runs memberlist's periodic probes, of one other member at a time."""

    def __init__(self, context: Context, roster: Roster, streams: Streams) -> None:
        self._context = context
        self._roster = roster
        self._streams = streams
        self._phase = 0.0
        self._next = 0
        self._is_newcomers_turn = False
        self._probe: _Probe | None = None
        self._is_overdue = False

    def start(self, *, now: float) -> None:
        """Schedule the first probe at a random time, so that members do not probe in step."""
        interval = self._context.settings.probe_interval_s
        if interval > 0:
            self._phase = now + self._context.random.random() * interval
            self._context.set_timer(_PROBE, self._phase)

    def stop(self) -> None:
        """Stop probing other members, and abandon the probe under way."""
        self._probe = None
        for timer in (_PROBE, _TIMEOUT, _VERDICT):
            self._context.timers.discard(timer)

    def on_tick(self, *, now: float) -> None:
        """Probe the next member, now or as soon as the probe under way is over."""
        interval = self._context.settings.probe_interval_s
        self._context.set_timer(_PROBE, next_in_phase(self._phase, interval, now))
        if self._probe is None:
            self._begin(now=now)
        else:
            self._is_overdue = True

    def on_timeout(self) -> None:
        """Handle an unanswered ping: ask other members for indirect pings, and ping by TCP."""
        probe = self._probe
        settings = self._context.settings
        if probe is None:
            return
        helpers = self._roster.choose(
            settings.indirect_checks,
            lambda node: node.state is MemberState.ALIVE and node.name != probe.name,
        )
        for helper in helpers:
            wants_nack = helper.version_max >= VERSION_NACK
            probe.nacks_expected += wants_nack
            request = IndirectPing(
                sequence=probe.sequence,
                node=probe.name,
                target=probe.address,
                wants_nack=wants_nack,
                source=self._context.address,
                source_node=self._context.name,
            )
            send(self._context, self._roster, helper.address, encode_message(request))
        if settings.has_tcp_pings and probe.version_max >= VERSION_TCP_PING:
            self._streams.ping(
                probe.address, self._ping(probe.name, probe.sequence), deadline=probe.verdict_at
            )

    def on_ack(self, sequence: int, *, now: float) -> bool:
        """End the probe as successful; return False if no probe awaits the ack."""
        if self._probe is None or self._probe.sequence != sequence:
            return False
        self._end_well(self._probe, now=now)
        return True

    def on_nack(self, sequence: int) -> bool:
        """Count a member's report that its indirect ping failed; False if no probe awaits it."""
        probe = self._probe
        if probe is None or probe.sequence != sequence:
            return False
        probe.nacks = min(probe.nacks + 1, probe.nacks_expected)
        return True

    def on_verdict(self, *, now: float, due: float) -> None:
        """End a probe at its deadline; suspect the member if it answered no ping of any kind."""
        probe = self._probe
        if probe is None:
            return
        if self._streams.has_acked(probe.sequence):
            self._end_well(probe, now=now)
            return
        if now - due > self._context.settings.probe_timeout_s:
            # This process stalled and the ack may wait in a socket: blame our own health.
            self._end(1, now=now)
            return
        suspect = Suspect(incarnation=probe.incarnation, node=probe.name, sender=self._context.name)
        missing = probe.nacks_expected - probe.nacks if probe.nacks_expected else 1
        self._roster.on_suspect(suspect, now=now)
        self._end(missing, now=now)

    def _end_well(self, probe: _Probe, *, now: float) -> None:
        node = self._roster.find(probe.name)
        if node is not None and node.address == probe.address:
            node.has_answered = True
        self._end(-1, now=now)

    def _end(self, health_delta: int, *, now: float) -> None:
        self._probe = None
        self._context.timers.discard(_TIMEOUT)
        self._context.timers.discard(_VERDICT)
        self._context.add_health(health_delta)
        if self._is_overdue:
            self._begin(now=now)

    def _begin(self, *, now: float) -> None:
        self._is_overdue = False
        node = self._choose(now=now)
        if node is None:
            return
        settings = self._context.settings
        interval = settings.probe_interval_s * (1 + self._context.health_score)
        probe = _Probe(
            name=node.name,
            address=node.address,
            incarnation=node.incarnation,
            version_max=node.version_max,
            sequence=self._context.next_sequence(),
            verdict_at=now + interval,
        )
        self._probe = probe
        self._context.set_timer(_TIMEOUT, now + min(settings.probe_timeout_s, interval))
        self._context.set_timer(_VERDICT, probe.verdict_at)
        ping = encode_message(self._ping(node.name, probe.sequence))
        if node.state is MemberState.ALIVE:
            send(self._context, self._roster, node.address, ping)
            return
        # The suspect shall hear of it, so that it can defend itself.
        suspect = Suspect(incarnation=node.incarnation, node=node.name, sender=self._context.name)
        self._context.outbox.send_bare(
            node.address,
            [ping, encode_message(suspect)],
            has_checksum=node.version_max >= VERSION_CRC,
        )

    def _choose(self, *, now: float) -> Node | None:
        """Return the next member to probe.

        Members that have never answered get only every other turn while there are members that
        have. So no number of forged members can hide the crash of a real one: among hundreds, it is
        still noticed within a minute.
        """
        self._is_newcomers_turn = not self._is_newcomers_turn
        newcomer = self._newcomer() if self._is_newcomers_turn else None
        return newcomer or self._next_proven_node(now=now) or self._newcomer()

    def _newcomer(self) -> Node | None:
        found = self._roster.choose(1, lambda node: not (node.has_answered or node.state.is_gone))
        return found[0] if found else None

    def _next_proven_node(self, *, now: float) -> Node | None:
        """Return the next member in the probe order that has answered before.

        At the end of the order it starts over at once. HashiCorp's memberlist skips a probe there,
        which with two members doubles the time until a crash is noticed.
        """
        for _ in range(2):
            order = self._roster.order
            while self._next < len(order):
                node = order[self._next]
                self._next += 1
                if node.has_answered and not node.state.is_gone:
                    return node
            self._roster.reap(now=now)
            self._next = 0
        return None

    def _ping(self, name: NodeName, sequence: int) -> Ping:
        return Ping(
            sequence=sequence,
            node=name,
            source=self._context.address,
            source_node=self._context.name,
        )
