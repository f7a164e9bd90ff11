"""What a Service holds while its request cannot be followed."""

import pytest
from tests.support.builders import make_pool, make_service
from tests.support.pool_rules import several
from tests.support.world import World

from ferrolb.model import NodeName


def test_a_second_listed_address_waits_until_older_speakers_are_gone():
    w = World().set_pools(make_pool("p", "10.0.0.0/24"))
    w.engine.set_older_speakers([NodeName("n2")])
    assert w.apply(several(addresses="10.0.0.5,10.0.0.6")).ips() == ["10.0.0.5"]
    w.queue |= w.engine.set_older_speakers([])
    assert w.run().ips() == ["10.0.0.5", "10.0.0.6"]


@pytest.mark.parametrize(
    "mistake",
    [
        {"ips": "nonsense"},
        {"ip": "nonsense"},
        {"ips": "10.0.0.0,10.0.0.1"},
        {"ips": "10.0.0.0", "ip": "10.0.0.0"},
    ],
    ids=["annotation", "field", "two of a family", "both"],
)
def test_an_unreadable_address_does_not_end_the_delay_for_a_service_that_names_its_pool(mistake):
    w = World().set_pools(make_pool("p", "10.0.0.0/24")).apply(make_service(pool="p"))
    w.set_pools(make_pool("p", "10.0.1.0/24"))
    assert w.apply(make_service(pool="p", **mistake)).ips() == ["10.0.0.0"]
    assert w.wait_out_delay().ips() == []
