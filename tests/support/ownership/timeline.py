"""What was true when in a story, by its steps alone. No speaker's opinion counts here."""

from math import inf

from tests.support.ownership.events import FILTERS
from tests.support.ownership.firewall import Rule

SILENT = ("silence", "deaf", "off", "unplug", "shutdown")
ENDED = ("restart", "crash", "off", "shutdown")
UNFIT = ("maintenance", "no-endpoint", "no-ndp")
UNHEARD = (*SILENT, "pause", "no-gossip")

START_S = 3.5
"""A speaker needs so long to start after a reboot, and less after a restart."""

REJOIN_S = 5.2
"""The gossip needs so long to find a member again that it has declared dead."""

DEAD_S = 5.0
"""The gossip declares no member dead sooner."""


def merged(spans, *, gap_s=0.0):
    """Join the spans of time that overlap, or are at most `gap_s` apart."""
    joined = []
    for start, end in sorted(spans):
        if joined and start <= joined[-1][1] + gap_s:
            joined[-1] = (joined[-1][0], max(joined[-1][1], end))
        else:
            joined.append((start, end))
    return joined


def covers(spans, at, *, after_s=0.0):
    return any(start <= at <= end + after_s for start, end in spans)


def touching(spans, since, until):
    return [(start, end) for start, end in spans if start <= until and since <= end]


class Timeline:
    """Its methods return spans of time. Without a node, they are about any node."""

    def __init__(self, story):
        self.steps, self.setup = story.steps, story.setup

    def of(self, kinds, node=None):
        steps = (step for step in self.steps if step.kind in kinds)
        return [(s.at, s.end) for s in steps if node is None or {node, "all"} & {*s.words}]

    def filtered(self, protocol, source=None, target=None):
        rules = ((s, Rule(s.kind, *s.words)) for s in self.steps if s.kind in FILTERS)
        sources, targets = ([end] if end else self.setup.names for end in (source, target))
        return [
            (step.at, step.end)
            for step, rule in rules
            if any(rule.matches(one, other, protocol) for one in sources for other in targets)
        ]

    def unheard(self, node=None):
        """A speaker runs, but some datagrams from it or to it do not arrive in time."""
        spans = (
            self.of(UNHEARD, node) + self.filtered("udp", node) + self.filtered("udp", None, node)
        )
        found, rejoins_at = [], -inf
        for start, end in merged(spans, gap_s=0.1):
            if end - start >= DEAD_S or start < rejoins_at:
                rejoins_at = end + REJOIN_S
            found.append((start, max(end, rejoins_at)))
        return found

    def ended(self, node=None):
        """A speaker does not run, or is still starting, for which it needs the API and gossip."""
        obstacles = merged(self.of(("no-api",), node) + self.unheard(), gap_s=START_S)
        return [
            (start, START_S + max((end, *(e for _, e in touching(obstacles, end, end + START_S)))))
            for start, end in self.of(ENDED, node)
        ]

    def disturbed(self):
        """Anything that may slow speakers down. Host firewalls and the gateway are no excuse."""
        edits = [(at, at + 1.5) for at, _ in self.of(("service", "annotate"))]
        edges = [(at, at + 1.5) for span in self.of(UNFIT) for at in span if at < inf]
        return self.unheard() + self.ended() + self.of(("no-api", "loss")) + edits + edges

    def known_at(self, at):
        """Return when every speaker has learned of a change in the API."""
        spans = self.of(("no-api", "loss")) + self.unheard()
        spans = merged((span for span in spans if span[1] < inf), gap_s=0.2)
        return max((at, *(end for _, end in touching(spans, at, at + 0.2)))) + 0.2

    def annotations(self, since, until):
        """Return the annotations that some speaker may have followed in this time."""
        written = [(-inf, "none"), *((s.at, *s.words) for s in self.steps if s.kind == "annotate")]
        ends = [*(self.known_at(at) for at, _ in written[1:]), inf]
        return {
            name
            for (at, name), end in zip(written, ends, strict=True)
            if at <= until and since <= end
        }
