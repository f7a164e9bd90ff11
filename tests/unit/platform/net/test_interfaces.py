"""What a sequence of messages amounts to, and which interfaces frames go through."""

import re
from dataclasses import replace
from ipaddress import IPv6Address, ip_address

import pytest

from ferrolb.model import MacAddress
from ferrolb.platform.net import KernelInterface, interface_names, interfaces_for, node_macs
from ferrolb.platform.net.interfaces import InterfaceTable
from ferrolb.platform.netlink import AddressMessage, LinkMessage
from ferrolb.protocols.arp_ndp import Interface

MAC = MacAddress(b"\2\0\0\0\0\2")
UP = 0x1 | 0x2 | 0x40 | 0x10000
FE80 = IPv6Address("fe80::2")
ETH0 = LinkMessage(index=3, name="eth0", mac=MAC, flags=UP)
LINK = KernelInterface(
    index=3, name="eth0", mac=MAC, is_up=True, has_carrier=True, is_broadcast=True, link_local=FE80
)


def table(*messages):
    made = InterfaceTable()
    for message in messages:
        made.apply(message)
    return made


def address(text, flags=0x80, **more):
    return AddressMessage(index=3, address=ip_address(text), flags=flags, **more)


@pytest.mark.parametrize(
    ("kind", "namespace", "is_same"),
    [
        ("macvlan", None, True),
        ("ipvlan", None, True),
        ("veth", None, True),
        ("vlan", None, False),
        ("veth", 0, False),
        ("macvlan", 0, False),
    ],
)
def test_the_kind_of_a_link_says_whether_it_is_on_its_cards_segment(kind, namespace, is_same):
    upper = replace(ETH0, index=4, name="upper", kind=kind, lower=3, lower_namespace=namespace)
    interfaces = interfaces_for(table(ETH0, upper).interfaces(), None)
    assert (interfaces[3].stack == interfaces[4].stack) is is_same


def test_the_nodes_mac_addresses_include_excluded_cards_but_no_pods():
    pod = replace(LINK, index=4, name="cali1", kind="veth", mac=b"\2\0\0\0\0\4")
    assert node_macs({3: LINK, 4: pod}, re.compile("eth|cali")) == {MAC}


def test_preferred_addresses_are_the_lasting_ones_oldest_first():
    link = table(
        ETH0,
        address("fd00::1", created=9),
        address("fd00::2", created=5),
        address("fd00::3", flags=0x01),  # temporary
        address("fd00::4", flags=0x20),  # deprecated
        address("fd00::5", flags=0x40),  # tentative
        address("10.9.0.2", flags=0x01),  # secondary
    ).interfaces()[3]
    assert [str(one.ip) for one in link.preferred()] == ["10.9.0.2", "fd00::2", "fd00::1"]


def test_link_with_addresses():
    links = table(ETH0, address("10.9.0.2"), address("fd00:9::2"), address("fe80::2")).interfaces()
    expected = replace(LINK, addresses=tuple(map(ip_address, ("10.9.0.2", "fd00:9::2", "fe80::2"))))
    assert links == {3: replace(expected, assigned=links[3].assigned)}


@pytest.mark.rule("W-7")
@pytest.mark.parametrize(
    ("flags", "is_usable"),
    [(0x80, True), (0x0, True), (0x40, False), (0xC0, False), (0x48, False), (0x8, False)],
)
def test_a_tentative_or_duplicate_link_local_is_not_used(flags, is_usable):
    link = table(ETH0, address("fe80::2", flags)).interfaces()[3]
    assert link.link_local == (FE80 if is_usable else None)


def test_the_first_usable_link_local_counts_and_the_next_when_it_goes():
    links = table(ETH0, address("fe80::1", 0x40), address("fe80::2"), address("fe80::3"))
    assert links.interfaces()[3].link_local == FE80
    links.apply(address("fe80::2", is_gone=True))
    assert links.interfaces()[3].link_local == ip_address("fe80::3")


