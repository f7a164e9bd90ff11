"""The controller's observer beside decisions that are right, wrong, late or documented."""

import pytest
from tests.support.cluster import node, pool
from tests.support.observing import Observed, metallb_pod, served, state
from tests.unit.diagnostics.explain.annotated_objects import annotated

from ferrolb.platform import kube

pytestmark = pytest.mark.rule("OBS-1")

A = pool("a", "10.0.0.1-10.0.0.9")
SMALL = pool("a", "10.0.0.1/32")
DUAL = pool("a", "10.0.0.1-10.0.0.9", "fd00::1-fd00::9")
NODE = {**node("n1"), "status": {"addresses": [{"type": "InternalIP", "address": "10.0.0.1"}]}}
NO_NAMESPACE = {"namespaceSelectors": [{"matchLabels": {"no": "such"}}]}
SHARING = {"allow-shared-ip": "key"}


def b(**spec):
    return pool("b", "10.0.1.1-10.0.1.9", **spec)


@pytest.mark.parametrize(
    ("objects", "asks", "ips", "expected"),
    [
        ([], {}, ["10.0.0.1"], []),
        ([], {}, ["10.0.0.2"], ["address"]),
        ([], {}, ["10.9.9.9"], ["address"]),
        ([], {}, [], ["refusal"]),
        ([], {"loadBalancerIPs": "10.9.9.9"}, [], []),
        ([], {"loadBalancerIPs": "10.0.0.5"}, ["10.0.0.1"], ["address"]),
        ([], {"address-pool": "none"}, [], ["MISSING_POOL"]),
        ([], {"address-pool": "a"}, [], ["refusal"]),
        ([b()], {}, ["10.0.1.1"], ["POOL_ORDER"]),
        ([b()], {}, ["10.0.1.2"], ["address"]),
        ([b()], {"address-pool": "a"}, ["10.0.1.1"], ["address"]),
        ([b(autoAssign=False)], {}, ["10.0.1.1"], ["address"]),
        ([b(serviceAllocation={"priority": 1})], {}, ["10.0.0.1"], ["address"]),
        (
            [b(serviceAllocation=NO_NAMESPACE)],
            {"address-pool": "b"},
            ["10.0.1.1"],
            ["NO_NAMESPACE"],
        ),
        ([pool("a", "10.0.0.0/24", avoidBuggyIPs=True)], {}, ["10.0.0.0"], ["address"]),
        ([served("x", "10.0.0.1", asks=SHARING)], SHARING, ["10.0.0.1"], ["address"]),
        ([served("x", "10.0.0.1", loadBalancerClass="x")], {}, ["10.0.0.1"], ["IN_USE"]),
        ([annotated(A, exclude="10.0.0.1")], {}, ["10.0.0.1"], ["OWN_ANNOTATION"]),
        ([annotated(A, retired="true")], {}, ["10.0.0.1"], ["OWN_ANNOTATION"]),
        ([annotated(b(), retired="true")], {}, ["10.0.0.2"], ["address"]),
        ([NODE], {}, ["10.0.0.1"], ["NODE_ADDRESS"]),
        ([pool("a", "127.0.0.1/32", "10.0.0.1/32")], {}, ["127.0.0.1"], ["SPECIAL_ADDRESS"]),
        ([pool("b", "typo"), state("controller", "invalid CIDR")], {}, [], ["INVALID_OBJECT"]),
        ([pool("b", "typo")], {}, ["10.0.0.1"], ["configuration"]),
        ([state("controller", "invalid CIDR")], {}, ["10.0.0.1"], ["configuration"]),
        ([metallb_pod("controller", "n1", "--lb-class=x")], {}, [], []),
    ],
)
def test_a_new_service_is_judged_against_the_state_before_it(objects, asks, ips, expected):
    world = Observed("controller", A, *objects)
    world.assign("web", *ips, asks=asks)
    assert world.wait() == expected


def test_services_that_arrive_together_may_be_served_in_any_order():
    world = Observed("controller", A)
    world.put(served("x"), served("y"), served("y", "10.0.0.1"), served("x", "10.0.0.2"))
    assert world.wait() == []
    assert world.results("address") == {"same": 2}


@pytest.mark.parametrize("other", [served("x", "10.0.0.1"), served("x")])
@pytest.mark.parametrize(
    ("after_s", "ip", "expected"),
    [(0, "10.0.0.2", []), (0, "10.0.0.3", ["address"]), (11, "10.0.0.2", ["address"])],
)
def test_a_deleted_service_may_block_one_address_for_ten_seconds(other, after_s, ip, expected):
    world = Observed("controller", A, other)
    world.delete(other)
    world.wait(after_s)
    world.assign("web", ip)
    assert world.wait() == expected


@pytest.mark.parametrize(
    ("changed", "expected"), [(pool("a", "10.0.0.0/24"), []), (b(), ["address"])]
)
def test_only_a_change_of_its_own_pool_excuses_a_choice(changed, expected):
    world = Observed("controller", A)
    world.put(changed)
    world.assign("web", "10.0.0.2")
    assert world.wait() == expected


def test_a_choice_from_a_list_only_has_to_be_valid():
    world = Observed("controller", A, is_watching=lambda: False)
    world.assign("web", "10.0.0.7")
    assert world.wait() == []


