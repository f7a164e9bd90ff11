"""Answers about several addresses, placement, rules of pools and classes, on saved clusters."""

import json

import pytest
from tests.fakes.memory_api import merge
from tests.support.cluster import advertisement, pool
from tests.unit.diagnostics.explain.annotated_objects import (
    APART,
    MODERN,
    WEB,
    annotated,
    holding,
    lan,
    modern,
    status_of,
)
from tests.unit.diagnostics.explain.saved_objects import (
    ETH1,
    METALLB,
    OURS,
    SECOND,
    facts,
    pod,
    served,
    waiting,
)

pytestmark = pytest.mark.rule("ASK-1")


def serving(classes, *, speakers):
    controller = pod("controller", "n1")
    controller["spec"]["containers"][0]["args"] = [f"--lb-class={classes}"]
    return [*OURS, controller, *(facts(one, lbClass=speakers) for one in ("n1", "n2"))]


@pytest.fixture
def ask(run):
    return lambda objects, *words: json.loads(run(objects, *words, "-ojson").text)


def test_lists_of_classes_are_compared_as_sets(ask):
    assert ask(serving("a,none", speakers="none, a"), "status")["code"] == "works"
    narrow = serving("a,none", speakers="")
    assert ask(narrow, "status")["code"] == "classDiffers"
    assert ask(narrow, "explain", "default/web")["nodes"] == ["n1"]


def test_service_of_another_class_is_given_one_of_the_list(ask):
    objects = [*serving("a,b", speakers="a,b"), waiting("new", loadBalancerClass="c")]
    answer = ask(objects, "explain", "default/new")
    assert answer["verdict"].endswith('serves only "a" and "b".')
    assert '"loadBalancerClass":"a"' in answer["do"][-1]


def test_pool_and_address_show_the_rules(run):
    objects = [*OURS, lan(exclude="10.0.0.12/30", classes="a,none")]
    assert 'exclude="10.0.0.12/30"' in run(objects, "explain", "pool/lan").text
    assert "leaves it out" in run(objects, "explain", "10.0.0.13").first


def test_each_address_is_shown_with_its_node(ask):
    answer = ask(APART, "explain", "default/web")
    assert (answer["code"], answer["layer2"]) == ("works", {"10.0.0.8": ["n1"], "10.0.0.9": ["n2"]})
    assert ask(APART, "status")["code"] == "works"


def test_one_silent_address_is_named(ask):
    answer = ask(APART[:-1], "explain", "default/web")
    assert (answer["severity"], "for 10.0.0.9, the elected node n2" in answer["verdict"]) == (
        "error",
        True,
    )


def test_two_nodes_with_one_of_the_addresses_are_found(ask):
    answer = ask([*APART, status_of("n2", "10.0.0.8", "10.0.0.9")], "explain", "default/web")
    assert (answer["code"], "for 10.0.0.8," in answer["verdict"]) == ("severalAnnouncers", True)


def test_metallbs_speakers_are_named_as_the_reason_for_one_node(ask):
    answer = ask([*METALLB, lan(), WEB], "explain", "default/web")
    assert (answer["code"], "speakers of n1, n2" in answer["verdict"]) == (
        "placementNotInForce",
        True,
    )


@pytest.mark.parametrize(
    ("count", "words"),
    [("1", "should have 1 address;"), ("3", "should have 3 addresses"), ("x", "whole number")],
)
def test_count_that_is_not_in_the_status_is_named(ask, count, words):
    answer = ask([*APART, annotated(WEB, address_count=count)], "explain", "default/web")
    assert (answer["severity"], words in answer["verdict"]) == ("warning", True)


def test_spread_without_gossip_is_named(ask):
    objects = [*MODERN, annotated(advertisement(), placement="spread")]
    assert ask(objects, "explain", "default/web")["code"] == "works"
    objects += [facts(one, gossip=None) for one in ("n1", "n2")]
    assert ask(objects, "explain", "default/web")["code"] == "placementNotInForce"


def test_metallbs_speakers_are_named_as_the_reason_for_one_address(ask):
    wants = annotated(holding("web", "10.0.0.8"), address_count="2")
    answer = ask([*MODERN, wants, facts("n2")], "explain", "default/web")
    assert (answer["code"], '"n2"' in answer["verdict"]) == ("AddressesMissing", True)


