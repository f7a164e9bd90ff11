"""What clients of `ferrolb vip` see when nodes shut down, die and are replaced.

The servers are stand-ins. The address outlasts every test, so no move is due to its lifetime.
"""

import re
import signal

import pytest
from tests.support.vip_lab import FERROLB, NODES, PATIENCE_S, PATIENT, VIP, VIP6, vip_lab

FIREWALL = "ct state invalid drop"
NO_TICKLES = "tcp sport 6443 tcp sequence 0 drop"


@pytest.fixture
def lab(tmp_path):
    with vip_lab(tmp_path) as up:
        yield up


def start(lab, *nodes, flags=(), **settings):
    """Start server and `vip` on these nodes; return them, the holder first."""
    for node in nodes:
        lab.start_stand_in(node)
        lab.start_vip(node, *PATIENT, *flags, **settings)
    lab.wait_ready(*nodes)
    (holder,) = lab.wait("a node has it", lambda: lab.holders(VIP6))
    return holder, *(node for node in nodes if node != holder)


def filter_input(lab, host, rule):
    chain = f"chain input {{ type filter hook input priority 0; {rule}; }}"
    lab.world.run("nft", f"table inet firewall {{ {chain}; }}", at=host)


def status(lab, node):
    return lab.world.run(*FERROLB, "vip", "status", at=node)


@pytest.mark.alone  # the handover has 3 s
def test_a_restart_moves_nothing_and_a_shutdown_hands_over_and_resets(lab):
    holder, other = start(lab, "n1", "n2")
    watches = [lab.watch(host, ip) for host in ("client", holder) for ip in (VIP, VIP6)]
    lab.kill("vip", holder, signal.SIGTERM)
    lab.start_vip(holder, *PATIENT)
    lab.wait_ready(holder, other)
    assert lab.holders() == [holder]
    assert [watch.ask() for watch in watches] == ["ok"] * 4

    filter_input(lab, "client", NO_TICKLES)
    lab.kill("server", holder, signal.SIGUSR1)
    lab.kill("vip", holder, signal.SIGTERM)
    assert lab.programs["vip", holder].wait(PATIENCE_S) == 0
    assert lab.holders() == lab.holders(VIP6) == [other]
    assert [watch.read() for watch in watches] == ["ended"] * 4
    assert lab.watch("client", VIP).ask() == "ok"


@pytest.mark.parametrize("rule", ["tcp sequence 0 tcp flags & syn == syn drop", FIREWALL])
def test_the_successor_of_a_dead_node_ends_its_clients_connections(lab, rule):
    """The first rule passes only the bare ACK, and the second only the SYN-ACK."""
    holder, other = start(lab, "n1", "n2")
    for host in ("client", other):
        filter_input(lab, host, rule)
    watches = [lab.watch(host, ip) for host in ("client", other) for ip in (VIP, VIP6)]
    own = lab.watch(holder, VIP)
    told = f'ferrolb_vip_peer_connections{{ip="{VIP}"}} 4.0'
    lab.wait("the other node knows them", lambda: told in lab.page(other, "/metrics"))
    lab.plug(holder, is_in=False)
    assert [watch.read() for watch in watches] == ["ended"] * 4
    lab.plug(holder, is_in=True)
    assert own.read() == "ended"


def test_without_vip_the_address_moves_once_the_kernel_has_lost_it_as_in_a_quick_reboot(lab):
    def pings():
        return int(lab.world.run("nstat", "-asz", "IcmpInEchos", at=holder).split()[2])

    holder, other = start(lab, "n1", "n2", flags=["--failover-time=1.1s"])
    watch = lab.watch("client", VIP)
    lab.kill("vip", holder)
    enough = pings() + 60  # so that the other node trusts the way
    lab.wait("the holder is pinged", lambda: pings() > enough)
    assert (lab.holders(), watch.ask()) == ([holder], "ok")
    for ip in (f"{VIP}/32", f"{VIP6}/128"):
        lab.world.run("ip", "address", "flush", "to", ip, at=holder)
    lab.wait("the other has it", lambda: lab.holders() == lab.holders(VIP6) == [other])


