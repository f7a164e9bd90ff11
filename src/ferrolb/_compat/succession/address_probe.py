"""Probes the segment for the addresses of a silent speaker, before they are taken over.

A node that answers ARP or NDP for its address is alive, whatever the gossip says of it. An address
counts as free only after many unanswered probes in a row. So neither lost datagrams nor a partition
of the gossip give an address two owners.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.model import IPAddress, NodeName

SLOT_S: Final = 0.005
"""Seconds between two rounds of ARP or NDP probes for a silent speaker's addresses."""

SLOTS: Final = 12
"""How many rounds of probes must go unanswered (60 ms) before an address counts as free.

Each round has an ARP or NDP probe and a gossip ping. With 20 % loss in each direction, a live owner
is missed less than once in 10 ** 10 times.
"""

HEARD_SLOTS: Final = 64
"""Unanswered probe rounds (320 ms) before taking an address from a node that seemed alive.

This applies if the node has answered since the gossip last suspected it. The suspicion is then no
evidence of a failure, so the probing itself must last longer than a busy machine may pause.
"""

CRASH_SLOTS: Final = 3
"""Unanswered probe rounds (15 ms) before taking an address from a speaker that has crashed.

Speakers keep idle TCP connections to each other, which the kernel closes on a crash. The probes
only guard against a middlebox having closed the connection instead.
"""

CRASH_S: Final = 0.25
"""Seconds after a speaker's crash in which `CRASH_SLOTS` unanswered rounds of probes suffice.

No speaker can restart and announce an address again within this time.
"""

QUESTIONS: Final = 3
"""How many of a silent node's addresses get an ARP or NDP probe per round; they take turns."""

RETRY_S: Final = 0.25
"""The initial backoff in seconds before probing a node's addresses again after it has answered.

It is stretched by a random factor of 1 to 2, so that two speakers that cannot reach each other do
not keep taking and releasing an address at the same moments.
"""

RETRY_MAX_S: Final = 4.0
"""The longest backoff in seconds between two series of ARP or NDP probes for a node's addresses.

The backoff doubles after each series. Otherwise speakers that cannot gossip with each other for a
long time would flood the segment with probes.
"""

FREE_S: Final = 0.5
"""How long an address counts as free to take over after its probes went unanswered."""


class Round(NamedTuple):
    """The probes and pings to send now, and the addresses that were found free."""

    questions: list[IPAddress]
    """The addresses to probe on the segment."""
    pings: list[NodeName]
    """The nodes whose speakers are to be pinged through the gossip protocol."""
    free: list[IPAddress]
    """The addresses that no host answers for any more."""


@dataclass(slots=True)
class _Search:
    """The state of the ARP or NDP probing for the addresses of one silent node."""

    next_at: float
    # the round at which the silence of each address began
    since: dict[IPAddress, int] = field(default_factory=dict)
    # those that a host has answered for; they wait until the others are decided
    answered: set[IPAddress] = field(default_factory=set)
    rounds: int = 0
    turn: int = 0
    retry_s: float = RETRY_S
    is_paused: bool = False

    def is_open(self) -> bool:
        return len(self.answered) < len(self.since)

    def pause(self, until: float) -> None:
        self.answered.clear()
        self.restart()
        self.next_at, self.is_paused = until, True

    def resume(self) -> None:
        if self.is_paused:
            self.retry_s, self.is_paused = min(2 * self.retry_s, RETRY_MAX_S), False

    def restart(self) -> None:
        self.since = dict.fromkeys(self.since, self.rounds)


