"""The rules of --keep-connections before Open vSwitch's kernel datapath."""

import asyncio
import socket
import struct
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from ipaddress import ip_address

import pytest
from tests.datapath.cluster import (
    ADDRESSES,
    LOCAL,
    NODES,
    SECOND,
    SHARED,
    VIA_HOST,
    works,
)
from tests.kernel.hosts import inside, run, wait_for

from ferrolb.platform.net import UplinkRules, count_connections, uplink_rules, uplink_table

ON_BRIDGE = (*SHARED, *LOCAL)


def kept(connections):
    return sum(map(works, connections))


@contextmanager
def busy(connections):
    """Use the connections all the time; none may break."""
    ended = threading.Event()

    def use():
        while not ended.wait(0.1):
            if kept(connections) < len(connections):
                return False
        return kept(connections) == len(connections)

    with ThreadPoolExecutor(1) as pool:
        all_work = pool.submit(use)
        try:
            yield
        finally:
            ended.set()
    assert all_work.result()


def test_without_the_rules_a_move_breaks_all_connections(cluster):
    connections = cluster.connect(*ADDRESSES)
    cluster.point_at("n2")
    assert kept(connections) == 0


@pytest.mark.parametrize("order", [NODES, ("n2", "n3", "n1")], ids=["vlan-of-bond", "plain-nic"])
def test_two_moves_and_a_failback_keep_busy_and_idle_connections(cluster, order):
    cluster.keep_connections()
    cluster.point_at(order[0])
    used, idle = (cluster.connect(*ON_BRIDGE, count=5) for _ in range(2))
    later = []
    with busy(used):
        for node in (*order[1:], order[0]):
            cluster.point_at(node)
            later += cluster.connect(*ON_BRIDGE)
            cluster.copy(*NODES)
            assert kept(idle) == 20
    assert kept(later) == len(later)


@pytest.mark.parametrize("address", [VIA_HOST, SECOND], ids=["routing-via-host", "second-nic"])
def test_connections_that_pass_the_host_are_kept(cluster, address):
    cluster.keep_connections()
    connections = []
    for node in (*NODES, "n1"):
        cluster.point_at(node)
        connections += cluster.connect(address)
        cluster.copy(node)
        cluster.copy(node)
        assert kept(connections) == len(connections)


def test_connections_older_than_the_rules_work_before_and_after_each_copy(cluster):
    used, idle = (cluster.connect(*ADDRESSES) for _ in range(2))
    with busy(used):
        cluster.write(*NODES)
        time.sleep(1)
        for _ in range(3):
            cluster.copy(*NODES)
    assert kept(idle) == len(idle)
    cluster.point_at("n3")
    assert kept(used + idle) == 2 * len(ADDRESSES)


def test_a_new_process_goes_on_without_a_gap(cluster):
    cluster.keep_connections()
    passed = cluster.connect(*ON_BRIDGE)
    cluster.point_at("n2")
    own = cluster.connect(*ON_BRIDGE)
    cluster.copy("n2")
    cluster.copy("n2")
    with busy(passed + own):
        for copies in (0, 0, 2, 0):
            cluster.nodes["n2"].rules = UplinkRules()
            cluster.write("n2")
            for _ in range(copies):
                cluster.copy("n2")
            time.sleep(0.5)
    assert len(cluster.elements("n2", 4, "copy")) == 2


@pytest.mark.parametrize("removal", ["delete table", "flush table"])
def test_connections_that_begin_while_the_rules_are_removed_survive(cluster, removal):
    cluster.keep_connections()
    run("n1", "nft", f"{removal} netdev ferrolb4; {removal} netdev ferrolb6")
    connections = cluster.connect(*ON_BRIDGE)
    with busy(connections):
        with inside("n1"):
            assert not cluster.nodes["n1"].rules.are_intact()
        cluster.write("n1")
        time.sleep(0.5)
        cluster.copy("n1")
        cluster.point_at("n2")


def test_a_saved_rule_set_loads_and_harms_no_newer_connection(cluster):
    cluster.keep_connections()
    older = cluster.connect(*ON_BRIDGE)
    cluster.copy("n1")
    saved = run("n1", "nft", "list", "ruleset", "netdev")
    newer = cluster.connect(*ON_BRIDGE)
    with busy(older + newer):
        run("n1", "nft", "-f", "-", stdin=f"flush ruleset netdev\n{saved}")
        time.sleep(1)
        cluster.write("n1")
        time.sleep(0.5)
        cluster.copy("n1")
        cluster.point_at("n2")


