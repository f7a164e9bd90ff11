"""The manifest that `ferrolb vip manifest` prints, as a static Pod beside a speaker."""

import base64
from urllib.parse import urlsplit

import pytest
import yaml
from tests.nodes.conftest import PATIENCE, TAG
from tests.support.cluster import wait_until
from tests.support.vip_lab import FERROLB, PATIENCE_S

pytestmark = pytest.mark.alone

VIP = "10.99.0.222"
MANIFEST = "/var/lib/kubelet/manifests/ferrolb-vip.yaml"
POD = ("-n=kube-system", "pod/ferrolb-vip-n1")


def test_a_kubelet_runs_the_printed_manifest_and_its_removal_leaves_nothing(cluster):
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
        *(f"--api-server={urlsplit(api['server']).netloc}", "--ca-file=/run/ca.crt"),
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
