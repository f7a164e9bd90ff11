from ipaddress import ip_address

import pytest
from tests.support.frames import interface_of

from ferrolb.decisions.announce import (
    announce_failed,
    events,
    node_assigned,
    not_announced,
    unusable,
)
from ferrolb.model import ClosedSocket, EventNote, EventType, InterfaceRule, NodeName
from ferrolb.protocols.arp_ndp import Twins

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
TWINS = Twins(interface_of(1, 1), interface_of(1, 2))
IN_ONE_SUBNET = (
    f'interfaces "eth0" ({TWINS[0].mac.hex(":")}) and "eth1" ({TWINS[1].mac.hex(":")}) of node '
    '"n1" are in one subnet. {}. To choose one, name it in "interfaces" of the L2Advertisement'
)
NO_SOCKET = (
    'the speaker on n1 cannot answer {} on "eth0" (denied), so other nodes are preferred on '
    "layer 2. Check its AppArmor, SELinux and seccomp profiles"
)
KEPT = (
    'node "n1" has "10.0.0.1" on its interface "{}", and answers for it whichever node announces '
    "it: some clients may reach the wrong node. To end this, {}"
)
GOES_ON = "within 60 s, so the speaker takes its addresses back without it, and requests may fail"


def warning(note):
    assert note.type is EventType.WARNING
    return f"{note.reason}: {note.message}"


@pytest.mark.parametrize(("version", "protocol"), [(4, "ARP"), (6, "NDP")])
def test_a_refused_socket_names_its_protocol(version, protocol):
    note = events.socket_not_opened("n1", ClosedSocket("eth0", version, "denied"))
    assert warning(note) == f"socketNotOpened: {NO_SOCKET.format(protocol)}"


def test_a_conflict_names_the_other_host_and_the_remedy():
    assert warning(events.address_claimed(IP, MAC, interface="eth0", node="n1")) == (
        'addressClaimed: another host, with MAC address 02:00:00:00:00:aa, has "10.0.0.1" too '
        '(seen on interface "eth0" of node "n1"): some clients reach that host instead. Give it '
        "another address, or take this one out of the address pool"
    )
    assert warning(events.address_occupied(IP, MAC, node="n1")) == (
        'addressClaimed: another host, with MAC address 02:00:00:00:00:aa, has "10.0.0.1" '
        'already, so node "n1" does not announce it. Give the Service another address, or take '
        "this one out of the address pool"
    )
    assert warning(events.several_announcers([IP], node="n1", others=["n2"])) == (
        'severalAnnouncers: node "n1" announces "10.0.0.1" at the same time as "n2": clients '
        "switch between the nodes, and connections break. Check that the speakers reach each "
        "other on the gossip port, by TCP and UDP"
    )


@pytest.mark.parametrize(
    ("interface", "remedy"),
    [
        (
            "kube-ipvs0",
            'set "strictARP: true" in the configuration of kube-proxy, which keeps it there',
        ),
        ("eth0", "remove it there. Another load balancer may have left it"),
    ],
)
def test_the_remedy_for_an_address_on_a_node_depends_on_the_interface(interface, remedy):
    note = events.address_kept(IP, interface=interface, node="n1")
    assert warning(note) == f"addressClaimed: {KEPT.format(interface, remedy)}"


def test_two_interfaces_in_one_subnet_are_named_with_the_effect():
    one = 'They hear each other, so only "eth0" answers'
    both = (
        "They do not hear each other, so both answer; a client that reaches both gets two "
        "MAC addresses"
    )
    for is_silenced, effect in (True, one), (False, both):
        note = events.same_subnet(TWINS, node="n1", is_silenced=is_silenced)
        assert warning(note) == f"interfacesInOneSubnet: {IN_ONE_SUBNET.format(effect)}"


def test_a_nodes_trouble_is_told_with_its_effect_and_what_to_check():
    assert warning(events.proxy_not_healthy(10256)) == (
        f"proxyNotHealthy: the service proxy was not healthy on port 10256 {GOES_ON}. Check the "
        "Pod of kube-proxy, or of its replacement, on this node"
    )
    assert warning(events.pods_not_reached()) == (
        f"podsNotReached: this node had no way to the Pods of some other nodes {GOES_ON}. Check "
        "the network plugin on this node"
    )
    assert warning(events.needless_failover("n1", silent_s=2, failover_s=0.3)) == (
        "needlessFailover: n1 was silent for 2 s and returned without a restart. Its addresses "
        "had moved after its failover time of 0.3 s, which breaks connections. If such pauses "
        "are normal, raise the failover time: `ferrolb explain node n1` says how"
    )
    assert warning(events.speaker_lacks_api("n1")) == (
        "speakerLacksAPI: the speaker on n1 cannot reach the API server, so it follows no change, "
        "and cannot start again without it. Check its log, its credentials and the node's way to "
        "the server"
    )
