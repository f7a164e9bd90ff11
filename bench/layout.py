"""How cases and figures are called and written for people."""

from typing import Final

from bench import connection_figures, large_figures
from bench.figures import SERVER, Case, Result, Spread
from bench.servers import Server

TITLES: Final = {
    Case.CREATE_TO_ADDRESS: "Create to address",
    Case.BARE_CLIENT: "Bare client",
    Case.CONTROLLER_FROM_NOTHING: "Controller from nothing",
    Case.CONTROLLER_RESTART: "Controller restart",
    Case.CONTROLLER_TAKEOVER: "A standby takes over",
    Case.CREATE_AFTER_DELETE: "Create to address, right after a deletion",
    Case.SERVER_START: "API server: start",
    Case.SERVER_CREATE: "API server: Services created on 50 connections",
    Case.SERVER_LIST: "API server: all Services listed, 500 a page",
    Case.SERVER_WATCH: "API server: watches while config maps change",
    Case.ARP_REPLY: "ARP replies",
    Case.NDP_REPLY: "Neighbor advertisements",
    Case.ARP_LOAD: "ARP replies under load",
    Case.FAILOVER_KILL: "Speaker killed, profile `metallb`",
    Case.FAILOVER_CRASH: "Node dead, profile `metallb`",
    Case.FAST_KILL: "Speaker killed",
    Case.FAST_CRASH: "Node dead",
    Case.DRAIN: "Drain of the owner",
    Case.SPEAKER_REST: "Speaker at rest",
    Case.SPEAKER_MEMORY: "Speaker's memory",
    Case.SPEAKER_MOVE: "The owner of many addresses dies",
    Case.SPEAKER_START: "Start of all speakers",
    Case.PODS: "As Pods",
    Case.PODS_REST: "Speaker Pods at rest",
    Case.BGP_ROUTES: "Many routes at once",
    Case.BGP_CREATE: "Create to route",
    Case.BGP_START: "Start of a speaker, with BGP",
    Case.CONNECTIONS: "Open connections",
    Case.LARGE_CLUSTER: "A large cluster",
    Case.API_LOAD: "A speaker's load on the API server",
}

