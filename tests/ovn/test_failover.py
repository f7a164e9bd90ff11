"""Addresses on br-ex through restarts, maintenance and failures, with speakers' default rights."""

import time

import pytest
from tests.ovn.cluster import LAN, running_ovn
from tests.support.checking import wait_codes
from tests.support.cluster import wait_until

pytestmark = pytest.mark.alone

OUTAGE_S = 3.0
"""Less than gossip alone needs, and than a client's neighbour entry lasts."""


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    with running_ovn(tmp_path_factory.mktemp("ovn")) as up:
        yield up


@pytest.fixture
def cluster(lab):
    lab.wait_members()
    lab.wait_answered_by("n1")
    lab.wait_reached(LAN)
    return lab


def test_the_forwarding_check_passes_through_every_node(cluster):
    wait_until("all nodes serve", lambda: "serving: n1, n2, n3" in cluster.says("status"))
    wait_codes(cluster, "status")


def test_a_speakers_restart_breaks_no_connection(cluster):
    with cluster.unbroken(LAN):
        cluster.lab.fault("restart", "n1")
        cluster.wait_members()
        cluster.wait_answered_by("n1")


def test_a_node_serves_old_and_new_clients_without_its_speaker(cluster):
    with cluster.unbroken(LAN):
        cluster.lab.fault("kill", "n1")
        try:
            cluster.on("client", "ip neighbour flush all")
            cluster.wait_reached(LAN)
        finally:
            cluster.lab.heal("kill", "n1")
        cluster.wait_members()


def test_after_maintenance_has_begun_clients_do_not_need_the_node(cluster):
    cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance=true")
    try:
        cluster.wait_answered_by("n2", "n3")
        with cluster.unbroken(LAN):
            cluster.lab.fault("port-down", "n1")
            assert cluster.reached(LAN) == {*LAN}
    finally:
        cluster.lab.heal("port-down", "n1")
        cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance-")


def test_addresses_leave_a_node_whose_cable_is_pulled(cluster):
    cluster.lab.fault("port-down", "n1")
    began = time.monotonic()
    try:
        cluster.wait_reached(LAN)
        assert time.monotonic() - began < OUTAGE_S
    finally:
        cluster.lab.heal("port-down", "n1")
