"""The recipe for a web and a mail server on one address, with traffic."""

import json
import time
from contextlib import contextmanager
from dataclasses import dataclass
from ipaddress import ip_address

import pytest
from tests.support.cluster import wait_until
from tests.support.examples import Reader
from tests.support.lab_cluster import lab_options
from tests.support.lab_router import HAS_ROUTER, ROUTER, RoutedCluster
from tests.support.routing import bgp_ad, peer_object

from ferrolb.decisions.election import elect
from ferrolb.sandbox.lab import Lab, holding

pytestmark = [pytest.mark.long, pytest.mark.skipif(not HAS_ROUTER, reason="needs root and FRR")]

ADDRESS = "192.168.100.200"
CLIENT = "10.99.0.1"
WEB_NODE, SPARE_NODE, MAIL_NODE = elect(ip_address(ADDRESS), ("n1", "n2", "n3"), scores={})
"""Without the mail server, its node would be the last to get the address."""
OUTAGE_S = 5
"""Long enough for a wrong move. No event says that none will come."""


@dataclass(kw_only=True)
class Site(RoutedCluster):
    is_routed: bool

    def use_bgp(self):
        self.start_router()
        self.on_router("sysctl", "net.ipv4.fib_multipath_hash_policy=1")
        self.on_router(
            "sysctl", *(f"net.ipv4.conf.{on}.send_redirects=0" for on in ("all", "eth0"))
        )
        self.lab.exec("client", ("ip", "route", "add", ADDRESS, "via", ROUTER))
        self.kubectl("delete", "-n=metallb-system", "l2advertisement", "site")
        self.apply(bgp_ad())

    def add_peer(self, **spec):
        if self.is_routed:
            self.apply(peer_object("router", ROUTER, myASN=64513, peerASN=64512, **spec))

    def run_pod(self, name, node, *, port):
        placed = json.dumps({"spec": {"nodeName": node}})
        self.kubectl("run", name, f"--image={name}", f"--port={port}", f"--overrides={placed}")

    def set_mail_ready(self, status):
        patch = json.dumps({"status": {"conditions": [{"type": "Ready", "status": status}]}})
        self.kubectl("patch", "pod", "mail", "--subresource=status", "--type=merge", "-p", patch)

    def announcers(self):
        return self.nodes_leading_to(ADDRESS) if self.is_routed else self.nodes_answering(ADDRESS)

    def assert_both_served_by(self, node):
        wait_until(f"only {node} announces", lambda: self.announcers() == {node})
        if not self.is_routed:
            self.wait_status("mail", node)
            self.wait_status("www", node)
        mail = self.curl(ADDRESS, port=25)
        assert (mail["pod"], mail["client"]) == ("mail", CLIENT)
        assert self.curl(ADDRESS)["pod"] == "www"

    def assert_web_served_without(self, node):
        wait_until("others announce", lambda: (nodes := self.announcers()) and node not in nodes)
        assert self.curl(ADDRESS)["pod"] == "www"

    @contextmanager
    def unbroken(self):
        with holding(self.lab, ADDRESS, 20) as held:
            yield
            self.assert_both_served_by(MAIL_NODE)
        assert held.broken == 0


@pytest.fixture(params=["layer2", "bgp"])
def site(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(lab_options(root=folder, nodes=3)) as lab:
        is_routed = request.param == "bgp"
        site = Site(folder=folder, kubeconfig=lab.kubeconfig, lab=lab, is_routed=is_routed)
        site.wait_members()
        recipe = "A web and a mail server on one address"
        Reader(site, lab).follow_section("docs/recipes/addresses.md", recipe)
        site.kubectl("delete", "pod", "www", "mail")
        site.run_pod("www", WEB_NODE, port=80)
        site.run_pod("mail", MAIL_NODE, port=1025)
        if is_routed:
            site.use_bgp()
        yield site


def test_restarts_of_the_mail_server_and_its_speaker_break_no_web_connection(site):
    site.add_peer(enableGracefulRestart=True)
    site.assert_both_served_by(MAIL_NODE)
    with site.unbroken():
        site.set_mail_ready("False")
        time.sleep(OUTAGE_S)
        site.set_mail_ready("True")
    with site.unbroken():
        site.lab.fault("stop", MAIL_NODE)
        time.sleep(OUTAGE_S)
        site.lab.fault("start", MAIL_NODE)
        site.wait_members()
        time.sleep(OUTAGE_S)


def test_the_web_server_outlives_a_drain_and_the_death_of_the_mail_servers_node(site):
    site.add_peer(holdTime="9s")
    site.assert_both_served_by(MAIL_NODE)

    site.kubectl("annotate", "node", MAIL_NODE, "ferrolb.io/maintenance=true")
    site.kubectl("cordon", MAIL_NODE)
    site.assert_both_served_by(MAIL_NODE)
    site.kubectl("delete", "pod", "mail")
    site.assert_web_served_without(MAIL_NODE)
    site.run_pod("mail", SPARE_NODE, port=1025)
    site.assert_both_served_by(SPARE_NODE)

    site.lab.fault("port-down", SPARE_NODE)
    site.lab.fault("kill", SPARE_NODE)
    site.assert_web_served_without(SPARE_NODE)
    site.lab.fault("port-up", SPARE_NODE)
    site.lab.fault("start", SPARE_NODE)
    site.assert_both_served_by(SPARE_NODE)
