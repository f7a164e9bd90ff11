"""The events of a Service, word for word, each in the situation that causes it."""

from dataclasses import replace
from ipaddress import ip_address, ip_network

import pytest
from tests.support.builders import make_key, make_pool, make_pools, make_service
from tests.support.pool_rules import several
from tests.support.world import World

from ferrolb.decisions.config import explain_address
from ferrolb.model import (
    MAX_ADDRESS_COUNT,
    IPFamilyPolicy,
    MacAddress,
    NodeName,
    PoolName,
    Reason,
    Withheld,
)

LAN = make_pool("lan", "10.0.0.0/24")
FAILED = 'Warning AllocationFailed Failed to allocate IP for "default/svc": '
CLEARED = (
    'Normal ClearAssignment current IP for "default/svc" not allowed by config, '
    "will attempt for new IP assignment: "
)
STATES = "`kubectl get configurationstates -n metallb-system -o yaml`"
NO_POOLS = "no address pools are configured"
LOST = (
    "the CustomResourceDefinition ipaddresspools.metallb.io is missing, or was deleted with all "
    "pools; install it and apply the IPAddressPools"
)
IPS, OLD_IPS = "metallb.io/loadBalancerIPs", "metallb.universe.tf/loadBalancerIPs"
LIST, COUNT = "ferrolb.io/addresses", "ferrolb.io/address-count"


def world(*pools, **settings) -> World:
    return World().set_pools(*pools or [LAN], **settings)


def configure(w: World, *pools, **fields) -> World:
    w.queue |= w.engine.set_pools(replace(make_pools(*pools), **fields))
    return w.run()


def verdict(w: World) -> tuple[Reason, str]:
    return w.last().verdict.reason, w.last().verdict.text


def test_the_last_pool_is_deleted():
    w = world().apply(make_service()).forget_history().set_pools()
    assert (w.told(), verdict(w)) == ([], (Reason.KEPT_FOR_NOW, ""))
    assert w.wait_out_delay().told() == [
        CLEARED + NO_POOLS,
        FAILED + NO_POOLS,
        'Warning NoAddressPool address pools are looked for in the namespace "metallb-system" '
        "only; `kubectl get ipaddresspools -A` shows where there are any. Pools in a ConfigMap, "
        "as before MetalLB 0.13, are not read: create an IPAddressPool",
    ]
    assert verdict(w) == (Reason.NO_POOLS, NO_POOLS)


def test_without_pools_another_balancers_service_is_told_nothing():
    w = World().set_pools().apply(make_service(status="4.3.2.1"))
    assert (w.told(), w.writes, verdict(w)) == ([], [], (Reason.NO_POOLS, ""))


def test_the_definition_of_pools_is_deleted():
    w = configure(world().apply(make_service()).forget_history(), is_incomplete=True)
    message = f'Keeping ["10.0.0.0"] for "default/svc": {LOST}'
    assert w.wait_out_delay().told() == [f"Warning AddressFrozen {message}"]
    assert (w.ips(), w.mark(), verdict(w)) == (["10.0.0.0"], "lan", (Reason.FROZEN, message))


@pytest.mark.parametrize(
    ("pools", "wanted", "is_served"),
    [([], None, False), ([LAN], "gone", False), ([LAN], "lan", True), ([LAN], None, True)],
)
def test_while_pools_may_be_lost_nobody_gets_a_substitute(pools, wanted, is_served):
    w = configure(world(), *pools, is_incomplete=True).apply(make_service(pool=wanted))
    assert bool(w.ips()) is is_served
    if not is_served:
        assert (w.told(), verdict(w)) == ([FAILED + LOST], (Reason.NO_POOLS, LOST))


def test_pools_become_invalid():
    w = world().apply(make_service()).forget_history().set_pools(invalid=["lan", "b"])
    assert w.told() == [
        'Warning AddressFrozen Keeping ["10.0.0.0"] for "default/svc", which no valid address '
        "pool holds, until these address pools are valid: b, lan"
    ]


@pytest.mark.parametrize(
    ("count", "invalid", "tail"),
    [
        (1, [], '. Pool p0 has "10.0.0.0/24"'),
        (0, ["bad"], f'. Invalid pools: "bad" ({STATES} says why)'),
        (1, ["bad"], f'. Invalid pools: "bad" ({STATES} says why). Pool p0 has "10.0.0.0/24"'),
        (5, [], ". Pool " + "; ".join(f'p{n} has "10.0.{n}.0/24"' for n in range(5))),
        (
            6,
            [],
            ". Pool "
            + "".join(f'p{n} has "10.0.{n}.0/24"; ' for n in range(5))
            + "`kubectl get ipaddresspools -n metallb-system` shows all",
        ),
    ],
)
def test_an_address_outside_the_pools_lists_the_first_five(count, invalid, tail):
    pools = [make_pool(f"p{n}", f"10.0.{n}.0/24") for n in range(count)]
    w = World().set_pools(*pools, invalid=invalid).apply(make_service(ip="4.3.2.1"))
    assert w.told()[1:] == [
        'Warning AddressNotInPool no address pool in the namespace "metallb-system" contains '
        '"4.3.2.1": add it to spec.addresses of an IPAddressPool, or request an address from a '
        f"pool{tail}"
    ]


