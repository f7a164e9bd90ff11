"""What the commands say while the API server refuses Pods, or another program writes Services."""

import json
from copy import deepcopy
from datetime import UTC, datetime, timedelta

import pytest
from tests.support.checking import ask
from tests.support.cluster import advertisement, node, pool, service
from tests.support.installers import ROOT, objects_in
from tests.support.saved import ask_saved
from tests.support.second_network import annotated

from ferrolb.diagnostics.collect import SnapshotReader, open_saved, read_everything
from ferrolb.diagnostics.explain.refused_pods import refused_pods
from ferrolb.diagnostics.snapshot import ProgramPod, Snapshot
from ferrolb.diagnostics.snapshot.installation import Installation
from ferrolb.diagnostics.ui.overview import Overview

pytestmark = pytest.mark.rule("ASK-30", "ASK-31")

SYSTEM = "metallb-system"
NOON = datetime(2026, 1, 1, 12, tzinfo=UTC)
MANIFEST = objects_in((ROOT / "deploy/ferrolb.yaml").read_text())
CHART = {"annotations": {"ferrolb.io/chart": "ferrolb"}}
OPERATOR = {"ownerReferences": [{"kind": "MetalLB", "name": "metallb"}]}

UNUSABLE = 'provider "{}": Forbidden: not usable by user or serviceaccount'.format
NO_SCC = "unable to validate against any security context constraint: "
HOST_NETWORK = "provider restricted-v2: .spec.hostNetwork: Host network is not allowed to be used"
BY_SCC = f"{NO_SCC}[{UNUSABLE('anyuid')}, {HOST_NETWORK}, {UNUSABLE('privileged')}]"
BY_QUOTA = "exceeded quota: team, requested: {}, used: {}, limited: {}".format
FULL = BY_QUOTA("pods=1", "pods=3", "pods=3")


def stamp(time):
    return f"{time:%Y-%m-%dT%H:%M:%SZ}"


def workload(name, status, **metadata):
    made = deepcopy(MANIFEST[name])
    made["metadata"] |= metadata
    return made | {"status": status}


def speakers(wanted=3, running=2, **metadata):
    status = {"desiredNumberScheduled": wanted, "currentNumberScheduled": running}
    return workload("DaemonSet/speaker", status | {"observedGeneration": 1}, **metadata)


def controller(why, **metadata):
    message = f'pods "controller-1-" is forbidden: {why}'
    condition = {"status": "True", "reason": "FailedCreate", "message": message}
    return workload("Deployment/controller", {"conditions": [condition]}, **metadata)


def event(reason, about, message, kind="Warning"):
    return {
        "apiVersion": "v1",
        "kind": "Event",
        "metadata": {"name": reason, "namespace": about["namespace"]},
        "involvedObject": about,
        "source": {"component": "metallb-controller" if "Status" in reason else "other"},
        "type": kind,
        "reason": reason,
        "message": message,
        "lastTimestamp": stamp(NOON + timedelta(minutes=kind == "Normal")),
    }


def refusal(why, namespace=SYSTEM):
    about = {"kind": "DaemonSet", "name": "speaker", "namespace": namespace}
    return event("FailedCreate", about, f'Error creating: pods "speaker-" is forbidden: {why}')


def pod(name, on):
    template = deepcopy(MANIFEST[name]["spec"]["template"])
    template["metadata"] |= {"name": f"{name.partition('/')[2]}-{on}", "namespace": SYSTEM}
    template["spec"]["nodeName"] = on
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    return {"apiVersion": "v1", "kind": "Pod", **template, "status": status}


WEB = service("web", clusterIP="10.96.0.9", ipFamilies=["IPv4"])
OTHER_POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "dns", "namespace": "default"}}
EMPTY = [node("n1"), node("n2"), node("n3"), OTHER_POD, service("inner", type="ClusterIP")]
CONFIGURED = [*EMPTY, pool("lan", "10.0.0.8/30"), advertisement()]
TWO_SPEAKERS = [
    *CONFIGURED,
    pod("Deployment/controller", "n1"),
    *(pod("DaemonSet/speaker", on) for on in ("n1", "n2")),
    {
        "apiVersion": "metallb.io/v1beta1",
        "kind": "ConfigurationState",
        "metadata": {"name": "controller", "namespace": SYSTEM},
    },
]
ALL_REFUSED = [*CONFIGURED, WEB, controller(BY_SCC), speakers(running=0), refusal(BY_SCC)]


