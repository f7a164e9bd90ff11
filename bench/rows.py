"""The rows of the page's tables, by case."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final, NamedTuple

from bench.busy import DEATH, MANY
from bench.kernel_rules import NODES


@dataclass(frozen=True, slots=True)
class Row:
    """One figure that a case records; less is better."""

    figure: str
    label: str
    """Names each flag without which FerroLB's figure would differ."""
    unit: str = ""
    reason: str = ""
    """Where the cost lies, according to a profile. It is shown if MetalLB wins."""
    is_control: bool = False
    """It describes the machine, so it has no ratio."""
    is_minor: bool = False
    """The page shows it only if MetalLB wins."""


class Section(NamedTuple):
    """The rows of one case; the title may name fields of `Sizes`."""

    title: str
    anchor: str
    """Of the heading in `benchmarks.md` that has the method."""
    rows: list[Row]


_WRITES: Final = "Counting a repeat in an earlier speaker's Event takes extra writes."
_BREACHES: Final = Row("breaches", "breaches of the lab's invariants", is_minor=True)

_WAYS: Final = {
    "local": "`Local`",
    "cluster": "`Cluster`",
    "dropped": "`Cluster`, `--drop-dead-endpoints`",
    "ingress": "Traefik",
    "ingress_dropped": "Traefik, `--drop-dead-endpoints`",
}


def _death_rows(role: str, who: str) -> Iterator[Row]:
    for way, name in _WAYS.items():
        yield Row(f"{role}_{way}_failed", f"{who} dies; {name}")
        yield Row(
            f"{role}_{way}_s", f"{who} dies; {name}: until the last failure", "s", is_minor=True
        )


def _many_rows(family: str, name: str) -> Iterator[Row]:
    for count in MANY:
        services = f"{count:,} {name}"
        yield Row(
            f"{family}_{count}_s", f"{services}: until the last has moved", "s", is_minor=True
        )
        yield Row(f"{family}_{count}_100m_s", f"{services}: at 100m", "s", is_minor=True)
        yield Row(f"{family}_{count}_cpu_s", f"{services}: a survivor's CPU", "s", is_minor=True)
    yield Row(f"{family}_needless", f"{name}: addresses that left a living node", is_minor=True)


def _rule_rows() -> Iterator[Row]:
    labels = {
        "start": "tunnel: the first write",
        "decide": "tunnel: choosing the hops",
        "write": "tunnel: a change or renewal",
        "check": "tunnel: a check after another table has changed",
        "count": "counting the connections to a former address",
        "skip": "the same, if all are to other addresses",
        "steer": "steering: a write, once a second while a node is dead",
    }
    for nodes in NODES:
        for name, label in labels.items():
            is_minor = nodes != NODES[-1] or name in {"start", "decide", "check"}
            yield Row(f"{name}_{nodes}_ms", f"{nodes:,} nodes; {label}", "ms", is_minor=is_minor)


def _command_rows() -> Iterator[Row]:
    commands = {"get": "get services", "status": "status", "explain": "explain"}
    shapes = {
        "healthy": "healthy",
        "pending": "some pending",
        "annotated": "annotated BGPPeers",
        "peers": "BGPPeers for each node",
    }
    for shape, text in shapes.items():
        for name, words in commands.items():
            figure, label, is_minor = f"{shape}_{name}", f"{text}: `{words}`", shape != "healthy"
            yield Row(f"{figure}_s", label, "s", is_minor=is_minor)
            yield Row(
                f"{figure}_ratio",
                f"{label}, as a ratio to `kubectl get -o json`",
                is_minor=is_minor and name != "status",
            )
            yield Row(
                f"{figure}_table_ratio",
                f"{label}, as a ratio to kubectl's tables",
                is_minor=is_minor,
            )
    for name in ("status", "plan"):
        label = f"annotated BGPPeers: `{name}`, as a ratio to plain ones"
        yield Row(f"annotations_{name}_ratio", label, is_minor=True)
    yield Row("help_ratio", "a command's help, as a ratio to kubectl's")
    yield Row("command_tab_ratio", "completing a command, as a ratio to kubectl")
    yield Row("flag_tab_ratio", "completing a flag, as a ratio to kubectl")
    others = {"plan": "plan --drain", "migrate": "migrate check"}
    for name in (*commands, "plan", "preflight", "reservations", "migrate", "gather"):
        words = (commands | others).get(name, name)
        yield Row(
            f"{name}_growth",
            f"ten times as many Services: `{words}`, as a ratio",
            is_minor=name != "status",
        )


