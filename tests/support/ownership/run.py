"""Plays a story, and notes what clients see. Times count from the story's `at 0`."""

from collections import defaultdict
from ipaddress import ip_address
from itertools import count
from math import inf
from typing import NamedTuple

from tests.support.ownership.events import begin
from tests.support.ownership_world import World

from ferrolb.decisions.announce import addresses_of

WARM_UP_S = 7.0
"""Speakers start, siblings part, and the first announcements end."""

ASK_S = 0.47
"""Between two new `clients` of an address. Each repeats its request every second until served."""

ARPING_S = 2.1
"""Between two requests of `arping`, which asks again although it has an answer."""

CLIENTS = {4: ip_address("10.20.64.0"), 6: ip_address("fe80::1:0")}


class Move(NamedTuple):
    at: float
    ip: object
    old: str | None
    new: str
    offered_until: float
    """Until when the former node's speaker had named a successor."""


class Asked(NamedTuple):
    at: float
    ip: object
    first_at: float
    """Since when this client has been asking in vain, although some node could serve."""
    answers: set
    senders: list


class Layout(NamedTuple):
    """The Services from some time on."""

    at: float
    groups: dict
    """For each address, those that must be on its node, including itself."""
    siblings: dict
    """For each address, the others of its family in its Services."""


class Run(World):
    def __init__(self, story):
        super().__init__(story.setup)
        self.story = story
        self.changes, self.asked, self.layouts = [], [], [Layout(-inf, {}, {})]
        self._clients = count(1)

    @property
    def time(self):
        return self.now - WARM_UP_S

    @property
    def groups(self):
        return self.layouts[-1].groups

    def play(self):
        """Run until the last step has begun or ended."""
        steps = self.story.steps
        for step in steps:
            self.at(max(WARM_UP_S + step.at, 0.0), self._begin, step)
        self.start(apart_s=self.random.uniform(0.01, 0.1))
        edges = [edge for step in steps for edge in (step.at, step.end) if edge < inf]
        self.run(max((0.0, *edges)) - self.time)

    def layout_at(self, at):
        return next(each for each in reversed(self.layouts) if each.at <= at)

    def is_able(self, node, ip):
        """Return whether a node could deliver the traffic of an address and its group."""
        if self.setup.is_local:
            has_endpoint = not node.no_endpoint
        else:
            has_endpoint = not all(each.no_endpoint for each in self.nodes.values())
        lacks_ndp = node.no_ndp and any(each.version == 6 for each in self.groups[ip])
        return node.is_reachable and has_endpoint and not lacks_ndp

    def ask_once(self):
        """Let a new client ask for each address."""
        for ip in self.groups:
            self.request(ip, CLIENTS[ip.version] + next(self._clients))

    def _begin(self, step):
        begin(self, step, step.end - self.time)
        if step.kind == "service":
            self._note_layout()
        elif step.kind in {"clients", "arping"}:
            self.at(WARM_UP_S - 1 - self.random.random(), self._ask_all, step.kind)

    def _note_layout(self):
        groups, siblings = {}, defaultdict(set)
        for ips in map(addresses_of, self.api.parts.values()):
            group = frozenset(ips).union(*(groups.get(ip, ()) for ip in ips))
            groups |= dict.fromkeys(sorted(group, key=int), group)
        for ips in map(addresses_of, self.services):
            for ip in ips:
                siblings[ip] |= {each for each in ips if each.version == ip.version} - {ip}
        for ip in self.groups.keys() - groups.keys():
            self.statuses.pop(ip, None)
        self.layouts.append(Layout(self.time, groups, siblings))

    def _learn(self, ip, node):
        if (old := self.cache.get(ip)) != node.name:
            until = self.offered_until.get((ip, old), -inf) - WARM_UP_S
            self.changes.append(Move(self.time, ip, old, node.name, until))
        super()._learn(ip, node)

    def _ask_all(self, kind):
        for ip in self.groups:
            number = next(self._clients) if kind == "clients" else 0
            self._ask(ip, CLIENTS[ip.version] + number, self.time)
        self.after(ASK_S if kind == "clients" else ARPING_S, self._ask_all, kind)

    def _ask(self, ip, client, first_at):
        if ip not in self.groups:
            return
        if not any(_is_working(each) and self.is_able(each.node, ip) for each in self.processes):
            first_at = self.time + 1
        request = self.request(ip, client)
        self.asked.append(Asked(self.time, ip, first_at, request.answers, request.senders))
        if client != CLIENTS[ip.version]:
            reachable = {name for name, node in self.nodes.items() if node.is_reachable}
            self.after(1.0, self._repeat, request, reachable, first_at)

    def _repeat(self, request, reachable, first_at):
        if reachable.isdisjoint(request.answers):
            self._ask(request.ip, request.client, first_at)


def _is_working(process):
    return process.has_decided and not (process.node.paused or process.is_leaving)
