"""From MetalLB's Helm release with frr-k8s to FerroLB, by the manual's commands, under traffic.

frr-k8s and the router's FRR are real. So are MetalLB's programs and chart if the folder that
`FERROLB_METALLB_DIR` names also has that `chart`; otherwise a stand-in is upgraded.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
import yaml
from tests.envtest.webhooks import can_be_made
from tests.lab.bgp_network import OURS, Network
from tests.nodes.conftest import IMAGE, PATIENCE, PROGRAMS, node_options
from tests.nodes.real_metallb import write_metallb_images
from tests.support.cluster import pool, service, wait_until
from tests.support.frr_k8s_node import frr_k8s_definitions, frr_k8s_pod
from tests.support.installers import Helm, objects_in
from tests.support.lab_router import FAR, N1, N2, ROUTER
from tests.support.manual import Terminal, documented
from tests.support.metallb_release import FRR_K8S, frr_k8s_objects, own_objects, write_metallb_chart
from tests.support.repetitions import IS_LONG
from tests.support.routing import bfd_object, bgp_ad, peer_object

from ferrolb.sandbox.lab import Lab

pytestmark = [
    pytest.mark.alone,
    pytest.mark.skipif(not IS_LONG, reason="takes minutes: left to the long profile"),
]

REAL_CHART = Path(os.environ.get("FERROLB_METALLB_DIR") or os.devnull, "chart")
EVERYWHERE, LOCAL, LATER, LAST = (f"203.0.113.{number}" for number in range(4))


def former_release() -> tuple[list[Any], list[Any]]:
    """Return the objects of MetalLB's chart, and those of its subchart frr-k8s."""
    pod = frr_k8s_pod(PROGRAMS["speaker"])
    if not REAL_CHART.exists():
        definitions = list(yaml.safe_load_all(frr_k8s_definitions()))
        return own_objects(IMAGE.with_name("ferrolb-chart")), frr_k8s_objects(pod, definitions)
    own = objects_in(Helm()("template", "metallb", REAL_CHART, "--set=frrk8s.enabled=false"))
    found = objects_in(Helm()("template", "metallb", REAL_CHART))
    # these need images that the nodes lack
    del found[f"Deployment/{FRR_K8S}-statuscleaner"]
    del found["ValidatingWebhookConfiguration/frr-k8s-validating-webhook-configuration"]
    template = found[f"DaemonSet/{FRR_K8S}"]["spec"]["template"]
    template["spec"] = pod | {"serviceAccountName": template["spec"]["serviceAccountName"]}
    return [found.pop(name) for name in own], list(found.values())


def serve(network: Network, name: str, ip: str, **spec: Any) -> None:
    ports = [
        {"name": one.lower(), "protocol": one, "port": 80, "targetPort": 8080}
        for one in ("TCP", "UDP")
    ]
    network.apply(service(name, ports=ports, selector={"app": "web"}, loadBalancerIP=ip, **spec))


@pytest.fixture
def network(tmp_path: Path) -> Iterator[Network]:
    """Two nodes with MetalLB's release, and a router that has their routes."""
    images = (IMAGE, write_metallb_images(tmp_path)) if REAL_CHART.exists() else (IMAGE,)
    with Lab.up(node_options(name="frr", root=tmp_path, nodes=2, images=images)) as lab:
        up = Network(folder=tmp_path, kubeconfig=lab.kubeconfig, lab=lab, is_frr=True)
        up.start_router()
        up.set_router_bfd(is_on=True)
        chart = write_metallb_chart(tmp_path / "metallb", *former_release())
        Helm(kubeconfig=up.kubeconfig)("install", "metallb", chart, "--create-namespace")
        up.kubectl("rollout", "status", "deployments,daemonsets", OURS, PATIENCE)
        wait_until("a pool is accepted", lambda: can_be_made(up, pool("far", FAR)))
        lab.add_pod("web-1", "n1", labels={"app": "web"})
        up.apply(pool("far", FAR))
        serve(up, "everywhere", EVERYWHERE)
        serve(up, "local", LOCAL, externalTrafficPolicy="Local")
        up.wait_forwarding(EVERYWHERE)
        spec = {"myASN": 64513, "peerASN": 64512, "connectTime": "1s", "bfdProfile": "patient"}
        up.apply(
            bfd_object("patient", detectMultiplier=10),
            peer_object(address=ROUTER, **spec),
            bgp_ad(),
        )
        up.wait_led(EVERYWHERE, "n1", "n2")
        up.wait_led(LOCAL, "n1")
        up.pod_reached(LOCAL)
        up.wait_bfd(2)
        yield up


@contextmanager
def route_changes(network: Network, *ips: str) -> Iterator[list[str]]:
    """Collect what happens to these routes in the router's kernel."""
    changes: list[str] = []
    with network.start_on_router("sh", "-c", "ip -o monitor route & read x; kill $!") as monitor:
        yield changes
        lines = monitor.communicate()[0].splitlines()
    changes += [line for line in lines if set(ips) & set(line.split())]


@pytest.mark.rule("MIG-5")
def test_the_router_never_lacks_a_route(network: Network, tmp_path: Path) -> None:
    terminal = Terminal(network, tmp_path / "checkout", dist=IMAGE.parent)
    sessions = network.wait_sessions(N1, N2)
    with (
        route_changes(network, EVERYWHERE, LOCAL) as changes,
        network.losing_no_request("tcp", EVERYWHERE, LOCAL),
        network.losing_no_request("udp", EVERYWHERE, LOCAL),
    ):
        plain = documented("migrating.md", "Upgrade MetalLB's Helm release")
        assert "would lose their routes" in terminal.paste(*plain, ok=False)
        terminal.paste(*documented("migrating.md", "Keep frr-k8s"))
        serve(network, "later", LATER)
        network.wait_led(LATER, "n1", "n2")
    assert changes == []
    assert network.sessions() == sessions
    assert "quay.io" not in network.kubectl("get", "deployments,daemonsets", OURS, "-o=wide")

    *select_speakers, hand_over, remove = documented("migrating.md", "Leave frr-k8s")
    # by UDP: a TCP connection breaks if the router moves it to another node
    with (
        route_changes(network, EVERYWHERE) as changes,
        network.losing_no_request("udp", EVERYWHERE),
    ):
        terminal.paste(*select_speakers)
        for node, address in (("n1", N1), ("n2", N2)):
            terminal.paste(hand_over, NODE=node)
            wait_until(
                f"{node} has a new session",
                lambda one=address: network.sessions().get(one, sessions[one]) != sessions[one],
            )
            network.wait_led(EVERYWHERE, "n1", "n2")
        terminal.paste(f"{remove} --wait=false")  # a CRD can stay in deletion for minutes
        wait_until("frr-k8s has ended", lambda: FRR_K8S not in network.kubectl("get", "pods", OURS))
        serve(network, "last", LAST)
        network.wait_led(LAST, "n1", "n2")
    assert changes
    assert [line for line in changes if "Deleted" in line] == []
    network.wait_led(LOCAL, "n1")
