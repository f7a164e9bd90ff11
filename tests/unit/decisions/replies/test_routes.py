"""Which interface, router and mark a node's replies get."""

from ipaddress import ip_address, ip_interface, ip_network

import pytest

from ferrolb.decisions.replies import MarkMask, NextHop, next_hops, number_hops
from ferrolb.model import L2Advertisement

FOUR, SIX = ip_address("192.0.2.100"), ip_address("2001:db8::100")
SUBNETS = {
    "eth0": [ip_network("10.0.0.0/24")],
    "eth1": [ip_network("192.0.2.0/24"), ip_network("10.1.0.0/24")],
    "eth2": [],
    "eth3": [],
}


def via(routers, interfaces="", name="public"):
    return L2Advertisement(
        name=name,
        nodes=frozenset(),
        interfaces=frozenset(interfaces.split()),
        reply_via=tuple(map(ip_interface, routers.split())),
    )


@pytest.mark.parametrize(
    ("routers", "named", "chosen"),
    [
        ("192.0.2.1/24", "", ["eth1"]),
        ("192.0.2.1/24", "eth0 eth1 eth2", ["eth1"]),
        ("192.0.2.1/24 fe80::1/64", "", ["eth1", "eth1"]),
        ("203.0.113.1/24", "eth2 ens4", ["eth2"]),
        ("203.0.113.1/24", "eth0 eth2", ["eth2"]),
        ("203.0.113.1/24", "ens4", []),
        ("203.0.113.1/24", "eth2 eth3", None),
        ("203.0.113.1/24", "", None),
    ],
)
def test_the_interface_of_a_router(routers, named, chosen):
    routes, unplaced = next_hops({ip: [via(routers, named)] for ip in (FOUR, SIX)}, SUBNETS)
    assert [hop.interface for hop in routes] == (chosen or [])
    assert unplaced == ({"public"} if chosen is None else set())


def test_the_first_advertisement_wins_and_all_subnets_of_the_interface_are_on_link():
    both = [via("192.0.2.1/24", name="b"), via("192.0.2.2/24", name="a")]
    [(hop, route)] = next_hops({FOUR: both, SIX: both}, SUBNETS)[0].items()
    assert (str(hop.router), route.addresses) == ("192.0.2.2", {FOUR})
    assert route.on_link == {*SUBNETS["eth1"]}


def test_a_number_is_kept_until_another_hop_needs_it():
    a, b, c = (NextHop(FOUR, name) for name in "abc")
    six = NextHop(SIX, "a")
    assert number_hops([a, six], {b: 0}, capacity=2) == {b: 0, a: 1, six: 0}
    assert number_hops([a, c], {b: 0, a: 1}, capacity=2) == {c: 0, a: 1}
    assert number_hops([a, b, c], {c: 0, a: 7}, capacity=2) == {c: 0, a: 1}


def test_marks_stay_within_their_mask():
    mask = MarkMask(0x3000)
    assert [mask.mark(number) for number in range(mask.capacity)] == [0x3000, 0x2000, 0x1000]
    tried = (-1, 0, 1, 0x5, 0x1FF, 0xFF000000, 2**32)
    assert [bits for bits in tried if MarkMask(bits).is_valid] == [1, 0xFF000000]


@pytest.mark.parametrize(
    ("mark", "mask", "is_earlier", "marks"),
    [
        (0xCA6C, 0xFFFFFFFF, False, {0xC}),  # wg-quick
        (0x80000, 0xFF0000, True, set()),  # Tailscale
        (0, 0, True, set()),
        (0x8, 0x8, False, {0x8}),
        (0x8, 0x8, True, {*range(0x8, 0x10)}),
    ],
)
def test_marks_of_other_programs_rules_are_not_used(mark, mask, is_earlier, marks):
    ours = MarkMask(0xF)
    assert {*map(ours.mark, ours.colliding(mark, mask, is_earlier=is_earlier))} == marks
