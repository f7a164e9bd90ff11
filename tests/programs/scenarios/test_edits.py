"""What a client sees while pools, advertisements and Nodes are edited."""

import re

import pytest
from tests.fakes.memory_api import merge
from tests.programs.manifests import served
from tests.programs.scenario import NODES, REACT_S
from tests.support.cluster import advertisement, pool

from ferrolb.model import EXCLUDE_LABEL, HOLD_S
from ferrolb.speaker.options import FailoverProfile

IP = "10.0.0.8"
LAN = pool("lan", f"{IP}/29")
BETWEEN_WRITES_S = 1.0
"""What kubectl may take from one object to the next."""


def serve(scenario, *configuration):
    scenario.apply(*configuration, *served("web"))
    scenario.wait()
    assert scenario.addresses("web") == [IP]


def only_on(node):
    return advertisement(node, nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": node}}])


def assert_undisturbed(scenario, owner):
    assert scenario.watch(IP, HOLD_S + REACT_S) == [{owner}]
    assert scenario.assignments("web") == {owner: 1}
    assert scenario.addresses("web") == [IP]


def replace_by_force(scenario, obj, owner):
    """`kubectl replace --force` deletes an object, and creates it again when it is gone."""
    for _ in range(2):
        scenario.delete(f"{obj['kind'].lower()}s", obj["metadata"]["name"])
        assert scenario.watch(IP, BETWEEN_WRITES_S) == [{owner}]
        scenario.apply(obj)
        assert scenario.watch(IP, BETWEEN_WRITES_S) == [{owner}]


@pytest.mark.parametrize("replaced", [LAN, advertisement()], ids=lambda obj: obj["kind"])
def test_an_object_that_is_replaced_by_force_silences_nobody(scenario, replaced):
    # the last object of a kind would stay in effect for another reason
    others = pool("other", "10.0.1.0/24", autoAssign=False), only_on("absent")
    serve(scenario, LAN, advertisement(), *others)
    owner = scenario.owner(IP)
    replace_by_force(scenario, replaced, owner)
    assert_undisturbed(scenario, owner)


def test_the_owners_advertisement_that_is_replaced_by_force_moves_nothing(scenario):
    serve(scenario, LAN, only_on("n1"), only_on("n2"))
    owner = scenario.owner(IP)
    replace_by_force(scenario, only_on(owner), owner)
    assert_undisturbed(scenario, owner)


def test_a_pool_that_is_split_in_one_apply_silences_nobody(scenario):
    serve(scenario, LAN, advertisement("lan", ipAddressPools=["lan"]))
    owner = scenario.owner(IP)
    for obj in (
        pool("lan", "10.0.0.12/30"),
        pool("half", f"{IP}/30"),
        advertisement("half", ipAddressPools=["half"]),
    ):
        scenario.apply(obj)
        assert scenario.watch(IP, BETWEEN_WRITES_S) == [{owner}]
    assert_undisturbed(scenario, owner)


def test_a_deleted_advertisement_counts_for_between_two_and_three_and_a_half_seconds(scenario):
    serve(scenario, LAN, advertisement("lan"), only_on("absent"))
    owner = scenario.owner(IP)
    scenario.delete("l2advertisements", "lan")
    assert scenario.watch(IP, 2) == [{owner}]
    assert scenario.watch(IP, 1.5) == [{owner}, set()]


@pytest.mark.rule("R-25")
def test_a_node_announces_while_it_has_the_selected_label(scenario):
    serve(scenario, LAN, advertisement(nodeSelectors=[{"matchLabels": {"rack": "one"}}]))
    assert not scenario.answers(IP)
    for rack, answers in (("one", {"n2"}), (None, set())):
        scenario.patch("nodes", "n2", {"metadata": {"labels": {"rack": rack}}})
        scenario.wait()
        assert scenario.answers(IP) == answers


@pytest.mark.rule("R-27", "W-11")
def test_an_unknown_interface_is_not_announced_and_gives_an_event(scenario):
    serve(scenario, LAN, advertisement(interfaces=["eth9"]))
    [event] = scenario.events("web", "announceFailed", "nodeAssigned")
    assert re.fullmatch(
        rf'the interfaces specified by LB IP "{IP}" doesn\'t exist in assigned node '
        r'"n\d" with protocol "layer2"',
        event["message"],
    )
    assert not scenario.answers(IP)
    assert not scenario.statuses("web")
    states = scenario.api.objects["configurationstates"]
    for node in NODES:
        assert states["metallb-system", f"speaker-{node}"]["status"]["result"] == "Valid"

    scenario.apply(advertisement(interfaces=["eth0", "eth9"]))
    scenario.wait()
    status = scenario.statuses("web")[scenario.owner(IP)]["status"]
    assert status["interfaces"] == [{"name": "eth0"}, {"name": "eth9"}]


@pytest.mark.rule("R-12", "R-23")
@pytest.mark.parametrize(
    "patch",
    [
        {"metadata": {"labels": {EXCLUDE_LABEL: "true"}}},
        {"status": {"conditions": [{"type": "NetworkUnavailable", "status": "True"}]}},
        {"metadata": {"annotations": {"ferrolb.io/maintenance": "true"}}},
    ],
    ids=["excluded", "network", "maintenance"],
)
def test_an_unfit_owner_hands_over_and_gets_the_address_back(scenario, patch):
    serve(scenario, LAN, advertisement())
    owner = scenario.owner(IP)
    fit = scenario.api.objects["nodes"]["", owner]
    scenario.api.put("nodes", merge(fit, patch))
    scenario.wait()
    assert scenario.owner(IP) != owner
    scenario.api.put("nodes", fit)
    scenario.wait()
    assert scenario.owner(IP) == owner


@pytest.mark.rule("PLAN-1")
@pytest.mark.parametrize("profile", FailoverProfile)
def test_the_predicted_node_takes_over_from_a_drained_one(start_scenario, profile):
    scenario = start_scenario(failover_profile=profile)
    serve(scenario, LAN, advertisement())
    owner = scenario.owner(IP)
    plan = scenario.plan(drained=[owner])
    [change] = plan["changes"]
    assert (change["code"], change["now"]["layer2"]) == ("addressMoved", owner)

    command, _undo = plan["do"]
    assert command == f"kubectl annotate --overwrite node {owner} ferrolb.io/maintenance=true"
    scenario.annotate("nodes", owner, "ferrolb.io/maintenance", "true")
    assert scenario.watch(IP, REACT_S)[-1] == {change["then"]["layer2"]}
