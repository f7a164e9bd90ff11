"""Events that name cause and remedy for a mistake on a Service."""

import json
from dataclasses import replace

import pytest
from tests.support.builders import make_pool, make_service
from tests.support.config_objects import parse, pool_object
from tests.support.world import World, make_engine

from ferrolb.decisions.assign import Engine
from ferrolb.decisions.config import PoolObjects, parse_pools
from ferrolb.platform.kube import decode_service, service_from

NEW, OLD = "metallb.io/", "metallb.universe.tf/"
DUAL = "10.96.0.1,fd00::1"


def world() -> World:
    pools = make_pool("lan", "10.0.0.0/24"), make_pool("six", "fd01::/120")
    return World().set_pools(*pools)


def received(**metadata):
    raw = {
        "metadata": {"namespace": "default", "name": "svc", **metadata},
        "spec": {"type": "LoadBalancer", "clusterIP": "10.96.0.1", "ports": [{"port": 80}]},
    }
    return service_from(decode_service(json.dumps(raw).encode()))


def engine_with(*pools) -> Engine:
    engine = make_engine()
    engine.set_pools(parse(*pools).pools)
    engine.adopt([])
    return engine


@pytest.mark.rule("C-90")
@pytest.mark.parametrize(
    ("written", "remedy"),
    [
        (OLD + "allow-shared", OLD + "allow-shared-ip"),
        (NEW + "loadbalancerIPs", NEW + "loadBalancerIPs"),
        (NEW + "load_balancer_ip", NEW + "loadBalancerIPs"),
        (OLD + "ip-address-pool", OLD + "address-pool"),
        ("MetalLB.io/address-pool", NEW + "address-pool"),
        ("metalb.io/address-pool", NEW + "address-pool"),
        ("metallb.universe.io/address-pool", OLD + "address-pool"),
        ("metallb.io.address-pool", NEW + "address-pool"),
        ("ferrolb.io/address-pool", NEW + "address-pool"),
        (NEW + "vip", f"one of {NEW}address-pool"),
    ],
)
def test_misspelt_annotation_is_named_with_the_correct_one(written, remedy):
    w = world().apply(received(annotations={written: "x"}))
    assert w.reasons() == ["IPAllocated", "AnnotationIgnored"]
    assert f'"{written}"' in w.told()[1]
    assert f"write {remedy}" in w.told()[1]


@pytest.mark.parametrize(
    "metadata",
    [
        {"annotations": {"purelb.io/allow-shared-ip": "k", "metallb.example.com/owner": "me"}},
        {"annotations": {NEW + "address-pool": "lan", OLD + "address-pool": "lan"}},
        {
            "annotations": {
                NEW + "loadBalancerIPs": "10.0.0.1",
                OLD + "loadBalancerIPs": " 10.0.0.1",
            }
        },
        {"annotations": {OLD + "ip-allocated-from-pool": "lan"}},
        {"labels": {NEW + "address-pool": "lan"}},
    ],
)
def test_harmless_metadata_gets_no_warning(metadata):
    assert world().apply(received(**metadata)).reasons() == ["IPAllocated"]


@pytest.mark.rule("C-90")
@pytest.mark.parametrize("value", ["10.0.0.5", ""])
def test_overridden_annotation_is_named_with_both_values(value):
    both = {NEW + "loadBalancerIPs": value, OLD + "loadBalancerIPs": "10.0.0.6"}
    text = world().apply(received(annotations=both)).told()[-1]
    assert f'{OLD}loadBalancerIPs ("10.0.0.6") has no effect' in text
    assert f'{NEW}loadBalancerIPs ("{value}")' in text


def test_annotation_written_as_a_label_is_named():
    w = world().apply(received(labels={NEW + "loadBalancerIPs": "10.0.0.6"}))
    assert "move it to metadata.annotations" in w.told()[-1]


@pytest.mark.rule("C-91")
@pytest.mark.parametrize("status", ["", "10.0.0.9"])
@pytest.mark.parametrize(
    ("value", "cause"),
    [
        ('"10.0.0.5"', "it has quotes inside the text; write 10.0.0.5"),
        ("\u201c10.0.0.5\u201d", "QUOTATION MARK"),
        ("${ADDRESS}", "${ADDRESS} is a placeholder"),
        ("{{ .Values.ip }}", "is a placeholder"),
        ("<no value>", "is a placeholder"),
        ("10.0.0.5/24", "it has a prefix length or netmask; write 10.0.0.5"),
        ("10.0.0.5/32,fd01::5/128", "prefix length or netmask; write 10.0.0.5,fd01::5"),
        ("10.0.0.005", "it has leading zeros; write 10.0.0.5"),
        ("10.0.0.5:80", "it has a port; write 10.0.0.5"),
        ("10.0.0.5-10.0.0.6", "it is a range"),
        ("10.0.0.5,", "at the end; write 10.0.0.5"),
        (",10.0.0.5", "extra separator; write 10.0.0.5"),
        ("10.0.0.5;fd01::5", "separator; write 10.0.0.5,fd01::5"),
        ("10.0.0.5 FD01::5", "separator; write 10.0.0.5,FD01::5"),
        ("- 10.0.0.5\n- fd01::5\n", "write 10.0.0.5,fd01::5"),
        ('["10.0.0.5", "fd01::5"]', "brackets; write 10.0.0.5,fd01::5"),
        ("[10.0.0.5]", "it has brackets; write 10.0.0.5"),
        ("10.0.0.5,10.0.0.6", "one IPv4 and one IPv6"),
        ("10.0.0.256", "the largest is 255"),
        ("10.0.5", "has 3 parts"),
        ("my-lb.example.com", "host names are not resolved"),
        ("https://lb.example.com:443/", "lb.example.com is a name"),
        ("null", "contains no address"),
        (" ", "contains no address"),
        pytest.param("1" * 5000, "too long", id="long"),
    ],
)
def test_value_that_cannot_be_parsed_is_explained_with_the_users_prefix(value, cause, status):
    service = make_service(annotations={OLD + "loadBalancerIPs": value}, status=status or ())
    [text] = world().apply(service).told()
    assert cause in text
    assert NEW not in text


