"""Which address one Service gets, keeps or loses, and its events."""

from typing import Any

import pytest
from tests.support.builders import make_key, make_pool, make_service
from tests.support.world import World

from ferrolb.model import IPFamilyPolicy, ServiceKey

REQUIRE = IPFamilyPolicy.REQUIRE_DUAL_STACK
FAILED = 'Warning AllocationFailed Failed to allocate IP for "default/svc": '
V6_CLUSTER = "fd00::1"
BY_NAME = "a pool with autoAssign: false must be requested by its name"
NO_NAMES = "is a name, and host names are not resolved"
LIKE = "write an address like 192.168.1.10 or 2001:db8::10"
ONE_OF_EACH = (
    "write one, or one IPv4 and one IPv6 address; "
    "ferrolb.io/addresses requests several of one family"
)
NOT_IN_POOL = (
    'Warning AddressNotInPool no address pool in the namespace "metallb-system" contains '
    '"4.3.2.1": add it to spec.addresses of an IPAddressPool, or request an address from a pool. '
    'Pool pool has "10.0.0.0/24", "1000::/64"'
)


def world(*pools) -> World:
    return World().set_pools(*(pools or (make_pool("pool", "10.0.0.0/24", "1000::/64"),)))


def legacy(**marks: str) -> dict[str, str]:
    return {f"metallb.universe.tf/{name.replace('_', '-')}": v for name, v in marks.items()}


@pytest.mark.rule("S-1")
def test_deleting_a_service_without_address_changes_nothing():
    engine = world().engine
    engine.pools_touched()
    assert engine.forget(ServiceKey("default", "never-seen")) == frozenset()
    assert engine.pools_touched() == frozenset()


@pytest.mark.rule("S-2")
@pytest.mark.parametrize("cluster_ips", ["10.96.0.1", ""])
def test_other_type_without_status_is_untouched(cluster_ips):
    w = world().apply(make_service(load_balancer=False, cluster_ips=cluster_ips))
    assert (w.writes, w.told()) == ([], [])


@pytest.mark.rule("S-2")
def test_former_load_balancer_loses_its_status():
    w = world().apply(make_service())
    assert w.ips() == ["10.0.0.0"]
    w.forget_history().apply(make_service(load_balancer=False))
    assert (w.ips(), w.mark(), w.told()) == ([], None, [])
    assert w.usage("pool").assigned == 0


@pytest.mark.rule("S-2")
def test_leftover_status_of_another_type_is_removed_after_a_restart():
    w = World()
    w.put(make_service(load_balancer=False, status="10.0.0.9", from_pool="pool"))
    w.set_pools(make_pool())
    assert (w.ips(), w.mark()) == ([], None)


@pytest.mark.rule("S-3")
def test_first_free_address_of_an_auto_assign_pool_is_given():
    w = world(make_pool("a", "10.1.0.0/24", auto_assign=False), make_pool("b", "10.2.0.0/24"))
    w.apply(make_service())
    assert (w.ips(), w.mark()) == (["10.2.0.0"], "b")
    assert w.told() == ['Normal IPAllocated Assigned IP ["10.2.0.0"]']


@pytest.mark.rule("S-3")
def test_pools_without_auto_assign_are_never_used():
    w = world(make_pool("a", "10.1.0.0/24", auto_assign=False)).apply(make_service())
    assert w.ips() == []
    assert w.told() == [FAILED + f"no available IPs; a: not for automatic assignment ({BY_NAME})"]


@pytest.mark.rule("S-4")
@pytest.mark.parametrize("local", [False, True])
@pytest.mark.parametrize("auto_assign", [False, True])
@pytest.mark.parametrize("form", ["spec", "annotation", "legacy annotation"])
def test_requested_ip_is_assigned(form, auto_assign, local):
    forms: dict[str, dict[str, Any]] = {
        "spec": {"ip": "10.0.0.77"},
        "annotation": {"ips": " 10.0.0.77 "},
        "legacy annotation": {"annotations": legacy(loadBalancerIPs="10.0.0.77")},
    }
    w = world(make_pool(auto_assign=auto_assign)).apply(make_service(local=local, **forms[form]))
    assert (w.ips(), w.mark()) == (["10.0.0.77"], "pool")


