"""Speakers that run `Ownership` on one virtual clock, in a made-up network, with faults.

The machine with its loops, its datagrams, the election, the announcer and its frames are real.
Made up are kernels, the switch, the API, and the gossip's verdicts, which come as late as
memberlist's.
"""

from collections import defaultdict
from dataclasses import dataclass, replace
from ipaddress import ip_address, ip_network
from math import inf

from tests.support.announcing import ad, ends, make_node, make_view
from tests.support.builders import make_pool, make_service
from tests.support.frames import CLIENT_IP
from tests.support.ownership.fabric import Fabric
from tests.support.ownership.nodes import (
    ANNOTATIONS,
    GATEWAY,
    GATEWAY_MAC,
    WAY_S,
    Network,
    Setup,
)
from tests.support.ownership.process import Process

from ferrolb.decisions.announce import Sharers, addresses_of
from ferrolb.decisions.announce.parts import keyed_parts
from ferrolb.decisions.election import PROTOCOL, Rules, elect
from ferrolb.decisions.liveness import Speaker
from ferrolb.model import FailedInterface
from ferrolb.protocols.records import Facts
from ferrolb.protocols.records.channel import Channel

__all__ = [
    "ANNOTATIONS",
    "GATEWAY",
    "GATEWAY_MAC",
    "WAY_S",
    "Network",
    "Setup",
    "World",
    "add_service",
    "ping_interval_s",
    "started",
    "time_to_move",
]

POOLS = [make_pool("pool", "10.20.128.0/17", "fd00::/112")]
FAILED = FailedInterface(
    name="eth0",
    segments=frozenset(),
    networks=(ip_network("10.20.0.0/16"), ip_network("fd00::/64")),
)
NO_NDP = replace(FAILED, networks=(ip_network("::/0"),), lacks_ndp=True)
TICK_S = 0.1
WATCH_TIMEOUT_S = 60.0
LAUNCH_S = 1.0
"""From the kill of an overdue speaker to its successor. Loading the code alone takes that long."""


@dataclass(frozen=True)
class Api:
    view: object
    endpoints: object
    services: dict
    parts: dict
    groups: dict
    """For each address, those that must be on its node, including itself."""
    sharers: Sharers


