"""Which interfaces wait after they were lost or deleted, and through which the speaker asks."""

from dataclasses import replace
from ipaddress import ip_address, ip_interface

from tests.support.frames import mac_of

from ferrolb.decisions.failover.known_hosts import KnownHosts
from ferrolb.decisions.failover.own_interfaces import OwnInterfaces
from ferrolb.decisions.failover.prober import Prober
from ferrolb.protocols.arp_ndp import ArpBudget
from ferrolb.protocols.records import NodeInterface

CLIENT = ip_address("10.0.0.1")
CARD = NodeInterface(name="eth0", mac=mac_of(1), addresses=(ip_interface("10.0.0.11/24"),), group=1)
MACVLAN = NodeInterface(name="shim", mac=mac_of(2), group=1)
BARE = NodeInterface(name="eth1", mac=mac_of(3))


def after(first, *later):
    """Return the links of a node that has had these ports, the first ones with a client."""
    prober = Prober(ArpBudget(), addresses_of=lambda _: [], may_repeat=lambda _: True)
    own = OwnInterfaces(KnownHosts(prober, neighbours=lambda _: ()))
    own.set_interfaces(first, {}, now=0.0)
    for interface in first:
        own.on_client(interface.name, CLIENT, now=0.0)
    for interfaces in later:
        own.set_interfaces(interfaces, {}, now=0.0)
    return own


def asking_and_muted(own):
    questions = own.pending_probes(now=1.0)
    own.on_caught_up()
    return {question.interface for question in questions}, own.muted


def test_a_macvlan_that_is_made_again_on_a_working_card_does_not_wait():
    assert asking_and_muted(after([CARD, MACVLAN], [CARD], [CARD, MACVLAN])) == (set(), set())


def test_a_macvlan_waits_with_its_card_which_asks_for_both():
    own = after([CARD, MACVLAN], [], [CARD, MACVLAN])
    assert asking_and_muted(own) == ({"eth0"}, {"eth0", "shim"})


def test_another_interface_of_the_same_name_does_not_wait_for_the_former_ones_client():
    assert asking_and_muted(after([BARE], [], [replace(BARE, mac=mac_of(4))])) == (set(), set())


def test_a_request_shows_that_an_interface_is_connected():
    own = after([BARE], [], [BARE])
    assert asking_and_muted(own) == ({"eth1"}, {"eth1"})
    assert own.on_client("eth1", CLIENT + 1, now=1.0)
    assert asking_and_muted(own) == (set(), set())
