"""Sets of addresses that fit into the gossip."""

from ipaddress import ip_address

import pytest

from ferrolb.model import AddressRanges


@pytest.mark.parametrize(
    ("hosts", "texts"),
    [([], []), ([5], ["5-5"]), ([1, 2, 4, 9], ["1-4", "9-9"]), ([1, 7, 9], ["1-1", "7-9"])],
)
def test_the_gossiped_ranges_close_only_the_narrowest_gaps(hosts, texts):
    ranges = AddressRanges.covering((ip_address(f"10.0.0.{n}") for n in hosts), ranges=2)
    assert [text.replace("10.0.0.", "") for text in ranges.texts()] == texts
