"""Generated stories keep the invariants of layer 2, and so do those that once broke them."""

import pytest
from tests.support.ownership.generator import story_at
from tests.support.ownership.judge import faults_of
from tests.support.ownership.shrinker import shrink
from tests.support.ownership.story import parse_story

from ferrolb.decisions.failover import speakers

SEEDS = 300
"""About a minute of CPU time; `make soak` tries more."""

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
    "an address stays when its sibling goes, also through a restart of all speakers": (
        "n7 n9; service a 10.20.128.96 10.20.128.144; at 0 service a 10.20.128.144;"
        " at 3 restart all for 2"
    ),
    "an address that changes its group does not draw its former partner along": (
        "n8 n4 n7 seed=396; service a 10.20.128.60 fd00::108 10.20.128.131 fd00::187; clients;"
        " at 0 annotate none; at 0 service a 10.20.128.60 10.20.128.131 fd00::187"
    ),
    "a speaker that is heard before the gossip has found it again does not hang": (
        "n6 n8 network=ISOLATED grace_s=8.0; service a fd00::113; at 0 silence n8 for 12"
    ),
    "a leaving speaker gives up an address that has joined another group": (
        "n1 n3 network=SUPPRESSING; service c fd00::242 10.20.128.51 fd00::171; clients;"
        " at 0 service c 10.20.128.13 fd00::242 10.20.128.51 fd00::171; at 0 restart n1 for 3"
    ),
    "the retries of a deaf speaker's probes do not break the budget": (
        "n7 n1 failover_s=2.0 seed=979; service a 10.20.128.213 10.20.128.139;"
        " at 0.36 deaf n7 for 3; at 0.36 maintenance n7 for 5; at 3.38 deaf n1 for 3"
    ),
    "a starting speaker does not believe the old records of the first that answers": (
        "n9 n6 n3; service a fd00::63; service b fd00::113; at 0 maintenance n3 for 5;"
        " at 5 deaf n9 for 12; at 5.1 crash n6 for 12"
    ),
    "a node whose speaker restarts is a witness": (
        "n7 n9 n3 has_gateway=False; service a 10.20.128.39; at 0 restart n7 for 1.5;"
        " at 0.1 unplug n9 for 4"
    ),
    "a successor that was cut off as it took over does not win when it returns": (
        "n3 n7 n5 n1; service a 10.20.128.238; annotate 'spread, failback=immediate';"
        " at 0 restart n7 for 1.5; at 1.3 silence n7 for 1; at 1.5 silence n5 for 12"
    ),
    "an address stays when it loses its sibling while no speaker runs": (
        "n9 n4; service a fd00::39 fd00::56; at 0 restart all for 1.5; at 0.36 service b fd00::39"
    ),
    "a node that is deaf again remembers the third node": (
        "n8 n2 n7 has_gateway=False; service a fd00::233; at 0 deaf n8 for 12;"
        " at 12.1 deaf n8 for 12"
    ),
    "a shared address counts once for the budget": (
        "n2 n3; service a fd00::206 10.20.128.120; at 0 service b 10.20.128.120;"
        " at 1.6 maintenance n2 for 0.3;"
        " at 2.7 service a 10.20.128.111 10.20.128.232 fd00::206 10.20.128.120"
    ),
    "a node that loses NDP does not blame the owner for its lost echoes": (
        "n4 n7 has_ipv6=True; service a 10.20.128.240; service b fd00::32 10.20.128.240;"
        " at 0 crash n4 for 12; at 4.6 no-ndp n7 for 2"
    ),
    "a node that is deaf on the serving card takes no reply on the other for a witness": (
        "n1 n5 n9 has_gateway=False has_second_card=True; service a 10.20.128.200 10.20.128.106;"
        " at 0 restart n1 for 12; at 3.36 deaf n9 for 3"
    ),
    "a deaf owner's frames for another address are no veto": (
        "n5 n7 has_gateway=False; service a 10.20.128.67 10.20.128.108; clients;"
        " at 0 maintenance n5 for 5; at 6.6 deaf n7 for 12"
    ),
    "shared addresses keep their election through a restart of all speakers": (
        "n8 n3 n2; service a fd00::87; service c 10.20.128.209 fd00::87; at 0 restart all for 1.5"
    ),
    "an owner stops answering for an address that has left its group": (
        "n1 n7 network=SUPPRESSING; service b fd00::231 10.20.128.85;"
        " annotate 'spread, failback=immediate'; clients;"
        " at 0 service a fd00::103 fd00::231 10.20.128.85; at 0.02 no-api n7 for 8;"
        " at 2.92 service b fd00::231 fd00::103"
    ),
    "a successor's own outage does not use up the owner's grace": (
        "n7 n8 n6 grace_s=8.0; service a fd00::160 fd00::231; at 0 silence n6 for 12;"
        " at 12.02 crash n7 for 2"
    ),
    "a successor's own outage does not count for the failover time": (
        "n3 n1 n7 has_gateway=False seed=774; service a fd00::25 fd00::47;"
        " at 0 silence n3 for 12; at 12 silence n7 for 12"
    ),
    "a standby whose carrier is back waits for the node that it has lost": (
        "n9 n3 has_gateway=False seed=498; service a 10.20.128.27; at 0 unplug n3 for 4"
    ),
    "an address that leaves its group during a handover is answered for": (
        "n9 n4; service a 10.20.128.29 fd00::83 10.20.128.3 fd00::158;"
        " service c 10.20.128.61 fd00::158; annotate 'spread, failback=immediate';"
        " at 0 service c 10.20.128.29 10.20.128.61 fd00::158"
    ),
}

PROMISED = (
    "arping; at 9 no-api all for 1",
    "at 0 deaf n5 for 15",
    "no-ndp n6",
    "at 0 off n6; at 0 no-gateway",
    "at 0 restart all for 3",
    "at 0 restart n6 for 5; at 1 service b fd00::1; at 2 service a fd00::1",
    *(
        f"{start} {action} all-but-gossip {ends}; at 2 restart n6 for 3; at 11 off n6"
        for action in ("drop", "reject", "limit")
        for start, ends in (("", "all all"), ("at 0", "n5 n6"))
    ),
)
"""Steps that no choice of seeds may miss. n6 is the owner, and n5 is next."""


@pytest.mark.parametrize("seed", range(SEEDS))
def test_a_generated_story(seed):
    story = story_at(seed)
    assert parse_story(str(story)) == story
    assert faults_of(story) == [], f'make soak ARGS="--program stories --seed {seed}"'


@pytest.mark.parametrize("name", FOUND)
def test_a_story_that_has_found_a_fault(name):
    assert faults_of(parse_story(FOUND[name])) == []


@pytest.mark.parametrize("steps", PROMISED)
@pytest.mark.parametrize("network", ["PLAIN", "SUPPRESSING"])
def test_a_situation_that_the_manual_describes(network, steps):
    cluster = f"n6 n5 n8 network={network}; service a 10.20.128.131 fd00::1; clients"
    assert faults_of(parse_story(f"{cluster}; {steps}")) == []


def test_a_failure_is_shrunk_to_what_it_needs(monkeypatch):
    monkeypatch.setattr(speakers, "HANG_S", 0.0)
    story = parse_story(
        "n3 n5 has_ipv6=True; service a fd00::107; drop kubelet all all;"
        " at 0 no-api n5 for 1; at 2 pause n3 for 3"
    )
    short = shrink(story, "no move without a reason")
    assert str(short) == "n3 n5; service a fd00::107; at 0 pause n3 for 3"
