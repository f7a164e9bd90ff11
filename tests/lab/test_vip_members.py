"""`ferrolb vip` among nodes with other keys, addresses, credentials and releases."""

import json
import signal
from itertools import product

import pytest
from tests.support.previous_release import assert_has_run, with_its_source
from tests.support.repetitions import IS_LONG
from tests.support.vip_lab import NODES, PATIENT, VIP, VIP6, vip_lab

from ferrolb.vip import new_key

long = pytest.mark.skipif(not IS_LONG, reason="`make test-long SUITE=vip` runs it")

OTHER = "10.99.0.200"
PAIR = ("n1", "n2")


@pytest.fixture
def lab(tmp_path):
    with vip_lab(tmp_path) as up:
        yield up


def start(lab, nodes, *flags, **settings):
    for node in nodes:
        lab.start_stand_in(node)
        lab.start_vip(node, *PATIENT, *flags, **settings)


def restart(lab, nodes, *flags, **settings):
    for node in nodes:
        lab.kill("vip", node, signal.SIGTERM)
        lab.start_vip(node, *PATIENT, *flags, **settings)
        lab.wait(f"{node} has started", lambda node=node: lab.page(node, "/readyz") == "ok")
        lab.wait_ready(*PAIR)


def wait_told(lab, node, words):
    lab.wait(f"{node} says {words}", lambda: words in lab.page(node, "/status"))


def the_pair(lab, ip=VIP):
    """Return the node with the address, and the other one."""
    (holder,) = lab.wait("a node has it", lambda: lab.holders(ip))
    return holder, *({*PAIR} - {holder})


def fail_over(lab, ip=VIP):
    holder, other = the_pair(lab, ip)
    lab.kill("server", holder)
    lab.wait("the other has it", lambda: lab.holders(ip) == [other])
    lab.start_stand_in(holder)


def test_another_cluster_with_the_same_key_is_named_and_ignored(lab):
    start(lab, PAIR)
    start(lab, ["n3"], addresses=[OTHER], peers=[NODES["n3"]])
    lab.wait_ready(*PAIR)
    lab.wait("n3 has its own", lambda: lab.holders(OTHER) == ["n3"])
    wait_told(lab, "n1", f"is ignored because it keeps {OTHER}")
    wait_told(lab, "n3", f"is ignored because it keeps {VIP}, {VIP6}")
    fail_over(lab)


@long
@pytest.mark.parametrize("flags", ["", "--bgp-peer=10.99.0.1 --bgp-asn=1 --bgp-peer-asn=2"])
def test_a_server_that_cannot_be_checked_is_better_than_a_closed_port(lab, flags):
    start(lab, PAIR, "--ca-file=missing.crt", *flags.split())
    for _ in PAIR:
        lab.wait("both say so", lambda: lab.page("n1", "/status").count('"unchecked"') == 2)
        lab.wait("a node has it", lab.holders)
        holder = lab.holders()[0]
        lab.kill("server", holder)
        lab.wait("the other has it", lambda holder=holder: {*lab.holders()} == {*PAIR} - {holder})
        lab.start_stand_in(holder)


@long
def test_the_key_changes_in_three_rounds_and_a_node_that_missed_them_is_named(lab):
    start(lab, NODES)
    lab.wait_ready(*NODES)
    lab.kill("server", "n3")
    lab.wait("one of the pair has it", lambda: {*lab.holders()} & {*PAIR})
    watch, file = lab.watch("client", VIP), lab.folder / "vip.key"
    lab.kill("vip", "n3")
    old, new = file.read_text(), new_key()
    for keys in ((old, new), (new, old), (new,)):
        file.write_text("\n".join(keys))
        restart(lab, PAIR)
    assert watch.ask() == "ok"
    assert json.loads(lab.page("n1", "/status"))["problems"] == []
    file.write_text(old)
    lab.start_vip("n3", *PATIENT)
    wait_told(lab, "n1", f"{NODES['n3']} answers with another key")
    wait_told(lab, "n3", f"{NODES['n1']} answers with another key")


@long
@pytest.mark.parametrize("order", [1, -1], ids=["holder first", "holder last"])
@pytest.mark.parametrize("first", [VIP, VIP6])
def test_a_family_is_added_node_by_node(lab, first, order):
    start(lab, PAIR, addresses=[first])
    lab.wait_ready(*PAIR)
    nodes, watch = the_pair(lab, first), lab.watch("client", first)
    restart(lab, nodes[::order])
    lab.wait("it has both", lambda: lab.holders() == lab.holders(VIP6) == [nodes[0]])
    assert watch.ask() == "ok"
    fail_over(lab)


@long
@pytest.mark.parametrize("order", [1, -1], ids=["holder first", "holder last"])
def test_the_addresses_move_both_ways_during_an_upgrade_and_a_rollback(lab, order):
    previous = with_its_source(lab.folder)
    start(lab, PAIR, before=previous)
    lab.wait_ready(*PAIR)
    assert_has_run(lab.folder)
    nodes = the_pair(lab)[::order]
    for before, node in product(((), previous), nodes):
        holders = lab.holders()
        watches = [lab.watch("client", ip) for ip in (VIP, VIP6)]
        restart(lab, [node], before=before)
        assert [watch.ask() for watch in watches] == ["ok", "ok"]
        assert lab.holders() == lab.holders(VIP6) == holders
        for _ in PAIR:
            fail_over(lab)
            lab.wait_ready(*PAIR)
            assert lab.holders(VIP6) == lab.holders()


@long
def test_the_address_moves_while_udp_is_blocked(lab):
    start(lab, PAIR)
    lab.wait_ready(*PAIR)
    chain = "chain input { type filter hook input priority 0; udp dport 7948 drop; }"
    for node in PAIR:
        lab.world.run("nft", f"table inet host {{ {chain}; }}", at=node)
    fail_over(lab)
