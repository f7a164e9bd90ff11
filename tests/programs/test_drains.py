"""Whole speakers tell a node or Pod that has gone from one that is only slow."""

import asyncio
import re
from contextlib import asynccontextmanager
from ipaddress import ip_address
from math import inf

import pytest
from tests.programs.cluster import bare, in_virtual_time
from tests.programs.manifests import service_at, slice_of
from tests.programs.objects import (
    annotated,
    flags,
)
from tests.programs.operations import cordon, metrics_of
from tests.programs.places import answering
from tests.support.cluster import advertisement, pool
from tests.support.frames import CLIENT
from tests.support.routing import bgp_ad, peer_object

from ferrolb.protocols.arp_ndp import ArpPacket, encode_arp

NODES = ("n1", "n2", "n3")
IP, IP6 = "10.0.0.1", "fd00::1"
POOL = pool("lan", f"{IP}/32", f"{IP6}/128")


@asynccontextmanager
async def started(*objects, nodes=NODES[:2], **options):
    async with bare(nodes, flags("speaker", **options)) as cluster:
        cluster.add_router("10.99.0.1", asn=64513)
        cluster.apply(POOL, *objects)
        cluster.start("c1")
        await asyncio.sleep(3)
        cluster.deploy(*nodes)
        await asyncio.sleep(9)
        yield cluster


@pytest.mark.parametrize(
    ("is_cordoned", "is_silent", "after_s", "next_hop"),
    [(True, False, 30, 1), (False, True, 1.1, 2), (True, True, 1.1, 2)],
)
@in_virtual_time
async def test_kept_connections_pass_by_a_node_without_a_speaker_once_it_is_silent(
    is_cordoned, is_silent, after_s, next_hop
):
    objects = (bgp_ad(), peer_object(), service_at("web", IP), slice_of("web", *NODES))
    async with started(*objects, nodes=NODES) as cluster:
        cordon(cluster, "n1", is_cordoned=is_cordoned)
        await cluster.stop("n1")
        cluster["n1"].is_cut = is_silent
        await asyncio.sleep(after_s)
        passing = cluster["n3"].rules["connections"]
        assert str(passing.first[ip_address(IP)].ip) == f"10.0.9.{next_hop}"


PODS = {
    # its delay, by the seconds since it began to terminate; when the address moves
    "answers": (lambda _: 0, inf),
    "answers slowly": (lambda _: 1.2, inf),
    "pauses again and again": (lambda at: inf if at % 1.6 < 1.2 else 0, inf),
    "has vanished": (lambda _: inf, 1.6),
    "vanishes later": (lambda at: inf if at > 2 else 0, 3.6),
    "answers too late": (lambda at: inf if at < 3 else 0, 1.6),
}


@pytest.mark.parametrize(
    ("pod", "ip", "old", "new"),
    [
        *((pod, IP, "n1", "n2") for pod in PODS),
        ("answers too late", IP, "n2", "n1"),
        ("vanishes later", IP6, "n1", "n2"),
    ],
)
@in_virtual_time
async def test_a_terminating_pod_holds_its_address_while_it_answers(pod, ip, old, new):
    delay_s, moves_at = PODS[pod]
    version = ip_address(ip).version
    objects = (advertisement(), service_at("web", ip), slice_of("web", old, version=version))
    async with started(*objects, keeps_connections=False) as cluster:
        now = asyncio.get_running_loop().time
        began = now()
        cluster.network.pod_delay_s = lambda *_: delay_s(now() - began)
        cluster.apply(slice_of("web", new, ending=[old], version=version))
        for _ in range(12):
            await asyncio.sleep(0.48)
            assert answering(cluster, ip) == [old if now() - began < moves_at else new]


def polled(cluster):
    """Return the addresses of the Pods to which a speaker has tried to connect."""
    calls = (call for host in cluster.network.hosts.values() for call in host.calls)
    return {
        call.split()[1].partition(":")[0] for call in calls if call.startswith("connect 10.244")
    }


@in_virtual_time
async def test_only_a_terminating_pod_is_polled_and_only_a_ready_one_replaces_it():
    objects = (advertisement(), service_at("web", IP), slice_of("web", "n1"))
    async with started(*objects, keeps_connections=False) as cluster:
        assert not polled(cluster)
        cluster.network.pod_delay_s = lambda *_: inf
        cluster.apply(slice_of("web", ending=["n1"]))
        await asyncio.sleep(5)
        assert answering(cluster, IP) == ["n1"]
        cluster.apply(slice_of("web", "n2", ending=["n1"]))
        await asyncio.sleep(0.5)
        assert answering(cluster, IP) == ["n2"]
        assert polled(cluster) == {"10.244.0.1"}


@pytest.mark.parametrize(("silent_ports", "owner"), [({81}, "n1"), ({80, 81}, "n2")])
@in_virtual_time
async def test_an_answer_for_one_sharer_counts_for_all(silent_ports, owner):
    ports = {"web": 80, "admin": 81}
    services = [service_at(name, IP, port=port) for name, port in ports.items()]
    slices = [slice_of(name, "n1", port=port) for name, port in ports.items()]
    async with started(advertisement(), *services, *slices, keeps_connections=False) as cluster:
        cluster.network.pod_delay_s = lambda _ip, port: inf if port in silent_ports else 0
        for name, port in ports.items():
            cluster.apply(slice_of(name, "n2", ending=["n1"], port=port))
        await asyncio.sleep(3)
        assert answering(cluster, IP) == [owner]


def claims(cluster):
    text = "".join(metrics_of(cluster, name) for name in NODES[:2])
    return sum(map(float, re.findall(r"ferrolb_layer2_claims_total{.*} (\S+)", text)))


@pytest.mark.parametrize("ip", [IP, IP6])
@in_virtual_time
async def test_a_handover_is_no_claim(ip):
    services = [service_at(f"s{port}", ip, policy="Cluster", port=port) for port in (80, 81)]
    slices = [slice_of(f"s{port}", "n1") for port in (80, 81)]
    async with started(advertisement(), *services, *slices) as cluster:
        [owner] = answering(cluster, ip)
        for value in ("true", None):
            cluster.change(annotated(f"Node {owner}", "maintenance", value))
            await asyncio.sleep(9)
            assert (owner in answering(cluster, ip)) is (value is None)
        assert claims(cluster) == 0


@pytest.mark.parametrize(
    ("mac", "moves", "counted"),
    [(CLIENT, False, 1), (bytes([2, 0, 0, 0, 1, 2]), False, 1), (CLIENT, True, 0)],
    ids=["foreign host", "another speaker", "a successor's frame overtakes the API"],
)
@in_virtual_time
async def test_a_claim_counts_if_the_owner_keeps_answering(mac, moves, counted):
    packed = ip_address(IP).packed
    frame = encode_arp(ArpPacket(b"\xff" * 6, mac, 1, mac, packed, bytes(6), packed))
    async with started(advertisement(), service_at("web", IP), slice_of("web", "n1")) as cluster:
        cluster.network.carry("eth0", frame, sender=cluster["n2"].interfaces[1])
        await asyncio.sleep(0.5)
        cluster.apply(slice_of("web", "n2" if moves else "n1"))
        await asyncio.sleep(3)
        assert claims(cluster) == counted
