"""The rows, in the table's order. `Scene.reset` cleans up before each run.

Firewall rules are stateless, and are added after the speakers have started. Source ranges admit the
clients, but not the nodes. In `other-policy`, firewall rules imitate a NetworkPolicy for the Pods
of a second Service.
"""

import time
from collections.abc import Callable
from dataclasses import dataclass
from http import HTTPStatus
from typing import Final

from bench.trouble.scene import ALL, NEXT, OWNER, THIRD, Scene

WATCH_S: Final = 20.0
_NOTICED_S: Final = 10.0
"""For the speakers to draw their conclusions from a firewall."""
_GOSSIP_UDP: Final = "udp dport 7946"
_GOSSIP_TCP: Final = "tcp dport 7946"
_ICMP: Final = "meta l4proto icmp"

Play = Callable[[Scene], None]


@dataclass(frozen=True, slots=True, kw_only=True)
class Row:
    """One situation."""

    label: str
    play: Play
    watch_s: float = WATCH_S
    """How long the clients go on after `play`."""
    flags: tuple[str, ...] = ()
    """For FerroLB's speakers."""
    cause: str = ""
    """Why FerroLB is worse; shown if it is."""


ROWS: Final[dict[str, Row]] = {}


def _row(
    label: str, *, watch_s: float = WATCH_S, flags: tuple[str, ...] = (), cause: str = ""
) -> Callable[[Play], Play]:
    def add(play: Play) -> Play:
        name = play.__name__.strip("_").replace("_", "-")
        ROWS[name] = Row(label=label, play=play, watch_s=watch_s, flags=flags, cause=cause)
        return play

    return add


@_row("control: nothing happens")
def _nothing(scene: Scene) -> None:
    scene.serve()
    scene.start_clients()


@_row("the node dies")
def _death(scene: Scene) -> None:
    _nothing(scene)
    scene.power_off(OWNER)


@_row("it shuts down, and is back after 10 s")
def _reboot(scene: Scene) -> None:
    _nothing(scene)
    scene.stop_kubelet(OWNER)
    scene.lab.fault("stop", OWNER)
    scene.power_off(OWNER)
    time.sleep(10)
    scene.power_on(OWNER)


@_row("its cable is out for 10 s")
def _cable(scene: Scene) -> None:
    _nothing(scene)
    scene.interrupt(OWNER, "port-down", "api-freeze", seconds=10)


@_row("`k3s-killall.sh` runs on it")
def _killall(scene: Scene) -> None:
    _nothing(scene)
    scene.kill_all(OWNER)


@_row("it is excluded from load balancers")
def _excluded(scene: Scene) -> None:
    _nothing(scene)
    scene.exclude(OWNER)


@_row("its IP forwarding is switched off")
def _no_forwarding(scene: Scene) -> None:
    _stop_serving(scene, "no-forwarding")


def _stop_serving(scene: Scene, fault: str, node: str = OWNER) -> None:
    _nothing(scene)
    scene.lab.fault(fault, node)


@_row("its firewall drops forwarded packets")
def _forward_drop(scene: Scene) -> None:
    _stop_serving(scene, "forward-drop")


@_row("its nftables rules are flushed")
def _no_rules(scene: Scene) -> None:
    _stop_serving(scene, "no-rules")


@_row("it loses its routes to the Pods")
def _no_pod_routes(scene: Scene) -> None:
    _stop_serving(scene, "no-pod-routes")


@_row("it dies 15 s after the next node has stopped forwarding")
def _broken_standby(scene: Scene) -> None:
    _stop_serving(scene, "forward-drop", NEXT)
    time.sleep(15)
    scene.power_off(OWNER)


@_row("the Service gets source ranges, which reach the other nodes 3 s later")
def _source_ranges(scene: Scene) -> None:
    _nothing(scene)
    scene.restrict_sources(NEXT, THIRD, lag_s=3)


@_row("the Service has source ranges, and another team adds a NetworkPolicy")
def _other_policy(scene: Scene) -> None:
    scene.add_other_team(NEXT, THIRD)
    _serve_restricted(scene)
    scene.isolate_other_team()


def _serve_restricted(scene: Scene) -> None:
    scene.serve()
    scene.restrict_sources()
    time.sleep(_NOTICED_S)
    scene.start_clients()


@_row("the Service has source ranges, and a restarting proxy is unhealthy for 15 s")
def _proxy_restart(scene: Scene) -> None:
    _serve_restricted(scene)
    scene.set_proxy_health(OWNER, HTTPStatus.SERVICE_UNAVAILABLE)
    time.sleep(15)
    scene.set_proxy_health(OWNER, HTTPStatus.OK)


@_row("all speakers restart in turn")
def _rollout(scene: Scene) -> None:
    _nothing(scene)
    for node in ALL:
        scene.lab.fault("restart", node)
        scene.await_speaker(node)


@_row("the speaker crashes, and starts at once")
def _crash(scene: Scene) -> None:
    _nothing(scene)
    scene.interrupt(OWNER, "kill", seconds=0)


@_row("the speaker crashes, and starts after 10 s")
def _back_off(scene: Scene) -> None:
    _nothing(scene)
    scene.interrupt(OWNER, "kill", seconds=10)


