"""What the commands say of a Service that is announced, but perhaps not reached."""

import json

import pytest
from tests.fakes.memory_api import merge
from tests.support.cluster import advertisement, node, pool
from tests.support.routing import peer_object
from tests.unit.diagnostics.explain.backends import backend
from tests.unit.diagnostics.explain.request_steps import (
    COMMANDS,
    DB,
    MAC,
    NO_OVERLAY,
    SERVICE,
    SLICE,
    SOUND,
    WEB,
    probed,
)
from tests.unit.diagnostics.explain.saved_objects import (
    BARE,
    DOWN,
    ETH0,
    ETH1,
    FULL,
    OURS,
    facts,
    pod,
    served,
)
from tests.unit.diagnostics.ui.saved_page import Saved

from ferrolb.diagnostics.explain import Symptom

pytestmark = pytest.mark.rule("ASK-1")


OLD_REPORT = {"node": "n1", "pool": "lan", "passes": False, "seen": "probes get no answer"}


@pytest.mark.parametrize("words", COMMANDS)
@pytest.mark.parametrize(
    "objects",
    [
        NO_OVERLAY,
        probed({"silent": [WEB]}),
        probed({"silent": [DB]}, {"answered": [DB]}),
        probed({"isExhausted": True}),
        [*OURS, facts("n2", probes=[OLD_REPORT])],
        [*NO_OVERLAY, merge(SERVICE, {"spec": {"loadBalancerSourceRanges": ["10.0.0.0/8"]}})],
    ],
)
def test_silent_probes_are_a_remark_in_the_first_line(run, objects, words):
    output = run(objects, *words)
    assert (output.status, "probes through n1 get no answer" in output.first) == (0, True)
    assert "probes" not in run(objects, *words, "--ignore=probesUnanswered").first


@pytest.mark.parametrize("words", [*COMMANDS, ("preflight",)])
@pytest.mark.parametrize(
    "objects",
    [
        probed({"answered": [WEB], "silent": [DB]}),
        probed({"answered": [WEB]}, {"silent": [WEB]}),
        probed({"silent": [DB]}, {"silent": [DB]}),
        [*NO_OVERLAY, merge(SERVICE, {"spec": {"loadBalancerSourceRanges": ["192.0.2.0/24"]}})],
    ],
)
def test_no_remark_for_other_services_standbys_or_source_ranges(run, objects, words):
    assert "probesUnanswered" not in run(objects, *words, "-ojson").text


def test_preflight_has_the_remark(run):
    output = run(NO_OVERLAY, "preflight", "--fail-on=warning")
    assert (output.status, output.first[:8]) == (0, "1 remark")


def test_remark_precedes_a_full_pool_which_still_sets_the_exit_status(run):
    output = run([*FULL, *NO_OVERLAY], "status", "--fail-on=warning")
    assert (output.status, "probes through n1" in output.first) == (1, True)


def test_command_and_web_page_show_the_steps_and_a_capture(run, tmp_path):
    text = run(NO_OVERLAY, "explain", "default/web").text
    for shown in (text, Saved(tmp_path, *NO_OVERLAY).text("service", "default/web")):
        assert "fails: forwarding in the node; works: the Pod; not tested: " in shown
        assert "on n1: tcpdump -nni any host 10.0.0.8 or host 10.244.2.5" in shown


@pytest.mark.parametrize(("insider", "code"), [("", "works"), ("node n2", "probesUnanswered")])
def test_only_a_clients_connection_removes_the_remark(connect, insider, code):
    assert [answer.code for answer in connect(NO_OVERLAY, insider=insider)] == [code, code]


def test_connection_from_a_node_leaves_the_doubt_about_a_range(connect):
    objects = [*OURS, pool("lan", "192.0.2.0/28"), *served("web", "192.0.2.1")]
    only_n1 = facts("n1", unreached=[{"node": "n2", "wasMember": True}])
    explained, _ = connect([*objects, only_n1], insider="node n1")
    assert explained.code == "outsideSubnets"
    assert "clients were not checked" in connect(objects, insider="node n1")[1].verdict


@pytest.mark.parametrize("fields", [{"insider": "a Pod"}, {"symptom": Symptom.UNCONFIRMED}])
def test_works_needs_a_clients_whole_connection(connect, fields):
    assert "default/web is announced" in connect(SOUND, **fields)[0].verdict


@pytest.mark.parametrize(
    ("objects", "fields", "results", "words"),
    [
        (SOUND, {"symptom": Symptom.UNRESOLVED}, "fails ok ok unknown", "no answer to ARP"),
        (SOUND, {"symptom": Symptom.NO_ROUTE}, "fails ok ok unknown", "no route"),
        (SOUND, {"mac": "02:00:00:00:00:99"}, "fails ok ok unknown", "which is not n1"),
        (SOUND, {}, "unknown ok ok unknown", "no host has asked n1"),
        (SOUND, {"mac": MAC}, "ok ok ok unknown", "the path of the reply"),
        (SOUND, {"symptom": Symptom.STALLED}, "ok ok ok fails", "from here"),
        (SOUND, {"symptom": Symptom.REFUSED}, "unknown ok unknown unknown", "firewall rejects"),
        (SOUND, {"insider": "node n2"}, "unknown ok ok unknown", "This is node n2"),
        (OURS, {"symptom": Symptom.REFUSED}, "unknown unknown fails unknown", "targetPort"),
        (NO_OVERLAY, {"mac": MAC}, "ok fails ok unknown", "Pod network"),
        (probed({"silent": [WEB], "answered": [DB]}), {}, "unknown ok fails unknown", "its Pods"),
    ],
)
def test_failed_connection_is_traced(connect, objects, fields, results, words):
    answer, _ = connect(objects, "no answer", **fields)
    assert [step["result"] for step in answer.details["steps"]] == results.split()
    assert (answer.code, words in answer.verdict) == ("notConnected", True)


