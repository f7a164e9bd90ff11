"""Speakers that run `Ownership` on one virtual clock, in a made-up network, with faults.

The machine, its datagrams, the election, the announcer and its frames are real. Made up are
kernels, the switch, the API, and the gossip's verdicts, which come as late as memberlist's.
"""

import heapq
from collections import deque
from dataclasses import dataclass, field, replace
from enum import StrEnum
from ipaddress import IPv6Address, ip_address, ip_interface, ip_network
from itertools import count
from math import inf
from random import Random
from typing import assert_never

from tests.support.announcing import ad, ends, make_node, make_view
from tests.support.builders import make_pool, make_service
from tests.support.frames import CLIENT_IP, question_of_client

from ferrolb.decisions.announce import HEAD_START_S, Announce, addresses_of, keyed_parts
from ferrolb.decisions.election import MARK, PROTOCOL, Report, elect, with_report
from ferrolb.decisions.failover import (
    AnnounceAgain,
    CheckApi,
    Decide,
    Mute,
    NodeSilent,
    Ownership,
    Probe,
    ReadMarks,
    Send,
    Speaker,
    Withdraw,
)
from ferrolb.model import FailedInterface, Fitness, MacAddress, NodeName
from ferrolb.platform.net.answering import STALL_S
from ferrolb.protocols.arp_ndp import (
    Announcer,
    ArpBudget,
    Claimed,
    Interface,
    Reply,
    decode_arp,
    decode_nd,
)
from ferrolb.protocols.records import Channel, Facts, Port
from ferrolb.speaker.interfaces.handover import HANDOVER_S
from ferrolb.speaker.layer2.fitness import TOGETHER_S
from ferrolb.speaker.members.api_check import ANSWER_S, PAUSE_S
from ferrolb.speaker.members.membership import JOIN_PATIENCE_S
from ferrolb.speaker.members.node_checks import CHECK_S

GATEWAY, GATEWAY_MAC = ip_address("10.20.0.1"), MacAddress(bytes.fromhex("02ff00000001"))
POOLS = [make_pool("pool", "10.20.128.0/17", "fd00::/112")]
FAILED = FailedInterface(name="eth0", segments=frozenset(), networks=(ip_network("10.20.0.0/16"),))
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
    has_second_card: bool = False
    """The gossip and the API use another card than the clients, and that one never fails."""
    protocol: int = PROTOCOL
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
    has_second_card: bool = False
    answers_echoes: bool = True
    is_cordoned: bool = False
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

    @property
    def is_in_cluster(self):
        return not self.down if self.has_second_card else self.is_reachable

    @property
    def has_api(self):
        return self.is_in_cluster and not self.no_api


