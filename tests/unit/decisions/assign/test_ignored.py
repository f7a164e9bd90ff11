"""What a user is told about annotations that have no effect."""

from dataclasses import replace

import pytest
from tests.support.builders import make_pool, make_service
from tests.support.pool_rules import several
from tests.support.world import World

from ferrolb.decisions.assign import explain_other_class, meant_annotation

NEW, OLD = "metallb.io/", "metallb.universe.tf/"


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("ferrolb.io/adress-cnt", "ferrolb.io/address-count"),
        ("FerroLB.io/Adress-Cnt", "ferrolb.io/address-count"),
        ("ferrolb.io/addrs", ""),
        ("ferrolb.io/adress", "ferrolb.io/addresses"),
        ("ferrolb.io.addresses", "ferrolb.io/addresses"),
        ("metallb.io/addresses", "ferrolb.io/addresses"),
        ("example.com/adress-cnt", ""),
        ("example.com/A_D_D_R_E_S_S_P_O_O_L", NEW + "address-pool"),
        ("metallb.io/address.pool", NEW + "address-pool"),
        # under MetalLB's prefixes a loose likeness is enough
        ("metallb.io/shared-ip", NEW + "allow-shared-ip"),
        ("MetalLB.Universe.tf/shared-ip", OLD + "allow-shared-ip"),
        ("example.com/shared-ip", ""),
        ("metallb.io/vip", ""),
    ],
)
def test_a_similar_name_is_suggested(written, meant):
    assert meant_annotation(written) == meant


def warning(service) -> list[str]:
    w = World().set_pools(make_pool("lan", "10.0.0.0/24", "fd01::/120")).apply(service)
    return [note.message for _, note in w.events if note.reason == "AnnotationIgnored"]


def test_one_warning_lists_all_that_is_ignored():
    marks = {OLD + "allow-shared-ip": "old"}
    service = make_service(annotations=marks, sharing="new", labels={NEW + "address-pool": "x"})
    assert warning(replace(service, unknown_annotations=("metalb.io/address-pool",))) == [
        'the annotation "metalb.io/address-pool" is unknown and has no effect: '
        f"write {NEW}address-pool; "
        f'the annotation {OLD}allow-shared-ip ("old") has no effect, because '
        f'{NEW}allow-shared-ip ("new") overrides it: remove one of them; '
        f"{NEW}address-pool is a label here and is not read as a request: "
        "move it to metadata.annotations"
    ]


@pytest.mark.parametrize(
    ("old", "is_told"),
    [("fd01::1, 10.0.0.1", False), ("10.0.0.1,fd01:0::1", False), ("10.0.0.1,fd01::2", True)],
)
def test_the_same_addresses_in_another_spelling_are_not_overridden(old, is_told):
    service = make_service(ips="10.0.0.1,fd01::1", annotations={OLD + "loadBalancerIPs": old})
    assert bool(warning(service)) is is_told


def test_a_label_is_no_mistake_beside_the_annotation_or_with_the_pool_in_use():
    assert not warning(make_service(sharing="k", labels={NEW + "allow-shared-ip": "k"}))
    assert not warning(make_service(labels={NEW + "address-pool": "lan"}))


@pytest.mark.parametrize(
    ("written", "flag", "has", "served"),
    [
        ("x", "", 'loadBalancerClass "x"', "without loadBalancerClass"),
        (None, "ours", "no loadBalancerClass", 'with loadBalancerClass "ours"'),
    ],
)
def test_a_pending_service_of_another_class_with_our_annotation_is_told(written, flag, has, served):
    assert explain_other_class(make_service(pool="lan", lb_class=written), flag) == (
        f"the Service has the annotation {NEW}address-pool and no address, but it has {has}, "
        f"and this controller only serves Services {served} (--lb-class). Create the Service "
        f"again {served}, or check the load balancer that is meant to serve it"
    )


@pytest.mark.parametrize(
    ("service", "is_told"),
    [
        (several(count=2, lb_class="x"), True),
        (replace(make_service(lb_class="x"), unknown_annotations=(NEW + "vip",)), True),
        (replace(make_service(lb_class="x"), unknown_annotations=("example.com/vip",)), False),
        (make_service(lb_class="x", from_pool="lan"), False),
        (make_service(lb_class="x", pool="lan", status="4.3.2.1"), False),
        (make_service(lb_class="x", pool="lan", load_balancer=False), False),
        (make_service(lb_class="ours", pool="lan"), False),
    ],
)
def test_another_class_is_named_only_if_the_service_seems_to_wait_for_us(service, is_told):
    assert (explain_other_class(service, "ours") is not None) is is_told