def test_an_address_that_its_pool_withholds():
    withheld = Withheld(prefix=ip_network("10.9.0.0/24"), pool=PoolName("odd"), why="it is odd")
    w = configure(world(), LAN, withheld=(withheld,)).apply(make_service(ip="10.9.0.5"))
    assert w.told() == [
        f'{FAILED}"10.9.0.5" is not allowed in config: it is in address pool "odd", but it is '
        f"odd; {STATES} says more"
    ]


@pytest.mark.parametrize(
    ("service", "told"),
    [
        (
            make_service(pool="lam"),
            "AddressPoolNotFound the annotation metallb.io/address-pool names the address pool "
            '"lam", which does not exist, so the annotation is ignored; did you mean "lan"?',
        ),
        (
            make_service(ip="169.254.7.1"),
            'LinkLocalAddress ["169.254.7.1"] is link-local: only hosts on the same network '
            "segment can reach it",
        ),
        (
            replace(make_service(), legacy_pool_mark="old"),
            'StaleAnnotation the annotation metallb.universe.tf/ip-allocated-from-pool says "old", '
            'but the address is from the address pool "lan": it is a left-over of an earlier '
            "release, remove it",
        ),
    ],
)
def test_a_probable_mistake(service, told):
    w = world(LAN, make_pool("local", "169.254.7.0/24")).apply(service).wait_out_delay()
    assert w.told()[-1] == f"Warning {told}"


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"load_balancer": False}, Reason.NOT_LOAD_BALANCER),
        ({"cluster_ips": ""}, Reason.NO_CLUSTER_IP),
    ],
)
def test_a_service_that_needs_no_address_is_told_nothing(fields, reason):
    w = world().apply(make_service(pool="lam", **fields)).wait_out_delay()
    assert (w.told(), verdict(w)) == ([], (reason, ""))


@pytest.mark.parametrize(("count", "tail"), [(5, ""), (6, "; and 1 more")])
def test_other_uses_of_the_address_are_listed_up_to_five(count, tail):
    w = world().apply(make_service())
    w.apply(*(several(f"e{n}", load_balancer=False, external="10.0.0.0") for n in range(count)))
    uses = "; ".join(
        f'"10.0.0.0" is also in spec.externalIPs of Service "default/e{n}": '
        "traffic to that Service's ports does not come here"
        for n in range(5)
    )
    assert w.told()[-1] == f"Warning AddressInUse {uses}{tail}"


@pytest.mark.parametrize(
    ("ip", "told"),
    [
        (
            "fd01::1",
            'an address of Node "n": its ports that the Service does not use are reachable',
        ),
        ("fd01::", 'the anycast address of the routers in the subnet of Node "n": a router may'),
    ],
)
def test_the_node_that_uses_the_address_is_named(ip, told):
    w = world(make_pool("six", "fd01::/126")).set_node("n", "fd01::1")
    assert (
        f'"{ip}" is also {told}' in w.apply(make_service(ip=ip, cluster_ips="fd00::1")).told()[-1]
    )


def test_two_statuses_show_the_same_addresses():
    w = World()
    for name, age in (("old", 9), ("svc", 0)):
        w.put(several(name, count=2, status="10.0.0.1,10.0.0.2", from_pool="lan", age=age))
    assert (
        'Warning DuplicateAddress "10.0.0.1" was also assigned to default/old, which keeps it; '
        '"10.0.0.2" was also assigned to default/old, which keeps it. The two may not share it, '
        "so it is removed from this Service. The usual causes are a restored backup, and another "
        "program that writes the status"
    ) in w.set_pools(LAN).told()


def test_a_host_uses_the_address():
    w = world().apply(make_service()).forget_history()
    w.queue |= w.engine.set_host(ip_address("10.0.0.0"), MacAddress(b"\x02\0\0\0\0\xbb"))
    assert w.run().told() == [
        "Warning AddressReplaced another host, with MAC address 02:00:00:00:00:bb, already uses "
        '"10.0.0.0", so the Service gets another address. Take that one out of the address pool, '
        "as by ferrolb.io/exclude",
        'Normal IPAllocated Assigned IP ["10.0.0.1"]',
    ]


def test_one_of_several_addresses_is_exchanged():
    w = world().apply(several(addresses="10.0.0.1,10.0.0.2")).forget_history()
    assert w.apply(several(addresses="10.0.0.1,10.0.0.3")).told() == [
        'Normal IPReleased Released IP ["10.0.0.2"]',
        'Normal IPAllocated Assigned additional IP "10.0.0.3"',
    ]


def test_a_service_stops_asking_for_several_addresses():
    w = world().apply(several(count=2)).forget_history()
    assert w.apply(make_service()).told() == ['Normal IPReleased Released IP ["10.0.0.1"]']


