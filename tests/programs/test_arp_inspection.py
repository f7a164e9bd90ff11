"""A switch with ARP inspection disables a port that sends more than 15 ARP frames in a second."""

import asyncio
from ipaddress import ip_address

import pytest
from tests.fakes.memory_hosts import read_arp
from tests.programs.cluster import SPEAKERS, in_virtual_time, running
from tests.programs.objects import POOL, WEB, assigned, flags, joined, pods, service, spec

from ferrolb.decisions.election import elect
from ferrolb.platform import clock

ROOM = 13
"""It leaves two frames to the node's kernel."""


def services_on(node, count):
    ips = (ip_address(f"10.0.1.{host}") for host in range(1, 200))
    chosen = [ip for ip in ips if elect(ip, SPEAKERS, scores={})[0] == node][:count]
    patches = (
        joined(service(name), assigned(f"Service default/{name}", str(ip)), pods("n2", of=name))
        for ip in chosen
        for name in [f"s{ip.packed[-1]}"]
    )
    return chosen, joined(*patches)


@pytest.mark.parametrize("failover_s", [0.3, 4.5])
@pytest.mark.parametrize(("taken", "held"), [(4, 0), (7, 0), (7, 9)])
@in_virtual_time
async def test_a_takeover_of_seven_addresses_keeps_the_limit_and_delays_none(
    taken, held, failover_s
):
    (ips, first), (_, second) = services_on("n1", taken), services_on("n2", held)
    pool = spec(POOL, addresses=["10.0.1.0/24"])
    timed = flags("gossip", failover_time_s=failover_s)
    async with running(SPEAKERS, {WEB: None}, pool, first, second, timed, for_s=15) as cluster:
        cluster.network.frames.clear()
        died_at = clock.now()
        cluster.power_off("n1")
        await asyncio.sleep(20)
        sent = [(at, frame) for at, name, frame in cluster.network.frames if name == "n2"]
        times = [at for at, _ in sent]
        assert max(sum(at <= other < at + 1 for other in times) for at in times) <= ROOM
        for ip in ips:
            own = [at for at, frame in sent if read_arp(frame)[2:] == (ip, ip)]
            assert own[0] < died_at + failover_s + 0.15
            assert sorted(set(own))[4] < own[0] + 6
            assert {read_arp(frame)[0] for _, frame in sent if read_arp(frame)[2] == ip} == {1, 2}
        dead = {interface.mac for interface in cluster["n1"].interfaces.values()}
        assert sum(frame[:6] in dead for at, frame in sent if at < own[0]) >= 3
