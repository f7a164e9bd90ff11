"""A full pool gives out the addresses that still cool."""

from tests.support.builders import make_service
from tests.support.pool_rules import ruled_pool
from tests.support.world import World


def test_each_cooling_address_is_given_once():
    w = World().set_pools(ruled_pool("p", "10.0.0.1-10.0.0.2", reuse_after="60s"))
    w.apply(make_service("a"), make_service("b")).delete("a", "b")
    w.apply(make_service("c"), make_service("d"), make_service("e"))
    assert [w.ips(name) for name in "cde"] == [["10.0.0.1"], ["10.0.0.2"], []]
