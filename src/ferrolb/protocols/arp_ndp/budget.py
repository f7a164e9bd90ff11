"""How many ARP frames may leave an interface in a second, besides answers to clients.

Switches with ARP inspection disable a port that sends more than 15 in a second, by default.
"""

from __future__ import annotations

from collections import deque
from typing import Final

FRAMES: Final = 11
FEW: Final = 3
"""Up to this many addresses, a speaker's limit is `FRAMES` ARP frames a second per interface.

The aim is at most twelve frames a second. `FRAMES` is one less, because a reply to another
speaker's ARP probe cannot be delayed.
"""

FRAMES_PER_ADDRESS: Final = 6
"""The ARP rate limit, in frames per second and address, on a node with more than `FEW` addresses.

It allows for three probes, a gratuitous request and reply, and one spare frame.
"""

WINDOW_S: Final = 1.05
"""The window of the rate limit: a little over a second, since frames' delays vary."""

KEPT_FOR_PROBES: Final = 3
"""How many frames of the ARP rate limit gratuitous ARP must leave free for probes.

A probe asks whether any host has an address, before this node takes it over. Probes may use up to
about half of the limit.
"""


class ArpBudget:
    """Limits the rate of ARP frames on each interface. `now` is monotonic seconds."""

    def __init__(self) -> None:
        self.addresses = 0
        """The number of IPv4 addresses that this node announces, or is about to."""
        # by interface, and by whether they were probes, when the latest frames left
        self._sent: dict[str, dict[bool, deque[float]]] = {}

    def take(self, interface: str, *, frames: int, is_probe: bool, now: float) -> float | None:
        """Count ARP frames against the rate limit; if they exceed it, return when to try again."""
        sent = self._recent(interface, now)
        total = self._total
        share = (total + 1) // 2 if is_probe else total - KEPT_FOR_PROBES
        if len(sent[is_probe]) + frames > share or sum(map(len, sent.values())) + frames > total:
            return min(times[0] for times in sent.values() if times) + WINDOW_S
        sent[is_probe].extend([now] * frames)
        return None

    def has_room(self, interface: str, *, now: float) -> bool:
        """Return whether the interface's rate limit allows one more ARP frame now."""
        return sum(map(len, self._recent(interface, now).values())) < self._total

    def on_answered(self, interface: str, *, now: float) -> None:
        """Count our ARP reply to another host's probe or announcement against the rate limit.

        At most `KEPT_FOR_PROBES` are counted per window, or any host could use up the whole limit.
        """
        sent = self._recent(interface, now)[True]
        if len(sent) < KEPT_FOR_PROBES:
            sent.append(now)

    @property
    def _total(self) -> int:
        return FRAMES if self.addresses <= FEW else FRAMES_PER_ADDRESS * self.addresses

    def _recent(self, interface: str, now: float) -> dict[bool, deque[float]]:
        if interface not in self._sent:
            self._sent = {name: sent for name, sent in self._sent.items() if _is_recent(sent, now)}
            self._sent[interface] = {True: deque(), False: deque()}
        for times in self._sent[interface].values():
            while times and times[0] + WINDOW_S <= now:
                times.popleft()
        return self._sent[interface]


def _is_recent(sent: dict[bool, deque[float]], now: float) -> bool:
    return any(times and times[-1] + WINDOW_S > now for times in sent.values())