@pytest.fixture
def run(tmp_path):
    def run(objects, *words):
        return ask_saved(tmp_path / "all.json", objects, lambda: ask(*words, f"--from={tmp_path}"))

    return run


def findings(run, objects):
    return json.loads(run(objects, "status", "-ojson").text)["findings"]


@pytest.mark.parametrize(
    "words", ["status", "preflight", "explain service web", "explain node n1", "explain pool lan"]
)
def test_every_command_names_the_refusal_of_all_pods(run, words):
    output = run(ALL_REFUSED, *words.split())
    assert output.status == 1
    assert f"SecurityContextConstraints: {HOST_NETWORK}" in output.text
    assert "Kustomize component openshift" in output.text
    assert "not usable" not in output.text


@pytest.mark.anyio
async def test_the_web_page_has_one_problem_for_each_workload(tmp_path):
    (tmp_path / "all.json").write_text(json.dumps({"kind": "List", "items": ALL_REFUSED}))
    page = Overview(await read_everything(SnapshotReader(open_saved(tmp_path))))
    assert [(one.code, "openshift" in one.do[0]) for one in page.problems] == [
        ("podRefused", True)
    ] * 2


@pytest.mark.parametrize("command", ["status", "preflight"])
@pytest.mark.parametrize(
    "objects",
    [
        [speakers(running=0, namespace="lb"), refusal(BY_SCC, "lb")],
        [controller(BY_SCC, namespace="lb")],
    ],
)
def test_an_installation_without_pods_is_found_in_any_namespace(run, command, objects):
    output = run([*EMPTY, *objects], command)
    assert (output.status, "-n lb " in output.text) == (1, True)


@pytest.mark.parametrize(
    ("why", "step"),
    [
        (
            'violates PodSecurity "baseline:latest": host',
            "# kubectl label namespace/metallb-system",
        ),
        (FULL, '# kubectl patch -n metallb-system resourcequota/team --type=merge -p \'{"spec"'),
        ("failed quota: team: must specify limits.cpu for: speaker", '{"limits.cpu":null}'),
        ("insufficient quota to match these scopes: [{PriorityClass}]", "scopeSelector"),
        ("maximum memory usage per Container is 1Mi, but limit is 2Mi", "widen the LimitRange"),
        (
            'error looking up service account a/speaker: serviceaccount "speaker" not found',
            "  kubectl create -n metallb-system serviceaccount speaker\n",
        ),
        (
            'admission webhook "a.example" denied the request: exceeded quota: x',
            "webhook a.example",
        ),
        ('Internal error occurred: failed calling webhook "a.example": EOF', "repair that webhook"),
        ("ValidatingAdmissionPolicy 'p' with binding 'b' denied request", "policybinding/b"),
        (
            'failed to retrieve the required SCC "mine": not found',
            "add-scc-to-user mine -z speaker",
        ),
        ('failed to retrieve the required SCC "ferrolb-net-admin"', "# kubectl apply -f deploy/"),
        ("no PriorityClass with name urgent was found", "kubectl describe"),
        (BY_QUOTA("pods=1e3", "pods=x", "pods=1"), "kubectl describe"),
    ],
)
def test_a_stalled_rollout_gets_the_fix_for_its_cause(run, why, step):
    objects = [*TWO_SPEAKERS, speakers(), refusal(why)]
    for words in (["status"], ["preflight"], ["explain", "node", "n3"]):
        output = run(objects, *words)
        assert (output.status, output.text.count("for 1 of 3 nodes is refused")) == (1, 1)
        assert step in output.text
    assert "; 1 not created" in run(objects, "status", "-owide").text


def test_one_command_makes_room_in_a_quota_for_all_missing_pods(run):
    why = BY_QUOTA("limits.memory=512Mi,requests.cpu=100m", "limits.memory=1Gi,requests.cpu=1", "-")
    found = findings(run, [*CONFIGURED, controller(why), speakers(running=0), refusal(why)])
    wanted = '{"hard":{"limits.memory":"3072Mi","requests.cpu":"1400m"}}'
    assert [wanted in one["do"][1] for one in found] == [True, True]


@pytest.mark.parametrize(("since_s", "cause"), [(-60, "ResourceQuota"), (60, "SecurityContext")])
def test_the_controllers_latest_refusal_counts(run, since_s, cause):
    deployment = controller(BY_SCC)
    since = stamp(NOON + timedelta(seconds=since_s))
    deployment["status"]["conditions"][0]["lastTransitionTime"] = since
    about = {"kind": "ReplicaSet", "name": "controller-57c55f665b", "namespace": SYSTEM}
    [found] = findings(run, [*EMPTY, deployment, event("FailedCreate", about, FULL)])
    assert cause in found["text"]


