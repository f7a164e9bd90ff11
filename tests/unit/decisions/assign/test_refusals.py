"""Each refusal in full: the event, and the verdict that `ferrolb explain` shows."""

from dataclasses import dataclass, field, replace

import pytest
from tests.support.builders import make_pool, make_selector, make_service
from tests.support.pool_rules import ruled_pool, several
from tests.support.world import World

from ferrolb.model import IPFamilyPolicy, Pool, Reason, Service

DUAL = {"cluster_ips": "10.96.0.1,fd00::1", "policy": IPFamilyPolicy.REQUIRE_DUAL_STACK}
ONE, RANGE = "10.0.0.1/32", "10.0.0.0/29"
LOOK = "`kubectl get configurationstates -n metallb-system -o yaml` says why"
IN_USE = 'can\'t change sharing key for "default/svc", address also in use by default/a'
SHARE = "request another address, or set {} to the same value on both to share it"
NEW, OLD = "metallb.io/allow-shared-ip", "metallb.universe.tf/allow-shared-ip"
PINNED = "pool p not compatible for ip assignment"


@dataclass
class Case:
    """The pool p refuses the Service; `verdicts` if the pools say something else than `text`."""

    service: Service
    reason: Reason
    text: str
    cause: str = ""
    pools: list[Pool] = field(default_factory=lambda: [make_pool("p", RANGE)])
    others: list[Service] = field(default_factory=list)
    verdicts: list[tuple[str, Reason, str]] | None = None


def asking(**fields):
    return make_service(ip="10.0.0.1", **fields)


def holder(name="a", **fields):
    return make_service(name, ip="10.0.0.1", **fields)


def outside(*names):
    return [
        *((name, Reason.NOT_IN_POOL, "does not hold the address") for name in names),
        ("bad", Reason.POOL_INVALID, "its configuration is invalid"),
    ]


def mismatch(service, listed, cause):
    text = f"requested loadBalancer IP(s) [{listed}] does not match the ipFamily of the service"
    return Case(service, Reason.FAMILY_MISMATCH, text, cause, verdicts=[])


def single_stack(family):
    return (
        f"the Service has only an {family} cluster IP; request one {family} address, "
        "or change spec.ipFamilies and spec.ipFamilyPolicy"
    )


def dual_stack(annotation):
    return (
        f"the Service is dual-stack; request one IPv4 and one IPv6 address in {annotation}, "
        "or set spec.ipFamilyPolicy to PreferDualStack"
    )


