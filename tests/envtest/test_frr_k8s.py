"""frr-k8s itself applies the speakers' objects, and a router's kernel shows the result."""

import os
import sys
from collections.abc import Iterator
from typing import Any, Final

import pytest
from tests.peers.frr_webhook import frr_webhook
from tests.support.cluster import pool, wait_until
from tests.support.frr_k8s_node import frr_k8s_definitions, start_frr_k8s
from tests.support.lab_cluster import real_options
from tests.support.lab_router import FAR, N1, ROUTER, RoutedCluster, web
from tests.support.repetitions import IS_LONG
from tests.support.routing import bgp_ad, peer_object

from ferrolb.sandbox.lab import Lab, ProxyKind

pytestmark = [
    pytest.mark.skipif(os.getuid() != 0, reason="FRR needs a user of its own"),
    pytest.mark.skipif(not IS_LONG, reason="left to the long profile: it builds frr-k8s"),
]

SPEAKER: Final = ("env", "METALLB_BGP_TYPE=frr-k8s", sys.executable, "-m", "ferrolb", "speaker")

GONE, KEPT = "203.0.113.1", "203.0.113.2"


def left_by_metallb() -> dict[str, Any]:
    """Return what MetalLB's speaker gave frr-k8s for two Services, one of which is gone."""
    prefixes = [f"{GONE}/32", f"{KEPT}/32"]
    neighbor = {
        "address": ROUTER,
        "asn": 64512,
        "port": 179,
        "connectTime": "1s",
        "disableMP": False,
        "dualStackAddressFamily": False,
        "passwordSecret": {},
        "toAdvertise": {"allowed": {"mode": "filtered", "prefixes": prefixes}},
        "toReceive": {"allowed": {"mode": "filtered"}},
    }
    return {
        "apiVersion": "frrk8s.metallb.io/v1beta1",
        "kind": "FRRConfiguration",
        "metadata": {"name": "metallb-n1", "namespace": "metallb-system"},
        "spec": {
            "bgp": {"routers": [{"asn": 64513, "neighbors": [neighbor], "prefixes": prefixes}]},
            "nodeSelector": {"matchLabels": {"kubernetes.io/hostname": "n1"}},
            "raw": {},
        },
    }


def by_hand(**fields: Any) -> dict[str, Any]:
    """Return a user's object that accepts the router's routes, made to fit MetalLB's."""
    received = {"allowed": {"mode": "all"}}
    neighbor = {"address": ROUTER, "asn": 64512, "connectTime": "1s", "toReceive": received}
    return {
        **left_by_metallb(),
        "metadata": {"name": "receive", "namespace": "metallb-system"},
        "spec": {"bgp": {"routers": [{"asn": 64513, "neighbors": [neighbor | fields]}]}},
    }


def wait_reported(cluster: RoutedCluster, text: str) -> None:
    where = ("configurationstate", "speaker-n1", "-n=metallb-system")
    wait_until(f"the state says {text}", lambda: text in str(cluster.get(*where)["status"]))


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RoutedCluster]:
    """One node with frr-k8s, whose speaker has not been there yet, and a router."""
    folder = tmp_path_factory.mktemp("lab")
    options = real_options(
        name="frr-k8s", root=folder, nodes=1, kube_proxy=ProxyKind.OWN, speaker_command=SPEAKER
    )
    definitions = frr_k8s_definitions()  # the first call builds for minutes
    with frr_webhook(by_hand()["spec"]) as webhook, Lab.up(options) as lab:
        lab.fault("stop", "n1")
        up = RoutedCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.start_router()
        up.apply(definitions)
        up.kubectl("wait", "--for=condition=established", "crd", "--all")
        up.apply(
            pool("far", FAR),
            peer_object(
                address=ROUTER,
                myASN=64513,
                peerASN=64512,
                connectTime="1s",
                sourceAddress=N1,
                localASN=65000,
            ),
            bgp_ad(communities=["64513:100"]),
            web("kept", annotations={"metallb.io/loadBalancerIPs": KEPT}),
            left_by_metallb(),
            by_hand(),
            webhook,
        )
        lab.add_pod("web-1", "n1", labels={"app": "web"})
        with start_frr_k8s(lab, "n1", lab.folder / "frr-k8s.log"):
            try:
                with up.judged(N1):
                    yield up
            finally:
                lab.down()


@pytest.mark.rule("B-90")
def test_after_an_image_swap_routes_follow_the_services_beside_a_users_object(
    cluster: RoutedCluster,
) -> None:
    for ip in (GONE, KEPT):
        cluster.wait_led(ip, "n1")
    cluster.lab.heal("stop", "n1")
    cluster.wait_led(GONE)
    assert cluster.nodes_leading_to(KEPT) == {"n1"}
    assert cluster.pod_reached(KEPT) == "web-1"
    cluster.apply(web("new"))
    ip = cluster.wait_address("new")
    cluster.wait_led(ip, "n1")
    path = cluster.on_router("vtysh", "-c", f"show bgp ipv4 unicast {ip}/32")
    assert "64513:100" in path
    cluster.kubectl("delete", "service", "new")
    cluster.wait_led(ip)
    assert cluster.sessions().keys() == {N1}
    wait_reported(cluster, "without its sourceAddress")
    wait_reported(cluster, "without its localASN")
    assert "multiple source addresses" not in (cluster.lab.folder / "frr-k8s.log").read_text()


def test_without_the_webhook_conflicts_are_avoided_or_reported(cluster: RoutedCluster) -> None:
    cluster.kubectl("delete", "validatingwebhookconfiguration", "frr-k8s")
    cluster.apply(bgp_ad(communities=["64513:200"]))  # the speaker tries all fields again
    wait_reported(cluster, "multiple source addresses")
    show = ("vtysh", "-c", f"show bgp ipv4 unicast {KEPT}/32")
    wait_until("the route has changed", lambda: "64513:200" in cluster.on_router(*show))

    cluster.apply(by_hand(asn=64999))
    wait_reported(cluster, "multiple asns")
    cluster.apply(web("blocked"))
    assert "multiple asns" in cluster.wait_event("blocked", "notAnnounced")["message"]
    assert "nodeAssigned" not in {one["reason"] for one in cluster.events("blocked")}
    wait_until("the statuses list only the old route", cluster.routes_are_as_told)
    cluster.apply(by_hand())
    cluster.wait_led(cluster.address("blocked"), "n1")
    cluster.wait_event("blocked", "nodeAssigned")
