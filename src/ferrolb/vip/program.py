"""The main loop of `ferrolb vip`: adds or removes the virtual IP as the `Holder` decides."""

from __future__ import annotations

import asyncio
import random
from contextlib import closing
from dataclasses import replace
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.failover import Send
from ferrolb.model import NodeName
from ferrolb.platform.clock import Timer, now
from ferrolb.platform.net import (
    EchoDriver,
    FrameDriver,
    InterfaceMonitor,
    MissingCapabilityError,
    addresses_of,
    default_gateways,
    interfaces_for,
    may_change_addresses,
    require_packet_sockets,
)
from ferrolb.platform.runtime import StartupError, bind_socket, serve_http
from ferrolb.platform.telemetry import get_logger
from ferrolb.protocols.records import NodeInterface
from ferrolb.vip.certificates import expiry_warnings
from ferrolb.vip.clients import Clients
from ferrolb.vip.holder import Holder
from ferrolb.vip.interface import VipInterface, wait_for_network
from ferrolb.vip.pages import pages
from ferrolb.vip.peers import Peers, read_key
from ferrolb.vip.predecessor import wait_for_ports
from ferrolb.vip.readiness import WITHOUT_ETCD, follow_readiness
from ferrolb.vip.routers import Router

if TYPE_CHECKING:
    from datetime import datetime

    from ferrolb.model import IPAddress, MacAddress
    from ferrolb.protocols.gossip import Keyring
    from ferrolb.vip.options import VipOptions
    from ferrolb.vip.readiness import Result

RENEW_S: Final = 1.0
"""Seconds between two renewals of the virtual IP's lifetime, after which the kernel removes it."""

STOPPING_CHECK_S: Final = 0.05
"""Seconds between two checks of the API server after SIGTERM."""


async def run_vip(options: VipOptions) -> None:
    """Run `ferrolb vip` until cancelled; the event loop must be an `AnsweringLoop`.

    If the API server is ending too, the virtual IP is then handed over. Otherwise it stays on the
    interface until its lifetime in the kernel expires.
    """
    key = read_key(options.key_file)
    _require_capabilities()
    interfaces_changed = asyncio.Event()
    monitor = InterfaceMonitor(lambda _: interfaces_changed.set())
    async with asyncio.TaskGroup() as group:
        monitoring = group.create_task(monitor.run(), name="interfaces")
        await interfaces_changed.wait()
        await wait_for_network(options, monitor)
        await wait_for_ports(options, VipInterface(options, monitor.by_index.values()).node_address)
        with closing(_Program(options, monitor, key)) as program:
            program.start(group)
            try:
                while await interfaces_changed.wait():
                    interfaces_changed.clear()
                    program.follow_interfaces()
            except asyncio.CancelledError:
                if not (
                    monitoring.done() or monitoring.cancelling()
                ):  # a signal, and no failed task
                    await program.stop()
                raise


