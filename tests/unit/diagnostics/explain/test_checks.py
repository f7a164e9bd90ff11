"""`status` and `preflight` on saved clusters."""

import json
from dataclasses import replace
from datetime import UTC, datetime

import pytest
from tests.support.checking import ask, codes_of
from tests.support.cluster import advertisement, node, pool
from tests.support.routing import bgp_ad, peer_object
from tests.unit.diagnostics.explain.saved_objects import (
    BARE,
    CONFIGURED,
    DOWN,
    ETH0,
    ETH1,
    FULL,
    METALLB,
    OURS,
    SECOND,
    SYSTEM,
    assigned,
    daemon,
    facts,
    kube_proxy,
    obj,
    pod,
    served,
    waiting,
)

from ferrolb.diagnostics.collect import reading
from ferrolb.diagnostics.explain.checks.moves import recent_moves
from ferrolb.diagnostics.snapshot import Decisions, Snapshot
from ferrolb.model import CONTROL_PLANE_TAINT, EXCLUDE_LABEL, Service, ServiceKey

pytestmark = pytest.mark.rule("ASK-30", "ASK-31")


@pytest.mark.parametrize(
    "objects",
    [
        BARE,
        OURS,
        METALLB,
        [*BARE, kube_proxy("mode: ipvs\nipvs:\n  strictARP: true")],
        [*BARE, kube_proxy('# mode: ipvs\nmode: ""\nipvs:\n  strictARP: false')],
        [*BARE, pool("far", "10.1.0.0/24"), bgp_ad(), kube_proxy("mode: ipvs")],
        [*BARE, node("control-plane", **{EXCLUDE_LABEL: ""})],
        [*BARE, daemon(image="kube-vip", env=[{"name": "cp_enable", "value": "true"}])],
        [*OURS, node("windows")],
        [*OURS, facts(interfaces=[{**ETH0, "rpFilter": 1}, {**ETH1, "hasCarrier": False}])],
        [*OURS, facts(interfaces=[ETH0, {**ETH0, "name": "wlan0", "isWireless": True}])],
        [*OURS, SECOND, facts(questions=[{"address": "10.1.0.8", "asked": 1}])],
        [*OURS, facts(pod="a-former-pod", lacksStrictArp=True)],
        [*OURS, peer_object(), facts(sessions=[DOWN], hasOtherBgpListener=True)],
    ],
)
def test_preflight_finds_nothing_in_a_healthy_cluster(run, objects):
    output = run(objects, "preflight", "--fail-on=warning")
    assert (output.status, output.first[:14]) == (0, "No fault found"), output.text


