"""A story with `--drop-dead-endpoints`: speakers report, and a controller outside them judges."""

from collections import defaultdict
from itertools import combinations
from math import inf
from typing import NamedTuple

from tests.support.endpoint_slices import slice_of
from tests.support.ownership.run import Run

from ferrolb.decisions.dead_nodes import Verdicts, pods_to_mark

STEP_S = 0.05

NEWS_S = 0.2
"""A node's return reaches the controller by the next echo, and then by a write."""

SLICE_LAG_S = 1
"""A mark shows in the EndpointSlices after this time."""


class Mark(NamedTuple):
    at: float
    node: str
    reached_by: list
    """The node's watchers whose pings would have been answered for `NEWS_S`."""
    emptied: list
    """The Services that have lost their last ready endpoint. Each pair of nodes has one."""


class MarkingRun(Run):
    def __init__(self, story):
        super().__init__(story)
        self.marks = []
        self._verdicts = Verdicts()
        self._met = defaultdict(frozenset)
        self._cut_at = {}
        self._marked_at = {}
        self.at(0.0, self._step)

    def _step(self):
        working = [each for each in self.processes if each.has_decided and each.should_work]
        for process in working:
            self._report(process)
        for name in self._verdicts.named:
            cut = (each for each in working if not self._reaches(each.node, self.nodes[name]))
            self._cut_at |= {(each, name): self.now for each in cut}
        for name in self._verdicts.suspects(now=self.now):
            if self._verdicts.witness_of_death(name, now=self.now):
                emptied = [*self._mark_pods(name)]
                self._verdicts.close(name)
                self.marks.append(Mark(self.time, name, self._reaching(working, name), emptied))
        self.after(STEP_S, self._step)

    def _mark_pods(self, dead):
        """Yield the Services that this leaves without a ready Pod. No kubelet undoes a mark."""
        for pair in combinations(self.nodes, 2):
            marked_at = self._marked_at.setdefault(pair, {})
            ready = [node for node in pair if self.now < marked_at.get(node, inf) + SLICE_LAG_S]
            slices = [slice_of("web", ready)]
            if pods_to_mark(slices, node=dead, services={"web"}, silent=self._verdicts.named):
                marked_at[dead] = self.now
            if marked_at.keys() == {*pair}:
                yield pair

    def _report(self, process):
        nodes = process.machine.nodes
        if not self._met[process].issuperset(process.members):
            self._met[process] = self._met[process].union(process.members)
            nodes.watch_also(self._met[process])
            process.act()
        if process.node.has_api:
            report = nodes.silence_report(has_flows=True)
            self._verdicts.on_report(process.node.name, report, now=self.now)

    def _reaches(self, node, other):
        ways = ["echo"] if node.no_gossip or other.no_gossip else ["echo", "tcp"]
        is_open = any(self.firewall.connects(node.name, other.name, way) for way in ways)
        return is_open and node.is_in_cluster and other.is_in_cluster

    def _reaching(self, working, name):
        watchers = (each for each in working if name in each.machine.nodes.watched)
        return [
            each.node.name
            for each in watchers
            if self._cut_at.get((each, name), -inf) < self.now - NEWS_S
        ]


def marks_of(story, *, quiet_s=8):
    """Play a story until some time after its last change."""
    run = MarkingRun(story)
    edges = (at for step in story.steps for at in (step.at, step.end) if at < inf)
    run.play(until=max(0, *edges) + quiet_s)
    return run.marks
