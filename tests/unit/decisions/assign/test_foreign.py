"""An address is free when nobody uses it, not when we have not given it."""

from dataclasses import replace

import pytest
from tests.support.builders import make_key, make_pool, make_service
from tests.support.world import World

from ferrolb.model import parse_address

LAN = make_pool("lan", "10.0.0.0/30")
OTHER = {"lb_class": "example.com/other"}


def world() -> World:
    return World().set_pools(LAN)


def external(name: str, *ips: str, **rest) -> object:
    made = make_service(name, load_balancer=False, **rest)
    return replace(made, external_ips=tuple(parse_address(ip) for ip in ips))


USED = {
    "status of another class": make_service("theirs", status="10.0.0.0", **OTHER),
    "external IP": external("theirs", "10.0.0.0"),
    "cluster IP": make_service("theirs", load_balancer=False, cluster_ips="10.0.0.0"),
}


@pytest.mark.parametrize("used", USED.values(), ids=USED)
def test_address_in_use_elsewhere_is_skipped_until_it_is_free(used):
    w = world().apply(used, make_service("ours"))
    assert w.ips("ours") == ["10.0.0.1"]
    w.delete("theirs")
    assert w.apply(make_service("next")).ips("next") == ["10.0.0.0"]


@pytest.mark.parametrize("used", USED.values(), ids=USED)
def test_address_in_use_elsewhere_is_skipped_from_the_start_on(used):
    w = World()
    w.put(used)
    w.put(make_service("a-first"))
    assert w.set_pools(LAN).ips("a-first") == ["10.0.0.1"]


@pytest.mark.parametrize("used", USED.values(), ids=USED)
def test_holder_keeps_its_address_and_is_told_who_else_has_it(used):
    w = world().apply(make_service("ours")).apply(used)
    assert w.ips("ours") == ["10.0.0.0"]
    assert "Warning AddressInUse" in w.told("ours")[-1]
    assert '"default/theirs"' in w.told("ours")[-1]
    w.forget_history().rerun()
    assert (w.writes, w.events) == ([], [])
    w.delete("theirs")
    assert w.engine.current_events(make_key("ours")) == ()


@pytest.mark.parametrize("used", USED.values(), ids=USED)
def test_restart_takes_no_address_that_stands_elsewhere_too(used):
    w = world().apply(make_service("ours")).apply(used).restart()
    assert w.ips("ours") == ["10.0.0.0"]


def test_who_waits_is_served_when_another_class_lets_go():
    w = World().set_pools(make_pool("one", "10.0.0.0/32"))
    w.apply(make_service("theirs", status="10.0.0.0", **OTHER), make_service("ours"))
    assert w.ips("ours") == []
    w.foreign_write("theirs")
    assert w.ips("ours") == ["10.0.0.0"]


def test_external_ip_asked_for_is_given_with_other_ports_and_a_warning():
    w = world().apply(external("theirs", "10.0.0.2", ports=[443]))
    w.apply(make_service("ours", ip="10.0.0.2", ports=[80]))
    assert w.ips("ours") == ["10.0.0.2"]
    assert w.reasons("ours") == ["IPAllocated", "AddressInUse"]


@pytest.mark.parametrize(
    "used", [external("theirs", "10.0.0.0", ports=[80]), *list(USED.values())[::2]]
)
def test_refusal_of_an_address_asked_for_says_who_has_it(used):
    w = world().apply(used).apply(make_service("ours", ip="10.0.0.0", ports=[80]))
    assert w.ips("ours") == []
    assert '"default/theirs"' in w.told("ours")[0]


def test_own_external_ip_is_nobody_elses():
    ours = replace(make_service("ours", ip="10.0.0.2"), external_ips=(parse_address("10.0.0.2"),))
    w = world().apply(ours)
    assert (w.ips("ours"), w.reasons("ours")) == (["10.0.0.2"], ["IPAllocated"])


@pytest.mark.parametrize(("theirs", "stays"), [(7, False), (9, True)])
def test_of_two_controllers_that_give_one_address_the_later_writer_moves(theirs, stays):
    """Both saw it free; the versions of the two writes show which of them was first."""
    w = world()
    w.put(replace(make_service("ours"), resource_version="5"))
    key = make_key("ours")
    outcome = w.engine.converge(w.services[key])
    written = replace(
        make_service("ours", status="10.0.0.0", from_pool="lan"), resource_version="8"
    )
    w.services[key] = written
    w.queue |= w.engine.on_status_written(written)
    assert outcome.is_changed
    other = make_service("theirs", status="10.0.0.0", **OTHER)
    w.apply(replace(other, resource_version=str(theirs)))
    assert w.ips("ours") == (["10.0.0.0"] if stays else ["10.0.0.1"])


def test_nodes_own_address_is_given_last_and_with_a_warning():
    w = world().set_node("n1", "10.0.0.0", "192.0.2.1")
    w.apply(*(make_service(name) for name in "abcd"))
    assert [w.ips(name) for name in "abcd"] == [
        ["10.0.0.1"],
        ["10.0.0.2"],
        ["10.0.0.3"],
        ["10.0.0.0"],
    ]
    assert w.reasons("a") == ["IPAllocated"]
    assert w.reasons("d") == ["IPAllocated", "AddressInUse"]
    assert 'address of Node "n1"' in w.told("d")[-1]


@pytest.mark.parametrize("requested", [{"ip": "10.0.0.0"}, {"ips": "10.0.0.0"}])
def test_nodes_own_address_is_given_on_request(requested):
    w = world().set_node("n1", "10.0.0.0").apply(make_service(**requested))
    assert w.ips() == ["10.0.0.0"]


def test_node_that_comes_later_is_told_of_and_takes_nothing():
    w = world().apply(make_service()).set_node("n1", "10.0.0.0")
    assert (w.ips(), w.reasons()[-1]) == (["10.0.0.0"], "AddressInUse")
    assert w.set_node("n1").engine.current_events(make_key("svc")) == ()


def test_address_of_a_node_that_is_gone_is_an_address_like_any():
    w = world().set_node("n1", "10.0.0.0").set_node("n1").apply(make_service())
    assert (w.ips(), w.reasons()) == (["10.0.0.0"], ["IPAllocated"])


def test_anycast_address_of_a_nodes_subnet_is_given_last():
    """RFC 4291 section 2.6.1: the address with a zero interface part is the routers'."""
    pools = make_pool("a", "2001:db8:1::/127"), make_pool("b", "2001:db8:2::/127")
    w = World().set_pools(*pools).set_node("n1", "2001:db8:1::9")
    w.apply(*(make_service(name, cluster_ips="fd00::1", pool="a") for name in "xy"))
    w.apply(make_service("z", cluster_ips="fd00::1", pool="b"))
    assert [w.ips(n) for n in "xyz"] == [["2001:db8:1::1"], ["2001:db8:1::"], ["2001:db8:2::"]]
    assert "routers" in w.told("y")[-1]