@pytest.mark.rule("S-5")
def test_load_balancer_ip_together_with_the_annotation_is_refused():
    w = world().apply(make_service(ip="10.0.0.1", ips="10.0.0.1"))
    text = "service can not have both metallb.io/loadBalancerIPs and svc.Spec.LoadBalancerIP"
    assert (w.writes, w.told()) == ([], [FAILED + text + ": remove spec.loadBalancerIP"])


@pytest.mark.rule("S-6")
@pytest.mark.parametrize(
    ("request_", "text"),
    [
        ({"ip": "please"}, f'invalid spec.loadBalancerIP "please": please {NO_NAMES}; {LIKE}'),
        (
            {"ip": " 10.0.0.1"},
            'invalid spec.loadBalancerIP " 10.0.0.1": it has white space at the start; '
            "write 10.0.0.1",
        ),
        (
            {"ips": "10.0.0.1,x"},
            f'invalid metallb.io/loadBalancerIPs: "10.0.0.1,x": x {NO_NAMES}; {LIKE}',
        ),
        (
            {"ips": "10.0.0.1,"},
            'invalid metallb.io/loadBalancerIPs: "10.0.0.1,": '
            "it has a comma or semicolon at the end; write 10.0.0.1",
        ),
        (
            {"annotations": legacy(loadBalancerIPs="010.0.0.1")},
            'invalid metallb.universe.tf/loadBalancerIPs: "010.0.0.1": '
            "it has leading zeros; write 10.0.0.1",
        ),
    ],
)
def test_unparsable_request_is_refused(request_, text):
    w = world().apply(make_service(**request_))
    assert (w.writes, w.told()) == ([], [FAILED + text])


@pytest.mark.rule("S-7")
def test_ip_outside_requested_pool_is_refused():
    w = world(make_pool("a", "10.1.0.0/24"), make_pool("b", "10.2.0.0/24"))
    w.apply(make_service(pool="a", ip="10.2.0.5"))
    text = 'requested loadBalancer IP(s) ["10.2.0.5"] is not compatible with requested '
    assert (w.writes, w.told()) == ([], [FAILED + text + "address pool a"])
    w.apply(make_service("other", ip="10.2.0.5"))
    assert w.ips("other") == ["10.2.0.5"]


@pytest.mark.rule("S-8")
def test_two_ips_of_one_family_are_refused():
    w = world().apply(make_service(ips="10.0.0.1,10.0.0.2"))
    text = 'IPFamilyForAddresses: same address family ["10.0.0.1" "10.0.0.2"]'
    assert (w.writes, w.told()) == ([], [f"{FAILED}{text}: it has 2 addresses; {ONE_OF_EACH}"])


@pytest.mark.rule("S-8")
def test_three_ips_are_refused():
    w = world().apply(make_service(ips="10.0.0.1,10.0.0.2,1000::1"))
    text = 'IPFamilyForAddresses: invalid ips length 3 ["10.0.0.1" "10.0.0.2" "1000::1"]'
    assert w.told() == [f"{FAILED}{text}: it has 3 addresses; {ONE_OF_EACH}"]


@pytest.mark.rule("S-9")
def test_new_request_outside_all_pools_costs_the_address():
    w = world().apply(make_service()).forget_history().apply(make_service(ip="4.3.2.1"))
    assert (w.ips(), w.mark()) == ([], None)
    assert w.told() == [FAILED + '"4.3.2.1" is not allowed in config', NOT_IN_POOL]


@pytest.mark.rule("S-10")
@pytest.mark.parametrize("prefix", ["metallb.io/", "metallb.universe.tf/"])
def test_changed_pool_annotation_moves_the_service(prefix):
    w = world(make_pool("a", "10.1.0.0/24"), make_pool("b", "10.2.0.0/24", auto_assign=False))
    w.apply(make_service(annotations={prefix + "address-pool": "b"}))
    assert (w.ips(), w.mark()) == (["10.2.0.0"], "b")
    w.apply(make_service(annotations={prefix + "address-pool": "a"}))
    assert (w.ips(), w.mark()) == (["10.1.0.0"], "a")
    assert w.told() == [
        'Normal IPAllocated Assigned IP ["10.2.0.0"]',
        'Normal IPAllocated Assigned IP ["10.1.0.0"]',
    ]


