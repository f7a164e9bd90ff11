"""Faults that look like other faults or like none, each beside a similar sound cluster."""

import pytest
from tests.support.cluster import advertisement, pool
from tests.support.routing import bgp_ad, peer_object
from tests.unit.diagnostics.explain.saved_objects import (
    BARE,
    DOWN,
    OURS,
    SECOND,
    daemon,
    facts,
    obj,
    pod,
    served,
)

pytestmark = pytest.mark.rule("ASK-1")


@pytest.fixture
def ask(run):
    return lambda question, *objects: run([*objects], *question.split())


WITHOUT_SPEAKERS = [
    *BARE,
    pod("controller", "n1"),
    obj("metallb.io/v1beta1/ConfigurationState", "controller"),
    daemon(image="calico"),
    pool("lan", "10.2.0.0/16"),
    *served("web", "10.2.9.9")[:2],
]


@pytest.mark.parametrize(
    ("question", "status", "text"),
    [
        ("status --fail-on=warning", 0, "not installed"),
        ("preflight --fail-on=warning", 0, "no speakers are installed"),
        ("explain pool/lan", 0, "is valid:"),
        ("explain default/web", 2, "whether another program announces it"),
    ],
)
def test_speakers_may_be_left_out_on_purpose(ask, question, status, text):
    output = ask(question, *WITHOUT_SPEAKERS)
    assert (output.status, text in output.text) == (status, True), output.text


def test_a_large_cluster_without_speakers_passes_too(ask):
    many = (served(f"web-{n}", f"10.2.{n // 200}.{n % 200}")[:2] for n in range(301))
    assert ask("status", *WITHOUT_SPEAKERS, *(item for two in many for item in two)).status == 0


@pytest.mark.parametrize(
    ("sign", "cause"),
    [
        (advertisement(), "no speaker is installed"),
        (obj("apps/v1/DaemonSet", "a", spec={"template": pod("speaker", "")}), "it has no Pod"),
    ],
)
def test_speakers_that_are_meant_to_run_are_missed(ask, sign, cause):
    output = ask("status", *WITHOUT_SPEAKERS, sign)
    assert (output.status, cause in output.first) == (1, True), output.text


OTHER_KEY = {"hearsOtherKey": True}


@pytest.mark.parametrize(
    ("first", "second", "cause"),
    [
        (OTHER_KEY, OTHER_KEY, "different memberlist keys"),
        ({"isEncrypted": False}, {}, "different memberlist keys"),
        (OTHER_KEY, {}, "does not reach port 7946"),
    ],
)
def test_another_key_is_no_closed_port(ask, first, second, cause):
    n1 = facts("n1", gossip={"port": 7946, **first}, unreached=[{"node": "n2"}])
    assert cause in ask("status", *OURS, n1, facts("n2", gossip={"port": 7946, **second})).first


@pytest.mark.parametrize(
    ("ip", "interfaces", "is_verdict", "is_named"),
    [
        ("10.1.0.8", ["eth1"], True, True),
        ("10.1.0.8", [], False, True),
        ("10.1.0.8", ["eth0"], False, False),
        ("10.0.0.8", [], False, False),
    ],
)
def test_rp_filter_on_a_card_without_an_address(ask, ip, interfaces, is_verdict, is_named):
    objects = [*OURS, SECOND, *served("web", ip), advertisement(interfaces=interfaces)]
    objects.append(facts(filteringInterfaces=["eth1"]))
    output = ask("explain default/web", *objects)
    assert ("rp_filter" in output.first, "rp_filter" in output.text) == (is_verdict, is_named)
    assert ("rp_filter" in ask("status", *objects).text) is is_verdict


def sessions(**fields):
    return [facts(node, sessions=[DOWN | fields]) for node in ("n1", "n2")]


@pytest.mark.parametrize("state", [{"isUp": True}, {"failure": "other"}])
@pytest.mark.parametrize(("loses_echo", "cause"), [(True, "its BFD echo"), (False, "hold timer")])
@pytest.mark.parametrize("question", ["status", "explain peer/router"])
def test_flapping_is_named_whether_the_session_is_up_or_down(
    ask, question, state, loses_echo, cause
):
    flapping = sessions(flapping="hold timer expired", losesEcho=loses_echo, **state)
    assert f"keeps ending: {cause}" in ask(question, *OURS, peer_object(), *flapping).first


@pytest.mark.parametrize("failure", ["rejected", "notReached"])
def test_the_source_of_a_failed_session_is_named(ask, failure):
    failed = sessions(failure=failure, source="10.0.0.150")
    output = ask("explain peer/router", *OURS, peer_object(), *failed)
    assert "n1 connects from 10.0.0.150; its Node has 10.0.0.1" in output.text
    assert "sourceAddress" in output.text


@pytest.mark.parametrize(
    ("spec", "advice"),
    [
        ({"peerAddress": "fe80::2%eth0"}, "interface: eth0"),
        ({"peerAddress": "[FE80::2%bond0.7]:179"}, "interface: bond0.7"),
        ({"peerAddress": "fe80::2"}, "replace peerAddress by the field interface"),
        ({"peerAddress": "fe80::2", "interface": "eth0"}, "remove peerAddress"),
    ],
)
def test_a_link_local_peer_is_led_to_the_field_interface(ask, spec, advice):
    peer = peer_object()
    peer["spec"] |= spec
    assert advice in ask("explain peer/router", *OURS, peer, *sessions(failure="other")).text


def routed(name, ip, node, policy="Local"):
    service, endpoints, status = served(name, ip)
    service["spec"]["externalTrafficPolicy"] = policy
    endpoints["endpoints"][0]["nodeName"] = node
    status["status"] |= {"node": node, "peers": ["router"]}
    return [service, endpoints, status | {"kind": "ServiceBGPStatus"}]


@pytest.mark.parametrize(
    ("others", "is_named"),
    [
        (routed("mail", "10.3.0.2", "n2"), True),
        (routed("mail", "10.3.0.2", "n1", "Cluster"), True),
        (routed("mail", "10.3.0.2", "n1"), False),
        (routed("mail", "10.3.1.2", "n2"), False),
        ([*routed("mail", "10.3.0.2", "n2"), bgp_ad("hosts")], False),
    ],
)
@pytest.mark.parametrize("question", ["status --fail-on=warning", "explain default/web"])
def test_a_summary_that_leads_to_a_node_without_a_pod(ask, question, others, is_named):
    objects = [item for item in OURS if "L2" not in item["kind"]]
    objects += [pool("lan", "10.3.0.0/23"), peer_object(), bgp_ad(aggregationLength=24)]
    output = ask(
        question, *objects, *sessions(isUp=True), *routed("web", "10.3.0.1", "n1"), *others
    )
    assert (output.status, "summary 10.3.0.0/24" in output.first) == (is_named, is_named), (
        output.text
    )