CASES = {
    "invalid pool": Case(
        make_service(pool="bad"),
        Reason.POOL_INVALID,
        "the configuration of address pool bad is invalid",
        LOOK,
        verdicts=[("bad", Reason.POOL_INVALID, "the configuration of address pool bad is invalid")],
    ),
    "full pool": Case(
        make_service(pool="p"),
        Reason.NO_FREE_ADDRESS,
        "no available IPs in pool p",
        pools=[make_pool("p", ONE)],
        others=[holder()],
    ),
    "full family": Case(
        make_service(pool="p"),
        Reason.NO_FREE_ADDRESS,
        "no available IPs in pool p for ipv4 IPFamily",
        pools=[make_pool("p", ONE, "fd01::/126")],
        others=[holder()],
    ),
    "missing family": Case(
        make_service(pool="p", **DUAL),
        Reason.NO_ADDRESS_OF_FAMILY,
        "no available IPs in pool p for dual IPFamily",
        "the pool needs a range for each of the Service's ipFamilies; add the missing one",
    ),
    "address of another pool": Case(
        asking(pool="q"),
        Reason.NOT_REQUESTED,
        'requested loadBalancer IP(s) ["10.0.0.1"] is not compatible with requested address pool q',
        pools=[make_pool("p", RANGE), make_pool("q", "10.1.0.0/24")],
    ),
    "outside the pools": Case(
        make_service(ip="4.3.2.1"),
        Reason.NOT_IN_POOL,
        '"4.3.2.1" is not allowed in config',
        verdicts=outside("p"),
    ),
    "buggy address": Case(
        make_service(ip="10.0.0.0"),
        Reason.NOT_IN_POOL,
        '"10.0.0.0" is not allowed in config',
        '"10.0.0.0" is in address pool "p", whose avoidBuggyIPs leaves out addresses that end in '
        ".0 or .255; request another address",
        pools=[make_pool("p", RANGE, avoid_buggy_ips=True)],
        verdicts=outside("p"),
    ),
    "two pools": Case(
        make_service(ips="10.0.0.1,fd01::1", **DUAL),
        Reason.NOT_IN_POOL,
        '["10.0.0.1" "fd01::1"] is not allowed in config',
        '"10.0.0.1" is in pool "p" and "fd01::1" is in pool "q", but both must come from the same '
        "pool; list both ranges in one pool",
        pools=[make_pool("p", RANGE), make_pool("q", "fd01::/126")],
        verdicts=outside("p", "q"),
    ),
    "IPv6 for IPv4": mismatch(make_service(ip="fd01::1"), '"fd01::1"', single_stack("IPv4")),
    "IPv4 for IPv6": mismatch(asking(cluster_ips="fd00::1"), '"10.0.0.1"', single_stack("IPv6")),
    "one for two": mismatch(asking(**DUAL), '"10.0.0.1"', dual_stack("metallb.io/loadBalancerIPs")),
    "one listed for two": mismatch(
        several(addresses="10.0.0.1", **DUAL), '"10.0.0.1"', dual_stack("ferrolb.io/addresses")
    ),
    "cluster IPs of one family": Case(
        make_service(cluster_ips="10.96.0.1,10.96.0.2"),
        Reason.FAMILY_MISMATCH,
        'IPFamilyForAddresses: same address family ["10.96.0.1" "10.96.0.2"]',
        verdicts=[],
    ),
    "other namespaces": Case(
        asking(),
        Reason.PINNED_ELSEWHERE,
        PINNED,
        'its spec.serviceAllocation reserves it for other namespaces ("x", "y"); '
        'add the namespace "default" there, or use another pool',
        pools=[make_pool("p", RANGE, namespaces=["y", "x"])],
    ),
    "no namespace": Case(
        asking(),
        Reason.PINNED_ELSEWHERE,
        PINNED,
        "its spec.serviceAllocation reserves it for other namespaces (none matches its "
        'namespaceSelectors); add the namespace "default" there, or use another pool',
        pools=[make_pool("p", RANGE, namespaces=[])],
    ),
    "other labels": Case(
        asking(),
        Reason.PINNED_ELSEWHERE,
        PINNED,
        "its spec.serviceAllocation reserves it for Services whose labels match "
        f'"{make_selector(a="b")}"; label this Service, or use another pool',
        pools=[make_pool("p", RANGE, namespaces=["default"], selectors=[make_selector(a="b")])],
    ),
    "excluded": Case(
        asking(),
        Reason.EXCLUDED,
        '"10.0.0.1" is excluded from pool p',
        "request another address, or remove it from ferrolb.io/exclude of the pool",
        pools=[ruled_pool("p", RANGE, exclude="10.0.0.1")],
    ),
    "retired": Case(
        asking(),
        Reason.POOL_RETIRED,
        "pool p is retired",
        "use another pool, or remove its annotation ferrolb.io/retired",
        pools=[ruled_pool("p", RANGE, retired="true")],
    ),
    "other classes": Case(
        make_service(pool="p"),
        Reason.CLASS_NOT_ADMITTED,
        'pool p is only for Services with loadBalancerClass "x"',
        "use another pool, or add this Service's class to ferrolb.io/classes",
        pools=[ruled_pool("p", RANGE, classes="x")],
    ),
    "unreadable rules": Case(
        make_service(pool="p"),
        Reason.RULE_UNREADABLE,
        "pool p assigns nothing while an annotation cannot be read",
        "correct ferrolb.io/exclude and ferrolb.io/retired; the pool's events say how",
        pools=[ruled_pool("p", RANGE, retired="?", exclude="?")],
    ),
    "limit": Case(
        asking(),
        Reason.NAMESPACE_LIMIT,
        'the namespace "default" has reached its limit of 1 in pool p',
        "free or share one of its addresses, or raise ferrolb.io/max-per-namespace of the pool",
        pools=[ruled_pool("p", RANGE, max_per_namespace="1")],
        others=[make_service("a")],
    ),
    "neither shares": Case(
        asking(),
        Reason.ADDRESS_IN_USE,
        IN_USE,
        f"default/a has this address; {SHARE.format(NEW)}",
        others=[holder()],
    ),
    "only the holders share": Case(
        asking(),
        Reason.ADDRESS_IN_USE,
        f"{IN_USE},default/b",
        f'this Service has no annotation {OLD}, default/a has "k"; {SHARE.format(OLD)}',
        others=[holder(annotations={OLD: "k"}), holder("b", sharing="k", ports=[81])],
    ),
    "the holder does not share": Case(
        asking(annotations={OLD: "k"}),
        Reason.SHARING_REFUSED,
        IN_USE,
        f"default/a has no annotation {OLD}; {SHARE.format(OLD)}",
        others=[holder()],
    ),
    "another key": Case(
        asking(sharing="k"),
        Reason.SHARING_REFUSED,
        IN_USE,
        f'the sharing key of this Service is "k", that of default/a is "j"; {SHARE.format(NEW)}',
        others=[holder(annotations={OLD: "j"})],
    ),
    "other backends": Case(
        asking(sharing="k", local=True, selector={"a": "b", "c": "d"}),
        Reason.SHARING_REFUSED,
        IN_USE,
        "both need externalTrafficPolicy Cluster, or Local and the same selector: "
        'this Service has Local and "a=b,c=d", default/a has Cluster',
        others=[holder(sharing="k")],
    ),
    "the same port": Case(
        asking(sharing="k"),
        Reason.PORT_IN_USE,
        'port TCP/80 is already in use on "10.0.0.1"',
        "default/a uses it; choose another port or another address",
        others=[holder(sharing="k")],
    ),
    "the port of a deleted Service": Case(
        asking(sharing="k"),
        Reason.PORT_IN_USE,
        'port TCP/80 is already in use on "10.0.0.1"',
        "default/a is being deleted and keeps the address until it is gone; if this lasts, check "
        "its finalizers: kubectl get service a -n default -o yaml",
        others=[replace(holder(sharing="k"), is_being_deleted=True)],
    ),
    "a cluster IP": Case(
        asking(),
        Reason.ADDRESS_IN_USE,
        IN_USE,
        '"10.0.0.1" is the cluster IP of Service "default/a"; request another address',
        others=[make_service("a", load_balancer=False, cluster_ips="10.0.0.1")],
    ),
    "an external IP": Case(
        asking(),
        Reason.ADDRESS_IN_USE,
        IN_USE,
        '"10.0.0.1" is in spec.externalIPs of Service "default/a"; request another address',
        others=[several("a", load_balancer=False, external="10.0.0.1")],
    ),
    "another class": Case(
        asking(),
        Reason.ADDRESS_IN_USE,
        IN_USE,
        '"10.0.0.1" is in the status of Service "default/a" of another loadBalancerClass; '
        "request another address",
        others=[make_service("a", lb_class="x", status="10.0.0.1")],
    ),
}


