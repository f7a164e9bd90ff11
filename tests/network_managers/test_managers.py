"""A speaker and `ferrolb vip` on nodes whose card belongs to systemd-networkd or NetworkManager."""

import sys

import pytest
from tests.network_managers.daemons import Networkd, NetworkManager, start_dhcp_server
from tests.network_managers.sites import FLOATING, PATIENT_S, SERVICE, running_site
from tests.support.cluster import wait_until
from tests.support.vip_lab import VIP

pytestmark = pytest.mark.alone

PATIENT = f"--failover-time={PATIENT_S}s"
SLOW_OFFER_S = 4


def start_managers(site, kind, *, has_dhcp):
    """Take each node's addresses away, and let a manager bring them back."""
    managers = {name: kind(site.machine(name)) for name in site.nodes}
    for name, manager in managers.items():
        manager.configure(site.nodes[name], has_dhcp=has_dhcp)
        manager.machine.run("ip address flush dev eth0 scope global")
        manager.start()
    return managers


def start_all(site, *flags):
    site.start_vips(*flags)
    site.start_service()
    site.wait_settled()


def wait_only_holder(site, holder):
    """Wait until only this node has the floating addresses, after its own IPv4 address."""
    wait_until("one holder", lambda: all(site.holders(ip) == [holder] for ip in FLOATING))
    own = str(site.nodes[holder].ipv4)
    wait_until("its own address is first", lambda: next(iter(site.addresses(holder))) == own)


def assert_not_adopted(site, manager):
    """Without `vip`, the holder must lose the addresses, and its manager not bring them back."""
    former = manager.machine.name
    site.stop_vip[former]("KILL")
    (successor,) = wait_until("another node has it", lambda: {*site.holders(VIP)} - {former})
    wait_only_holder(site, successor)
    for command in manager.commands:
        manager.do(command)
        assert not site.addresses(former).keys() & FLOATING, command
    site.wait_served(*FLOATING)


def wait_renewals(site):
    def count():
        log = site.lab.log("dnsmasq-router")
        return [log.count(f"DHCPACK(eth0) {node.ipv4} ") for node in site.nodes.values()]

    before = count()
    wait_until("renewals", lambda: all(map(int.__gt__, count(), before)))


@pytest.mark.parametrize("has_dhcp", [True, False], ids=["dhcp", "static"])
@pytest.mark.parametrize("kind", [Networkd, NetworkManager])
def test_reloads_restarts_and_renewals_move_nothing(kind, has_dhcp, tmp_path):
    with running_site(tmp_path, has_overlay=True, failover_time_s=PATIENT_S) as site:
        if has_dhcp:
            start_dhcp_server(site.machine("router"), site.nodes.values())
        managers = start_managers(site, kind, has_dhcp=has_dhcp)
        start_all(site, PATIENT)
        (holder,) = site.holders(VIP)
        if has_dhcp:
            with site.undisturbed("renewal"):
                wait_renewals(site)
            wait_only_holder(site, holder)
        for command in kind.commands:
            with site.undisturbed(command):
                for manager in managers.values():
                    manager.do(command)
                    site.wait_served(*FLOATING, *SERVICE)
            wait_only_holder(site, holder)
            for ip in SERVICE:
                site.assert_answering(ip, "n2")
        assert_not_adopted(site, managers[holder])


def test_a_profile_that_network_manager_makes_from_the_card_lacks_the_floating_address(tmp_path):
    with running_site(tmp_path, has_overlay=True, failover_time_s=PATIENT_S) as site:
        start_all(site, PATIENT)
        (holder,) = site.holders(VIP)
        manager = NetworkManager(site.machine(holder))
        manager.is_up = "nmcli -g GENERAL.STATE device show eth0 | grep '^100 '"
        with site.undisturbed("first start"):
            manager.start()
        profile = manager.machine.run("nmcli -e no -g ipv4,ipv6 connection show eth0")
        assert f"{site.nodes[holder].ipv4}/24" in profile
        assert not [ip for ip in FLOATING if ip in profile]


@pytest.mark.parametrize(
    ("kind", "command"),
    [
        (Networkd, "networkctl reconfigure eth0"),
        (NetworkManager, "nmcli connection down eth0; sleep 4; nmcli connection up eth0"),
    ],
    ids=["Networkd", "NetworkManager"],
)
def test_a_node_that_waits_for_its_own_address_neither_keeps_nor_takes_one(kind, command, tmp_path):
    with running_site(tmp_path, has_overlay=True) as site:
        server = site.machine("router")
        start_dhcp_server(server, site.nodes.values())
        managers = start_managers(site, kind, has_dhcp=True)
        server.stop("dnsmasq")
        start_dhcp_server(server, site.nodes.values(), delay_s=SLOW_OFFER_S)
        start_all(site)

        def gaps(name, ips):
            with site.watched(ips) as seen:
                managers[name].do(command)
                site.wait_settled()
            sys.stdout.write(f"{name} waits: {seen}\n")
            return max(gap_s for gap_s, _ in seen.values())

        with site.undisturbed("n3 waits", SERVICE):
            managers["n3"].do(command)
            site.wait_settled()
        assert gaps("n2", SERVICE) < PATIENT_S
        (holder,) = site.holders(VIP)
        assert gaps(holder, FLOATING) < PATIENT_S
