"""Speakers that run the forwarding check on a virtual clock. Metadata and election are real.

An address is simply on the first node of the election; `ownership_world` has the handovers.
"""

from collections import Counter
from dataclasses import dataclass, field, replace
from ipaddress import ip_address, ip_interface
from random import Random

from tests.support.announcing import ad, ends, make_node, make_view
from tests.support.builders import make_pool, make_service

from ferrolb.decisions.announce import judge
from ferrolb.decisions.election import MARK, PROTOCOL, Report, fitness_of, read_report, with_report
from ferrolb.decisions.forwarding import (
    ROUND_S,
    ForwardingCheck,
    HostQuery,
    Peer,
    PodQuery,
    Sign,
    Target,
)
from ferrolb.model import FaultCause
from ferrolb.protocols.arp_ndp import ArpBudget
from ferrolb.protocols.records import NodeInterface

ROUTER = ip_address("10.20.0.1")
STEP_S = 0.125

FAULTS = {
    "no-forwarding": FaultCause.FORWARDING,
    "no-overlay": FaultCause.PODS,
    "no-rules": FaultCause.PROBES,
    "forward-drop": FaultCause.PROBES,
    "no-vlan": FaultCause.SEGMENT,
}


@dataclass
class App:
    """A Service with one Pod on each of its `homes`."""

    ip: object
    homes: tuple
    is_local: bool = False
    port: int = 80
    is_sticky: bool = False
    hung: set = field(default_factory=set)
    refused: set = field(default_factory=set)
    """The probers that a policy drops."""


@dataclass
class Node:
    name: str
    interface: NodeInterface
    due: float
    check: ForwardingCheck = None
    faults: set = field(default_factory=set)
    loss: float = 0.0
    is_old: bool = False
    answers: list = field(default_factory=list)
    signs_at: float = -9.0
    has_rested: bool = False


class World:
    def __init__(self, nodes, *, seed=0, may_move=True):
        self.random, self.now, self.may_move = Random(seed), 0.0, may_move
        self.nodes, self.apps, self.metadata, self.owners = {}, {}, {}, {}
        self.moves, self.queries, self.maintenance = Counter(), Counter(), set()
        self.ever_named = set()
        for _ in range(nodes):
            self.add_node()

    def add_node(self):
        number = len(self.nodes) + 1
        own = (ip_interface(f"10.20.1.{number}/16"), ip_interface(f"fd00::1:{number}/64"))
        interface = NodeInterface(name="eth1", mac=bytes([2, 0, 0, 0, 0, number]), addresses=own)
        self.nodes[f"n{number}"] = Node(f"n{number}", interface, self.now + self.random.random())
        self.start(f"n{number}")

    def add(self, *homes, count=1, version=4, **fields):
        """Add Services, and return the last."""
        for _ in range(count):
            ip = ip_address("10.20.128.1" if version == 4 else "fd00::1") + len(self.apps)
            self.apps[ip] = App(ip, homes, **fields)
        for node in self._running:
            self._set_targets(node)
        self.elect()
        return self.apps[ip]

    def stop(self, name):
        self.nodes[name].check = None
        self._gossip()

    def start(self, name):
        node = self.nodes[name]
        node.answers, node.signs_at = [], -9.0
        node.check = ForwardingCheck(
            name,
            announced=lambda: {ip for ip, owner in self.owners.items() if owner == name},
            hosts_of=lambda _: [ROUTER],
            budget=ArpBudget(),
        )
        self._set_targets(node)
        self._tell(node)
        self._gossip()

    def run(self, seconds):
        for _ in range(round(seconds / STEP_S)):
            self.now += STEP_S
            for node in (each for each in self._running if each.due <= self.now):
                self._step(node)

    def named(self):
        """Return the causes that each node reports to users."""
        faults = {node.name: node.check.findings.faults for node in self._running}
        causes = {name: {f.cause for f in own if f.is_confirmed} for name, own in faults.items()}
        return {name: own for name, own in causes.items() if own}

    def elect(self):
        nodes = [make_node(name, resting=name in self.maintenance) for name in self.nodes]
        view = make_view(ad(), nodes=nodes, pools=[make_pool("p", "10.20.128.0/17", "fd00::/112")])
        view = replace(view, members=frozenset(self.metadata), fitness=fitness_of(self.metadata))
        for ip, app in self.apps.items():
            service = make_service("s", status=[str(ip)], local=app.is_local)
            leader = judge(service, ends(*app.homes), view, now=self.now).verdict.leader
            self.moves += Counter({ip: self.owners.get(ip, leader) != leader})
            self.owners[ip] = leader

    @property
    def _running(self):
        return [node for node in self.nodes.values() if node.check]

    def _set_targets(self, node):
        targets = (
            Target(ip, "p", "eth1", app.port, frozenset(app.homes), app.is_local)._replace(
                is_sticky=app.is_sticky,
                own_pod=PodQuery(ip, 80) if node.name in app.homes else None,
            )
            for ip, app in self.apps.items()
        )
        node.check.set_targets({target.ip: target for target in targets})

    def _step(self, node):
        check, node.due = node.check, self.now + ROUND_S
        node.has_rested = not node.has_rested and all(node.answers) and check.is_resting
        if node.has_rested or node.is_old:
            return
        if check.has_trouble or self.now >= node.signs_at + 2:
            node.signs_at = self.now
            for fault in ("no-forwarding", "no-overlay"):
                is_good = node.faults.isdisjoint({fault, f"seemingly {fault}"})
                check.signs.on_readings(FAULTS[fault], {Sign(FAULTS[fault]): is_good})
        queries = check.step(node.answers, now=self.now)
        self.queries[node.name] += len(queries)
        node.answers = [self._answer(node, query) for query in queries]
        if check.findings != read_report(self.metadata[node.name]).findings:
            self._gossip()

    def _gossip(self):
        before = set(self.metadata), fitness_of(self.metadata)
        self.metadata = {
            node.name: with_report(
                MARK,
                Report(
                    protocol=PROTOCOL, knows_serving=not node.is_old, findings=node.check.findings
                ),
            )
            for node in self._running
        }
        for node in self._running:
            self._tell(node)
        self.ever_named |= self.named().keys()
        if before != (set(self.metadata), fitness_of(self.metadata)):
            self.elect()

    def _tell(self, node):
        reports = {name: read_report(text) for name, text in self.metadata.items()}
        peers = {
            name: Peer([self.nodes[name].interface], report.findings, report.knows_serving)
            for name, report in reports.items()
            if name != node.name
        }
        node.check.set_cluster([node.interface], peers, may_move=self.may_move)

    def _crosses(self, *nodes):
        """Return whether a packet and its answer pass the switch ports of these nodes."""
        return all(self.random.random() >= node.loss for node in 2 * nodes)

    def _answer(self, node, query):
        if isinstance(query, PodQuery):
            return node.name not in self.apps[query.ip].hung
        if "no-vlan" in node.faults or not self._crosses(node):
            return False
        if isinstance(query, HostQuery):
            return True
        via, app = self.nodes[f"n{query.mac[-1]}"], self.apps[query.ip]
        choice = query.mac[-1] if app.is_sticky else self.random.randrange(60)
        home = via if app.is_local else self.nodes[app.homes[choice % len(app.homes)]]
        if (
            node.name in app.refused
            or home.name in app.hung
            or via.faults & {"no-vlan", "no-rules", app.ip}
        ):
            return False
        needed = {"no-forwarding", "forward-drop", *(() if home is via else ["no-overlay"])}
        way = (via,) if home is via else (via, via, home)
        return needed.isdisjoint(via.faults | home.faults) and self._crosses(*way)
