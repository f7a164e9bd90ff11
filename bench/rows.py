"""The rows of the page's table, by case, with their goals."""

from dataclasses import dataclass
from typing import Final, NamedTuple


@dataclass(frozen=True, slots=True)
class Row:
    """One figure that a case records; less is better."""

    figure: str
    label: str
    unit: str = ""
    max_ratio: float | None = None
    """The goal, as a multiple of MetalLB's value."""
    max_value: float | None = None
    """The goal, where MetalLB has no value."""
    reason: str = ""
    """Where the cost lies, according to a profile. It is shown if the goal is missed."""
    is_control: bool = False
    """It describes the machine, so it has no ratio."""


class Section(NamedTuple):
    """The rows of one case; the title may name fields of `Sizes`."""

    title: str
    rows: list[Row]


_CHAIN: Final = "`reply-via` sends each packet through an extra nftables chain (not profiled)."
_BREACHES: Final = Row("breaches", "breaches of [the invariants](lab.md#measuring)")

SECTIONS: Final = {
    "failover": Section(
        "[Failover](#failover)",
        [
            Row("kill_ms", "the speaker is killed", "ms"),
            Row("crash_ms", "the node dies", "ms"),
            Row("stop_ms", "SIGTERM: no answer for", "ms"),
            Row("overlap_ms", "SIGTERM: two answers for", "ms"),
            _BREACHES,
        ],
    ),
    "connections": Section(
        "[Connections in use](#open-connections): broken, of 50",
        [
            Row("rollout_broken", "the speakers restart in turn"),
            Row("crash_broken", "the speaker crashes, and starts at once"),
            Row("long_crash_broken", "it crashes, and starts after 10 s"),
            Row("maintenance_broken", "the node goes into maintenance"),
            Row("return_broken", "it returns"),
            Row("leave_broken", "BGP: one of three nodes leaves"),
            Row("join_broken", "BGP: it joins"),
            Row("pause_ms", "longest pause of an unbroken one", "ms"),
            Row("control_ms", "control: the same while nothing happens", "ms", is_control=True),
            Row("kept_broken", "`--keep-connections`: broken in all seven events"),
            Row("kept_pause_ms", "`--keep-connections`: longest pause", "ms"),
            Row("kept_loss_share", "`--keep-connections`: throughput lost after a move", "%"),
            Row("kept_connect_ratio", "`--keep-connections`: a handshake, times a plain host's"),
        ],
    ),
    "replies": Section(
        "[Replies](#replies): the cost of `reply-via`",
        [
            Row("upload_loss_share", "overhead for uploads", "%", max_value=3, reason=_CHAIN),
            Row(
                "download_loss_share",
                "overhead for downloads",
                "%",
                max_value=3,
                reason=_CHAIN,
            ),
            Row(
                "connect_share",
                "extra time for a handshake",
                "%",
                max_value=3,
                reason="Part of the cost is policy routing, which slows every route lookup.",
            ),
            Row("connect_us", "the same, as a time", "µs"),
        ],
    ),
    "controller": Section(
        "[Controller](#controller), {services:,} Services",
        [
            Row("all_s", "all get their addresses", "s"),
            Row("all_cpu_s", "CPU for that", "s"),
            Row("all_writes", "writes for that"),
            Row("peak_rss_mb", "peak memory", "MB"),
            Row("restart_cpu_s", "CPU for a restart", "s"),
            Row("restart_writes", "writes for a restart"),
            Row("address_p50_ms", "a new Service until its address, p50", "ms"),
            Row("address_p99_ms", "the same, p99", "ms"),
            Row("after_delete_ms", "the same after a deletion, p50", "ms"),
        ],
    ),
    "reservations": Section(
        "[Reservations](#reservations) for half of {services:,} Services",
        [
            Row(
                "time_ratio",
                "assignment time with reservations, as a ratio",
                max_value=1.1,
                reason="Reading the reservations takes 2 % of the controller's time, which is less "
                "than the variation between runs.",
            ),
            Row("cpu_ratio", "CPU time, as a ratio"),
        ],
    ),
    "takeover": Section(
        "[Standby](#a-standby-takes-over), {standby_services:,} Services",
        [
            Row(
                "takeover_s",
                "a standby's takeover",
                "s",
                max_value=1,
                reason="The new leader must list all Services again, in case its cache lacks the "
                "old leader's last writes.",
            ),
            Row("cpu_s", "CPU for that", "s"),
        ],
    ),
    "speakers": Section(
        "[Speakers](#speakers-with-many-services), {services:,} Services",
        [
            Row(
                "arp_ms",
                "slowest ARP reply while Services are created",
                "ms",
                max_ratio=0.8,
                reason="Replies mostly wait for a free CPU core. They also wait for the speaker "
                "to finish its current task or garbage collection.",
            ),
            Row("control_ms", "control: longest delay of an idle process", "ms", is_control=True),
            Row("rss_mb", "memory", "MB"),
            Row("move_s", "half of the addresses move", "s"),
            Row(
                "move_cpu_s",
                "CPU for moving addresses",
                "s",
                max_ratio=0.8,
                reason="Each moved address needs four API writes. Those writes and the resulting "
                "watch events take the most CPU time.",
            ),
            Row(
                "start_s",
                "time to announce everything after a start",
                "s",
                max_ratio=1.3,
                reason="No single step dominates. Processing Services takes a quarter of the CPU "
                "time, loading Python code a fifth, and gossip a tenth.",
            ),
            Row("start_cpu_s", "CPU for that", "s"),
            Row("start_writes", "writes for that"),
            _BREACHES,
        ],
    ),
    "bgp": Section(
        "[BGP](#bgp), {routes:,} Services",
        [
            Row("p50_ms", "a new Service until its route, p50", "ms"),
            Row(
                "p99_ms",
                "a new Service until its route, p99",
                "ms",
                max_ratio=1,
                reason="Most CPU time goes to API requests and watch events. The slowest samples "
                "also wait for the API server or a core.",
            ),
            Row("start_s", "a speaker starts, until the last route", "s"),
        ],
    ),
    "bfd": Section(
        "[BFD](#bfd), 50 ms x 3",
        [
            Row(
                "cpu_share",
                "CPU for 8 sessions",
                "%",
                max_value=1.5,
                reason="Each BFD packet costs a system call.",
            ),
            Row("private_mb", "private memory of the BFD process", "MB"),
            Row("frr_ms", "a node dies, until FRR uses the others", "ms"),
            Row("bird_ms", "the same with BIRD", "ms"),
        ],
    ),
    "large": Section(
        "[A speaker among {large_nodes:,} Nodes](#a-large-cluster)",
        [
            Row("start_cpu_s", "start: CPU", "s"),
            Row("start_api_kb", "start: API traffic", "kB"),
            Row("slices_cpu_s", "other Services' endpoints change: CPU", "s"),
            Row("slices_api_kb", "the same: API traffic", "kB"),
            Row("heartbeats_cpu_s", "Nodes send heartbeats: CPU", "s"),
            Row("heartbeats_api_kb", "the same: API traffic", "kB"),
            Row("labels_cpu_s", "unused labels change: CPU", "s"),
            Row("labels_api_kb", "the same: API traffic", "kB"),
            Row("rss_mb", "memory", "MB"),
        ],
    ),
    "outage": Section(
        "[A speaker among {outage_nodes:,} Nodes](#a-large-cluster)",
        [
            Row("rest_api_kb", "API traffic at rest", "kB"),
            Row(
                "outage_api_kb",
                "API traffic after an outage",
                "kB",
                max_ratio=2,
                reason="The speaker [lists everything again](api-client.md#when-the-api-is-away), "
                "in case etcd was restored. Most of the traffic is EndpointSlices.",
            ),
            Row("outage_cpu_s", "CPU for that", "s"),
        ],
    ),
    "rest": Section(
        "[Speakers at rest](#speakers-at-rest), {rest_nodes} nodes",
        [
            Row("median_cpu_share", "CPU of the median speaker", "%"),
            Row("max_cpu_share", "CPU of the busiest", "%"),
            Row("packets_per_s", "packets a second of the busiest node"),
            Row("rss_mb", "memory", "MB"),
        ],
    ),
    "pods": Section(
        "[Speaker Pods](#as-pods), 3 nodes",
        [
            Row("cpu_share", "CPU at rest", "%"),
            Row("working_set_mib", "working set", "MiB"),
            Row("uncached_mib", "the same without cached files", "MiB"),
            Row("image_mb", "image, compressed", "MB"),
        ],
    ),
}
