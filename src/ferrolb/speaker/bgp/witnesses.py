"""This node's routers, as witnesses that it is connected."""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.liveness import RouterContact, Witness
from ferrolb.platform import clock

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.model import BgpPeer, IPAddress
    from ferrolb.speaker.bgp.native import NativeBgp
    from ferrolb.speaker.connectivity import Connectivity
    from ferrolb.speaker.members.failover import Failover

BFD_REPORT_S: Final = 0.3
"""How long the BFD process may take to report a failure."""


class RouterWitnesses:
    """Tells the failover machine what the sessions show, and asks the routers."""

    def __init__(self, native: NativeBgp, connectivity: Connectivity, failover: Failover) -> None:
        self._native = native
        self._connectivity = connectivity
        self._machine = failover.machine
        self._machine.witnesses.follow_routers(self._contacts)
        self.peers: tuple[BgpPeer, ...] = ()

    def set_peers(self, peers: tuple[BgpPeer, ...]) -> None:
        """Use the routers of these BGPPeers."""
        self.peers = peers

    async def answer(self, *, since: float, limit_s: float, is_thorough: bool) -> bool:
        """Return whether a router is heard. Unless `is_thorough`, it is only pinged."""
        asked = [Witness(ip, router.interface) for ip, router in self._contacts().items()]
        if is_thorough:
            asked += self._machine.ways_to_routers()
        ports = self._ports() if is_thorough else ()
        return await self._connectivity.is_connected(
            asked, ports=ports, since=since, limit_s=limit_s
        )

    def _contacts(self) -> dict[IPAddress, RouterContact]:
        found = {peer.address: RouterContact(peer.vrf) for peer in self.peers if peer.address}
        for router in self._native.routers():
            bfd = self._native.bfd.status_of(router)
            lag_s = bfd.detection_time_ms / 1000 + BFD_REPORT_S if bfd and bfd.is_up else inf
            if router.address is not None:
                device = router.peer.interface or router.peer.vrf
                message_at = router.machine.counters.received_at
                found[router.address] = RouterContact(device, message_at, clock.now() - lag_s)
        return found

    def _ports(self) -> Iterator[tuple[Witness, int]]:
        """Yield the routers' BGP ports. One with a password would log the unsigned attempt."""
        found = {router.peer.name: router.address for router in self._native.routers()}
        for peer in self.peers:
            ip = peer.address or found.get(peer.name)
            if ip is not None and not (peer.vrf or peer.password):
                yield Witness(ip, peer.interface), peer.port
