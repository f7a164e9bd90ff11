"""An address leaves a node that runs but does not serve it, and no other."""

import os
import sys
import time
from collections import Counter
from contextlib import contextmanager
from ipaddress import ip_address
from random import Random

import pytest
from tests.lab.handovers import beside_metallb
from tests.support.cluster import advertisement, pool, wait_until
from tests.support.lab_forwarding import (
    NODES,
    ask,
    busy_cores,
    is_served,
    move_client_to_second_network,
    running,
    seconds_until_served,
    wait_all_serving,
    warnings,
    web,
)
from tests.support.repetitions import IS_LONG

from ferrolb.decisions.election import elect
from ferrolb.decisions.forwarding.probed_node import UNSERVED_S
from ferrolb.decisions.forwarding.verdict import CONFIRM_S
from ferrolb.sandbox.envtest import find_binaries
from ferrolb.sandbox.lab import ProxyKind, holding
from ferrolb.speaker.forwarding.component import SIGNS_S

long = pytest.mark.skipif(not IS_LONG, reason="takes minutes; make test-long SUITE=forwarding")


def won_by_n1(first):
    ips = (ip_address(first) + number for number in range(100))
    return [str(ip) for ip in ips if elect(ip, NODES, scores={})[0] == "n1"]


(IPV4, OTHER, *_), (IPV6, *_) = won_by_n1("203.0.113.100"), won_by_n1("2001:db8:1::100")


@contextmanager
def serving(folder, **options):
    """Yield a lab in which n1 forwards both families from a second network to a Pod on n2."""
    with running(folder, has_overlay=True, **options) as cluster:
        move_client_to_second_network(cluster)
        cluster.lab.add_pod("web", "n2", labels={"app": "web"})
        pools = pool("four", "203.0.113.100-203.0.113.200"), pool("six", f"{IPV6}/128")
        cluster.apply(
            *pools, advertisement(interfaces=["eth1"]), web("four", IPV4), web("six", IPV6)
        )
        for name, ip in (("four", IPV4), ("six", IPV6)):
            cluster.wait_status(name, "n1")
            cluster.curl(ip)
        yield cluster


def test_probes_move_what_a_firewall_drops_and_the_commands_say_why(tmp_path):
    with serving(tmp_path) as cluster:
        cluster.lab.add_pod("own", "n1", labels={"app": "own"})  # a lab does not forward to it
        cluster.apply(web("own", OTHER, app="own"))
        cluster.wait_status("own", "n1")
        wait_all_serving(cluster)
        cluster.lab.fault("api-freeze", "n1")  # as when its ClusterIP goes with the rules
        seconds_until_served(cluster, "forward-drop", "n1", IPV4, IPV6)
        assert [status["node"] for status in cluster.statuses("own")] == ["n1"]
        assert 'ferrolb_node_not_serving{cause="probes",node="n1"} 1' in cluster.metrics("n1")
        wait_until(
            "n1 is named", lambda: ask(cluster, "status")["failover"]["six"]["notServing"] == ["n1"]
        )
        answer = ask(cluster, "explain", "node", "n1")
        assert (answer["code"], "firewall" in answer["do"][0]) == ("nodeNotServing", True)
        assert warnings(cluster).keys() == {"n1"}


def test_an_owner_without_a_speaker_keeps_its_addresses_only_while_it_serves(tmp_path):
    with serving(tmp_path, speaker_arguments=("--restart-grace=5m",)) as cluster:
        wait_all_serving(cluster)
        with holding(cluster.lab, IPV4, 5) as held:
            cluster.lab.fault("stop", "n1")
            time.sleep(UNSERVED_S + 2)  # a wrong verdict would come by then
        assert held.broken == 0
        seconds_until_served(cluster, "no-rules", "n1", IPV4, IPV6)
        assert is_served(cluster, IPV4)


def test_the_lost_route_to_a_node_that_reboots_is_no_fault(tmp_path):
    nodes = ("n1", "n2")
    with running(tmp_path, nodes=len(nodes), has_overlay=True) as cluster:
        for node in nodes:
            cluster.lab.add_pod(f"web-{node}", node, labels={"app": "web"})
        cluster.apply(pool("main", f"{IPV4}/32"), advertisement(), web("web", IPV4))
        wait_all_serving(cluster, nodes)
        time.sleep(SIGNS_S)  # only a sign that has been good can count
        cluster.lab.fault("stop", "n2")
        cluster.lab.fault("port-down", "n2")
        cluster.lab.fault("no-pod-routes", "n1")
        time.sleep(SIGNS_S + CONFIRM_S + 2)  # a wrong verdict would come by then
        assert not warnings(cluster)


