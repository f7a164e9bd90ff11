"""Twins: two interfaces of this node on one segment. Clients would get an answer from each.

The kernel names those that are stacked, such as a card and its macvlan. For the rest, subnets do
not show it: equal ones can be separate segments, and a spare port has none. They are twins if each
has received the other's *greeting*, a test broadcast. A *check* is a few rounds of greetings. It is
made when two interfaces are first used together, and when frames suggest that the switch was
rewired.
"""

from __future__ import annotations

from itertools import combinations, islice
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterable, Iterator, Set

    from ferrolb.protocols.arp_ndp.interface import Interface

    _Pair = frozenset[int]

ROUNDS: Final = 3
ROUND_S: Final = 1.0
"""Seconds between the test broadcasts that detect two of this node's interfaces on one segment.

Two interfaces that miss `ROUNDS` of each other's broadcasts count as on separate segments, so each
answers ARP and NDP.
"""

ECHO_S: Final = 0.05
"""Seconds allowed for a broadcast frame to reach all of this node's interfaces on one segment."""

RECHECK_S: Final = 5.0
"""Least seconds between two frame-triggered tests of which interfaces share a segment.

Any host can send such frames.
"""

MAX_COMPARED: Final = 32
"""Most interfaces that are checked for a shared segment; the pairs grow quadratically."""

_REQUEST_BYTES: Final = 42
"""Leading bytes that are compared to recognize one ARP or NDP request on two interfaces."""


class Twins(NamedTuple):
    """Two interfaces that may be on one segment."""

    first: Interface
    """The interface that answers ARP and NDP by default if the two share a segment.

    The other one answers if only it is named by an L2Advertisement, or in the address's subnet.
    """
    second: Interface

    @property
    def share_subnet(self) -> bool:
        """Whether both interfaces have an address in the same subnet."""
        return not self.first.subnets.isdisjoint(self.second.subnets)


