"""Rolling updates of the speakers on real nodes that are short of CPU."""

import subprocess
from contextlib import ExitStack

import pytest
from tests.nodes.conftest import MANIFEST, running_nodes, wait_installed
from tests.nodes.traffic import add_web_pods
from tests.support.cluster import advertisement, pool, service
from tests.support.repetitions import IS_LONG

from ferrolb.sandbox.lab import holding

pytestmark = [
    pytest.mark.alone,
    pytest.mark.skipif(not IS_LONG, reason="takes minutes; in the long profile"),
]

NODES = ("n1", "n2", "n3")
IPS = [f"203.0.113.{number}" for number in range(121, 125)]
ROLLOUTS = 10
BUSY_LOOPS = 4


def serve_spread(cluster):
    """With the policy Local, no connection survives a move by chance."""
    spread = advertisement("spread")
    spread["metadata"]["annotations"] = {"ferrolb.io/placement": "spread"}
    add_web_pods(cluster, *NODES)
    spec = {"selector": {"app": "web"}, "externalTrafficPolicy": "Local"}
    ports = ({"port": 80, "targetPort": 8080},)
    services = (service(f"web{number}", ports=ports, **spec) for number in range(len(IPS)))
    cluster.apply(pool("spread", f"{IPS[0]}-{IPS[-1]}"), spread, *services)
    owners = {ip: cluster.wait_owner(ip) for ip in IPS}
    for ip, node in owners.items():
        cluster.curl(ip)
        # a try before kube-proxy's rules leaves an entry without translation
        cluster.lab.exec(node, ["conntrack", "--delete", f"--orig-dst={ip}", f"--reply-src={ip}"])
    return owners


def test_rolling_updates_with_spread_break_no_connection(tmp_path):
    with running_nodes(tmp_path) as cluster:
        cluster.apply(MANIFEST.read_text())
        wait_installed(cluster)
        owners = serve_spread(cluster)
        with ExitStack() as stack:
            held = [stack.enter_context(holding(cluster.lab, ip, 50)) for ip in IPS]
            for _ in range(BUSY_LOOPS):
                # in a session of its own, or the scheduler would count all four as one
                loop = subprocess.Popen(["sh", "-c", "while :; do :; done"], start_new_session=True)
                stack.callback(stack.enter_context(loop).kill)
            for _ in range(ROLLOUTS):
                cluster.kubectl("rollout", "restart", "-n=metallb-system", "daemonset/speaker")
                wait_installed(cluster)
        assert [connections.broken for connections in held] == [0] * len(IPS)
        assert {ip: cluster.wait_owner(ip) for ip in IPS} == owners