@long
@pytest.mark.parametrize(
    ("fault", "words"),
    [
        ("no-forwarding", "IP forwarding"),
        ("no-overlay", "routes to the Pods"),
        ("no-rules", "probes"),
        ("no-vlan", "no host answers"),
    ],
)
def test_a_fault_is_named_and_outlasts_a_restart(tmp_path, fault, words):
    with serving(tmp_path) as cluster:
        wait_all_serving(cluster)
        sys.stdout.write(
            f"{fault}: {seconds_until_served(cluster, fault, 'n1', IPV4, IPV6):.1f} s\n"
        )
        wait_until("the cause is named", lambda: words in ask(cluster, "status")["verdict"])
        cluster.lab.fault("restart", "n1")
        assert_stays_served(cluster, seconds=20)
        cluster.lab.heal(fault, "n1")
        wait_all_serving(cluster)
        assert_stays_served(cluster, seconds=5)  # the restart has ended n1's wait


def assert_stays_served(cluster, *, seconds):
    for _ in range(seconds):
        assert cluster.curl(IPV4)
        assert "n1" not in [status["node"] for status in cluster.statuses("four")]
        time.sleep(1)


@long
@pytest.mark.parametrize("other", ["MetalLB", "--forwarding-check=report"])
def test_a_fault_is_only_reported_beside_metallb_or_on_request(tmp_path, other):
    options = (
        {"speaker_arguments": (other,)}
        if "=" in other
        else {"speaker_command": beside_metallb("n3")}
    )
    with serving(tmp_path, **options) as cluster:
        wait_until(
            "n1 is probed", lambda: "n1" in ask(cluster, "status")["failover"]["four"]["serving"]
        )
        cluster.lab.fault("no-forwarding", "n1")
        assert "Nothing moves" in wait_until("n1 warns", lambda: warnings(cluster).get("n1"))
        assert [status["node"] for status in cluster.statuses("four")] == ["n1"]


class Routine:
    """What happens to a healthy cluster. Each method is one event."""

    def __init__(self, cluster):
        self._cluster, self._lab, self._random = cluster, cluster.lab, Random(1)
        self._pods = {"web": [], "local": []}
        for app in ("web", "local", "local"):
            self._add_pod(app)

    def _add_pod(self, app):
        self._pods[app].append(name := f"{app}-{self._random.getrandbits(32):x}")
        self._lab.add_pod(name, self._random.choice(NODES), labels={"app": app})

    def _lasting(self, fault, target):
        self._lab.fault(fault, target)
        time.sleep(20)
        self._lab.heal(fault, target)

    def rollout(self):
        for app, pods in self._pods.items():
            for _ in range(len(pods)):
                self._add_pod(app)
                self._lab.delete_pod(pods.pop(0))

    def speaker_restart(self):
        self._lab.fault("restart", self._random.choice(NODES))

    def proxy_restart(self):
        self._lasting("stop", f"kube-proxy-{self._random.choice(NODES)}")

    def api_outage(self):
        self._lasting("api-stop", "all")
        time.sleep(60)  # kube-proxy's watches return so late, and until then its rules are old

    def busy_cores(self):
        with busy_cores():
            time.sleep(20)

    def unready_nodes(self):
        for status, seconds in (("False", 20), ("True", 0)):
            patch = f'-p={{"status":{{"conditions":[{{"type":"Ready","status":"{status}"}}]}}}}'
            self._cluster.kubectl("patch", "nodes", *NODES, "--subresource=status", patch)
            time.sleep(seconds)


@long
def test_an_hour_of_routine_finds_no_fault(tmp_path):
    proxy = {"kube_proxy": ProxyKind.REAL, "kube_proxy_path": find_binaries(os.environ).kube_proxy}
    with running(tmp_path, has_overlay=True, **proxy) as cluster:
        routine, done, random = Routine(cluster), Counter(), Random(2)
        local = web("local", OTHER, app="local", externalTrafficPolicy="Local")
        cluster.apply(pool("main", "203.0.113.0/24"), advertisement(), web("web", IPV4), local)
        wait_all_serving(cluster)
        events = 8 * ["rollout"] + 3 * ["speaker_restart", "proxy_restart"]
        events += ["api_outage", "busy_cores", "unready_nodes"]
        end = time.monotonic() + 60 * int(os.environ.get("FERROLB_TRIAL_MINUTES") or 60)
        while time.monotonic() < end:
            getattr(routine, event := random.choice(events))()
            done[event] += 1
            time.sleep(random.uniform(5, 15))
            assert not warnings(cluster), done
        wait_all_serving(cluster)
        sys.stdout.write(f"{dict(done)}\n")
