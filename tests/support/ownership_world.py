"""Speakers that run `Ownership` on one virtual clock, in a made-up network, with faults.

The machine, its datagrams, the election and the announcer's schedule are the real ones. Made up are
kernels, the switch, the API, and the gossip's verdicts, which come as late as memberlist's.
"""

import heapq
from collections import deque
from dataclasses import dataclass, field, replace
from enum import StrEnum
from ipaddress import IPv6Address, ip_address, ip_interface
from itertools import count
from math import inf
from random import Random

from tests.support.announcing import ad, ends, make_node, make_view
from tests.support.builders import make_pool, make_service

from ferrolb.decisions.announce import Announce, addresses_of, keyed_parts
from ferrolb.decisions.ownership import (
    PROTOCOL,
    AnnounceAgain,
    Decide,
    Echo,
    Ownership,
    Probe,
    Send,
    Speaker,
)
from ferrolb.model import MacAddress, NodeName
from ferrolb.protocols.arp_ndp import Announcer, ArpBudget, Interface
from ferrolb.protocols.records import Channel, Facts, Port

GATEWAY, GATEWAY_MAC = ip_address("10.20.0.1"), MacAddress(bytes.fromhex("02ff00000001"))
POOLS = [make_pool("pool", "10.20.128.0/17", "fd00::/112")]
WAY_S = 0.0003
PASS_S = 0.0005
TICK_S = 0.1

ANNOTATIONS = {
    "none": {},
    "failback=never": {"failback_s": inf},
    "failback=2s": {"failback_s": 2.0},
    "spread": {"is_spread": True},
    "spread, failback=immediate": {"is_spread": True, "evens_out": True},
    "address-count": {},
}


class Network(StrEnum):
    PLAIN = "plain switch"
    SUPPRESSING = "ARP suppression"
    """Only unicast frames pass between nodes. The switch answers probes, also for the dead."""
    ISOLATED = "isolated ports"
    """No frame passes between nodes; IP goes through the router."""


@dataclass(frozen=True, kw_only=True)
class Setup:
    nodes: int = 3
    annotation: str = "none"
    network: Network = Network.PLAIN
    addresses: int = 3
    has_gateway: bool = True
    failover_s: float = 0.3
    grace_s: float = 60.0
    seed: int = 0


@dataclass(eq=False)
class Node:
    """A machine. Each set holds the faults that have that effect now, so they may overlap."""

    name: NodeName
    mac: MacAddress
    port: Port
    process: "Process | None" = None
    protocol: int = PROTOCOL
    answers_echoes: bool = True
    down: set = field(default_factory=set)
    """It is off."""
    cut: set = field(default_factory=set)
    """Nothing passes its port."""
    no_carrier: set = field(default_factory=set)
    no_gossip: set = field(default_factory=set)
    no_api: set = field(default_factory=set)
    paused: set = field(default_factory=set)
    stopped: set = field(default_factory=set)
    no_endpoint: set = field(default_factory=set)
    maintenance: set = field(default_factory=set)
    arp_times: deque = field(default_factory=lambda: deque(maxlen=64))
    most_arp: int = 0
    """The most ARP frames that it has sent in a second, besides answers to clients."""

    @property
    def is_reachable(self):
        return not (self.down or self.cut or self.no_carrier)


