"""The manual's kubeadm cluster, from its first command to a reboot.

It installs FerroLB, sends traffic, and reboots the node that holds the API server's virtual IP.
`make test-kubeadm-long` adds upgrades, power losses and new nodes.
"""

import os

import pytest
from tests.kubeadm.cluster import WORKER, machines, say
from tests.kubeadm.manual import Administrator
from tests.kubeadm.measuring import reboot
from tests.nodes.conftest import PATIENCE, wait_installed
from tests.support.cluster import wait_until

from ferrolb.sandbox.envtest import find_binaries

pytestmark = pytest.mark.alone

HANDOVER_S = 10.0
"""Tells a handover from the end of the address's 15 s, on any machine. The long form asks for 3."""


def test_kubeadm_makes_a_cluster_that_serves_and_outlives_a_reboot(tmp_path_factory):
    with machines(tmp_path_factory.mktemp("short"), find_binaries(os.environ), nodes=4) as cluster:
        administrator = Administrator(cluster)
        administrator.build_control_plane()
        administrator.check_status(cluster.wait_whole())

        administrator.install()
        web = f"http://{cluster.wait_address('web')}/"
        cluster.wait_answer("client", web)
        say("the Service answers")

        administrator.join_worker()
        wait_until(  # kubeadm can end before the kubelet has registered
            f"the Node {WORKER} exists",
            lambda: cluster.kubectl("get", f"node/{WORKER}", "--ignore-not-found"),
        )
        cluster.kubectl("wait", f"node/{WORKER}", "--for=condition=Ready", PATIENCE)
        wait_installed(cluster)

        holder = cluster.wait_whole()
        away_s = reboot(cluster, holder)
        say(f"reboot of {holder}: the API was away for {away_s:.2f} s")
        administrator.check_status(cluster.wait_whole())
        cluster.wait_answer("client", web)
        assert away_s < HANDOVER_S