@pytest.mark.parametrize(
    ("code", "status", "objects"),
    [
        ("noStrictARP", 1, [*BARE, kube_proxy('ipvs:\n  strictARP: false\nmode: "ipvs"')]),
        ("noStrictARP", 1, [*METALLB, kube_proxy('{"mode":"ipvs"}')]),
        (
            "excludedByLabel",
            1,
            [*BARE, *(node(one, **{EXCLUDE_LABEL: ""}) for one in ("n1", "n2"))],
        ),
        (
            "networkUnavailable",
            0,
            [
                *BARE,
                {
                    **node("n3"),
                    "status": {"conditions": [{"type": "NetworkUnavailable", "status": "True"}]},
                },
            ],
        ),
        (
            "podSecurity",
            1,
            [
                *BARE,
                obj("Namespace", SYSTEM, "", {"pod-security.kubernetes.io/enforce": "baseline"}),
            ],
        ),
        ("hostPortInUse", 0, [*BARE, daemon(ports=[{"containerPort": 7946}])]),
        ("otherLoadBalancer", 1, [*BARE, daemon(image="rancher/klipper-lb:v0.4")]),
        (
            "otherLoadBalancer",
            1,
            [*BARE, daemon(image="kube-vip", env=[{"name": "svc_enable", "value": "true"}])],
        ),
        ("otherLoadBalancer", 0, [*OURS, assigned("theirs", "192.0.2.1")]),
        ("otherBGPProgram", 0, [*METALLB, peer_object(), daemon(args=["--run-router=true"])]),
        (
            "wrongOwnAS",
            1,
            [*OURS, peer_object(), facts(sessions=[{**DOWN, "failure": "wrongOwnAS"}])],
        ),
        ("controllerNotRunning", 1, [*OURS, pod("controller", "n1", waiting="ImagePullBackOff")]),
        ("speakerNotRunning", 1, [*OURS, pod("speaker", "n2", waiting="CrashLoopBackOff")]),
        ("speakerNotRunning", 0, [*OURS, pod("speaker", "n2", waiting="ContainerCreating")]),
        ("poolInvalid", 1, [*OURS, pool("bad", "10.0.0.99")]),
        ("noAdvertisement", 0, [*OURS, advertisement(ipAddressPools=["other"])]),
        ("nodeInPool", 0, [*OURS, pool("lan", "10.0.0.0/25")]),
        ("subnetAddressInPool", 0, [*OURS, pool("more", "10.0.0.240/28")]),
        (
            "namespaceNotFound",
            0,
            [
                *OURS,
                obj("Namespace", "shop", ""),
                pool("dmz", "10.0.0.16/31", serviceAllocation={"namespaces": ["shpo"]}),
            ],
        ),
        ("wireless", 0, [*OURS, facts(interfaces=[{**ETH0, "isWireless": True}])]),
        ("noCarrier", 0, [*OURS, facts(interfaces=[{**ETH0, "hasCarrier": False}])]),
        (
            "noInterface",
            0,
            [*OURS, advertisement(interfaces=["eth9"]), facts(lostInterfaces=["eth9"])],
        ),
        ("strictRPFilter", 0, [*OURS, SECOND, facts(interfaces=[ETH0, {**ETH1, "rpFilter": 1}])]),
        ("noGossip", 0, [*OURS, facts(gossip=None)]),
        ("gossipNotEncrypted", 0, [*OURS, facts(gossip={"port": 1, "isEncrypted": False})]),
        ("connectionsNotKept", 0, [*OURS, facts(connections={"obstacle": "no NET_ADMIN"})]),
        ("connectionsNotKept", 0, [*OURS, facts(connections={"nodesWithout": ["n2"]})]),
        ("connectionsNotKept", 0, [*OURS, facts(connections={"nodesElsewhere": ["n2"]})]),
        ("settingsDiffer", 0, [*OURS, facts(ignoresExcludeLabel=True)]),
    ],
)
def test_preflight_names_each_problem_with_a_remedy(run, code, status, objects):
    output = run(objects, "preflight", "-ojson")
    [cause] = json.loads(output.text)["causes"]
    assert (cause["code"], output.status) == (code, status)
    text = run(objects, "preflight", "--fail-on=warning")
    assert text.status == 1
    assert cause["do"][0] in text.text
    assert run(objects, "preflight", "--fail-on=warning", f"--ignore={code}").status == 0


@pytest.mark.parametrize(
    ("server", "excluded", "is_found"),
    [
        ("10.0.0.17:6443", "10.0.0.16", True),
        ("[fd00::1]", "10.0.0.16", True),
        ("10.0.0.17:6443", "10.0.0.17", False),
        ("10.0.0.18:6443", "10.0.0.16", False),
        ("api.example", "10.0.0.16", False),
    ],
)
def test_preflight_warns_of_the_api_servers_address_in_a_pool(
    run, monkeypatch, server, excluded, is_found
):
    read = reading.SnapshotReader.snapshot
    monkeypatch.setattr(
        reading.SnapshotReader,
        "snapshot",
        lambda self: replace(read(self), api_server=f"https://{server}"),
    )
    wide = pool("wide", "10.0.0.16/31", "fd00::/126")
    wide["metadata"]["annotations"] = {"ferrolb.io/exclude": excluded}
    text = run([*OURS, wide], "preflight").text
    assert ("the API server's address" in text) == ("ferrolb.io/exclude" in text) == is_found


@pytest.mark.parametrize(("objects", "version"), [(OURS, "1.0"), (METALLB, "MetalLB v0.15.3")])
def test_status_of_a_healthy_cluster(run, objects, version):
    output = run(
        [*objects, waiting("theirs", loadBalancerClass="other")], "status", "--fail-on=warning"
    )
    assert (output.status, output.first) == (0, "No fault found; traffic was not checked.")
    assert f"2 of 2 ready, {version}" in output.text


