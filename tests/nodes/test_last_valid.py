"""Routes, communities and BFD return after mistakes and the loss of all Pods, under both roles."""

import pytest
import yaml
from tests.lab.bgp_network import FOUR, OURS, Network
from tests.nodes import metallb_manifests as manifests
from tests.nodes.conftest import IMAGE, MANIFEST, PATIENCE, PROGRAMS, node_options, wait_installed
from tests.support.cluster import pool, wait_until
from tests.support.lab_router import FAR, N1, N2, ROUTER, web
from tests.support.metallb_published import MISSING, NEWEST
from tests.support.repetitions import IS_LONG
from tests.support.routing import bfd_object, bgp_ad, peer_object

from ferrolb.sandbox.lab import Lab

pytestmark = [
    pytest.mark.alone,
    pytest.mark.skipif(not IS_LONG, reason="left to `make test-manifests`"),
]


def manifest(name):
    if name == "ours":
        return MANIFEST.read_text()
    if name not in manifests.listed():
        pytest.skip(MISSING)
    objects = manifests.objects_of(name, PROGRAMS)
    return yaml.safe_dump_all(
        one for one in objects if one["kind"] != "ValidatingWebhookConfiguration"
    )


@pytest.fixture(params=["ours", f"metallb-{NEWEST}-native.yaml"])
def network(request, tmp_path_factory):
    """Two real nodes without webhooks, and FRR as their router."""
    text, folder = manifest(request.param), tmp_path_factory.mktemp("valid")
    with Lab.up(node_options(name="valid", root=folder, nodes=2, images=(IMAGE,))) as lab:
        up = Network(folder=folder, kubeconfig=lab.kubeconfig, lab=lab, is_frr=True)
        up.start_router()
        up.set_router_bfd(is_on=True)
        up.apply(text)
        wait_installed(up)
        yield up


def test_routes_return_although_their_objects_are_invalid(network):
    def wait_served():
        network.wait_led(FOUR, "n1", "n2")
        network.wait_bfd(2)
        show = ("vtysh", "-c", f"show bgp ipv4 {FOUR}/32")
        wait_until(
            "both have the community", lambda: network.on_router(*show).count("64512:700") == 2
        )

    def is_reported(node):
        status = network.get("configurationstate", f"speaker-{node}", OURS)["status"]
        messages = {one["type"]: one["message"] for one in status["conditions"]}
        earlier = messages.get("ferrolb.io/earlierVersions", "")
        return status["result"] == "Invalid" and earlier.count('"isSaved": true') == 2

    network.lab.add_pod("web-1", "n1", labels={"app": "web"})
    network.apply(
        pool("far", FAR),
        web("web"),
        bfd_object("patient", detectMultiplier=10),
        peer_object(
            address=ROUTER, myASN=64513, peerASN=64512, connectTime="1s", bfdProfile="patient"
        ),
        bgp_ad(communities=["64512:700"]),
    )
    wait_served()
    before = network.wait_sessions(N1, N2)

    network.apply(bgp_ad(communities=["64512.700"]))
    network.kubectl("delete", "bfdprofile", "patient", OURS)
    wait_until("both objects are shown as invalid", lambda: is_reported("n1") and is_reported("n2"))
    wait_served()
    assert network.sessions() == before

    network.kubectl("delete", "pods", "--all", OURS, PATIENCE)
    wait_installed(network)
    assert not network.wait_sessions(N1, N2).items() & before.items()
    wait_served()
