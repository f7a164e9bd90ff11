"""Layer 2, BGP and kept connections agree on whether a node is dead."""

import asyncio
from ipaddress import ip_address

import pytest
from tests.programs.cluster import in_virtual_time, running
from tests.programs.next_hops import next_hops_during, next_hops_now
from tests.programs.objects import (
    BGP,
    IP,
    LOCAL,
    MAINTENANCE,
    NODES,
    POOL,
    SECOND,
    assigned,
    flags,
    joined,
    node,
    pods,
    service,
    spec,
)
from tests.programs.places import announcers, led_to

from ferrolb.decisions.election import elect
from ferrolb.decisions.liveness import FailoverTimes
from ferrolb.platform import clock

SHORT = flags("gossip", failover_times=FailoverTimes.fixed(0.3))
LONG = flags("gossip", failover_times=FailoverTimes())
TIMES = pytest.mark.parametrize("times", [SHORT, LONG], ids=["short", "long"])
SETTLED_S = 10
PROMISED_S = 10


def block(cluster, name, *others):
    """Drop the IP packets between a node and the others, but no ARP."""
    for other in others:
        cluster[name].blocked_hosts.add(cluster[other])
        cluster[other].blocked_hosts.add(cluster[name])


def three(*patches):
    return running(NODES, node("n3"), *patches, for_s=SETTLED_S)


# Two nodes do not reach each other


@TIMES
@in_virtual_time
async def test_a_node_in_maintenance_sends_no_route_while_another_reaches_its_replacement(times):
    async with three(BGP, LOCAL, pods("n1", "n2"), MAINTENANCE, times) as cluster:
        cluster.router.favourite = "n1"  # so a backup would show too
        block(cluster, "n1", "n2")
        assert await next_hops_during(cluster, 15) == {"n2"}
        cluster.unplug("n2")
        await asyncio.sleep(7)
        assert next_hops_now(cluster) == "n1"


@pytest.mark.parametrize("mode", [{}, BGP], ids=["layer 2", "BGP"])
@in_virtual_time
async def test_packets_are_still_forwarded_to_a_node_that_another_reaches(mode):
    async with three(pods(*NODES), mode) as cluster:
        before = cluster["n3"].rules["connections"]
        block(cluster, "n3", "n1")
        for _ in range(8):
            await asyncio.sleep(1)
            assert cluster["n3"].rules["connections"] == before


# The owner answers ARP, and nothing else


@TIMES
@pytest.mark.parametrize("fault", ["firewall", "firewall, no API", "it still receives"])
@in_virtual_time
async def test_an_owner_that_drops_all_traffic_loses_its_address(fault, times):
    async with three(pods("n2", "n3"), times) as cluster:
        block(cluster, "n1", "n2", "n3")
        cluster["n1"].passes_probes = False
        if fault == "firewall, no API":
            cluster["n1"].api.cut()
        if fault == "it still receives":
            cluster["n2"].blocked_hosts.clear()
            cluster["n3"].blocked_hosts.clear()
        await asyncio.sleep(PROMISED_S - 1)
        [successor] = led_to(cluster, IP)
        assert successor != "n1"
        since = clock.now()
        await asyncio.sleep(15)
        assert led_to(cluster, IP) == {successor}
        assert announcers(cluster, since=since)[ip_address(IP)].keys() <= {successor}


@in_virtual_time
async def test_all_its_addresses_move_within_the_promised_time():
    ips = [ip_address("10.0.1.1") + number for number in range(30)]
    many = (
        joined(
            service(f"s{number}"),
            pods("n2", "n3", of=f"s{number}"),
            assigned(f"Service default/s{number}", str(ip)),
        )
        for number, ip in enumerate(ips)
    )
    async with three(LONG, spec(POOL, addresses=["10.0.0.0/23"]), *many) as cluster:
        assert sum(led_to(cluster, ip) == {"n1"} for ip in ips) > 5
        block(cluster, "n1", "n2", "n3")
        cluster["n1"].passes_probes = False
        await asyncio.sleep(PROMISED_S)
        for _ in range(3):
            assert [ip for ip in ips if led_to(cluster, ip) not in ({"n2"}, {"n3"})] == []
            await asyncio.sleep(3)


@in_virtual_time
async def test_an_owner_that_drops_all_but_ping_loses_its_address():
    async with three(pods("n2", "n3"), LONG) as cluster:
        cluster["n1"].drops_gossip = True
        cluster["n1"].passes_probes = False
        await asyncio.sleep(PROMISED_S)
        assert led_to(cluster, IP) in ({"n2"}, {"n3"})


@pytest.mark.parametrize("fault", ["none", "no Pod answers"])
@in_virtual_time
async def test_without_a_proof_an_owner_that_no_speaker_reaches_keeps_its_address(fault):
    async with three(pods("n2", "n3"), LONG) as cluster:
        since = clock.now()
        block(cluster, "n1", "n2", "n3")
        for name in NODES:
            cluster[name].passes_probes = fault == "none"
        await asyncio.sleep(20)
        assert announcers(cluster, since=since)[ip_address(IP)].keys() <= {"n1"}
        assert led_to(cluster, IP) == {"n1"}


@in_virtual_time
async def test_an_address_that_the_owner_still_serves_stays_with_it():
    """Only the way to other nodes' Pods is broken."""
    free = (ip_address("10.0.1.1") + number for number in range(20))
    ip = next(each for each in free if elect(each, NODES, scores={})[0] == "n1")
    local = service("www", externalTrafficPolicy="Local") | pods(*NODES, of="www")
    addresses = spec(POOL, addresses=[f"{IP}/32", f"{ip}/32"])
    async with three(
        pods("n2", "n3"), LONG, addresses, local, assigned(SECOND, str(ip))
    ) as cluster:
        block(cluster, "n1", "n2", "n3")
        cluster["n1"].unserved = {ip_address(IP)}
        await asyncio.sleep(PROMISED_S)
        assert "n1" not in led_to(cluster, IP)
        assert led_to(cluster, ip) == {"n1"}