@pytest.mark.rule("C-91")
@pytest.mark.parametrize(
    ("fields", "cause"),
    [
        ({"ip": "10.0.0.5 "}, "white space at the end; write 10.0.0.5"),
        ({"ip": " 10.0.0.5"}, "white space at the start; write 10.0.0.5"),
        ({"ip": "10.0.0.5,fd01::5"}, f"request two with the annotation {NEW}loadBalancerIPs"),
        ({"ip": "10.0.0.5,10.0.0.6"}, "write only one"),
        ({"ip": "10.0.0.5", "ips": "10.0.0.5"}, "remove spec.loadBalancerIP"),
        ({"ip": "fd01::5"}, "only an IPv4 cluster IP"),
        ({"ip": "10.0.0.5", "cluster_ips": DUAL}, "is dual-stack"),
        ({"ips": "10.0.0.5,fd01::5", "cluster_ips": DUAL}, '"lan" and "fd01::5" is in pool "six"'),
        ({"ips": "10.0.0.5,fd02::5", "cluster_ips": DUAL}, 'contains "fd02::5": add it'),
        ({"ip": "4.3.2.1"}, 'lan has "10.0.0.0/24"'),
        ({"pool": "six"}, "a range for each of the Service's ipFamilies"),
        ({"pool": ' "LAN" '}, 'did you mean "lan"?'),
        ({"pool": "metallb-system/lan"}, 'did you mean "lan"?'),
        ({"pool": "lan, six"}, "not as a list"),
        ({"pool": "${POOL}"}, "is a placeholder"),
        ({"annotations": {OLD + "address-pool": "x"}}, f"annotation {OLD}address-pool names"),
    ],
)
def test_request_that_is_not_served_names_the_cause(fields, cause):
    assert cause in world().apply(make_service(**fields)).wait_out_delay().told()[-1]


@pytest.mark.rule("C-91")
@pytest.mark.parametrize("line", ["10.0.1.5", "10.0.1.1-9", "10.0.1.1\u201310.0.1.9"])
def test_address_on_a_line_that_cannot_be_parsed_names_the_line(line):
    engine, service = engine_with(pool_object("lan", "${RANGE}")), make_service(ip="10.0.1.5")
    assert 'Invalid pools: "lan"' in engine.converge(service).events[-1].message
    assert engine.set_pools(parse(pool_object("lan", line)).pools) == {service.key}
    [event] = engine.converge(service).events
    assert f'pool "lan", but its line "{line}" cannot be parsed: it has' in event.message


def test_address_added_by_an_invalid_edit_names_the_pool():
    before, after = pool_object("lan", "10.0.0.0/24"), pool_object("lan", "10.0.1.0/24", "x")
    engine = engine_with(before)
    engine.set_pools(parse_pools(PoolObjects(pools=[after]), accepted=parse(before).accepted).pools)
    [event] = engine.converge(make_service(ip="10.0.1.5")).events
    assert 'pool "lan", but its configuration is invalid' in event.message


@pytest.mark.rule("C-91")
@pytest.mark.parametrize(
    ("allocation", "cause"),
    [
        ({"namespaces": ["shop"]}, 'other namespaces ("shop"); add the namespace "default"'),
        ({"namespaceSelectors": [{"matchLabels": {"a": "b"}}]}, "none matches"),
        ({"serviceSelectors": [{"matchLabels": {"a": "b"}}]}, 'labels match "a in (b)"'),
    ],
)
def test_reserved_pool_names_what_it_is_reserved_for(allocation, cause):
    engine = engine_with(pool_object("lan", "10.0.0.0/24", serviceAllocation=allocation))
    for service in (make_service(ip="10.0.0.5"), make_service(pool="lan")):
        assert cause in engine.converge(service).events[0].message
    assert "serviceAllocation" in engine.converge(make_service()).events[0].message


@pytest.mark.rule("C-91")
@pytest.mark.parametrize(
    ("key", "cause"), [("", f"set {OLD}allow-shared-ip"), ("k", "default/svc uses it")]
)
def test_waiting_service_learns_that_the_owner_is_being_deleted(key, cause):
    marks = {OLD + "loadBalancerIPs": "10.0.0.5", OLD + "allow-shared-ip": key}
    w = world().apply(received(annotations=marks)).apply(make_service("next", annotations=marks))
    assert cause in w.told("next")[-1]
    w.apply(received(annotations=marks, deletionTimestamp="2026-01-01T00:00:00Z"))
    assert w.ips() == ["10.0.0.5"]
    assert "default/svc is being deleted" in w.told("next")[-1]
    assert w.delete("svc").ips("next") == ["10.0.0.5"]


def test_owner_that_stays_is_named_before_a_deleted_one():
    first = replace(make_service("a", ip="10.0.0.5", sharing="k"), is_being_deleted=True)
    w = world().apply(first, make_service("b", ip="10.0.0.5", sharing="k", ports=[81]))
    assert "being deleted" not in w.apply(make_service(ip="10.0.0.5")).told()[-1]
