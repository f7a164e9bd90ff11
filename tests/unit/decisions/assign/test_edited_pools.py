"""Which addresses Services keep while pools are replaced, or invalid."""

import pytest
from tests.support.builders import make_service
from tests.support.pool_rules import loaded, pool_object
from tests.support.world import World

OLD = "10.0.0.0"
NEW = "10.0.9.0"
LAN = pool_object("lan", f"{OLD}/28")
RENUMBERED = pool_object("lan", f"{NEW}/28")


@pytest.mark.parametrize(
    ("pools", "expected"),
    [
        ([RENUMBERED, pool_object("dmz", "172.16.0.5")], NEW),
        ([RENUMBERED, pool_object("heir", f"{OLD}/28", "typo")], OLD),
        ([pool_object("a", f"{NEW}/28"), pool_object("renamed", "typo")], OLD),
        ([pool_object("a", f"{NEW}/28"), pool_object("b", f"{NEW}/28")], NEW),
    ],
)
def test_an_invalid_pool_freezes_only_what_may_be_its_own(pools, expected):
    w = World().configure(loaded(LAN)).apply(make_service())
    assert w.configure(loaded(*pools)).wait(10).ips() == [expected]


def test_a_service_may_name_the_renamed_pool_between_deletion_and_creation():
    w = World().configure(loaded(LAN)).apply(make_service(pool="lan")).configure(loaded())
    assert w.apply(make_service(pool="new")).wait(2).ips() == [OLD]
    assert w.wait(3).ips() == []
