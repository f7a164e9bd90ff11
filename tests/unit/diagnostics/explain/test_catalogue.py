"""The catalogue of findings, and that all commands select from the same results."""

import ast
import json
from ipaddress import ip_address
from pathlib import Path
from string import Formatter

import pytest
from tests.support.cluster import advertisement, pool
from tests.support.routing import bgp_ad, peer_object
from tests.unit.diagnostics.explain.reports import on_both, warning
from tests.unit.diagnostics.explain.saved_objects import (
    DOWN,
    ETH0,
    ETH1,
    METALLB,
    OURS,
    SECOND,
    daemon,
    facts,
    kube_proxy,
    obj,
    pod,
    served,
)

import ferrolb.diagnostics.explain
from ferrolb.diagnostics.explain import CATALOGUE, Connection, catalogue
from ferrolb.diagnostics.explain.catalogue.entry import ByHand, ForNodes, Harmless, Look, Offer, Run
from ferrolb.diagnostics.explain.clients import about_clients
from ferrolb.diagnostics.report import Severity
from ferrolb.diagnostics.snapshot import Decisions, Snapshot, error_in
from ferrolb.model import Service, ServiceKey

pytestmark = pytest.mark.rule("ASK-1")

ENTRIES = [one for table in CATALOGUE.values() for one in table.values()]
DETECTORS = [
    ast.parse(one.read_text(encoding="utf-8"))
    for one in Path(ferrolb.diagnostics.explain.__file__).parent.rglob("*.py")
    if one.parent.name != "catalogue"
]


def fields_of(step):
    match step:
        case ByHand(what):
            return {"ref"} | fields_of(what)
        case ForNodes(what):
            return {"ref", "split"} | fields_of(what)
        case Look():
            return {"fix"}
        case Offer(otherwise) | Run(Harmless(), otherwise):
            return {"fix"} | fields_of(otherwise)
        case Run(side_effect, otherwise):
            return {"fix"} | fields_of(side_effect) | fields_of(otherwise)
    return {name.partition(".")[0] for _, name, _, _ in Formatter().parse(step) if name} - {"or"}


def entries_in(node):
    return [
        getattr(getattr(catalogue, one.value.id), one.attr)
        for one in ast.walk(node)
        if isinstance(one, ast.Attribute)
        and getattr(one.value, "id", "").startswith("of_")
        and one.attr.isupper()
    ]


def test_a_detector_gives_each_field_of_the_entry_that_it_calls():
    calls = [
        (entry, {word.arg for word in call.keywords})
        for tree in DETECTORS
        for call in ast.walk(tree)
        if isinstance(call, ast.Call)
        and (isinstance(call.func, ast.IfExp) or getattr(call.func, "attr", "").isupper())
        for entry in entries_in(call.func)
    ]
    assert len(calls) > 100
    for entry, given in calls:
        assert set().union(*map(fields_of, (entry.text, *entry.do))) <= given, entry.text


def test_every_entry_is_reported_by_some_detector():
    used = {one for tree in DETECTORS for one in entries_in(tree)}
    by_reason = {*CATALOGUE["Findings from events"].values(), *catalogue.DECIDED.values()}
    assert [one.text for one in ENTRIES if one not in used | by_reason] == []


def test_a_code_has_one_row_and_every_fault_a_remedy():
    rows = {(one.code, one.meaning, one.remedy) for one in ENTRIES}
    assert len(rows) == len({one.code for one in ENTRIES}) > 100
    assert [one.code for one in ENTRIES if one.severity is not Severity.OK and not one.remedy] == []


def restarted(component):
    made = pod(component, "n1")
    made["status"]["containerStatuses"][0] |= {
        "restartCount": 2,
        "lastState": {"terminated": {"reason": "OOMKilled", "exitCode": 137}},
    }
    return made


USED_UP = {"assignedIPv4": 2, "availableIPv4": 0}
ROUTED = [*OURS, bgp_ad(), peer_object()]
ON_ETH1 = [*OURS, SECOND, *served("web", "10.1.0.8")]
STRICT = on_both(interfaces=[ETH0, {**ETH1, "rpFilter": 1}])


@pytest.mark.parametrize(
    "objects",
    [
        [*OURS, pool("lan", "10.0.0.0/24")],
        [*OURS, *served("db", "10.0.0.9"), pool("lan", "10.0.0.8/31") | {"status": USED_UP}],
        [
            *OURS,
            obj("Namespace", "default", ""),
            pool("lan", "10.0.0.8/31", serviceAllocation={"namespaces": ["default", "gone"]}),
        ],
        [
            *OURS,
            obj(
                "Namespace",
                "metallb-system",
                "",
                {"pod-security.kubernetes.io/enforce": "baseline"},
            ),
        ],
        [*OURS, daemon(image="rancher/klipper-lb:v0.4")],
        [*OURS, obj("coordination.k8s.io/v1/Lease", "ferrolb-controller")],
        [*OURS, pod("controller", "n1", waiting="ImagePullBackOff")],
        [*OURS, facts(ignoresExcludeLabel=True)],
        [*OURS, *on_both(interfaces=[{**ETH0, "isWireless": True}])],
        [*OURS, *on_both(interfaces=[{**ETH0, "hasCarrier": False}])],
        [*OURS, *on_both(gossip=None)],
        [*OURS, *on_both(gossip={"port": 1, "isEncrypted": False})],
        [*OURS, *on_both(lacksStrictArp=True)],
        [*OURS, bgp_ad(communities=["nameless"])],
        [*METALLB, kube_proxy("mode: ipvs")],
        [*ON_ETH1, *STRICT],
        [*ROUTED, *on_both(sessions=[{**DOWN, "failure": "wrongOwnAS"}])],
        [*ROUTED, *on_both(sessions=[{**DOWN, "isUp": True, "bfdFault": "no packets"}])],
    ],
)
def test_explain_service_has_what_status_and_preflight_know_of_its_path(run, objects):
    def codes(key, *words):
        return {one["code"] for one in json.loads(run(objects, *words, "-ojson").text)[key]}

    known = codes("causes", "preflight") | codes("findings", "status")
    assert known
    assert known <= codes("findings", "explain", "default/web")


