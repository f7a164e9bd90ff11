"""With --keep-connections on OVN-Kubernetes: which rules a speaker writes, and when it copies."""

import asyncio
import json
from ipaddress import ip_address

import pytest
from tests.fakes.memory_hosts import HOST
from tests.fakes.memory_platform import Rules
from tests.programs.cluster import REPORT_S, SPEAKERS, in_virtual_time, running
from tests.programs.objects import IP, KEEPING, MAINTENANCE, annotated, joined, link

from ferrolb.speaker.connections import kernel


class UplinkRules(Rules):
    awaits_copy = False

    def __init__(self):
        super().__init__("uplinks")
        self._host = HOST.get()
        self._host.full = set()

    def forget(self):
        self._host.rules.pop("uplinks", None)

    def overloaded(self):
        return self._host.full

    async def copy_conntrack(self):
        self._host.note("copy")


@pytest.fixture(autouse=True)
def uplink_rules(memory_hosts, monkeypatch):
    monkeypatch.setattr(kernel, "UplinkRules", UplinkRules)


def ovn(name, *, is_port=True):
    """eth0 stands for the bridge. ovs-system is the second interface."""
    gateway = json.dumps({"default": {"mode": "shared", "interface-id": f"eth0_{name}"}})
    port = {"master": 2, "has_master": True} if is_port else {}
    return joined(
        annotated(f"Node {name}", "k8s.ovn.org/l3-gateway-config", gateway),
        link(name, "ovs-system", is_up=False, has_carrier=False),
        link(name, "ovn-k8s-mp0", is_noarp=True),
        link(name, "ens3", is_noarp=True, mac=bytes([2, 0, 0, 0, 1, int(name[1:])]), **port),
    )


@in_virtual_time
async def test_conntrack_is_copied_once_a_minute_and_sooner_after_an_address_has_left():
    async with running(SPEAKERS, KEEPING, ovn("n1"), ovn("n2"), for_s=10) as cluster:
        assert [one.name for one in cluster["n2"].rules["uplinks"].uplinks] == ["ens3"]
        copies = cluster["n1"].calls["copy"]
        copies.clear()
        await asyncio.sleep(200)
        assert len(copies) == 3
        cluster.change(MAINTENANCE)
        await asyncio.sleep(10)
        assert len(copies) >= 5


@in_virtual_time
async def test_a_full_set_is_reported_while_it_lasts():
    async with running(SPEAKERS, KEEPING, ovn("n1"), ovn("n2")) as cluster:
        cluster["n1"].full.add(ip_address(IP))
        assert f"fact n1 connections.overloaded={IP}" in await cluster.after(2 * REPORT_S)
        cluster["n1"].full.clear()
        assert "fact n1 connections.overloaded=*" not in await cluster.after(2 * REPORT_S)


@in_virtual_time
async def test_a_node_whose_uplink_is_unknown_says_so_and_takes_no_part():
    async with running(SPEAKERS, KEEPING, ovn("n1", is_port=False), ovn("n2")) as cluster:
        assert "fact n1 connections.obstacle=no port of Open vSwitch*" in await cluster.after(5)
        assert not {"connections", "uplinks"} & cluster["n1"].rules.keys()
        assert not cluster["n2"].rules["uplinks"].first
