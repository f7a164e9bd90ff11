"""The programs as MetalLB's chart and operator start them, where a Pod would run.

These are the arguments that the releases in `test_neighbours.py` do not pass by default. The world
has a service account, a Pod's address and an API server, and no kubeconfig is given.
"""

import json
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from tests.support.cluster import node, wait_until
from tests.support.netns import PrivateWorld, new_world

POD_IP = "10.0.0.1"
API = "127.0.0.1:6443"
ACCOUNT = "/run/secrets/kubernetes.io/serviceaccount"
SECRET = "/run/ml_secret_key"  # noqa: S105 - a folder
PREPARE = f"""
set -eu
ip link add eth0 type veth peer name cable
ip addr add {POD_IP}/24 dev eth0
ip link set eth0 up
ip link set cable up
mkdir -p {ACCOUNT} {SECRET}
echo 0123456789abcdef > {SECRET}/secretkey
"""

SUITES = (
    "--tls-cipher-suites=TLS_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384,"
    "TLS_CHACHA20_POLY1305_SHA256,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,"
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"
)
OPENSHIFT = (SUITES, "--tls-min-version=VersionTLS12", "--metrics-cert-dir=/etc/metrics")
NEWER = ("--port=9120", "--health-probe-port=17472", "--log-level=info")
OLDER = ("--port=7472", "--log-level=info")

CONTROLLERS = {
    "operator 0.13": (*OLDER, "--cert-service-name=webhook-service", "--webhook-mode=disabled"),
    "operator": (*NEWER, "--webhook-mode=disabled"),
    "operator on OpenShift": (*NEWER, "--webhook-mode=disabled", *OPENSHIFT),
    "operator's webhooks": (
        *("--webhook-mode=onlywebhook", "--port=9120", "--log-level=info"),
        *("--tls-cipher-suites=", "--tls-min-version=", "--tls-curve-preferences="),
    ),
    "chart": (*NEWER, "--lb-class=metallb", "--webhook-mode=enabled", "--tls-curve-preferences=29"),
}
SPEAKERS = {
    "operator 0.14": (*OLDER, "--host=localhost"),
    "operator": NEWER,
    "operator on OpenShift": (*NEWER, "--frrk8s-namespace=frr-k8s-system", *OPENSHIFT),
    "chart": (
        *(*NEWER, "--lb-class=metallb", "--ml-wan-config", "--ignore-exclude-lb"),
        *("--bgp-debounce-timeout=3000", "--frrk8s-secret-passthrough"),
    ),
}
"""Which chart or operator has them."""

BGP = {"--bgp-debounce-timeout"}
"""What has no meaning yet, and is logged."""

ENVIRONMENT = {
    "KUBERNETES_SERVICE_HOST": API.partition(":")[0],
    "KUBERNETES_SERVICE_PORT": API.partition(":")[2],
    "METALLB_NODE_NAME": "n1",
    "METALLB_HOST": POD_IP,
    "METALLB_ML_BIND_ADDR": POD_IP,
    "METALLB_ML_LABELS": "app=metallb,component=speaker",
    "METALLB_ML_SECRET_KEY_PATH": SECRET,
    "METALLB_BGP_TYPE": "frr",
}

OF_FRR = {3784, 3785, 4784, 7473, 9121}
"""Ports of MetalLB's containers with FRR, which stay beside ours where only images are swapped: BFD
and metrics. A program that took one would end them."""


@pytest.fixture(scope="module")
def pod(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PrivateWorld]:
    kubeconfig = tmp_path_factory.mktemp("pod") / "kubeconfig"
    with new_world() as world:
        world.run("sh", "-c", PREPARE)
        words = ("devserver", f"--listen={API}", f"--write-kubeconfig={kubeconfig}")
        world.start(sys.executable, "-m", "ferrolb", *words)
        wait_until("the API server answers", kubeconfig.exists)
        _make_account(world, kubeconfig)
        where = ("--kubeconfig", str(kubeconfig), "--cache-dir", str(kubeconfig.parent))
        world.run("kubectl", *where, "apply", "-f", "-", stdin=yaml.safe_dump(node("n1")))
        yield world


def _make_account(world: PrivateWorld, kubeconfig: Path) -> None:
    content = yaml.safe_load(kubeconfig.read_text())
    cluster, user = content["clusters"][0]["cluster"], content["users"][0]["user"]
    for command, text in (
        ("base64 -d > ca.crt", cluster["certificate-authority-data"]),
        ("cat > token", user["token"]),
        ("cat > namespace", "metallb-system"),
    ):
        world.run("sh", "-c", f"cd {ACCOUNT}; {command}", stdin=text)


def ask(pod: PrivateWorld, url: str) -> str:
    """Return the status that kubelet, or a scraper without a token, is answered with."""
    words = ("curl", "-sk", "-m5", "-o/dev/null", "-w%{http_code}", url)
    try:
        return pod.run(*words)
    except AssertionError:
        return ""


def listening(pod: PrivateWorld) -> set[int]:
    """Return the ports that are taken, TCP and UDP."""
    lines = pod.run("ss", "-Hlntu").splitlines()
    return {int(line.split()[4].rpartition(":")[2]) for line in lines}


@pytest.mark.rule("C-9", "C-26", "C-29")
@pytest.mark.parametrize(
    ("program", "arguments"),
    [
        pytest.param(program, arguments, id=f"{program} {name}")
        for program, rows in (("controller", CONTROLLERS), ("speaker", SPEAKERS))
        for name, arguments in rows.items()
    ],
)
def test_it_starts_and_answers_as_the_manifest_expects(pod, program, arguments, tmp_path):
    log = tmp_path / "log"
    shell = ("sh", "-c", 'log=$1; shift; exec "$@" > "$log" 2>&1', "sh", str(log))
    words = (sys.executable, "-m", "ferrolb", program, *arguments)
    process = pod.start(*shell, *words, env=ENVIRONMENT)
    try:
        host = "localhost" if "--host=localhost" in arguments else POD_IP
        is_older = "--port=7472" in arguments
        local = "127.0.0.1" if program == "speaker" else POD_IP
        probe = f"http://{host}:7472/metrics" if is_older else f"http://{local}:17472/readyz"
        wait_until(
            f"{probe} answers", lambda: ask(pod, probe) == "200" or process.poll() is not None
        )
        assert process.poll() is None, log.read_text()
        if not is_older:
            assert ask(pod, f"https://{POD_IP}:9120/metrics") == "401"
        assert int(probe.split(":")[2].partition("/")[0]) in listening(pod)
        assert not OF_FRR & listening(pod)
        lines = [json.loads(line) for line in log.read_text().splitlines()]
        told = {line["flag"] for line in lines if line["msg"] == "flag has no effect"}
        assert told == BGP & {word.partition("=")[0] for word in arguments}
    finally:
        if process.poll() is None:
            pod.kill(process)