class TwinWatch:
    """Knows which interfaces share a segment, by their indexes. `now` is monotonic seconds."""

    def __init__(self) -> None:
        self.places: dict[int, int] = {}
        """Each interface's rank by its index, the most preferred first."""
        self.groups: dict[int, frozenset[int]] = {}
        """For each interface that shares its segment, the indexes of all interfaces on it."""
        self._interfaces: dict[int, Interface] = {}
        self._joined: set[_Pair] = set()
        self._judged_at: dict[_Pair, float] = {}  # when the first greetings have had their time
        self._heard: set[tuple[int, int]] = set()  # in this check: sender and receiver
        self._rounds_left: dict[int, int] = {}
        self._due: dict[int, float] = {}  # has the same keys
        self._check_requested_at = -inf
        self._is_check_requested = False
        self._asked_at: dict[int, float] = {}
        self._last_request = (0, b"")

    @property
    def pairs(self) -> dict[Twins, bool]:
        """For each tested pair of interfaces with a common subnet, whether it shares a segment."""
        compared = (
            Twins(*map(self._interfaces.__getitem__, self._sort_by_place(pair)))
            for pair in self._judged_at
        )
        return {
            pair: self._are_twins(pair.first.index, pair.second.index)
            for pair in compared
            if pair.share_subnet
        }

    def set_interfaces(self, interfaces: Iterable[Interface], preferred: Container[int]) -> None:
        """Set the node's interfaces, and rank them for answering on a shared segment.

        The `preferred` ones come first. Those with an IP address come next, because `rp_filter` may
        drop traffic that arrives on an interface without one.
        """
        ranked = sorted(
            interfaces,
            key=lambda interface: (
                interface.index not in preferred,
                not interface.subnets and interface.ipv4 is None,
                interface.base is not None,
                interface.index,
            ),
        )
        self._interfaces = {interface.index: interface for interface in ranked}
        self.places = {index: place for place, index in enumerate(self._interfaces)}
        known = self._interfaces.keys()
        self._joined = {pair for pair in self._joined if known >= pair}
        self._judged_at = {pair: at for pair, at in self._judged_at.items() if known >= pair}
        self._asked_at = {index: at for index, at in self._asked_at.items() if index in known}
        self._regroup()

    def candidates(self, index: int) -> list[int]:
        """Return the interfaces that may be tested for a shared segment with this one."""
        if self.places.get(index, inf) >= MAX_COMPARED:
            return []
        return [other for other in islice(self.places, MAX_COMPARED) if other != index]

    def awaits_first_probe(self, first: int, second: int, *, now: float) -> bool:
        """Return whether two interfaces still await their first test for a shared segment."""
        judged_at = self._judged_at.get(frozenset((first, second)), inf)
        return now < judged_at and self._are_compared(first, second)

    def on_greeting(self, sender: int, receiver: int) -> bool:
        """Record that one interface heard another's test broadcast, to detect a shared segment.

        Return whether `groups` has changed.
        """
        if sender not in self._due or not self._are_compared(sender, receiver):
            return False
        self._heard.add((sender, receiver))
        if (receiver, sender) not in self._heard:
            return False
        self._joined.add(frozenset((sender, receiver)))
        return self._regroup()

    def on_own_frame(self, mac: bytes, receiver: int, *, now: float) -> bool:
        """Handle a frame that this node sent from `mac` and received on the interface `receiver`.

        It suggests that the sending and the receiving interface are on one network segment. Return
        whether a new test for shared segments is due.
        """
        twins = self.groups.get(receiver, (receiver,))
        return all(self._interfaces[index].mac != mac for index in twins) and self._request_check(
            now
        )

    def on_request(self, index: int, frame: bytes, *, is_answered: bool, now: float) -> bool:
        """Note a broadcast ARP or NDP request; return whether to retest for shared segments.

        A test is due if two interfaces answer the same request, as they may share a segment now. It
        is also due if a non-answering interface got a request that another one, thought to be on
        its segment, did not get.
        """
        before, self._asked_at[index] = self._asked_at.get(index, inf), now
        if is_answered:
            (other, last), self._last_request = self._last_request, (index, frame[:_REQUEST_BYTES])
            is_copy = other != index and now - self._asked_at.get(other, -inf) < ECHO_S
            return is_copy and last == frame[:_REQUEST_BYTES] and self._request_check(now)
        twins = (twin for pair in self._joined if index in pair for twin in pair)
        is_alone = any(self._asked_at.get(twin, -inf) < before - ROUND_S for twin in twins)
        return before < inf and is_alone and self._request_check(now)

    def greeters(
        self, used: Set[int], *, delay: Callable[[int], float | None], now: float
    ) -> list[int]:
        """Return the `used` interfaces that must now send a broadcast to detect shared segments.

        `delay` gets an interface's index, and returns a time to which its broadcast is postponed,
        or None. When the last round is over, this call updates `groups`.
        """
        pairs = set(self._pairs_of(used))
        new = pairs - self._judged_at.keys()
        if new or self._is_check_requested:
            self._is_check_requested = False
            self._judged_at |= dict.fromkeys(new, now + ECHO_S)
            self._heard.clear()
            self._rounds_left = {index: ROUNDS for pair in pairs for index in pair}
            self._due = dict.fromkeys(self._rounds_left, now)
        greeters = []
        for index in [index for index, due in self._due.items() if due <= now]:
            if index not in used or not self._rounds_left[index]:
                self._due[index] = inf
            elif (later := delay(index)) is not None:
                self._due[index] = later
            else:
                self._due[index] = now + ROUND_S
                self._rounds_left[index] -= 1
                greeters.append(index)
        if self._due and self.next_deadline() == inf:
            self._end_check()
        return greeters

    def next_deadline(self) -> float:
        """Return when the test for interfaces on one segment next sends or ends; or infinity."""
        return min(self._due.values(), default=inf)

    def _end_check(self) -> None:
        done = {index for index, left in self._rounds_left.items() if not left}
        mutual = {frozenset(way) for way in self._heard if way[::-1] in self._heard}
        self._joined -= {pair for pair in self._joined - mutual if done >= pair}
        self._due = {}
        self._rounds_left = {}
        self._regroup()

    def _request_check(self, now: float) -> bool:
        if self._due or now < self._check_requested_at + RECHECK_S:
            return False
        self._is_check_requested = True
        self._check_requested_at = now
        return True

    def _pairs_of(self, indexes: Iterable[int]) -> Iterator[_Pair]:
        pairs = combinations(islice(self._sort_by_place(indexes), MAX_COMPARED), 2)
        return (frozenset(pair) for pair in pairs if self._are_compared(*pair))

    def _sort_by_place(self, indexes: Iterable[int]) -> list[int]:
        return sorted(indexes, key=self.places.__getitem__)

    def _are_twins(self, first: int, second: int) -> bool:
        return second in self.groups.get(first, ())

    def _are_compared(self, *indexes: int) -> bool:
        """Return whether two interfaces need the test for a shared segment.

        They do if both use ARP, differ in MAC address, and are not stacked on one link.
        """
        if any(self.places.get(index, inf) >= MAX_COMPARED for index in indexes):
            return False
        first, second = (self._interfaces[index] for index in indexes)
        can_greet = first.has_arp and second.has_arp
        return can_greet and first.mac != second.mac and first.stack != second.stack

    def _regroup(self) -> bool:
        stacks: dict[object, set[int]] = {}
        for index, interface in self._interfaces.items():
            stacks.setdefault(interface.stack, set()).add(index)
        before, self.groups = self.groups, {}
        for twins in (*stacks.values(), *self._joined):
            if len(twins) > 1:
                group = frozenset(twins).union(*(self.groups.get(index, ()) for index in twins))
                self.groups |= dict.fromkeys(group, group)
        return self.groups != before
