"""Addresses that a host outside the cluster has, when a speaker starts and when the host leaves."""

import asyncio
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address

import pytest
from tests.fakes.memory_hosts import REQUEST, read_arp
from tests.programs.cluster import REPORT_S, SPEAKERS, in_virtual_time, prepared, running
from tests.programs.objects import (
    IP,
    POOL,
    SECOND_IP,
    SLOW_FAILOVER,
    STRANGER,
    TWO_ADDRESSES,
    WEB,
    assigned,
    pods,
    service,
    spec,
    status,
)

from ferrolb.model import ADDRESS_ASSIGNED
from ferrolb.protocols.arp_ndp import ArpPacket, encode_arp


def assigned_ago(**age):
    at = (datetime.now(UTC) - timedelta(**age)).strftime("%Y-%m-%dT%H:%M:%SZ")
    ours = {"type": ADDRESS_ASSIGNED, "status": "True", "lastTransitionTime": at}
    return status(WEB, conditions=[ours])


@pytest.mark.parametrize("delay_s", [0, 0.5, 20])
@in_virtual_time
async def test_an_address_that_was_assigned_before_the_speakers_ran_is_replaced(delay_s):
    async with prepared(TWO_ADDRESSES) as cluster:
        cluster.network.strangers[ip_address(IP)] = STRANGER
        cluster.start("c1")
        assert f"address web {IP}" in await cluster.after(REPORT_S)
        for name in SPEAKERS:
            cluster.start(name)
            await asyncio.sleep(delay_s)
        assert f"answer {SECOND_IP} by n" in await cluster.after(20)
        assert ip_address(IP) not in {read_arp(frame)[2] for *_, frame in cluster.network.frames}


@pytest.mark.parametrize(
    "patch",
    [{}, assigned_ago(hours=2), assigned_ago(seconds=5) | SLOW_FAILOVER],
    ids=["by MetalLB's controller", "long ago", "beside speakers without records"],
)
@in_virtual_time
async def test_an_address_that_may_be_in_service_is_announced_without_a_status(patch):
    async with running(SPEAKERS, patch, for_s=0) as cluster:
        cluster.network.strangers[ip_address(IP)] = STRANGER
        assert f"answer {IP} by n1" in await cluster.after(REPORT_S)


@in_virtual_time
async def test_a_new_address_that_was_announced_outlasts_a_restart_of_all_speakers():
    async with running((*SPEAKERS, "c1"), TWO_ADDRESSES, for_s=2 * REPORT_S) as cluster:
        await asyncio.gather(*map(cluster.stop, SPEAKERS))
        cluster.network.strangers[ip_address(IP)] = STRANGER
        cluster.start(*SPEAKERS)
        assert f"answer {IP} by n1" in await cluster.after(20)


async def withhold(cluster, count):
    ips = [ip_address("10.0.1.1") + 3 * number for number in range(count)]
    cluster.network.strangers.update(dict.fromkeys(ips, STRANGER))
    for ip in ips:
        name = f"s{ip.packed[-1]}"
        cluster.change(
            service(name), pods("n1", of=name), assigned(f"Service default/{name}", str(ip))
        )
    await asyncio.sleep(70)
    return ips


def is_announced(cluster, ip):
    return any(read_arp(frame)[2] == ip for *_, frame in cluster.network.frames)


WIDE = spec(POOL, addresses=[f"{IP}/32", "10.0.1.0/24"])


@pytest.mark.parametrize("count", [1, 7])
@in_virtual_time
async def test_an_address_is_announced_within_five_seconds_after_the_host_has_left(count):
    async with running(["n1"], WIDE) as cluster:
        for ip in await withhold(cluster, count):
            assert not is_announced(cluster, ip)
            del cluster.network.strangers[ip]
            await asyncio.sleep(5)
            assert is_announced(cluster, ip)


@in_virtual_time
async def test_many_withheld_addresses_take_turns_unless_a_client_waits():
    async with running(["n1"], WIDE) as cluster:
        await withhold(cluster, 40)
        cluster.network.frames.clear()
        await asyncio.sleep(10)
        assert len(cluster.network.frames) <= 21
        asked = (read_arp(frame)[3] for *_, frame in cluster.network.frames)
        ip = next(each for each in asked if each in cluster.network.strangers)
        del cluster.network.strangers[ip]
        client = ip_address("10.0.7.7").packed
        request = ArpPacket(b"\xff" * 6, STRANGER, REQUEST, STRANGER, client, bytes(6), ip.packed)
        for _ in range(2):
            assert not is_announced(cluster, ip)
            cluster.network.carry("eth0", encode_arp(request))
            await asyncio.sleep(1)
        assert is_announced(cluster, ip)
