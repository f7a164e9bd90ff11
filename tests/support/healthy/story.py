"""Draws a cluster and its changes from a seed.

One change ends before the next begins, though source ranges, allow-lists and taints stay.
Policies that shut out one node in two namespaces at once would look like a fault of that node.
"""

from random import Random

from tests.support.healthy.changes import (
    AllowList,
    Arrival,
    Change,
    DenyAll,
    FailingPods,
    Failure,
    Restart,
    Scaling,
    SourceRanges,
    Taint,
)
from tests.support.healthy.layout import Kind, Layout


class Story:
    """Has each kind of change once, and those that stay twice, so that some are undone."""

    def __init__(self, seed: int) -> None:
        self.seed = seed
        self._random = Random(seed)
        self.layout = Layout.draw(self._random)
        self._pods = {app: frozenset(app.nodes) for app in self.layout.teams}
        self._with_ranges = set()
        self._with_allow_list = set()
        self._tainted = set()
        draws = [
            *2 * (self._source_ranges, self._allow_list, self._taint, self._scaling),
            self._deny_all,
            lambda: self._failing_pods(Failure.CRASH),
            lambda: self._failing_pods(Failure.HANG),
            lambda: self._restart(is_plugin=False),
            lambda: self._restart(is_plugin=True),
        ]
        self._random.shuffle(draws)
        self.changes: list[Change] = [draw() for draw in draws]

    def _source_ranges(self) -> Change:
        """A bystander may get them too, since they admit its client."""
        probed = (app for app in self.layout.bystanders if app.kind in (Kind.TCP, Kind.LOCAL))
        unrestricted = (app for app in probed if app not in self._with_ranges)
        app = self._random.choice([*self.layout.teams, *unrestricted])
        self._with_ranges ^= {app}
        return SourceRanges(app=app, is_added=app in self._with_ranges, arrival=self._arrival())

    def _allow_list(self) -> Change:
        app = self._random.choice(self.layout.teams)
        self._with_allow_list ^= {app}
        return AllowList(app=app, is_added=app in self._with_allow_list, arrival=self._arrival())

    def _deny_all(self) -> Change:
        app = self._random.choice(self.layout.teams)
        return DenyAll(app=app, arrival=self._arrival(), seconds=self._seconds())

    def _failing_pods(self, failure: Failure) -> Change:
        running = [app for app, nodes in self._pods.items() if nodes]
        if not running:
            return self._scaling()
        app = self._random.choice(running)
        nodes = sorted(self._pods[app])
        return FailingPods(
            app=app,
            nodes=tuple(self._random.sample(nodes, self._random.randint(1, len(nodes)))),
            failure=failure,
            has_readiness_probe=self._random.random() < 0.5,
            seconds=self._seconds(),
        )

    def _scaling(self) -> Change:
        app = self._random.choice(self.layout.teams)
        before = self._pods[app]
        changed = self._random.sample(self.layout.nodes, self._random.randint(1, 2))
        self._pods[app] = before.symmetric_difference(changed)
        return Scaling(app=app, before=before, after=self._pods[app])

    def _taint(self) -> Change:
        node = self._random.choice(self.layout.nodes)
        self._tainted ^= {node}
        return Taint(node=node, is_added=node in self._tainted)

    def _restart(self, *, is_plugin: bool) -> Change:
        node = self._random.choice(self.layout.nodes)
        return Restart(node=node, is_plugin=is_plugin, seconds=self._seconds())

    def _arrival(self) -> Arrival:
        delays_s = {node: self._random.randint(1, 10) for node in self.layout.nodes}
        delays_s[self._random.choice(self.layout.nodes)] = 0
        return Arrival(delays_s)

    def _seconds(self) -> int:
        return self._random.randint(5, 20)