class Process:
    """A speaker: it passes events to the machine and carries out its actions."""

    def __init__(self, world, node, *, proxy_s):
        self.world, self.node, setup = world, node, world.setup
        budget = self.budget = ArpBudget()
        self.announcer = Announcer(refresh_s=0, budget=budget)
        self.machine = Ownership(
            node.name,
            failover_s=setup.failover_s,
            grace_s=setup.grace_s,
            budget=budget,
            chance=world.random.random,
            node_at=lambda mac: world.by_mac[mac].name if mac in world.by_mac else None,
            now=world.now,
        )
        self.members, self.unheard_since, self.rejoin_at = {}, {}, {}
        self.api = None
        self.ready_at = world.now + proxy_s
        self.has_decided, self.is_starting = False, True
        self.queue, self.rechecks, self.backlog = {}, {}, []
        self.decisions = {}
        self.timer_at = inf
        self.has_pass = False

    def deliver(self, call, *args, **words):
        """Call a method with the time, when this process runs."""
        if self.node.process is not self:
            return
        if self.node.paused:
            self.backlog.append((call, args, words))
            return
        call(*args, **words, now=self.world.now)
        self.act()

    def resume(self):
        """Sockets are read before timers fire."""
        backlog, self.backlog = self.backlog, []
        for call, args, words in backlog:
            call(*args, **words, now=self.world.now)
        self.act()

    def carry_out(self, actions, now):
        world, node = self.world, self.node
        for action in actions:
            match action:
                case Echo():
                    world.echo(self, action)
                case Send(to, data):
                    world.send(node, world.nodes[to], data)
                case Decide(keys):
                    self.queue |= dict.fromkeys(keys)
                case Probe(_, ip, mac):
                    world.probe(node, ip, mac)
                case AnnounceAgain(addresses):
                    for ip in addresses:
                        self.announcer.insist(ip, now=now)

    def act(self):
        world, node, now = self.world, self.node, self.world.now
        self.carry_out(self.machine.take_actions(now=now), now)
        if self.machine.has_records and not self.has_decided and self.api:
            self.queue |= dict.fromkeys(self.api.parts)
        if (self.queue or not self.has_decided) and self.api and not self.has_pass:
            self.has_pass = True
            wait_s = PASS_S if self.queue else 0.01
            world.after(wait_s, self.deliver, self.make_passes)
        if (due := self.announcer.next_deadline()) is not None and due <= now:
            for frame in self.announcer.frames_to_send(now=now):
                world.claim(node, frame.ip)
            due = self.announcer.next_deadline()
        due = min(self.machine.next_deadline(), due or inf, *self.rechecks.values())
        if due < self.timer_at:
            self.timer_at = due
            world.at(max(due, now + 1e-5), self.wake, due)

    def wake(self, due):
        if due == self.timer_at:
            self.deliver(self.on_timer)

    def on_timer(self, *, now):
        self.timer_at = inf
        for key in [key for key, at in self.rechecks.items() if at <= now]:
            del self.rechecks[key]
            self.queue[key] = None

    def make_passes(self, *, now):
        keys, self.queue, self.has_pass = self.queue, {}, False
        for key in keys:
            part = self.api.parts.get(key)
            decision = self.machine.decide(key, part, self.api.endpoints, self.api.view, now=now)
            self.decisions[key] = decision
            if isinstance(decision, Announce):
                held = dict.fromkeys(decision.addresses, decision.interfaces)
                self.announcer.announce(key, held, now=now)
            else:
                self.announcer.withdraw(key, now=now)
            self.rechecks.pop(key, None)
            if decision.recheck_at is not None:
                self.rechecks[key] = decision.recheck_at
        if self.machine.has_records and not self.has_decided and keys.keys() >= set(self.api.parts):
            self.has_decided = True
            self.machine.on_decided()

    def on_api(self, api, *, now):
        if self.api is None:
            for ip, name in self.world.statuses.items():
                self.machine.on_reported(ip, name, now=now)
        self.queue |= dict.fromkeys((*api.parts, *self.decisions))
        self.api = replace(api, view=replace(api.view, members=frozenset(self.members)))

    def on_reachable_api(self, is_reachable, *, now):
        self.machine.set_api(is_reachable=is_reachable)

    def on_members(self, *, now):
        self.machine.on_members(dict(self.members), now=now)
        if self.api is not None:
            self.on_api(self.api, now=now)

    def on_carrier(self, *, now):
        node, has_carrier = self.node, not self.node.no_carrier
        link_local = IPv6Address(b"\xfe\x80" + bytes(8) + node.mac)
        link = Interface(
            index=2, name="eth0", mac=node.mac, link_local=link_local, has_arp=True, has_ndp=True
        )
        self.announcer.set_interfaces({2: link} if has_carrier else {}, now=now)
        gateways = {"eth0": GATEWAY} if self.world.setup.has_gateway and has_carrier else {}
        self.machine.set_ports([node.port] if has_carrier else [], gateways, now=now)

    def on_request(self, request, *, now):
        words = {"client": request.client, "is_broadcast": True, "now": now}
        mac = self.machine.on_request("eth0", request.ip, **words)
        if request.ip in self.announcer.addresses:
            mac = self.node.mac
        is_stale = now - request.sent_at > 0.25  # the announcer answers none that waited so long
        if mac is not None and not is_stale and self.world.passes(self.node):
            self.world.after(WAY_S, self.world.on_answer, request, mac)

    def on_probe(self, asker, ip, *, now):
        if ip in self.announcer.addresses:
            self.world.count_arp(self.node, ip)
            self.budget.on_answered("eth0", now=now)
            if self.world.passes(self.node):
                self.world.tell(asker, ip, self.node.mac, is_answer=True)

    def on_ping(self, asker, *, now):
        if self.world.passes(self.node, asker.node, is_gossip=True):
            reply = (asker.machine.on_echo_reply, self.node.name, None)
            self.world.after(WAY_S, lambda: asker.deliver(*reply, by_kernel=False))