def test_a_past_difference_stays_visible_and_causes_no_other():
    world = Observed("controller", A)
    world.assign("web", "10.0.0.2")
    world.assign("x", "10.0.0.1")
    world.delete(served("web"))
    assert world.wait() == ["address"]
    assert world.results("address") == {"same": 1}
    assert world.ledger.total == {("address", "unexplained"): 1}


@pytest.mark.parametrize("pools", [[], [b()]])
def test_a_recreated_service_would_get_its_old_address(pools):
    world = Observed("controller", A, served("web", "10.0.0.5"))
    world.delete(served("web"))
    world.wait(2)
    world.put(*pools)
    world.wait(12)
    world.assign("web", "10.0.0.1")
    assert world.wait() == ["RECREATED"]


def test_metallb_retries_after_a_deletion_but_not_after_a_move():
    world = Observed("controller", SMALL, b(autoAssign=False), served("x", "10.0.0.1"), served("y"))
    world.put(*(served("x", ip, asks={"address-pool": "b"}) for ip in ("10.0.0.1", "10.0.1.1")))
    assert world.wait() == ["NOT_RETRIED"]
    world.delete(served("x"))
    assert world.wait() == ["refusal", "NOT_RETRIED"]


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        (served("x", "10.0.0.5"), served("x", "10.0.0.1"), "address"),
        (served("x", "10.0.0.5", "fd00::5"), served("x", "10.0.0.1"), "SINGLE_STACK"),
        (
            served("x", "10.0.0.5", "fd00::5", loadBalancerIP="typo"),
            served("x", loadBalancerIP="typo"),
            "SINGLE_STACK",
        ),
        (
            served("x", "10.0.0.1", ipFamilyPolicy="PreferDualStack"),
            served("x", "10.0.0.1", "fd00::1", ipFamilyPolicy="PreferDualStack"),
            "SECOND_FAMILY",
        ),
        (
            served("x", "10.9.9.9", mark="", loadBalancerIP="10.9.9.9"),
            served("x", loadBalancerIP="10.9.9.9"),
            "FOREIGN_STATUS",
        ),
    ],
)
def test_a_change_of_addresses_is_judged(before, after, expected):
    world = Observed("controller", DUAL, before)
    world.put(after)
    assert world.wait() == [expected]


@pytest.mark.parametrize(("name", "expected"), [("b", "BAD_REQUEST"), ("a", "refusal")])
def test_an_invalid_request_costs_the_address_only_with_another_pool(name, expected):
    asks = {"address-pool": name, "loadBalancerIPs": "typo"}
    world = Observed("controller", A, b(), served("x", "10.0.0.1"))
    world.put(served("x", "10.0.0.1", asks=asks), served("x", asks=asks))
    assert world.wait() == [expected]


def test_a_busy_cluster_does_not_keep_a_refusal_in_transition():
    world = Observed("controller", pool("a", "10.0.0.0/24"))
    world.put(served("web"))
    for number in range(32):
        world.assign(f"s{number}", f"10.0.0.{number}")
        world.wait(1)
    assert world.results("refusal") == {"unexplained": 1}


def test_a_controller_on_a_failed_node_causes_no_difference():
    world = Observed("controller", A)
    world.put(served("web"))
    world.wait(55)
    world.put(metallb_pod("controller", "n1", phase="Unknown"))
    assert world.wait() == []
    assert world.results("refusal") == {"not_comparable": 1}


def test_an_outdated_cache_is_not_compared():
    world = Observed("controller", A, served("web", "10.0.0.1"))
    world.wait(1, outdated=[kube.SERVICES])
    assert world.results("address") == {"not_comparable": 1}
    world.wait(1)
    assert world.results("address") == {"same": 1}


def test_a_controller_that_returns_has_time_to_catch_up():
    world = Observed("controller", A)
    world.put(served("x"), served("y"))
    world.wait(40)
    world.put(served("x", "10.0.0.1"))
    world.wait(3)
    world.put(served("y", "10.0.0.2"))
    assert world.wait() == []


def test_an_earlier_move_does_not_explain_the_refusal_of_a_new_service():
    world = Observed("controller", SMALL, b(autoAssign=False), served("x", "10.0.0.1"))
    world.put(*(served("x", ip, asks={"address-pool": "b"}) for ip in ("10.0.0.1", "10.0.1.1")))
    world.wait(11)
    world.put(served("y"))
    assert world.wait() == ["refusal"]


def test_without_a_state_an_object_that_ferrolb_rejects_is_named_and_explains_nothing():
    world = Observed("controller", A, pool("b", "typo"), served("web"))
    world.delete(state("controller"))
    assert world.wait() == ["refusal"]
    assert "FerroLB rejects IPAddressPool metallb-system/b" in world.ledger.obstacles()[0]


def test_a_namespace_that_a_pool_selects_is_followed():
    world = Observed("controller", b(serviceAllocation=NO_NAMESPACE))
    world.put({"kind": "Namespace", "metadata": {"name": "default", "labels": {"no": "such"}}})
    world.assign("web", "10.0.1.1", mark="b")
    assert world.wait() == []
