"""The rules that MetalLB's own layer 2 tests pin down, as far as `announce` decides them."""

import json
from dataclasses import replace
from ipaddress import ip_address

import pytest
from tests.support.announcing import (
    A_WINS,
    B_WINS,
    A,
    B,
    C,
    ad,
    answers,
    ends,
    leader,
    make_node,
    match,
    prefer,
    rules_of,
)
from tests.support.announcing import make_view as view
from tests.support.builders import make_pool, make_service

from ferrolb.decisions.announce import (
    Announce,
    NodeRule,
    Withhold,
    WithholdReason,
    decide,
    node_matters,
)
from ferrolb.model import Endpoints, InterfaceRule, Node, PoolName
from ferrolb.platform.kube import decode_endpoint_slice, endpoints_from

NOT_OWNER, NO_AD = "notOwner", "noMatchingAdvertisement"
LOCAL_A = make_service(status=A_WINS, local=True)
LOCAL_B = make_service(status=B_WINS, local=True)
CLUSTER_B = make_service(status=B_WINS)


# Election and endpoints


@pytest.mark.rule("R-1")
@pytest.mark.parametrize("service", [LOCAL_A, LOCAL_B])
def test_policy_local_announces_from_the_only_node_with_endpoints(service):
    assert answers(view(ad()), service, ends(A)) == {A: "announces", B: NOT_OWNER}
    assert answers(view(ad()), service, ends(B)) == {A: NOT_OWNER, B: "announces"}
    assert leader(view(ad()), service, ends(A, B)) == (A if service is LOCAL_A else B)


@pytest.mark.rule("R-2")
@pytest.mark.parametrize("service", [LOCAL_A, CLUSTER_B])
def test_nobody_announces_without_a_usable_endpoint(service):
    assert answers(view(ad()), service, Endpoints()) == {A: NOT_OWNER, B: NOT_OWNER}


READY, UNREADY = {"ready": True}, {"ready": False}


def slices(*per_slice):
    """Make endpoints of slices, each of pairs (node, conditions)."""
    return endpoints_from(
        decode_endpoint_slice(
            json.dumps(
                {
                    "metadata": {"name": f"web-{number}", "namespace": "default"},
                    "ports": [{"port": 8080}],
                    "endpoints": [{"nodeName": n, "conditions": c} for n, c in pairs],
                }
            ).encode()
        )
        for number, pairs in enumerate(per_slice)
    )


def order(service, endpoints):
    return decide(service, endpoints, view(ad()), node=A).verdict.order


@pytest.mark.rule("R-1")
def test_number_of_endpoints_on_a_node_does_not_matter():
    one_each = slices([(A, READY), (B, READY)])
    two_on_a = slices([(A, READY), (A, READY), (B, READY)])
    assert order(LOCAL_B, one_each) == order(LOCAL_B, two_on_a) == (B, A)


@pytest.mark.rule("R-3")
def test_only_nodes_with_a_usable_endpoint_are_candidates():
    assert order(LOCAL_B, slices([(A, READY), (B, UNREADY)])) == (A,)
    assert order(LOCAL_B, slices([(A, READY), (B, UNREADY), (B, READY)])) == (B, A)


@pytest.mark.rule("R-4")
@pytest.mark.parametrize(
    "conditions", [{"ready": False, "serving": True}, {"ready": True, "serving": False}]
)
def test_ready_or_serving_endpoint_keeps_its_node_a_candidate(conditions):
    assert order(LOCAL_B, slices([(A, READY), (B, conditions)])) == (B, A)
    assert order(LOCAL_B, slices([(A, READY), (B, {"ready": False, "serving": False})])) == (A,)


@pytest.mark.rule("R-5")
def test_endpoint_slices_of_a_service_are_merged():
    assert order(LOCAL_B, slices([(A, READY)], [(B, READY)])) == (B, A)
    assert order(LOCAL_B, slices([(A, READY)], [(B, UNREADY)])) == (A,)


