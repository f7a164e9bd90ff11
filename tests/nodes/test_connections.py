"""1,000 open connections and a download on real nodes, in both modes of kube-proxy.

`make test-connections` runs it. The tests of one mode share a cluster, installed by Helm.
"""

import shutil
import sys
from contextlib import ExitStack

import pytest
from tests.nodes.chart import CHART, PROGRAMS, VALUES, helm
from tests.nodes.conftest import PATIENCE, ROOT, restarts, running_nodes, wait_installed
from tests.nodes.moves import NODES, SYSTEM, begin_maintenance, state, wait_reached_at
from tests.nodes.traffic import CONNECTIONS, WEB, add_web_pods, serve_web, unbroken
from tests.support.cluster import advertisement, wait_until
from tests.support.installers import run

from ferrolb.decisions.config import read_facts
from ferrolb.sandbox.lab import ProxyMode

pytestmark = pytest.mark.alone


@pytest.fixture(scope="module")
def next_build(tmp_path_factory):
    """Return the image of a changed copy of the sources. Its chart is beside it."""
    tree = tmp_path_factory.mktemp("next")
    for name in ("src", "scripts", "requirements", "deploy", "charts"):
        shutil.copytree(ROOT / name, tree / name, symlinks=True)
    for file in filter(lambda one: one.is_file(), ROOT.iterdir()):
        shutil.copy(file, tree)
    (tree / "build").symlink_to(ROOT / "build")  # Debian's packages are there already
    with (tree / "src/ferrolb/__init__.py").open("a") as source:
        source.write("IS_NEXT_BUILD = True\n")
    run(sys.executable, tree / "scripts/image.py", "--out", tree / "dist/next.tar")
    return tree / "dist/next.tar"


@pytest.fixture(scope="module", params=ProxyMode)
def nodes(request, tmp_path_factory):
    with running_nodes(tmp_path_factory.mktemp("nodes"), kube_proxy_mode=request.param) as up:
        helm(up, "install", "ferrolb", CHART, "--create-namespace", values=VALUES)
        serve_web(up)
        for node in NODES:
            asked = up.lab.exec(node, ["curl", "-sS", "http://127.0.0.1:10249/proxyMode"])
            assert asked.stdout == request.param
        yield up


def configure(cluster, *, keeps_connections, policy="Cluster"):
    flag = f"--set=speaker.keepConnections={str(keeps_connections).lower()}"
    helm(cluster, "upgrade", "ferrolb", CHART, "--reuse-values", flag)
    cluster.kubectl("patch", "service/web", f'-p={{"spec":{{"externalTrafficPolicy":"{policy}"}}}}')
    cluster.wait_owner(WEB)


def speakers(cluster):
    pods = cluster.get("pods", SYSTEM, "-l=app.kubernetes.io/component=speaker")["items"]
    assert len(pods) == len(NODES)
    return {pod["metadata"]["name"] for pod in pods}


def versions(cluster):
    command = ("--", "ferrolb", "--version")
    return {cluster.kubectl("exec", SYSTEM, pod, *command) for pod in speakers(cluster)}


def move_to(cluster, node):
    preference = {"matchLabels": {"kubernetes.io/hostname": node}}
    preferred = [{"weight": 100, "preference": preference}]
    cluster.apply(advertisement("web", preferredNodeSelectors=preferred))
    wait_until(f"{node} announces", lambda: drained(cluster, node) == ("False", "Announcing"))
    wait_reached_at(cluster, {node})


def drained(cluster, node):
    conditions = {one["type"]: one for one in state(cluster, node)["status"]["conditions"]}
    found = conditions.get("ferrolb.io/drained", {})
    return found.get("status"), found.get("reason")


def wait_carrying(cluster, node):
    """Wait until the node counts all connections and the download; it must not be drained."""
    wait_until(
        f"{node} carries all connections",
        lambda: read_facts(state(cluster, node)).connections.carried == CONNECTIONS + 1,
    )
    assert drained(cluster, node) == ("False", "Carrying")


def wait_drained(cluster, node):
    condition = "--for=condition=ferrolb.io/drained"
    cluster.kubectl("wait", SYSTEM, f"configurationstate/speaker-{node}", condition, PATIENCE)


def reboot(cluster, node):
    before = restarts(cluster, node)
    # --force: the test's Pods have no controller
    cluster.kubectl("drain", node, "--ignore-daemonsets", "--force", PATIENCE)
    cluster.lab.fault("power-off", node)
    cluster.lab.heal("power-off", node)
    wait_until("its speaker was started again", lambda: restarts(cluster, node) > before)
    cluster.kubectl("uncordon", node)
    add_web_pods(cluster, node)
    wait_installed(cluster, PROGRAMS)


def test_rollout_restart(nodes):
    configure(nodes, keeps_connections=False)
    before = speakers(nodes)
    with unbroken(nodes, WEB):
        nodes.kubectl("rollout", "restart", SYSTEM, *PROGRAMS)
        wait_installed(nodes, PROGRAMS)
    assert not speakers(nodes) & before


def test_killed_speaker(nodes):
    configure(nodes, keeps_connections=False)
    owner = nodes.wait_owner(WEB)
    before = restarts(nodes, owner)
    with unbroken(nodes, WEB):
        nodes.lab.fault("kill", owner)
        wait_until("the kubelet starts it again", lambda: restarts(nodes, owner) > before)
        wait_installed(nodes, PROGRAMS)
    assert nodes.wait_owner(WEB) == owner


def test_helm_upgrade_to_another_build(next_build, nodes):
    configure(nodes, keeps_connections=False)
    for node in NODES:
        done = nodes.lab.exec(node, ["ctr", "-n=k8s.io", "images", "import", str(next_build)])
        assert done.returncode == 0, done.stderr
    (before,) = versions(nodes)
    with unbroken(nodes, WEB):
        helm(nodes, "upgrade", "ferrolb", next_build.with_name(CHART.name), values=VALUES)
    (after,) = versions(nodes)
    assert after != before


def test_maintenance_of_each_node_in_turn(nodes):
    """The same connections last throughout. Each node has the address when its turn comes."""
    configure(nodes, keeps_connections=True)
    first = nodes.wait_owner(WEB)
    with unbroken(nodes, WEB):
        for node in NODES:
            move_to(nodes, node)
            with ExitStack() as undo:
                begin_maintenance(nodes, node, undo)
                (wait_carrying if node == first else wait_drained)(nodes, node)
            wait_reached_at(nodes, {node})


def test_reboot_of_each_node_in_turn(nodes):
    """The manual's recipe. With the policy Local, later connections need no evicted Pod."""
    configure(nodes, keeps_connections=True, policy="Local")
    for node in NODES:
        move_to(nodes, node)
        with ExitStack() as later, ExitStack() as undo:
            with unbroken(nodes, WEB):
                begin_maintenance(nodes, node, undo)
                wait_carrying(nodes, node)
            later.enter_context(unbroken(nodes, WEB))
            wait_drained(nodes, node)
            reboot(nodes, node)
            undo.close()
            wait_reached_at(nodes, {node})
