"""The interface that gets the virtual IPs, and the node's own addresses on it."""

from __future__ import annotations

import asyncio
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net import add_address, remove_address, source_address
from ferrolb.platform.runtime import StartupError
from ferrolb.platform.telemetry import get_logger
from ferrolb.protocols.gossip import SocketAddress

if TYPE_CHECKING:
    from collections.abc import Collection
    from ipaddress import IPv4Interface, IPv6Interface

    from ferrolb.model import IPAddress
    from ferrolb.platform.net import InterfaceMonitor, KernelInterface
    from ferrolb.vip.options import VipOptions

_POLL_S: Final = 0.2


async def wait_for_network(options: VipOptions, monitor: InterfaceMonitor) -> None:
    """Return when the node has an address for the gossip: it may boot before its DHCP server."""
    if _gossip_address(options, monitor.by_index.values()) is None:
        get_logger().warning("waiting for a route to --peer", peer=str(options.peers[0]))
    while True:
        interfaces = monitor.by_index.values()
        own = _gossip_address(options, interfaces)
        if any(own in interface.addresses for interface in interfaces):
            return
        await asyncio.sleep(_POLL_S)


class VipInterface:
    """Follows the interface of the virtual IPs, and adds and removes them there."""

    def __init__(self, options: VipOptions, interfaces: Collection[KernelInterface]) -> None:
        """Choose the interface and the node's address for the gossip, or raise `StartupError`."""
        self._options = options
        self.node_address: Final = _node_address(options, interfaces)
        self.kernel = _choose_interface(options, interfaces)
        is_shared = self.node_address in self.kernel.addresses
        self._versions = {self.node_address.version} if is_shared else {4, 6}
        self.own: tuple[IPv4Interface | IPv6Interface, ...] = ()
        """The node's addresses on the interface; none if it cannot serve for lack of one."""
        self.own_until = inf
        """When `follow` must be called again, because `own` has addresses that have gone."""
        self.refusal = ""
        """Why the kernel has refused the last `write`; empty if it has not."""

    def follow(self, interfaces: Collection[KernelInterface], *, now: float) -> None:
        """Update `kernel` and `own`.

        A network manager removes and adds addresses when it applies settings. So their absence
        counts only after a third of the failover time. That is before a successor's probes, which
        this node would veto while it has the virtual IPs.
        """
        self.kernel = interface = next(
            (interface for interface in interfaces if interface.name == self.kernel.name),
            self.kernel,
        )
        own = tuple(
            address for address in interface.preferred() if address.network in interface.subnets
        )
        if any(address.version in self._versions for address in own):
            self.own = own
            self.own_until = inf
        elif self.own and now < self.own_until:
            self.own_until = min(self.own_until, now + self._options.failover_s / 3)
        else:
            self.own = ()
            self.own_until = inf

    def write(self, held: Collection[IPAddress]) -> None:
        """Add or renew these virtual IPs, and remove the other ones."""
        self.refusal = ""
        for ip in self._options.addresses:
            try:
                if ip in held:
                    add_address(self.kernel.index, ip, lifetime_s=self._options.lifetime_s)
                else:
                    remove_address(self.kernel.index, ip)
            except OSError as error:
                self.refusal = (
                    f"cannot change {ip} on {self.kernel.name} ({error.strerror}): "
                    f"enable IPv{ip.version} there, or name another --interface"
                )


def _gossip_address(
    options: VipOptions, interfaces: Collection[KernelInterface]
) -> IPAddress | None:
    listed = (
        ip for ip in options.peers if any(ip in interface.addresses for interface in interfaces)
    )
    return next(listed, None) or source_address(
        SocketAddress(options.peers[0], options.gossip_port)
    )


def _node_address(options: VipOptions, interfaces: Collection[KernelInterface]) -> IPAddress:
    own = _gossip_address(options, interfaces)
    if own is None:
        raise StartupError(f"no route to --peer {options.peers[0]}: name the nodes' own addresses")
    for ip in options.addresses:
        if ip == own or any(_is_alone_in_subnet(ip, interface) for interface in interfaces):
            raise StartupError(f"{ip} is this node's own address: choose an unused --address")
    return own


def _is_alone_in_subnet(ip: IPAddress, interface: KernelInterface) -> bool:
    """Return whether an address is the interface's only one in its subnet.

    `vip` must not manage such an address: removing it would remove the subnet's route too.
    """
    return any(
        [own for own in interface.addresses if own in subnet] == [ip]
        for subnet in interface.subnets
    )


def _choose_interface(
    options: VipOptions, interfaces: Collection[KernelInterface]
) -> KernelInterface:
    ip = options.addresses[0]
    name = options.interface or ("lo" if options.bgp_peers else None)
    for interface in interfaces:
        if interface.name == name if name else any(ip in subnet for subnet in interface.subnets):
            return interface
    cause = f"there is no interface {name!r}" if name else f"no interface is in the subnet of {ip}"
    raise StartupError(f"{cause}: set --interface to the one that clients reach")
