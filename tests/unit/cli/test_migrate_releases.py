"""`ferrolb migrate check` on each release, and on the behaviour that MetalLB has changed since."""

from dataclasses import replace

import pytest
from tests.support import neighbour_objects as objects
from tests.support.checking import codes_of
from tests.support.cluster import advertisement, node, pool
from tests.support.neighbours import BY_NAME, METALLB, NEIGHBOURS, OPENSHIFT
from tests.support.routing import bfd_object, bgp_ad, peer_object
from tests.support.saved import ask_saved
from tests.unit.cli.migrating import CORDONED, EXCLUDED, check

pytestmark = pytest.mark.rule("MIG-1")

LAN = (pool("lan", "192.0.2.0/28"), advertisement(), node("n2"))
ROUTED = (pool("far", "198.18.0.0/28", "fd00:18::/124"), bgp_ad(), node("n2"))
UNAVAILABLE = node("n1") | {
    "status": {"conditions": [{"type": "NetworkUnavailable", "status": "True"}]}
}
OPEN_POOL = pool("public", "203.0.113.0/28", serviceAllocation={"priority": 1})
OLD_OPERATOR = BY_NAME["openshift-4.14-4.15"]


@pytest.fixture
def ask(tmp_path):
    def ask(items, *words):
        file = tmp_path / "saved.json"
        return ask_saved(file, items, lambda: check(file, *words))

    return ask


@pytest.mark.parametrize("row", NEIGHBOURS, ids=str)
def test_sound_installation_can_be_switched_unless_it_lacks_a_right(ask, row):
    answer = ask([*objects.installed(row), *objects.roles(row), *ROUTED])
    assert answer["status"] == row.needs_additions
    assert ("missingRight" in codes_of(answer)) == row.needs_additions
    assert "MetalLB" not in str(answer["unknown"])


@pytest.mark.parametrize(
    ("code", "items", "first_without"),
    [
        ("gossipKeyDiffers", LAN, ("metallb-0.14", "openshift-4.16")),
        ("excludedByLabel", (*ROUTED, node("n1", **EXCLUDED)), ("metallb-0.14", "openshift-4.16")),
        ("networkUnavailable", (*ROUTED, UNAVAILABLE), ("metallb-0.13", "openshift-4.14-4.15")),
        ("holdTimeZero", [peer_object(holdTime="0s")], ("metallb-0.14", "openshift-4.17-4.18")),
        (
            "holdTimeUnset",
            [peer_object(keepaliveTime="5s")],
            ("metallb-0.14", "openshift-4.17-4.18"),
        ),
        ("poolOpens", (*ROUTED, OPEN_POOL), ("metallb-0.15.2", "openshift-4.19")),
        (
            "familyDefault",
            (*ROUTED, peer_object(dualStackAddressFamily=False)),
            ("metallb-0.15.2", "openshift-4.20"),
        ),
    ],
)
def test_changed_behaviour_stops_only_the_releases_before_it(ask, code, items, first_without):
    for rows, name in zip((METALLB, OPENSHIFT), first_without, strict=True):
        first = rows.index(BY_NAME[name])
        assert code not in codes_of(ask([*objects.installed(rows[first]), *items]))
        for row in rows[:first][-1:]:
            causes = ask([*objects.installed(row), *items])["causes"]
            (cause,) = (cause for cause in causes if cause["code"] == code)
            assert cause["subject"] == "problem"
            assert cause["do"]


def test_both_families_under_the_older_crd_are_only_a_remark(ask):
    workloads = objects.installed(BY_NAME["openshift-4.19"])
    answer = ask([*workloads, *ROUTED, peer_object()])
    assert (answer["status"], "familyDefault" in codes_of(answer)) == (0, True)
    assert "familyDefault" not in codes_of(ask([*workloads, *ROUTED, peer_object(disableMP=True)]))


def test_only_0_14_9_withholds_the_routes_of_a_cordoned_node(ask):
    def code_on(name):
        return ask([*objects.installed(BY_NAME[name]), *ROUTED, CORDONED])["code"]

    assert code_on("metallb-0.14") == "electionDiffers"
    assert code_on("openshift-4.17-4.18") == "managedByOperator"


@pytest.mark.parametrize(("name", "status"), [("metallb-0.15.3", 1), ("metallb-0.16", 0)])
def test_plain_probes_on_the_https_port_stop_the_switch(ask, name, status):
    answer = ask([*objects.installed(replace(BY_NAME[name], port=9120)), *LAN])
    assert (answer["status"], "plainMetrics" in codes_of(answer)) == (status, status)


@pytest.mark.parametrize("row", [OLD_OPERATOR, BY_NAME["openshift-4.16"]], ids=str)
def test_bgp_backend_is_advised_only_where_the_operator_has_it(ask, row):
    workloads = objects.installed(row)
    workloads[1]["spec"]["template"]["spec"]["containers"].append({"name": "frr"})
    answer = ask([*workloads, *ROUTED, bfd_object(), peer_object(bfdProfile="fast")])
    assert answer["code"] == "bfdPortsTaken"
    assert ("bgpBackend" in str(answer["do"])) == (row is not OLD_OPERATOR)


@pytest.mark.parametrize("image", ["", objects.OURS])
def test_stopped_speakers_may_change_their_gossip_key_and_are_started_again(ask, image):
    workloads = objects.installed(OLD_OPERATOR, image)
    workloads[1]["spec"]["template"]["spec"]["nodeSelector"] = {"ferrolb.io/switching": "true"}
    answer = ask([*workloads, *LAN])
    assert answer["status"] == 0
    assert ("repeat this check" in str(answer["do"])) == (not image)
    assert ('"ferrolb.io/switching":null' in str(answer["do"])) == bool(image)


@pytest.mark.rule("MIG-2")
@pytest.mark.parametrize("row", [OLD_OPERATOR, BY_NAME["openshift-4.17-4.18"]], ids=str)
def test_way_back_under_olm_removes_the_variables_and_needs_no_history(ask, row):
    answer = ask([*objects.installed(row, objects.OURS), *LAN], "--back")
    steps = str(answer["do"])
    assert answer["status"] == 0
    assert "remove CONTROLLER_IMAGE and SPEAKER_IMAGE" in steps
    assert ('"ferrolb.io/switching":"true"' in steps) == (row is OLD_OPERATOR)