def test_node_outside_the_subnet_leads_to_the_annotation(ask):
    sticky = annotated(advertisement(), failback="never")
    objects = [*MODERN, sticky, SECOND, *served("web", "10.1.0.8"), modern("n2", interfaces=[ETH1])]
    answer = ask(objects, "explain", "default/web")
    assert answer["code"] == "outsideSubnets"
    side_effect, command = answer["do"]
    assert "may move other addresses" in side_effect
    assert "l2advertisement/everything ferrolb.io/nodes=in-subnet" in command


@pytest.mark.parametrize("requested", [{}, {"loadBalancerIP": "10.0.0.12"}])
@pytest.mark.parametrize(
    ("rule", "code"),
    [
        ({"retired": "true"}, "poolRetired"),
        ({"max_per_namespace": "1"}, "namespaceLimit"),
        ({"classes": "a"}, "classNotAdmitted"),
        ({"max_per_namespace": "many"}, "ruleUnreadable"),
    ],
)
def test_refusal_by_a_rule_has_its_code_and_a_remedy(ask, rule, code, requested):
    counted = lan(**rule) | {
        "status": {"assignedIPv4": 1, "availableIPv4": 0 if "retired" in rule else 7}
    }
    answer = ask([*MODERN, counted, waiting("new", **requested)], "explain", "default/new")
    assert answer["code"] == code, answer
    assert "ipaddresspool/lan" in answer["do"][-1]


def test_excluded_address_is_refused(ask):
    objects = [*MODERN, lan(exclude="10.0.0.12"), waiting("new", loadBalancerIP="10.0.0.12")]
    assert ask(objects, "explain", "default/new")["code"] == "addressExcluded"


def test_retired_pool_is_not_full_and_names_its_services(ask):
    objects = [*MODERN, lan(retired="true")]
    assert ask(objects, "status", "--fail-on=warning")["code"] == "works"
    for subject in ("pool/lan", "default/web"):
        answer = ask(objects, "explain", subject)
        assert answer["severity"] == "ok"
        assert "ruleBroken" in {one["code"] for one in answer["causes"]}


def test_address_of_an_announced_class_is_explained(ask):
    theirs = merge(holding("web", "10.0.0.8"), {"spec": {"loadBalancerClass": "gateway"}})
    assert ask([*MODERN, theirs], "explain", "default/web")["code"] == "otherClass"
    objects = [*MODERN, theirs, lan(announce_classes="gateway")]
    assert ask(objects, "explain", "default/web")["code"] == "works"


@pytest.fixture
def plan(ask, tmp_path_factory):
    def plan(objects, *applied):
        path = tmp_path_factory.mktemp("plan") / "change.json"
        path.write_text(json.dumps({"kind": "List", "items": applied}))
        return ask(objects, "plan", f"--filename={path}")

    return plan


def test_plan_lists_only_the_services_that_newly_break_a_rule(plan):
    objects = [*MODERN, *served("db", "10.0.0.12"), lan(exclude="10.0.0.8")]
    answer = plan(objects, lan(exclude="10.0.0.8, 10.0.0.12"))
    assert (answer["code"], answer["changes"]) == ("ruleBroken", [])
    assert [one["services"] for one in answer["brokenRules"]] == [["default/db"]]


def test_plan_shows_the_node_of_an_added_address(plan):
    objects = [*MODERN, annotated(advertisement(), failback="never")]
    [change] = plan(objects, annotated(waiting("web"), address_count="2"))["changes"]
    assert (change["code"], change["connections"]) == ("addressAssigned", None)
    assert change["then"]["layer2ByAddress"] == {"10.0.0.8": "n1", "10.0.0.9": "n2"}


def test_plan_warns_of_fewer_addresses(plan):
    assert plan(MODERN, annotated(waiting("web"), address_count="9"))["code"] == "addressesMissing"
    [change] = plan(APART, annotated(waiting("web"), address_count="1"))["changes"]
    assert (change["code"], change["then"]["addresses"]) == ("addressChanged", ["10.0.0.8"])


