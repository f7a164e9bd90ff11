"""A real Prometheus scrapes our programs through one fault after the other.

Each fault must raise its alert. Afterwards every dashboard query must have data.
"""

import json
import re
import shutil
from collections.abc import Iterator
from functools import partial

import pytest
from tests.support.cluster import advertisement, free_port, pool, service, start
from tests.support.lab_cluster import LabCluster
from tests.support.lab_router import HAS_ROUTER, ROUTER, RoutedCluster
from tests.support.prometheus import MONITORING, RULES, Prometheus, running_prometheus
from tests.support.routing import bfd_object, bgp_ad, peer_object
from tests.support.scraping import curl

from ferrolb.sandbox.lab import Lab, LabOptions

pytestmark = [
    pytest.mark.rule("MON-1"),
    pytest.mark.skipif(not shutil.which("prometheus"), reason="needs the package prometheus"),
]

WEB, TAKEN, IDLE = "192.168.100.1", "192.168.100.2", "192.168.100.3"
NODES = ("n1", "n2")
FAILOVERS = "ferrolb_layer2_failover_seconds"
OF_SESSIONS = ("FerroLBBFDSessionDown", "FerroLBGracefulRestartRefused")

METALLB_RULES = (
    'metallb_k8s_client_config_stale_bool{job=~"metallb.*"} == 1',
    'metallb_k8s_client_config_loaded_bool{job=~"metallb.*"} == 0',
    'metallb_allocator_addresses_in_use_total{pool!~""} >= metallb_allocator_addresses_total',
    "metallb_allocator_addresses_in_use_total / metallb_allocator_addresses_total * 100 > 95",
    'metallb_bgp_session_up{job=~"metallb.*"} == 0',
)
"""The conditions of the alerts in MetalLB's chart."""


def controller_metrics(port: int) -> str:
    status, text = curl(f"http://127.0.0.1:{port}/metrics")
    return text if status == 200 else ""


def speaker_metrics(lab: Lab, node: str) -> str:
    return lab.exec(node, ["curl", "-s", "http://127.0.0.1:9120/metrics"]).stdout


@pytest.fixture(scope="module")
def prometheus(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Prometheus]:
    """A server that has seen all faults."""
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(LabOptions(name="alerts", root=folder, nodes=2)) as lab:
        cluster = RoutedCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        lab.fault("stop", "controller")  # it serves no metrics
        port = free_port()
        flags = (f"--kubeconfig={lab.kubeconfig}", f"--port={port}", "--health-probe-port=0")
        controller = start("controller", *flags, log=folder / "controller.log")
        targets = {node: partial(speaker_metrics, lab, node) for node in NODES}
        targets["controller"] = partial(controller_metrics, port)
        try:
            with running_prometheus(folder, targets) as server:
                steps = (be_healthy, move_often, stop_forwarding, misconfigure, lose_password)
                for step in (*steps, add_router, cut_network, lose_speakers):
                    step(cluster, server)
                controller.stop()
                server.wait_alert("FerroLBNoLeader")
                yield server
        finally:
            controller.stop()


def be_healthy(cluster: LabCluster, server: Prometheus) -> None:
    cluster.lab.add_pod("web", "n1", labels={"app": "web"})
    cluster.apply(
        pool("lan", f"{WEB}-{IDLE}"),
        advertisement(ipAddressPools=["lan"]),
        service("web", loadBalancerIP=WEB),
    )
    server.wait("count(ferrolb_gossip_members == 2) == 2")
    server.wait("metallb_speaker_announced")
    # on a busy machine an address may move, with one claim; only `for` ignores that
    server.wait('absent(ALERTS{alertname!="FerroLBAddressClaimed"})')


def move_to(cluster: LabCluster, server: Prometheus, node: str) -> None:
    for name in NODES:
        mark = f"ferrolb.io/maintenance={str(name != node).lower()}"
        cluster.kubectl("annotate", "--overwrite", "node", name, mark)
    announced = f'metallb_speaker_announced{{ip="{WEB}",node%s"{node}"}}'
    server.wait(f"{announced % '='} unless on (ip) {announced % '!='}")


def move_often(cluster: LabCluster, server: Prometheus) -> None:
    for node in NODES * 4:
        move_to(cluster, server, node)
    server.wait_alert("FerroLBAddressFlaps", ip=WEB)


def stop_forwarding(cluster: LabCluster, server: Prometheus) -> None:
    cluster.lab.fault("no-forwarding", "n2")
    server.wait_alert("FerroLBNodeNotServing", node="n2", cause="forwarding")
    cluster.lab.heal("no-forwarding", "n2")
    server.wait("sum(ferrolb_node_not_serving) == 0")
    move_to(cluster, server, "n2")


