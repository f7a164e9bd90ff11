"""No node answers for an address: its Service says why, and which node answers again."""

import pytest
from tests.programs.manifests import served
from tests.programs.operations import deploy_after_long_absence
from tests.programs.scenario import NODES, REPORT_S
from tests.support.cluster import advertisement, pool

pytestmark = pytest.mark.rule("C-25")

IP = "10.0.0.1"
LAN = pool("lan", f"{IP}/32")


def last_word(scenario):
    return scenario.events("web", "nodeAssigned", "notAnnounced")[-1]["message"]


def warners(scenario):
    """Return the program behind each Event which says that no node announces."""
    events = scenario.events("web", "notAnnounced")
    assert all((event["type"], event["count"]) == ("Warning", 1) for event in events)
    return [event["source"]["component"] for event in events]


def assert_owner_is_named(scenario):
    assert last_word(scenario) == f'announcing from node "{scenario.owner(IP)}"'


def test_the_advertisement_comes_late(scenario):
    scenario.apply(LAN)
    scenario.wait()
    scenario.apply(*served("web"))
    assert scenario.watch(IP, REPORT_S) == [set()]
    assert '"lan"' in last_word(scenario)
    scenario.apply(advertisement())
    scenario.wait()
    assert_owner_is_named(scenario)
    assert warners(scenario) == ["metallb-controller"]


def test_the_last_pod_goes_and_comes_back(scenario):
    web, endpoints = served("web")
    scenario.apply(LAN, advertisement(), web, endpoints)
    scenario.wait()
    scenario.apply(endpoints | {"endpoints": []})
    scenario.wait(REPORT_S)
    assert not scenario.answers(IP)
    assert "no endpoint is usable" in last_word(scenario)
    scenario.apply(endpoints)
    scenario.wait()
    assert_owner_is_named(scenario)
    assert warners(scenario) == ["metallb-speaker"]


def test_speakers_go_one_after_the_other_and_come_back(start_scenario):
    scenario = start_scenario(restart_grace_s=2)
    local = served("web", homes=["n2"], externalTrafficPolicy="Local")
    scenario.apply(LAN, advertisement(), *local)
    scenario.wait()
    scenario.kill("n2")
    scenario.delete("pods", "n2")
    scenario.wait(2 * REPORT_S)
    assert 'no speaker there: "n2"; no usable endpoint there' in last_word(scenario)
    assert warners(scenario) == ["metallb-speaker"]

    for node in ("n1", "n3"):
        scenario.kill(node)
        scenario.delete("pods", node)
    scenario.wait(4 * REPORT_S)
    assert 'no speaker there: "n1" "n2" "n3"' in last_word(scenario)
    assert warners(scenario)[-1] == "metallb-controller"

    for node in NODES:
        scenario.call(deploy_after_long_absence, scenario.cluster, node)
    scenario.wait(REPORT_S)
    assert_owner_is_named(scenario)
