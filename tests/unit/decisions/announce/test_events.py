from ipaddress import ip_address

import pytest

from ferrolb.decisions.announce import (
    announce_failed,
    events,
    node_assigned,
    not_announced,
    unusable,
)
from ferrolb.model import ClosedSocket, EventNote, EventType, InterfaceRule, NodeName

ADDRESSES = (ip_address("10.0.0.1"), ip_address("2001:db8::1"))


@pytest.mark.rule("C-3")
def test_node_assigned_has_no_suffix():
    assert node_assigned(NodeName("node-a")) == EventNote(
        EventType.NORMAL, "nodeAssigned", 'announcing from node "node-a"'
    )


def test_announce_failed_is_worded_as_the_reference_words_it():
    note = announce_failed(ip_address("10.0.0.1"), NodeName("node-a"))
    assert note == EventNote(
        EventType.WARNING,
        "announceFailed",
        'the interfaces specified by LB IP "10.0.0.1" doesn\'t exist in assigned node "node-a" '
        'with protocol "layer2"',
    )


@pytest.mark.rule("C-25")
def test_not_announced_event_has_the_explanation():
    assert not_announced("why") == EventNote(EventType.WARNING, "notAnnounced", "why")


@pytest.mark.rule("W-11")
@pytest.mark.parametrize(
    ("names", "existing", "expected"),
    [
        (None, [], ()),
        ({"eth0"}, ["eth0", "eth1"], ()),
        ({"eth0", "eth9"}, ["eth0"], ()),
        ({"eth9"}, ["eth0"], ADDRESSES),
        ({"eth9"}, [], ADDRESSES),
    ],
)
def test_rule_is_unusable_without_any_of_its_interfaces(names, existing, expected):
    rule = InterfaceRule(None if names is None else frozenset(names))
    assert unusable(ADDRESSES, rule, existing) == expected


IP, MAC = ADDRESSES[0], bytes.fromhex("0200000000aa")


@pytest.mark.parametrize(
    ("make", "reason", "facts"),
    [
        (
            lambda: events.socket_not_opened("n1", ClosedSocket("eth0", 4, "denied")),
            "socketNotOpened",
            ['n1 cannot answer ARP on "eth0" (denied)', "SELinux and seccomp"],
        ),
        (
            lambda: events.socket_not_opened("n1", ClosedSocket("eth0", 6, "denied")),
            "socketNotOpened",
            ["answer NDP on"],
        ),
        (
            lambda: events.address_claimed(IP, MAC, interface="eth0", node="n1"),
            "addressClaimed",
            ['02:00:00:00:00:aa, has "10.0.0.1"', '"eth0" of node "n1"', "that host instead. Give"],
        ),
        (
            lambda: events.address_occupied(IP, MAC, node="n1"),
            "addressClaimed",
            ['02:00:00:00:00:aa, has "10.0.0.1"', '"n1" does not', "take this one out"],
        ),
        (
            lambda: events.address_kept(IP, interface="kube-ipvs0", node="n1"),
            "addressClaimed",
            ['"n1" has "10.0.0.1" on its interface "kube-ipvs0"', ', set "strictARP: true"'],
        ),
        (
            lambda: events.several_announcers([IP], node="n1", others=["n2"]),
            "severalAnnouncers",
            ['"n1" announces "10.0.0.1" at the same time as "n2"', ". Check that the speakers"],
        ),
        (
            lambda: events.proxy_not_healthy(10256),
            "proxyNotHealthy",
            ["port 10256 within 60 s", "Check the Pod of kube-proxy"],
        ),
        (events.pods_not_reached, "podsNotReached", ["within 60 s", "Check the network plugin"]),
        (
            lambda: events.needless_failover("n1", silent_s=2, failover_s=0.3),
            "needlessFailover",
            ["n1 was silent for 2 s", "time of 0.3 s"],
        ),
        (lambda: events.speaker_lacks_api("n1"), "speakerLacksAPI", ["n1", "cannot start again"]),
    ],
)
def test_a_warning_has_its_reason_its_facts_and_its_remedy(make, reason, facts):
    note = make()
    assert note == EventNote(EventType.WARNING, reason, note.message)
    assert [fact for fact in facts if fact not in note.message] == []
