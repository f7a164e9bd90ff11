"""Layer 2 on the interfaces that real nodes have, judged by a client with IPv4 and IPv6."""

import os
import re
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path
from shutil import which
from typing import NamedTuple

import pytest
from tests.kernel.api import KUBECONFIG
from tests.kernel.client import answers, connect, node_behind, serving_node
from tests.kernel.hosts import become, ip, run, sysctl, wait_for
from tests.kernel.network import NODES, Network, addresses, cable, configure, plug

from ferrolb.decisions.config import read_facts
from ferrolb.sandbox.envtest import find_binaries

LACP = "mode 802.3ad lacp_rate fast xmit_hash_policy layer3+4"

OPEN_VSWITCH = """
export OVS_RUNDIR=$(mktemp -d); cd $OVS_RUNDIR
modprobe openvswitch
ovsdb-tool create db "$0"
mkdir upper work  # ovsdb-server ignores TMPDIR, and the checkout may be in /tmp
mount -t overlay -o lowerdir=/tmp,upperdir=upper,workdir=work overlay /tmp
ovsdb-server db --remote=punix:db.sock --detach --no-chdir
ovs-vsctl --no-wait init -- add-br br-ex -- add-port br-ex eno1
exec ovs-vswitchd
"""


def card(network: Network, node: str) -> str:
    plug(cable(node, "eno1"))
    return "eno1"


def bond(host: str, name: str, options: str, ports: Sequence[str]) -> str:
    enslave = (f"link set {port} master {name}" for port in ports)
    ip(host, f"link add {name} type bond miimon 100 {options}", *enslave)
    return name


def active_backup(network: Network, node: str) -> str:
    plug(cable(node, "eno1"))
    plug(cable(node, "eno2"))
    return bond(node, "bond0", "mode active-backup primary eno1", ["eno1", "eno2"])


def lacp(network: Network, node: str) -> str:
    plug(bond("switch", f"{node}-lag", LACP, [cable(node, "eno1"), cable(node, "eno2")]))
    return bond(node, "bond0", LACP, ["eno1", "eno2"])


def open_vswitch(network: Network, node: str) -> str:
    ip(node, f"link set {card(network, node)} up")
    schema = Path(which("ovsdb-tool")).parents[1] / "share/openvswitch/vswitch.ovsschema"
    alone = ("unshare", "--mount", "--pid", "--kill-child")  # both daemons end with the test
    network.start(node, become, *alone, "sh", "-ec", OPEN_VSWITCH, str(schema))
    wait_for("the bridge exists", lambda: "br-ex" in ip(node, "link show"), wanted=True)
    return "br-ex"


def local_routes(network: Network, node: str, ips: Sequence[str]) -> None:
    """Stand in for the service proxy: this kernel lacks most of nftables."""
    ip(node, *(f"route add local {address} dev lo" for address in ips))


def kube_proxy(network: Network, node: str, ips: Sequence[str]) -> None:
    flags = f"""--proxy-mode=ipvs --ipvs-strict-arp --kubeconfig={KUBECONFIG}
        --hostname-override={node} --conntrack-max-per-core=0
        --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0
        --kube-api-content-type=application/json"""
    network.start(node, become, str(find_binaries(os.environ).kube_proxy), *flags.split())
    wait_for("on kube-ipvs0", lambda: tuple(a for a in ips if a in ip(node, "address show")), ips)


class Setup(NamedTuple):
    uplink: Callable[[Network, str], str]
    vlan: int = 1
    has_address: bool = True
    proxy: Callable[[Network, str, Sequence[str]], None] = local_routes


SETUPS = {
    "active-backup": Setup(active_backup),
    "lacp": Setup(lacp),
    "vlan-on-card": Setup(card, vlan=20),
    "bare-vlan": Setup(card, vlan=20, has_address=False),
    "vlan-on-lacp": Setup(lacp, vlan=20),
    "bare-vlan-on-active-backup": Setup(active_backup, vlan=20, has_address=False),
    "open-vswitch": Setup(open_vswitch),
    "ipvs": Setup(card, proxy=kube_proxy),
}


