"""Detects other hosts that keep using an address which this node announces.

While an address moves between nodes, both claim it by ARP or NDP for some seconds. So a conflict is
reported only if the same host claims the address again after `CONFIRM_S`, unasked or in reply to a
probe. A host that had the address all along may stay silent until asked, so each newly announced
address is probed once.

The address is not defended (RFC 5227 section 2.4), because the other host may be its rightful new
owner. A Neighbor Solicitation from the address is no claim: any node's service proxy may send one.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.model.deadlines import DueQueue
from ferrolb.protocols.arp_ndp.gratuitous import ROUND_INTERVAL_S, ROUNDS, ROUNDS_PER_TICK

if TYPE_CHECKING:
    from ferrolb.model import IPAddress, MacAddress

CONFIRM_S: Final = ROUND_INTERVAL_S * ROUNDS
"""Seconds for which another host must keep claiming our address by ARP or NDP to be a conflict.

By then, the gratuitous announcements sent when an address moves between nodes have ended.
"""

ANSWER_S: Final = 2.0
"""Seconds for a host to answer the probe that confirms an address conflict; it needs far less."""

ASK_S: Final = 30.0
"""Seconds between two probes of a host that is known to have one of our addresses."""

GONE_S: Final = 3 * ASK_S + ANSWER_S
"""Seconds of silence from the other host that end an address conflict: three ARP/NDP probes."""

MAX_CLAIMANTS: Final = 256
"""Most addresses whose conflicts are tracked at once. Each costs a probe every `ASK_S` and an
event; a host that claims thousands is still noticed."""


@dataclass(slots=True)
class _Claimant:
    mac: MacAddress
    first: float
    last: float
    is_asked: bool = False
    is_confirmed: bool = False


@dataclass(frozen=True, slots=True)
class ConflictBegun:
    """The event that another host, at `mac`, keeps using an address that this node announces."""

    ip: IPAddress
    mac: MacAddress


@dataclass(frozen=True, slots=True)
class ConflictEnded:
    """The other host no longer claims our address."""

    ip: IPAddress


class ConflictWatch:
    """Detects other hosts that keep using this node's addresses. `now` is monotonic seconds."""

    def __init__(self) -> None:
        # both only of addresses that are held
        self._claimants: dict[IPAddress, _Claimant] = {}
        self._due: DueQueue[IPAddress] = DueQueue()

    def hold(self, ip: IPAddress, *, now: float) -> None:
        """Watch a newly announced address for conflicts, with an ARP/NDP probe in `CONFIRM_S`."""
        if ip not in self._claimants:
            self._due.set(ip, now + CONFIRM_S)

    def release(self, ip: IPAddress) -> None:
        """Stop watching an address for conflicts, and forget any other host that uses it."""
        self._claimants.pop(ip, None)
        self._due.discard(ip)

    def on_claim(self, ip: IPAddress, mac: MacAddress, *, now: float) -> ConflictBegun | None:
        """Record an ARP or NDP frame in which the host `mac` says that it has our address.

        Return a conflict, only once, when that host repeats this at least `CONFIRM_S` later.
        """
        claimant = self._claimants.get(ip)
        if claimant is None:
            if len(self._claimants) < MAX_CLAIMANTS:
                self._claimants[ip] = _Claimant(mac, now, now)
                self._due.set(ip, now + CONFIRM_S)
            return None
        if claimant.mac != mac:
            if claimant.is_asked and not claimant.is_confirmed:
                # the probe went to all hosts: an answer counts for more than a mere claim
                self._claimants[ip] = _Claimant(mac, now, now)
                self._due.set(ip, now + CONFIRM_S)
            return None
        claimant.last = now
        if claimant.is_confirmed or now - claimant.first < CONFIRM_S:
            return None
        claimant.is_confirmed = True
        self._due.set(ip, now + ASK_S)
        return ConflictBegun(ip, mac)

    def on_deadline(self, *, now: float) -> tuple[list[IPAddress], list[ConflictEnded]]:
        """Return which addresses to probe, and which conflicts are over.

        One call returns at most `ROUNDS_PER_TICK` addresses to probe; the rest stay due.
        """
        questions: list[IPAddress] = []
        ended: list[ConflictEnded] = []
        while len(questions) < ROUNDS_PER_TICK and (popped := self._due.pop(now)) is not None:
            ip = popped[0]
            claimant = self._claimants.get(ip)
            if claimant is None:
                questions.append(ip)
            elif now - claimant.last >= GONE_S or (claimant.is_asked and not claimant.is_confirmed):
                del self._claimants[ip]
                if claimant.is_confirmed:
                    ended.append(ConflictEnded(ip))
            else:
                claimant.is_asked = True
                self._due.set(ip, now + (ASK_S if claimant.is_confirmed else ANSWER_S))
                questions.append(ip)
        return questions, ended

    def confirmed(self) -> dict[IPAddress, MacAddress]:
        """Return the other host's MAC address for each address that is in conflict."""
        return {
            ip: claimant.mac for ip, claimant in self._claimants.items() if claimant.is_confirmed
        }

    def next_deadline(self) -> float | None:
        """Return when the next probe for an address conflict, or a conflict's end, is due."""
        return self._due.next_due()
