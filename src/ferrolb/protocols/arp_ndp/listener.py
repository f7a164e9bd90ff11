"""How the failover hears the ARP and NDP traffic of other hosts."""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from ferrolb.model import IPAddress, MacAddress


class Listener(Protocol):
    """Receives other hosts' ARP and NDP requests for Services' addresses, and all replies."""

    def on_request(
        self,
        interface: str,
        ip: IPAddress,
        *,
        client: IPAddress,
        client_mac: MacAddress,
        is_broadcast: bool,
        now: float,
    ) -> MacAddress | None:
        """Handle a client's ARP or NDP request for a Service's address.

        Return another node's MAC address to answer on that node's behalf, or else None. Of the
        requests for addresses that this node announces, only the first on each interface is passed
        here.
        """

    def on_frame(
        self, interface: str, ip: IPAddress, mac: MacAddress, *, is_answer: bool, now: float
    ) -> None:
        """Handle an ARP or NDP frame in which another host says that it has an address.

        `is_answer` means that the frame is only a reply, which a switch may have sent on the host's
        behalf.
        """
