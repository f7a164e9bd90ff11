"""The machine that answers for the addresses of one node and announces them."""

from __future__ import annotations

from ipaddress import IPv6Address, ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.model import MacAddress
from ferrolb.protocols.arp_ndp.gratuitous import GratuitousSchedule
from ferrolb.protocols.arp_ndp.holdings import Holdings
from ferrolb.protocols.arp_ndp.ndp import solicited_node_group
from ferrolb.protocols.arp_ndp.outcome import (
    Claimed,
    Drop,
    DropReason,
    Found,
    Gratuitous,
    Group,
    Outcome,
    Reply,
)
from ferrolb.protocols.arp_ndp.reach import Reach
from ferrolb.protocols.arp_ndp.responder import DROPS, InterfaceResponder, greeter_of
from ferrolb.protocols.arp_ndp.stand_in import StandIns

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Set

    from ferrolb.model import InterfaceRule, IPAddress, ServiceKey
    from ferrolb.protocols.arp_ndp.budget import ArpBudget
    from ferrolb.protocols.arp_ndp.gratuitous import Target
    from ferrolb.protocols.arp_ndp.interface import Interface
    from ferrolb.protocols.arp_ndp.stand_in import Path
    from ferrolb.protocols.arp_ndp.twins import Twins

CLAIM_INTERVAL_S: Final = 1.0
"""Of the claims to one address, one in this time is reported: a faster sender would
otherwise set the pace of what follows from a report. Bursts repeat after more than that."""

RETURN_S: Final = 0.03
"""An address that another speaker took over is claimed back after this time: by then that one has
heard that this one lives, and withdraws at the claim. Answers resume only after the claim."""

_OWN_FRAME: Final = DROPS[DropReason.OWN_FRAME]
_NOT_ANNOUNCED: Final = DROPS[DropReason.NOT_ANNOUNCED]
_NOT_A_QUESTION: Final = DROPS[DropReason.NOT_A_QUESTION]