def verdicts_of(verdict):
    return [(one.pool, one.reason, one.text) for one in verdict.pools]


@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_a_refusal_names_reason_cause_and_pool(case):
    w = World().set_pools(*case.pools, invalid=["bad"]).apply(*case.others).apply(case.service)
    verdict, told = w.last().verdict, ": ".join(filter(None, [case.text, case.cause]))
    assert (
        w.told()[0] == f'Warning AllocationFailed Failed to allocate IP for "default/svc": {told}'
    )
    assert (verdict.reason, verdict.text, verdict.cause) == (case.reason, case.text, case.cause)
    assert (verdict.explanation, verdict.addresses, verdict.pool) == (told, (), None)
    usual = [("p", case.reason, case.text)]
    assert verdicts_of(verdict) == (usual if case.verdicts is None else case.verdicts)


def test_a_failed_search_says_what_each_pool_lacks_and_what_helps():
    pools = [
        make_pool("full", ONE),
        make_pool("manual", "10.1.0.0/24", auto_assign=False),
        make_pool("pinned", "10.2.0.0/24", namespaces=["x"]),
        make_pool("six", "fd01::/126"),
    ]
    w = World().set_pools(*pools, invalid=["bad"]).apply(holder()).apply(make_service())
    expected = [
        ("full", Reason.NO_FREE_ADDRESS, "no free IPv4 address"),
        ("six", Reason.NO_ADDRESS_OF_FAMILY, "has no IPv4 addresses"),
        ("manual", Reason.NOT_AUTO_ASSIGN, "not for automatic assignment"),
        ("pinned", Reason.PINNED_ELSEWHERE, "pinned to other Services"),
        ("bad", Reason.POOL_INVALID, "its configuration is invalid"),
    ]
    assert verdicts_of(w.last().verdict) == expected
    assert w.last().verdict.explanation == (
        "no available IPs"
        + "".join(f"; {pool}: {text}" for pool, _, text in expected)
        + f" ({LOOK}; spec.serviceAllocation reserves a pinned pool for other namespaces or "
        "labels: add this Service there; a pool with autoAssign: false must be requested by its "
        "name)"
    )


