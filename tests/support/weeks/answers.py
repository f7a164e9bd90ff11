"""Asks `ferrolb status` and `ferrolb get services` throughout a week, and judges their answers.

- While a Service's clients are served and its Pods are healthy, its state is not a bad one. Routes
  that are about to expire, because their speakers have crashed or hang, do not count as serving.
- No finding blames a healthy node. Maintenance and a cordon are no faults.
- `ALARM_S` after a speaker has detected a fault that lasts, the headline is not green.
- Each bad state says why.
"""

import asyncio
from math import inf

from tests.support.weeks import shrinker, week
from tests.support.weeks.api_view import ApiView
from tests.support.weeks.generator import story_at
from tests.support.weeks.judge import TICK_S
from tests.support.weeks.machines import Trouble
from tests.support.weeks.outcome import Fault
from tests.support.weeks.story import Kind

from ferrolb.diagnostics.collect import ApiSource, SnapshotReader, read_everything
from ferrolb.diagnostics.explain import ServiceCounts, Verdicts, cluster_status
from ferrolb.diagnostics.report import Severity
from ferrolb.diagnostics.rows import service_rows
from ferrolb.platform import clock

__all__ = ["faults_of", "show", "shrink", "story_at"]

ALARM_S = 5.0
CALM_S = 5.0
"""How long a node or a Service may still be blamed after its trouble has ended."""

CHANGED_S = 0.5
UNCHANGED_S = 4.0
"""The pause between two samples if some object has changed, and if none has."""

_GOOD_STATES = ("announced", "starting")
_PLANNED = (Trouble.MAINTENANCE, Trouble.CORDONED)
_FAULTS = tuple(trouble for trouble in Trouble if trouble not in _PLANNED)
_ABOUT_PAIRS = ("gossipBlocked", "announcedTwice")
"""Findings that name both ends of a broken path, of which one may be healthy."""

_SILENT = "a node has been silent for the failover time"
_SESSION_LOST = "BGP session down"


def faults_of(story):
    """Return the details of each wrong answer, by its kind. Other judges see to the clients."""
    faults = week.play(story, log_level="warning", onlooker=Onlooker).faults
    return {name: text for name, text in faults.items() if name in _OWN_FAULTS}


def show(story):
    return week.show(story, log_level="warning", onlooker=Onlooker)


def shrink(story, fault):
    return shrinker.shrink(story, fault, find=faults_of)


_OWN_FAULTS = (
    Fault.BLAMED_NODE,
    Fault.BLAMED_SERVICE,
    Fault.GREEN_HEADLINE,
    Fault.NO_REASON,
    Fault.EXCEPTION,
)


