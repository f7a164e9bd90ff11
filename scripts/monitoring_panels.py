"""The dashboard's panels, one per question.

`topk` bounds what a browser must draw for thousands of addresses.
"""

from typing import Final, NamedTuple

from monitoring_queries import CLAIMS, growth


class Graph(NamedTuple):
    """Values over time. `queries` maps the legend to the expression."""

    title: str
    description: str
    queries: dict[str, str]
    unit: str = "short"


class Table(NamedTuple):
    """The current series of one query. `columns` maps a label, or `Value`, to its heading."""

    title: str
    description: str
    query: str
    columns: dict[str, str]


def _rate(counter: str, *, labels: str) -> str:
    return f"{growth(counter, '300s', labels=labels)} / 300"


_FAILOVER: Final = "ferrolb_layer2_failover_seconds"

_FURTHER_NODES: Final = (
    "count by (ip) (count by (ip, node)"
    ' (max_over_time(metallb_speaker_announced{protocol="layer2"}[5m]))) - 1'
)
"""Shows a single move. The counters cannot tell a takeover from a new Service."""

_COUNTED_MOVES: Final = (
    f"floor(sum by (ip) {growth('ferrolb_layer2_address_moves_total', '5m', labels='ip')} / 2)"
)
"""Shows moves back and forth, also between two scrapes. Each is a departure and an arrival."""

PANELS: Final[tuple[Graph | Table, ...]] = (
    Table(
        "What is wrong?",
        "Alerts that fire, or will if the fault lasts. Needs the alerting rules.",
        'count by (alertname, alertstate, severity) (ALERTS{alertname=~"(Ferro|Metal)LB.*"})',
        {"alertname": "Alert", "alertstate": "State", "severity": "Severity", "Value": "Count"},
    ),
    Graph(
        "Which pools fill up?",
        "Share of assigned addresses in the 20 fullest pools.",
        {
            "{{pool}}": "topk(20,"
            " max by (namespace, pool) (metallb_allocator_addresses_in_use_total)"
            " / max by (namespace, pool) (metallb_allocator_addresses_total > 0))"
        },
        "percentunit",
    ),
    Graph(
        "How many Services wait for an address?",
        "`ferrolb status` lists them.",
        {"waiting": "sum(max by (namespace) (ferrolb_services_pending))"},
    ),
    Graph(
        "How many Services does no node announce?",
        "Services that have an address and are unreachable, by reason.",
        {"{{reason}}": "sum by (reason) (ferrolb_services_silent)"},
    ),
    Table(
        "Which node announces what?",
        "At most 2000 rows. The scrape configuration must honor the label `service`.",
        "topk(2000, max by (ip, service, node, protocol) (metallb_speaker_announced))",
        {"ip": "Address", "service": "Service", "node": "Node", "protocol": "Protocol"},
    ),
    Graph(
        "What moved?",
        "Estimated moves between nodes in 5 minutes, for the 20 busiest addresses.",
        {"{{ip}}": f"topk(20, {_COUNTED_MOVES} > 1 or {_FURTHER_NODES} > 0)"},
    ),
    Graph(
        "How long did no node answer?",
        "Time from a failed speaker's first missed ping to the takeover of an address.",
        {
            "mean": f"sum(rate({_FAILOVER}_sum[5m])) / sum(rate({_FAILOVER}_count[5m]))",
            "99th percentile": "histogram_quantile(0.99,"
            f" sum by (le) (rate({_FAILOVER}_bucket[5m])))",
        },
        "s",
    ),
    Graph(
        "Are ARP and NDP requests answered?",
        "Frames per second. The two lines should be equal.",
        {
            "requests": f"sum({_rate('metallb_layer2_requests_received', labels='ip')})",
            "responses": f"sum({_rate('metallb_layer2_responses_sent', labels='ip')})",
        },
    ),
    Graph(
        "Which addresses does another host claim?",
        "Claims in 5 minutes. The Service's events name the host's MAC address.",
        {"{{ip}}": f"topk(20, sum by (ip) {CLAIMS} > 0)"},
    ),
    Table(
        "Which BGP sessions are down?",
        "Sessions of the speakers and of frr-k8s.",
        "max by (pod, peer) ((metallb_bgp_session_up or frrk8s_bgp_session_up) == 0)",
        {"pod": "Pod", "peer": "Router"},
    ),
    Graph(
        "Does the gossip agree?",
        "Every speaker should know all speakers. The two lines should be equal.",
        {
            "speakers": "count(ferrolb_gossip_members > 0)",
            "fewest known": "sum(min by (namespace) (ferrolb_gossip_members > 0))",
        },
    ),
    Graph(
        "Do writes fail?",
        "Writes to the API server per second. Only the outcome `error` is a fault.",
        {
            "{{resource}}: {{outcome}}": "sum by (resource, outcome)"
            f" ({_rate('ferrolb_api_writes_total', labels='resource, outcome')})"
        },
    ),
    Graph(
        "Which controller leads?",
        "1 for the controller that assigns addresses, 0 for a standby.",
        {"{{pod}}": "max by (pod) (ferrolb_leader)"},
    ),
)