SECTIONS: Final = {
    "failover": Section(
        "Failover, `--failover-time=0.3s`",
        "many-addresses",
        [
            Row("crash_ms", "the node dies", "ms", is_minor=True),
            Row("kill_ms", "`--restart-grace=0`: the speaker is killed", "ms", is_minor=True),
            Row(
                "stop_ms", "`--restart-grace=0`: after SIGTERM, no answer for", "ms", is_minor=True
            ),
            Row(
                "overlap_ms",
                "`--restart-grace=0`: after SIGTERM, two answers for",
                "ms",
                is_minor=True,
            ),
            _BREACHES,
        ],
    ),
    "forwarding": Section(
        "The forwarding check, 500 addresses",
        "ordinary-trouble",
        [
            Row("off_s", "forwarding is switched off, until all are served", "s"),
            Row("dropped_s", "a firewall drops packets, until all are served", "s"),
            Row("cpu_share", "a speaker's CPU at rest, with one address", "%", is_minor=True),
            Row(
                "unchecked_cpu_share",
                "CPU at rest with `--forwarding-check=off`",
                "%",
                is_minor=True,
            ),
        ],
    ),
    "death": Section(
        "A physical node with IPv4 addresses dies",
        "many-addresses",
        [
            *(Row(f"defaults_{each}_s", f"until all {each:,} have moved", "s") for each in DEATH),
            Row(
                "defaults_100m_s",
                f"until all {DEATH[-1]:,} have moved, at 100m",
                "s",
                reason="The quota limits how fast addresses move, and that work begins only "
                "after the failover time.",
            ),
        ],
    ),
    "many": Section(
        "A node with many addresses dies, `--failover-time=0.3s`",
        "many-addresses",
        [*_many_rows("ipv4", "IPv4"), *_many_rows("dual", "dual-stack")],
    ),
    "thousand": Section(
        "A node with 1,000 IPv4 addresses dies repeatedly, `--failover-time=0.3s`",
        "many-addresses",
        [Row("last_s", "until the last has moved", "s", is_minor=True)],
    ),
    "busy": Section(
        "Busy nodes, `--failover-time=3s`",
        "many-addresses",
        [
            Row("move_20_100m_s", "100m: a dead node's 20 addresses move", "s", is_minor=True),
            Row("move_70_100m_s", "100m: 70 move", "s", is_minor=True),
            Row("move_330_100m_s", "100m: a dead node's 330 addresses move", "s"),
            Row("needless_100m", "100m: addresses that left a living node", is_minor=True),
            Row("move_20_20m_s", "20m: 20 move", "s", is_minor=True),
            Row("move_70_20m_s", "20m: a dead node's 70 addresses move", "s"),
            Row("needless_20m", "20m: addresses that left a living node", is_minor=True),
            Row("pod_cpu_ms", "200 Services: CPU for a replaced Pod", "ms"),
            Row("cpu_share", "200 Services: CPU at rest", "%", is_minor=True),
        ],
    ),
    "starved": Section(
        "20m for {starved_seconds} s, 200 Services",
        "many-addresses",
        [
            Row("moved", "addresses moved", is_minor=True),
            Row("pods", "Pods replaced", is_control=True, is_minor=True),
        ],
    ),
    "virtual": Section(
        "At rest, {rest_services} Services, `--failover-time=3s`",
        "speakers-at-rest",
        [
            Row("cpu_share", "CPU", "%", is_minor=True),
            Row("packets_per_s", "packets a second", is_minor=True),
        ],
    ),
    "clients": Section(
        "New connections that fail, of 700 in 70 s",
        "new-connections",
        [*_death_rows("owner", "the announcing node"), *_death_rows("worker", "another node")],
    ),
    "connections": Section(
        "Connections in use: broken, of 50",
        "open-connections",
        [
            Row("rollout_broken", "the speakers restart in turn"),
            Row("crash_broken", "the speaker crashes, and starts at once", is_minor=True),
            Row("long_crash_broken", "the speaker crashes, and starts after 10 s"),
            Row("maintenance_broken", "the node goes into maintenance"),
            Row("return_broken", "`failback=immediate`: the node returns from maintenance"),
            Row("leave_broken", "BGP: one of three nodes leaves"),
            Row("join_broken", "BGP: it joins"),
            Row("pause_ms", "longest pause of an unbroken one", "ms"),
            Row("control_ms", "control: the same while nothing happens", "ms", is_control=True),
            Row("kept_loss_share", "throughput that a kept connection loses after a move", "%"),
            Row("kept_connect_ratio", "a handshake, times a plain host's", is_minor=True),
        ],
    ),
    "ovn": Section(
        "OVN, {tracked:,} tracked connections",
        "optional-features",
        [
            Row("cpu_share", "CPU at rest, of one core", "%"),
            Row("kept_cpu_share", "`--keep-connections`: CPU at rest, of one core", "%"),
            Row("rss_mb", "memory", "MB"),
            Row("kept_rss_mb", "`--keep-connections`: memory", "MB"),
            Row("arp_ms", "slowest ARP reply", "ms", is_minor=True),
            Row(
                "kept_arp_ms",
                "`--keep-connections`: slowest ARP reply, during a copy",
                "ms",
                is_minor=True,
            ),
            Row("failover_s", "failover", "s", is_minor=True),
            Row(
                "kept_failover_s",
                "`--keep-connections`: failover, during a copy",
                "s",
                is_minor=True,
            ),
        ],
    ),
    "rules": Section(
        "CPU time for the tunnel and steering, up to {tracked:,} connections",
        "optional-features",
        [*_rule_rows()],
    ),
    "replies": Section(
        "Replies: the cost of `reply-via`",
        "optional-features",
        [
            Row("upload_loss_share", "overhead for uploads", "%"),
            Row("download_loss_share", "overhead for downloads", "%"),
            Row("connect_share", "extra time for a handshake", "%", is_minor=True),
            Row("connect_us", "the same, as a time", "µs", is_minor=True),
        ],
    ),
    "controller": Section(
        "Controller, {services:,} Services",
        "many-services",
        [
            Row("all_s", "all get their addresses", "s"),
            Row("all_cpu_s", "CPU to assign all addresses", "s"),
            Row("all_writes", "writes for that", is_minor=True),
            Row("peak_rss_mb", "peak memory", "MB"),
            Row("restart_cpu_s", "CPU for a restart", "s"),
            Row("restart_writes", "writes for a restart", is_minor=True),
            Row("address_p50_ms", "a new Service until its address, p50", "ms"),
            Row("address_p99_ms", "a new Service until its address, p99", "ms", is_minor=True),
            Row("after_delete_ms", "a new Service after a deletion, until its address, p50", "ms"),
        ],
    ),
    "reservations": Section(
        "Reservations for half of {services:,} Services",
        "many-services",
        [
            Row("time_ratio", "assignment time with reservations, as a ratio", is_minor=True),
            Row("cpu_ratio", "CPU time, as a ratio", is_minor=True),
        ],
    ),
    "takeover": Section(
        "Standby, {standby_services:,} Services",
        "optional-features",
        [
            Row("takeover_s", "a standby's takeover", "s"),
            Row("cpu_s", "CPU for that", "s", is_minor=True),
        ],
    ),
    "arrival": Section(
        "Speakers, {services:,} Services: durations",
        "many-services",
        [
            Row(
                "arp_ms",
                "slowest ARP reply while Services are created",
                "ms",
                reason="Replies mostly wait for a free CPU core. They also wait for the speaker "
                "to finish its current task or garbage collection.",
            ),
            Row("control_ms", "control: longest delay of an idle process", "ms", is_control=True),
            Row(
                "start_s",
                "time to announce everything after a start",
                "s",
                reason="Loading Python code takes about as much CPU time as MetalLB needs "
                "to announce 1,000 Services.",
            ),
        ],
    ),
    "speakers": Section(
        "Speakers, {services:,} Services",
        "many-services",
        [
            Row("rss_mb", "memory", "MB"),
            Row("move_s", "`--restart-grace=0`: half of the addresses move", "s"),
            Row(
                "move_cpu_s",
                "`--restart-grace=0`: CPU for that move",
                "s",
                reason="Each moved address needs API writes, and these cause watch events.",
            ),
            Row(
                "move_writes",
                "`--restart-grace=0`: writes for the move",
                reason=_WRITES,
                is_minor=True,
            ),
            Row(
                "start_cpu_s",
                "CPU for the start",
                "s",
                reason="It goes to loading Python code, processing Services and API writes.",
            ),
            Row("start_writes", "writes for the start", reason=_WRITES),
            _BREACHES,
        ],
    ),
    "bgp": Section(
        "BGP, {routes:,} Services",
        "many-services",
        [
            Row("p50_ms", "a new Service until its route, p50", "ms"),
            Row(
                "p99_ms",
                "a new Service until its route, p99",
                "ms",
                reason="Most CPU time goes to API requests and watch events. The slowest samples "
                "also wait for the API server or a core.",
                is_minor=True,
            ),
            Row("start_s", "a speaker starts, until the last route", "s"),
        ],
    ),
    "bfd": Section(
        "BFD, 50 ms x 3",
        "optional-features",
        [
            Row("cpu_share", "CPU for 8 sessions", "%"),
            Row("private_mb", "private memory of the BFD process", "MB"),
            Row("frr_ms", "a node dies, until FRR uses the others", "ms"),
            Row("bird_ms", "the same with BIRD", "ms"),
        ],
    ),
    "large": Section(
        "A speaker among {large_nodes:,} Nodes",
        "a-large-cluster",
        [
            Row("start_cpu_s", "start: CPU", "s"),
            Row("start_api_kb", "start: API traffic", "kB"),
            Row("slices_cpu_s", "other Services' endpoints change: CPU", "s", is_minor=True),
            Row("slices_api_kb", "endpoints change: API traffic", "kB"),
            Row("heartbeats_cpu_s", "Nodes send heartbeats: CPU", "s", is_minor=True),
            Row("heartbeats_api_kb", "Nodes send heartbeats: API traffic", "kB"),
            Row("labels_cpu_s", "unused labels change: CPU", "s", is_minor=True),
            Row("labels_api_kb", "unused labels change: API traffic", "kB", is_minor=True),
            Row("rss_mb", "memory", "MB"),
        ],
    ),
    "outage": Section(
        "A speaker among {outage_nodes:,} Nodes",
        "a-large-cluster",
        [
            Row("rest_api_kb", "API traffic at rest", "kB"),
            Row(
                "outage_api_kb",
                "API traffic after cut connections",
                "kB",
                reason="The speaker [lists everything again]"
                "(troubleshooting.md#when-the-api-server-is-away), "
                "in case etcd was restored. Most of the traffic is EndpointSlices.",
            ),
            Row("outage_cpu_s", "CPU after cut connections", "s"),
        ],
    ),
    "restart": Section(
        "The API server restarts, {outage_nodes:,} Nodes",
        "a-large-cluster",
        [
            Row("restart_api_kb", "API traffic after a restart", "kB"),
            Row("restart_cpu_s", "CPU after a restart", "s", is_minor=True),
        ],
    ),
    "rest": Section(
        "Speakers at rest, 3 nodes, {rest_services} Services",
        "speakers-at-rest",
        [
            Row(
                "cpu_share",
                "CPU of the busiest",
                "%",
                reason="Most of it goes to the pings and probes that watch other nodes.",
            ),
            Row("packets_per_s", "packets a second of the busiest node"),
            Row("rss_mb", "memory", "MB"),
        ],
    ),
    "pods": Section(
        "Speaker Pods, 3 nodes",
        "speakers-at-rest",
        [
            Row("cpu_share", "CPU at rest", "%"),
            Row("working_set_mib", "working set", "MiB"),
            Row("uncached_mib", "the same without cached files", "MiB"),
            Row("image_mb", "image, compressed", "MB"),
        ],
    ),
    "commands": Section(
        "Commands, {command_nodes} nodes and {command_services:,} Services",
        "commands",
        [*_command_rows()],
    ),
}