@pytest.mark.rule("R-6")
def test_policy_cluster_ignores_where_endpoints_are():
    assert leader(view(ad()), CLUSTER_B, ends(A)) == B
    assert leader(view(ad()), CLUSTER_B, ends(anywhere=True)) == B
    leaders = [
        leader(view(ad()), make_service(status=f"10.20.30.{number}"), ends(A))
        for number in range(1, 256)
    ]
    assert set(leaders) == {A, B}


@pytest.mark.rule("R-7")
def test_policy_cluster_elects_one_node_for_a_shared_address():
    one, two = make_service("one", status=B_WINS), make_service("two", status=B_WINS)
    assert leader(view(ad()), one, ends(A)) == leader(view(ad()), two, ends(B)) == B


@pytest.mark.rule("R-8")
def test_without_gossip_every_node_counts_as_a_speaker():
    alone = replace(view(ad()), members=None)
    assert leader(alone, CLUSTER_B) == B
    assert leader(alone, LOCAL_B, ends(A)) == A


@pytest.mark.rule("W-10")
def test_without_gossip_a_node_that_is_not_ready_is_passed_over_if_another_is():
    silent = replace(view(ad()).nodes[B], is_ready=False)
    for members, is_ready, owner in (
        (None, True, A),
        (None, False, B),
        (frozenset({A, B}), True, B),
    ):
        nodes = {A: replace(view(ad()).nodes[A], is_ready=is_ready), B: silent}
        assert leader(replace(view(ad()), nodes=nodes, members=members), CLUSTER_B) == owner


# Advertisements


@pytest.mark.rule("R-9")
def test_an_advertisement_for_one_node_beats_the_hash():
    assert answers(view(ad(on=A)), CLUSTER_B) == {A: "announces", B: NO_AD}


@pytest.mark.rule("R-10")
def test_two_advertisements_make_both_their_nodes_candidates():
    split = view(ad("a", on=A), ad("b", on=B))
    assert decide(CLUSTER_B, ends(A, B), split, node=A).verdict.order == (B, A)
    assert leader(split, LOCAL_B, ends(A)) == A


@pytest.mark.rule("R-11")
def test_policy_local_without_endpoints_on_selected_nodes_is_announced_by_nobody():
    assert answers(view(ad(on=B)), LOCAL_B, ends(A)) == {A: NO_AD, B: NOT_OWNER}


@pytest.mark.rule("R-12")
def test_exclude_label_keeps_a_node_from_announcing():
    b_out = (make_node(A), make_node(B, excluded=True))
    assert leader(view(ad(), nodes=b_out), CLUSTER_B) == A
    assert leader(view(ad(), nodes=b_out, ignores=True), CLUSTER_B) == B
    all_out = (make_node(A, excluded=True), make_node(B, excluded=True))
    assert answers(view(ad(), nodes=all_out), CLUSTER_B) == {A: NOT_OWNER, B: NOT_OWNER}


@pytest.mark.rule("R-13")
@pytest.mark.parametrize(
    ("selectors", "labels", "is_announced"),
    [
        ([], {}, True),
        ([], {"app": "x"}, True),
        ([match(app="x")], {"app": "x"}, True),
        ([match(app="x")], {"app": "y"}, False),
        ([match(app="x")], {}, False),
        ([match(app="y"), match(app="x")], {"app": "x"}, True),
        ([match()], {}, True),
    ],
)
def test_service_selectors_choose_the_services(selectors, labels, is_announced):
    service = make_service(status=B_WINS, labels=labels)
    told = answers(view(ad(serviceSelectors=selectors)), service)
    assert told == ({A: NOT_OWNER, B: "announces"} if is_announced else {A: NO_AD, B: NO_AD})


