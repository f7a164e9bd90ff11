"""The manifest that `ferrolb vip manifest` prints, as a static Pod beside a speaker."""

import base64
import subprocess

import pytest
import yaml
from tests.nodes.conftest import PATIENCE, TAG
from tests.support.cluster import wait_until
from tests.support.vip_lab import FERROLB, PATIENCE_S

pytestmark = pytest.mark.alone

VIP = "10.99.0.222"
MANIFEST = "/var/lib/kubelet/manifests/ferrolb-vip.yaml"
POD = ("-n=kube-system", "pod/ferrolb-vip-n1")
RELAY = "busybox nc -ll -p 16443 -e busybox nc 127.0.0.1 6443 & read _; kill $!"
"""A node of the lab has the API on loopback only, and `vip` wants it on its address too."""


@pytest.fixture
def api_server(cluster):
    with subprocess.Popen(cluster.lab.enter_argv("n1", ["sh", "-c", RELAY]), stdin=subprocess.PIPE):
        yield "127.0.0.1:16443"


@pytest.mark.long
def test_a_kubelet_runs_the_printed_manifest_and_its_removal_leaves_nothing(cluster, api_server):
    def run(*argv, stdin="", host="n1"):
        done = cluster.lab.exec(host, argv, stdin=stdin)
        assert done.returncode == 0, done
        return done.stdout

    def has_address():
        return run("ip", "address", "show", "to", VIP)

    def has_pod():
        return cluster.kubectl("get", *POD, "--ignore-not-found")

    api = yaml.safe_load(run("cat", "/var/lib/kubelet/kubeconfig"))["clusters"][0]["cluster"]
    run("tee", "/run/ca.crt", stdin=base64.b64decode(api["certificate-authority-data"]).decode())
    run("tee", "/run/vip.key", stdin=run(*FERROLB, "vip", "key"))
    addresses = cluster.get("node", "n1")["status"]["addresses"]
    pod = run(
        *(*FERROLB, "vip", "manifest", f"--image=localhost/ferrolb:{TAG}"),
        *(f"--address={VIP}", f"--peer={addresses[0]['address']}", "--key-file=/run/vip.key"),
        *(f"--api-server={api_server}", "--ca-file=/run/ca.crt"),
    )
    run("sh", "-c", f"cat > {MANIFEST}", stdin=pod)
    try:
        wait_until("its Pod is there", has_pod, deadline_s=PATIENCE_S)
        cluster.kubectl("wait", *POD, "--for=condition=Ready", PATIENCE)
        wait_until("n1 has the address", has_address)
        run("ping", "-c1", VIP, host="n2")
        assert VIP in cluster.kubectl("exec", *POD, "--", "ferrolb", "vip", "status")
        assert cluster.get("node", "n1")["status"]["addresses"] == addresses
    finally:
        run("rm", MANIFEST)
    wait_until("all is gone", lambda: not (has_address() or has_pod()), deadline_s=PATIENCE_S)