@pytest.mark.parametrize(
    ("fields", "code"),
    [
        ({"source": "192.0.2.7"}, "asymmetricReplies"),
        ({"source": "192.0.2.7", "symptom": Symptom.REFUSED}, "notConnected"),
        ({"source": "10.0.0.99"}, "notConnected"),
    ],
)
def test_reply_via_is_advised_only_if_a_routed_client_gets_no_reply(connect, fields, code):
    objects = probed({}, routing=[{"version": 4, "defaultInterface": "nat0"}])
    assert connect(objects, "no answer", **fields)[0].code == code


@pytest.mark.parametrize("words", [("explain", "default/web"), ("status",)])
@pytest.mark.parametrize(("version", "status"), [(4, 1), (6, 0)])
def test_closed_socket_of_an_unready_speaker_counts_for_its_family(run, words, version, status):
    unready = merge(pod("speaker", "n1"), {"status": {"conditions": []}})
    report = facts(closedSockets=[["eth0", version, "Permission denied"]])
    output = run(
        [*OURS, unready, report, merge(SERVICE, {"spec": {"externalTrafficPolicy": "Local"}})],
        *words,
    )
    assert (output.status, "Permission denied" in output.text) == (status, True)


def test_crashing_pod_is_named_instead_of_the_selector(run):
    crashing = backend() | {"status": pod("app", "n1", waiting="CrashLoopBackOff")["status"]}
    text = run([*OURS, SLICE | {"endpoints": []}, crashing], "explain", "default/web").text
    assert "pod/web-1 -c app --previous" in text
    assert "selector" not in text


def test_status_names_nodes_in_maintenance(run):
    marked = merge(BARE[1], {"metadata": {"annotations": {"ferrolb.io/maintenance": "true"}}})
    assert "in maintenance: n2" in run([*OURS, marked], "status").text


@pytest.mark.parametrize(
    ("has_carrier", "advice"), [(True, "check its link"), (False, "check its cable")]
)
def test_link_of_an_isolated_node_is_suspected_before_the_port(run, has_carrier, advice):
    others = [facts(name, unreached=[{"node": "n2"}]) for name in ("n1", "n3")]
    cut = facts("n2", unreached=[{"node": "n1"}], interfaces=[ETH0 | {"hasCarrier": has_carrier}])
    objects = [*OURS, node("n3"), pod("speaker", "n3"), *others, cut]
    assert advice in json.loads(run(objects, "status", "-ojson").text)["do"][0]


def test_a_lost_connection_leads_to_the_route_back(connect):
    explained, _ = connect(SOUND, error="no answer in 3 s", source="198.51.100.2")
    assert explained.do[-1].endswith("ip route get 198.51.100.2")
    assert "next hop" not in "".join(explained.do)


def test_with_bgp_the_next_hops_are_compared_first(connect):
    status = {"node": "n1", "serviceName": "web", "serviceNamespace": "default", "peers": ["r"]}
    [layer2] = (each for each in OURS if each["kind"] == "ServiceL2Status")
    routed = [
        *(each for each in OURS if each["kind"] not in {"L2Advertisement", "ServiceL2Status"}),
        layer2 | {"kind": "ServiceBGPStatus", "status": status},
        advertisement() | {"kind": "BGPAdvertisement"},
        merge(SERVICE, {"spec": {"externalTrafficPolicy": "Local"}}),
        facts("n2", interfaces=[ETH1]),
        facts(
            "n1",
            interfaces=[ETH1],
            sessions=[DOWN | {"peer": "r", "address": "10.0.0.254", "isUp": True}],
        ),
        peer_object("r", address="10.0.0.254"),
    ]
    explained, _ = connect(routed, error="no answer in 3 s")
    assert "no other next hop than n1" in explained.do[0]


@pytest.mark.parametrize("pod_node", ["n1", "n2"])
def test_a_node_whose_probes_pass_is_proposed(run, pod_node):
    placed = SLICE | {"endpoints": [{"addresses": ["10.0.0.50"], "nodeName": pod_node}]}
    text = run([*NO_OVERLAY, placed], "explain", "default/web").text
    assert "or announce it from n2" in text
    assert ("macvlan" in text) is (pod_node == "n1")


@pytest.mark.parametrize("is_failing", [True, False])
def test_the_pods_are_not_blamed_if_their_node_does_not_forward(run, is_failing):
    *objects, of_n2 = probed({"silent": [WEB], "answered": [DB]}, {"silent": [WEB]})
    fault = " *avoided:probes:eth0:0.100000000:" if is_failing else ""
    gossip = {
        "port": 7946,
        "forwardingCheck": "move",
        "mark": f"ferrolb/1 #3 +report +serve{fault}",
    }
    lanes = json.loads(of_n2["status"]["conditions"][0]["message"])["lanes"]
    text = run([*objects, facts("n2", lanes=lanes, gossip=gossip)], "explain", "default/web").text
    assert ("all on n2, where traffic is not forwarded" in text) is is_failing
    assert ("targetPort" in text) is not is_failing