class World(Fabric):
    """The cluster: its speakers, their gossip and the API."""

    unattended = ()
    """The nodes whose kernel answers for an address, although their program does not run."""

    def __init__(self, setup):
        super().__init__(setup)
        first = ip_address("10.20.128.1") + setup.seed % 100 * 16
        ips = [str(first + number) for number in range(setup.addresses)]
        groups = [ips] if setup.annotation == "address-count" else [[ip] for ip in ips]
        self.services = [
            make_service(f"s{n}", status=g, local=setup.is_local) for n, g in enumerate(groups)
        ]
        self.rules_in_force = Rules(0)
        """Each rule by which some speaker has decided a Service."""
        self.actions = None
        """A list here collects what the machines ask for."""
        self.disturbances, self.has_clients = 0, False
        """How many faults and edits there have been, and whether new clients keep asking."""
        self.routed_pools = frozenset()
        self.status_notes = defaultdict(dict)
        """By Service and address, what the annotations of its ServiceL2Status say."""
        self.on_api_changed()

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
        facts = {name: Facts(interfaces=(node.port,)) for name, node in self.nodes.items()}
        for node in self.nodes.values():
            process = node.process = Process(self, node, proxy_s=0.0)
            replica = process.machine._replica
            process.members, replica.is_complete = members, True
            process.abilities = dict.fromkeys(members, process.own_abilities)
            replica.facts.update(facts)
            process.presume_ready()
            process.call(process.on_carrier)
            process.machine.on_members(members, now=0.0)
            replica.channel = Channel(node.name, first_sequence=0)
            self.after(0.0, self.update_view, process)
            process.call(process.start)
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

    def able(self, ip):
        """Return the nodes that could serve an address: they deliver, and their speaker knows."""
        return [
            each.node
            for each in self.processes
            if each.should_work
            and all(self.delivers(each.node.name, other) for other in self.api.groups[ip])
            and ip in each.api.groups
            and (each.node.name in each.api.endpoints.nodes or not self.setup.is_local)
        ]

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
        nodes = [
            replace(
                make_node(node.name, resting=bool(node.maintenance)),
                is_cordoned=bool(node.cordoned),
            )
            for node in every
        ]
        view = self.view_of(nodes)
        parts = {
            k: part
            for each in self.services
            for k, part in reversed(keyed_parts(each, view).items())
        }
        groups = {}
        for ips in map(addresses_of, parts.values()):
            group = frozenset(ips).union(*(groups.get(ip, ()) for ip in ips))
            groups |= dict.fromkeys(sorted(group, key=int), group)
        endpoints = ends(*(node.name for node in every if not node.no_endpoint))
        if ending := endpoints.nodes & {node.name for node in every if node.terminating}:
            endpoints = replace(endpoints, terminating=ending, unready=ending, is_draining=True)
        sharers = Sharers(self.endpoints_by_service(endpoints))
        for service in self.services:
            sharers.on_service(service.key, service)
        self.api = Api(
            view, endpoints, {each.key: each for each in self.services}, parts, groups, sharers
        )
        for process in self.processes:
            self.after(self.random.uniform(0.001, 0.05), self.update_view, process)

    def view_of(self, nodes):
        """Return one pool, and one advertisement with the set-up's annotation."""
        view = make_view(ad(), nodes=nodes, pools=POOLS)
        annotated = replace(view.advertisements["pool"][0], **ANNOTATIONS[self.setup.annotation])
        return replace(view, advertisements={"pool": (annotated,)}, routed_pools=self.routed_pools)

    def endpoints_by_service(self, endpoints):
        """Return the function that gives a Service's endpoints. Here, all have the same."""
        return lambda _: endpoints

    def update_view(self, process):
        if process.node.has_api and not process.node.stale:
            process.call(process.on_api, self.api)

    # Speakers and the gossip

    def start_speaker(self, node, proxy_s=0.0):
        if node.process is None and not (node.down or node.stopped):
            node.paused.clear()
            process = node.process = Process(self, node, proxy_s=proxy_s)
            process.call(process.on_carrier)
            self.gossip()
            process.call(process.start)
            self.after(0.02, self.update_view, process)

    def restart_speaker(self, node, seconds):
        """Let a speaker say goodbye and hand over; the next one starts after this time."""
        fault = object()
        node.stopped.add(fault)
        self.after(seconds, self._heal, node, "stopped", fault)
        if node.process:
            node.process.call(node.process.leave)

    def end_program(self, process):
        """Let a process exit by itself; the kubelet starts the next one if that is due."""
        if process.node.process is process:
            self.end_speaker(process.node)
            self.start_speaker(process.node)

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
                and (says_goodbye or self._has_lifeline(other.node, node))
            ):
                other.call(other.on_ended, node.name, says_goodbye)
                other.unheard_since[node.name] = (self.now, 0.0)
                other.members[node.name] = other.members[node.name]._replace(is_suspected=True)
                if says_goodbye:
                    del other.members[node.name]
                other.call(other.on_members)

    def _has_lifeline(self, node, to):
        return node.protocol and to.protocol and self.firewall.connects(node.name, to.name, "tcp")

    def connects(self, node, other):
        """Return whether memberlist's probes succeed: by UDP, by TCP, or through a third node."""
        return (
            self.talks(node, other, "udp")
            or self.talks(node, other, "tcp")
            or any(
                self.talks(node, third, "udp") and self.talks(third, other, "udp")
                for third in self.nodes.values()
                if third.process and not third.paused
            )
        )

    def talks(self, node, other, protocol):
        is_up = (
            node.is_in_cluster and other.is_in_cluster and not (node.no_gossip or other.no_gossip)
        )
        return is_up and self.firewall.connects(node.name, other.name, protocol)

    def _tick(self):
        self.gossip()
        for process in self.processes:
            if process.api is None or process.api.endpoints is not self.api.endpoints:
                self.update_view(process)
            self._follow_watches(process)
        self.after(TICK_S, self._tick)

    def _follow_watches(self, process):
        if process.node.has_api:
            process.api_heard_at = self.now
        elif process.node.refused_api or self.now > process.api_heard_at + WATCH_TIMEOUT_S:
            process.call(process.on_watch_error)

    def gossip(self):
        for process in self.processes:
            if not process.node.paused:
                known = process.members, process.abilities, process.failures, process.findings
                before = [*map(dict, known)]
                for node in self.nodes.values():
                    self._judge_member(process, node)
                if [*known] != before:
                    process.call(process.on_members)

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
                members[name] = Speaker(
                    node.protocol, is_starting=other.is_starting, has_api=other.has_api
                )
                process.abilities[name] = other.own_abilities
                process.failures[name] = _failures_of(node)
                process.findings[name] = other.own_findings
        elif name in members:
            new = (self.now, self.random.uniform(1.0, 2.5))
            since, wait_s = process.unheard_since.setdefault(name, new)
            if self.now >= since + wait_s + 4.0:
                del members[name]
                process.rejoin_at[name] = (other, self.random.uniform(0.0, 5.0))
            elif self.now >= since + wait_s:
                members[name] = members[name]._replace(is_suspected=True)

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
        if effect in {"no_endpoint", "terminating", "maintenance", "cordoned"}:
            self.on_api_changed()
        elif effect in {"down", "stopped"} and process:
            self.end_speaker(node)
            self.after(LAUNCH_S, self.start_speaker, node)
        elif effect in {"down", "stopped"}:
            self.start_speaker(node, proxy_s=2.0 if effect == "down" else 0.0)
        elif effect == "paused" and process and not node.paused:
            process.resume()
        elif effect in {"no_carrier", "no_ndp"} and process:
            process.call(process.on_carrier)
            self.after(WAY_S, self.gossip)


def _failures_of(node):
    if node.has_second_card and node.process.has_failed_link():
        return (FAILED,)
    return (NO_NDP,) if node.no_ndp else ()


def started(**setup):
    """Return a cluster at rest, its first address, and that one's nodes, the owner first."""
    world = World(Setup(**setup)).start()
    world.run(3.0 + world.random.random())
    world.moves.clear()
    ip = world.addresses[0]
    names = dict.fromkeys((world.cache[ip], *elect(ip, world.nodes, scores={})))
    return world, ip, [world.nodes[name] for name in names]


def ping_interval_s(failover_s):
    """Return for how long a death may go unnoticed."""
    return min(max(failover_s / 6, 0.1), 0.5)


def time_to_move(world, ip, *, within_s):
    began = world.now
    world.run(within_s)
    return next((at - began for at, moved, _, _ in world.moves if moved == ip), inf)


def add_service(world, *ips):
    service = make_service(f"new{len(world.services)}", status=ips, local=True, from_pool="pool")
    world.services.append(service)
    world.on_api_changed()
    return addresses_of(service)
