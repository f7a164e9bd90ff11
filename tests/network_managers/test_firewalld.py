"""A speaker and `ferrolb vip` behind firewalld, with the manual's commands."""

import json

import pytest
from tests.network_managers.daemons import Firewalld
from tests.network_managers.sites import API_PORT, FLOATING, SERVICE, running_site
from tests.support.cluster import pool, wait_until
from tests.support.examples import blocks
from tests.support.lab_router import FAR, ROUTER, web
from tests.support.routing import bfd_object, bgp_ad, peer_object
from tests.support.vip_lab import VIP

pytestmark = pytest.mark.alone

SPEAKERS, BFD, FOR_VIP, ECHO = (
    block.text.replace("$ ", "").replace("6443", str(API_PORT))
    for block in blocks("docs/platforms.md")
    if block.heading == "firewalld"
)
RELOAD_S = 30.0
"""While it reloads, firewalld drops every new connection."""
PODS = "firewall-cmd --permanent --add-port=8080/tcp; firewall-cmd --reload"
"""The Pod network's own rule: the lab's Pods are sockets of their nodes."""


def start_firewalls(site):
    firewalls = [Firewalld(site.machine(name)) for name in site.nodes]
    for firewall in firewalls:
        firewall.start()
        firewall.do(PODS)
    return firewalls


def on_all(firewalls, commands):
    for firewall in firewalls:
        firewall.do(commands)


def succeeds(site, host, *argv):
    return site.lab.exec(host, argv).returncode == 0


def rejections(site):
    """Return how many ICMP errors "destination unreachable" the router has received."""
    counters = site.on_router("nstat", "--ignore", "--noupdate", "--zeros", "--json")
    return json.loads(counters)["kernel"]["IcmpInDestUnreachs"]


def test_layer_2_needs_the_manuals_commands_and_outlasts_reloads(tmp_path):
    flags = ("--keep-connections", "--metrics-host=0.0.0.0")
    with running_site(tmp_path, speaker_arguments=flags) as site:
        firewalls = start_firewalls(site)
        n1 = site.nodes["n1"]
        scrape = ("curl", "-sf", "--max-time", "5", f"http://{n1.ipv4}:9120/metrics")
        site.lab.fault("restart", "n1")
        site.start_vips()
        wait_until("n1 runs", lambda: succeeds(site, "n1", *scrape) and site.ready_vips("n1"))
        wait_until("a node has the address", lambda: site.holders(VIP))
        assert not succeeds(site, "client", *scrape)
        assert not any(map(site.is_served, FLOATING))
        for port in (7946, 7948):
            # The kernel limits its ICMP errors, so the gossip's may crowd out this rejection.
            knock = ("timeout", "5", "bash", "-c", f": </dev/tcp/{n1.ipv4}/{port}")
            assert succeeds(site, "n1", *knock)
            assert not succeeds(site, "n2", *knock)

        on_all(firewalls, SPEAKERS + FOR_VIP)
        site.start_service()
        site.wait_settled()
        assert succeeds(site, "client", *scrape)
        (holder,) = site.holders(VIP)
        for command in Firewalld.commands:
            with site.undisturbed(command, gap_s=RELOAD_S):
                on_all(firewalls, command)
            assert site.holders(VIP) == [holder]

        with site.undisturbed("maintenance, with kept connections", SERVICE, gap_s=RELOAD_S):
            site.kubectl("annotate", "node", "n2", "ferrolb.io/maintenance=true")
            wait_until("it moves", lambda: site.nodes_answering(SERVICE[0]) in ({"n1"}, {"n3"}))
            on_all(firewalls, "firewall-cmd --reload")

        site.lab.fault("port-down", holder)
        wait_until("it moves", lambda: {*site.holders(VIP)} - {holder})
        site.wait_served(*FLOATING)


def test_a_zone_that_drops_needs_the_rule_for_echoes(tmp_path):
    with running_site(tmp_path, nodes=2, has_speakers=False, has_controller=False) as site:
        firewall, n1 = Firewalld(site.machine("n1")), site.nodes["n1"]

        def answered():
            return [
                succeeds(site, "n2", "ping", "-c1", "-W2", str(ip)) for ip in (n1.ipv4, n1.ipv6)
            ]

        firewall.start()
        assert answered() == [True, True]
        firewall.do("firewall-cmd --permanent --set-target=DROP; firewall-cmd --reload")
        assert answered() == [False, False]
        firewall.do(ECHO)
        assert answered() == [True, True]


@pytest.mark.parametrize("is_multihop", [False, True], ids=["single-hop", "multihop"])
def test_bgp_needs_no_command_and_bfd_the_manuals(is_multihop, tmp_path):
    with running_site(tmp_path, nodes=1) as site:
        (firewall,) = start_firewalls(site)
        site.start_router()
        if is_multihop:
            site.configure_router("neighbor NODES ebgp-multihop")
        site.lab.add_pod("web", "n1", labels={"app": "web"})
        peer = {"myASN": 64513, "peerASN": 64512, "ebgpMultiHop": is_multihop}
        site.apply(
            bfd_object(detectMultiplier=10),
            peer_object(address=ROUTER, bfdProfile="fast", **peer),
            *(pool("far", FAR), bgp_ad(), web("web")),
        )
        ip = site.wait_address("web")
        site.wait_led(ip, "n1")
        assert site.pod_reached(ip) == "web"
        with site.judged(str(site.nodes["n1"].ipv4)):
            for command in Firewalld.commands:
                firewall.do(command)

        def bfd_is_up():
            return f'session_up{{peer="{ROUTER}",vrf="default"}} 1' in site.metrics("n1")

        enough = rejections(site) + 5
        site.configure_router("neighbor NODES bfd")
        wait_until("the firewall rejects the router's BFD", lambda: rejections(site) > enough)
        assert not bfd_is_up()
        firewall.do(BFD)
        wait_until("BFD is up", bfd_is_up)
        firewall.do("firewall-cmd --reload")  # BFD can fail meanwhile, and must return
        wait_until("BFD is up again", bfd_is_up)
        site.wait_led(ip, "n1")
