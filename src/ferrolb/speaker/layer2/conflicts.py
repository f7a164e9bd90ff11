"""Detects other hosts that answer for an address of this node, and reports them on the Service."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import address_claimed
from ferrolb.platform.telemetry import get_logger
from ferrolb.protocols.arp_ndp import ConflictWatch

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable

    from ferrolb.model import EventNote, IPAddress, MacAddress, NodeName, ServiceKey
    from ferrolb.platform.reconcile import EventSubject, Recorder
    from ferrolb.protocols.arp_ndp import Announcer

    _User = tuple[IPAddress, ServiceKey, EventSubject]

PACE_S: Final = 0.1
"""The minimum number of seconds between two rounds of probes for address conflicts.

With 64 probes a round, 5,000 new addresses are checked in 8 s. Probing them takes a tenth as many
frames as announcing them.
"""

EXCUSED_S: Final = 10.0
"""Seconds for which it is cached that a MAC address belongs to another speaker's node.

During a gossip partition, that speaker may announce hundreds of this node's addresses. Without the
cache, each would cost a lookup in the kernel, which takes a millisecond.
"""


class Conflicts:
    """Probes for other hosts that answer ARP or NDP for the addresses that this node announces.

    A conflict that `ConflictWatch` confirms is reported in a Warning on the affected Services.
    """

    def __init__(
        self,
        *,
        node: NodeName,
        announcer: Announcer,
        recorder: Recorder,
        ask: Callable[[IPAddress], None],
        users: Callable[[Collection[IPAddress]], Iterable[_User]],
        is_speaker: Callable[[MacAddress], bool],
    ) -> None:
        """Create the detector of address conflicts; `run` starts it.

        Args:
            node: the name of this node.
            announcer: knows the addresses that this node announces, and where other hosts have
                answered for them.
            recorder: records the Events.
            ask: sends an ARP or NDP probe for an address, to find other hosts that have it.
            users: given addresses, returns (address, Service key, Event subject) for each Service
                that is announced with one of them.
            is_speaker: returns whether a MAC address belongs to another speaker's node. Such a node
                may announce the same address while the gossip is partitioned.
        """
        self._node = node
        self._announcer = announcer
        self._ask = ask
        self._users = users
        self._is_speaker = is_speaker
        self._watch = ConflictWatch()
        self._held: frozenset[IPAddress] = frozenset()
        self._notes: dict[IPAddress, EventNote] = {}
        self._recorder = recorder
        self._is_stale = True  # what is held, or where to report, may have changed
        self._wakes = asyncio.Event()
        self._excused: set[MacAddress] = set()
        self._excused_until = 0.0

    def claimants(self) -> dict[IPAddress, MacAddress]:
        """Map each address announced here that another host also uses to that host's MAC."""
        return self._watch.confirmed()

    def touch(self) -> None:
        """Schedule an update of the addresses watched for conflicts: announcements have changed."""
        self._is_stale = True
        self._wakes.set()

    def on_claim(self, ip: IPAddress, mac: MacAddress, *, now: float) -> None:
        """Handle an ARP or NDP frame in which the host `mac` says it has an address announced here.

        A new conflict is reported, unless that host is another speaker's node.
        """
        begun = self._watch.on_claim(ip, mac, now=now)
        if begun is not None:
            if self._is_excused(mac, now):
                self._watch.release(ip)
                return
            interface = self._announcer.claimed_through(ip)
            self._notes[ip] = address_claimed(ip, mac, interface=interface, node=self._node)
            get_logger().warning(
                "another host has an address announced here",
                ip=str(ip),
                mac=mac.hex(":"),
                interface=interface,
            )
            self._is_stale = True
        self._wakes.set()

    async def run(self) -> None:
        """Probe for other hosts with this node's addresses and report them, until cancelled."""
        loop = asyncio.get_running_loop()
        while True:
            self._wakes.clear()
            self.step(now=loop.time())
            await asyncio.sleep(PACE_S)
            with suppress(TimeoutError):
                async with asyncio.timeout_at(self._watch.next_deadline()):
                    await self._wakes.wait()

    def step(self, *, now: float) -> None:
        """Send the probes that are due, and update the events about conflicts."""
        if self._is_stale:
            self._follow(now)
        questions, ended = self._watch.on_deadline(now=now)
        for ip in questions:
            self._ask(ip)
        for conflict in ended:
            self._notes.pop(conflict.ip, None)
            self._is_stale = True
            get_logger().info("no other host has the address any more", ip=str(conflict.ip))
        if self._is_stale:
            self._is_stale = False
            self._record_events()

    def _is_excused(self, mac: MacAddress, now: float) -> bool:
        """Return whether a MAC address is another speaker's, whose claims are no conflict."""
        if now >= self._excused_until:
            self._excused.clear()
            self._excused_until = now + EXCUSED_S
        if mac not in self._excused and self._is_speaker(mac):
            self._excused.add(mac)
        return mac in self._excused

    def _follow(self, now: float) -> None:
        """Watch exactly the addresses that this node announces now."""
        held = frozenset(self._announcer.addresses)
        for ip in held - self._held:
            self._watch.hold(ip, now=now)
        for ip in self._held - held:
            self._watch.release(ip)
            self._notes.pop(ip, None)
        self._held = held

    def _record_events(self) -> None:
        """Keep a Warning on exactly those Services whose address another host claims."""
        users = self._users(self._notes) if self._notes else ()
        self._recorder.keep_all(self, ((subject, self._notes[ip]) for ip, _, subject in users))
