"""Alerts and panels as shipped, judged by promtool on made-up series, one sample a minute."""

import json
import shutil
import subprocess

import pytest
import yaml
from tests.support.prometheus import MONITORING, RULES

pytestmark = [
    pytest.mark.rule("MON-1"),
    pytest.mark.skipif(not shutil.which("promtool"), reason="needs the package prometheus"),
]

IN_USE = 'metallb_allocator_addresses_in_use_total{pool="lan",pod="c1"}'
LEADER = 'ferrolb_leader{pod="c1"}'
N1, N2 = 'ferrolb_gossip_members{pod="n1"}', 'ferrolb_gossip_members{pod="n2"}'
CLAIMS, MOVES = 'ferrolb_layer2_claims_total{ip="a"}', 'ferrolb_layer2_address_moves_total{ip="a"}'
SILENT = 'ferrolb_services_silent{reason="noEndpoint"}'
PENDING = 'ferrolb_services_pending{pod="c1"}'
NO_API = 'ferrolb_gossip_member_without_api{pod="n2",member="n1"}'
ERRORS = 'ferrolb_api_writes_total{outcome="error"}'


def announced(node="n1", service="web", protocol="layer2"):
    labels = f'ip="a",node="{node}",service="{service}",protocol="{protocol}"'
    return f"metallb_speaker_announced{{{labels}}}"


def on(pod, series):
    return series.replace("}", f',pod="{pod}"}}')


SCRAPED = {f'metallb_k8s_client_config_loaded_bool{{pod="n{n}"}}': "1x20" for n in range(1, 8)}

HEALTHY = {
    **SCRAPED,
    LEADER: "1x20",
    'ferrolb_leader{pod="c2"}': "0x20",
    IN_USE: "1x20",
    IN_USE.replace("c1", "c2"): "0x20",
    IN_USE.replace("_in_use", ""): "2x20",
    N1: "2x20",
    N2: "2x20",
    announced(): "1x20",
}

FAULTS = [
    ("FerroLBConfigNotSaved", {'ferrolb_config_unsaved_objects{pod="n1"}': "1x20"}),
    ("MetalLBStaleConfig", {'metallb_k8s_client_config_stale_bool{pod="n1"}': "1x20"}),
    ("MetalLBConfigNotLoaded", {'metallb_k8s_client_config_loaded_bool{pod="n1"}': "0x20"}),
    ("MetalLBAddressPoolExhausted", {IN_USE: "2x20"}),
    ("MetalLBBGPSessionDown", {'metallb_bgp_session_up{peer="r"}': "0x20"}),
    ("MetalLBBGPSessionDown", {'frrk8s_bgp_session_up{peer="r"}': "0x20"}),
    ("FerroLBBFDSessionDown", {'metallb_bfd_session_up{peer="r"}': "0x20"}),
    ("FerroLBGracefulRestartRefused", {'ferrolb_bgp_graceful_restart_refused{peer="r"}': "1x20"}),
    ("FerroLBServicesPending", {PENDING: "1x20"}),
    ("FerroLBServicesSilent", {SILENT: "1x20"}),
    ("FerroLBNoLeader", {LEADER: "0x20"}),
    ("FerroLBNoLeader", {LEADER: "1 stale", 'ferrolb_leader{pod="c2"}': "0 stale"}),
    ("FerroLBNoSpeaker", dict.fromkeys((N1, N2, announced()), "_")),
    ("FerroLBTwoNodesAnswer", {announced("n2"): "1x20"}),
    ("FerroLBAddressClaimed", {CLAIMS: "0+1x20"}),
    ("FerroLBAddressFlaps", {MOVES: "0+1x20"}),
    ("FerroLBAddressFlaps", {MOVES.replace("}", f',pod="n{n}"}}'): "0+1x4 4x15" for n in range(3)}),
    ("FerroLBWritesFail", {ERRORS: "0+1x20", ERRORS.replace("error", "ok"): "0+9x20"}),
    ("FerroLBGossipSplit", {N1.replace("n1", "n3"): "2x20", N1.replace("n1", "n4"): "2x20"}),
    ("FerroLBSpeakerLacksAPI", {NO_API: "1x20"}),
    (
        "FerroLBVipCertificateExpires",
        {"ferrolb_vip_certificate_expiry_timestamp_seconds": "2500000x20"},
    ),
    ("FerroLBNodeNotServing", {'ferrolb_node_not_serving{node="n1",cause="pods"}': "1x20"}),
    ("FerroLBVipDegraded", {'ferrolb_vip_held{ip="a"}': "0x20"}),
    ("FerroLBVipDegraded", {'ferrolb_vip_ready{ip="a"}': "0x20"}),
    ("FerroLBVipDegraded", {'ferrolb_vip_absent_peers{ip="a"}': "1x20"}),
    ("FerroLBWritesFail", {ERRORS: "0+1x20"}),
    ("FerroLBWritesFail", {on("n1", ERRORS): "_x5 1+1x15"}),
    ("FerroLBAddressClaimed", {on("n1", CLAIMS): "_x5 1x3 2x11"}),
    ("FerroLBAddressFlaps", {on(pod, MOVES): "_x5 2 4x14" for pod in ("n1", "n2", "n3")}),
]