class AddressProbe:
    """Schedules ARP or NDP probes for silent speakers' addresses, and finds the unanswered ones."""

    def __init__(self, *, chance: Callable[[], float]) -> None:
        """Create an idle probe scheduler; `chance` returns a random number from 0 to 1."""
        self._chance = chance
        # no search is without an address, and an address is in one at most
        self._searches: dict[NodeName, _Search] = {}
        self._owners: dict[IPAddress, NodeName] = {}
        self._sought: frozenset[IPAddress] | None = None
        # their former owner, and until when that counts
        self._free: dict[IPAddress, tuple[NodeName, float]] = {}
        # owners that were heard of, and when to ask for theirs again
        self._not_before: dict[NodeName, float] = {}
        # owners with a sign of life that is newer than the last suspicion
        self._heard: set[NodeName] = set()
        # owners that have crashed, and until when that counts
        self._crashed: dict[NodeName, float] = {}

    @property
    def sought(self) -> frozenset[IPAddress]:
        """The addresses being probed by ARP or NDP; the set is cached until they change."""
        if self._sought is None:
            self._sought = frozenset(self._owners)
        return self._sought

    @property
    def owners(self) -> frozenset[NodeName]:
        """The presumed owners of the addresses being probed."""
        return frozenset(self._searches)

    def seek(self, ip: IPAddress, owner: NodeName, *, now: float) -> None:
        """Start probing whether `owner` still answers for an address."""
        if self._owners.get(ip) == owner:
            return
        self.abandon(ip)
        search = self._searches.get(owner)
        if search is None:
            begin = max(now, self._not_before.pop(owner, now))
            search = self._searches[owner] = _Search(begin)
        search.since[ip] = search.rounds
        self._owners[ip] = owner
        self._sought = None

    def owner_of(self, ip: IPAddress) -> NodeName | None:
        """Return the node presumed to own an address that is probed or was just found free."""
        return self._owners.get(ip) or (self._free[ip][0] if ip in self._free else None)

    def on_suspected(self, owner: NodeName) -> None:
        """Reset the count of unanswered probes for a node that the gossip now suspects is dead.

        Earlier probes may have failed in the same short outage that caused the suspicion. The
        node's earlier answers are forgotten too, so they no longer raise the required number of
        unanswered rounds to `HEARD_SLOTS`.
        """
        self._heard.discard(owner)
        if owner in self._searches:
            self._searches[owner].restart()

    def on_crashed(self, owner: NodeName, *, now: float) -> None:
        """Record a speaker's crash, so that its addresses count as free after fewer probes.

        This lasts for `CRASH_S`, or until the speaker shows a sign of life or a probe for one of
        its addresses is answered.
        """
        self._crashed = {name: until for name, until in self._crashed.items() if now < until}
        self._crashed[owner] = now + CRASH_S
        self._not_before.pop(owner, None)

    def hasten(self, owner: NodeName) -> None:
        """Resume the paused probing of a speaker's addresses now, and reset its backoff."""
        search = self._searches.get(owner)
        if search is not None and search.is_paused:
            search.next_at, search.retry_s, search.is_paused = 0.0, RETRY_S, False

    def on_trusted(self, owner: NodeName) -> None:
        """Restart the probing of a node's addresses: the gossip considers the node alive again."""
        self._free = {ip: found for ip, found in self._free.items() if found[0] != owner}
        self._not_before.pop(owner, None)
        self._heard.add(owner)
        search = self._searches.get(owner)
        if search is not None:
            search.restart()
            self.hasten(owner)

    def restart(self, ip: IPAddress) -> None:
        """Reset the count of unanswered ARP or NDP probes for an address to zero."""
        if ip in self._owners:
            search = self._searches[self._owners[ip]]
            search.since[ip] = search.rounds

    def abandon(self, ip: IPAddress) -> None:
        """Stop probing for an address, and forget the result."""
        self._free.pop(ip, None)
        owner = self._owners.pop(ip, None)
        if owner is not None:
            self._sought = None
            search = self._searches[owner]
            del search.since[ip]
            search.answered.discard(ip)
            if not search.since:
                del self._searches[owner]

    def is_free(self, ip: IPAddress, *, now: float) -> bool:
        """Return whether probing found the address unanswered within the last `FREE_S`."""
        return ip in self._free and now < self._free[ip][1]

    def on_answer(self, ip: IPAddress, *, now: float) -> None:
        """Record that a host has answered the ARP or NDP probe for `ip`.

        The counts of unanswered probes are reset for the other addresses of the node that owns
        `ip`. Once all of that node's addresses have been answered for, their probing pauses.
        """
        if ip in self._free:
            self._heard.add(self._free.pop(ip)[0])
        owner = self._owners.get(ip)
        if owner is None:
            return
        self._crashed.pop(owner, None)
        search = self._searches[owner]
        if search.is_paused:  # marked now, it would be left out of the whole next series
            self._heard.add(owner)
            return
        search.answered.add(ip)
        if search.is_open():
            search.restart()
        else:
            self.on_heard(owner, now=now)

    def on_heard(self, owner: NodeName, *, now: float) -> None:
        """Pause probing a node's addresses: the node is alive, or some host answers for them."""
        self._heard.add(owner)
        search = self._searches.get(owner)
        if search is None:
            self._not_before[owner] = self._later(now, RETRY_S)
        else:
            self._pause(search, now)

    def on_deadline(self, *, now: float) -> Round:
        """Return the probes that are due and the addresses found free; harmless when early."""
        due = Round([], [], [])
        for owner, search in tuple(self._searches.items()):
            if search.next_at <= now:
                self._ask(owner, search, due, now)
        for ip in due.free:
            owner = self._owners[ip]
            self.abandon(ip)
            self._free[ip] = owner, now + FREE_S
        return due

    def next_deadline(self) -> float | None:
        """Return when the next round of ARP or NDP probes is due."""
        return min((search.next_at for search in self._searches.values()), default=None)

    def _ask(self, owner: NodeName, search: _Search, due: Round, now: float) -> None:
        search.resume()
        slots = self._slots(owner, now)
        waiting: list[IPAddress] = []
        for ip, since in search.since.items():
            if ip in search.answered:
                continue
            if search.rounds - since >= slots:
                due.free.append(ip)
            else:
                waiting.append(ip)
        if waiting:
            due.pings.append(owner)
            count = min(QUESTIONS, len(waiting))
            due.questions.extend(
                waiting[(search.turn + offset) % len(waiting)] for offset in range(count)
            )
            search.turn += count
            search.rounds += 1
            search.next_at = now + SLOT_S
        else:
            if not search.answered:
                self._heard.discard(owner)
            self._pause(search, now)

    def _slots(self, owner: NodeName, now: float) -> int:
        if owner in self._heard:
            return HEARD_SLOTS
        return CRASH_SLOTS if now < self._crashed.get(owner, now) else SLOTS

    def _pause(self, search: _Search, now: float) -> None:
        search.pause(self._later(now, search.retry_s))

    def _later(self, now: float, retry_s: float) -> float:
        """Return when probing resumes, after a backoff of one to two times `retry_s`.

        An owner that has answered is probed for `HEARD_SLOTS` rounds instead of `SLOTS`. The pause
        is shortened by the difference, so that the extra rounds do not delay a takeover.
        """
        pause_s = retry_s * (1 + self._chance()) - (HEARD_SLOTS - SLOTS) * SLOT_S
        return now + max(pause_s, SLOT_S)