def wire(network: Network, node: str, setup: Setup) -> str:
    """Return the MAC address that the node should answer with."""
    link, gateway = setup.uplink(network, node), addresses(1, 1)[0]
    configure(node, link)
    ip(node, f"route add default via {gateway}")
    if setup.vlan == 20:
        ip(node, f"link add public link {link} up type vlan id 20")
        if setup.has_address:
            configure(node, "public", 20)
        else:
            ip(node, *(f"route add {client} dev public" for client in addresses(20, 1)))
    run(node, "sh", "-c", f"for _ in $(seq 99); do ping -c 1 -W 1 {gateway} && exit; done")
    return re.search(r"ether (\S+)", ip(node, f"link show {link}"))[1]


def offer(network: Network, ips: Sequence[str], setup: Setup) -> None:
    """Create a Service that n1 announces while it can."""
    network.add_service(ips)
    prefer = {"weight": 1, "preference": {"matchLabels": {"name": "n1"}}}
    network.api.create("L2Advertisement", "all", spec={"preferredNodeSelectors": [prefer]})
    for node in NODES:
        setup.proxy(network, node, ips)
    # the client keeps what it has learnt, so only an announcement leads it to another node
    keep = f"neigh/eth{setup.vlan}/delay_first_probe_time"
    sysctl("client", {f"ipv4/{keep}": 3600, f"ipv6/{keep}": 3600})


@pytest.mark.parametrize("setup", SETUPS.values(), ids=SETUPS)
def test_one_node_serves_through_restart_lost_port_maintenance_and_death(network, setup):
    ips, is_bond = addresses(setup.vlan, 200), setup.uplink in (active_backup, lacp)
    macs = {node: wire(network, node, setup) for node in NODES}
    offer(network, ips, setup)

    def answered_by(node: str, when: str) -> None:
        single = [(f"eth{setup.vlan}", macs[node])]
        wait_for(when, lambda: [answers(address, setup.vlan) for address in ips], [single, single])

    def served_by(node: str, when: str) -> None:
        wait_for(when, lambda: [*map(serving_node, ips)], [node, node])
        answered_by(node, when)

    network.start_speakers(*NODES)
    served_by("n1", "at first")
    with ExitStack() as stack:
        connections = [stack.enter_context(connect(address)) for address in ips]

        def stays(when: str) -> None:
            served_by("n1", when)
            assert [*map(node_behind, connections)] == ["n1", "n1"], when

        network.speakers["n1"].terminate()
        network.speakers["n1"].join()
        stays("without its speaker")
        network.start_speakers("n1")
        stays("after the restart")
        ip("switch", "link set n1-eno1 down")
        if is_bond:
            stays("on the bond's other port")
        else:
            served_by("n2", "without its port")
    ip("switch", "link set n1-eno1 up")
    answered_by("n1", "with the port back")  # only requests show a bare VLAN that it is connected
    served_by("n1", "with the port back")

    network.set_maintenance("n1", "true")
    served_by("n2", "in maintenance")
    network.set_maintenance("n1", "false")
    served_by("n1", "after maintenance")

    ip("switch", "link set n1-eno1 down", *["link set n1-eno2 down"] * is_bond)
    network.speakers["n1"].kill()
    served_by("n2", "after its death")


def test_probes_pass_through_ipvs_and_move_nothing(network):
    """With IPVS, the probing node has the Service's address itself."""
    ips, setup = addresses(1, 200), SETUPS["ipvs"]
    for node in NODES:
        wire(network, node, setup)
    offer(network, ips, setup)
    network.start_speakers(*NODES)

    def probes() -> dict[str, bool]:
        states = network.api.send("GET", "/apis/metallb.io/v1beta1/configurationstates", None)
        reports = filter(None, map(read_facts, states["items"]))
        return {probe.node: probe.passes for facts in reports for probe in facts.probes}

    wait_for("the probes pass", probes, dict.fromkeys(NODES, True))
    for _ in range(30):
        assert [*map(serving_node, ips)] == ["n1", "n1"]
        time.sleep(1)
    assert probes() == dict.fromkeys(NODES, True)