@pytest.mark.rule("S-11")
def test_unknown_pool_falls_back_to_automatic_assignment():
    w = world().apply(make_service(pool="nowhere"))
    assert (w.wait(1.75).ips(), w.reasons()) == ([], [])
    assert (w.wait(0.25).ips(), w.mark()) == (["10.0.0.0"], "pool")
    assert w.wait_out_delay().reasons() == ["IPAllocated", "AddressPoolNotFound"]
    assert w.ips() == ["10.0.0.0"]
    w.forget_history().rerun().wait_out_delay()
    assert (w.writes, w.events) == ([], [])


@pytest.mark.rule("S-11")
def test_unknown_pool_does_not_hinder_a_requested_ip():
    w = world().apply(make_service(pool="nowhere", ip="10.0.0.9"))
    assert w.ips() == ["10.0.0.9"]


@pytest.mark.rule("S-11")
def test_service_moves_when_the_pool_it_names_is_created():
    a, b = make_pool("a", "10.1.0.0/24"), make_pool("b", "10.2.0.0/24")
    w = world(a).apply(make_service(pool="b")).wait(2)
    assert w.mark() == "a"
    w.forget_history().set_pools(a, b)
    assert w.mark() == "a"
    w.wait_out_delay()
    assert (w.ips(), w.mark()) == (["10.2.0.0"], "b")
    w.set_pools(a).wait_out_delay()
    assert (w.ips(), w.mark()) == ([], "b")


@pytest.mark.rule("S-12")
def test_foreign_address_in_the_status_is_replaced():
    w = world()
    w.apply(make_service(status="1.2.3.4"))
    assert w.ips() == ["10.0.0.0"]
    assert w.told() == [
        'Normal ClearAssignment current IP for "default/svc" not allowed by config, '
        'will attempt for new IP assignment: "1.2.3.4" is not allowed in config',
        'Normal IPAllocated Assigned IP ["10.0.0.0"]',
    ]


@pytest.mark.rule("S-13")
def test_hostname_and_foreign_address_give_way_to_one_proper_entry():
    w = world().apply(make_service(hostnames=["lb.example"], status="1.2.3.4"))
    assert w.ips() == ["10.0.0.0"]
    w.apply(
        make_service(
            "dual",
            cluster_ips="10.96.0.2,fd00::2",
            policy=REQUIRE,
            hostnames=["lb.example"],
            status="1000::5",
        )
    )
    assert w.ips("dual") == ["10.0.0.1", "1000::5"]


@pytest.mark.rule("S-13")
def test_hostname_beside_a_legal_address_is_removed():
    w = world().apply(make_service(hostnames=["lb.example"], status="10.0.0.5"))
    assert w.wait_out_delay().ips() == ["10.0.0.5"]


@pytest.mark.rule("S-14")
def test_service_without_cluster_ip_gets_no_address_and_no_event():
    w = world().apply(make_service(cluster_ips=""))
    assert (w.writes, w.told()) == ([], [])


@pytest.mark.rule("S-14")
def test_losing_the_cluster_ip_costs_the_address_silently():
    w = world().apply(make_service()).forget_history().apply(make_service(cluster_ips=""))
    assert (w.ips(), w.told()) == ([], [])


@pytest.mark.rule("S-15")
@pytest.mark.parametrize("form", ["ip", "ips"])
@pytest.mark.parametrize(
    ("cluster_ips", "family", "asked"),
    [("10.96.0.1", "IPv4", "1000::5"), (V6_CLUSTER, "IPv6", "10.0.0.5")],
)
def test_request_of_the_other_family_is_refused(cluster_ips, family, asked, form):
    w = world().apply(make_service(cluster_ips=cluster_ips, **{form: asked}))
    text = f'requested loadBalancer IP(s) ["{asked}"] does not match the ipFamily of the service'
    advice = (
        f": the Service has only an {family} cluster IP; request one {family} address, "
        "or change spec.ipFamilies and spec.ipFamilyPolicy"
    )
    assert (w.writes, w.told()) == ([], [FAILED + text + advice])


@pytest.mark.rule("S-16")
@pytest.mark.parametrize(
    ("cluster_ips", "status", "given"),
    [("10.96.0.1", "1000::5", "10.0.0.0"), (V6_CLUSTER, "10.0.0.5", "1000::")],
)
def test_status_of_the_wrong_family_is_replaced_without_warning(cluster_ips, status, given):
    w = world().apply(make_service(cluster_ips=cluster_ips, status=status))
    assert w.ips() == [given]
    assert w.reasons() == ["IPAllocated"]


