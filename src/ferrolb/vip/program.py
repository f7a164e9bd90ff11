"""The main loop of `ferrolb vip`: adds or removes the virtual IP as the `Holder` decides."""

from __future__ import annotations

import asyncio
import random
from contextlib import closing
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.failover import Send
from ferrolb.model import NodeName
from ferrolb.platform.clock import Timer, now
from ferrolb.platform.net import (
    EchoDriver,
    FrameDriver,
    LinkMonitor,
    MissingCapabilityError,
    add_address,
    addresses_of,
    default_gateways,
    interfaces_for,
    may_change_addresses,
    remove_address,
    require_packet_sockets,
    source_address,
)
from ferrolb.platform.runtime import StartupError, bind_socket, serve_http
from ferrolb.platform.telemetry import get_logger
from ferrolb.protocols.gossip import SocketAddress
from ferrolb.protocols.records import Port
from ferrolb.vip.holder import Holder
from ferrolb.vip.pages import pages
from ferrolb.vip.peers import Peers, read_key
from ferrolb.vip.readiness import follow_readiness
from ferrolb.vip.routers import Router

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.model import IPAddress, MacAddress
    from ferrolb.platform.net import Link
    from ferrolb.protocols.gossip import Keyring
    from ferrolb.vip.options import VipOptions

RENEW_S: Final = 1.0
"""Seconds between two renewals of the virtual IP's lifetime, after which the kernel removes it."""


async def run_vip(options: VipOptions) -> None:
    """Run `ferrolb vip` until cancelled; the event loop must be an `AnsweringLoop`.

    Afterwards the virtual IP stays on the interface until its lifetime in the kernel expires.
    """
    key = read_key(options.key_file)
    _require_capabilities()
    links_changed = asyncio.Event()
    monitor = LinkMonitor(lambda _: links_changed.set())
    async with asyncio.TaskGroup() as group:
        group.create_task(monitor.run(), name="links")
        await links_changed.wait()
        with closing(_Program(options, monitor, key)) as program:
            program.start(group)
            while await links_changed.wait():
                links_changed.clear()
                program.follow_links()