def misconfigure(cluster: LabCluster, server: Prometheus) -> None:
    cluster.lab.fault(f"duplicate-address:{TAKEN}", "rogue")
    requested = {"taken": TAKEN, "forgotten": "203.0.113.1", "routed": "203.0.113.2", "late": WEB}
    cluster.apply(
        pool("forgotten", "203.0.113.1/32"),
        pool("routed", "203.0.113.2/32"),
        peer_object(address="10.99.0.2"),  # the lab's router, which does not listen
        bgp_ad(ipAddressPools=["routed"]),
        service("idle", loadBalancerIP=IDLE),
        *(
            service(name, loadBalancerIP=ip, selector={"app": "web"})
            for name, ip in requested.items()
        ),
    )
    for reason in ("addressClaimed", "noAdvertisement", "noRouter", "noEndpoint"):
        server.wait_alert("FerroLBServicesSilent", reason=reason)
    server.wait("count(ferrolb_services_silent > 0) == 4 and sum(ferrolb_services_silent) == 4")
    server.wait_alert("MetalLBAddressPoolExhausted", pool="lan")
    server.wait_alert("FerroLBServicesPending")
    server.wait_alert("MetalLBBGPSessionDown", pod="n1")
    cluster.lab.fault(f"duplicate-address:{WEB}", "client")
    cluster.lab.exec("client", ["arping", "-c2", "-U", "-I", "eth0", WEB])
    server.wait_alert("FerroLBAddressClaimed", ip=WEB)
    cluster.lab.heal(f"duplicate-address:{WEB}", "client")
    cluster.apply(pool("broken", "192.168.100.300/32"))
    server.wait_alert("MetalLBStaleConfig", pod="controller")
    cluster.kubectl("delete", "ipaddresspool", "broken", "-n=metallb-system")


def lose_password(cluster: LabCluster, server: Prometheus) -> None:
    """Passwords are never saved, so only the speakers' memory has this peer afterwards."""
    secret = ("password", "-n=metallb-system")
    content = ("--type=kubernetes.io/basic-auth", "--from-literal=password=example")
    cluster.kubectl("create", "secret", "generic", *secret, *content)
    cluster.apply(peer_object("locked", address="10.99.0.3", passwordSecret={"name": "password"}))
    server.wait('metallb_bgp_session_up{pod="n1",peer=~"10.99.0.3.*"}')
    cluster.kubectl("delete", "secret", *secret)
    server.wait_alert("FerroLBConfigNotSaved", pod="n1")
    cluster.kubectl("delete", "bgppeer", "locked", "-n=metallb-system")


def add_router(cluster: RoutedCluster, server: Prometheus) -> None:
    """It has neither BFD nor graceful restart for the nodes."""
    if not HAS_ROUTER:
        return
    cluster.start_router()
    cluster.offer_graceful_restart(is_offered=False)
    asked = {"bfdProfile": "fast", "enableGracefulRestart": True}
    cluster.apply(bfd_object(), peer_object(address=ROUTER, myASN=64513, peerASN=64512, **asked))
    for alert in OF_SESSIONS:
        server.wait_alert(alert, pod="n1")


def cut_network(cluster: LabCluster, server: Prometheus) -> None:
    """n1 takes over from n2, which keeps running, and cannot write its status."""
    cluster.lab.fault("api-stop", "n1")
    server.wait_alert("FerroLBSpeakerLacksAPI", member="n1")
    cluster.lab.fault("black-hole", "n2")
    server.wait(f'{FAILOVERS}_sum{{pod="n1"}} > 0')
    server.wait_alert("FerroLBTwoNodesAnswer", ip=WEB)
    server.wait_alert("FerroLBGossipSplit")
    server.wait_alert("FerroLBWritesFail")
    cluster.lab.fault("restart", "n1")
    server.wait_alert("MetalLBConfigNotLoaded", pod="n1")


def lose_speakers(cluster: LabCluster, server: Prometheus) -> None:
    for node in NODES:
        cluster.lab.fault("kill", node)
    server.wait_alert("FerroLBNoSpeaker")
    server.wait('sum(ferrolb_services_silent{reason="noSpeaker"}) == 4')


def test_every_alert_has_fired(prometheus):
    fired = {one["alertname"] for one in prometheus.history("last_over_time(ALERTS[1m])")}
    alerts = {rule["alert"] for rule in RULES if "ferrolb_vip_" not in rule["expr"]}  # no vip runs
    assert fired == alerts.difference(() if HAS_ROUTER else OF_SESSIONS)


@pytest.mark.parametrize("condition", METALLB_RULES)
def test_metallbs_own_rules_match(prometheus, condition):
    assert prometheus.history(condition)


@pytest.mark.parametrize("file", ["dashboard.json", "dashboard-openshift.json"])
def test_every_dashboard_query_returns_data_with_the_labels_that_it_shows(prometheus, file):
    board = json.loads((MONITORING / file).read_text())
    panels = board.get("panels") or board["rows"][0]["panels"]
    assert len(panels) == 13
    for panel in panels:
        columns = {style["pattern"] for style in panel.get("styles", ())} - {"Value #A"}
        for target in panel["targets"]:
            shown = columns | set(re.findall(r"{{(\w+)}}", target.get("legendFormat", "")))
            found = prometheus.history(target["expr"])
            assert found, target["expr"]
            assert all(shown <= labels.keys() for labels in found), panel["title"]
