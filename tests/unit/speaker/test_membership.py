import asyncio
import json
from dataclasses import replace
from ipaddress import ip_address
from unittest.mock import Mock

import pytest
from tests.support.gossip_network import keyring_of

from ferrolb.model import NodeName
from ferrolb.platform.kube import Access, ApiClient
from ferrolb.platform.kube.decoding.speaker_objects import decode_pod
from ferrolb.speaker import FailoverProfile, GossipOptions, SpeakerOptions
from ferrolb.speaker.members import settings
from ferrolb.speaker.members.membership import Members
from ferrolb.speaker.members.settings import read_settings, uses_fast_failover

SECRET = b"0123456789abcdef0123456789abcdef and more"
PEER = GossipOptions(bind_address=ip_address("10.0.0.1"), labels="app=metallb")


def read_keyring(gossip):
    return settings.keyring_of(gossip, settings.secret_of(gossip))


@pytest.fixture
def folder(tmp_path):
    tmp_path.joinpath("secretkey").write_bytes(SECRET)
    return tmp_path


def test_secret_of_a_file_makes_the_key_of_metallb_since_0_14(folder):
    ring = read_keyring(replace(PEER, secret_folder=folder, secret=b"older"))
    assert ring is not None
    assert keyring_of(SECRET[:32]).open(ring.seal(b"x", b""), b"") == b"x"


def test_secret_handed_over_makes_the_key_of_metallb_before_0_14():
    ring = read_keyring(replace(PEER, secret=SECRET))
    assert ring is not None
    assert keyring_of(SECRET[:16]).open(ring.seal(b"x", b""), b"") == b"x"


def test_without_a_secret_nothing_is_sealed():
    assert read_keyring(PEER) is None


@pytest.mark.parametrize(
    ("given", "is_fast"),
    [
        ({}, True),
        ({"is_wan": True}, False),
        ({"failover_profile": FailoverProfile.METALLB}, False),
        ({"is_wan": True, "failover_profile": FailoverProfile.FAST}, True),
    ],
    ids=["nothing", "WAN timing", "metallb", "fast, with WAN timing"],
)
def test_failover_is_fast_unless_metallbs_timing_is_asked_for(given, is_fast):
    gossip = replace(PEER, **given)
    assert uses_fast_failover(gossip, read_settings(gossip)) == is_fast


OWN, OTHER, UNBORN = ("speaker-a", "10.0.0.1"), ("speaker-b", "127.0.0.9"), ("speaker-a", "")


@pytest.mark.parametrize(
    ("pods", "node_address", "told"),
    [
        ([OTHER, OWN], "10.0.0.7", "10.0.0.1"),
        ([OTHER, UNBORN], "10.0.0.7", "10.0.0.7"),
        ([OTHER, UNBORN], None, None),  # it will have one soon
        ([OTHER], None, "127.0.0.1"),  # by which the other one is reached
        ([], None, "0.0.0.0"),  # noqa: S104 - there are no peers
    ],
    ids=["own pod", "node", "not yet", "without a pod", "alone"],
)
def test_a_speaker_on_every_interface_tells_the_address_that_it_is_looked_for_at(
    pods, node_address, told
):
    async def find() -> str | None:
        members = Members(
            ApiClient(Access(server="http://127.0.0.1:1")),
            SpeakerOptions(namespace="m", node_name=NodeName("a"), pod_name="speaker-a"),
            GossipOptions(
                bind_address=ip_address("0.0.0.0"),  # noqa: S104
                labels="app=metallb",
                node_address=None if node_address is None else ip_address(node_address),
            ),
            Mock(),
        )
        members.discovery._advertise_address([pod(*one) for one in pods])
        return (
            str(members._membership.address.ip) if members.discovery.has_address.is_set() else None
        )

    assert asyncio.run(find()) == told


def pod(name, ip):
    return decode_pod(json.dumps({"metadata": {"name": name}, "status": {"podIP": ip}}).encode())