class _Program:
    def __init__(self, options: VipOptions, monitor: LinkMonitor, key: Keyring) -> None:
        self._options, self._monitor = options, monitor
        own = _own_address(options, monitor.links.values())
        self._link = _choose_link(options, monitor.links.values())
        self._holder = holder = Holder(
            NodeName(str(own)),
            options.addresses,
            inherited=tuple(ip for ip in options.addresses if ip in self._link.addresses),
            is_routed=bool(options.bgp_peers),
            failover_s=options.failover_s,
            lifetime_s=options.lifetime_s,
            chance=random.SystemRandom().random,
            node_at=self._node_at,
            now=now(),
        )
        self._peers = peers = Peers(options, holder, own=own, key=key, act=self._act)
        self._echoes = EchoDriver(
            holder.machine, peers, address_of=peers.addresses.get, act=self._act
        )
        self._frames = FrameDriver(holder.announcer, _Uncounted())
        holder.announcer.set_listener(self)
        self._routers = [
            Router(options, ip, node=holder.node, monitor=monitor) for ip in options.bgp_peers
        ]
        self._timer = Timer(self._act)
        self._started = asyncio.Event()
        self._held: tuple[IPAddress, ...] | None = None
        self._server_problem = "the API server has not been checked yet"
        self._refusal = ""

    def start(self, group: asyncio.TaskGroup) -> None:
        options = self._options
        nodes = [*self._peers.addresses]
        app = pages(self._holder, options.addresses, nodes=nodes, problems=self._problems)
        listener = bind_socket(*options.listen)
        group.create_task(serve_http(app, listener), name="pages")
        group.create_task(self._frames.run(), name="frames")
        group.create_task(self._peers.listen(), name="gossip")
        group.create_task(self._peers.join(), name="join")
        group.create_task(follow_readiness(options, self._on_check), name="readiness")
        group.create_task(self._keep(group), name="renewal")

    def close(self) -> None:
        self._timer.cancel()
        self._echoes.close()

    def follow_links(self) -> None:
        links = {n: link for n, link in self._monitor.links.items() if link.name == self._link.name}
        self._link = link = next(iter(links.values()), self._link)
        usable = {} if self._routers else interfaces_for(links, None)
        self._frames.set_interfaces(usable)
        own = tuple(address for address in link.preferred() if address.network in link.subnets)
        self._holder.machine.set_ports(
            [Port(name=link.name, mac=link.mac, addresses=own)] if usable else [],
            {links[n].name: ip for n, ip in default_gateways().items() if n in usable},
            now=now(),
        )
        self._act()
        if not set(link.addresses).issuperset(self._held or ()):  # another program has removed it
            self._write_addresses()

    def on_request(self, *_: object, **__: object) -> None:
        """Ignore a client's ARP or NDP request: `ferrolb vip` never answers for another node."""

    def on_frame(
        self, interface: str, ip: IPAddress, mac: MacAddress, *, is_answer: bool, now: float
    ) -> None:
        self._holder.machine.on_frame(interface, ip, mac, is_answer=is_answer, now=now)
        if self._holder.machine.has_news:  # frames are read while the loop sleeps
            asyncio.get_running_loop().call_soon_threadsafe(self._act)

    async def _keep(self, group: asyncio.TaskGroup) -> None:
        """Start the BGP sessions, then renew the virtual IP and log new problems every second.

        The sessions start only once this node has decided whether it announces the address.
        Otherwise a router would drop the routes that it has kept during a graceful restart.
        """
        await self._started.wait()
        self._peers.report_start()
        for router in self._routers:
            group.create_task(router.session.run(), name="bgp")
        logged: list[str] = []
        while True:
            await asyncio.sleep(RENEW_S)
            self._act()
            if self._held or self._refusal:
                self._write_addresses()
            if self._refusal:
                raise StartupError(self._refusal)
            before, logged = logged, self._problems()
            for problem in logged:
                if problem not in before:
                    get_logger().warning(problem)

    def _on_check(self, problem: str) -> None:
        self._server_problem = problem
        self._holder.on_check(is_ready=not problem, now=now())
        self._act()

    def _act(self) -> None:
        holder = self._holder
        actions = holder.take_actions(now=now())
        if holder.has_started and holder.held != self._held:
            self._held = holder.held
            self._write_addresses()
            for router in self._routers:
                router.announce(holder.held)
            self._started.set()
            get_logger().info("addresses of this node", ips=[*map(str, holder.held)])
        for action in actions:
            if isinstance(action, Send):
                self._peers.send(action.node, action.data)
            else:
                self._frames.probe_through(
                    action.interface, action.ip, action.mac, is_ordinary=action.is_ordinary
                )
        self._frames.announce()
        self._echoes.set_timer()
        if (deadline := holder.next_deadline()) < inf:
            self._timer.set_no_later_than(deadline)

    def _write_addresses(self) -> None:
        """Add or renew the virtual IPs that this node should have, and remove the other ones.

        An error from the kernel is recorded; if it recurs at the next renewal, the program exits.
        """
        self._refusal = ""
        for ip in self._options.addresses:
            try:
                if ip in self._holder.held:
                    add_address(self._link.index, ip, lifetime_s=self._options.lifetime_s)
                else:
                    remove_address(self._link.index, ip)
            except OSError as error:
                self._refusal = (
                    f"cannot change {ip} on {self._link.name} ({error.strerror}): "
                    f"enable IPv{ip.version} there, or name another --interface"
                )

    def _problems(self) -> list[str]:
        """Return why this node cannot serve the API server's virtual IP."""
        holder, name = self._holder, self._link.name
        if not holder.has_started:
            return ["waiting for the other nodes"]
        found = [self._server_problem] if self._server_problem else []
        if not self._routers and not holder.machine.facts[holder.node].ports:
            found.append(f"{name} has no carrier or no subnet: repair it, or set --interface")
        found += (
            f"{ip} is in use by the host {mac.hex(':')}: free it or choose another --address; "
            "if that is a peer, give both the same key and open the gossip's port"
            for ip, mac in holder.occupied
        )
        found += (
            f"no BGP routes go to {router.session.remote} ({router.failure}): "
            "compare AS numbers and password with the router's"
            for router in self._routers
            if router.failure
        )
        return found

    def _node_at(self, mac: MacAddress) -> NodeName | None:
        ips = addresses_of(mac)
        return next((name for name, ip in self._peers.addresses.items() if ip in ips), None)


class _Uncounted:
    """An observer of ARP and NDP frames that counts nothing and never gives an address up."""

    def _ignore(self, *_: object, **__: object) -> None:
        pass

    request_received = answered = gratuitous_sent = dropped = _ignore
    send_failed = claimed = found = stalled = _ignore

    def yields(self, *_: object, **__: object) -> bool:
        return False


def _require_capabilities() -> None:
    remedy = "run as root, and in a Pod add it to securityContext.capabilities"
    if not may_change_addresses():
        raise StartupError(f"the capability NET_ADMIN is missing: {remedy}")
    try:
        require_packet_sockets()
    except MissingCapabilityError as error:
        raise StartupError(f"the capability NET_RAW is missing: {remedy}") from error


def _own_address(options: VipOptions, links: Collection[Link]) -> IPAddress:
    listed = (ip for ip in options.peers if any(ip in link.addresses for link in links))
    own = next(listed, None) or source_address(SocketAddress(options.peers[0], options.gossip_port))
    if own is None:
        raise StartupError(f"no route to --peer {options.peers[0]}: name the nodes' own addresses")
    for ip in options.addresses:
        if ip == own or any(_is_alone_in_subnet(ip, link) for link in links):
            raise StartupError(f"{ip} is this node's own address: choose an unused --address")
    return own


def _is_alone_in_subnet(ip: IPAddress, link: Link) -> bool:
    """Return whether an address is the interface's only one in its subnet.

    `vip` must not manage such an address: removing it would remove the subnet's route too.
    """
    return any([own for own in link.addresses if own in subnet] == [ip] for subnet in link.subnets)


def _choose_link(options: VipOptions, links: Collection[Link]) -> Link:
    ip, name = options.addresses[0], options.interface or ("lo" if options.bgp_peers else None)
    for link in links:
        if link.name == name if name else any(ip in subnet for subnet in link.subnets):
            return link
    cause = f"there is no interface {name!r}" if name else f"no interface is in the subnet of {ip}"
    raise StartupError(f"{cause}: set --interface to the one that clients reach")
