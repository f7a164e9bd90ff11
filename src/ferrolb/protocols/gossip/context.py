"""The state that the components of one `Membership` share."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ferrolb.model.deadlines import DueQueue
from ferrolb.protocols.gossip.broadcasts import Broadcasts
from ferrolb.protocols.gossip.constants import SEQUENCE_MODULUS, DropReason
from ferrolb.protocols.gossip.outbox import Outbox
from ferrolb.protocols.gossip.peer_keys import PeerKeys

if TYPE_CHECKING:
    from ferrolb.model import NodeName
    from ferrolb.protocols.gossip.keyring import Keyring
    from ferrolb.protocols.gossip.settings import GossipSettings
    from ferrolb.protocols.gossip.timers import Timer
    from ferrolb.protocols.gossip.values import Event, Random, SocketAddress


class Context:
    """This member's identity, and its components' shared settings, timers, queues and counters."""

    def __init__(
        self,
        settings: GossipSettings,
        *,
        name: NodeName,
        address: SocketAddress,
        keyring: Keyring | None,
        random: Random,
        meta: bytes = b"",
    ) -> None:
        self.settings = settings
        self.name = name
        self.address = address
        self.keyring = keyring
        self.keys = PeerKeys(keyring)
        self.random = random
        self.meta = meta
        # all of the machine in one place, so that a driver needs one; `set_timer` puts them in
        self.timers: DueQueue[Timer] = DueQueue()
        self.broadcasts = Broadcasts()
        self.outbox = Outbox(settings, keyring, self.broadcasts)
        self.drops: Counter[DropReason] = Counter()
        self.is_leaving = False
        # a message said that this member is suspected or gone, and it has denied that
        self.has_denied = False
        self.health_score = 0
        self._events: list[Event] = []
        # Starts at random, so that a stranger that sees no datagram cannot make up an ack.
        self._sequence = random.randrange(SEQUENCE_MODULUS)

    def set_timer(self, timer: Timer, due: float) -> None:
        """Set or reschedule a timer; timers due at the same time fire in the order of `kind`."""
        self.timers.set(timer, due, timer.kind)

    def next_sequence(self) -> int:
        """Return a number for a ping that no other ping under way has."""
        self._sequence = (self._sequence + 1) % SEQUENCE_MODULUS
        return self._sequence

    def add_health(self, delta: int) -> None:
        """Change memberlist's awareness score within its bounds; a higher one slows the probes."""
        top = max(0, self.settings.awareness_max_multiplier - 1)
        self.health_score = max(0, min(top, self.health_score + delta))

    def tell(self, event: Event) -> None:
        """Queue an event for the current `Membership` call to return."""
        self._events.append(event)

    def take_events(self) -> list[Event]:
        """Return the queued membership events, and clear the queue."""
        events, self._events = self._events, []
        return events