def test_plan_with_spread_moves_nothing_and_fills_the_empty_node(plan):
    objects = [*MODERN, annotated(advertisement(), failback="never"), *served("db", "10.0.0.9")]
    spread = annotated(advertisement(), placement="spread")
    new = [one for name in "ab" for one in (waiting(name), served(name, "")[1])]
    changes = plan(objects, spread, *new)["changes"]
    assert {one["service"]: one["then"]["layer2"] for one in changes} == {
        "default/a": "n2",
        "default/b": "n2",
    }


def test_plan_names_the_pools_when_they_cost_one_of_several_addresses(plan):
    smaller = pool("lan", "10.0.0.8/32")
    [change] = plan(APART, smaller)["changes"]
    assert change["why"] == "no pool has 10.0.0.9 any more"
    answer = plan(APART, smaller, pool("rest", "10.0.0.9-10.0.0.15"))
    [change] = answer["changes"]
    assert (answer["severity"], change["then"]["addresses"]) == ("error", ["10.0.0.8"])
    assert '"10.0.0.9" is in pool "rest", but both must come from the same pool' in change["why"]


@pytest.mark.parametrize(
    ("applied", "code", "words"),
    [
        (annotated(waiting("web"), address_count="20"), "badRequest", "from 1 to 16"),
        (waiting("web", loadBalancerIP="10.0.0.8,10.0.0.9"), "badRequest", "ferrolb.io/addresses"),
        (annotated(waiting("web"), failback="no"), "annotationIgnored", "on the L2Advertisement"),
        (annotated(waiting("web"), zzz="1"), "annotationIgnored", '"ferrolb.io/zzz" is unknown'),
        (waiting("old", loadBalancerIP="10.9.9.8"), "stillWaiting", "10.9.9.8"),
        (lan(exclude="10.0.0.9/29"), "configurationRemark", "leaves the pool no IPv4 address"),
    ],
)
def test_plan_names_what_would_not_work(plan, applied, code, words):
    answer = plan([*MODERN, waiting("old", loadBalancerIP="10.9.9.9")], applied)
    assert (answer["code"], words in answer["verdict"]) == (code, True), answer


def test_pool_that_is_all_excluded_is_not_called_full(ask):
    objects = [*MODERN, lan(exclude="10.0.0.9/29")]
    assert ask(objects, "status")["code"] == "poolExcluded"
    assert ask(objects, "explain", "pool/lan")["code"] == "poolExcluded"
    answer = ask([*objects, waiting("new")], "explain", "default/new")
    assert 'ferrolb.io/exclude ("10.0.0.8/29") covers all' in answer["verdict"]


def test_refused_sharing_is_not_called_a_full_pool(ask):
    key = {"metadata": {"annotations": {"metallb.io/allow-shared-ip": "k"}}}
    counted = pool("lan", "10.0.0.8/32") | {"status": {"assignedIPv4": 1, "availableIPv4": 0}}
    objects = [*MODERN, counted, merge(waiting("new"), key)]
    answer = ask(objects, "explain", "default/new")
    assert "default/web has no annotation metallb.io/allow-shared-ip" in answer["verdict"]
    answer = ask([*objects, merge(holding("web", "10.0.0.8"), key)], "explain", "default/new")
    assert (answer["code"], "TCP/80" in answer["verdict"]) == ("portInUse", True)


@pytest.mark.parametrize(
    ("ip", "changed", "words"),
    [
        ("10.0.0.9", [lan(announce_classes="gw", exclude="10.0.0.9")], "ferrolb.io/exclude"),
        ("10.0.0.9", [lan(announce_classes="[gw]")], "is invalid"),
        (
            "10.0.0.9",
            [
                merge(
                    lan(announce_classes="gw"),
                    {"spec": {"serviceAllocation": {"namespaces": ["x"]}}},
                )
            ],
            "other namespaces",
        ),
        ("10.0.0.8", [], "default/web has 10.0.0.8 too"),
        ("10.0.0.99", [], "in no pool"),
        ("10.1.0.8", [SECOND], "does not list its class"),
    ],
)
def test_gateway_that_nobody_announces_fails_the_status(run, ip, changed, words):
    gateway = merge(holding("gateway", ip), {"spec": {"loadBalancerClass": "gw"}})
    objects = [*MODERN, lan(announce_classes="gw"), gateway, *changed]
    assert words in run(objects, "explain", "default/gateway").first
    status = run(objects, "status", "-ojson")
    assert (status.status, "classNotAnnounced" in status.text) == (1, True)
