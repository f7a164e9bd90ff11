"""What an administrator does to the cluster, and waits for."""

import threading
import time
from collections.abc import Callable
from typing import Final

from bench import real_nodes
from bench.planned.client import NOTICING_S
from bench.planned.notes import Kind, Note
from bench.planned.targets import Target
from bench.planned.timeline import Timeline
from bench.planned.watching import Pod, Watchers
from bench.programs import BenchError
from ferrolb.sandbox.demo.routers import await_true, run
from ferrolb.sandbox.lab import Lab

TIMEOUT: Final = f"--timeout={real_nodes.WAIT_S}s"
REPLICAS: Final = 3

_CALM_S: Final = NOTICING_S + 0.5
_STOPPING_S: Final = 3
"""Between the containers' SIGTERM and the loss of power."""
_SPREADING_ATTEMPTS: Final = 5
_STOP_CONTAINERS: Final = "ctr -n k8s.io tasks list -q | xargs -P0 -n1 ctr -n k8s.io tasks kill"
_FORGET_CONNECTIONS: Final = "nft flush ruleset; conntrack -F; conntrack -F -f ipv6"
"""A node's network namespace outlasts its power."""


class Scene:
    """A cluster whose Services are in use. Each action goes into the timeline."""

    def __init__(
        self, lab: Lab, watchers: Watchers, timeline: Timeline, stopping: threading.Event
    ) -> None:
        self.nodes = [node.name for node in lab.status().nodes]
        self.timeline = timeline
        self._lab = lab
        self._watchers = watchers
        self._stopping = stopping

    def kubectl(self, *words: str) -> None:
        self._step(f"kubectl {' '.join(words)}")
        real_nodes.kubectl(self._lab, *words)

    def owner(self, target: Target) -> str:
        """Return the node that answers for a layer-2 address."""
        [node] = self._watchers.places[target]
        return node

    def speaker(self, node: str) -> Pod:
        [pod] = (pod for pod in self._watchers.pods("speaker") if pod.node == node)
        return pod

    def replica(self, node: str) -> Pod:
        """Return a node's replica; raise unless it has exactly one."""
        pods = [pod for pod in self._watchers.pods("web") if pod.node == node]
        if len(pods) != 1:
            raise BenchError(f"{node} has {len(pods)} replicas")
        return pods[0]

    def stop_programs(self, node: str) -> None:
        """Stop the kubelet and then the containers, as systemd does."""
        self._step(f"stop the programs of {node}")
        self._lab.fault("stop", f"kubelet-{node}")
        self._lab.exec(node, ["sh", "-c", _STOP_CONTAINERS])
        time.sleep(_STOPPING_S)

    def power_off(self, node: str) -> None:
        self._step(f"power off {node}")
        self._lab.fault("power-off", node)
        run(self._lab, "router", ["ip", "netns", "exec", node, "sh", "-ec", _FORGET_CONNECTIONS])

    def power_on(self, node: str) -> None:
        """Boot a node, and wait until it runs its DaemonSet's container again."""
        self._step(f"power on {node}")
        before = self.speaker(node).started
        self._lab.heal("power-off", node)
        self._lab.heal("stop", f"kubelet-{node}")
        self._await(f"{node} runs its speaker", lambda: self.speaker(node).started > before)

    def await_speakers(self) -> None:
        """Wait until all are ready, and the router has their routes."""
        self._await_ready("speaker", len(self.nodes))
        self._await("the router has a route to each node", self._has_all_routes)

    def await_replicas(self, replicas: int = REPLICAS) -> None:
        """Wait until so many are ready, and all others are gone."""
        self._await_ready("web", replicas)

    def await_calm(self) -> None:
        self._await("nothing moves or fails", lambda: self.timeline.calm_s > _CALM_S)

    def spread_replicas(self) -> None:
        """Give each node one replica; a drain leaves its node without any. Not measured."""
        for _ in range(_SPREADING_ATTEMPTS):
            self.await_replicas()
            pods = self._watchers.pods("web")
            kept = {pod.node: pod for pod in pods}
            surplus = [pod.name for pod in pods if pod != kept[pod.node]]
            if not surplus:
                return
            self.kubectl("delete", "pod", *surplus, "--grace-period=1", TIMEOUT)
        raise BenchError("the scheduler does not spread the replicas")

    def _has_all_routes(self) -> bool:
        return all(
            len(self._watchers.places.get(target, [])) == len(self.nodes)
            for target in self._watchers.targets
            if (target.protocol, target.policy) == ("bgp", "Cluster")
        )

    def _await_ready(self, workload: str, count: int) -> None:
        def are_ready() -> bool:
            return [pod.state for pod in self._watchers.pods(workload)] == count * ["ready"]

        self._await(f"{workload} has {count} Pods, all ready", are_ready)

    def _await(self, what: str, is_so: Callable[[], bool]) -> None:
        def is_seen() -> bool:
            if self._stopping.is_set():
                raise BenchError("interrupted")
            self._watchers.check()
            return is_so()

        await_true(what, is_seen)

    def _step(self, text: str) -> None:
        self.timeline.add(Note(Kind.STEP, text))
