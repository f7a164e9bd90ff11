"""Two promises about an app's open connections. No limit excuses a breach of either.

1. Moves break healthy connections no more often than the fit nodes change.
2. No connection waits 20 s for an answer or a reset, if a speaker could end the wait.
"""

from tests.support.weeks.machines import Trouble
from tests.support.weeks.story import Way

from ferrolb.platform import clock

STALL_S = 20.0
"""Longer than a speaker passes packets to a silent node, or takes to reach a restarted router."""


class Moves:
    """Each node that becomes fit or unfit justifies one move that breaks connections.

    A move is any change of the nodes that get the app's packets. A connection is healthy while its
    node and its Pod run. A node whose Pods all terminate still serves, and a speaker may keep its
    traffic or give it up. So the changes are counted with and without such nodes, and the higher
    count applies.

    A move has not broken a connection that outlasts it, and ends only when its node falls silent.
    """

    def __init__(self, world, workload):
        self._world = world
        self._workload = workload
        self._fit = self._fit_nodes()
        self._changes = [0, 0]
        self._entrances = world.entrances(workload)
        self._moved_at = clock.now()
        self._diverted_at = {}
        """For each connection whose packets go to another node, since which move they do."""
        self._kept = self._answered_elsewhere()
        """Those of them that still worked on that way when their node last answered."""
        self._harmful = set()
        """The moves that have broken a connection, by their times."""

    def tick(self):
        before, self._fit = self._fit, self._fit_nodes()
        for index, fit in enumerate(self._fit):
            self._changes[index] += len(fit ^ before[index])
        entrances = self._world.entrances(self._workload)
        if entrances != self._entrances:
            self._entrances = entrances
            self._moved_at = clock.now()
        diverted = self._world.connections.diverted(self._workload)
        self._diverted_at = {one: self._diverted_at.get(one, self._moved_at) for one in diverted}
        self._kept = self._answered_elsewhere().union(filter(self._is_silent, self._kept))

    def justify(self, broken):
        """Count the move that has broken a healthy connection; return whether it had a cause."""
        changes = max(self._changes)
        if broken.is_idle:  # it notices only the sum of the day's moves
            return changes > 0
        if broken in self._kept and self._is_silent(broken):
            return changes > 0
        self._harmful.add(self._diverted_at.get(broken, self._moved_at))
        return len(self._harmful) <= changes

    def _answered_elsewhere(self):
        connections = self._world.connections
        return set(filter(connections.is_answered, connections.diverted(self._workload)))

    def _is_silent(self, connection):
        return self._world.machines[connection.node].is_silent

    def _fit_nodes(self):
        """Return those that serve, run a speaker, and are not in maintenance unless all are.

        The second set lacks the nodes whose Pods all terminate.
        """
        world = self._world
        if self._workload.created_at is None or _lacks_router(world, self._workload):
            return (set(), set())
        able = set(filter(self._has_speaker, world.serving(self._workload)))
        marked = world.in_maintenance(self._workload)
        ready = set(filter(self._has_ready_pod, able))
        return (able - marked or able, ready - marked or ready)

    def _has_speaker(self, node):
        world = self._world
        return node in world.cluster.tasks and not world.machines[node].has(Trouble.PAUSED)

    def _has_ready_pod(self, node):
        pods = self._world.kubernetes.backends(self._workload, node)
        return any(not pod.is_terminating for pod in pods)


class Stalls:
    """Measures how long busy connections get neither an answer nor a reset."""

    def __init__(self, world, workload):
        self._world = world
        self._workload = workload
        self._since = {}

    def overdue(self):
        """Return the connections that have waited too long. Call it at each tick."""
        now = clock.now()
        stalled = self._world.connections.stalled(self._workload)
        waiting = [one for one in stalled if self._could_announce() and self._could_help(one)]
        self._since = {one: self._since.get(one, now) for one in waiting}
        return [one for one, since in self._since.items() if now > since + STALL_S]

    def _could_announce(self):
        """Return whether router and next hops live, and an informed speaker knows of a Pod."""
        world = self._world
        workload = self._workload
        machines = world.machines.values()
        silent = {one.name for one in machines if one.is_silent}
        if _lacks_router(world, workload) or world.entrances(workload) & silent:
            return False
        informed = {one.name for one in machines if one.is_working and not one.is_blind}
        homes = workload.listed - silent
        return bool(homes and (informed & homes if workload.is_local else informed))

    def _could_help(self, connection):
        """Return False if its node gets the packets, and sends them to a Pod that is cut off."""
        machines = self._world.machines
        has_pod = connection.pod.stops == connection.pod_stops
        is_pod_cut_off = has_pod and machines[connection.pod.node].is_silent
        return machines[connection.node].is_silent or not is_pod_cut_off


def _lacks_router(world, workload):
    return workload.app.way is Way.BGP and world.router.is_down