@pytest.mark.parametrize(
    ("status", "first", "objects"),
    [
        (1, "Neither FerroLB nor MetalLB runs", CONFIGURED),
        (0, 'Pool "lan" is full', FULL),
        (
            1,
            '2 Services wait for an address, such as default/a: pool "lan" is full',
            [*FULL, waiting("a"), waiting("b")],
        ),
        (1, "2 Services are not announced: ", [*FULL, advertisement(ipAddressPools=["other"])]),
        (
            0,
            "default/idle has 10.0.0.9, but it has no ready",
            [*OURS, assigned("idle", "10.0.0.9")],
        ),
        (
            1,
            "The controller is not running",
            [*OURS, waiting("a"), pod("controller", "n1", waiting="Error")],
        ),
        (
            0,
            "No controller holds the Lease",
            [*OURS, obj("coordination.k8s.io/v1/Lease", "ferrolb-controller")],
        ),
        (2, "The answer is not known", [one for one in OURS if one["kind"] != "Pod"]),
    ],
)
def test_the_first_line_of_status_names_the_worst_problem(run, status, first, objects):
    output = run(objects, "status")
    assert (output.status, output.first[: len(first)]) == (status, first), output.text
    assert run(objects, "status", "-oyaml").status == status


def test_many_idle_services_do_not_hide_a_problem(run):
    idle = [assigned(f"idle-{n}", f"10.2.{n // 256}.{n % 256}") for n in range(450)]
    objects = [*OURS, pool("big", "10.2.0.0/23"), *idle, waiting("z", loadBalancerIP="192.0.2.1")]
    answer = json.loads(run(objects, "status", "-ojson").text)
    assert codes_of(answer) == {"notInPool", "noEndpoint", "poolNearlyFull"}
    assert [answer["services"][one] for one in ("served", "waiting", "silent")] == [1, 1, 450]


def test_services_that_were_not_examined_are_not_reported_as_healthy(run):
    objects = [*FULL, *(waiting(f"web-{n}") for n in range(301))]
    assert run(objects, "status", "--ignore=noFreeAddress").status == 2


@pytest.mark.parametrize("command", ["status", "preflight"])
def test_text_from_the_cluster_is_escaped(run, command):
    text = "\x1b[2J\u202e\n" * 500
    session = {**DOWN, "failure": "rejected", "message": text}
    output = run(
        [*OURS, peer_object(), facts(version=text, sessions=[session])], command, "--color=never"
    )
    assert r"\x1b[2J\u202e\n" in output.text
    assert all(line.isprintable() for line in output.text.splitlines())


@pytest.mark.parametrize(
    ("events", "is_moved"),
    [
        ([("n1", "08:00", "11:30")], False),
        ([("n1", "11:30", "11:30")], False),
        ([("n1", "08:00", "11:20"), ("n2", "09:00", "11:30")], True),
        ([("n1", "08:00", "10:50"), ("n2", "11:10", "11:10")], True),
        ([("n1", "08:00", "09:00"), ("n2", "09:10", "11:50")], False),
    ],
)
def test_a_repeated_event_is_no_move(events, is_moved):
    key = ServiceKey("shop", "web")
    found = [
        {
            "reason": "nodeAssigned",
            "message": f'announcing from node "{at}"',
            "firstTimestamp": f"2026-01-01T{first}:00Z",
            "lastTimestamp": f"2026-01-01T{last}:00Z",
        }
        for at, first, last in events
    ]
    snapshot = Snapshot(
        services={key: Service(key=key)},
        events={key: found},
        now=datetime(2026, 1, 1, 12, tzinfo=UTC),
    )
    assert bool(recent_moves(Decisions(snapshot))) is is_moved


@pytest.mark.parametrize(
    ("name", "status", "words"),
    [
        (" MetalLB-System ", 0, "   1 served"),
        ("default", 0, "in default: 1 served"),
        ("defualt", 2, "default"),
        ("../x", 2, "at most 63"),
    ],
)
def test_the_namespace_option_names_the_installation_or_a_team(run, name, status, words):
    output = run(OURS, "status", "-n", name)
    assert (output.status, words in output.text) == (status, True), output.text


