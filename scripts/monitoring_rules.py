"""The alerting rules.

No rule selects by `job`, which depends on how the programs were installed. Each keeps `namespace`,
so two installations in one cluster are judged separately. Around a takeover two controllers may
report the same pools, hence `max` over their gauges.
"""

from typing import Any, Final, NamedTuple

from monitoring_queries import CLAIMS, growth

_MOVES: Final = growth("ferrolb_layer2_address_moves_total", "1h", labels="ip")


class Alert(NamedTuple):
    """One rule. `lasting` is Prometheus' `for`."""

    name: str
    severity: str
    lasting: str
    expr: str
    summary: str
    description: str


ALERTS: Final = (
    Alert(
        "MetalLBStaleConfig",
        "warning",
        "1m",
        "max by (namespace, pod) (metallb_k8s_client_config_stale_bool) == 1",
        "The load balancer's configuration has errors.",
        "{{ $labels.pod }} rejected a part of the configuration. "
        "`kubectl get configurationstates -A` names the object.",
    ),
    Alert(
        "FerroLBConfigNotSaved",
        "warning",
        "1m",
        "max by (namespace, pod) (ferrolb_config_unsaved_objects) > 0",
        "A restart of a speaker will end routes or announcements.",
        "{{ $labels.pod }} has the last valid version of an invalid object only in its memory. "
        "`ferrolb status` names the object; correct it before a restart.",
    ),
    Alert(
        "MetalLBConfigNotLoaded",
        "warning",
        "1m",
        "min by (namespace, pod) (metallb_k8s_client_config_loaded_bool) == 0",
        "The load balancer has not loaded its configuration.",
        "{{ $labels.pod }} has loaded no configuration since it started. Its log says why.",
    ),
    Alert(
        "MetalLBAddressPoolExhausted",
        "critical",
        "1m",
        "max by (namespace, pool) (metallb_allocator_addresses_in_use_total)"
        " >= max by (namespace, pool) (metallb_allocator_addresses_total)",
        "An address pool is full.",
        "All addresses of the pool {{ $labels.pool }} are assigned. Add addresses to it.",
    ),
    Alert(
        "MetalLBBGPSessionDown",
        "critical",
        "1m",
        "(metallb_bgp_session_up or frrk8s_bgp_session_up) == 0",
        "A BGP session is down.",
        "{{ $labels.pod }} has no session with {{ $labels.peer }}.",
    ),
    Alert(
        "FerroLBBFDSessionDown",
        "warning",
        "2m",
        "(metallb_bfd_session_up or frrk8s_bfd_session_up) == 0",
        "A BFD session is down.",
        "{{ $labels.pod }} has no BFD with {{ $labels.peer }}, which would notice its death late.",
    ),
    Alert(
        "FerroLBGracefulRestartRefused",
        "warning",
        "2m",
        "ferrolb_bgp_graceful_restart_refused > 0",
        "A router does not offer graceful restart.",
        "{{ $labels.peer }} drops the routes of {{ $labels.pod }} when that speaker restarts.",
    ),
    Alert(
        "FerroLBServicesPending",
        "warning",
        "10m",
        "max by (namespace) (ferrolb_services_pending) > 0",
        "Services wait for an address.",
        "Services without an address: {{ $value }}. `ferrolb status` lists them.",
    ),
    Alert(
        "FerroLBServicesSilent",
        "warning",
        "2m",
        "sum by (namespace, reason) (ferrolb_services_silent) > 0",
        "Services have an address that no node announces.",
        "Services that are unreachable for the reason {{ $labels.reason }}: {{ $value }}. "
        "`ferrolb status` lists them.",
    ),
    Alert(
        "FerroLBNoLeader",
        "critical",
        "2m",
        "max by (namespace) (ferrolb_leader) == 0 or absent(ferrolb_leader)",
        "No controller assigns addresses.",
        "No controller leads, or none is scraped. New Services wait; the others keep working. "
        "Check the controller's Pods and their logs.",
    ),
    Alert(
        "FerroLBNoSpeaker",
        "critical",
        "5m",
        # every speaker exports ferrolb_gossip_members, also without gossip
        "max by (namespace) (metallb_allocator_addresses_in_use_total) > 0"
        " unless on (namespace) (ferrolb_gossip_members or metallb_speaker_announced)",
        "No speaker announces addresses.",
        "Addresses are assigned, but no speaker runs, or none is scraped. "
        "Check the speakers' DaemonSet and its events.",
    ),
    Alert(
        "FerroLBTwoNodesAnswer",
        "critical",
        "1m",
        "count by (namespace, ip) (count by (namespace, ip, node)"
        ' (metallb_speaker_announced{protocol="layer2"} == 1)) > 1',
        "Several nodes answer for one address.",
        "{{ $value }} nodes answer for {{ $labels.ip }}. Check that the speakers reach each other.",
    ),
    Alert(
        "FerroLBAddressClaimed",
        "warning",
        "6m",  # longer than the window, so that one claim at a failover raises no alert
        f"sum by (namespace, ip) {CLAIMS} > 0",
        "Another host uses the address of a Service.",
        "Another host keeps claiming {{ $labels.ip }}. The Service's events name its MAC address.",
    ),
    Alert(
        "FerroLBAddressFlaps",
        "warning",
        "0m",
        # An address that follows its Pod through a patch night passes each node once, and may
        # return to it. That counts 3 there, and a little more by Prometheus' extrapolation.
        f"sum by (namespace, ip) {_MOVES} > 10 and max by (namespace, ip) {_MOVES} > 3.5",
        "An address keeps moving between nodes.",
        "{{ $labels.ip }} moved more than five times in an hour. "
        "Look for restarting speakers or endpoints, and for unstable links.",
    ),
    Alert(
        "FerroLBGossipSplit",
        "warning",
        "2m",
        "min by (namespace) (ferrolb_gossip_members > 0)"
        " < count by (namespace) (ferrolb_gossip_members > 0)",
        "Speakers do not reach each other.",
        "A speaker knows only {{ $value }} of the speakers, itself included. "
        "Allow the gossip's port between all nodes, TCP and UDP.",
    ),
    Alert(
        "FerroLBNodeNotServing",
        "warning",
        "1m",
        "max by (namespace, node, cause) (ferrolb_node_not_serving) == 1",
        "A node runs, but does not serve.",
        "{{ $labels.node }} fails the forwarding check ({{ $labels.cause }}). "
        "Run ferrolb explain node {{ $labels.node }}.",
    ),
    Alert(
        "FerroLBSpeakerLacksAPI",
        "warning",
        "2m",
        "max by (namespace, member) (ferrolb_gossip_member_without_api) == 1",
        "A speaker cannot reach the API server.",
        "The speaker on {{ $labels.member }} follows no change. "
        "Check its log, its credentials and the node's way to the API server.",
    ),
    Alert(
        "FerroLBVipDegraded",
        "warning",
        "5m",
        "max by (namespace, ip) (ferrolb_vip_held) == 0"
        " or min by (namespace, ip) (ferrolb_vip_ready) == 0"
        # the window keeps one node's reboot from continuing the wait that the last one began
        " or max by (namespace, ip) (min_over_time(ferrolb_vip_absent_peers[90s])) > 0",
        "A control-plane node cannot serve the API server's address.",
        "{{ $labels.ip }} has no node, or fewer to move to. "
        "Run `ferrolb vip status` on the control-plane nodes.",
    ),
    Alert(
        "FerroLBVipCertificateExpires",
        "warning",
        "5m",
        "ferrolb_vip_certificate_expiry_timestamp_seconds - time() < 30 * 86400",
        "An API server's certificate expires within 30 days.",
        "Renew the certificates of the control-plane node {{ $labels.instance }}.",
    ),
    Alert(
        "FerroLBWritesFail",
        "warning",
        "10m",
        # the outcomes `conflict` and `gone` are normal in a busy cluster
        'sum by (namespace, resource) (rate(ferrolb_api_writes_total{outcome="error"}[5m])) > 0'
        # Failed writes are retried, so a pause means that they have succeeded. Without this, the
        # reboots of several API servers would add up.
        " unless"
        ' sum by (namespace, resource) (rate(ferrolb_api_writes_total{outcome="error"}[2m])) == 0',
        "Writes to the API server fail.",
        "Writes of {{ $labels.resource }} keep failing. The log has the API server's answer.",
    ),
)


def rule_file() -> dict[str, Any]:
    """Return a rule file of Prometheus, which is also the `spec` of a PrometheusRule."""
    rules = [
        {
            "alert": alert.name,
            "expr": alert.expr,
            "for": alert.lasting,
            "labels": {"severity": alert.severity},
            "annotations": {"summary": alert.summary, "description": alert.description},
        }
        for alert in ALERTS
    ]
    return {"groups": [{"name": "ferrolb", "rules": rules}]}