@dataclass(frozen=True)
class Api:
    view: object
    endpoints: object
    parts: dict


@dataclass(eq=False)
class Request:
    """A client's broadcast, and the MAC addresses that it gets."""

    ip: object
    client: object
    sent_at: float
    answers: set = field(default_factory=set)


class World:
    """The cluster. `moves` has each change of the node that the router sends an address to."""

    def __init__(self, setup):
        self.setup, self.random = setup, Random(setup.seed)
        self.now, self.loss = 0.0, 0.0
        self._events, self._order = [], count()
        self.nodes = {}
        for number in range(1, setup.nodes + 1):
            name, mac = NodeName(f"n{number}"), MacAddress(b"\x02\xfe\x00\x00" + number.to_bytes(2))
            own = ip_interface(f"{GATEWAY + 1 + number}/16")
            self.nodes[name] = Node(name, mac, Port(name="eth0", mac=mac, addresses=(own,)))
        self.by_mac = {node.mac: node for node in self.nodes.values()}
        self.by_ip = {node.port.addresses[0].ip: node for node in self.nodes.values()}
        first = ip_address("10.20.128.1") + setup.seed % 100 * 16
        ips = [str(first + number) for number in range(setup.addresses)]
        groups = [ips] if setup.annotation == "address-count" else [[ip] for ip in ips]
        self.services = [make_service(f"s{n}", status=g, local=True) for n, g in enumerate(groups)]
        self.hosts = {GATEWAY: GATEWAY_MAC} if setup.has_gateway else {}
        self.is_proxy_arp = False
        self.drops_stand_ins = False
        self.cache, self.statuses, self.moves = {}, {}, []
        self.on_api_changed()

    # Time

    def at(self, when, call, *args):
        heapq.heappush(self._events, (when, next(self._order), call, args))

    def after(self, wait_s, call, *args):
        self.at(self.now + wait_s, call, *args)

    def run(self, seconds):
        until = self.now + seconds
        while self._events and self._events[0][0] <= until:
            self.now, _, call, args = heapq.heappop(self._events)
            call(*args)
        self.now = until

    def start(self, *, apart_s=0.05):
        """Start all speakers, and let them come to rest."""
        for number, node in enumerate(self.nodes.values()):
            self.at(number * apart_s, self.start_speaker, node)
        self.at(0.0, self._tick)
        self.run(len(self.nodes) * apart_s + 3.0)
        self.moves.clear()
        return self

    def start_acquainted(self):
        """Start with speakers that know each other, and a gossip that never notices anything.

        A thousand speakers would else exchange a million datagrams, which takes many minutes here.
        """
        members = dict.fromkeys(self.nodes, Speaker(PROTOCOL))
        facts = {name: Facts(ports=(node.port,)) for name, node in self.nodes.items()}
        for node in self.nodes.values():
            process = node.process = Process(self, node, proxy_s=0.0)
            replica = process.machine._replica
            process.members, replica.is_complete = members, True
            replica.facts.update(facts)
            process.on_carrier(now=0.0)
            process.on_members(now=0.0)
            replica.channel = Channel(node.name, first_sequence=0)
            self.after(0.0, self.update_view, process)
        self.run(0.5 + self.random.random())
        self.moves.clear()
        return self

    # What a test looks at

    @property
    def addresses(self):
        return [ip for service in self.services for ip in addresses_of(service)]

    @property
    def processes(self):
        return [node.process for node in self.nodes.values() if node.process]

    def announcers(self, ip):
        return [one.node.name for one in self.processes if ip in one.announcer.addresses]

    # The API

    def on_api_changed(self):
        every = self.nodes.values()
        nodes = [make_node(node.name, resting=bool(node.maintenance)) for node in every]
        view = make_view(ad(), nodes=nodes, pools=POOLS)
        annotated = replace(view.advertisements["pool"][0], **ANNOTATIONS[self.setup.annotation])
        view = replace(view, advertisements={"pool": (annotated,)})
        parts = {k: part for one in self.services for k, part in keyed_parts(one, view).items()}
        self.api = Api(view, ends(*(node.name for node in every if not node.no_endpoint)), parts)
        for process in self.processes:
            self.after(self.random.uniform(0.001, 0.05), self.update_view, process)

    def update_view(self, process):
        if not process.node.no_api and process.node.is_reachable:
            process.deliver(process.on_api, self.api)

    # Speakers and the gossip

    def start_speaker(self, node, proxy_s=0.0):
        if node.process is None and not (node.down or node.stopped):
            node.paused.clear()
            process = node.process = Process(self, node, proxy_s=proxy_s)
            process.deliver(process.on_carrier)
            self._gossip()
            self.after(0.02, self.update_view, process)

    def end_speaker(self, node, *, says_goodbye=False):
        """End a process. Its kernel closes the lifelines, unless it has died too."""
        node.process = None
        for other in self.processes:
            if node.name in other.members and self.connects(node, other.node):
                other.deliver(other.machine.on_ended, node.name)
                other.unheard_since[node.name] = (self.now, 0.0)
                other.members[node.name] = other.members[node.name]._replace(is_suspected=True)
                if says_goodbye:
                    del other.members[node.name]
                other.deliver(other.on_members)

    def connects(self, node, other):
        return node.is_reachable and other.is_reachable and not (node.no_gossip or other.no_gossip)

    def _tick(self):
        self._gossip()
        for process in self.processes:
            if process.api is None or process.api.endpoints is not self.api.endpoints:
                self.update_view(process)
        self.after(TICK_S, self._tick)

    def _gossip(self):
        for process in self.processes:
            process.is_starting &= not (process.has_decided and self.now >= process.ready_at)
        for process in self.processes:
            if not process.node.paused:
                before = dict(process.members)
                for node in self.nodes.values():
                    self._judge_member(process, node)
                if process.members != before:
                    process.deliver(process.on_members)

    def _judge_member(self, process, node):
        """Suspect after 1 to 2.5 s, declare dead 4 s later, and rejoin within 5 s."""
        name, members, other = node.name, process.members, node.process
        if other is process or (other and not node.paused and self.connects(node, process.node)):
            process.unheard_since.pop(name, None)
            was_declared_dead, wait_s = process.rejoin_at.get(name, (None, 0.0))
            if was_declared_dead is other and wait_s > 0:
                process.rejoin_at[name] = (other, wait_s - TICK_S)
            else:
                members[name] = Speaker(node.protocol, is_starting=other.is_starting)
        elif name in members:
            new = (self.now, self.random.uniform(1.0, 2.5))
            since, wait_s = process.unheard_since.setdefault(name, new)
            if self.now >= since + wait_s + 4.0:
                del members[name]
                process.rejoin_at[name] = (other, self.random.uniform(0.0, 5.0))
            elif self.now >= since + wait_s:
                members[name] = members[name]._replace(is_suspected=True)

    # The network

    def passes(self, *nodes, is_gossip=False):
        """Return whether a packet gets through the ports of these nodes."""
        return all(
            node.is_reachable
            and not (is_gossip and node.no_gossip)
            and not (self.loss and self.random.random() < self.loss)
            for node in nodes
        )

    def send(self, node, to, data):
        if (process := to.process) and self.passes(node, to, is_gossip=True):
            self.after(WAY_S, process.deliver, process.machine.on_datagram, data)

    def echo(self, asker, echo):
        node = self.nodes[echo.node]
        if node.answers_echoes and self.passes(asker.node, node, node, asker.node):
            reply = (asker.machine.on_echo_reply, echo.node, echo.address)
            self.after(2 * WAY_S, lambda: asker.deliver(*reply, by_kernel=True))
        if echo.with_ping and node.process and self.passes(asker.node, node, is_gossip=True):
            self.after(WAY_S, node.process.deliver, node.process.on_ping, asker)

    def count_arp(self, node, ip):
        if ip.version == 4:
            node.arp_times.append(self.now)
            node.most_arp = max(node.most_arp, sum(at >= self.now - 1 for at in node.arp_times))

    def tell(self, node, ip, mac, *, is_answer):
        """Deliver a frame in which a host says that it has an address."""
        if (process := node.process) and self.passes(node):
            frame = (process.machine.on_frame, "eth0", ip, mac)
            self.after(WAY_S, lambda: process.deliver(*frame, is_answer=is_answer))

    def claim(self, node, ip):
        self.count_arp(node, ip)
        if not self.passes(node):
            return
        self._learn(ip, node)
        if not node.no_api:
            self.statuses[ip] = node.name
        for other in self.nodes.values() if self.setup.network is Network.PLAIN else ():
            if other is not node:
                self.tell(other, ip, node.mac, is_answer=False)

    def probe(self, node, ip, mac):
        self.count_arp(node, ip)
        network = self.setup.network
        if not self.passes(node):
            return
        if mac is None and (ip in self.hosts or self.is_proxy_arp):
            self.tell(node, ip, self.hosts.get(ip, GATEWAY_MAC), is_answer=True)
        if mac is None and network is Network.SUPPRESSING and ip in self.cache:
            self.tell(node, ip, self.nodes[self.cache[ip]].mac, is_answer=True)
        if network is Network.ISOLATED or (mac is None and network is Network.SUPPRESSING):
            return
        for other in self.nodes.values() if mac is None else [self.by_mac[mac]]:
            if self.by_ip.get(ip) is other and self.passes(other, other):
                self.tell(node, ip, other.mac, is_answer=True)
            elif other is not node and other.process and self.passes(other):
                self.after(WAY_S, other.process.deliver, other.process.on_probe, node, ip)

    def request(self, ip, client):
        """Let a client ask for an address; the answers arrive within a millisecond."""
        request = Request(ip, client, self.now)
        self.hosts[client] = GATEWAY_MAC
        for process in self.processes:
            if self.passes(process.node):
                self.after(WAY_S, process.deliver, process.on_request, request)
        return request

    def on_answer(self, request, mac):
        node = self.by_mac[mac]
        is_own = node.process is not None and request.ip in node.process.announcer.addresses
        if is_own or not self.drops_stand_ins:
            request.answers.add(node.name)

    def _learn(self, ip, node):
        if self.cache.get(ip) != node.name:
            self.moves.append((self.now, ip, self.cache.get(ip), node.name))
            self.cache[ip] = node.name

    # Faults

    def strike(self, node, effect, seconds=inf):
        """Add a fault to one of a node's sets, and take it away after some time."""
        fault = object()
        getattr(node, effect).add(fault)
        self._on_struck(node, effect)
        if seconds < inf:
            self.after(seconds, self._heal, node, effect, fault)

    def _heal(self, node, effect, fault):
        if fault in getattr(node, effect):
            getattr(node, effect).remove(fault)
            self._on_struck(node, effect)

    def _on_struck(self, node, effect):
        process = node.process
        if effect in {"no_endpoint", "maintenance"}:
            self.on_api_changed()
        elif effect in {"down", "stopped"} and process:
            self.end_speaker(node)
        elif effect in {"down", "stopped"}:
            self.start_speaker(node, proxy_s=2.0 if effect == "down" else 0.0)
        elif effect == "paused" and process and not node.paused:
            process.resume()
        elif effect == "no_carrier" and process:
            process.deliver(process.on_carrier)
        elif effect == "no_api" and process:
            self.after(3.0 if node.no_api else 0.1, self._tell_api, process)

    def _tell_api(self, process):
        process.deliver(process.on_reachable_api, not process.node.no_api)
