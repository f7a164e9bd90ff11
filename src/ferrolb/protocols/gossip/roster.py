"""The member list: the rules by which alive, suspect and dead messages change it."""

from __future__ import annotations

from bisect import insort
from collections import Counter
from dataclasses import dataclass, replace
from hashlib import sha256
from typing import TYPE_CHECKING

from ferrolb.protocols.gossip.broadcasts import transmit_limit
from ferrolb.protocols.gossip.constants import INCARNATION_MAX, MEMBERS_MAX, DropReason
from ferrolb.protocols.gossip.messages import Alive, Dead, Entry, Message, Suspect, encode_message
from ferrolb.protocols.gossip.suspicion import Suspicion, confirmations_expected, min_timeout_s
from ferrolb.protocols.gossip.timers import Timer, TimerKind
from ferrolb.protocols.gossip.values import (
    DeathDenied,
    Member,
    MemberJoined,
    MemberLeft,
    MemberState,
    MemberUpdated,
    SocketAddress,
)
from ferrolb.protocols.gossip.versions import (
    OWN_VERSIONS,
    are_compatible,
    is_sound,
    protocol_versions,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ferrolb.model import NodeName
    from ferrolb.protocols.gossip.context import Context


@dataclass(slots=True, kw_only=True, eq=False)
class Node:
    """What is known of one member."""

    number: int
    """A unique number that identifies the member's suspicion timer."""
    name: NodeName
    address: SocketAddress
    incarnation: int
    meta: bytes
    versions: bytes
    state: MemberState
    changed_at: float
    suspected_at: float = 0.0
    suspicion: Suspicion | None = None
    place: bytes
    """The hash of the member's name, by which members are sorted to choose their neighbours."""
    has_answered: bool = False
    """Whether the member has ever answered a ping at its current address.

    That proves that it exists, whereas gossip about a member can be forged.
    """
    told_at: float = float("-inf")
    """When this member was last sent an ack with piggybacked gossip, to limit their rate."""
    _member: Member | None = None

    @property
    def version_max(self) -> int:
        """The highest memberlist protocol version that the member understands."""
        return protocol_versions(self.versions).highest

    def member(self) -> Member:
        """Return an immutable snapshot of this member, cached until it changes."""
        now = self.state, self.incarnation, self.meta, self.address
        last = self._member
        if last is None or now != (last.state, last.incarnation, last.meta, last.address):
            state, incarnation, meta, address = now
            last = self._member = Member(
                name=self.name, address=address, state=state, incarnation=incarnation, meta=meta
            )
        return last


class Roster:
    """All members known, this one and the dead ones included."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._nodes: dict[NodeName, Node] = {}
        # The same nodes in the order in which they are probed.
        self._order: list[Node] = []
        self._ring: list[Node] = []
        self._suspects: dict[int, NodeName] = {}
        self._addresses: Counter[SocketAddress] = Counter()
        self._numbers = 0
        self._members: tuple[Member, ...] | None = None
        self.revision = 0
        """A counter that grows with each change of a member, so that callers can detect changes."""

    def __len__(self) -> int:
        return len(self._nodes)

    @property
    def members(self) -> tuple[Member, ...]:
        """The alive and suspect members, sorted by name."""
        if self._members is None:
            nodes = sorted(self._nodes.values(), key=lambda node: node.name)
            self._members = tuple(node.member() for node in nodes if not node.state.is_gone)
        return self._members

    @property
    def suspects(self) -> frozenset[NodeName]:
        """The names of the gossip members that are currently suspected to be dead."""
        return frozenset(self._suspects.values())

    @property
    def incarnation(self) -> int:
        """This member's incarnation number."""
        return self._nodes[self._context.name].incarnation

    @property
    def denial(self) -> bytes:
        """This member's encoded alive message, which refutes a suspicion."""
        return encode_message(_alive_message(self._nodes[self._context.name]))

    @property
    def order(self) -> Sequence[Node]:
        """The nodes in the order in which they are probed."""
        return self._order

    @property
    def ring(self) -> Sequence[Node]:
        """The gossip members, sorted by the hashes of their names."""
        return self._ring

    @property
    def transmit_limit(self) -> int:
        """How many times each gossip broadcast is sent, given the current number of members."""
        return transmit_limit(self._context.settings.retransmit_mult, len(self._nodes))

    def knows_address(self, address: SocketAddress) -> bool:
        """Return whether a known member, dead or alive, has the address."""
        return address in self._addresses

    def has_live(self, address: SocketAddress) -> bool:
        """Return whether an alive or suspect member has the address."""
        return self.knows_address(address) and any(
            node.address == address and not node.state.is_gone for node in self._order
        )

    def find(self, name: NodeName) -> Node | None:
        """Return the node of that name."""
        return self._nodes.get(name)

    def choose(self, count: int, is_wanted: Callable[[Node], bool]) -> list[Node]:
        """Return up to `count` other members that match a filter, chosen at random.

        If possible, more than half are members that have answered a ping. Otherwise thousands of
        forged members could keep real ones from hearing of each other, or of a refuted suspicion.
        If every member has answered, the choice is uniform, as in memberlist.
        """
        me = self._context.name
        random = self._context.random
        wanted = [node for node in self._order if node.name != me and is_wanted(node)]
        proven = [node for node in wanted if node.has_answered]
        chosen = random.sample(proven, min(count // 2 + 1, count, len(proven)))
        taken = set(chosen)
        rest = [node for node in wanted if node not in taken]
        return chosen + random.sample(rest, min(count - len(chosen), len(rest)))

    def entries(self) -> tuple[Entry, ...]:
        """Return the member list as the entries of a push/pull."""
        return tuple(
            Entry(
                name=node.name,
                address=node.address,
                incarnation=node.incarnation,
                meta=node.meta,
                state=node.state,
                versions=node.versions,
            )
            for node in self._order
        )

    def add_self(self, *, now: float) -> None:
        """Add this member to the list, and gossip that it is alive."""
        context = self._context
        alive = Alive(
            incarnation=1,
            node=context.name,
            address=context.address,
            meta=context.meta,
            versions=OWN_VERSIONS,
        )
        node = self._add(alive, now=now)
        node.state = MemberState.ALIVE
        node.incarnation = 1
        self._broadcast(node.name, alive)

    def describe_self(self) -> None:
        """Gossip this member's current metadata and address; does nothing before the start."""
        node = self._nodes.get(self._context.name)
        if node is not None:
            node.meta = self._context.meta
            self._set_address(node, self._context.address)
            node.incarnation = min(node.incarnation + 1, INCARNATION_MAX)
            self._note_change()
            self._broadcast_self(node)

    def reap(self, *, now: float) -> None:
        """Forget members that are long gone, and shuffle the probe order of the others."""
        kept = self._context.settings.gossip_to_the_dead_time_s
        for node in list(self._order):
            is_own = node.name == self._context.name
            if node.state.is_gone and not is_own and now - node.changed_at > kept:
                del self._nodes[node.name]
                self._forget_address(node.address)
                self._context.broadcasts.forget(node.name)
        self._ring = [node for node in self._ring if node.name in self._nodes]
        self._order = list(self._nodes.values())
        self._context.random.shuffle(self._order)

    def on_alive(self, alive: Alive, *, now: float) -> None:
        """Record that a member is alive."""
        if alive.node == self._context.name:
            self._on_alive_self(alive)
            return
        alive = self._with_port(alive)
        if not is_sound(alive.versions):
            self._drop(DropReason.BAD_VERSION)
            return
        node = self._nodes.get(alive.node)
        is_moved = False
        if node is None:
            if len(self._nodes) >= MEMBERS_MAX:
                self._drop(DropReason.MEMBERS_FULL)
                return
            node = self._add(alive, now=now)
        elif node.address != alive.address:
            # memberlist refuses the second case until it has forgotten the dead member
            is_moved = node.state is MemberState.LEFT or (
                node.state is MemberState.DEAD and alive.incarnation > node.incarnation
            )
            if not is_moved:
                self._drop(DropReason.ADDRESS_CONFLICT)
                return
        if alive.incarnation > node.incarnation or is_moved:
            self._revive(node, alive, now=now)

    def on_suspect(self, suspect: Suspect, *, now: float) -> None:
        """Record that a member is suspected."""
        node = self._accused_node(suspect)
        if node is None:
            return
        if node.suspicion is not None:
            if node.suspicion.confirm(suspect.sender):
                self._broadcast(node.name, suspect)
                self._set_timer(node, node.suspected_at + node.suspicion.timeout_s)
            return
        if node.state is not MemberState.ALIVE:
            return
        if node.name == self._context.name:
            self._refute(node, suspect.incarnation)
            return
        self._broadcast(node.name, suspect)
        node.incarnation = suspect.incarnation
        self._change(node, MemberState.SUSPECT, now=now)
        self._begin_suspicion(node, suspect.sender, now=now)

    def on_dead(self, dead: Dead, *, now: float) -> None:
        """Record that a member is gone."""
        node = self._accused_node(dead)
        if node is None or node.state.is_gone:
            return
        is_own = node.name == self._context.name
        if is_own and not self._context.is_leaving:
            self._refute(node, dead.incarnation)
            self._context.tell(DeathDenied())
            return
        if node.suspicion is None:
            node.suspected_at = now  # the suspicion did not reach this member
        self._end_suspicion(node)
        self._broadcast(node.name, dead)
        node.incarnation = dead.incarnation
        has_left = dead.sender == dead.node
        self._change(node, MemberState.LEFT if has_left else MemberState.DEAD, now=now)
        if not is_own:
            self._retire_key(node, now=now)
            self._context.tell(MemberLeft(node.member()))

    def on_suspicion_timeout(self, number: int, *, now: float, due: float) -> None:
        """Declare dead a member that has not refuted the suspicion.

        If the timer fired late because this process stalled, the refutation may still be unread in
        a socket. The member then gets one more probe timeout.
        """
        node = self._nodes[self._suspects[number]]
        patience = self._context.settings.probe_timeout_s
        if now - due > patience:
            self._set_timer(node, now + patience)
            return
        self.on_dead(
            Dead(incarnation=node.incarnation, node=node.name, sender=self._context.name), now=now
        )

    def merge(self, entry: Entry, *, now: float) -> None:
        """Merge one member's state from a received push/pull that has passed `are_compatible`."""
        is_own = entry.name == self._context.name
        match entry.state:
            case MemberState.ALIVE:
                alive = Alive(
                    incarnation=entry.incarnation,
                    node=entry.name,
                    address=entry.address,
                    meta=entry.meta,
                    versions=entry.versions,
                )
                self.on_alive(alive, now=now)
            case MemberState.LEFT | MemberState.DEAD if is_own or entry.state == MemberState.LEFT:
                self.on_dead(
                    Dead(incarnation=entry.incarnation, node=entry.name, sender=entry.name), now=now
                )
            case MemberState.SUSPECT | MemberState.DEAD:
                # Death by hearsay is verified: the accused gets the time to defend itself.
                sender = self._context.name
                self.on_suspect(
                    Suspect(incarnation=entry.incarnation, node=entry.name, sender=sender), now=now
                )
            case _:
                self._drop(DropReason.MALFORMED)

    def are_compatible(self, entries: Sequence[Entry]) -> bool:
        """Return whether our members and those of a push/pull have compatible protocol versions."""
        everybody: tuple[Node | Entry, ...] = (*self._order, *entries)
        alive = {node.versions for node in everybody if node.state == MemberState.ALIVE}
        if are_compatible({node.versions for node in everybody}, alive):
            return True
        self._drop(DropReason.BAD_VERSION)
        return False

    def _on_alive_self(self, alive: Alive) -> None:
        node = self._nodes.get(alive.node)
        if node is None or self._context.is_leaving:
            return
        if self._with_port(alive).address != node.address:
            self._drop(DropReason.ADDRESS_CONFLICT)
            return
        is_our_own_word = alive.incarnation == node.incarnation and (
            (alive.meta, alive.versions) == (node.meta, node.versions)
        )
        if alive.incarnation < node.incarnation or is_our_own_word:
            return
        # After a restart the others still pass on what this member said before it: outbid that.
        self._refute(node, alive.incarnation)

    def _refute(self, node: Node, accused_incarnation: int) -> None:
        """Gossip that this member is alive, with a higher incarnation than the accusation's."""
        above = max(node.incarnation, accused_incarnation) + 1
        node.incarnation = min(above, INCARNATION_MAX)
        self._note_change()
        self._context.add_health(1)
        self._context.has_denied = True
        self._broadcast_self(node)

    def _broadcast_self(self, node: Node) -> None:
        self._broadcast(node.name, _alive_message(node))

    def _revive(self, node: Node, alive: Alive, *, now: float) -> None:
        self._end_suspicion(node)
        self._broadcast(node.name, alive)
        was_gone = node.state.is_gone
        old_meta = node.meta
        self._set_address(node, alive.address)
        self._context.keys.on_alive(node.address, is_foreign=not alive.meta)
        node.meta = alive.meta
        node.versions = alive.versions
        node.incarnation = alive.incarnation
        self._note_change()
        if node.state is not MemberState.ALIVE:
            self._change(node, MemberState.ALIVE, now=now)
        if was_gone:
            self._context.tell(MemberJoined(node.member()))
        elif old_meta != node.meta:
            self._context.tell(MemberUpdated(node.member()))

    def _retire_key(self, node: Node, *, now: float) -> None:
        """Forget the key of a member that is gone; a dead one's when the gossip to it ends."""
        if self._addresses[node.address] > 1 and self.has_live(node.address):
            return  # it runs under another name
        keys = self._context.keys
        keyring = keys.keyring_for(node.address)
        keys.on_gone(node.address)
        if node.state is MemberState.DEAD:
            until = now + self._context.settings.gossip_to_the_dead_time_s
            keys.lend(node.address, keyring, until=until)

    def _set_address(self, node: Node, address: SocketAddress) -> None:
        if node.address != address:
            self._forget_address(node.address)
            self._addresses[address] += 1
            node.address = address
            node.has_answered = False

    def _accused_node(self, accusation: Suspect | Dead) -> Node | None:
        node = self._nodes.get(accusation.node)
        if node is None:
            self._drop(DropReason.UNKNOWN_NODE)
            return None
        if accusation.incarnation >= node.incarnation:
            return node
        is_told = node.name in self._context.broadcasts or self._context.is_leaving
        if node.name == self._context.name and not is_told:
            self._broadcast_self(node)  # the defence has not reached all members
        return None

    def _add(self, alive: Alive, *, now: float) -> Node:
        """Add a node, initially as dead, at a random position in the probe order."""
        self._numbers += 1
        node = Node(
            number=self._numbers,
            name=alive.node,
            address=alive.address,
            incarnation=0,
            meta=alive.meta,
            versions=alive.versions,
            state=MemberState.DEAD,
            changed_at=now,
            place=sha256(alive.node.encode()).digest(),
        )
        self._nodes[node.name] = node
        self._addresses[node.address] += 1
        place = self._context.random.randrange(len(self._order) + 1)
        self._order.insert(place, node)
        insort(self._ring, node, key=lambda other: other.place)
        self._note_change()
        return node

    def _note_change(self) -> None:
        self._members = None
        self.revision += 1

    def _forget_address(self, address: SocketAddress) -> None:
        self._addresses[address] -= 1
        if not self._addresses[address]:
            del self._addresses[address]

    def _change(self, node: Node, state: MemberState, *, now: float) -> None:
        node.state = state
        node.changed_at = now
        self._note_change()

    def _begin_suspicion(self, node: Node, sender: str, *, now: float) -> None:
        settings = self._context.settings
        count = len(self._nodes)
        mult = settings.suspicion_mult
        node.suspicion = Suspicion(
            sender,
            expected=confirmations_expected(mult, count),
            shortest_s=min_timeout_s(mult, count, settings.probe_interval_s),
            max_mult=settings.suspicion_max_timeout_mult,
        )
        node.suspected_at = now
        self._suspects[node.number] = node.name
        self._set_timer(node, now + node.suspicion.timeout_s)

    def _end_suspicion(self, node: Node) -> None:
        if node.suspicion is not None:
            node.suspicion = None
            del self._suspects[node.number]
            self._context.timers.discard(Timer(TimerKind.SUSPICION, node.number))

    def _set_timer(self, node: Node, deadline: float) -> None:
        self._context.set_timer(Timer(TimerKind.SUSPICION, node.number), deadline)

    def _broadcast(self, name: NodeName, message: Message) -> None:
        self._context.broadcasts.queue(name, encode_message(message))

    def _with_port(self, alive: Alive) -> Alive:
        if alive.address.port:
            return alive
        own = self._context.address.port
        return replace(alive, address=SocketAddress(alive.address.ip, own))

    def _drop(self, reason: DropReason) -> None:
        self._context.drops[reason] += 1


def _alive_message(node: Node) -> Alive:
    return Alive(
        incarnation=node.incarnation,
        node=node.name,
        address=node.address,
        meta=node.meta,
        versions=node.versions,
    )