@pytest.mark.parametrize("option", ["--from", "--kubeconfig"])
@pytest.mark.parametrize("text", ["a: 2020-13-45", "a: !!timestamp x", "a: !!bool x"])
def test_a_file_with_an_impossible_value_is_named(tmp_path, option, text):
    (tmp_path / "odd.yaml").write_text(text)
    output = ask("status", f"{option}={tmp_path}/odd.yaml")
    assert (output.status, "odd.yaml" in output.first) == (2, True)


def test_a_path_that_cannot_be_examined_exits_with_2(tmp_path):
    assert ask("status", f"--from={tmp_path}/{'x' * 300}").status == 2


REJECTED = obj(
    "Event",
    "metallb-speaker.1",
    involvedObject={"kind": "DaemonSet", "name": "metallb-speaker", "namespace": SYSTEM},
    type="Warning",
    reason="FailedCreate",
    message='Error creating: pods "x" is forbidden: violates PodSecurity "baseline:latest": host',
)
PRIVILEGED = obj("Namespace", SYSTEM, "", {"pod-security.kubernetes.io/enforce": "privileged"})


@pytest.mark.rule("DEP-7")
@pytest.mark.parametrize(
    ("objects", "expected"),
    [
        (BARE, "unknown"),
        ([*BARE, REJECTED], "causes"),
        ([*BARE, REJECTED, PRIVILEGED], "passed"),
        ([*OURS, REJECTED], "passed"),
    ],
)
def test_pod_security_passes_only_by_a_label_or_a_speakers_pod(run, objects, expected):
    answer = json.loads(run([obj("Namespace", SYSTEM, ""), *objects], "preflight", "-ojson").text)
    parts = ("unknown", "causes", "passed")
    assert [one for one in parts if "Pod Security" in str(answer[one])] == [expected]


@pytest.mark.parametrize("command", ["status", "preflight"])
def test_a_pool_outside_the_subnets_is_not_known_until_one_of_its_addresses_is_asked_for(
    run, command
):
    far = [*OURS, node("n2", **{EXCLUDE_LABEL: ""}), SECOND, *served("far", "10.1.0.9")]
    output = run(far, command, "--fail-on=warning", "-owide")
    assert (output.status, output.first[:14]) == (0, "No fault found")
    assert "whether clients reach 10.1.0.8/30" in output.text
    explained = run(far, "explain", "10.1.0.9")
    assert (explained.status, explained.first[:24]) == (0, "default/far is announced")
    assert "not known whether clients reach it" in explained.first
    assert run(far, "get", "services", "far").text.splitlines()[1].endswith("   announced")
    asked = [*far, facts("n2", questions=[{"address": "10.1.0.8", "asked": 1}])]
    assert "10.1.0.8/30" not in run(asked, command, "-owide").text
    assert "whether clients reach" not in run(asked, "explain", "10.1.0.9").text


TAINT = {"key": CONTROL_PLANE_TAINT, "effect": "NoSchedule"}
NOT_READY = {"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"}


@pytest.mark.parametrize(
    ("second_node", "tolerations", "is_named"),
    [
        (TAINT, [{**NOT_READY, "operator": "Exists"}], True),
        (NOT_READY, [], False),
        (TAINT, [{"operator": "Exists"}], False),
        (TAINT, [TAINT], False),
    ],
)
def test_the_taint_is_named_if_it_keeps_the_controller_off_all_nodes(
    run, second_node, tolerations, is_named
):
    """The scheduler of Kubernetes 1.37 does not name the taint."""
    message = "0/2 nodes are available: 2 node(s) had untolerated taint(s)."
    unplaced = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}
    controller = pod("controller", "n1")
    controller["spec"] |= {"nodeName": "", "tolerations": tolerations}
    controller["status"] = {"phase": "Pending", "conditions": [{**unplaced, "message": message}]}
    nodes = [
        {**node(name), "spec": {"taints": [taint]}}
        for name, taint in {"n1": TAINT, "n2": second_node}.items()
    ]
    output = run([*OURS, *nodes, controller], "preflight")
    assert (output.status, "untolerated" in output.text) == (1, not is_named)
    assert (f"kubectl taint nodes --all {CONTROL_PLANE_TAINT}-" in output.text) == is_named