def test_a_success_says_why_it_was_this_pool():
    w = World().set_pools(make_pool("full", ONE), make_pool("p", "10.1.0.0/24"))
    w.apply(holder(), make_service())
    assert verdicts_of(w.last("a").verdict) == [("full", Reason.CHOSEN, "holds the address")]
    verdict = w.last().verdict
    assert (verdict.reason, verdict.text, verdict.cause) == (Reason.CHOSEN, "", "")
    assert verdicts_of(verdict) == [
        ("full", Reason.NO_FREE_ADDRESS, "no free IPv4 address"),
        ("p", Reason.CHOSEN, "first pool that can serve it"),
    ]
    verdict = w.rerun().last().verdict
    assert (verdict.reason, verdict.text, verdict.explanation) == (Reason.KEPT, "", "")
    assert verdicts_of(verdict) == [("p", Reason.KEPT, "holds the address already")]


@pytest.mark.parametrize(
    ("ranges", "policy", "reason", "text"),
    [
        (
            [RANGE, "fd01::/126"],
            IPFamilyPolicy.SINGLE_STACK,
            Reason.FAMILY_MISMATCH,
            "ipFamilyPolicy asks for one family",
        ),
        (
            [RANGE],
            IPFamilyPolicy.REQUIRE_DUAL_STACK,
            Reason.NO_ADDRESS_OF_FAMILY,
            "has no IPv6 addresses",
        ),
        (
            [ONE, "fd01::1/128"],
            IPFamilyPolicy.REQUIRE_DUAL_STACK,
            Reason.NO_FREE_ADDRESS,
            "no free IPv4 or IPv6 address",
        ),
    ],
)
def test_what_a_pool_lacks_for_two_cluster_ips(ranges, policy, reason, text):
    w = World().set_pools(make_pool("p", *ranges)).apply(make_service("a", **DUAL))
    w.apply(make_service(cluster_ips=DUAL["cluster_ips"], policy=policy))
    assert verdicts_of(w.last().verdict) == [("p", reason, text)]


@pytest.mark.parametrize(
    "fields", [{"ip": "10.0.0.1"}, {"ips": "10.0.0.1"}, {"addresses": "10.0.0.1"}]
)
def test_each_way_to_name_an_address_must_agree_with_the_named_pool(fields):
    w = World().set_pools(make_pool("p", RANGE), make_pool("q", "10.1.0.0/24"))
    assert w.apply(several(pool="q", **fields)).last().verdict.reason is Reason.NOT_REQUESTED