HEADLINES: Final = {
    ("death", "defaults_200_s"): "200 layer-2 addresses leave a dead node",
    ("death", "defaults_1000_s"): "1,000 addresses leave it",
    ("death", "defaults_100m_s"): "1,000 leave it with a CPU quota of 100m",
    ("connections", "rollout_broken"): "connections broken by restarting the speakers, of 50",
    ("connections", "maintenance_broken"): "connections broken by a node's maintenance, of 50",
    ("controller", "address_p50_ms"): "a new Service gets its address, p50",
    ("bgp", "p50_ms"): "a new Service gets its BGP route, p50",
    ("controller", "all_s"): "{services:,} new Services get their addresses",
    ("speakers", "move_s"): "half of {services:,} addresses move, with `--restart-grace=0`",
    ("speakers", "move_cpu_s"): "CPU for that move, with `--restart-grace=0`",
    ("arrival", "start_s"): "starting speakers announce {services:,} Services on layer 2",
    ("arrival", "arp_ms"): "slowest ARP reply while {services:,} Services are created",
    ("bgp", "start_s"): "a starting speaker advertises {routes:,} BGP routes",
    ("pods", "cpu_share"): "an idle speaker Pod's CPU, with one Service",
    ("pods", "uncached_mib"): "that Pod's memory, without cached files",
    ("rest", "cpu_share"): "an idle speaker's CPU, with {rest_services} Services",
    ("rest", "packets_per_s"): "an idle node's packets a second",
    ("speakers", "rss_mb"): "a speaker's memory with {services:,} Services",
    ("large", "rss_mb"): "a speaker's memory among {large_nodes:,} Nodes",
    ("outage", "outage_api_kb"): "a speaker's API traffic after its connections are cut, "
    "{outage_nodes:,} Nodes",
    ("restart", "restart_api_kb"): "the same after the API server restarts",
}
"""The first table of the page: what users feel, won or lost.

By case and figure, a label that needs no section's title.
"""