class Announcer:
    """All addresses that this node answers for, on all interfaces. `now` is monotonic seconds.

    Apart from the answers of `stand_ins`, no frame ever leaves for an address that is not held, or
    through an interface that no rule of its holders admits.
    """

    def __init__(self, *, refresh_s: float, budget: ArpBudget | None = None) -> None:
        """Announce each address again every `refresh_s` seconds; 0: never.

        With a `budget`, gratuitous ARP waits until that has room.
        """
        self._budget = budget
        self.reach: Final = Reach()
        """It learns here which addresses are asked for through which interface."""
        self.stand_ins: Final = StandIns(self.reach)
        """Answers in the name of other nodes; `stand_in` changes them."""
        self._holdings = Holdings()
        self._schedule = GratuitousSchedule(refresh_s=refresh_s, delay=self._delay)
        self._responders: dict[int, InterfaceResponder] = {}
        # the addresses of _holdings by their bytes; those of a responder are a subset
        self._held: dict[bytes, IPAddress] = {}
        self._own_macs: frozenset[bytes] = frozenset()
        self._group_users: dict[Group, int] = {}
        self._groups: frozenset[Group] | None = frozenset()
        # the last claim that was reported: when, through which interface, and whether it was more
        # than an answer
        self._claims: dict[IPAddress, tuple[float, str, bool]] = {}
        # addresses that another host may have, and through which interfaces to ask for them
        self._sought: dict[bytes, tuple[IPAddress, InterfaceRule]] = {}
        # new ones, of which that is to be found out before they are announced
        self._new: dict[bytes, tuple[IPAddress, InterfaceRule]] = {}
        # addresses held that are not answered for until their next announcement, and its time
        self._returning: dict[IPAddress, float] = {}
        # by the index of an interface, its twins, and whether each is the first of the two
        self._twins: dict[int, dict[int, bool]] = {}
        self._own_frames: set[tuple[int, int]] = set()

    @property
    def addresses(self) -> Mapping[IPAddress, int]:
        """How many Services hold each address; a live view."""
        return self._holdings.counts

    def groups(self) -> Set[Group]:
        """Return the solicited-node groups to be in; the same object until they change."""
        if self._groups is None:
            self._groups = frozenset(self._group_users)
        return self._groups

    def set_interfaces(self, interfaces: Mapping[int, Interface], *, now: float) -> None:
        """Use these interfaces from now on, keyed by index; others are forgotten.

        An interface that is new, or has another MAC or link-local address, announces what is held.
        """
        before = self._twin_responders()
        self.stand_ins.set_interfaces(interfaces)
        for index in self._responders.keys() - interfaces:
            self._forget_twins_requests(self._responders[index])
            self._replace_responder(index, None, now=now)
        for index, interface in interfaces.items():
            responder = self._responders.get(index)
            if responder is None or responder.interface != interface:
                self._replace_responder(index, interface, now=now)
        self._own_macs = frozenset(interface.mac for interface in interfaces.values())
        self._own_frames = {pair for pair in self._own_frames if interfaces.keys() >= set(pair)}
        if before != self._twin_responders():
            self._follow_all(now=now)

    def set_twins(self, pairs: Iterable[Twins], *, now: float) -> None:
        """Let only one interface of each pair answer for an address.

        It is one that an advertisement names, else one in the address's subnet, else the first.
        """
        twins: dict[int, dict[int, bool]] = {}
        for first, second in pairs:
            twins.setdefault(second.index, {})[first.index] = True
            twins.setdefault(first.index, {})[second.index] = False
        if twins != self._twins:
            self._twins = twins
            self._follow_all(now=now)
            self.reassert(now=now)  # clients may know the MAC address that is silent now

    def allowed_on(self, pair: Twins) -> Iterator[IPAddress]:
        """Return the held addresses that may be announced through both twins."""
        first, second = (self._responders.get(one.index) for one in pair)
        if first is not None and second is not None:
            yield from (ip for ip in first.addresses.values() if self._is_allowed(second, ip))

    def greetings(self, indexes: Iterable[int]) -> list[Gratuitous]:
        """Return a broadcast for each of these interfaces, for `take_own_frames` to report."""
        responders = (self._responders.get(index) for index in indexes)
        return [one.greeting() for one in responders if one and one.interface.has_arp]

    def take_own_frames(self) -> Set[tuple[int, int]]:
        """Return, once, the indexes of sender and receiver of the own frames that were heard.

        The sender is known only for greetings; otherwise both are the receiver's.
        """
        heard, self._own_frames = self._own_frames, set()
        return heard

    def announce(
        self, key: ServiceKey, holdings: Mapping[IPAddress, InterfaceRule], *, now: float
    ) -> bool:
        """Hold exactly these addresses for a Service, and return whether that changed anything."""
        touched = self._holdings.put(key, holdings)
        # the caller's order decides which is first, not that of a set
        for ip in [*holdings, *(touched - holdings.keys())]:
            if ip in touched:
                self._follow(ip, now=now)
        return bool(touched)

    def withdraw(self, key: ServiceKey, *, now: float) -> bool:
        """Hold nothing for a Service any more, and return whether that changed anything."""
        return self.announce(key, {}, now=now)

    def stand_in(self, key: ServiceKey, ips: tuple[IPAddress, ...], paths: Iterable[Path]) -> None:
        """Answer for exactly these addresses of a Service in the name of another node."""
        before = self.stand_ins.memberships(key)
        self.stand_ins.put(key, ips, paths)
        for by, memberships in ((1, self.stand_ins.memberships(key)), (-1, before)):
            for index, packed in memberships:
                self._count_group(index, packed, by)

    def holders(self, ip: IPAddress) -> tuple[ServiceKey, ...]:
        """Return the Services that hold an address here."""
        return self._holdings.holders(ip)

    def insist(self, ip: IPAddress, *, now: float) -> None:
        """Announce an address once more: a speaker that claims it too has to hear of this one."""
        for index, responder in self._responders.items():
            if ip.packed in responder.addresses:
                self._schedule.start((index, ip.packed), now=now)

    def expect_successor(self, ip: IPAddress, *, now: float) -> None:
        """Another node is about to announce an address.

        A repeated announcement that crossed its first one would pull the clients back, and break
        their connections a second time.
        """
        for index in self._responders:
            self._schedule.postpone((index, ip.packed), now=now)

    def reassert(self, *, now: float) -> None:
        """Announce all that is held once more, as if it had just been acquired."""
        for index, responder in self._responders.items():
            for packed in responder.addresses:
                self._schedule.start((index, packed), now=now)

    def on_frame(self, index: int, frame: bytes, *, now: float, is_stale: bool = False) -> Outcome:
        """Say what is to be done about a frame that came in; any bytes will do."""
        responder = self._responders.get(index)
        if responder is None:
            return DROPS[DropReason.UNKNOWN_INTERFACE]
        if self._sought or self._new:
            owned = responder.owned_by_sender(frame, self._own_macs)
            if owned is not None and owned.ip not in self._held:
                found = self._sought.get(owned.ip)
                if found is None and owned.mac not in self._own_macs:
                    found = self._new.get(owned.ip)
                if found is not None:
                    return Found(found[0], MacAddress(owned.mac), owned.is_answer)
        outcome = responder.judge(frame, self._held, self._own_macs)
        if type(outcome) is Drop:
            return self._on_dropped(index, frame, outcome, now=now)
        if self._returning and self._must_wait(outcome, is_stale=is_stale, now=now):
            return DROPS[DropReason.STALE]
        if isinstance(outcome, Claimed):
            return self._limit(outcome, responder.interface.name, now)
        return outcome

    def on_stale_frame(self, index: int, frame: bytes, *, now: float) -> Outcome:
        """As `on_frame`, for a frame that waited while this program stood still.

        A question gets no reply, as a later frame may show that a successor has the address. If
        none does, one announcement answers all questions: those of clients, and those of a
        successor that would otherwise count two short pauses as one long silence.
        """
        outcome = self.on_frame(index, frame, now=now, is_stale=True)
        if isinstance(outcome, Reply):
            if outcome.ip.packed in self._responders[index].addresses:
                self._schedule.hasten((index, outcome.ip.packed), now=now)
            return DROPS[DropReason.STALE]
        return outcome

    def take_back(self, ip: IPAddress, *, now: float) -> None:
        """Another speaker took an address over and is about to withdraw it: wait, then announce."""
        if ip in self._holdings.counts and ip not in self._returning:
            self._returning[ip] = now + RETURN_S
            self.insist(ip, now=now + RETURN_S)

    def frames_to_send(self, *, now: float) -> list[Gratuitous]:
        """Return what is to be sent now, in order; the rest comes at `next_deadline`."""
        for packed in self._schedule.refreshes(now=now):
            for index, responder in self._responders.items():
                if packed in responder.addresses:
                    self._schedule.once((index, packed), now=now)
        frames = [
            frame
            for index, packed in self._schedule.rounds(now=now)
            for frame in self._responders[index].gratuitous(packed)
        ]
        for frame in frames:
            self._returning.pop(frame.ip, None)
        return frames

    def next_deadline(self) -> float | None:
        """Return when `frames_to_send` has something to say; it may have passed."""
        return self._schedule.next_deadline()

    def probes_held(self, ip: IPAddress) -> list[Gratuitous]:
        """Return frames that probe for other owners of an address; none where it is not held."""
        packed = ip.packed
        return [
            responder.question(ip)
            for responder in self._responders.values()
            if packed in responder.addresses
        ]

    def seek(self, rules: Mapping[IPAddress, InterfaceRule]) -> None:
        """From now on, report frames of others that have one of these addresses, not held here."""
        self._sought = {ip.packed: (ip, rule) for ip, rule in rules.items()}

    def probes_unheld(self, ip: IPAddress) -> list[Gratuitous]:
        """Return frames that probe for an address of `seek`, where it would be announced."""
        _, rule = self._sought.get(ip.packed, (ip, None))
        return [responder.question(ip) for responder in self._speaking(ip, rule)]

    def probes_unicast(self, ip: IPAddress, mac: MacAddress) -> list[Gratuitous]:
        """Return frames that a living owner answers itself, and no switch for a dead one."""
        _, rule = self._sought.get(ip.packed, (ip, None))
        return [
            responder.unicast_probe(ip, mac)
            for responder in self._responders.values()
            if ip.packed in responder.addresses or responder in self._speaking(ip, rule)
        ]

    # their names in an earlier release
    questions, searches, challenges = probes_held, probes_unheld, probes_unicast

    def await_owner(self, ip: IPAddress, rule: InterfaceRule) -> None:
        """Report frames of others that have a new address as well, until `forget_owner`."""
        self._new[ip.packed] = (ip, rule)

    def forget_owner(self, ip: IPAddress) -> None:
        """Report them no more."""
        self._new.pop(ip.packed, None)

    def probes(self, ip: IPAddress) -> list[Gratuitous]:
        """Return frames that probe for an address of `await_owner`, as hosts probe for theirs."""
        _, rule = self._new.get(ip.packed, (ip, None))
        return [responder.probe(ip) for responder in self._speaking(ip, rule)]

    def report_anew(self) -> None:
        """Report the next claim to each address, however short a time ago the last one was."""
        self._claims.clear()

    def claimed_through(self, ip: IPAddress) -> str:
        """Return the interface that the last claim to an address came through, "" without one."""
        return self._claims[ip][1] if ip in self._claims else ""

    def _delay(self, target: Target, now: float) -> float | None:
        """Charge a round of gratuitous ARP, a request and a reply, to the budget."""
        index, packed = target
        if self._budget is None or self._held[packed].version != 4:
            return None
        name = self._responders[index].interface.name
        return self._budget.take(name, frames=2, is_probe=False, now=now)

    def _on_dropped(self, index: int, frame: bytes, drop: Drop, *, now: float) -> Outcome:
        """Handle a frame that is not about the held addresses."""
        if drop is _NOT_ANNOUNCED:
            return self.stand_ins.on_question(index, frame) or drop
        if drop is _OWN_FRAME and frame[6:12] in self._own_macs:
            sender = greeter_of(frame)
            self._own_frames.add((sender if sender in self._responders else index, index))
        elif drop is _OWN_FRAME or drop is _NOT_A_QUESTION:
            return self.stand_ins.on_answer(index, frame, now=now) or drop
        return drop

    def _must_wait(self, outcome: Outcome, *, is_stale: bool, now: float) -> bool:
        """Return whether a frame is ignored because its address is being taken back.

        If a stall has outlasted the wait, a claim is news: it may be that of a better node. It is
        reported, and the wait begins again, so that the address can be withdrawn in time.
        """
        if not isinstance(outcome, Reply | Claimed) or outcome.ip not in self._returning:
            return False
        ip = outcome.ip
        if not (is_stale and isinstance(outcome, Claimed) and now > self._returning[ip]):
            return True
        self._claims.pop(ip, None)
        del self._returning[ip]
        for index in self._responders:
            self._schedule.stop((index, ip.packed))
        self.take_back(ip, now=now)
        return False

    def _limit(self, claim: Claimed, interface: str, now: float) -> Outcome:
        last = self._claims.get(claim.ip)
        is_more = not claim.is_answer
        if last is None or now - last[0] >= CLAIM_INTERVAL_S or (is_more and not last[2]):
            self._claims[claim.ip] = (now, interface, is_more)
            return claim
        if claim.reply is not None:
            return claim.reply
        return DROPS[DropReason.REPEATED_CLAIM]

    def _twin_responders(self) -> list[InterfaceResponder | None]:
        return [self._responders.get(index) for index in self._twins]

    def _follow_all(self, *, now: float) -> None:
        for ip in self._holdings.counts:
            self._follow(ip, now=now)

    def _follow(self, ip: IPAddress, *, now: float) -> None:
        """Make responders, schedule and groups agree with the holdings of one address."""
        packed = ip.packed
        is_held = ip in self._holdings.counts
        if is_held and packed not in self._held:
            self._held[packed] = ip
            self._schedule.start_refreshing(packed, now=now)
        elif not is_held:
            del self._held[packed]
            self._schedule.stop_refreshing(packed)
            self._claims.pop(ip, None)
            self._returning.pop(ip, None)
        for responder in self._responders.values():
            if not self._admits(responder, ip):
                self._remove(responder, packed)
            elif packed not in responder.addresses:
                self._add(responder, packed, ip)
                self._schedule.start((responder.interface.index, packed), now=now)

    def _replace_responder(self, index: int, interface: Interface | None, *, now: float) -> None:
        old = self._responders.pop(index, None)
        kept: set[bytes] = set()
        if interface is not None:
            requested = self.reach.requested(interface.name)
            new = InterfaceResponder(interface, watched=self.reach.watched, requested=requested)
            self._responders[index] = new
            for packed, ip in self._held.items():
                if self._admits(new, ip):
                    self._add(new, packed, ip)
                    if old is not None and packed in old.addresses and _is_same(old, new, ip):
                        kept.add(packed)
        if old is not None:
            for packed in tuple(old.addresses):
                self._remove(old, packed, stop=packed not in kept)
        if interface is not None:
            for packed in self._responders[index].addresses:
                if packed not in kept:
                    self._schedule.start((index, packed), now=now)

    def _speaking(self, ip: IPAddress, rule: InterfaceRule | None) -> list[InterfaceResponder]:
        """Return through which interfaces an address would be announced."""
        return [
            responder
            for responder in self._responders.values()
            if rule is not None
            and responder.speaks_protocol_of(ip)
            and rule.admits(responder.interface.name)
        ]

    def _admits(self, responder: InterfaceResponder, ip: IPAddress) -> bool:
        return self._is_allowed(responder, ip) and not any(
            self._is_allowed(twin, ip) for twin in self._better_twins(responder, ip)
        )

    def _better_twins(
        self, responder: InterfaceResponder, ip: IPAddress
    ) -> Iterator[InterfaceResponder]:
        """Yield the working twins of an interface that rank before it for an address."""
        for index, is_first in self._twins.get(responder.interface.index, {}).items():
            twin = self._responders.get(index)
            if twin and (*self._rank(twin, ip), is_first) > (*self._rank(responder, ip), False):
                yield twin

    def _rank(self, responder: InterfaceResponder, ip: IPAddress) -> tuple[bool, bool]:
        interface = responder.interface
        is_inside = any(ip in subnet for subnet in interface.subnets)
        return self._holdings.is_named(ip, interface.name), is_inside

    def _forget_twins_requests(self, responder: InterfaceResponder) -> None:
        """An interface that only overheard the requests to its twin has not served them."""
        if responder.interface.index in self._twins:
            requested = responder.requested
            requested -= {a for a in requested if any(self._better_twins(responder, ip_address(a)))}

    def _is_allowed(self, responder: InterfaceResponder, ip: IPAddress) -> bool:
        return responder.speaks_protocol_of(ip) and self._holdings.admits(
            ip, responder.interface.name
        )

    def _add(self, responder: InterfaceResponder, packed: bytes, ip: IPAddress) -> None:
        responder.addresses[packed] = ip
        if isinstance(ip, IPv6Address):
            self._count_group(responder.interface.index, packed, 1)

    def _remove(self, responder: InterfaceResponder, packed: bytes, *, stop: bool = True) -> None:
        ip = responder.addresses.pop(packed, None)
        if isinstance(ip, IPv6Address):
            self._count_group(responder.interface.index, packed, -1)
        if stop:
            self._schedule.stop((responder.interface.index, packed))

    def _count_group(self, index: int, packed: bytes, by: int) -> None:
        group = (index, IPv6Address(solicited_node_group(packed)))
        users = self._group_users.get(group, 0) + by
        if users:
            self._group_users[group] = users
        else:
            del self._group_users[group]
        self._groups = None


def _is_same(old: InterfaceResponder, new: InterfaceResponder, ip: IPAddress) -> bool:
    """Return whether the frames that announce the address are what they were."""
    if old.interface.mac != new.interface.mac:
        return False
    return ip.version == 4 or old.interface.link_local == new.interface.link_local
