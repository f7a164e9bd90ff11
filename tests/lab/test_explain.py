"""`ferrolb explain` names each fault, and after its remedy the Service works.

The lines below `Do:` are pasted unchanged. Where they are advice, such as "open the port", the
test then follows it. Most faults are in `test_answers.py`; these need a lab without other tenants,
ask about more than a Service, or have remedies that a real API server must accept.
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from itertools import count

import pytest
from tests.support.cluster import advertisement, pool, wait_until
from tests.support.explaining import paste, wait_explained
from tests.support.lab_cluster import lab_options
from tests.support.lab_router import HAS_ROUTER, N1, ROUTER, RoutedCluster, web
from tests.support.routing import bfd_object, bgp_ad, peer_object

from ferrolb.sandbox.lab import Lab

pytestmark = pytest.mark.rule("ASK-1")

needs_router = pytest.mark.skipif(not HAS_ROUTER, reason="needs frr, and root for its user")

POOL, IPS, SHARE = (
    f"metallb.io/{name}" for name in ("address-pool", "loadBalancerIPs", "allow-shared-ip")
)
ONLY_N1 = [{"matchLabels": {"kubernetes.io/hostname": "n1"}}]

_RIVAL = f"""
import socket, struct, sys
def message(kind, body=b""):
    return b"\\xff" * 16 + struct.pack("!HB", 19 + len(body), kind) + body
with socket.create_connection(("{ROUTER}", 179)) as session:
    session.sendall(message(1, struct.pack("!BHHIB", 4, 64513, 0, 99, 0)) + message(4))
    sys.stdin.read()
"""
"""Holds a BGP session without a hold time until its input is closed."""

_numbers = count(10)


class Scene:
    """One test's Service. Name and addresses are new, so earlier tests leave nothing to it."""

    def __init__(self, cluster: RoutedCluster) -> None:
        number = next(_numbers)
        self.cluster, self.lab, self.apply = cluster, cluster.lab, cluster.apply
        self.name = f"web-{number}"
        self.ip = f"10.99.0.{2 * number}"

    def lan(self, **spec):
        return pool("lan", f"{self.ip}/31", **spec)

    def service(self, **spec):
        return web(self.name, **spec)

    def on_layer2(self, **spec) -> None:
        self.apply(self.lan(), advertisement(**spec), self.service())

    def over_bgp(self, **spec) -> None:
        self.ip = self.ip.replace("10.99.0.", "203.0.113.")
        spec = {
            "myASN": 64513,
            "peerASN": 64512,
            "nodeSelectors": ONLY_N1,
            "connectTime": "1s",
            **spec,
        }
        self.apply(
            self.lan(),
            bgp_ad(),
            peer_object(address=ROUTER, **spec),
            self.service(externalTrafficPolicy="Local"),
        )

    def add_holder(self, *objects, **spec) -> None:
        """Give the first address to another Service."""
        holder = web(f"{self.name}-holder", annotations={SHARE: "key", IPS: self.ip})
        holder["spec"] |= spec
        self.apply(*objects, advertisement(), holder)
        self.cluster.wait_address(holder["metadata"]["name"], self.ip)

    def run(self, host: str, script: str) -> str:
        done = self.lab.exec(host, ["sh", "-ec", script])
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    @contextmanager
    def fault(self, kind: str, target: str) -> Iterator[None]:
        self.lab.fault(kind, target)
        try:
            yield
        finally:
            self.lab.heal(kind, target)

    def paste_remedy(self, cause: str, status: int = 1) -> None:
        paste(self.cluster, wait_explained(self.cluster, f"default/{self.name}", status, cause))

    def repair_with_side_effects(self, cause: str, status: int = 1) -> None:
        """Nothing runs until the user removes the comment signs."""
        output = wait_explained(self.cluster, f"default/{self.name}", status, cause)
        assert all(line.split()[0] == "#" for line in output.do.splitlines())
        paste(self.cluster, replace(output, text=output.text.replace("# kubectl", "kubectl")))
        self.wait_works()

    def wait_works(self) -> None:
        wait_explained(self.cluster, f"default/{self.name}", 0, "it is normal that")

    def repair(self, cause: str) -> None:
        """The pasted commands alone are enough."""
        self.paste_remedy(cause)
        self.wait_works()


@pytest.fixture(scope="module")
def cluster(tmp_path_factory) -> Iterator[RoutedCluster]:
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(lab_options(name="explain", root=folder, nodes=2)) as lab:
        up = RoutedCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        if HAS_ROUTER:
            up.start_router()
        lab.add_pod("web-1", "n1", labels={"app": "web"})
        up.wait_members()
        yield up


@pytest.fixture
def scene(cluster) -> Iterator[Scene]:
    one = Scene(cluster)
    yield one
    cluster.kubectl(
        "delete", "--wait=false", "--ignore-not-found", "service", one.name, f"{one.name}-holder"
    )
    cluster.kubectl(
        "delete",
        "--wait=false",
        "-A",
        "--all",
        "ipaddresspools,l2advertisements,bgpadvertisements,bgppeers",
    )


def test_nothing_is_wrong_and_ping_fails(scene):
    scene.on_layer2()
    scene.wait_works()
    # lets the proxy learn the address, and the speaker see a question
    scene.cluster.curl(scene.ip)
    node = scene.cluster.wait_owner(scene.ip)
    wait_until(
        "the answer is reported",
        lambda: "and answered" in wait_explained(scene.cluster, scene.ip, 0, "ping").text,
    )
    output = wait_explained(scene.cluster, scene.name, 0, f"by {node} on eth0")
    assert "web-1" in scene.run("client", output.text.partition("Try: ")[2])
    wait_explained(scene.cluster, "lan", 0, "1 of 2 IPv4 addresses")
    wait_explained(scene.cluster, node, 0, "1 Service on layer 2")


