"""Whole speakers elect by the rules of the MetalLB release whose key a member uses."""

import asyncio
from ipaddress import ip_address

import pytest
from tests.fakes.memory_network import HOST, Gossip
from tests.fakes.memory_segment import FastMembership, replace_sockets_with_segment
from tests.fakes.virtual_time import run_virtual
from tests.support.cluster import advertisement, node, pool, service
from tests.support.memory_cluster import MemoryCluster
from tests.support.observing import endpoints

from ferrolb.decisions.election import elect
from ferrolb.protocols.gossip import (
    LAN,
    ForeignKeys,
    ForeignKeysChanged,
    SocketAddress,
)
from ferrolb.speaker.options import CheckMode, FailoverProfile

IP, SHARED = "10.0.0.1", "10.0.0.2"
BY_HASH, PREFERRED = elect(ip_address(IP), ("n1", "n2"), scores={})


def metallb_member(cluster):
    """Return a member without metadata on n3, which no advertisement selects."""
    HOST.set((cluster.network, 3))
    address = SocketAddress(ip_address("10.0.9.3"), 7946)
    return FastMembership(LAN, name="n3", address=address, meta=b"")


def configure(cluster):
    for name in ("n1", "n2"):
        made = node(name)
        made["metadata"]["labels"] = {"name": name, "edge": "yes"}
        cluster.apply(made)
    cluster.apply(pool("lan", "10.0.0.0/24"))
    spec = {
        "nodeSelectors": [{"matchLabels": {"edge": "yes"}}],
        "serviceSelectors": [{"matchExpressions": [{"key": "a", "operator": "DoesNotExist"}]}],
        "preferredNodeSelectors": [
            {"weight": 1, "preference": {"matchLabels": {"name": PREFERRED}}}
        ],
    }
    cluster.apply(advertisement(**spec))
    for name, ip, notes in (("web", IP, {}), ("dns", SHARED, {"metallb.io/allow-shared-ip": "a"})):
        cluster.apply(
            service(name, annotations=notes, loadBalancerIP=ip, ipFamilyPolicy="SingleStack")
        )
        cluster.apply(endpoints(name, "n1"))


@pytest.mark.parametrize("profile", FailoverProfile)
@pytest.mark.parametrize(
    ("shown", "owner", "sharing"),
    [(ForeignKeys.USUAL, BY_HASH, 1), (ForeignKeys.ALTERNATIVE, PREFERRED, 0)],
)
def test_selectors_count_until_a_member_shows_the_older_key(
    monkeypatch, profile, shown, owner, sharing
):
    replace_sockets_with_segment(monkeypatch)

    async def story():
        async with asyncio.TaskGroup() as group:
            cluster = MemoryCluster(
                group, has_gossip=True, profile=profile, forwarding_check=CheckMode.OFF
            )
            configure(cluster)
            cluster.start_controller()
            cluster.start_speaker("n1")
            cluster.start_speaker("n2")
            await asyncio.sleep(10)

            monkeypatch.setattr(FastMembership, "foreign_keys", ForeignKeys.UNKNOWN)
            metallb = metallb_member(cluster)
            cluster.tasks["n3"] = group.create_task(Gossip(metallb, on_event=lambda _: None).run())
            await asyncio.sleep(1)
            assert list(cluster.answering(IP)) == [PREFERRED]

            monkeypatch.setattr(FastMembership, "foreign_keys", shown)
            metallb.broadcast(ForeignKeysChanged())
            await asyncio.sleep(3)
            assert list(cluster.answering(IP)) == [owner]
            assert len(list(cluster.answering(SHARED))) == sharing
            for task in cluster.tasks.values():
                task.cancel()

    run_virtual(story())