class Process:
    """A speaker. It calls the machine as `speaker.program` and `speaker.members` do.

    Their tasks are generators here, which yield the seconds that they sleep.
    """

    def __init__(self, world, node, *, proxy_s):
        self.world, self.node, setup = world, node, world.setup
        budget = ArpBudget()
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
        self.announcer.set_listener(self.machine)
        self.members, self.unheard_since, self.rejoin_at = {}, {}, {}
        self.api = None
        self.ready_at = world.now + proxy_s
        self.makes_passes = self.has_decided = self.is_leaving = False
        self.is_starting = True
        self.queue, self.rechecks, self.backlog = {}, {}, []
        self.decisions = {}
        self.timer_at = inf
        self.has_pass = self.is_api_asked = False
        self.tasks = {}

    def deliver(self, call, *args, **words):
        """Call a method with the time, when this process runs."""
        if self._call(call, args, words):
            self.act()

    def read(self, call, *args, **words):
        """The same for frames and echoes, after which a speaker acts only if there is news."""
        if self._call(call, args, words) and self.machine.has_news:
            self.act()

    def _call(self, call, args, words):
        if self.node.process is not self:
            return False
        if self.node.paused:
            self.backlog.append((call, args, words))
            return False
        call(*args, **words, now=self.world.now)
        return True

    def resume(self):
        """Sockets are read before timers fire."""
        backlog, self.backlog = self.backlog, []
        for call, args, words in backlog:
            call(*args, **words, now=self.world.now)
        self.act()

    # Tasks

    def spawn(self, task):
        """Run a task, unless it runs already."""
        if task not in self.tasks:
            self.tasks[task] = task()
            self.world.after(0.0, self.deliver, self._step, task)

    def _step(self, task, *, now):
        if (wait_s := next(self.tasks[task], None)) is None:
            del self.tasks[task]
        else:
            self.world.at(now + wait_s, self.deliver, self._step, task)

    def _until(self, condition, limit_s=inf):
        until = self.world.now + limit_s
        while not condition() and self.world.now < until:
            yield 0.01

    def start(self):
        world, machine = self.world, self.machine
        yield from self._until(lambda: self.api)
        yield from self._until(lambda: len(self.members) > 1, JOIN_PATIENCE_S)
        machine.on_joined(now=world.now)
        yield from self._until(lambda: machine.has_records)
        if is_plain := machine.is_plain:
            yield from self._report_start()
        else:
            for ip, name in world.statuses.items():
                machine.on_reported(ip, name, now=world.now)
        self.makes_passes = True
        yield from self._until(lambda: not self.queue)
        if not is_plain:
            yield from self._report_start()
        if not self.is_leaving:
            machine.on_decided()
            self.has_decided = True

    def _report_start(self):
        is_first = all(member.is_starting for member in self.members.values())
        self.spawn(self._await_proxy)
        if is_first:
            yield from self._until(lambda: self._starting() <= {self.node.name}, TOGETHER_S)
        yield HEAD_START_S

    def _await_proxy(self):
        if self.is_starting:
            yield max(self.ready_at - self.world.now, 0.0)
            self.is_starting = False
            self.machine.set_mark(with_report(MARK, Report(protocol=self.node.protocol)))
            self.world.after(WAY_S, self.world.gossip)

    def _starting(self):
        return frozenset(name for name, member in self.members.items() if member.is_starting)

    def leave(self):
        self.is_leaving = True
        self.machine.on_leaving()
        self.world.tell_of_end(self.node, says_goodbye=True)
        yield from self._until(lambda: not self.announcer.addresses, HANDOVER_S)
        self.world.after(0.0, self.world.end_speaker, self.node)

    def _check_api(self):
        while self.is_api_asked:
            self.is_api_asked = False
            yield from self._until(lambda: self.node.has_api, ANSWER_S)
            while not self.node.has_api:
                self.machine.set_api(is_reachable=False)
                yield PAUSE_S
                yield from self._until(lambda: self.node.has_api, ANSWER_S)
            yield PAUSE_S
            self.machine.set_api(is_reachable=True)

    def _check_nodes(self):
        while absent := self.machine.absent_owners():
            for name, has_ended in sorted(absent.items()):
                node = self.world.nodes[name]
                if not has_ended:
                    if node.process or not self.world.connects(self.node, node):
                        continue
                    self.machine.on_ended(name, now=self.world.now)
                if node.is_cordoned and not self.is_present(name):
                    self.machine.on_going_down(name)
            yield CHECK_S

    def is_present(self, name):
        return name in self.members and not self.members[name].is_suspected

    # Actions and passes

    def carry_out(self, action, now):  # noqa: C901, PLR0912 - a case for each action
        world, node, announcer = self.world, self.node, self.announcer
        if world.actions is not None:
            world.actions.append(action)
        match action:
            case Send(to, data):
                world.send(node, world.nodes[to], data)
            case Decide(keys):
                self.queue |= dict.fromkeys(self.decisions if keys is None else keys)
            case Withdraw(key):
                announcer.withdraw(key, now=now)
            case Mute(interfaces):
                announcer.mute(interfaces, now=now)
            case Probe(name, ip, mac, is_ordinary):
                for sent in announcer.probes_through(name, ip, mac, is_ordinary=is_ordinary):
                    world.probe(node, sent, mac)
            case AnnounceAgain(addresses):
                for ip in addresses:
                    announcer.insist(ip, now=now)
            case CheckApi():
                self.is_api_asked = True
                self.spawn(self._check_api)
            case ReadMarks() | NodeSilent():
                pass  # no mark is long here, and nothing is logged
            case _:
                assert_never(action)

    def act(self):
        world, node, now = self.world, self.node, self.world.now
        for echo in self.machine.take_echoes(now=now):
            world.echo(self, echo)
        for action in self.machine.take_actions(now=now):
            self.carry_out(action, now)
        if self.queue and self.makes_passes and not self.has_pass:
            self.has_pass = True
            world.after(PASS_S, self.deliver, self.make_passes)
        if (due := self.announcer.next_deadline()) is not None and due <= now:
            for sent in self.announcer.frames_to_send(now=now):
                world.claim(node, sent)
            due = self.announcer.next_deadline()
        due = min(
            self.machine.next_deadline(),
            self.machine.next_echo(),
            due or inf,
            *self.rechecks.values(),
        )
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
        for key in () if self.is_leaving else keys:
            part = self.api.parts.get(key)
            self.announcer.reach.watch(key, () if part is None else addresses_of(part))
            decision = self.machine.decide(key, part, self.api.endpoints, self.api.view, now=now)
            self._follow(key, decision, now)
            self.rechecks.pop(key, None)
            if decision.recheck_at is not None:
                self.rechecks[key] = decision.recheck_at
        if self.machine.absent_owners():
            self.spawn(self._check_nodes)

    def _follow(self, key, decision, now):
        before, self.decisions[key] = self.decisions.get(key), decision
        if not isinstance(decision, Announce):
            self.announcer.withdraw(key, now=now)
            return
        held = dict.fromkeys(decision.addresses, decision.interfaces)
        self.announcer.announce(key, held, now=now)
        if decision.successor and not (isinstance(before, Announce) and before.successor):
            for ip in held:
                self.announcer.expect_successor(ip, now=now)

    # Events

    def on_api(self, api, *, now):
        self.queue |= dict.fromkeys((*api.parts, *self.decisions))
        fitness = replace(api.view.fitness, starting=self._starting())
        view = replace(api.view, members=frozenset(self.members), fitness=fitness)
        self.api = replace(api, view=view)

    def on_members(self, *, now):
        if not self.is_leaving:
            self.machine.on_members(dict(self.members), now=now)
            if self.api is not None:
                self.on_api(self.api, now=now)

    def on_carrier(self, *, now):
        node, has_carrier = self.node, not self.node.no_carrier
        link = Interface(
            index=2,
            name="eth0",
            mac=node.mac,
            link_local=IPv6Address(b"\xfe\x80" + bytes(8) + node.mac),
            ipv4=node.port.addresses[0].ip,
            has_arp=True,
            has_ndp=True,
        )
        self.announcer.set_interfaces({2: link} if has_carrier else {}, now=now)
        gateways = {"eth0": GATEWAY} if self.world.setup.has_gateway and has_carrier else {}
        self.machine.set_ports([node.port] if has_carrier else [], gateways, now=now)

    def on_frame(self, frame, sender, sent_at, *, now):
        """Take a frame of another `Node`, or of a client's `Request`."""
        announcer = self.announcer
        judge = announcer.on_stale_frame if now - sent_at > STALL_S else announcer.on_frame
        outcome = judge(2, frame, now=now)
        if isinstance(outcome, Claimed):
            for action in self.machine.take_actions(now=now):
                self.carry_out(action, now)
            self.world.after(0.0, self.deliver, self.on_timer)
            for key in announcer.holders(outcome.ip) if self.is_leaving else ():
                announcer.withdraw(key, now=now)
            outcome = outcome.reply if announcer.holders(outcome.ip) else None
        if isinstance(outcome, Reply):
            self.world.reply(self.node, outcome, sender)

    def on_ping(self, asker, *, now):
        if self.world.routes(self.node, asker.node, is_gossip=True):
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
            port = Port(name="eth0", mac=mac, addresses=(own,))
            self.nodes[name] = Node(
                name, mac, port, protocol=setup.protocol, has_second_card=setup.has_second_card
            )
        self.by_mac = {node.mac: node for node in self.nodes.values()}
        self.by_ip = {node.port.addresses[0].ip: node for node in self.nodes.values()}
        first = ip_address("10.20.128.1") + setup.seed % 100 * 16
        ips = [str(first + number) for number in range(setup.addresses)]
        groups = [ips] if setup.annotation == "address-count" else [[ip] for ip in ips]
        self.services = [make_service(f"s{n}", status=g, local=True) for n, g in enumerate(groups)]
        self.hosts = {GATEWAY: GATEWAY_MAC} if setup.has_gateway else {}
        self.is_proxy_arp = False
        self.drops_stand_ins = False
        self.actions = None
        """A list here collects what the machines ask for."""
        self.routed_pools = frozenset()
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
            process.is_starting = False
            self.after(0.0, self.update_view, process)
            process.spawn(process.start)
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
        return [each.node.name for each in self.processes if ip in each.announcer.addresses]

    def answers(self, ip):
        """Return the nodes that a client is sent to."""
        request = self.request(ip, CLIENT_IP)
        self.run(0.001)
        return set(request.answers)

    # The API

    def on_api_changed(self):
        every = self.nodes.values()
        nodes = [make_node(node.name, resting=bool(node.maintenance)) for node in every]
        view = make_view(ad(), nodes=nodes, pools=POOLS)
        annotated = replace(view.advertisements["pool"][0], **ANNOTATIONS[self.setup.annotation])
        unplugged = (node for node in every if node.no_carrier and node.has_second_card)
        fitness = Fitness(failed={node.name: (FAILED,) for node in unplugged if node.process})
        view = replace(
            view,
            advertisements={"pool": (annotated,)},
            fitness=fitness,
            routed_pools=self.routed_pools,
        )
        parts = {k: part for each in self.services for k, part in keyed_parts(each, view).items()}
        self.api = Api(view, ends(*(node.name for node in every if not node.no_endpoint)), parts)
        for process in self.processes:
            self.after(self.random.uniform(0.001, 0.05), self.update_view, process)

    def update_view(self, process):
        if process.node.has_api:
            process.deliver(process.on_api, self.api)

    # Speakers and the gossip

    def start_speaker(self, node, proxy_s=0.0):
        if node.process is None and not (node.down or node.stopped):
            node.paused.clear()
            process = node.process = Process(self, node, proxy_s=proxy_s)
            process.deliver(process.on_carrier)
            self.gossip()
            process.spawn(process.start)
            self.after(0.02, self.update_view, process)

    def restart_speaker(self, node, seconds):
        """Let a speaker say goodbye and hand over; the next one starts after this time."""
        fault = object()
        node.stopped.add(fault)
        self.after(seconds, self._heal, node, "stopped", fault)
        if node.process:
            node.process.spawn(node.process.leave)

    def end_speaker(self, node):
        """End a process. Its kernel closes the lifelines, unless it has died too."""
        node.process = None
        self.tell_of_end(node, says_goodbye=False)

    def tell_of_end(self, node, *, says_goodbye):
        for other in self.processes:
            if (
                other.node is not node
                and node.name in other.members
                and self.connects(node, other.node)
            ):
                other.deliver(other.machine.on_ended, node.name)
                other.unheard_since[node.name] = (self.now, 0.0)
                other.members[node.name] = other.members[node.name]._replace(is_suspected=True)
                if says_goodbye:
                    del other.members[node.name]
                other.deliver(other.on_members)

    def connects(self, node, other):
        return (
            node.is_in_cluster and other.is_in_cluster and not (node.no_gossip or other.no_gossip)
        )

    def _tick(self):
        self.gossip()
        for process in self.processes:
            if process.api is None or process.api.endpoints is not self.api.endpoints:
                self.update_view(process)
        self.after(TICK_S, self._tick)

    def gossip(self):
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
        is_up = other and not (node.paused or other.is_leaving)
        if other is process or (is_up and self.connects(node, process.node)):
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

    def passes(self, node):
        """Return whether a frame gets through a node's port on the clients' segment."""
        return node.is_reachable and not self._is_lost()

    def routes(self, *nodes, is_gossip=False):
        """Return whether a packet gets through these nodes' ports on the cluster's network."""
        return all(
            node.is_in_cluster and not (is_gossip and node.no_gossip) and not self._is_lost()
            for node in nodes
        )

    def _is_lost(self):
        return self.loss and self.random.random() < self.loss

    def send(self, node, to, data):
        if (process := to.process) and self.routes(node, to, is_gossip=True):
            self.after(WAY_S, process.deliver, process.machine.on_datagram, data)

    def echo(self, asker, echo):
        node = self.nodes[echo.node]
        way = (asker.node, node, node, asker.node)
        reply = (asker.machine.on_echo_reply, echo.node, echo.address)
        if node.answers_echoes and all(map(self.passes if echo.address else self.routes, way)):
            self.after(2 * WAY_S, lambda: asker.read(*reply, by_kernel=True))
        if not echo.with_ping:
            return
        if not asker.is_present(node.name):
            if self.routes(*way, is_gossip=True):  # its kernel accepts or refuses a connection
                self.after(2 * WAY_S, lambda: asker.deliver(*reply, by_kernel=False))
        elif node.process and self.routes(asker.node, node, is_gossip=True):
            self.after(WAY_S, node.process.deliver, node.process.on_ping, asker)

    def count_arp(self, node, ip):
        if ip.version == 4:
            node.arp_times.append(self.now)
            node.most_arp = max(node.most_arp, sum(at >= self.now - 1 for at in node.arp_times))

    def tell(self, node, ip, mac, *, is_answer):
        """Deliver a frame in which a host that is no speaker says that it has an address."""
        if (process := node.process) and self.passes(node):
            frame = (process.machine.on_frame, "eth0", ip, mac)
            self.after(WAY_S, lambda: process.read(*frame, is_answer=is_answer))

    def carry(self, frame, sender, to):
        if to is not sender and (process := to.process) and self.passes(to):
            self.after(WAY_S, process.read, process.on_frame, frame, sender, self.now)

    def claim(self, node, sent):
        ip = sent.ip
        self.count_arp(node, ip)
        if not self.passes(node):
            return
        self._learn(ip, node)
        if not node.no_api:
            self.statuses[ip] = node.name
        for other in self.nodes.values() if self.setup.network is Network.PLAIN else ():
            self.carry(sent.frame, node, other)

    def probe(self, node, sent, mac):
        ip = sent.ip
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
            if self.by_ip.get(ip) is other and self.passes(other) and self.passes(other):
                self.tell(node, ip, other.mac, is_answer=True)
            else:
                self.carry(sent.frame, node, other)

    def request(self, ip, client):
        """Let a client ask for an address; the answers arrive within a millisecond."""
        request = Request(ip, client)
        self.hosts[client] = GATEWAY_MAC
        frame = question_of_client(ip, client)
        for node in self.nodes.values():
            self.carry(frame, request, node)
        return request

    def reply(self, node, reply, to):
        if isinstance(to, Node):
            self.count_arp(node, reply.ip)
            if self.passes(node):
                self.carry(reply.frame, node, to)
        elif self.passes(node):
            is_arp = reply.ip.version == 4
            mac = (
                decode_arp(reply.frame).sender_mac if is_arp else decode_nd(reply.frame).link_layer
            )
            if mac == node.mac or not self.drops_stand_ins:
                to.answers.add(self.by_mac[mac].name)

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
        elif effect in {"down", "stopped"}:
            if process:
                self.end_speaker(node)
            self.start_speaker(node, proxy_s=2.0 if effect == "down" else 0.0)
        elif effect == "paused" and process and not node.paused:
            process.resume()
        elif effect == "no_carrier" and process:
            process.deliver(process.on_carrier)
            if node.has_second_card:
                self.on_api_changed()


def started(**setup):
    """Return a cluster at rest, its first address, and that one's nodes, the owner first."""
    world = World(Setup(**setup)).start()
    world.run(3.0 + world.random.random())
    world.moves.clear()
    ip = world.addresses[0]
    names = dict.fromkeys((world.cache[ip], *elect(ip, world.nodes, scores={})))
    return world, ip, [world.nodes[name] for name in names]


def time_to_move(world, ip, *, within_s):
    began = world.now
    world.run(within_s)
    return next((at - began for at, moved, _, _ in world.moves if moved == ip), inf)


def add_service(world, *ips):
    service = make_service(f"new{len(world.services)}", status=ips, local=True, from_pool="pool")
    world.services.append(service)
    world.on_api_changed()
    return addresses_of(service)