def test_no_pool(scene):
    scene.apply(scene.service())
    scene.paste_remedy("there is no pool")
    scene.apply(scene.lan())
    scene.repair("there is no L2Advertisement")


def test_pool_in_the_wrong_namespace(scene):
    strays = [
        one | {"metadata": {"name": "lan", "namespace": "default"}}
        for one in (scene.lan(), advertisement())
    ]
    scene.apply(*strays, scene.service())
    scene.repair("wrong namespace")


def test_request_whose_correction_costs_something(scene):
    scene.apply(scene.lan(), advertisement(), scene.service(annotations={POOL: "lam"}))
    scene.cluster.wait_address(scene.name)
    scene.repair_with_side_effects('did you mean "lan"?', status=0)  # its clients are served


def test_sharing_with_different_selectors(scene):
    scene.add_holder(
        scene.lan(), ports=[{"port": 81}], selector={"app": "dns"}, externalTrafficPolicy="Local"
    )
    scene.apply(
        scene.service(annotations={SHARE: "key", IPS: scene.ip}, externalTrafficPolicy="Local")
    )
    scene.repair_with_side_effects("different selectors")


def test_controller_not_running(scene):
    scene.apply(scene.lan(), advertisement())
    with scene.fault("stop", "controller"):
        wait_explained(scene.cluster, "pool lan", 1, "the controller is not running")
        scene.on_layer2()
        scene.paste_remedy("the controller is not running")
    scene.wait_works()


def test_gossip_port_closed(scene):
    scene.on_layer2()
    scene.wait_works()
    with scene.fault("gossip-partition", "n2"):
        scene.paste_remedy("does not reach port 7946")
    scene.wait_works()


def test_address_outside_the_subnets(scene):
    scene.apply(
        pool("far", "198.51.100.0/28"),
        scene.lan(autoAssign=False),
        advertisement(),
        scene.service(),
    )
    scene.repair_with_side_effects("outside the nodes' subnets", status=0)
    assert scene.cluster.address(scene.name) == scene.ip


def test_ipvs_without_strict_arp(scene):
    scene.on_layer2(nodeSelectors=ONLY_N1)
    scene.wait_works()
    setting = "/proc/sys/net/ipv4/conf/all/arp_ignore"
    before = scene.run("n2", f"cat {setting}").strip()
    scene.run("n2", f"echo 0 > {setting}; ip link add kube-ipvs0 type bridge")
    try:
        scene.run("n2", f"ip address add {scene.ip}/32 dev kube-ipvs0")
        scene.paste_remedy("IPVS without strictARP")
        scene.run("n2", f"echo 1 > {setting}")  # what kube-proxy does with strictARP
        scene.wait_works()
    finally:
        scene.run("n2", f"ip link delete kube-ipvs0; echo {before} > {setting}")


@needs_router
def test_another_program_speaks_bgp(scene):
    wait_until("no session is left", lambda: not scene.cluster.sessions())
    argv = scene.lab.enter_argv("n1", [sys.executable, "-IS", "-c", _RIVAL])
    with subprocess.Popen(argv, stdin=subprocess.PIPE):
        scene.cluster.wait_sessions(N1)
        scene.over_bgp()
        scene.paste_remedy("another program")
    scene.wait_works()


@needs_router
def test_router_without_bfd_and_graceful_restart(scene):
    def reported(text: str) -> bool:
        events = scene.cluster.get("events", "-n=metallb-system")["items"]
        states = scene.cluster.get("configurationstates", "-n=metallb-system")["items"]
        return text in str(events) and text in str(states)

    scene.cluster.offer_graceful_restart(is_offered=False)
    try:
        scene.over_bgp(enableGracefulRestart=True)
        scene.paste_remedy("does not offer graceful restart", status=0)
        scene.apply(bfd_object())  # only now, because its finding takes over the first line
        scene.over_bgp(bfdProfile="fast", enableGracefulRestart=True)
        scene.paste_remedy("no packets from the router on UDP port 3784", status=0)
        for text in ("does not offer graceful restart", "BGP continues without BFD"):
            wait_until(f"an event and a condition say: {text}", partial(reported, text))
        assert re.search(r"graceful_restart_refused\S+ 1", scene.cluster.metrics("n1"))
    finally:
        scene.cluster.offer_graceful_restart(is_offered=True)


@needs_router
def test_router_not_reached(scene):
    wait_until("no session is left", lambda: not scene.cluster.sessions())
    rules = (
        "table inet closed { chain in { type filter hook input priority 0; tcp dport 179 drop; }; }"
    )
    scene.run("router", f"nft '{rules}'")
    try:
        scene.over_bgp()
        scene.paste_remedy("is not reached on port 179.")
    finally:
        scene.run("router", "nft delete table inet closed")
    scene.wait_works()


def test_webhook_not_reached(scene):
    scene.apply(
        scene.service(),
        """
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: metallb-webhook-configuration}
webhooks:
- name: ipaddresspoolvalidationwebhook.metallb.io
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {namespace: metallb-system, name: metallb-webhook-service}}
  rules:
  - {apiGroups: [metallb.io], apiVersions: ["*"], operations: [CREATE], resources: [ipaddresspools]}
""",
    )
    output = wait_explained(scene.cluster, scene.name, 1, "the webhook is not reached")
    paste(scene.cluster, replace(output, text=output.text.replace("# kubectl", "kubectl")))
    scene.on_layer2()
    scene.wait_works()
