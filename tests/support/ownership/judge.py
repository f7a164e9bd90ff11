"""Judges a story by what its clients get. It knows no rule or time of the product, and no excuse.

The stories that are known to fail are in `tests/simulation/stories/exceptions.txt`.

A story fails if:

- 15 s after the last change, an address is still moving, or two nodes answer for it;
- 15 s after the last change, an address is unreachable although some node could serve it;
- MetalLB's failover (docs/failover.md) would have ended an outage more than 2 s earlier;
- a freed address stays announced, or a Service's IPv4 and IPv6 addresses end up on different nodes;
- a node in maintenance keeps an address needlessly;
- a node sends too many ARP frames.

A node counts as able to serve at most 3 s after its speaker has read the API, even if that speaker
never becomes ready.
"""

import traceback
from dataclasses import replace
from functools import cached_property
from math import inf

from tests.support.ownership.nodes import ANNOTATIONS
from tests.support.ownership.run import Run

QUIET_S = 15.0
"""From so long after a change, nothing is unserved, answered twice or moving."""

WATCH_S = 4.0
"""How long the quiet after the last change is watched, with new clients."""

WORSE_S = 2.0
"""Clients are unserved for at most so much longer than by the plain rule with MetalLB's timing."""

MOST_ARP, FEW = 12, 3
"""The most ARP frames in a second from a node with few addresses, besides answers to clients."""


class Trial:
    """A story that has been played."""

    def __init__(self, story):
        self.story, self._changes = story, _changes(story)
        self.run = run = Run(story)
        run.play(until=max(self._changes) + QUIET_S)
        run.let_ask("clients")
        run.play(until=run.time + WATCH_S)
        self.harm = run.harm

    @cached_property
    def plain(self):
        """The same story with MetalLB's election and timing. The forwarding check stays."""
        setup = replace(self.story.setup, protocol=0, always_checks=True)
        return Trial(replace(self.story, setup=setup))

    @cached_property
    def faults(self):
        """What the story fails by, each with a detail."""
        return dict((*self._unrest(), *self._worse(), *self._at_rest(), *self._frames()))

    def _unrest(self):
        for at, ip, what in reversed(self.run.sightings):
            if not any(change <= at < change + QUIET_S for change in self._changes):
                yield what, f"{ip} at {at:.2f}"

    def _worse(self):
        for client in ("cached", "new") if self.story.setup.protocol else ():
            ours = getattr(self.harm, client)
            if ours > WORSE_S and ours > (plain := getattr(self.plain.harm, client)) + WORSE_S:
                yield "worse", f"a {client} client is unserved for {ours} s instead of {plain}"

    def _at_rest(self):
        run = self.run
        for process in (each for each in run.processes if each.node.has_api):
            node, addresses = process.node, process.answers_for
            for ip in addresses:
                if ip not in run.api.groups:
                    yield "left over", f"{node.name} answers for {ip}"
                elif not run.api.groups[ip] <= addresses.keys():
                    yield "parted", f"{node.name} has {ip} without its partner"
                elif node.maintenance and any(not each.maintenance for each in run.able(ip)):
                    yield "in maintenance", f"{node.name} keeps {ip}"

    def _frames(self):
        if sum(ip.version == 4 for ip in self.run.cache) <= FEW:
            for node in (each for each in self.run.nodes.values() if each.most_arp > MOST_ARP):
                yield "too many frames", f"{node.name} sent {node.most_arp} in a second"


def faults_of(story):
    try:
        return Trial(story).faults
    except Exception as error:  # noqa: BLE001 - to be shrunk like any other fault
        return {type(error).__name__: traceback.format_exc(limit=-3)}


def _changes(story):
    """Return when a step begins or ends, and when a grace or failback time that it starts ends."""
    annotations = (ANNOTATIONS[step.words[0]] for step in story.steps if step.kind == "annotate")
    delays = {0.0, *(each.get("failback_s", 0.0) for each in annotations)}
    edges = [at for step in story.steps for at in (max(step.at, 0.0), step.end)]
    ends = [step for step in story.steps if step.kind in {"restart", "crash"}]
    if any(step.seconds > story.setup.grace_s for step in ends):
        edges += (step.at + story.setup.grace_s for step in ends)
    return [at + delay for at in edges for delay in delays if at + delay < inf]