@pytest.mark.parametrize(
    ("module", "limit"), [(uplink_table, "MAX_SYNS"), (uplink_rules, "MAX_FLOWS")]
)
def test_a_full_set_harms_no_connection_and_is_reported(cluster, monkeypatch, module, limit):
    def overloaded():
        with inside("n1"):
            return {str(one) for one in cluster.nodes["n1"].rules.overloaded()}

    monkeypatch.setattr(module, limit, 4)
    cluster.keep_connections()
    connections = cluster.connect(*LOCAL, count=8)
    with busy(connections):
        cluster.copy("n1")
        assert overloaded() >= {*LOCAL}
        cluster.copy("n1")
        cluster.copy("n1")
    for connection in connections:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    cluster.close_connections()
    cluster.copy("n1")
    assert not overloaded()
    cluster.point_at("n2")
    connections = cluster.connect(*LOCAL)
    cluster.point_at("n1")
    assert kept(connections) == len(LOCAL)


def test_rules_without_a_speaker_stop_passing_on_before_they_stop_recording(cluster, monkeypatch):
    cluster.keep_connections()
    monkeypatch.setattr(uplink_table, "LEASE_S", 3)
    cluster.delete_tables("n1")
    cluster.write("n1")
    cluster.copy("n1")
    connections = []
    while cluster.elements("n1", 4, "addresses"):
        connections += cluster.connect(SHARED[0])
    connections += cluster.connect(SHARED[0])
    cluster.write("n1")
    assert kept(connections) == len(connections)


def test_a_connection_that_no_node_knows_is_reset(cluster):
    cluster.keep_connections()
    connections = cluster.connect(*ON_BRIDGE)
    cluster.point_at("n2")
    cluster.nodes["n2"].write([cluster.nodes["n3"]])  # n1 has died
    for connection in connections:
        connection.sendall(b"x")
        with pytest.raises(ConnectionResetError):
            connection.recv(1)


def test_large_transfers_arrive_intact_through_another_node(cluster):
    cluster.keep_connections()
    connections = cluster.connect(*LOCAL)
    cluster.point_at("n2")
    data = bytes(range(256)) * 4096
    for connection in connections:
        with ThreadPoolExecutor(1) as pool, connection.makefile("rb") as received:
            pool.submit(connection.sendall, data)
            assert received.read(len(data)) == data


@pytest.mark.parametrize("entrance", ["n1", "n2"])
@pytest.mark.parametrize("address", LOCAL)
def test_packet_too_big_reaches_the_pod(cluster, address, entrance):
    cluster.keep_connections()
    [connection] = cluster.connect(address)
    cluster.point_at(entrance)
    before = errors_received("pod-n1")
    send_too_big(connection)
    wait_for("the Pod gets the error", lambda: errors_received("pod-n1") > before, wanted=True)
    assert works(connection)


def errors_received(host):
    counters = ("IcmpInDestUnreachs", "Icmp6InPktTooBigs")
    listed = run(host, "nstat", "-asz", *counters).splitlines()[1:]
    return sum(int(line.split()[1]) for line in listed)


def send_too_big(connection):
    """Report a reply on this connection as too big, as a router would."""
    (client, client_port, *_), (server, port, *_) = (
        connection.getsockname(),
        connection.getpeername(),
    )
    ends = ip_address(server).packed + ip_address(client).packed
    segment = struct.pack("!HHIIBBHI", port, client_port, 0, 0, 0x50, 0x10, 0, 0)
    if connection.family == socket.AF_INET:
        header = struct.pack("!BxHHHBB", 0x45, 1400, 0, 0x4000, 64, socket.IPPROTO_TCP)
        body = struct.pack("!I", 1300) + header + checksum(header + ends) + ends + segment
        message, protocol = b"\3\4" + checksum(b"\3\4" + body) + body, socket.IPPROTO_ICMP
    else:
        header = struct.pack("!IHBB", 6 << 28, 1360, socket.IPPROTO_TCP, 64)
        message = struct.pack("!BxxxI", 2, 1300) + header + ends + segment
        protocol = socket.IPPROTO_ICMPV6
    with inside("client"), socket.socket(connection.family, socket.SOCK_RAW, protocol) as sock:
        sock.sendto(message, (server, 0))


def checksum(data):
    return (-int.from_bytes(data) % 0xFFFF).to_bytes(2)


def test_only_the_node_that_has_a_connection_counts_it(cluster):
    def counted(node):
        with inside(node):
            return asyncio.run(count_connections(map(ip_address, ON_BRIDGE), own=())).total()

    for node in NODES:
        run(node, "conntrack", "-F")  # other tests have broken some
    cluster.keep_connections()
    connections = cluster.connect(*ON_BRIDGE)
    cluster.point_at("n2")
    assert kept(connections) == len(ON_BRIDGE)
    assert [counted(node) for node in NODES] == [len(ON_BRIDGE), 0, 0]