@pytest.mark.rule("R-14")
def test_node_announces_only_the_services_of_its_own_advertisement():
    both = view(
        ad("x", on=A, serviceSelectors=[match(app="foo")]),
        ad("y", on=B, serviceSelectors=[match(app="bar")]),
    )
    for label, owner, other in (("foo", A, B), ("bar", B, A)):
        for address in (A_WINS, B_WINS):
            service = make_service(status=address, labels={"app": label})
            assert answers(both, service) == {owner: "announces", other: NO_AD}


@pytest.mark.rule("R-15")
def test_advertisement_for_a_missing_node_is_not_helped_by_one_for_another_service():
    nobody = view(
        ad("x", on=C, serviceSelectors=[match(app="foo")]),
        ad("y", serviceSelectors=[match(app="bar")]),
    )
    service = make_service(status=B_WINS, labels={"app": "foo"})
    assert answers(nobody, service) == {A: NO_AD, B: NO_AD}


@pytest.mark.rule("R-16")
@pytest.mark.parametrize("prefix", ["metallb.io/", "metallb.universe.tf/"])
@pytest.mark.parametrize("value", ["key", ""])
def test_shared_address_is_not_announced_with_service_selectors(prefix, value):
    shared = make_service(
        status=B_WINS, labels={"app": "x"}, annotations={f"{prefix}allow-shared-ip": value}
    )
    plain = make_service(status=B_WINS, labels={"app": "x"})
    choosy = ad("choosy", serviceSelectors=[match(app="x")])
    other = ad("other", serviceSelectors=[match(app="y")])
    refused = {A: "sharedIPWithServiceSelector", B: "sharedIPWithServiceSelector"}
    assert answers(view(choosy, ad("all")), shared) == refused
    assert leader(view(ad("all")), shared) == B
    assert leader(view(choosy), plain) == B
    assert leader(view(ad("all"), other), shared) == B


@pytest.mark.rule("R-17")
def test_node_uses_the_interfaces_of_its_own_advertisements():
    per_node = view(ad("a", on=A, interfaces=["eth0"]), ad("b", on=B, interfaces=["eth1"]))
    for address, node, name in ((A_WINS, A, "eth0"), (B_WINS, B, "eth1")):
        decision = decide(make_service(status=address), ends(A, B), per_node, node=node)
        assert isinstance(decision, Announce)
        assert decision.interfaces == InterfaceRule(frozenset({name}))


@pytest.mark.rule("R-18")
def test_interfaces_of_several_advertisements_add_up():
    def rule(*interfaces):
        ads = [ad(f"ad{n}", interfaces=list(names)) for n, names in enumerate(interfaces)]
        decision = decide(CLUSTER_B, ends(A), view(*ads), node=B)
        assert isinstance(decision, Announce)
        return decision.interfaces.names

    assert rule(["eth0"], ["eth1", "eth2"]) == {"eth0", "eth1", "eth2"}
    assert rule(["eth0"], []) is None
    assert rule([]) is None


# Preferences


@pytest.mark.rule("R-19")
def test_highest_sum_of_preferences_wins_and_ties_fall_to_the_hash():
    def first(*ads):
        return leader(view(*ads), CLUSTER_B)

    def preferring(name, *weights):
        return ad(name, preferredNodeSelectors=prefer(*weights))

    assert first(preferring("x", (1, match(node=A)))) == A
    assert first(preferring("x", (7, match(node=A)), (7, match(node=B)))) == B
    sixty = (60, match(node=B))
    assert first(preferring("x", (60, match(node=A)), (50, match(node=A)), sixty)) == A
    # of several advertisements, also of two that say the same
    fifty = preferring("y", (50, match(node=A)))
    assert first(preferring("x", (60, match(node=A)), (100, match(node=B))), fifty) == A
    assert first(fifty, preferring("z", (50, match(node=A))), preferring("x", sixty)) == A


@pytest.mark.rule("R-20")
def test_preferences_do_not_make_a_node_eligible():
    preference = prefer((100, match(node=A)))
    only_b = ad(nodeSelectors=[match(node=B)], preferredNodeSelectors=preference)
    assert answers(view(only_b), make_service(status=A_WINS)) == {A: NO_AD, B: "announces"}
    assert leader(view(ad(preferredNodeSelectors=preference)), LOCAL_A, ends(B)) == B