@pytest.mark.rule("S-17")
def test_of_three_addresses_in_the_status_the_first_stays():
    w = world().apply(make_service(status="10.0.0.7,10.0.0.8,1000::1"))
    assert w.ips() == ["10.0.0.7"]
    listed = '["10.0.0.7" "10.0.0.8" "1000::1"]'
    assert w.told() == [
        'Normal IPAllocated Assigned IP ["10.0.0.7"]',
        f"Warning nolbIPsIPFamily Failed to retrieve LBIPs IPFamily for {listed}: "
        f"IPFamilyForAddresses: invalid ips length 3 {listed}",
    ]


@pytest.mark.rule("S-17")
def test_garbage_in_the_status_is_replaced():
    w = world().apply(make_service(status=["garbage"]))
    assert w.ips() == ["10.0.0.0"]
    assert 'IPFamilyForAddresses: Invalid address ["garbage"]' in w.told()[-1]


@pytest.mark.rule("S-18", "C-16")
@pytest.mark.parametrize("bad", [{"ip": "x"}, {"ips": "x"}, {"ip": "10.0.0.3", "ips": "10.0.0.3"}])
def test_invalid_request_keeps_the_address(bad):
    w = world().apply(make_service()).forget_history().apply(make_service(**bad))
    w.wait_out_delay()
    assert (w.ips(), w.mark()) == (["10.0.0.0"], "pool")
    assert w.reasons() == ["LoadBalancerFailed"]
    assert w.told()[0].startswith("Warning LoadBalancerFailed invalid requested loadbalancer IPs: ")
    w.forget_history().rerun()
    assert (w.writes, w.events) == ([], [])


@pytest.mark.rule("S-18")
def test_invalid_request_does_not_keep_an_illegal_address():
    w = world().apply(make_service(status="1.2.3.4", from_pool="gone", ip="x")).rerun()
    assert w.ips() == []
    assert w.reasons() == ["ClearAssignment", "LoadBalancerFailed", "AllocationFailed"]


@pytest.mark.rule("S-18", "C-73")
def test_invalid_request_leaves_the_address_of_another_load_balancer():
    w = world().apply(make_service(status="1.2.3.4", ip="x")).wait_out_delay().rerun()
    assert (w.ips(), w.writes, w.reasons()) == (["1.2.3.4"], [], ["LoadBalancerFailed"])


# the examples of OpenShift's documentation


@pytest.mark.rule("REQ-2", "REQ-3")
def test_requested_ip_together_with_its_pool_is_given():
    w = world(make_pool("doc-example", "192.168.100.0/24"))
    marks = {"metallb.universe.tf/address-pool": "doc-example"}
    w.apply(make_service(ip="192.168.100.5", annotations=marks, ports=[8080]))
    assert w.ips() == ["192.168.100.5"]


@pytest.mark.rule("REQ-4", "REQ-6", "REQ-7")
def test_refused_service_is_pending_with_the_documented_event():
    w = world().apply(make_service("invalid-request", ip="4.3.2.1"))
    assert w.ips("invalid-request") == []
    assert w.told("invalid-request") == [
        "Warning AllocationFailed Failed to allocate IP for "
        '"default/invalid-request": "4.3.2.1" is not allowed in config',
        NOT_IN_POOL,
    ]


@pytest.mark.rule("REQ-9", "REQ-10")
def test_named_pool_is_used_and_an_unknown_one_ignored():
    w = world(make_pool("auto"), make_pool("doc-example", "192.168.100.0/24", auto_assign=False))
    w.apply(make_service("named", annotations=legacy(address_pool="doc-example")))
    w.apply(make_service("unknown", annotations=legacy(address_pool="no-such"))).wait(2)
    assert (w.ips("named"), w.ips("unknown")) == (["192.168.100.0"], ["10.0.0.0"])


@pytest.mark.rule("REQ-11", "REQ-12")
def test_automatic_assignment_needs_no_annotation():
    assert world().apply(make_service()).ips() == ["10.0.0.0"]


@pytest.mark.rule("REQ-13")
def test_services_do_not_share_by_default():
    w = world().apply(make_service("a", ip="10.0.0.1", ports=[80]))
    w.apply(make_service("b", ip="10.0.0.1", ports=[443]))
    assert w.ips("b") == []
    assert w.told("b") == [
        'Warning AllocationFailed Failed to allocate IP for "default/b": '
        'can\'t change sharing key for "default/b", address also in use by default/a: '
        "default/a has this address; request another address, or set metallb.io/allow-shared-ip "
        "to the same value on both to share it"
    ]