class _Program:
    def __init__(self, options: VipOptions, monitor: InterfaceMonitor, key: Keyring) -> None:
        self._options = options
        self._monitor = monitor
        self._interface = interface = VipInterface(options, monitor.by_index.values())
        own = interface.node_address
        self._holder = holder = Holder(
            NodeName(str(own)),
            options.addresses,
            inherited=tuple(ip for ip in options.addresses if ip in interface.kernel.addresses),
            is_routed=bool(options.bgp_peers),
            failover_s=options.failover_s,
            lifetime_s=options.lifetime_s,
            chance=random.SystemRandom().random,
            node_at=self._node_at,
            now=now(),
        )
        self._peers = peers = Peers(options, holder, own=own, key=key, act=self._act)
        self._clients = Clients(options.addresses, holder, peers)
        self._echoes = EchoDriver(
            holder.machine,
            peers,
            address_of=peers.addresses.get,
            act=self._act,
            is_own=lambda ip: ip in holder.held,
        )
        self._frames = FrameDriver(holder.announcer, _Uncounted())
        holder.announcer.set_listener(self)
        self._routers = [
            Router(options, ip, node=holder.node, monitor=monitor) for ip in options.bgp_peers
        ]
        self._timer = Timer(self._act)
        self._interface_timer = Timer(self.follow_interfaces)
        self._started = asyncio.Event()
        self._held: tuple[IPAddress, ...] | None = None
        self._has_let_go = False
        self._server_problem = "the API server has not been checked yet"
        self._certificate_end: datetime | None = None

    def start(self, group: asyncio.TaskGroup) -> None:
        options = self._options
        app = pages(
            self._holder,
            options.addresses,
            peers=self._peers,
            problems=self._problems,
            warnings=self._warnings,
            certificate_end=lambda: self._certificate_end,
        )
        listener = bind_socket(*options.listen)
        group.create_task(serve_http(app, listener), name="pages")
        group.create_task(self._frames.run(), name="frames")
        group.create_task(self._peers.listen(), name="gossip")
        group.create_task(self._peers.join(), name="join")
        group.create_task(follow_readiness(options, self._on_check), name="readiness")
        group.create_task(self._clients.run(), name="clients")
        group.create_task(self._keep(group), name="renewal")

    async def stop(self) -> None:
        """Go on for a moment, to hand the virtual IP over if the API server is ending too."""
        self._holder.on_stopping(now=now())
        options = replace(self._options, api_timeout_s=self._options.api_timeout_s / 2)
        checks = follow_readiness(
            options, self._on_last_check, target=WITHOUT_ETCD, pause_s=STOPPING_CHECK_S
        )
        task = asyncio.create_task(checks, name="last checks")
        try:
            may_end = False
            while not may_end:
                may_end = self._holder.may_end(now=now())
                await asyncio.sleep(STOPPING_CHECK_S)  # also at the end, for a BGP withdrawal
        finally:
            task.cancel()
            await asyncio.wait([task])

    def close(self) -> None:
        self._timer.cancel()
        self._interface_timer.cancel()
        self._echoes.close()
        self._clients.close()

    def follow_interfaces(self) -> None:
        interface = self._interface
        before = self._interface.kernel
        interface.follow(self._monitor.by_index.values(), now=now())
        self._interface_timer.set(interface.own_until if interface.own_until < inf else None)
        matching = {n: one for n, one in self._monitor.by_index.items() if one is interface.kernel}
        usable = {} if self._routers else interfaces_for(matching, None)
        self._frames.set_interfaces(usable)
        published = NodeInterface(
            name=interface.kernel.name, mac=interface.kernel.mac, addresses=interface.own
        )
        self._holder.machine.set_interfaces(
            [published] if usable and interface.own else [],
            {matching[n].name: ip for n, ip in default_gateways().items() if n in usable},
            now=now(),
        )
        self._act()
        if (
            self._held and interface.kernel != before
        ):  # another program may have changed the addresses
            interface.write(self._held)

    def on_request(
        self,
        interface: str,
        ip: IPAddress,  # noqa: ARG002 - the listener's signature
        *,
        client: IPAddress,
        now: float,
        **_: object,
    ) -> None:
        """Note a client as a witness. `ferrolb vip` never answers for another node."""
        self._holder.machine.on_client(interface, client, now=now)
        self._act_on_news()

    def on_frame(
        self, interface: str, ip: IPAddress, mac: MacAddress, *, is_answer: bool, now: float
    ) -> None:
        self._holder.machine.on_frame(interface, ip, mac, is_answer=is_answer, now=now)
        self._act_on_news()

    def _act_on_news(self) -> None:
        if self._holder.machine.has_news:  # frames are read while the loop sleeps
            asyncio.get_running_loop().call_soon_threadsafe(self._act)

    async def _keep(self, group: asyncio.TaskGroup) -> None:
        """Start the BGP sessions, then renew the virtual IP and log new problems every second.

        The sessions start only once this node has decided whether it announces the address.
        Otherwise a router would drop the routes that it has kept during a graceful restart.

        If the kernel refuses two renewals in a row, the program exits. One may be refused while a
        network manager applies settings.
        """
        await self._started.wait()
        self._peers.report_start()
        for router in self._routers:
            group.create_task(router.session.run(), name="bgp")
        logged: list[str] = []
        interface = self._interface
        was_refused = False
        while True:
            await asyncio.sleep(RENEW_S)
            self._act()
            if self._held or interface.refusal:
                interface.write(self._holder.held)
            if interface.refusal and was_refused:
                raise StartupError(interface.refusal)
            was_refused = bool(interface.refusal)
            before, logged = logged, self._problems() + self._warnings()
            logged += expiry_warnings(self._certificate_end)
            for problem in logged:
                if problem not in before:
                    get_logger().warning(problem)

    def _on_check(self, result: Result) -> None:
        self._server_problem = result.problem
        self._certificate_end = result.certificate_end or self._certificate_end
        self._holder.on_check(result.check, now=now())
        self._act()

    def _on_last_check(self, result: Result) -> None:
        self._server_problem = result.problem or self._server_problem
        self._holder.on_last_check(result.check, now=now())
        self._act()

    def _act(self) -> None:
        holder = self._holder
        actions = holder.take_actions(now=now())
        if holder.has_started:
            self._follow_holder()
        for action in actions:
            if isinstance(action, Send):
                self._peers.send(action.node, action.data, is_tcp=action.is_tcp)
            else:
                self._frames.probe_through(
                    action.interface, action.ip, action.mac, is_ordinary=action.is_ordinary
                )
        self._frames.announce()
        self._clients.tickle()
        self._echoes.set_timer()
        if (deadline := holder.next_deadline()) < inf:
            self._timer.set_no_later_than(deadline)

    def _follow_holder(self) -> None:
        """Apply the holder's decision to the interface, the routes and the connections."""
        holder = self._holder
        lets_go, self._has_let_go = holder.has_let_go and not self._has_let_go, holder.has_let_go
        if lets_go:
            self._clients.reset()  # the kernel sends resets only from an address that it has
        if holder.held != self._held:
            before, self._held = self._held, holder.held
            self._interface.write(holder.held)
            if before == ():
                self._clients.on_taken()
            for router in self._routers:
                router.announce(holder.held)
            self._started.set()
            server = self._server_problem or holder.server_of(holder.node).summary
            get_logger().info("addresses of this node", ips=[*map(str, holder.held)], server=server)
        if lets_go:
            self._clients.reset()  # some clients have connected again at once

    def _problems(self) -> list[str]:
        """Return why this node cannot serve the API server's virtual IP."""
        holder = self._holder
        name = self._interface.kernel.name
        if not holder.has_started:
            return ["waiting for the other nodes"]
        found = [self._server_problem] if self._server_problem else []
        if not self._routers and not holder.machine.facts[holder.node].interfaces:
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

    def _warnings(self) -> list[str]:
        """Return what will make a later failure worse."""
        found = (*self._peers.warnings(), self._clients.warning)
        return [*filter(None, found)] if self._holder.has_started else []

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