@pytest.mark.rule("R-21")
def test_preferences_of_an_advertisement_for_other_services_do_not_count():
    preference = prefer((100, match(node=A)))
    other = ad("x", serviceSelectors=[match(app="y")], preferredNodeSelectors=preference)
    assert leader(view(other, ad("all")), CLUSTER_B) == B
    assert leader(view(other, ad("all")), make_service(status=B_WINS, labels={"app": "y"})) == A


@pytest.mark.rule("R-22")
def test_changed_preference_moves_the_address():
    for_all = ad(preferredNodeSelectors=prefer((9, {})))
    assert leader(view(for_all), CLUSTER_B) == B
    preference = ad(preferredNodeSelectors=prefer((9, match(disk="ssd"))))
    fast_a = make_node(A, disk="ssd")
    assert leader(view(preference, nodes=(fast_a, make_node(B))), CLUSTER_B) == A
    excluded = make_node(A, disk="ssd", excluded=True)
    assert leader(view(preference, nodes=(excluded, make_node(B))), CLUSTER_B) == B
    assert leader(view(preference, nodes=(fast_a, make_node(B))), CLUSTER_B) == A
    assert leader(view(preference), CLUSTER_B) == B


# Lifecycle


@pytest.mark.rule("R-23")
@pytest.mark.parametrize("mark", ["out", "excluded"])
def test_node_without_network_loses_the_address_and_gets_it_back(mark):
    def first(**marks):
        return leader(view(ad(), nodes=(make_node(A), make_node(B, **marks))), CLUSTER_B)

    assert [first(), first(**{mark: True}), first()] == [B, A, B]


@pytest.mark.rule("R-24")
def test_bgp_advertisements_do_not_change_layer_2():
    """The layer-2 half: what is announced to routers makes no difference."""
    with_bgp = replace(view(ad()), routed_pools=frozenset({PoolName("pool")}))
    assert leader(with_bgp, CLUSTER_B) == B
    without_ad = replace(view(), routed_pools=frozenset({PoolName("pool")}))
    assert answers(without_ad, CLUSTER_B) == {A: NO_AD, B: NO_AD}


@pytest.mark.rule("R-25")
def test_node_labelled_later_announces():
    needy = ad(nodeSelectors=[match(rack="1")])
    assert answers(view(needy), CLUSTER_B) == {A: NO_AD, B: NO_AD}
    labelled = (make_node(A, rack="1"), make_node(B))
    assert answers(view(needy, nodes=labelled), CLUSTER_B) == {A: "announces", B: NO_AD}


NODE = Node(name=A, labels={"a": "b"})


@pytest.mark.rule("R-32")
@pytest.mark.parametrize(
    ("old", "new", "matters"),
    [
        (NODE, NODE, False),
        (NODE, replace(NODE, labels={"a": "b"}), False),
        (NODE, replace(NODE, is_network_unavailable=True), True),
        (replace(NODE, is_network_unavailable=True), NODE, True),
        (NODE, replace(NODE, labels={"a": "c"}), True),
        (NODE, replace(NODE, labels={}), True),
        (None, NODE, True),
        (NODE, None, True),
        (None, None, False),
    ],
)
def test_which_changes_of_a_node_matter(old, new, matters):
    assert node_matters(old, new) is matters


@pytest.mark.rule("R-34")
@pytest.mark.parametrize(
    ("of_service", "ours", "is_handled"),
    [
        (None, "", True),
        (None, "foo", False),
        ("foo", "", False),
        ("foo", "bar", False),
        ("foo", "foo", True),
    ],
)
def test_load_balancer_class_of_others_is_not_announced(of_service, ours, is_handled):
    service = make_service(status=B_WINS, lb_class=of_service)
    told = leader(view(ad(), lb_class=ours), service)
    assert told == (B if is_handled else None)
    if not is_handled:
        refused = Withhold(reason=WithholdReason.CLASS_NOT_HANDLED)
        assert decide(service, ends(A), view(ad(), lb_class=ours), node=B) == refused


