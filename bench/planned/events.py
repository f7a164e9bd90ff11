"""The kinds of planned work. Each begins with one ready replica on each node."""

import time
from collections.abc import Callable
from typing import Final, NamedTuple

from bench.planned.scene import REPLICAS, TIMEOUT, Scene
from bench.planned.targets import Target

_OFF_S: Final = 10
"""Long enough for either product's speakers to notice."""
_DRAINED_S: Final = 5
"""After a drain: the drained Pod's clients connect again before the node goes."""
_PAUSE_S: Final = 6
"""After a node is back, or after scaling."""


class Event(NamedTuple):
    label: str
    act: Callable[[Scene], None]


def _rollout(scene: Scene) -> None:
    scene.kubectl("rollout", "restart", "deployment/web")
    scene.kubectl("rollout", "status", "deployment/web", TIMEOUT)


def _replace(scene: Scene) -> None:
    for node in scene.nodes:
        scene.kubectl("delete", "pod", scene.replica(node).name, TIMEOUT)
        scene.await_replicas()
        scene.replica(node)  # a successor on another node would be another event


def _scale(scene: Scene) -> None:
    for replicas in (1, REPLICAS):
        scene.kubectl("scale", "deployment/web", f"--replicas={replicas}")
        scene.await_replicas(replicas)
        time.sleep(_PAUSE_S)


def _abrupt(scene: Scene) -> None:
    node = scene.owner(Target("web", "l2", "Cluster", 4))
    _drain(scene, node)
    _reboot_and_uncordon(scene, node)


def _night(scene: Scene) -> None:
    for node in scene.nodes:
        _drain(scene, node)
        scene.stop_programs(node)
        _reboot_and_uncordon(scene, node)


def _drain(scene: Scene, node: str) -> None:
    scene.kubectl("drain", node, "--ignore-daemonsets", "--delete-emptydir-data", TIMEOUT)
    time.sleep(_DRAINED_S)


def _reboot_and_uncordon(scene: Scene, node: str) -> None:
    """Like kured, uncordon as soon as the node runs containers again."""
    scene.power_off(node)
    time.sleep(_OFF_S)
    scene.power_on(node)
    scene.kubectl("uncordon", node)
    scene.await_speakers()
    time.sleep(_PAUSE_S)


EVENTS: Final = {
    "rollout": Event("a rollout", _rollout),
    "replace": Event("Pods replaced on their nodes", _replace),
    "scale": Event("scaling 3, 1, 3", _scale),
    "abrupt": Event("a reboot, network first", _abrupt),
    "night": Event("rolling reboots", _night),
}
"""Those that leave the replicas spread come first, which saves time."""