def test_all_of_several_addresses_are_exchanged():
    w = world().apply(several(addresses="10.0.0.1,10.0.0.2")).forget_history()
    assert w.apply(several(addresses="10.0.0.3,10.0.0.4")).told() == [
        'Normal IPAllocated Assigned IP ["10.0.0.3" "10.0.0.4"]'
    ]


def test_older_speakers_keep_a_service_from_more_addresses():
    w = world()
    w.engine.set_older_speakers([NodeName("b"), NodeName("a")])
    text = (
        'the speakers on "a", "b" have not reported that they can follow several addresses of one '
        "family"
    )
    cause = (
        "a starting speaker does so within seconds; if these are MetalLB's or an older release's, "
        "finish the upgrade"
    )
    assert w.apply(several(count=2)).told()[1:] == [
        'Warning AddressesMissing the Service asks for more addresses than ["10.0.0.0"]: '
        f"{text}: {cause}"
    ]
    lack = w.last().verdict.shortfall
    assert (lack.text, lack.cause, lack.explanation) == (text, cause, f"{text}: {cause}")
    assert w.engine.waiting_for_speakers() == {make_key("svc")}


def test_dual_stack_is_required_with_one_cluster_ip():
    w = world().apply(make_service(policy=IPFamilyPolicy.REQUIRE_DUAL_STACK))
    text = "Service requires dual stack but not enough clusterips [10.96.0.1]"
    assert w.told() == [f"Warning not enough clusterips {text}"]
    assert verdict(w) == (Reason.NOT_ENOUGH_CLUSTER_IPS, text)


def test_cluster_ips_of_one_family_leave_the_status_alone():
    w = world().apply(
        make_service(cluster_ips="10.96.0.1,10.96.0.2", status="10.0.0.1", from_pool="x")
    )
    text = 'IPFamilyForAddresses: same address family ["10.96.0.1" "10.96.0.2"]'
    assert w.told() == [
        "Warning noclusterIPsIPFamily Failed to retrieve ClusterIPs IPFamily for "
        f'["10.96.0.1" "10.96.0.2"] 10.96.0.1: {text}'
    ]
    assert (w.writes, verdict(w)) == ([], (Reason.FAMILY_MISMATCH, text))


def listing(count: int) -> str:
    return ",".join(f"10.0.0.{end}" for end in range(count))


def both(name: str):
    return make_service(annotations={LIST: "10.0.0.1", name: "10.0.0.2"})


UNREADABLE = [
    (both(IPS), f"service can not have both {LIST} and {IPS}: remove {IPS}"),
    (both(OLD_IPS), f"service can not have both {LIST} and {OLD_IPS}: remove {OLD_IPS}"),
    (
        several(addresses="10.0.0.1", ip="10.0.0.2"),
        f"service can not have both {LIST} and spec.loadBalancerIP: remove spec.loadBalancerIP",
    ),
    (
        make_service(ip="10.0.0.1", annotations={OLD_IPS: "10.0.0.2"}),
        f"service can not have both {OLD_IPS} and svc.Spec.LoadBalancerIP: "
        "remove spec.loadBalancerIP",
    ),
    (
        make_service(ip="10.0.0.1, fd01::1"),
        'invalid spec.loadBalancerIP "10.0.0.1, fd01::1": this field takes one address; '
        f"request two with the annotation {IPS}",
    ),
    *(
        (
            several(count=n),
            f'invalid {COUNT}: "{n}": write a whole number from 1 to {MAX_ADDRESS_COUNT}',
        )
        for n in (0, MAX_ADDRESS_COUNT + 1, "two")
    ),
    *(
        (several(addresses=text), f'invalid {LIST}: "{text}": list each address by itself')
        for text in ("10.0.0.0/30", "10.0.0.1-10.0.0.3")
    ),
    (
        several(addresses=listing(3), count=2),
        f"{LIST} has more addresses of one family than {COUNT} allows: raise the count to 3, "
        "or remove it",
    ),
    (
        several(addresses=listing(MAX_ADDRESS_COUNT + 1)),
        f"{LIST} has more addresses of one family than the limit of {MAX_ADDRESS_COUNT}: "
        "remove some",
    ),
]


@pytest.mark.parametrize(("service", "error"), UNREADABLE)
def test_a_request_that_cannot_be_read(service, error):
    w = world().apply(service)
    assert (w.told(), w.last().verdict.reason) == ([FAILED + error], Reason.BAD_REQUEST)
    w = world().apply(make_service()).forget_history().apply(service)
    message = f"invalid requested loadbalancer IPs: {error}"
    assert (w.told(), w.ips()) == ([f"Warning LoadBalancerFailed {message}"], ["10.0.0.0"])
    kept = w.last().verdict
    assert (kept.reason, kept.explanation) == (Reason.BAD_REQUEST, message)
    assert kept.text
    assert error.replace(OLD_IPS, IPS).startswith(kept.text.replace(OLD_IPS, IPS))


def test_a_mistyped_address_in_a_list_is_explained():
    (told,) = world().apply(several(addresses="10.0.0.1,10.0.0.256")).told()
    assert told == f'{FAILED}invalid {LIST}: "10.0.0.256": {explain_address("10.0.0.256")}'