# Section 15


@pytest.mark.rule("W-14")
def test_service_that_changes_type_and_class_is_withdrawn():
    """A Service that is no load balancer any more loses its class, too."""
    was = make_service(status=B_WINS, lb_class="foo")
    ours = view(ad(), lb_class="foo")
    assert leader(ours, was) == B
    for now, reason in (
        (replace(was, is_load_balancer=False, load_balancer_class=None), "notLoadBalancer"),
        (replace(was, load_balancer_class="bar"), "classNotHandled"),
        (replace(was, load_balancer_class=None), "classNotHandled"),
    ):
        assert answers(ours, now) == {A: reason, B: reason}


# Section 4: the steps in order


@pytest.mark.parametrize(
    ("service", "reason"),
    [
        (None, "serviceDeleted"),
        (make_service(status=B_WINS, load_balancer=False), "notLoadBalancer"),
        (make_service(), "noIPAllocated"),
        (make_service(hostnames=["a.example"]), "invalidIP"),
        (make_service(status=B_WINS, hostnames=["a.example"]), "invalidIP"),
        (make_service(status="10.20.30.1,10.20.30.300"), "invalidIP"),
        (make_service(status="10.99.0.1"), "ipNotAllowed"),
        (make_service(status="10.20.30.1,10.20.40.1"), "ipNotAllowed"),
        (make_service(status="9.0.0.1"), "ipNotAllowed"),
    ],
)
def test_reasons_to_withhold_before_the_election(service, reason):
    two_pools = (make_pool("pool", "10.20.30.0/24"), make_pool("other", "10.20.40.0/24"))
    decision = decide(service, ends(A, B), view(ad(), pools=two_pools), node=B)
    assert decision == Withhold(reason=WithholdReason(reason))


def test_the_first_address_decides_for_all():
    both = make_service(status=f"{A_WINS},2001:db8::1")
    decision = decide(both, ends(A, B), view(ad()), node=A)
    assert isinstance(decision, Announce)
    assert decision.addresses == (ip_address(A_WINS), ip_address("2001:db8::1"))
    assert decision.pool == "pool"


def test_node_outside_the_gossip_is_no_candidate():
    known = view(ad(), members=[A])
    assert answers(known, CLUSTER_B) == {A: "announces", B: NOT_OWNER}
    assert rules_of(known, CLUSTER_B, ends(A)) == {B: NodeRule.NOT_A_MEMBER}
    # a member without a Node object is in no advertisement
    assert answers(view(ad(), members=[A, B, C]), CLUSTER_B)[C] == NO_AD


@pytest.mark.rule("C-17")
def test_a_frozen_address_is_announced_under_the_pool_it_is_marked_with():
    frozen = view(ad(ipAddressPoolSelectors=[match(pool="pool")]), pools=(), invalid=("pool",))
    marked = make_service(status=B_WINS, from_pool="pool")
    assert leader(frozen, marked) == B
    assert answers(frozen, CLUSTER_B) == {A: "ipNotAllowed", B: "ipNotAllowed"}
    # nothing is invalid, so nothing is frozen
    assert answers(view(ad(), pools=()), marked) == {A: "ipNotAllowed", B: "ipNotAllowed"}


@pytest.mark.rule("C-17")
def test_frozen_address_of_a_deleted_pool_is_announced():
    def renamed(one):
        return view(one, pools=(), invalid=("new-name",))

    marked = make_service(status=B_WINS, from_pool="old-name")
    assert leader(renamed(ad()), marked) == B
    assert leader(renamed(ad(ipAddressPools=["old-name"])), marked) == B
    assert answers(renamed(ad(ipAddressPools=["x"])), marked) == {A: NO_AD, B: NO_AD}
