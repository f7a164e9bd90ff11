"""Runs and address spaces against plain sets and lists, for every small case."""

from ipaddress import ip_address, ip_network
from itertools import combinations, combinations_with_replacement, product

import pytest

from ferrolb.decisions.ipam import Terms
from ferrolb.decisions.ipam.runs import Runs
from ferrolb.decisions.ipam.space import SATURATED, AddressSpace


def ranges_of(values: set[int]) -> list[tuple[int, int]]:
    starts = sorted(value for value in values if value - 1 not in values)
    ends = sorted(value for value in values if value + 1 not in values)
    return list(zip(starts, ends, strict=True))


def test_adding_or_removing_any_value_of_any_small_set():
    for size in range(8):
        for values, value in product(map(set, combinations(range(7), size)), range(8)):
            more, fewer = Runs(ranges_of(values)), Runs(ranges_of(values))
            assert (value in more) is (value in values)
            assert more.first_gap(value) == min(set(range(value, 9)) - values)
            more.add(value)
            fewer.remove(value)
            assert more.ranges() == ranges_of(values | {value})
            assert fewer.ranges() == ranges_of(values - {value})


def test_ranges_that_overlap_or_touch_are_merged():
    for ranges in product(combinations_with_replacement(range(5), 2), repeat=3):
        values = {value for start, end in ranges for value in range(start, end + 1)}
        assert Runs(ranges).ranges() == ranges_of(values)


PREFIXES = [
    ip_network(text) for text in ("10.0.1.0/30", "10.0.0.252/30", "10.0.1.8/31", "10.0.1.5/32")
]


@pytest.mark.parametrize("avoid_buggy", [False, True])
@pytest.mark.parametrize(
    "excluded",
    [
        [],
        ["10.0.0.252/32"],
        ["10.0.0.255/32", "10.0.1.0/32"],
        ["10.0.0.254/31", "10.0.1.0/31"],
        ["10.0.1.2/31", "10.0.1.4/30", "10.0.1.8/32"],
        ["10.0.1.4/32", "10.0.1.9/32", "9.0.0.0/8", "11.0.0.0/8"],
        ["10.0.0.0/8"],
        ["::/1"],
    ],
)
def test_a_space_gives_exactly_the_addresses_that_are_not_excluded(avoid_buggy, excluded):
    holes = [ip_network(text) for text in excluded]
    space = AddressSpace(PREFIXES, avoid_buggy=avoid_buggy, excluded=holes)
    expected = [
        ip
        for prefix in PREFIXES
        for ip in prefix
        if not any(ip in hole for hole in holes) and not (avoid_buggy and ip.packed[-1] in (0, 255))
    ]
    assert space.capacity == len(expected)
    for ip in expected:
        assert space.find(Terms()) == ip
        space.take(space.position_of(ip))
    assert space.find(Terms()) is None


@pytest.mark.parametrize(
    ("prefix", "excluded", "capacity"),
    [
        ("fd00::/67", [], 2**61),
        ("fd00::/66", [], SATURATED),
        ("fd00::/66", ["fd00::/67"], SATURATED),
        ("fd00::/66", ["fd00::/67", "fd00::2000:0:0:0/128"], 2**61 - 1),
    ],
)
def test_a_huge_prefix_counts_as_saturated_unless_most_is_excluded(prefix, excluded, capacity):
    space = AddressSpace(
        [ip_network(prefix)], avoid_buggy=False, excluded=map(ip_network, excluded)
    )
    assert space.capacity == capacity


def test_a_search_skips_what_it_is_told_to_among_free_shared_and_last_resort_addresses():
    space, terms = AddressSpace([ip_network("10.0.0.0/29")], avoid_buggy=False), Terms(sharing="k")
    for position in (0, 1, 5, 6, 7):
        space.take(position)
    for position in (0, 1):
        space.offer(position, min(terms.automatic_groups), frozenset())
    space.add_last_resort(5)
    space.add_last_resort(6, 2.0)
    space.add_last_resort(7, 1.0)
    order = [ip_address("10.0.0.0") + position for position in (0, 1, 2, 3, 4, 7, 6, 5)]
    for count, ip in enumerate(order):
        assert space.find(terms, at_last=True, avoids=order[:count].__contains__) == ip
    assert space.find(terms, avoids=order[:5].__contains__) is None
    assert space.find(terms, at_last=True, avoids=order.__contains__) is None
    assert space.find_shared(terms, {1, 2}) == ip_address("10.0.0.1")
    assert space.find_shared(terms, {2}) is None