class Onlooker:
    """An administrator who keeps asking. `say` adds a line to the week's course."""

    def __init__(self, world, outcome, say):
        self._world = world
        self._outcome = outcome
        self._say = say
        self._api = ApiView(world)
        self._troubled_at = {}
        """When each node's name and each workload was last not healthy."""
        self._detections = {}
        """Since when a speaker could tell of a fault, by its node and the fault's test."""
        self._told = {}

    def on_log(self, node, line):
        """Note a fault that a speaker has detected."""
        if line["event"] == _SILENT:
            self._detections.setdefault((node, self._is_silent, line["node"]), clock.now())
        elif line["event"] == _SESSION_LOST:
            self._detections.setdefault((node, self._lacks_session, node), clock.now())

    async def run(self):
        server = self._world.cluster.server
        asked_at, version, has_news = -inf, 0, False
        while True:
            await asyncio.sleep(TICK_S)
            self._follow_troubles()
            is_due = self._follow_detections()
            if self._world.machines.is_api_down:
                continue
            has_news |= self._api.follow_kubelets() or server.version != version
            if is_due or clock.now() >= asked_at + (CHANGED_S if has_news else UNCHANGED_S):
                asked_at, version, has_news = clock.now(), server.version, False
                await self._ask()

    # What is true

    def _is_silent(self, node):
        machine = self._world.machines[node]
        return machine.is_silent and not machine.has(Trouble.REMOVED)

    def _lacks_session(self, node):
        return node not in self._world.cluster.router.sessions

    def _follow_troubles(self):
        world = self._world
        world.segment.read_frames()  # the answers know of a move since the last tick
        now = clock.now()
        for name, machine in world.machines.items():
            is_up = machine.is_working and not (machine.is_blind or self._lacks_session(name))
            if machine.has(*_FAULTS) or machine.lacks_tunnel_to or not is_up:
                self._troubled_at[name] = now
        for workload in world.workloads:
            if not self._is_served(workload):
                self._troubled_at[workload] = now

    def _is_served(self, workload):
        """Return whether every request reaches a Pod, and no Pod is on a node that is gone."""
        world = self._world
        serving = world.serving(workload)
        clients = world.clients_of(workload)
        ways = [world.entrances(workload), *([clients.answers, {clients.owner}] if clients else [])]
        if clients and len(clients.answers) > 1:
            return False
        is_stranded = any(world.machines[node].is_silent for node in workload.listed)
        is_expiring = not clients and all(map(self._has_failed_speaker, world.entrances(workload)))
        return all(way and way <= serving for way in ways) and not (is_stranded or is_expiring)

    def _has_failed_speaker(self, node):
        """Return whether a node's routes last only until the router's timer notices a failure."""
        machine = self._world.machines[node]
        has_crashed = any(
            (one.kind, one.target) == (Kind.CRASH, node) for one in self._world.ongoing
        )
        return machine.has(Trouble.PAUSED) or (has_crashed and machine.has(Trouble.NO_SPEAKER))

    def _is_healthy(self, subject):
        return clock.now() > self._troubled_at.get(subject, -inf) + CALM_S

    def _follow_detections(self):
        """Forget what has ended, or a cut-off node has seen. Return whether a fault is overdue."""
        now = clock.now()
        for key in list(self._detections):
            witness, lasts, node = key
            machine = self._world.machines[witness]
            if not lasts(node) or machine.has(Trouble.NO_SPEAKER) or machine.is_silent:
                del self._detections[key]
            elif machine.is_blind:
                self._detections[key] = now
        return any(0 <= now - since - ALARM_S < TICK_S for since in self._detections.values())

    # What is said

    async def _ask(self):
        """Let both commands share one reading and diagnosis, as the web page does."""
        decisions = await read_everything(SnapshotReader(ApiSource(self._api)))
        counts = ServiceCounts(decisions)
        self._judge_status(cluster_status(decisions, service_counts=counts))
        self._judge_list([row.as_json() for row in service_rows(Verdicts(counts)).values()])

    def _judge_status(self, answer):
        self._tell("status", f"{answer.tone}: {answer.verdict}")
        for (witness, _, node), since in self._detections.items():
            if answer.tone is Severity.OK and clock.now() >= since + ALARM_S:
                self._fail(Fault.GREEN_HEADLINE, f"{witness} knows of a fault of {node}")
        for finding in answer.details["findings"]:
            if finding["severity"] == Severity.ERROR:
                self._judge_blame(finding)
        for pool, nodes in answer.details["failover"].items():
            for node in filter(self._is_fit, nodes["notServing"]):
                self._fail(Fault.BLAMED_NODE, f"{node} is said not to serve pool {pool}")

    def _is_fit(self, node):
        return self._is_healthy(node) and node not in self._world.story.unreachable

    def _judge_blame(self, finding):
        named = [name.partition("/") for name in finding["objects"]]
        nodes = [name for kind, _, name in named if kind == "node"]
        healthy = [*filter(self._is_healthy, nodes)]
        is_of_service = any(kind == "service" for kind, _, _ in named)
        has_culprit = finding["code"] in _ABOUT_PAIRS and healthy != nodes
        if healthy and not (is_of_service or has_culprit):
            self._fail(Fault.BLAMED_NODE, f"{finding['code']}: {finding['text']}")

    def _judge_list(self, items):
        rows = {item["name"]: item for item in items}
        for workload in self._world.workloads:
            for row in filter(None, map(rows.get, workload.protocols)):
                text = f"{row['state']}: {row['code']}: {row['why']}"
                self._tell(row["name"], text)
                if row["state"] in _GOOD_STATES:
                    continue
                if self._is_healthy(workload):
                    self._fail(Fault.BLAMED_SERVICE, f"{row['name']} is {text}")
                if not row["why"]:
                    self._fail(Fault.NO_REASON, f"{row['name']} is {text}")

    def _tell(self, subject, text):
        if self._told.get(subject) != text:
            self._told[subject] = text
            self._say(f"    ferrolb says of {subject}: {text}")

    def _fail(self, fault, details):
        if fault not in self._outcome.faults:
            self._outcome.fail(fault, self._say(f"FAULT: {fault}: {details}"))
