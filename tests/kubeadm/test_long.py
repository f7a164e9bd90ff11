"""One dual-stack kubeadm cluster through all that happens to one. Each test leaves it whole.

`make test-kubeadm-long` starts it one patch release before that in `FERROLB_UPGRADE_DIR`.
"""

import os
import subprocess
import time
from contextlib import ExitStack

import pytest
from tests.kubeadm.cluster import (
    MANIFESTS,
    VIP,
    VIP6,
    VIP_MANIFEST,
    ipv4,
    ipv6,
    machines,
    say,
    wait,
)
from tests.kubeadm.images import version_of, write_images
from tests.kubeadm.manual import ON_CGROUP_V1, Administrator, on_each
from tests.kubeadm.measuring import reading, reboot, staying
from tests.kubeadm.new_service import NewService
from tests.nodes import releases
from tests.support.repetitions import amount

from ferrolb.sandbox.envtest import find_binaries

pytestmark = pytest.mark.alone

TRIALS = amount(1, long=5)
AWAY_S = 3.0
"""The most that the API may be away when a node hands the address over."""
SERVED_S = 5.0
"""From the creation of a Service until every kube-proxy serves it."""
ELECTED_S = 10.0
"""From a node's end until the API takes writes. etcd may need an election, or two."""
BUSY_S = amount(60, long=300)
NO_COREDNS = "CoreDNSUnsupportedPlugins,CoreDNSMigration"
"""The checks of `kubeadm upgrade` that fail without it."""
SPARES = ("n5", "n6", "n7")
EARLIER = "258f7030"  # 0.6


@pytest.fixture(scope="module")
def administrator(tmp_path_factory):
    folder, binaries = tmp_path_factory.mktemp("long"), find_binaries(os.environ)
    with machines(folder, binaries, nodes=7, addresses=(VIP, VIP6)) as cluster:
        administrator = Administrator(cluster)
        administrator.build_control_plane()
        administrator.install()
        administrator.join_worker()
        yield administrator


@pytest.fixture
def cluster(administrator):
    """Return the cluster; its API and its Service must work before and after a test."""
    cluster = administrator.cluster

    def wait_serving():
        cluster.wait_whole()
        cluster.wait_answer("client", f"http://{cluster.wait_address('web')}/")

    wait_serving()
    yield cluster
    wait_serving()


def test_reboot_of_the_holder(cluster):
    figures = []
    for _ in range(TRIALS):
        holder = cluster.wait_whole()
        figures.append(reboot(cluster, holder))
        say(f"reboot of {holder}: the API was away for {figures[-1]:.2f} s")
    assert max(figures) <= AWAY_S


@pytest.mark.parametrize("event", ["graceful_move", "power_loss"])
def test_every_kube_proxy_serves_a_new_service_after(cluster, event):
    happening = {"graceful_move": cluster.without_api_server, "power_loss": cluster.without_power}
    figures = []
    for _ in range(TRIALS):
        # client-go doubles its pause before a new list with each one in two minutes, up to a minute
        cluster.wait_whole()
        cluster.replace_kube_proxies()
        holder, service = cluster.wait_whole(), NewService(cluster)
        living = [node for node in cluster.nodes if node != holder or event != "power_loss"]
        with ExitStack() as until_served:
            with reading(cluster) as reads:
                until_served.enter_context(happening[event](holder))
                began = time.monotonic()
                cluster.wait_moved(holder)
                created = service.create()
            served = service.served_at(living)
        figures.append((created - began, max(served.values()) - created))
        say(
            f"{event} of {holder}: the API was away for {reads.away_s:.2f} s; "
            f"a Service was created after {created - began:.2f} s, and served "
            + ", ".join(f"{at - created:.2f} s later by {node}" for node, at in served.items())
        )
    assert max(served_s for _, served_s in figures) <= SERVED_S
    assert max(created_s for created_s, _ in figures) <= ELECTED_S


def test_vip_of_an_earlier_release_is_replaced_node_by_node(administrator, cluster, tmp_path):
    archive = releases.write_image(tmp_path, EARLIER)
    image = releases.image_of(EARLIER)
    on_each(cluster.control_plane, lambda node: cluster.load(node, archive))
    with staying(cluster):
        for node in cluster.control_plane:
            administrator.put_in_release(node, image=image, run=" ".join(releases.ENTRYPOINT))
        say(f"all nodes run {image}, from its own manifest")

    def change_image(node):
        with staying(cluster):
            administrator.change_image(node)

    def move(holder, versions):
        with reading(cluster) as reads, cluster.without_api_server(holder):
            successor = cluster.wait_moved(holder)
            assert cluster.holders() == [successor]
            reads.wait_answer()
        say(f"move from {versions}: the API was away for {reads.away_s:.2f} s")
        assert cluster.wait_whole() == successor
        return successor

    first = cluster.wait_whole()
    change_image(first)
    last = move(first, "the new to the old")
    (second,) = {*cluster.control_plane} - {first, last}
    change_image(second)
    move(last, "the old to the new")
    change_image(last)
    with staying(cluster):
        for node in cluster.control_plane:
            administrator.put_in_manifest(node)


def test_busy_machine_moves_nothing(cluster):
    with staying(cluster), ExitStack() as loops:
        for _ in range(4):
            argv = ["setpriv", "--pdeathsig=KILL", "sh", "-c", "while :; do :; done"]
            loops.callback(loops.enter_context(subprocess.Popen(argv)).kill)
        time.sleep(BUSY_S)