@pytest.mark.rule("REQ-14", "REQ-15", "REQ-16", "REQ-18", "REQ-19")
def test_pair_shares_the_address():
    w = world(make_pool("doc-example", "172.31.249.0/24"))
    marks = legacy(address_pool="doc-example", allow_shared_ip="web-server-svc")
    for name, port in (("service-http", 80), ("service-https", 443)):
        w.apply(make_service(name, ip="172.31.249.7", annotations=marks, ports=[port]))
    assert w.ips("service-http") == w.ips("service-https") == ["172.31.249.7"]
    assert w.usage("doc-example").assigned == 1
    assert w.usage("doc-example").services == 2


@pytest.mark.rule("REQ-16")
def test_sharing_needs_different_ports():
    w = world().apply(make_service("a", ip="10.0.0.1", sharing="k", ports=[80]))
    w.apply(make_service("b", ip="10.0.0.1", sharing="k", ports=[443, 80]))
    assert w.told("b") == [
        'Warning AllocationFailed Failed to allocate IP for "default/b": port TCP/80 is already '
        'in use on "10.0.0.1": default/a uses it; choose another port or another address'
    ]


@pytest.mark.rule("REQ-17")
@pytest.mark.parametrize(
    ("local", "selectors", "shares"),
    [
        (True, ({"app": "x"}, {"app": "x"}), True),
        (True, ({"app": "x"}, {"app": "y"}), False),
        (False, ({"app": "x"}, {"app": "y"}), True),
        (True, ({}, {}), True),
    ],
)
def test_local_policy_needs_equal_selectors(local, selectors, shares):
    w = world()
    for name, port, selector in (("a", 80, selectors[0]), ("b", 443, selectors[1])):
        w.apply(
            make_service(
                name, ip="10.0.0.1", sharing="k", ports=[port], local=local, selector=selector
            )
        )
    assert w.ips("b") == (["10.0.0.1"] if shares else [])


@pytest.mark.rule("REQ-15")
@pytest.mark.parametrize(("key", "shares"), [("one", True), ("other", False)])
def test_sharing_needs_one_key_but_not_one_namespace(key, shares):
    w = world().apply(make_service("ns1/a", ip="10.0.0.1", sharing="one", ports=[80]))
    w.apply(make_service("ns2/b", ip="10.0.0.1", sharing=key, ports=[443]))
    assert w.ips("ns2/b") == (["10.0.0.1"] if shares else [])


@pytest.mark.rule("REQ-18")
def test_services_share_also_without_asking_for_the_address():
    w = world().apply(
        make_service("a", sharing="k", ports=[80]), make_service("b", sharing="k", ports=[443])
    )
    assert w.ips("a") == ["10.0.0.0"]
    assert w.ips("b") == ["10.0.0.0"]


@pytest.mark.rule("REQ-20")
def test_tcp_and_udp_share_one_port_number():
    w = world()
    for name, port in (("dns-tcp", "TCP/53"), ("dns-udp", "UDP/53")):
        w.apply(
            make_service(name, ip="10.0.0.53", sharing="dns", ports=[port], selector={"app": "d"})
        )
    assert w.ips("dns-tcp") == w.ips("dns-udp") == ["10.0.0.53"]


@pytest.mark.rule("REQ-27")
def test_refusal_event_is_current_until_the_request_is_fixed():
    w = world().apply(make_service(ip="4.3.2.1"))
    key = make_key("svc")
    reasons = [event.reason for event in w.engine.current_events(key)]
    assert reasons == ["AllocationFailed", "AddressNotInPool"]
    w.apply(make_service(ip="10.0.0.1"))
    assert w.engine.current_events(key) == ()


# behaviour around the scenario rules


def test_annotation_under_the_stable_name_wins_even_when_empty():
    w = world(make_pool("a", "10.1.0.0/24"), make_pool("b", "10.2.0.0/24"))
    marks = {"metallb.io/address-pool": "", "metallb.universe.tf/address-pool": "b"}
    assert w.apply(make_service(annotations=marks)).ips() == ["10.1.0.0"]


def test_malformed_cluster_ip_keeps_the_address_in_the_status():
    w = world().apply(make_service(cluster_ips=["x"], status="10.0.0.5", from_pool="pool"))
    w.wait_out_delay()
    assert (w.ips(), w.writes) == (["10.0.0.5"], [])
    assert w.told() == [
        'Warning noclusterIPsIPFamily Failed to retrieve ClusterIPs IPFamily for ["x"] x: '
        'IPFamilyForAddresses: Invalid address ["x"]'
    ]
    w.apply(make_service("other", ip="10.0.0.5"))
    assert w.ips("other") == []


