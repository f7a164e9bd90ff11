"""A node that keeps connections tells the death of other nodes from its own isolation."""

import asyncio
from ipaddress import ip_address

import pytest
from tests.fakes.memory_hosts import GATEWAY, REQUEST
from tests.programs.cluster import REPORT_S, Cluster, in_virtual_time, running
from tests.programs.objects import (
    BGP,
    CORDON,
    IP,
    LAYER2,
    NODES,
    PEER,
    STRANGER,
    flags,
    link,
    node,
    pods,
    spec,
)

from ferrolb.protocols.arp_ndp import ArpPacket, encode_arp

THREE = node("n3") | pods(*NODES)
HOST = ip_address("10.0.200.1")
FORGOTTEN_S = 6
"""Linux's fifth retransmission comes a little later, and must get a reset."""


def passes_on(cluster, name):
    return ip_address(IP) in cluster[name].rules["connections"].first


async def ask_as_client(cluster, segment, client):
    cluster.network.strangers_on[segment][client] = STRANGER
    asked = ip_address(IP).packed
    request = ArpPacket(b"\xff" * 6, STRANGER, REQUEST, STRANGER, client.packed, bytes(6), asked)
    cluster.network.carry(segment, encode_arp(request))
    await asyncio.sleep(1)


@pytest.mark.parametrize("witness", ["gateway", "client", "router"])
@in_virtual_time
async def test_the_last_node_stops_passing_packets_to_dead_nodes(witness):
    """None of these hosts answers ping."""
    routed = (BGP | spec(LAYER2), spec(PEER, peerAddress=str(HOST))) if witness == "router" else ()
    async with running(NODES, THREE, *routed, for_s=0) as cluster:
        network = cluster.network
        network.routers[HOST] = cluster.router
        if witness != "gateway":
            network.strangers[HOST] = STRANGER
            del network.strangers[GATEWAY]
        await asyncio.sleep(15)
        if witness == "client":
            await ask_as_client(cluster, "eth0", HOST)
        cluster.unplug("n1")
        cluster.unplug("n2")
        await asyncio.sleep(4.5)
        assert passes_on(cluster, "n3")
        await asyncio.sleep(FORGOTTEN_S - 4.5)
        assert not passes_on(cluster, "n3")


@pytest.mark.parametrize("nodes", [NODES, NODES[:2]])
@in_virtual_time
async def test_a_node_that_is_cut_off_still_passes_packets_on_when_it_returns(nodes):
    async with running(nodes, THREE if "n3" in nodes else {}, for_s=15) as cluster:
        cluster.unplug("n2")
        await asyncio.sleep(60)
        cluster.plug("n2")
        assert passes_on(cluster, "n2")


@in_virtual_time
async def test_nodes_that_answer_on_another_network_are_not_taken_for_dead():
    second = [link(name, "eth1", f"10.1.0.{name[1:]}/24") for name in NODES]
    async with running(NODES, THREE, *second, for_s=15) as cluster:
        await ask_as_client(cluster, "eth1", ip_address("10.1.0.200"))
        cluster.change(*(link(name, "eth0", has_carrier=False) for name in NODES))
        await asyncio.sleep(40)
        assert passes_on(cluster, "n3")


def next_hop(cluster, name):
    hop = cluster[name].rules["connections"].first.get(ip_address(IP))
    return hop and f"n{hop.ip.packed[-1]}"


@pytest.mark.parametrize("failover_s", [0.3, 3])
@in_virtual_time
async def test_packets_for_a_routed_address_skip_a_silent_node_until_it_answers(failover_s):
    timing = flags("gossip", failover_time_s=failover_s)
    async with running(NODES, THREE, BGP, timing, for_s=8) as cluster:
        assert next_hop(cluster, "n3") == "n1"
        cluster.unplug("n1")
        await asyncio.sleep(1.3)
        assert next_hop(cluster, "n3") == "n2"
        await asyncio.sleep(2)
        assert next_hop(cluster, "n1") == "n2"
        cluster.plug("n1")
        await asyncio.sleep(0.6)
        assert next_hop(cluster, "n3") == "n1"


@pytest.mark.parametrize("end", [Cluster.stop, Cluster.kill])
@in_virtual_time
async def test_a_node_whose_speaker_has_ended_gets_packets_only_while_it_answers(end):
    async with running(NODES, THREE, for_s=8) as cluster:
        await end(cluster, "n1")
        await asyncio.sleep(10)
        assert next_hop(cluster, "n3") == "n1"
        cluster.unplug("n1")
        await asyncio.sleep(1.1)
        assert next_hop(cluster, "n3") != "n1"


@pytest.mark.parametrize("routes", [{}, BGP], ids=["layer 2", "BGP"])
@in_virtual_time
async def test_a_cordoned_carrier_is_awaited_in_a_pause(routes):
    async with running(NODES, THREE, routes, for_s=8) as cluster:
        cluster["n1"].connections[IP] = 1
        cluster.change(CORDON)
        await asyncio.sleep(8)
        cluster.unplug("n1")
        for _ in range(9):
            await asyncio.sleep(0.5)
            assert next_hop(cluster, "n2") == next_hop(cluster, "n3") == "n1"
        cluster.plug("n1")
        await asyncio.sleep(REPORT_S)
        assert next_hop(cluster, "n2") == next_hop(cluster, "n3") == "n1"


@in_virtual_time
async def test_a_speaker_that_keeps_no_connections_removes_the_rules_of_the_one_before():
    async with running(NODES[:2], BGP) as cluster:
        await cluster.stop("n2")
        assert passes_on(cluster, "n2")
        cluster.change(flags("n2", keeps_connections=False))
        cluster.start("n2")
        await asyncio.sleep(REPORT_S)
        assert "connections" not in cluster["n2"].rules