FIGURES: Final = {
    "wall_s": ("start → last address", "s"),
    "all_s": ("in all", "s"),
    "p50_s": ("start → half of the addresses", "s"),
    "p99_s": ("start → 99 % of the addresses", "s"),
    "writing_s": ("first write → last address", "s"),
    "ready_s": ("start → ready", "s"),
    "settled_s": ("start → nothing left to do", "s"),
    "takeover_s": ("SIGTERM → first address", "s"),
    "cpu_s": ("CPU", "s"),
    "created_per_s": ("created a second", ""),
    "server_cpu_s": ("CPU of the API server", "s"),
    "load_cpu_s": ("CPU of the load generator", "s"),
    "peak_rss_mb": ("peak RSS", "MB"),
    "writes_per_service": ("status writes a Service", ""),
    "status_writes": ("status writes to Services and pools", ""),
    "all_writes": ("writes in all", ""),
    "wall_ratio": ("wall, times the bare client's", "x"),
    "writing_ratio": ("first to last write, times the bare client's", "x"),
    "cpu_ratio": ("CPU, times the bare client's", "x"),
    "p50_ms": ("p50", "ms"),
    "p99_ms": ("p99", "ms"),
    "max_ms": ("max", "ms"),
    "post_p50_ms": ("p50 of the answer to the POST", "ms"),
    "p50_us": ("p50", "µs"),
    "p99_us": ("p99", "µs"),
    "max_us": ("max", "µs"),
    "kernel_p50_us": ("p50 of the kernel", "µs"),
    "kernel_p99_us": ("p99 of the kernel", "µs"),
    "kernel_max_us": ("max of the kernel", "µs"),
    "p50_ratio": ("p50, times the kernel's", "x"),
    "overlap_p50_ms": ("p50 of two answering", "ms"),
    "overlap_p99_ms": ("p99 of two answering", "ms"),
    "overlap_max_ms": ("max of two answering", "ms"),
    "lost": ("lost", ""),
    "violations": ("breaches of invariants", ""),
    "resumed": ("watches opened again", ""),
    "rate": ("questions a second", ""),
    "watches": ("watches", ""),
    "asked_per_s": ("changes a second asked for", ""),
    "changes_per_s": ("API changes a second", ""),
    "most_s": ("start → 99 % of the addresses", "s"),
    "moved": ("addresses that moved", ""),
    "owner_cpu_share": ("CPU of the address's owner", "%"),
    "other_cpu_share": ("CPU of the others, median", "%"),
    "packets_per_s": ("packets a second", ""),
    "rss_mb": ("RSS", "MB"),
    "pss_mb": ("PSS", "MB"),
    "silent_ms": ("longest wait for an ARP answer while they came", "ms"),
    "image_mb": ("image, compressed", "MB"),
    "pods_ready_s": ("`kubectl apply` → all Pods ready", "s"),
    "reachable_s": ("`kubectl apply` → a client reaches a Service", "s"),
    "controller_rss_mb": ("RSS of the controller at rest", "MB"),
    "speaker_rss_mb": ("RSS of a speaker at rest", "MB"),
    "controller_cpu_share": ("CPU of the controller at rest", "%"),
    "speaker_cpu_share": ("CPU of a speaker at rest", "%"),
    "metallb_cpu_share": ("CPU of MetalLB's speaker", "%"),
    "speaker_working_set_mib": ("working set of a speaker", "MiB"),
    "speaker_uncached_mib": ("the same, without cached files", "MiB"),
    "metallb_working_set_mib": ("working set of MetalLB's speaker", "MiB"),
    "metallb_uncached_mib": ("the same, without cached files", "MiB"),
    "limited_line_s": ("controller with 100m CPU → first line of log", "s"),
    "limited_ready_s": ("controller with 100m CPU → ready", "s"),
    "failover_p50_ms": ("cable of the owner's node cut → another announces, p50", "ms"),
    "failover_max_ms": ("the same, max", "ms"),
    "crash_max_ms": ("the same, and the speaker killed, max", "ms"),
    "limited_failover_p50_ms": ("cable cut, speakers with 100m CPU and 100Mi, p50", "ms"),
    "limited_failover_max_ms": ("the same, max", "ms"),
    "limited_moves": ("with these limits: moves in a minute with 20 % loss", ""),
    "told_ms": ("Established → all routes in FRR", "ms"),
    "gobgp_told_ms": ("the same, announced by GoBGP", "ms"),
    "told_ratio": ("times GoBGP's", "x"),
    "withdrawn_ms": ("all withdrawn → none in FRR", "ms"),
    "gobgp_withdrawn_ms": ("the same, withdrawn by GoBGP", "ms"),
    "withdrawn_ratio": ("times GoBGP's", "x"),
    "lost_sessions": ("sessions lost", ""),
    "routes_s": ("start → last route", "s"),
    "listed_s": ("lists read → last route", "s"),
    **{
        f"{phase}_{name}": (f"{when}: {label}", unit)
        for phase, when in (("start", "start"), ("rest", "at rest"), ("return", "server returns"))
        for name, label, unit in (
            ("reads", "lists and gets", ""),
            ("writes", "writes", ""),
            ("api_kb", "traffic", "kB"),
        )
    },
    **dict(connection_figures.labels()),
    **dict(large_figures.labels()),
    "samples": ("samples a run", ""),
}
"""What a figure is, and its unit; in the order in which they are shown."""


def rows(result: Result) -> list[tuple[str, str, str]]:
    """Return name, median and range of each figure that the result has."""
    return [
        (label, _with_unit(result.figures[name].median, unit), _range(result.figures[name], unit))
        for name, (label, unit) in FIGURES.items()
        if name in result.figures
    ]


def size(case: Case, count: int) -> str:
    """Say how many Services there are, or what else a case counts."""
    return f"{count:,} {counted(case)}".removesuffix("s" if count == 1 else "")


def counted(case: Case) -> str:
    """Say what the sizes of a case are numbers of."""
    others = {
        Case.BGP_ROUTES: "routes",
        Case.SPEAKER_REST: "nodes",
        Case.PODS_REST: "nodes",
        Case.CONNECTIONS: "connections",
        Case.LARGE_CLUSTER: "Nodes",
        Case.API_LOAD: "Nodes",
    }
    return others.get(case, "Services")


def title(result: Result) -> str:
    """Say what a result is of."""
    how_many = f", {size(result.case, result.services)}" if result.services else ""
    is_named = result.server is Server.REAL and result.case not in SERVER
    server = f", on {result.server.label}" if is_named else ""
    return f"{TITLES[result.case]}{how_many}{server}{', MetalLB' if result.is_metallb else ''}"


def number(value: float) -> str:
    """Write a number with three digits or so, and thousands apart."""
    if value == int(value) or abs(value) >= 100:
        return f"{value:,.0f}"
    return f"{value:.1f}" if abs(value) >= 10 else f"{value:.2f}"


def with_range(spread: Spread) -> str:
    """Write a median, and what the runs were between if they differ."""
    between = f"{number(spread.min)}-{number(spread.max)}"
    differ = number(spread.min) != number(spread.max)
    return f"{number(spread.median)} ({between})" if differ else number(spread.median)


def _with_unit(value: float, unit: str) -> str:
    return f"{number(value)} {unit}".strip()


def _range(spread: Spread, unit: str) -> str:
    if spread.min == spread.max:
        return ""
    return _with_unit(spread.min, "") + " to " + _with_unit(spread.max, unit)