def test_malformed_cluster_ip_gets_no_address():
    w = world().apply(make_service(cluster_ips=["x"]))
    assert w.told() == [FAILED + 'IPFamilyForAddresses: Invalid address ["x"]']


def test_pass_without_change_repeats_the_current_events():
    w = world().apply(make_service(ip="4.3.2.1")).forget_history().rerun()
    assert (w.writes, w.events) == ([], [])
    assert w.last().is_repeat
    assert w.last().events == w.engine.current_events(make_key("svc"))


@pytest.mark.rule("C-18")
def test_failed_automatic_search_names_every_pool():
    w = world(
        make_pool("full", "10.0.0.0/32"),
        make_pool("manual", "10.1.0.0/24", auto_assign=False),
        make_pool("pinned", "10.2.0.0/24", namespaces=["team"]),
        make_pool("six", "1000::/64"),
    ).apply(make_service("first"), make_service())
    assert w.told() == [
        FAILED + "no available IPs; full: no free IPv4 address; six: has no IPv4 addresses; "
        "manual: not for automatic assignment; pinned: pinned to other Services "
        "(spec.serviceAllocation reserves a pinned pool for other namespaces or labels: "
        f"add this Service there; {BY_NAME})"
    ]


@pytest.mark.rule("C-18")
def test_message_is_cut_at_a_kilobyte():
    pools = [make_pool(f"pool-{n:03}", f"10.0.{n}.0/24", auto_assign=False) for n in range(99)]
    w = world(*pools).apply(make_service())
    message = w.last().events[0].message
    assert len(message.encode()) == 1024
    assert len(w.last().verdict.pools) == 99


@pytest.mark.rule("C-18")
def test_hostile_request_does_not_grow_the_message():
    w = world().apply(make_service(ips="é" * 100_000))
    shown = "é" * 128 + "..."
    text = f'invalid metallb.io/loadBalancerIPs: "{shown}": it is too long; {LIKE}'
    assert w.told() == [FAILED + text]


@pytest.mark.rule("C-33")
def test_service_without_any_pool_gets_an_event():
    w = World().set_pools().apply(make_service())
    assert w.told() == [
        FAILED + "no address pools are configured",
        'Warning NoAddressPool address pools are looked for in the namespace "metallb-system" '
        "only; `kubectl get ipaddresspools -A` shows where there are any. Pools in a ConfigMap, "
        "as before MetalLB 0.13, are not read: create an IPAddressPool",
    ]


@pytest.mark.parametrize(
    ("lb_class", "of_service", "is_handled"),
    [("", None, True), ("", "x", False), ("x", None, False), ("x", "x", True), ("x", "y", False)],
)
def test_load_balancer_class_filter(lb_class, of_service, is_handled):
    w = World(lb_class=lb_class).set_pools(make_pool())
    w.apply(make_service(lb_class=of_service, status="1.2.3.4"))
    assert w.ips() == (["10.0.0.0"] if is_handled else ["1.2.3.4"])
    assert bool(w.writes) is is_handled


def test_service_that_loses_its_class_with_its_type_is_released():
    w = World(lb_class="x").set_pools(make_pool("pool", "10.0.0.0/32"))
    w.apply(make_service(lb_class="x"), make_service("waiting", lb_class="x"))
    w.apply(make_service(load_balancer=False))
    assert (w.ips(), w.mark()) == ([], None)
    assert w.ips("waiting") == ["10.0.0.0"]


def test_status_of_another_class_controller_is_left_alone():
    w = World(lb_class="x").set_pools(make_pool()).apply(make_service(lb_class="x"))
    w.services[make_key("svc")] = make_service(lb_class="y", status="1.2.3.4")
    w.forget_history().rerun()
    assert (w.ips(), w.writes) == (["1.2.3.4"], [])
    assert w.usage("pool").assigned == 0


def test_request_for_v6_then_v4_is_written_v4_first():
    w = world().apply(
        make_service(cluster_ips="10.96.0.1,fd00::1", policy=REQUIRE, ips="1000::7,10.0.0.7")
    )
    assert w.ips() == ["10.0.0.7", "1000::7"]