def test_dual_stack_addresses_move_together_and_become_no_nodes_own(cluster):
    holder = cluster.wait_whole()
    with reading(cluster, VIP6) as reads, cluster.without_api_server(holder):
        successor = cluster.wait_moved(holder)
        wait("IPv6 has moved too", lambda: cluster.holders(VIP6) == [successor])
        reads.wait_answer()
    say(f"move from {holder}: the API was away for {reads.away_s:.2f} s over IPv6")

    cluster.on(successor, "systemctl restart kubelet")  # it looks for the node's addresses again
    lease = ("lease", "-n=kube-node-lease", successor)
    renewed = cluster.get(*lease)["spec"]["renewTime"]
    wait("the kubelet is back", lambda: cluster.get(*lease)["spec"]["renewTime"] != renewed)
    for node in cluster.nodes:
        listed = cluster.get("node", node)["status"]["addresses"]
        assert [one["address"] for one in listed] == [ipv4(node), ipv6(node), node]
    assert reads.away_s <= AWAY_S


def test_upgrade_of_kubernetes(administrator, cluster, tmp_path):
    new = find_binaries({"FERROLB_ENVTEST_DIR": os.environ["FERROLB_UPGRADE_DIR"]})
    version, archive = version_of(new), write_images(new, tmp_path)
    assert version != version_of(cluster.binaries)
    for node in {*cluster.nodes, *SPARES}:  # all at once would starve the API servers
        cluster.load(node, archive)
    archive.unlink()
    cluster.wait_whole()
    manifests = {node: cluster.on(node, f"cat {VIP_MANIFEST}") for node in cluster.control_plane}

    for node in cluster.nodes:
        verb = f"apply --yes {version}" if node == cluster.nodes[0] else "node"
        with reading(cluster) as reads:
            cluster.install_package(node, new.kubeadm)
            cluster.on(node, f"kubeadm upgrade {verb} {ON_CGROUP_V1},{NO_COREDNS}")
            cluster.install_package(node, new.kubelet)
            cluster.on(node, "systemctl restart kubelet")
            cluster.wait_whole()
        say(f"upgrade of {node}: the API was away for {reads.away_s:.2f} s")
    for node in SPARES:
        cluster.install_package(node, new.kubeadm)
        cluster.install_package(node, new.kubelet)
    cluster.binaries = new
    administrator.install_kube_proxy()
    cluster.replace_kube_proxies()
    cluster.kubectl("rollout", "status", "-n=kube-system", "daemonset/kube-proxy", "--timeout=5m")

    for node, manifest in manifests.items():
        assert f'"{version}"' in cluster.on(node, "curl -sk https://127.0.0.1:6443/version")
        assert cluster.on(node, f"cat {VIP_MANIFEST}") == manifest


def test_reset_of_the_holder_and_a_new_join(administrator, cluster):
    holder = cluster.wait_whole()
    with reading(cluster) as reads:
        administrator.remove_node(holder)
    say(f"reset of {holder}: the API was away for {reads.away_s:.2f} s")
    assert not cluster.on(holder, f"ls {MANIFESTS}")
    with staying(cluster):
        administrator.add_node(holder)
    assert reads.away_s <= ELECTED_S


def test_new_manifest_moves_nothing(administrator, cluster):
    with staying(cluster), reading(cluster) as reads:
        for node in cluster.control_plane:
            administrator.put_in_manifest(node, flags="--listen 0.0.0.0:7475")
    say(f"new manifests: the API was away for {reads.away_s:.2f} s")
    for node in cluster.control_plane:
        cluster.wait_answer("client", f"http://{ipv4(node)}:7475/metrics")
        assert cluster.on(node, f"ls {MANIFESTS}").count("ferrolb") == 1


def test_replacing_every_node(administrator, cluster):
    for old, new in zip([*cluster.control_plane], SPARES, strict=True):
        administrator.add_node(new)
        with reading(cluster) as reads:
            administrator.remove_node(old)
        say(f"{new} in place of {old}: the API was away for {reads.away_s:.2f} s")
        with staying(cluster):
            for node in cluster.control_plane:
                administrator.put_in_manifest(node)
    holder = cluster.wait_whole()
    away_s = reboot(cluster, holder)
    say(f"reboot of {holder}: the API was away for {away_s:.2f} s")
    assert away_s <= AWAY_S


def test_renewed_certificates(administrator, cluster):
    certificate = "cat /etc/kubernetes/pki/apiserver.crt"
    for node in cluster.control_plane:
        before, vip = cluster.on(node, certificate), cluster.containers(node, "vip")
        with reading(cluster) as reads:
            cluster.on(node, "kubeadm certs renew all")
            with cluster.without_pods(
                node, "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"
            ):
                wait("they have ended", lambda n=node: not cluster.containers(n, "kube-apiserver"))
            cluster.wait_whole()
        say(f"new certificates on {node}: the API was away for {reads.away_s:.2f} s")
        assert cluster.on(node, certificate) != before
        assert cluster.containers(node, "vip") == vip
    administrator.fetch_kubeconfig()


def test_power_loss_of_all_nodes(cluster):
    with ExitStack() as stack:
        for node in cluster.nodes:
            stack.enter_context(cluster.without_power(node))
    began = time.monotonic()
    cluster.wait_answer("client", f"https://{VIP}:6443/readyz")
    say(f"the API is ready {time.monotonic() - began:.0f} s after the last node has booted")
