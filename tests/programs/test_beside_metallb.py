"""Whole speakers elect by the rules of the MetalLB release whose key a member uses."""

import asyncio
import os
from ipaddress import ip_address
from random import Random

import pytest
from tests.fakes.memory_hosts import HOST
from tests.programs.cluster import bare, in_virtual_time
from tests.programs.objects import (
    flags,
    node_ip,
)
from tests.programs.places import announcers, answering
from tests.support.cluster import advertisement, node, pool, service
from tests.support.observing import endpoints

from ferrolb.decisions.election import elect
from ferrolb.platform import clock
from ferrolb.platform.net import GossipDriver, aes_gcm
from ferrolb.protocols.gossip import (
    LAN,
    Keyring,
    Membership,
    SocketAddress,
    derive_key,
    hashed_key,
)
from ferrolb.speaker.members.settings import OLD_KEY_BYTES
from ferrolb.speaker.options import FailoverProfile

IP, SHARED = "10.0.0.1", "10.0.0.2"
BY_HASH, PREFERRED = elect(ip_address(IP), ("n1", "n2"), scores={})
SECRET = b"what all members of the gossip know"


async def run_metallb(cluster, key):
    """Gossip on n3, which no advertisement selects, with one key and without metadata."""
    HOST.set(cluster["n3"])
    membership = Membership(
        LAN,
        name="n3",
        address=gossip_address("n3"),
        keyring=Keyring([key], aead=aes_gcm, nonce=lambda: os.urandom(12)),
        random=Random(0),
        meta=b"",
    )
    driver = GossipDriver(membership, on_event=lambda _: None)
    async with asyncio.TaskGroup() as group:
        group.create_task(driver.run())
        await driver.listening.wait()
        driver.join([gossip_address(PREFERRED)])


def gossip_address(name):
    return SocketAddress(ip_address(node_ip(name)), 7946)


def configure(cluster):
    cluster.apply(*(node(name, host=name, edge="yes") for name in ("n1", "n2")))
    cluster.apply(pool("lan", "10.0.0.0/24"))
    spec = {
        "nodeSelectors": [{"matchLabels": {"edge": "yes"}}],
        "serviceSelectors": [{"matchExpressions": [{"key": "a", "operator": "DoesNotExist"}]}],
        "preferredNodeSelectors": [
            {"weight": 1, "preference": {"matchLabels": {"host": PREFERRED}}}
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
    ("key", "owners", "sharing"),
    [
        (derive_key(SECRET, OLD_KEY_BYTES), [PREFERRED, BY_HASH], 1),
        (hashed_key(SECRET), [PREFERRED], 0),
    ],
    ids=["up to 0.16.1", "since 0.16.2"],
)
@in_virtual_time
async def test_selectors_count_until_a_member_shows_the_older_key(profile, key, owners, sharing):
    gossip = flags("gossip", failover_profile=profile, secret=SECRET)
    async with bare(("n1", "n2", "n3"), gossip) as cluster:
        configure(cluster)
        cluster.start("c1")
        cluster.deploy("n1", "n2")
        await asyncio.sleep(10)
        assert answering(cluster, IP) == [PREFERRED]

        began = clock.now()
        cluster.tasks["n3"] = asyncio.create_task(run_metallb(cluster, key))
        await asyncio.sleep(0.01)
        cluster.unplug("n3")  # so one speaker hears of it, and does not know its key yet
        await asyncio.sleep(1)
        cluster.plug("n3")
        await asyncio.sleep(3)
        assert set(announcers(cluster, since=began)[ip_address(IP)]) <= set(owners)
        assert answering(cluster, IP) == owners[-1:]
        assert len(answering(cluster, SHARED)) == sharing