@_row("the speaker pauses for 3 s")
def _pause(scene: Scene) -> None:
    _nothing(scene)
    scene.interrupt(OWNER, "freeze", seconds=3)


@_row("the speaker hangs")
def _hang(scene: Scene) -> None:
    _nothing(scene)
    scene.lab.fault("freeze", OWNER)


@_row("the Pod moves to the next node")
def _move(scene: Scene) -> None:
    scene.serve(OWNER)
    _move_pod(scene, after_s=1)


def _move_pod(scene: Scene, *, after_s: float = _NOTICED_S) -> None:
    scene.add_pod(NEXT)
    time.sleep(after_s)
    scene.start_clients()
    scene.delete_pod(OWNER)


@_row("the Pod drains for 6 s, until its node has a ready one again")
def _draining(scene: Scene) -> None:
    scene.serve(OWNER, NEXT)
    scene.start_clients()
    scene.drain_pod(OWNER, seconds=6)


@_row("the API server is away for 10 s")
def _api_away(scene: Scene) -> None:
    _nothing(scene)
    scene.interrupt("all", "api-stop", seconds=10)


@_row("the API server is away, and the node dies")
def _api_away_death(scene: Scene) -> None:
    _nothing(scene)
    scene.lab.fault("api-stop", "all")
    time.sleep(3)
    scene.power_off(OWNER)


@_row("the elected node lacks the API, and the Service is new")
def _no_api_new(scene: Scene) -> None:
    scene.add_pod(THIRD)
    time.sleep(3)
    scene.lab.fault("api-stop", OWNER)
    scene.add_service()
    scene.start_clients(connections=0)


@_row("the next node lacks the API, and the owner loses its Pod")
def _no_api_next(scene: Scene) -> None:
    scene.serve(*ALL)
    scene.lab.fault("api-stop", NEXT)
    time.sleep(3)
    scene.start_clients()
    scene.delete_pod(OWNER)


@_row("all nodes begin to drop ICMP")
def _no_icmp(scene: Scene) -> None:
    _nothing(scene)
    scene.drop(_ICMP, *ALL)


@_row("all drop ICMP, and the node dies")
def _no_icmp_death(scene: Scene) -> None:
    scene.drop(_ICMP, *ALL)
    _death(scene)


@_row("port 7946 is TCP only on the next node, and the Pod moves there")
def _tcp_only_move(scene: Scene) -> None:
    scene.serve(OWNER)
    scene.drop(_GOSSIP_UDP, NEXT)
    _move_pod(scene)


@_row("it is TCP only on all, and the owner has no Pod for 4 s")
def _tcp_only_replace(scene: Scene) -> None:
    scene.drop(_GOSSIP_UDP, *ALL)
    scene.serve(OWNER, NEXT)
    scene.start_clients()
    scene.delete_pod(OWNER)
    time.sleep(4)
    scene.add_pod(OWNER)


@_row("port 7946 is TCP only, and the node dies")
def _tcp_only_death(scene: Scene) -> None:
    scene.drop(_GOSSIP_UDP, *ALL)
    _death(scene)


@_row("port 7946 is UDP only, and the node dies")
def _udp_only_death(scene: Scene) -> None:
    _close_tcp(scene)
    scene.power_off(OWNER)


def _close_tcp(scene: Scene) -> None:
    _nothing(scene)  # first, because speakers cannot meet without TCP
    scene.drop(_GOSSIP_TCP, *ALL)
    time.sleep(_NOTICED_S)


@_row("port 7946 is UDP only on all, and the speaker restarts")
def _udp_only_restart(scene: Scene) -> None:
    _close_tcp(scene)
    scene.lab.fault("restart", OWNER)


@_row("port 7946 gets closed on the owner")
def _closed(scene: Scene) -> None:
    _nothing(scene)
    scene.lab.fault("gossip-partition", OWNER)


@_row("it is closed on the owner, and the Pod moves")
def _closed_move(scene: Scene) -> None:
    scene.serve(OWNER)
    scene.start_clients()  # later, two nodes may answer, and either could get the connections
    scene.lab.fault("gossip-partition", OWNER)
    scene.add_pod(NEXT)
    time.sleep(_NOTICED_S)
    scene.delete_pod(OWNER)


@_row("the owner and the next node get parted")
def _parted(scene: Scene) -> None:
    _nothing(scene)
    scene.part(OWNER, NEXT)


@_row("they are parted, and the Pod moves")
def _parted_move(scene: Scene) -> None:
    scene.serve(OWNER)
    scene.part(OWNER, NEXT)
    _move_pod(scene)


@_row("the node is silent for 2 s")
def _silence(scene: Scene) -> None:
    _nothing(scene)
    scene.interrupt(OWNER, "black-hole", "freeze", seconds=2)


@_row(
    "the node dies, with `--failover-time=10s`",
    flags=("--failover-time=10s",),
    cause="This row tells FerroLB to wait 10 s, while MetalLB keeps its default timing.",
)
def _raised_time(scene: Scene) -> None:
    _death(scene)


@_row("`k3s-killall.sh` runs, and port 10250 is filtered")
def _filtered_killall(scene: Scene) -> None:
    scene.drop("tcp dport 10250", *ALL)
    _killall(scene)