def test_the_refusal_of_a_deleted_daemon_set_is_not_quoted(run):
    former = refusal(FULL)
    former["involvedObject"]["uid"] = "former"
    [found] = findings(run, [*TWO_SPEAKERS, speakers(uid="present"), former])
    assert (found["severity"], "no event says why" in found["text"]) == ("warning", True)


def test_a_required_scc_that_the_account_may_not_use_is_named(run):
    daemon_set = speakers(**OPERATOR)
    daemon_set["spec"]["template"]["metadata"]["annotations"] = {"openshift.io/required-scc": "x"}
    [found] = findings(run, [*TWO_SPEAKERS, daemon_set, refusal(NO_SCC + UNUSABLE("x"))])
    assert UNUSABLE("x") in found["text"]
    assert "add-scc-to-user x" in found["do"][0]
    assert "speakerConfig.annotations" in found["do"][1]


@pytest.mark.parametrize(
    ("way", "first"),
    [
        (CHART, "# set the chart value openshift.enabled=true"),
        ({}, "# apply the Kustomize component openshift"),
        (OPERATOR, "# let every Pod of the account speaker use the SCC privileged"),
    ],
)
def test_the_advice_fits_the_way_of_installation(run, way, first):
    [found] = findings(run, [*TWO_SPEAKERS, speakers(**way), refusal(BY_SCC)])
    assert found["do"][0].startswith(first)
    assert [line.split()[1] for line in found["do"] if not line.startswith("#")] == ["annotate"]


@pytest.mark.parametrize(
    "words", [["status"], ["preflight"], ["explain", "node", "n1"], ["plan", "-f"]]
)
@pytest.mark.parametrize("replies", [{}, {"pingObstacle": "the speaker lacks NET_ADMIN, chart"}])
def test_the_operators_speakers_are_told_the_steps_to_net_admin(
    run, tmp_path_factory, words, replies
):
    wish = annotated(advertisement(), {"ferrolb.io/answer-ping": "true"})
    times = dict.fromkeys(("started", "written"), stamp(NOON))
    facts = {"node": "n1", "pod": "speaker-n1", "version": "1", "replies": replies, **times}
    condition = {"type": "ferrolb.io/nodeFacts", "status": "True", "message": json.dumps(facts)}
    state = TWO_SPEAKERS[-1] | {"status": {"conditions": [condition]}}
    state["metadata"] = {"name": "speaker-n1", "namespace": SYSTEM}
    objects = [*TWO_SPEAKERS, state, workload("Deployment/controller", {}, **OPERATOR)]
    if words[0] == "plan":
        file = tmp_path_factory.mktemp("plan") / "wish.json"
        file.write_text(json.dumps(wish))
        words = [*words, str(file)]
    else:
        objects.append(wish)
    text = run(objects, *words, "-ojson").text
    assert "deploy/operator-net-admin.yaml: apply that file, and only then add" in text
    assert "chart" not in text


def test_keeping_connections_under_the_operator_names_the_same_steps(run):
    times = dict.fromkeys(("started", "written"), stamp(NOON))
    connections = {"obstacle": "the speaker lacks the capability NET_ADMIN"}
    facts = {"node": "n1", "pod": "speaker-n1", "version": "1", "connections": connections, **times}
    condition = {"type": "ferrolb.io/nodeFacts", "status": "True", "message": json.dumps(facts)}
    state = TWO_SPEAKERS[-1] | {"status": {"conditions": [condition]}}
    state["metadata"] = {"name": "speaker-n1", "namespace": SYSTEM}
    objects = [*TWO_SPEAKERS, state, workload("Deployment/controller", {}, **OPERATOR)]
    assert (
        "deploy/operator-net-admin.yaml: apply that file" in run(objects, "status", "-ojson").text
    )


def with_class(controller_pod):
    controller_pod["spec"]["containers"][0]["args"].append("--lb-class=other")
    return controller_pod


