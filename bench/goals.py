"""The goals, and whether results meet them."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from bench.figures import LAYER2, Case, Result
from bench.ratios import times_metallb
from bench.servers import Server


@dataclass(frozen=True, slots=True, kw_only=True)
class Goal:
    """A limit that a figure's median shall not pass; of 0, no run at all: it must never happen."""

    case: Case
    figure: str
    limit: float
    text: str
    services: int | None = None
    """Only for so many; None: for every number."""
    is_times_metallb: bool = False
    """The limit is for the figure divided by MetalLB's."""
    reason: str = ""
    """Where the cost lies, according to a profile; the page shows it if the goal is missed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Judgement:
    """A goal beside what was measured."""

    goal: Goal
    services: int
    value: float
    server: Server = Server.DEV

    @property
    def is_met(self) -> bool:
        """Return whether the figure keeps to the limit."""
        return self.value <= self.goal.limit


_WAITING: Final = (
    "Frames are answered between two turns of the event loop. The longest turns join a dozen "
    "writes and passes, and take up to 20 ms of CPU time. The rest is waiting for one of the "
    "cores, which all programs of the lab share."
)

_START: Final = (
    "Loading the code takes about 1 s. Announcing the Services, with three writes for each, costs "
    "more than the lists."
)
_LABELS: Final = (
    "No Service is decided again. Most of what a change costs is reading its watch event. Both "
    "rows consist mainly of ARP answers and gossip, whose CPU time varies."
)
_BREACHES: Final = (
    "They come when a restarted speaker takes back its share of 2,000 addresses. On cores that "
    "three speakers share with the API server, that outlasts the 10 s which the invariants allow. "
    "A former owner can then still send a frame for an address, up to a second after the new "
    "owner's first. The new owner's repeated frames follow it."
)
_CODE: Final = "Most of it is code: Python, the libraries and FerroLB's own."

GOALS: Final = (
    Goal(
        case=Case.CONTROLLER_FROM_NOTHING,
        figure="wall_ratio",
        limit=1.3,
        text="wall time from process start, times the bare client's",
        reason="The controller loads more code, and lists before its first write. For each "
        "Service it also reads a watch event, decides and logs. The status writes, which are all "
        "that the bare client does, take a seventh of its CPU time.",
    ),
    Goal(
        case=Case.CONTROLLER_FROM_NOTHING,
        figure="writes_per_service",
        limit=1.0,
        text="status writes a Service",
    ),
    Goal(
        case=Case.CONTROLLER_FROM_NOTHING,
        figure="peak_rss_mb",
        limit=150.0,
        text="peak RSS in MB",
    ),
    Goal(
        case=Case.CONTROLLER_RESTART,
        figure="status_writes",
        limit=0.0,
        text="status writes to Services and pools",
    ),
    Goal(
        case=Case.CONTROLLER_RESTART,
        figure="peak_rss_mb",
        limit=150.0,
        text="peak RSS in MB",
    ),
    Goal(
        case=Case.CONTROLLER_TAKEOVER,
        figure="takeover_s",
        limit=1.0,
        text="a standby's takeover in s",
        reason="The successor lists and adopts every Service before it assigns an address. "
        "Adopting costs four times as much CPU time as listing.",
    ),
    Goal(
        case=Case.ARP_REPLY,
        figure="p50_ratio",
        limit=3.0,
        text="p50 of the answers, times the kernel's",
    ),
    Goal(
        case=Case.NDP_REPLY,
        figure="p50_ratio",
        limit=3.0,
        text="p50 of the answers, times the kernel's",
    ),
    Goal(case=Case.ARP_LOAD, figure="lost", limit=0.0, text="questions without an answer"),
    Goal(case=Case.ARP_LOAD, figure="p99_us", limit=1000.0, text="p99 in µs"),
    *(
        Goal(
            case=Case.SPEAKER_MEMORY,
            figure="rss_mb",
            limit=limit,
            text="RSS in MB",
            services=services,
            reason=_CODE,
        )
        for services, limit in ((1, 50.0), (1_000, 65.0), (2_000, 75.0))
    ),
    Goal(
        case=Case.SPEAKER_MEMORY,
        figure="silent_ms",
        limit=10.0,
        text="longest wait for an ARP answer in ms",
        reason=_WAITING,
    ),
    Goal(
        case=Case.SPEAKER_REST,
        figure="other_cpu_share",
        limit=1.5,
        text="CPU at rest without an address, times MetalLB's",
        is_times_metallb=True,
        reason="Every speaker pings its neighbours 40 times a second, whether they own an address "
        "or not. See [speakers at rest](#speakers-at-rest).",
    ),
    Goal(
        case=Case.SPEAKER_MOVE,
        figure="cpu_s",
        limit=1.0,
        text="CPU for moving addresses, times MetalLB's",
        is_times_metallb=True,
        reason="Each address takes four writes: an event, and three to replace its "
        "ServiceL2Status, whose node cannot be changed. With their watch events they take about "
        "half of the CPU time, mostly in the HTTP libraries. They are limited to 50 a second, so "
        "the figure also contains a minute of gossip.",
    ),
    *(
        Goal(case=Case.LARGE_CLUSTER, figure=figure, limit=limit, text=text, reason=reason)
        for figure, limit, text, reason in (
            ("default_start_cpu_s", 3.0, "CPU for a speaker's start in s", _START),
            ("default_large_rss_mb", 80 * 2**20 / 1e6, "RSS in MB", _CODE),
            ("labels_ratio", 1.1, "CPU while unused labels change, times that at rest", _LABELS),
            ("default_labels_arp_ms", 10.0, "longest wait for an ARP answer in ms", _WAITING),
        )
    ),
    Goal(
        case=Case.LARGE_CLUSTER,
        figure="default_slices_cpu_s",
        limit=1.0,
        text="CPU while other endpoints change, times MetalLB's",
        is_times_metallb=True,
    ),
    Goal(
        case=Case.BGP_ROUTES,
        figure="told_ratio",
        limit=1.0,
        text="all routes announced, times GoBGP's time",
    ),
    Goal(
        case=Case.BGP_ROUTES,
        figure="withdrawn_ratio",
        limit=1.0,
        text="all routes withdrawn, times GoBGP's time",
    ),
    Goal(case=Case.BGP_ROUTES, figure="lost_sessions", limit=0.0, text="sessions lost"),
    Goal(case=Case.BGP_CREATE, figure="p50_ms", limit=15.0, text="p50 of create to route in ms"),
    Goal(case=Case.BGP_START, figure="listed_s", limit=0.8, text="lists read → last route in s"),
    *(
        Goal(case=Case.CONNECTIONS, figure=figure, limit=limit, text=text)
        for figure, limit, text in (
            ("broken", 0.0, "broken connections where FerroLB keeps them"),
            ("pause_ms", 50.0, "their longest pause in ms"),
            ("lost_throughput_share", 20.0, "% of throughput lost by passing on"),
        )
    ),
    *(
        Goal(
            case=case,
            figure="violations",
            limit=0.0,
            text="breaches of invariants",
            reason=_BREACHES if case is Case.SPEAKER_START else "",
        )
        for case in Case
        if case in LAYER2
    ),
)


def judge(results: Sequence[Result]) -> list[Judgement]:
    """Hold each of FerroLB's results to the goals for it."""
    return [
        Judgement(goal=goal, services=result.services, value=value, server=result.server)
        for goal in GOALS
        for result in results
        if result.case is goal.case
        and goal.services in (None, result.services)
        and (value := _held_to(goal, result, results)) is not None
    ]


def _held_to(goal: Goal, result: Result, results: Sequence[Result]) -> float | None:
    if goal.is_times_metallb:
        return times_metallb(results, result, goal.figure)
    if result.is_metallb or (spread := result.figures.get(goal.figure)) is None:
        return None
    return spread.median if goal.limit else spread.max
