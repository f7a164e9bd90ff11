"""Generated stories keep the invariants of layer 2, and so do those that once broke them."""

import pytest
from tests.support.ownership.generator import story_at
from tests.support.ownership.judge import faults_of
from tests.support.ownership.shrinker import shrink
from tests.support.ownership.story import parse_story

from ferrolb.decisions.failover import speakers

SEEDS = 300
"""About a minute of CPU time; `make soak` goes on from there."""

FOUND = {
    "a shared IPv6 address has one node": (
        "n8 n6; service a 10.20.128.135 fd00::67; service b fd00::67"
    ),
    "an added IPv4 address leaves the IPv6 one where it is": (
        "n6 n3; service a fd00::128; at 0 service a 10.20.128.240 fd00::128"
    ),
    "a consent ends with its handover": (
        "n2 n5; service a 10.20.128.243 10.20.128.40; at 0 delay udp n5 n2 for 5;"
        " at 0 maintenance n2 for 2; at 2.1 maintenance n2 for 5"
    ),
    "a firewall that rejects the kubelet's port is no shutdown": (
        "n3 n5; service a fd00::107; reject kubelet n5 n3; at 0 restart n3 for 1.5"
    ),
    "a limit on echoes is no death": (
        "n8 n2; service a 10.20.128.159; limit echo all all; at 0 restart n8 for 12"
    ),
    "a client is a witness when the gateway is dead": (
        "n1 n3; service a fd00::245; clients; at 0 no-gateway; at 14.9 off n1"
    ),
    "a node that one speaker reaches is alive": (
        "n6 n5 n8; service a 10.20.128.131; at 0 drop ip n6 n5 for 12; at 0.02 restart n6 for 12"
    ),
}


@pytest.mark.parametrize("seed", range(SEEDS))
def test_a_generated_story(seed):
    story = story_at(seed)
    assert parse_story(str(story)) == story
    assert faults_of(story) == [], f'make soak ARGS="--program stories --seed {seed}"'


@pytest.mark.parametrize("name", FOUND)
def test_a_story_that_has_found_a_fault(name):
    assert faults_of(parse_story(FOUND[name])) == []


def test_a_failure_is_shrunk_to_what_it_needs(monkeypatch):
    monkeypatch.setattr(speakers, "HANG_S", 0.0)
    story = parse_story(
        "n3 n5 has_ipv6=True; service a fd00::107; drop kubelet all all;"
        " at 0 no-api n5 for 1; at 2 pause n3 for 3"
    )
    short = shrink(story, "no move without a reason")
    assert str(short) == "n3 n5; service a fd00::107; at 0 pause n3 for 3"
