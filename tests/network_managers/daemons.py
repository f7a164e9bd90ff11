"""The programs that own a node's network, with their default settings."""

from typing import Final

from tests.support.lab_router import ROUTER

RENEWAL_S: Final = 10
_GATEWAY6: Final = "fd00:99::2"


class Daemon:
    argv: tuple[str, ...]
    is_up: str
    """A command that succeeds when the daemon has done its work."""
    commands: tuple[str, ...]
    """The ways to make it apply its settings again."""

    def __init__(self, machine):
        self.machine = machine

    def start(self):
        self.machine.start(*self.argv)
        self.machine.wait(self.is_up)

    def do(self, command):
        """Type a command, and wait until the daemon has done its work. `restart` is systemd's."""
        if command == "restart":
            self.machine.stop(self.argv[0])
            self.start()
        else:
            self.machine.run(command)
            self.machine.wait(self.is_up)


class Networkd(Daemon):
    argv = ("/usr/lib/systemd/systemd-networkd",)
    # The static IPv6 address alone makes the link `configured`, before DHCP has answered.
    is_up = "networkctl list eth0 | grep 'routable *configured' && ip route | grep '^default.*eth0'"
    commands = (
        "networkctl reload",
        "touch /etc/systemd/network/eth0.network; networkctl reload",
        "networkctl reconfigure eth0",
        "restart",
    )

    def configure(self, node, *, has_dhcp):
        ipv4 = "DHCP=ipv4" if has_dhcp else f"Address={node.ipv4}/24\nGateway={ROUTER}"
        ipv6 = f"Address={node.ipv6}/64\nGateway={_GATEWAY6}\nIPv6AcceptRA=no"
        text = f"[Match]\nName=eth0\n[Network]\n{ipv4}\n{ipv6}\n"
        self.machine.write("/etc/systemd/network/eth0.network", text)


class NetworkManager(Daemon):
    argv = ("NetworkManager", "--debug", "--log-level=info")
    is_up = "nmcli -g GENERAL.STATE device show eth0 | grep -x '100 (connected)'"
    commands = (
        "nmcli general reload; nmcli connection reload",
        "nmcli device reapply eth0",
        "restart",
        "nmcli connection up eth0",
    )

    def configure(self, node, *, has_dhcp):
        ipv4 = "auto" if has_dhcp else f"manual\naddress1={node.ipv4}/24,{ROUTER}"
        text = (
            "[connection]\nid=eth0\ntype=ethernet\ninterface-name=eth0\n"
            f"[ipv4]\nmay-fail=false\nmethod={ipv4}\n"
            f"[ipv6]\nmay-fail=false\nmethod=manual\naddress1={node.ipv6}/64,{_GATEWAY6}\n"
        )
        profile = "/etc/NetworkManager/system-connections/eth0.nmconnection"
        self.machine.write(profile, text)
        self.machine.run(f"chmod 600 {profile}")


class Firewalld(Daemon):
    argv = ("firewalld", "--nofork", "--nopid", "--log-target=console")
    is_up = "firewall-cmd --state"
    commands = ("firewall-cmd --reload", "restart")


def start_dhcp_server(machine, nodes, *, delay_s=0):
    """Give each node its usual address, to be renewed every few seconds.

    An offer comes after `delay_s`, as from a server that first checks whether the address is free.
    """
    machine.start(
        *("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--port=0", "--interface=eth0"),
        *("--dhcp-range=10.99.0.0,static,2m", f"--dhcp-option=option:T1,{RENEWAL_S}"),
        *("--dhcp-authoritative", "--leasefile-ro", f"--dhcp-reply-delay={delay_s}"),
        *(f"--dhcp-host={node.mac},{node.ipv4}" for node in nodes),
    )
