"""No address changes when a cluster is rebuilt, or when docs/switching.md is followed."""

import json
import os
import random
import subprocess
import sys
from pathlib import Path

import yaml
from tests.fakes.memory_api import merge
from tests.support.cluster import running_cluster, service, wait_until
from tests.support.examples import blocks
from tests.support.pool_rules import pool_object
from tests.support.repetitions import amount

ORDERS = amount(1, long=3)
LAN = pool_object("lan", "10.1.0.0/23", "fd00::/64")
CLASS = "io.cilium/l2-announcer"


def shell(cluster, line, *, check=True):
    env = os.environ | cluster.environment
    env["PATH"] = f"{Path(sys.executable).parent}:{env['PATH']}"
    done = subprocess.run(
        ["sh", "-ec", line],
        cwd=cluster.folder,
        env=env,
        capture_output=True,
        text=True,
        check=False,
    )
    assert not (check and done.returncode), done.stderr
    return done.stdout


def addresses(cluster):
    """Return the addresses of the Services that the controller has marked as its own."""
    return {
        one["metadata"]["name"]: [entry["ip"] for entry in one["status"]["loadBalancer"]["ingress"]]
        for one in cluster.services()
        if "metallb.io/ip-allocated-from-pool" in one["metadata"].get("annotations", {})
    }


def numbered(n):
    marks = [
        {},
        {},
        {"metallb.io/allow-shared-ip": f"key{n % 7}"},
        {"ferrolb.io/address-count": "3"},
        {"metallb.io/address-pool": "wan"},
    ][n % 5]
    policy = ["SingleStack", "PreferDualStack", "RequireDualStack"][n % 3]
    return service(f"s{n}", annotations=marks, ports=[{"port": 80 + n % 4}], ipFamilyPolicy=policy)


def build(folder, pools, seed):
    """Create 200 Services in a new cluster; return their addresses and the patches for them."""
    folder.mkdir()
    with running_cluster(folder) as cluster:
        cluster.apply(*pools)
        cluster.start_controller()
        cluster.bulk([*map(numbered, random.Random(seed).sample(range(200), 200))], connections=2)
        wait_until("all have addresses", lambda: len(addresses(cluster)) == 200)
        return addresses(cluster), [*yaml.safe_load_all(shell(cluster, "ferrolb reservations"))]


def test_a_rebuilt_cluster_gives_each_service_the_same_addresses(tmp_path):
    pools = [LAN, pool_object("wan", "10.2.0.0/24", "fd02::/120")]
    had, patches = build(tmp_path / "old", pools, seed=0)
    assert {*map(len, had.values())} == {1, 2, 3, 6}
    assert len({ips[0] for ips in had.values()}) < 200
    for seed in range(1, ORDERS + 1):
        assert build(tmp_path / str(seed), map(merge, pools, patches), seed) == (had, patches)


def of_kube_vip(name, ips, port=80, **spec):
    marks = {"kube-vip.io/loadbalancerIPs": ips, "kube-vip.io/vipHost": "n1"}
    first = ips.split(",")[0]
    made = service(name, annotations=marks, ports=[{"port": port}], loadBalancerIP=first, **spec)
    made["metadata"] |= {
        "labels": {"implementation": "kube-vip"},
        "finalizers": ["service.kubernetes.io/load-balancer-cleanup"],
    }
    return made, ips.split(",")


def of_cilium(name, ips, marks, port=80):
    marks = {f"lbipam.cilium.io/{key}": value for key, value in marks.items()}
    made = service(name, annotations=marks, ports=[{"port": port}], loadBalancerClass=CLASS)
    return made, ips.split(",")


LEFT = [
    of_kube_vip("dns", "10.1.0.53", 53),
    of_kube_vip("dns-admin", "10.1.0.53"),
    of_kube_vip("dual", "10.1.0.60,fd00::60", ipFamilyPolicy="RequireDualStack"),
    of_cilium("plain", "10.1.0.70", {}),
    of_cilium("two", "10.1.0.72,10.1.0.71", {"ips": "10.1.0.72,10.1.0.71"}),
    of_cilium("smtp", "10.1.0.25", {"sharing-key": "mail"}, 25),
    of_cilium("imap", "10.1.0.25", {"sharing-key": "mail"}, 143),
]


def cure(cluster, *codes):
    """Run the commands that `preflight` prints for these codes; return the codes that it found."""
    causes = json.loads(shell(cluster, "ferrolb preflight -o json", check=False))["causes"]
    found = [cause for cause in causes if cause["code"] in codes]
    shell(cluster, "\n".join(line for cause in found for line in cause["do"]))
    return {cause["code"] for cause in found}


def test_the_steps_of_the_manual_keep_the_addresses_of_kube_vip_and_cilium(tmp_path):
    steps = (one for one in blocks("docs/switching.md") if one.heading == "The safe order")
    save, add_pools, reserve = (one.text.replace("$ ", "") for one in steps)
    had = {made["metadata"]["name"]: ips for made, ips in LEFT}
    codes = ("sharingKeyMissing", "leftoverRequest", "leftoverFinalizer")
    with running_cluster(tmp_path) as cluster:
        cluster.apply(*(made for made, _ in LEFT))
        for name, ips in had.items():
            patch = json.dumps(
                {"status": {"loadBalancer": {"ingress": [{"ip": ip} for ip in ips]}}}
            )
            cluster.kubectl("patch", "service", name, "--subresource=status", "-p", patch)
        (cluster.folder / "pools.yaml").write_text(yaml.safe_dump(LAN))
        shell(cluster, save + add_pools)
        assert cure(cluster, "sharingKeyMissing")
        shell(cluster, reserve)
        cluster.start_controller(f"--lb-class=none,{CLASS}")
        wait_until("all are adopted", lambda: len(addresses(cluster)) == len(had))
        assert "leftoverFinalizer" in cure(cluster, *codes)
        assert not cure(cluster, *codes)
        assert addresses(cluster) == had
        cluster.kubectl("delete", "service", "dns", "--timeout=20s")


def test_a_remark_follows_a_service_that_ignores_its_reservation(tmp_path):
    with running_cluster(tmp_path) as cluster:
        cluster.apply(pool_object("lan", "10.1.0.0/29", reserve="default/web = 10.1.0.1"))
        cluster.start_controller()
        cluster.apply(service("web", loadBalancerIP="10.1.0.2"))
        text = 'keeps "10.1.0.2" instead of the reserved "10.1.0.1"'
        wait_until(text, lambda: text in cluster.kubectl("get", "events", "-n", "metallb-system"))
