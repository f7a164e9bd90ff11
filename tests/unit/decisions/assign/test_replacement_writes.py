"""What is written for a Service whose address another host uses."""

from ipaddress import ip_address

import pytest
from tests.support.builders import make_key, make_pool, make_service
from tests.support.world import World

from ferrolb.model import MacAddress

pytestmark = pytest.mark.rule("C-74")


def after_report(*pools) -> World:
    w = World().set_pools(*pools).apply(make_service())
    w.queue |= w.engine.set_host(ip_address("10.0.0.0"), MacAddress(b"\x02\0\0\0\0\xbb"))
    return w


def test_a_failed_write_is_repeated_without_a_second_report():
    w = after_report(make_pool("lan", "10.0.0.0/24"))
    w.step(make_key("svc"), is_lost=True)
    assert w.run().ips() == ["10.0.0.1"]


def test_an_address_of_another_pool_is_written_together_with_that_pools_name():
    w = after_report(make_pool("lan", "10.0.0.0/32"), make_pool("more", "10.9.0.0/24"))
    w.step(make_key("svc"))
    assert (w.ips(), w.mark()) == (["10.9.0.0"], "more")