def test_an_index_taken_again_is_another_interface_without_the_old_addresses():
    links = table(ETH0, address("fe80::2"))
    before = links.interfaces()[3]
    links.apply(replace(ETH0, is_gone=True))
    assert links.interfaces() == {}
    links.apply(ETH0)
    after = links.interfaces()[3]
    assert after.link_local is None
    assert after.incarnation != before.incarnation


def test_a_new_reading_starts_empty_and_keeps_count_of_what_went_before():
    links = table(ETH0, replace(ETH0, is_gone=True))
    again = links.successor()
    assert again.interfaces() == {}
    again.apply(ETH0)
    assert again.interfaces()[3].incarnation == 1


def test_an_event_about_a_link_leaves_what_is_known_of_it():
    # a wireless card that scans: no MAC, no master, though it has both
    event = LinkMessage(index=3, name="eth0", flags=0, is_whole=False)
    port = replace(ETH0, master=9)
    assert (
        table(port, address("fe80::2"), event).interfaces()
        == table(port, address("fe80::2")).interfaces()
    )
    assert table(event).interfaces() == {}  # what it is about will be described


def test_a_port_that_leaves_its_bridge_is_on_its_own_again():
    assert not table(replace(ETH0, master=9), ETH0).interfaces()[3].has_master


def test_interfaces_that_are_gone_leave_nothing_behind():
    links = table()
    for index in range(1, 500):  # a node's pods come and go for months
        veth = replace(ETH0, index=index)
        links.apply(veth)
        links.apply(replace(address("fe80::2"), index=index))
        links.apply(replace(veth, is_gone=True))
        links.apply(replace(address("fe80::2", is_gone=True), index=index))
    assert not [held for held in vars(links).values() if isinstance(held, dict) and held]


def test_messages_in_any_doubtful_order_are_taken():
    links = table(address("fe80::2", is_gone=True), replace(ETH0, is_gone=True), address("fe80::2"))
    assert links.interfaces() == {}
    links.apply(ETH0)
    assert links.interfaces()[3].link_local == FE80


def test_interface_of_a_usable_link():
    assert interfaces_for({3: LINK}, None) == {
        3: Interface(index=3, name="eth0", mac=MAC, link_local=FE80, has_arp=True, has_ndp=True)
    }


@pytest.mark.parametrize(
    "change",
    [
        {"is_up": False},
        {"has_carrier": False},
        {"has_master": True},
        {"is_noarp": True},
        {"is_ethernet": False},
        {"is_broadcast": False, "link_local": None},
    ],
    ids="-".join,
)
def test_links_without_responders(change):
    link = replace(LINK, **change)
    assert interfaces_for({3: link}, None) == {}
    assert interface_names({3: link}, None) == {"eth0"}  # it exists all the same


@pytest.mark.parametrize(
    ("change", "arp", "ndp"),
    [({}, True, True), ({"link_local": None}, True, False), ({"is_broadcast": False}, False, True)],
)
def test_families_of_an_interface(change, arp, ndp):
    interface = interfaces_for({3: replace(LINK, **change)}, None)[3]
    assert (interface.has_arp, interface.has_ndp) == (arp, ndp)


def test_no_ipv4_address_is_needed_for_arp():
    assert table(ETH0).interfaces()[3].addresses == ()
    assert interfaces_for(table(ETH0).interfaces(), None)[3].has_arp


@pytest.mark.parametrize(
    ("pattern", "is_excluded"),
    [("^eth", True), ("th", True), ("^th", False), ("^docker.*|h0$", True), ("^lo$", False)],
)
def test_exclusions_are_searched_for_anywhere_in_the_name(pattern, is_excluded):
    links = {3: LINK}
    excluded = re.compile(pattern)
    assert (interfaces_for(links, excluded) == {}) is is_excluded
    assert (interface_names(links, excluded) == frozenset()) is is_excluded
