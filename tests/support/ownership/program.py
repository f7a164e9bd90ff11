"""What a simulated speaker and a simulated `ferrolb vip` share: a loop, a link and the gossip."""

import asyncio
from functools import partial
from ipaddress import IPv6Address
from math import inf

from tests.support.ownership.loop import ProcessLoop
from tests.support.ownership.nodes import GATEWAY, GOSSIP_PORT

from ferrolb.decisions.election import MARK, Findings, Report, with_report
from ferrolb.decisions.failover import LostLinks
from ferrolb.decisions.liveness import FailoverTimes
from ferrolb.platform.clock import Timer
from ferrolb.protocols.arp_ndp import Interface

LINK = 2
"""The index of each node's `eth0`."""


class Program:
    """A subclass adds a `machine`, an `announcer`, its `listener`, and the `on_…` methods."""

    port = GOSSIP_PORT

    def __init__(self, world, node):
        self.world, self.node = world, node
        self.loop = ProcessLoop(self)
        self.call, self.resume = self.loop.call, self.loop.resume
        setup = world.setup
        is_other_kind = setup.other_failover_s and [*world.nodes].index(node.name) % 2
        long_s = setup.other_failover_s if is_other_kind else setup.failover_s
        self.times = FailoverTimes(long_s, setup.short_failover_s or long_s)
        self._links = LostLinks()
        report = Report(
            protocol=node.protocol,
            keeps_connections=setup.keeps_connections,
            cordon_is_maintenance=setup.cordon_is_maintenance or None,
        )
        self.own_abilities = with_report(MARK, report)
        """Its gossip metadata. Protocol 0 is `--failover-profile=metallb`."""
        self.members, self.unheard_since, self.rejoin_at = {}, {}, {}
        self.abilities = {}
        """The words by which each member has said in the gossip which rules it knows."""
        self.failures = {}
        """The failed interfaces that each speaker has last reported in the gossip."""
        self.findings, self.own_findings = {}, Findings()
        self.api, self.api_heard_at = None, world.now
        self.is_starting = self.has_api = True
        self.is_leaving = False
        self.heard = set()
        """The hosts that have answered ARP in this round of the forwarding check."""
        self._frame_timer = Timer(self.announce)

    @property
    def answers_for(self):
        """The addresses for which a request would now get this node's own MAC address."""
        is_silent = self.node.paused or not self.node.is_reachable or self.announcer.choice.muted
        held = {} if is_silent else self.announcer.addresses
        return {ip: held[ip] for ip in held if ip.version == 4} if self.node.no_ndp else held

    def deliver(self, method, *arguments, **words):
        """Call a method of the machine with the time, and carry out what follows."""
        self._soon(partial(self._deliver, method, *arguments, **words))

    def act(self):
        self._soon(self._act)

    def _soon(self, callback):
        if asyncio._get_running_loop() is self.loop:
            callback()
        else:
            self.call(callback)

    def _deliver(self, method, *arguments, **words):
        method(*arguments, **words, now=self.world.now)
        self._act()

    async def until(self, condition, limit_s=inf):
        until = self.world.now + limit_s
        while not condition() and self.world.now < until:  # noqa: ASYNC110 - nothing signals it
            await asyncio.sleep(0.01)

    # The link, as `FrameDriver` serves it

    @property
    def ports(self):
        return [] if self.node.no_carrier else [self.node.port]

    @property
    def gateways(self):
        return {port.name: GATEWAY for port in self.ports if self.world.setup.has_gateway}

    def follow_carrier(self):
        node = self.node
        link = Interface(
            index=LINK,
            name=node.port.name,
            mac=node.mac,
            link_local=None if node.no_ndp else IPv6Address(b"\xfe\x80" + bytes(8) + node.mac),
            ipv4=next((own.ip for own in node.port.addresses if own.version == 4), None),
            has_arp=True,
            has_ndp=not node.no_ndp,
        )
        self.announcer.set_interfaces({} if node.no_carrier else {LINK: link}, now=self.world.now)
        self.wake()

    def has_failed_link(self):
        """Return whether the card has been without a carrier, or then muted, for too long."""
        name, times = self.node.port.name, self.times
        self._links.follow(
            {port.name: port for port in self.ports},
            unplugged={name} if self.node.no_carrier else set(),
            muted=self.announcer.choice.muted,
            wait_s=times.harmless_s if self.world.setup.is_move_harmless else times.long_s,
            now=self.world.now,
        )
        return name not in self._links.working

    def announce(self):
        for sent in self.announcer.frames_to_send(now=self.world.now):
            self.world.claim(self.node, sent)
        if (due := self.announcer.next_deadline()) is not None:
            self._frame_timer.set_no_later_than(due)

    def wake(self):
        self.loop.call_soon(self.announce)

    def probe_through(self, name, ip, mac, *, is_ordinary):
        for sent in self.announcer.probes_through(name, ip, mac, is_ordinary=is_ordinary):
            self.world.probe(self.node, sent, mac)

    def answer(self, replies):
        for sent in replies:
            self.world.reply(self.node, sent, self.world.request_answered_by(sent))

    def on_foreign_frame(self, ip, mac, is_answer):
        self.listener.on_frame("eth0", ip, mac, is_answer=is_answer, now=self.world.now)

    # The gossip's port

    def is_present(self, name):
        return name in self.members and not self.members[name].is_suspected

    def send(self, name, data, *, is_tcp):
        self.world.send(self.node, self.world.nodes[name], data, is_tcp=is_tcp)

    def ping(self, name):
        if other := self.world.nodes[name].process:
            self.world.datagram(self.node, other.node, other.call, other.on_ping, self)

    def on_ping(self, asker):
        self.world.datagram(self.node, asker.node, asker.call, asker.on_heard, self.node.name)