def test_connections_outlast_changes_of_the_card_and_the_own_address_stays_first(lab):
    def listed():
        return re.findall(
            r"inet ([\d.]+)/", lab.world.run("ip", "address", "show", "eth0", at="n1")
        )

    start(lab, "n1")
    watch, own = lab.watch("client", VIP), f"{NODES['n1']}/24 dev eth0"
    for changes, first in {
        f"address delete {own}\naddress add {own}": NODES["n1"],
        # the kernel promotes the second address of a subnet behind all others
        f"address add 10.99.0.21/24 dev eth0\naddress delete {own}": "10.99.0.21",
    }.items():
        lab.world.run("sysctl", "net.ipv4.conf.eth0.promote_secondaries=1", at="n1")
        lab.world.run("ip", "-batch", "-", stdin=changes, at="n1")
        lab.wait(f"{first} is first", lambda first=first: listed() == [first, VIP])
        assert watch.ask() == "ok"
    lab.world.run("ip", "link", "set", "n1", "down")
    lab.wait("it is suspended", lambda: not lab.holders())
    lab.world.run("ip", "link", "set", "n1", "up")
    assert watch.ask() == "ok"


def test_a_node_that_has_lost_its_own_address_lets_go(lab):
    holder, other = start(lab, "n1", "n2")
    own = (f"{NODES[holder]}/24", "dev", "eth0")
    lab.world.run("ip", "address", "delete", *own, at=holder)
    lab.wait("the other has it", lambda: lab.holders() == lab.holders(VIP6) == [other])
    lab.world.run("ip", "address", "add", *own, at=holder)
    lab.wait("it can serve again", lambda: lab.page(holder, "/readyz") == "ok")
    lab.wait_ready(holder, other)
    assert (lab.folder / f"vip-{holder}.log").read_text().count(f'"{VIP}"') == 1


def test_an_ipv6_address_that_another_program_has_left_moves_both_ways(lab):
    lab.world.run("ip", "address", "add", f"{VIP6}/64", "dev", "eth0", at="n1")
    start(lab, "n1", addresses=[VIP6])
    lab.start_stand_in("n2")
    lab.start_vip("n2", *PATIENT, addresses=[VIP6])
    lab.wait_ready("n1", "n2")
    lab.world.run("sysctl", "net.ipv6.conf.eth0.accept_dad=1", at="n2")
    lab.world.run("ip", "address", "add", f"{VIP6}/64", "dev", "eth0", at="n2")
    lab.wait("it is a duplicate", lambda: "dadfailed" in lab.world.run("ip", "address", at="n2"))
    lab.kill("server", "n1")
    lab.wait("n2 can use it", lambda: "dadfailed" not in lab.world.run("ip", "address", at="n2"))
    assert lab.watch("client", VIP6).ask() == "ok"
    assert lab.holders(VIP6) == ["n2"]


def test_nodes_find_each_other_after_the_last_configured_one_has_gone(lab):
    start(lab, *NODES, peers=[NODES["n1"]])
    assert "--peer" not in status(lab, "n2")
    lab.plug("n1", is_in=False)
    lab.wait("n2 warns", lambda: "no --peer is a member" in lab.page("n2", "/status"))
    assert lab.page("n2", "/readyz") == "ok"
    lab.kill("vip", "n3")
    lab.start_vip("n3", *PATIENT, peers=[NODES["n1"]])
    lab.wait_ready("n2", "n3")
    assert "no --peer is a member" in status(lab, "n3")


@pytest.mark.parametrize(
    ("bound", "flags", "cure"),
    [
        (NODES["n1"], [f"--api-server={NODES['n1']}:6443"], "--bind-address to 0.0.0.0"),
        (NODES["n1"], [], "--bind-address to 0.0.0.0"),
        ("0.0.0.0", [], "--bind-address to ::"),  # noqa: S104 - in the lab
    ],
)
def test_a_server_that_does_not_listen_on_the_address_is_not_ready(lab, bound, flags, cure):
    lab.start_stand_in("n1", bound)
    lab.start_vip("n1", *PATIENT, *flags)
    lab.wait("it says why", lambda: cure in lab.page("n1", "/readyz"))
    assert re.search(rf"{NODES['n1']} +running +unready", status(lab, "n1"))
