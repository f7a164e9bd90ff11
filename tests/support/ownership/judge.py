"""Judges a story by what docs/failover.md promises its clients.

A story fails if, without one of the manual's `limits`:

- an address that some node could serve is unserved for more than the failover time and `MARGIN_S`;
- two nodes answer for an address for more than `TWICE_S`;
- an address moves although only speakers have restarted;
- anything is unserved, answered twice or moving `QUIET_S` after the last change;
- a freed address stays announced, or a Service's IPv4 and IPv6 addresses end up on different nodes;
- a node in maintenance keeps an address needlessly;
- a node sends too many ARP frames.

If a limit excuses harm to the end, the story is played again with all faults ending there.
Then everything must recover.

A node counts as able to serve at most 3 s after its speaker has read the API, even if that speaker
never becomes ready.
"""

import traceback
from dataclasses import replace
from functools import cached_property
from math import inf

from tests.support.ownership.events import is_fault
from tests.support.ownership.limits import HANG_S, LIMITS, Breach
from tests.support.ownership.nodes import ANNOTATIONS
from tests.support.ownership.process import START_S
from tests.support.ownership.run import Run, Sighting

MARGIN_S = 2.5
"""For the 2 s after which a successor that does not act is passed over, and for the next ping."""

TWICE_S = 2.0
"""Two speakers that announce one address hear each other, and one withdraws after a second."""

QUIET_S = 15.0

WATCH_S = 4.0
"""How long the quiet after the last change is watched, with new clients."""

GAP_S = 1.0
"""Sightings that are less far apart belong to one outage."""

MOST_ARP, FEW = 12, 3
"""The most ARP frames in a second from a node with few addresses, besides answers to clients."""


class Trial:
    """A story that has been played."""

    def __init__(self, story):
        self.story, self._changes = story, _changes(story)
        self._quiet_at = max(self._changes) + QUIET_S
        self.run = run = Run(story)
        run.play(until=self._quiet_at)
        run.let_ask("clients")
        run.play(until=run.time + WATCH_S)
        self.harm = run.harm

    @cached_property
    def faults(self):
        """What the story fails by, each with a detail."""
        faults = {}
        for breach, excuse in self._verdicts:
            if not excuse:
                faults.setdefault(breach.what, str(breach))
        return faults or self._faults_after_repair()

    @property
    def excuses(self):
        """The names of the limits that the story meets."""
        return {excuse for _, excuse in self._verdicts if excuse}

    @cached_property
    def _verdicts(self):
        breaches = (*self._late(), *self._needless_moves(), *self._at_rest(), *self._frames())
        return [(breach, LIMITS.excuse(breach)) for breach in breaches]

    def _faults_after_repair(self):
        if all(breach.at < self._quiet_at for breach, _ in self._verdicts):
            return {}
        repaired = _repaired(self.story, at=round(self._quiet_at, 2))
        if repaired == self.story:
            return {"no recovery": ", ".join(sorted(self.excuses))}
        faults = Trial(repaired).faults
        return {what: f"after the repair in {repaired}: {text}" for what, text in faults.items()}

    def _breach(self, sighting, *, lasts_s=inf):
        return Breach(*sighting, lasts_s=lasts_s, story=self.story, moves=self.run.hops)

    def _late(self):
        """Yield each sighting that comes after its deadline."""
        outage_s = self.story.setup.longest_failover_s + MARGIN_S
        allowed_s = {"answered twice": TWICE_S, "moving": inf}
        began, seen = {}, {}
        for sighting in sorted(self.run.sightings, key=lambda each: each.at):
            at, key = sighting.at, (sighting.ip, sighting.what)
            if at > seen.get(key, -inf) + GAP_S:
                began[key] = at
            seen[key] = at
            changed_at = max((change for change in self._changes if change <= at), default=0.0)
            lasts_s = at - max(began[key], changed_at)
            if at >= changed_at + QUIET_S:
                yield self._breach(sighting)
            elif lasts_s > allowed_s.get(sighting.what, outage_s):
                yield self._breach(sighting, lasts_s=lasts_s)

    def _needless_moves(self):
        reasons = [step for step in self.story.steps if _is_reason_to_move(step, self.story.setup)]
        first_reason_at = min((step.at for step in reasons), default=inf)
        for sighting in self.run.sightings:
            is_early = sighting.what == "moving" and sighting.at < first_reason_at
            if is_early and not self._is_failback(sighting):
                yield self._breach(sighting._replace(what="needless move"))

    def _is_failback(self, move):
        """Return whether a move undoes the one before it, which is judged by itself."""
        hops = [(old, new) for at, ip, old, new in self.run.hops if ip == move.ip and at <= move.at]
        return len(hops) == 2 and hops[0] == hops[1][::-1]

    def _at_rest(self):
        run = self.run
        for process in (each for each in run.processes if each.node.has_api):
            for ip in process.answers_for:
                if what := self._what_is_wrong(process, ip):
                    yield self._breach(Sighting(run.time, ip, what, process.node.name))

    def _what_is_wrong(self, process, ip):
        run = self.run
        if ip not in run.api.groups:
            return "left over"
        missing = run.api.groups[ip] - process.answers_for.keys()
        is_elsewhere = any(missing & each.answers_for.keys() for each in run.processes)
        if missing and (is_elsewhere or run.able(ip)):
            return "parted"
        if process.node.maintenance and any(not each.maintenance for each in run.able(ip)):
            return "in maintenance"
        return None

    def _frames(self):
        run = self.run
        if sum(ip.version == 4 for ip in run.cache) <= FEW:
            for node in (each for each in run.nodes.values() if each.most_arp > MOST_ARP):
                yield self._breach(Sighting(run.time, None, "too many frames", node.name))


def faults_of(story):
    try:
        return Trial(story).faults
    except Exception as error:  # noqa: BLE001 - to be shrunk like any other fault
        return {type(error).__name__: traceback.format_exc(limit=-3)}


def _is_reason_to_move(step, setup):
    match step.kind:
        case "restart" | "crash":
            return step.seconds + START_S > setup.grace_s or not setup.protocol
        case "service" | "annotate":
            return step.at > -inf
        case "drop" | "reject" | "limit":
            return step.words[0] in {"ip", "tcp", "udp"}
        case kind:
            return kind not in {"clients", "arping", "no-api", "refused-api", "no-gateway"}


def _repaired(story, *, at):
    """Return a story in which the lasting faults end."""
    steps = (
        replace(step, seconds=round(at - max(step.at, 0.0), 2))
        if is_fault(step) and step.seconds == inf
        else step
        for step in story.steps
    )
    return replace(story, steps=tuple(steps))


def _changes(story):
    """Return when a step begins or ends, and when a grace or failback time that it starts ends."""
    annotations = (ANNOTATIONS[step.words[0]] for step in story.steps if step.kind == "annotate")
    delays = {0.0, *(each.get("failback_s", 0.0) for each in annotations)}
    edges = [at for step in story.steps for at in (max(step.at, 0.0), step.end)]
    ends = [step for step in story.steps if step.kind in {"restart", "crash"}]
    if any(step.seconds > story.setup.grace_s for step in ends):
        edges += (step.at + story.setup.grace_s for step in ends)
    hangs = (step for step in story.steps if step.kind == "pause" and step.seconds > HANG_S)
    edges += (step.at + HANG_S for step in hangs)
    return [at + delay for at in edges for delay in delays if at + delay < inf]
