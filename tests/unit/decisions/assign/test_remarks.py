"""What events say beyond MetalLB's words."""

from dataclasses import replace

import pytest
from tests.support.builders import make_key, make_pool, make_service
from tests.support.world import World

from ferrolb.decisions.config import AcceptedPools, PoolObjects, parse_pools

LAN = make_pool("lan", "10.0.0.0/24", avoid_buggy_ips=True)


def world(*pools, **settings) -> World:
    return World().set_pools(*pools or [LAN], **settings)


@pytest.mark.parametrize(("asked", "meant"), [("Lan", "lan"), ("lam", "lan"), ("office", None)])
def test_pool_that_does_not_exist_is_named_and_a_similar_one(asked, meant):
    w = world().apply(make_service(pool=asked)).wait_out_delay()
    assert w.ips() == ["10.0.0.1"]
    assert w.reasons() == ["IPAllocated", "AddressPoolNotFound"]
    assert f'"{asked}"' in w.told()[1]
    assert ("did you mean" in w.told()[1]) is (meant is not None)


def test_address_that_no_pool_holds_keeps_the_exact_sentence():
    w = world().apply(make_service(ip="4.3.2.1"))
    assert w.told()[0].endswith(': "4.3.2.1" is not allowed in config')


def test_address_left_out_by_avoid_buggy_ips_says_so():
    w = world().apply(make_service(ip="10.0.0.255"))
    assert '"10.0.0.255" is not allowed in config: ' in w.told()[0]
    assert "avoidBuggyIPs" in w.told()[0]


def test_invalid_pool_is_said_with_where_to_look():
    w = world(invalid=["bad"])
    w.apply(make_service("named", pool="bad"), make_service("six", cluster_ips="fd00::1"))
    for name in ("named", "six"):
        assert "kubectl get configurationstates -n metallb-system" in w.told(name)[0]


def test_without_pools_the_namespace_is_told_where_they_are_looked_for():
    w = World().set_pools().apply(make_service())
    assert w.reasons() == ["AllocationFailed", "NoAddressPool"]
    assert '"metallb-system"' in w.told()[1]


def test_link_local_address_is_given_with_a_warning():
    w = world(make_pool("p", "169.254.7.0/24")).apply(make_service())
    assert (w.ips(), w.reasons()) == (["169.254.7.0"], ["IPAllocated", "LinkLocalAddress"])


def test_left_over_pool_annotation_that_is_wrong_is_told():
    w = world().apply(replace(make_service("wrong"), legacy_pool_mark="old"))
    w.apply(replace(make_service("right"), legacy_pool_mark="lan"))
    assert w.reasons("wrong") == ["IPAllocated", "StaleAnnotation"]
    assert w.reasons("right") == ["IPAllocated"]


def test_pending_service_that_is_edited_in_vain_is_told_again():
    """REQ-26: the event's count goes up; a pass of our own says nothing."""
    pending = make_service(ip="4.3.2.1")
    w = world().apply(replace(pending, resource_version="5")).forget_history()
    assert w.rerun().told() == []
    w.apply(replace(pending, resource_version="6"))
    assert w.reasons() == ["AllocationFailed", "AddressNotInPool"]
    assert w.forget_history().rerun().told() == []
    assert w.engine.current_events(make_key("svc"))


@pytest.mark.parametrize(
    ("line", "asked", "cause"),
    [
        (["10.9.0.0/24", "nonsense"], "10.9.0.5", "its configuration is invalid"),
        (["127.0.0.0/30", "10.9.0.0/24"], "127.0.0.1", "loopback addresses are never given"),
    ],
)
def test_address_of_a_pool_that_does_not_give_it_says_why(line, asked, cause):
    pool = {"metadata": {"name": "odd", "namespace": "x"}, "spec": {"addresses": line}}
    config = parse_pools(PoolObjects(pools=[pool]), accepted=AcceptedPools())
    w = world()
    w.engine.set_pools(replace(config.pools, pools={**config.pools.pools, "lan": LAN}))
    w.apply(make_service(ip=asked), make_service("out", ip="4.3.2.1"))
    assert (
        f'"{asked}" is not allowed in config: it is in address pool "odd", but {cause}'
        in (w.told()[0])
    )
    assert w.told("out")[0].endswith('"4.3.2.1" is not allowed in config')
