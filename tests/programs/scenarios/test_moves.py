"""When an address moves. Labs show that it does; its times are pinned here, on a virtual clock."""

import pytest
from tests.programs.cluster import FAILOVER_S
from tests.programs.manifests import served
from tests.programs.scenario import DEAD_S, REPORT_S, START_S
from tests.support.cluster import advertisement, pool, with_failback

from ferrolb.platform.net import KUBELET_PORT
from ferrolb.speaker.options import FailoverProfile

pytestmark = pytest.mark.rule("L1", "L2")

IP = "10.0.0.1"
GRACE_S = 6
AT_ONCE_S = 0.5
"""The failover time of a node whose speaker has ended, and the successor's checks."""
SUSPECTED_S = 1.5
"""Until the gossip suspects a silent speaker, with which its grace begins."""


def serve(scenario, layer2=None):
    """Return the owner of a new Service's address."""
    scenario.apply(pool("lan", f"{IP}/32"), layer2 or advertisement(), *served("web"))
    scenario.wait()
    return scenario.owner(IP)


@pytest.mark.rule("C-6", "C-22")
@pytest.mark.parametrize("fault", ["crash", "death"])
def test_an_owner_is_replaced_in_time_and_returns_without_a_gap(start_scenario, fault):
    scenario = start_scenario(restart_grace_s=0)
    owner = serve(scenario)
    if fault == "crash":
        scenario.kill(owner)
    else:
        scenario.power_off(owner)
        scenario.wait(FAILOVER_S)
    scenario.wait(AT_ONCE_S)
    successor = scenario.owner(IP)
    assert successor != owner

    scenario.wait(DEAD_S + AT_ONCE_S)
    scenario.start(owner)
    assert scenario.watch(IP, START_S) in ([{successor}, {owner}], [{owner}])


@pytest.mark.rule("C-12")
def test_a_stopped_speaker_answers_for_a_second_while_its_successor_is_late(start_scenario):
    scenario = start_scenario(failover_profile=FailoverProfile.METALLB)
    owner = serve(scenario)
    scenario.delay_gossip(0.8)
    scenario.stop(owner)
    seen = scenario.watch(IP, 1)
    assert all(seen)
    assert seen[0] == {owner}
    assert scenario.owner(IP) != owner


def test_the_address_of_a_stopped_speaker_moves_when_the_grace_is_over(start_scenario):
    scenario = start_scenario(restart_grace_s=GRACE_S)
    owner = serve(scenario)
    scenario.stop(owner)
    assert scenario.watch(IP, GRACE_S - AT_ONCE_S) == [{owner}]
    scenario.wait(2 * AT_ONCE_S)
    assert scenario.owner(IP) != owner


def test_the_address_of_a_frozen_speaker_moves_when_the_grace_is_over(start_scenario):
    """No closed socket tells the others, so stand-ins begin only when the gossip suspects it."""
    scenario = start_scenario(restart_grace_s=GRACE_S)
    owner = serve(scenario)
    scenario.freeze(owner)
    assert scenario.watch(IP, GRACE_S) == [set(), {owner}]
    scenario.wait(SUSPECTED_S + AT_ONCE_S)
    assert scenario.owner(IP) != owner


@pytest.mark.parametrize("end", ["death", "kubelet", "cordon"])
def test_the_address_leaves_within_a_second_if_the_node_follows_its_speaker(scenario, end):
    owner = serve(scenario)
    scenario.stop(owner)
    assert scenario.watch(IP, 2.5) == [{owner}]
    if end == "death":
        scenario.cluster.unplug(owner)
    elif end == "kubelet":
        scenario.cluster[owner].ports.remove(KUBELET_PORT)
    else:
        scenario.patch("nodes", owner, {"spec": {"unschedulable": True}})
    scenario.wait(1)
    assert scenario.owner(IP) != owner


def test_with_failback_never_an_address_stays_until_the_annotation_says_otherwise(scenario):
    first = serve(scenario, with_failback("never"))
    scenario.power_off(first)
    scenario.wait(DEAD_S + AT_ONCE_S)
    second = scenario.owner(IP)
    scenario.start(first)
    assert scenario.watch(IP, START_S) == [{second}]

    scenario.apply(with_failback("sometimes"))
    assert scenario.watch(IP, REPORT_S) == [{second}]
    assert '"sometimes" is not immediate' in scenario.events("everything")[-1]["message"]

    scenario.apply(with_failback("never"))
    for node in (first, second):
        scenario.restart(node)
        assert scenario.owner(IP) == second
    assert scenario.assignments("web")[first] == 1
    answer = scenario.explain("web")
    assert answer["severity"] == "ok", answer
    assert second in answer["verdict"]

    [change] = scenario.plan(applied=[with_failback("immediate")])["changes"]
    assert (change["now"]["layer2"], change["then"]["layer2"]) == (second, first)
    scenario.apply(with_failback("2s"))
    assert scenario.watch(IP, START_S)[-1] == {first}