@pytest.mark.parametrize(
    "pods",
    [
        [pod("Deployment/controller", "n1")],
        [with_class(pod("Deployment/controller", "n1")), pod("DaemonSet/speaker", "n1")],
    ],
    ids=["no speakers", "another class"],
)
def test_users_of_the_operator_are_sent_to_its_object(run, pods):
    of_class = service("web", clusterIP="10.96.0.9", loadBalancerClass="other")
    of_class["status"] = {"loadBalancer": {"ingress": [{"ip": "10.0.0.8"}]}}
    others = [workload("Deployment/controller", {}, **OPERATOR), daemon_set_of_another_product()]
    objects = [*CONFIGURED, *pods, *others, of_class]
    question = ("explain", "web") if pods[1:] else ("status",)
    text = run(objects, *question).text
    assert ("the MetalLB object" in text, "Helm" in text) == (True, False), text


def daemon_set_of_another_product():
    metadata = {"name": "other", "namespace": SYSTEM}
    return {"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": metadata}


def test_a_chart_without_speakers_needs_no_privileged_namespace(run):
    labels = {"pod-security.kubernetes.io/enforce": "restricted"}
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": SYSTEM}}
    namespace["metadata"]["labels"] = labels
    objects = [*EMPTY, namespace, pod("Deployment/controller", "n1"), refusal(FULL)]
    assert run([*objects, daemon_set_of_another_product()], "preflight").status != 1
    assert run([*objects, speakers(wanted=3, running=3)], "preflight").status == 1


def scaled_to_zero(deployment):
    return deployment | {"spec": deployment["spec"] | {"replicas": 0}}


@pytest.mark.parametrize(
    "objects",
    [
        pytest.param([speakers(wanted=2), refusal(FULL)], id="a nodeSelector, after a refusal"),
        pytest.param([speakers(wanted=0, running=0), refusal(FULL)], id="no node is selected"),
        pytest.param([refusal(FULL)], id="the speakers were removed"),
        pytest.param([scaled_to_zero(controller(FULL))], id="zero replicas"),
    ],
)
def test_pods_that_are_not_wanted_are_no_finding(run, objects):
    assert findings(run, [*TWO_SPEAKERS, *objects]) == []


@pytest.mark.parametrize(
    ("created_s", "now_s", "is_refusal_known", "expected"),
    [
        pytest.param(600, 605, True, [], id="a rollout after an earlier refusal"),
        pytest.param(600, 605, False, [], id="an ordinary rollout"),
        pytest.param(-1, 5, True, ["error"], id="a rollout that has just stalled"),
        pytest.param(10, 900, True, ["error"], id="Kubernetes has dropped the later events"),
        pytest.param(10, 900, False, ["warning"], id="the event has expired"),
    ],
)
def test_a_missing_speaker_counts_unless_a_rollout_goes_on(
    created_s, now_s, is_refusal_known, expected
):
    created = stamp(NOON + timedelta(seconds=created_s))
    newest = ProgramPod(
        component="speaker", namespace=SYSTEM, name="a", node="n1", replaced_at=created
    )
    snapshot = Snapshot(
        installation=Installation(speakers={"n1": newest}),
        speaker_workloads=[speakers()],
        objects={"Event": [refusal(FULL)] * is_refusal_known},
        now=NOON + timedelta(seconds=now_s),
    )
    assert [one.severity.value for one in refused_pods(snapshot)] == expected


ABOUT_WEB = {"kind": "Service", "name": "web", "namespace": "default"}
OVERWRITTEN = [
    *TWO_SPEAKERS,
    annotated(WEB, {"metallb.io/ip-allocated-from-pool": "lan"})
    | {"status": {"loadBalancer": {"ingress": [{"ip": "10.99.0.11"}]}}},
    service("another", clusterIP="10.96.0.8", ipFamilies=["IPv4"], loadBalancerIP="192.0.2.1"),
    event("StatusOverwritten", ABOUT_WEB, '"microshift" writes the status of this Service too'),
]


@pytest.mark.parametrize("words", ["status", "preflight", "explain web", "explain 10.99.0.11"])
def test_another_load_balancer_is_named_first(run, words):
    answer = json.loads(run(OVERWRITTEN, *words.split(), "-ojson").text)
    assert (answer["code"], answer["severity"]) == ("StatusOverwritten", "error")
    assert "allow that address" not in str(answer)


def test_reservations_name_the_other_load_balancer_first(run):
    assert '"microshift" writes' in run(OVERWRITTEN, "reservations").first


def test_a_conflict_that_has_ended_is_not_named(run):
    settled = event("StatusSettled", ABOUT_WEB, "calm", "Normal")
    assert "microshift" not in run([*OVERWRITTEN, settled], "preflight").text
