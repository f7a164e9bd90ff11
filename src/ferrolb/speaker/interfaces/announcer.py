"""Adds and removes addresses of the ARP and NDP responder, in step with its packet sockets."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.model import InterfaceRule, ServiceKey

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ferrolb.decisions.announce import Announce
    from ferrolb.model import IPAddress
    from ferrolb.protocols.arp_ndp import Announcer


@dataclass(frozen=True, slots=True, kw_only=True)
class AnnouncerHandle:
    """Sets the addresses that this node answers ARP and NDP for, and announces new ones at once."""

    announcer: Announcer
    now: Callable[[], float]
    catch_up: Callable[[], None]
    """Handles all queued frames, before the set of announced addresses changes."""
    changed: Callable[[], None]
    """The callback that sends gratuitous ARP and NDP frames when the announced addresses change."""

    def announce(
        self, key: ServiceKey, addresses: tuple[IPAddress, ...], rule: InterfaceRule
    ) -> None:
        """Answer ARP and NDP for exactly these addresses of a Service.

        The node that announced an address before keeps answering until it learns of the move. So
        queued requests are handled before an address is added, and the gratuitous frame goes out at
        once. Only a request that arrives in between is answered by both nodes; a busy machine makes
        that likelier.
        """
        if not self.announcer.addresses.keys() >= set(addresses):
            self.catch_up()
        if self.announcer.announce(key, dict.fromkeys(addresses, rule), now=self.now()):
            self.changed()

    def announce_all(self, decisions: Mapping[ServiceKey, Announce]) -> None:
        """Do the same for several Services, and send their gratuitous frames together."""
        self.catch_up()
        now = self.now()
        for key, decision in decisions.items():
            holdings = dict.fromkeys(decision.addresses, decision.interfaces)
            self.announcer.announce(key, holdings, now=now)
        self.announcer.hold_repeats(now=now)
        self.changed()

    def withdraw(self, key: ServiceKey) -> None:
        """Announce nothing for a Service."""
        self.announce(key, (), InterfaceRule())

    def reassert(self) -> None:
        """Repeat the gratuitous ARP and NDP frames for all announced addresses."""
        self.announcer.reassert(now=self.now())
        self.changed()
