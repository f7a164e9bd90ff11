"""`reply-via` on a node whose cards belong to systemd-networkd."""

import pytest
from tests.network_managers.daemons import Networkd
from tests.network_managers.sites import running_site
from tests.support.cluster import wait_until
from tests.support.second_network import BOTH, PUBLIC, SecondNetwork, addresses, service_at

from ferrolb.sandbox.lab.second_network import add_second_network

pytestmark = pytest.mark.alone

IPS = addresses(100)
ETH1 = """[Match]
Name=eth1
[Network]
Address=203.0.113.11/24
Address=2001:db8:1::11/64
IPv6AcceptRA=no
"""


def test_networkd_removes_other_rules_and_leaves_those_for_replies(tmp_path):
    with running_site(tmp_path, nodes=1, has_overlay=True, has_net_admin=True) as up:
        site = SecondNetwork(folder=up.folder, kubeconfig=up.kubeconfig, lab=up.lab)
        add_second_network(site.lab)
        manager = Networkd(up.machine("n1"))
        manager.is_up += " && networkctl list eth1 | grep 'routable *configured'"
        manager.configure(up.nodes["n1"], has_dhcp=False)
        manager.machine.write("/etc/systemd/network/eth1.network", ETH1)
        site.on("n1", "for card in eth0 eth1; do ip address flush dev $card scope global; done")
        manager.start()
        site.lab.add_pod("web", "n1", labels={"app": "web"})
        site.apply(PUBLIC, service_at("web", IPS))
        site.advertise(BOTH)
        site.wait_reached(IPS)
        up.programs.start_daemon("monitor", "n1", "ip", "monitor", "rule")
        with site.unbroken(IPS):
            for command in (
                "touch /etc/systemd/network/eth1.network; networkctl reload",
                "networkctl reconfigure eth1",
            ):
                site.on("n1", "ip rule add fwmark 0x100 table 9")
                manager.do(command)
                wait_until("it tidies up", lambda: "0x100" not in site.on("n1", "ip rule"))
                site.wait_reached(IPS)
            manager.do("restart")
            site.wait_reached(IPS)
        changes = site.lab.log("monitor-n1")
        assert "lookup 9" in changes
        assert "lookup 747" not in changes