@pytest.mark.parametrize(
    ("code", "change"),
    [
        ("restarted", restarted("speaker")),
        ("restarted", restarted("controller")),
        ("configurationRemark", advertisement(ipAddressPools=["lan", "gone"])),
        ("podsNotReached", warning("Node", "n1", "", "podsNotReached")),
        ("proxyNotHealthy", warning("Node", "n1", "", "proxyNotHealthy")),
        ("warningEvent", warning("Service", "web", "default", "SyncLoadBalancerFailed")),
        (
            "warningEvent",
            warning("IPAddressPool", "lan", "metallb-system", "Odd", "metallb.io/v1beta1"),
        ),
        (
            "programReports",
            obj(
                "metallb.io/v1beta1/ConfigurationState",
                "controller",
                status={
                    "conditions": [
                        {"type": "a", "status": "False", "reason": "UnknownError", "message": "m"}
                    ]
                },
            ),
        ),
    ],
)
def test_explain_service_has_what_events_pods_and_programs_report(run, code, change):
    answer = json.loads(run([*OURS, change], "explain", "default/web", "-ojson").text)
    assert [(one["code"], one["severity"]) for one in answer["findings"]] == [(code, "ok")]


@pytest.mark.parametrize(("value", "codes"), [("nevr", ["configurationRemark"]), ("never", [])])
def test_a_remark_is_shown_once_and_ends_with_its_cause(run, value, codes):
    changed = advertisement()
    metadata = changed["metadata"]
    metadata["annotations"] = {"ferrolb.io/failback": value}
    where = (changed["kind"], metadata["name"], metadata["namespace"])
    event = warning(*where, "ConfigurationRemark", changed["apiVersion"])
    answer = json.loads(run([*OURS, changed, event], "explain", "default/web", "-ojson").text)
    assert [one["code"] for one in answer["findings"]] == codes


@pytest.mark.parametrize(
    "changes",
    [
        [],
        [SECOND, *STRICT],
        [pool("bad", "10.0.0.99")],
        [facts("n2", interfaces=[{**ETH0, "isWireless": True}])],
        [advertisement(), bgp_ad(ipAddressPools=["other"], communities=["nameless"])],
        [peer_object(), *on_both(sessions=[{**DOWN, "failure": "wrongOwnAS"}])],
        [advertisement("theirs", ipAddressPoolSelectors=[{"matchLabels": {"a": "b"}}])],
        [warning("Node", "n2", "", "proxyNotHealthy")],
    ],
)
def test_what_is_beside_its_path_is_left_out(run, changes):
    assert (
        json.loads(run([*OURS, *changes], "explain", "default/web", "-ojson").text)["findings"]
        == []
    )


@pytest.mark.parametrize("words", [("explain", "default/web"), ("status", "--fail-on=warning")])
def test_strict_rp_filter_on_the_announcing_card_is_the_verdict(run, words):
    output = run([*ON_ETH1, *STRICT], *words)
    assert (output.status, "rp_filter is strict" in output.first) == (1, True)


@pytest.mark.parametrize(
    ("ranges", "error", "severity", "cause"),
    [
        ("10.0.0.0/8", "no answer", Severity.WARNING, "this machine has 192.0.2.7"),
        ("192.0.2.0/24", "no answer", Severity.WARNING, "admits only clients in 192.0.2.0/24"),
        ("0.0.0.0/0", "no answer", Severity.WARNING, "does not connect"),
        ("10.0.0.0/8", "", Severity.OK, "admits only clients in 10.0.0.0/8"),
    ],
)
def test_source_ranges_are_the_cause_of_a_failed_connection(ranges, error, severity, cause):
    service = Service(key=ServiceKey("shop", "web"), source_ranges=(ranges,))
    tried = Connection(ip_address("192.0.2.10"), 80, 0.0, error, ip_address("192.0.2.7"))
    [found] = about_clients(Decisions(Snapshot()), service, [tried])
    assert (found.severity, cause in found.text) == (severity, True)
    assert all(line.startswith("#") for line in found.do)


@pytest.mark.parametrize(
    ("line", "has_ended", "error"),
    [
        (
            '{"level":"error","msg":"failed to listen","error":"in use"}',
            False,
            "failed to listen: in use",
        ),
        ('{"level":"info","msg":"starting"}', True, ""),
        ("PermissionError: no raw socket", True, "PermissionError: no raw socket"),
        ("I0101 a line of klog", False, ""),
    ],
)
def test_errors_in_a_log(line, has_ended, error):
    assert error_in(line, has_ended=has_ended) == error