HARMLESS = {
    "shared address": {announced(service="dns"): "1x20"},
    "BGP from two nodes": {announced(node, protocol="bgp"): "1x20" for node in ("n1", "n2")},
    "renewed certificate": {"ferrolb_vip_certificate_expiry_timestamp_seconds": "2700000x20"},
    "standby vip": {f'ferrolb_vip_held{{pod="n{n}"}}': f"{n}x20" for n in (0, 1)},
    "no gossip": {N1: "0x20", N2: "0x20"},
    "another installation": {'ferrolb_gossip_members{namespace="other"}': "1x20"},
    "takeover": {LEADER: "1 0 1x18"},
    "update of speakers": {CLAIMS: "0x5 1x15", MOVES: "1 3 5x18", N1: "2 1 2x18"},
    "new Service": {PENDING: "0 1 0x18", SILENT: "0 1 1 0x17"},
    "restart of the API server": {NO_API: "_ 1 1 stale"},
    "a Pod is evicted from node to node": {
        MOVES.replace("}", f',pod="n{n}"}}'): f"0x{2 * n} 1 1 2x{18 - 2 * n}" for n in range(1, 8)
    },
    "a Pod is evicted to nodes that never had the address": {
        on(f"n{n}", MOVES): f"_x{2 * n} 1 1 2x{18 - 2 * n}" for n in range(1, 8)
    },
    "one claim at a takeover": {on("n1", CLAIMS): "_x5 1x15"},
    "Prometheus starts late": {on("n1", CLAIMS): "50x20", on("n1", MOVES): "51x20"},
    "API servers reboot in turn": {ERRORS: "0 1x3 2x3 3x3 4x7"},
    "control-plane nodes reboot in turn": {
        'ferrolb_vip_absent_peers{pod="n3"}': "0 1 1 1 0 1 1 1 0x12",
        'ferrolb_vip_ready{pod="n1"}': "1 stale _ _ 0 1x15",
        'ferrolb_vip_ready{pod="n2"}': "1x4 stale _ _ 0 1x11",
    },
    "busy API": {ERRORS: "0 1x19", ERRORS.replace("error", "conflict"): "0+9x20"},
}


def promtool(*arguments):
    done = subprocess.run(["promtool", *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def assert_fired(folder, changes, *alerts):
    """Exactly these alerts fire at some time within 20 minutes."""
    check = {
        "expr": 'max by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1h]))',
        "eval_time": "20m",
        "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in alerts],
    }
    assert_result(folder, changes, check)


def assert_result(folder, changes, check):
    series = [{"series": name, "values": values} for name, values in (HEALTHY | changes).items()]
    case = {"interval": "1m", "input_series": series, "promql_expr_test": [check]}
    whole = {"rule_files": [str(MONITORING / "rules.yaml")], "tests": [case]}
    (folder / "test.yaml").write_text(yaml.safe_dump(whole))
    promtool("test", "rules", folder / "test.yaml")


def test_every_rule_is_valid_tested_and_documented():
    promtool("check", "rules", "--lint-fatal", MONITORING / "rules.yaml")
    names = {rule["alert"] for rule in RULES}
    assert names == {name for name, _ in FAULTS}
    page = (MONITORING.parents[1] / "docs" / "monitoring.md").read_text().split("\n## Alerts\n")[1]
    assert not [name for name in names if f"`{name}`" not in page]


@pytest.mark.parametrize(("alert", "changes"), FAULTS)
def test_a_fault_raises_its_alert_and_no_other(tmp_path, alert, changes):
    assert_fired(tmp_path, changes, alert)


@pytest.mark.parametrize("name", HARMLESS)
def test_normal_operation_raises_no_alert(tmp_path, name):
    assert_fired(tmp_path, HARMLESS[name])


NEW, GONE = "_x18 1x2", "1x17 stale"
"""Series that begin or end two minutes before the panel is read."""
ARRIVAL = {announced("n2"): NEW, on("n2", MOVES): NEW}
ONE_IN_5_MINUTES = 1 / 300

PANELS = {
    "a node dies": ("moved", {announced(): GONE, on("n1", MOVES): GONE, **ARRIVAL}, 1),
    "there and back": ("moved", {on("n1", MOVES): "1x17 3x2", on("n2", MOVES): "_x18 2x2"}, 2),
    "new Service": ("moved", {announced(): "_", **ARRIVAL}, 0),
    "deleted Service": ("moved", {announced(): GONE, on("n1", MOVES): "1x17 2x2"}, 0),
    "second Service of an address": ("moved", {announced(service="dns"): NEW}, 0),
    "first claim": ("claim", {on("n1", CLAIMS): NEW}, 1),
    "old claim": ("claim", {on("n1", CLAIMS): "_x5 1x15"}, 0),
    "old claim, failed scrapes": (
        "claim",
        dict.fromkeys((on("n1", CLAIMS), *SCRAPED), "1x9 stale _x7 1x2"),
        0,
    ),
    "first failed write": ("writes", {on("n1", ERRORS): NEW}, ONE_IN_5_MINUTES),
    "first request": (
        "ARP",
        {'metallb_layer2_requests_received{ip="a",pod="n1"}': NEW},
        ONE_IN_5_MINUTES,
    ),
}


@pytest.mark.parametrize("name", PANELS)
def test_a_panel_shows_a_first_event_and_invents_none(tmp_path, name):
    title, changes, value = PANELS[name]
    board = json.loads((MONITORING / "dashboard.json").read_text())
    [panel] = (panel for panel in board["panels"] if title in panel["title"])
    check = {
        "expr": f"sum({panel['targets'][0]['expr']})",
        "eval_time": "20m",
        "exp_samples": [{"labels": "{}", "value": value}] if value else [],
    }
    assert_result(tmp_path, changes, check)
