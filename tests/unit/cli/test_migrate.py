"""`ferrolb migrate check` on saved objects, and on MetalLB's published manifests."""

import copy

import pytest
import yaml
from tests.support.checking import ask, codes_of
from tests.support.cluster import advertisement, node, pool
from tests.support.frr_k8s_cluster import left_by_metallb
from tests.support.metallb_published import FOLDER, MISSING, NEWEST, published
from tests.support.routing import peer_object
from tests.unit.cli.migrating import CORDONED, EXCLUDED, IMAGE, WORKLOADS, Saved, check
from tests.unit.diagnostics.explain.annotated_objects import annotated, holding

pytestmark = pytest.mark.rule("MIG-1")


@pytest.fixture
def saved(tmp_path):
    return Saved(tmp_path)


def test_plain_installation_has_no_obstacle_and_gets_the_two_commands(saved):
    saved.check()
    output = ask("migrate", "check", IMAGE, f"--from={saved.file}", "--fail-on=warning")
    assert output.status == 0
    assert output.first == "MetalLB 0.16.1 in metallb-system can be switched: no obstacle."
    assert output.text.splitlines()[-2:] == [
        f"  kubectl set image -n metallb-system {one.lower()} "
        f"{name}=registry.example/ferrolb-{name}:1"
        for name, one in WORKLOADS.items()
    ]


def share_behind_selector(saved):
    rule = {"matchExpressions": [{"key": "private", "operator": "DoesNotExist"}]}
    saved.add(advertisement(serviceSelectors=[rule]))
    saved.serve("web", "192.0.2.5", annotations={"metallb.io/allow-shared-ip": "key"})


def use_address_of_other_node(saved):
    addresses = [{"type": "InternalIP", "address": "192.0.2.5"}]
    saved.add(node("n2") | {"status": {"addresses": addresses}})
    saved.serve("web", "192.0.2.5", loadBalancerIP="192.0.2.5", externalTrafficPolicy="Local")


def limit_ttl(saved, **spec):
    saved.bgp("frr-k8s", bfdProfile="near", **spec)
    saved.make("metallb.io/v1beta1", "BFDProfile", "near", spec={"minimumTtl": 254})


PROBLEMS = [
    ("tooOld", "ConfigMap", lambda s: s.images("metallb/{}:v0.12.1")),
    ("gossipKeyDiffers", "100%", lambda s: s.images("mirror:5000/{}:v0.13.12@sha256:00")),
    ("flagRejected", "--later", lambda s: s.container()["args"].append("--later=1")),
    ("flagRejected", "NUL", lambda s: s.container()["args"].append("--kubeconfig=\0")),
    ("flagRejected", "--help", lambda s: s.container()["args"].append("--help")),
    ("flagRejected", "'bird'", lambda s: s.bgp("bird")),
    ("flagRejected", "'x'", lambda s: s.container("controller").update(args=["-webhook-mode=x"])),
    ("otherCommand", "/opt/speaker", lambda s: s.container().update(command=["/opt/speaker"])),
    ("severalControllers", "=1", lambda s: s.workload("controller")["spec"].update(replicas=2)),
    ("memoryLimit", "50M,", lambda s: s.container()["resources"].update(limits={"memory": "50M"})),
    ("missingRight", "create", lambda s: s.objects.pop("RoleBinding/pod-lister")),
    ("webhookNotServed", "new.metallb.io", lambda s: s.webhook("/validate-new")),
    ("invalidConfiguration", "bad", lambda s: s.add(pool("bad", "192.0.2.300/32"))),
    ("bfdPortsTaken", "ferrolb-speaker:1", lambda s: s.bgp("frr", bfdProfile="fast")),
    (
        "bgpExtras",
        "no effect",
        lambda s: s.bgp("frr").make("v1", "ConfigMap", "bgpextras", data={"extras": "log stdout"}),
    ),
    ("peerFieldApplies", "null", lambda s: s.bgp("frr-k8s", sourceAddress="10.0.0.9")),
    ("sameRouter", "kubectl delete", lambda s: s.bgp("native").frr("metallb-n1")),
    ("electionDiffers", "uncordon n1", lambda s: s.images("metallb/{}:v0.14.9").add(CORDONED)),
    ("announcementEnds", "default/web", share_behind_selector),
    ("announcementEnds", "n1 is not the Node that has", use_address_of_other_node),
    (
        "addressChanges",
        "lose 192.0.2.5 and get 192.0.2.7",
        lambda s: s.serve("web", "192.0.2.5", loadBalancerIP="192.0.2.7"),
    ),
    ("addressChanges", "lose 192.0.2.5", lambda s: s.serve("twin", "192.0.2.5")),
]
REMARKS = [
    (
        "getsAddress",
        "second address",
        lambda s: s.add(pool("lan", "192.0.2.0/28", "2001:db8::/120")).serve(
            "web",
            "192.0.2.5",
            clusterIPs=["10.96.0.9", "fd00::9"],
            ipFamilyPolicy="PreferDualStack",
        ),
    ),
    ("flagIgnored", "--enable-pprof", lambda s: s.container()["args"].append("-enable-pprof")),
    (
        "noRollout",
        "patch",
        lambda s: s.workload()["spec"]["updateStrategy"].update(type="OnDelete"),
    ),
    (
        "managedByGitOps",
        "Flux",
        lambda s: s.workload()["metadata"]["labels"].update({"helm.toolkit.fluxcd.io/name": "lb"}),
    ),
    ("bfdMinimumTtl", "minimumTtl 254", lambda s: limit_ttl(s, ebgpMultiHop=True)),
    ("sameRouter", "10.0.0.1", lambda s: s.bgp("frr-k8s").frr("mine")),
    ("sameRouter", "one session", lambda s: s.bgp("native").frr("mine")),
    ("sameRouter", "kubectl edit", lambda s: s.bgp("native").frr("metallb-receive")),
    ("sameRouter", "kubectl edit", lambda s: s.bgp("frr-k8s").frr("metallb-receive")),
    ("alertWithoutMetric", "go_threads", lambda s: s.alert('go_threads{job=~"metallb.*"} > 9')),
    (
        "oldAnnotation",
        "metallb.io/address-pool=lan metallb.universe.tf/address-pool-",
        lambda s: s.serve(
            "web", "192.0.2.5", annotations={"metallb.universe.tf/address-pool": "lan"}
        ),
    ),
    (
        "getsAddress",
        "default/new",
        lambda s: s.serve("new", None, annotations={"metallb.io/address-pool": "gone"}),
    ),
]


@pytest.mark.parametrize(("code", "named", "change"), PROBLEMS)
def test_problem_has_a_remedy_and_withholds_the_switch(saved, code, named, change):
    change(saved)
    answer = saved.check()
    assert (answer["status"], answer["code"]) == (1, code)
    assert named in str(answer["causes"][0])
    assert answer["causes"][0]["do"]
    assert "set image" not in str(answer["do"])
    assert saved.check(f"--ignore={code}")["status"] == 0


@pytest.mark.parametrize(("code", "named", "change"), REMARKS)
def test_remark_fails_only_on_request(saved, code, named, change):
    change(saved)
    answer = saved.check()
    assert (answer["status"], codes_of(answer)) == (0, {code})
    assert named in str(answer["causes"][0])
    assert saved.check("--fail-on=warning")["status"] == 1


@pytest.mark.parametrize(
    "change",
    [
        lambda s: s.serve("new", None),
        lambda s: s.serve("other", "198.51.100.1", loadBalancerClass="example.org/other"),
        lambda s: s.add(CORDONED, node("n2", **EXCLUDED)),
        lambda s: s.bgp("native", sourceAddress="10.0.0.9").frr("mine", "10.0.0.2"),
        lambda s: s.bgp("frr-k8s").frr("metallb-n1"),
        lambda s: s.alert('metallb_bgp_session_up{job="metallb"} or go_threads{job!="metallb"}'),
        lambda s: s.container()["args"].extend(["--port", "$(PORT)", "--ml-bindaddr=$(IP)"]),
        lambda s: s.container()["resources"].update(limits={"memory": "0.1Gi"}),
    ],
)
def test_harmless_settings_are_not_reported(saved, change):
    change(saved)
    assert saved.check()["code"] == "works"


@pytest.mark.parametrize(
    ("tag", "timers", "status", "code"),
    [
        ("v0.14.8", {"holdTime": "0s", "keepaliveTime": "0s"}, 1, "holdTimeZero"),
        ("v0.14.8", {"keepaliveTime": "0s"}, 1, "holdTimeZero"),
        ("v0.14.8", {"holdTime": "90s", "keepaliveTime": "30s"}, 0, None),
        ("v0.14.9", {"holdTime": "0s"}, 0, None),
    ],
)
def test_hold_time_of_zero_is_an_obstacle_where_it_means_90_s(saved, tag, timers, status, code):
    answer = saved.images("metallb/{}:" + tag).bgp("native", **timers).check()
    assert (answer["status"], codes_of(answer) & {"holdTimeZero"}) == (status, {code} - {None})
    assert ("90s" in str(answer["do"])) == bool(code)


def test_exclude_label_is_reported_where_metallb_ignores_it(saved):
    saved.images("metallb/{}:v0.13.12").add(node("n1", **EXCLUDED), node("n2", **EXCLUDED))
    saved.workload()["spec"]["updateStrategy"]["rollingUpdate"]["maxUnavailable"] = "100%"
    answer = saved.check()
    assert (answer["status"], codes_of(answer)) == (1, {"excludedByLabel"})


def test_switch_of_all_speakers_at_once_asks_for_the_image_first(saved):
    saved.workload()["spec"]["updateStrategy"]["rollingUpdate"]["maxUnavailable"] = "100%"
    assert "first pull registry.example/ferrolb-speaker:1" in saved.check()["do"][-2]


def test_way_back_to_another_gossip_key_replaces_all_speakers_at_once(saved):
    saved.roll_out(1, "metallb/{}:v0.13.12")
    saved.roll_out(2, "ferrolb-{}:1")
    _controller, why, patch, _speaker = saved.check("--back")["do"]
    assert "gossip key" in why
    assert '"maxUnavailable":"100%"' in patch


def test_another_products_controller_is_left_alone(saved):
    expected = saved.check()
    spec = copy.deepcopy(saved.workload("controller")["spec"])
    spec["template"]["spec"]["containers"] = [{"image": "ingress:1", "args": ["--class=metallb"]}]
    saved.make("apps/v1", "Deployment", "ingress", spec=spec)
    assert saved.check() == expected


def test_helm_release_is_named(saved):
    saved.workload()["metadata"]["annotations"] = {"meta.helm.sh/release-name": "lb"}
    assert "Helm release lb" in saved.check()["do"][-1]


def test_wrong_namespace_is_not_reported_as_ready(saved):
    assert saved.check("-n", "other")["status"] == 2


@pytest.mark.rule("MIG-2")
def test_way_back_restores_the_last_revision_of_metallb(saved):
    saved.roll_out(9, "metallb/{}:v0.15.3")
    saved.roll_out(10, "metallb/{}@sha256:00")
    assert saved.check("--back")["do"] == []
    saved.roll_out(11, "localhost/ferrolb-{}:1")
    saved.roll_out(12, "localhost/ferrolb-{}:2")
    saved.workload("controller")["spec"]["replicas"] = 2
    assert saved.check()["code"] == "switched"
    assert saved.check("--back")["do"] == [
        "kubectl scale -n metallb-system deployment/controller --replicas=1",
        "kubectl rollout undo -n metallb-system deployment/controller --to-revision=10",
        "kubectl rollout undo -n metallb-system daemonset/speaker --to-revision=10",
    ]
    saved.workload()["metadata"]["ownerReferences"] = [{"kind": "MetalLB", "name": "metallb"}]
    assert saved.check("--back")["do"] == [
        "kubectl set env -n metallb-system deployment/metallb-operator-controller-manager "
        "CONTROLLER_IMAGE=metallb/controller@sha256:00 SPEAKER_IMAGE=metallb/speaker@sha256:00"
    ]


@pytest.mark.rule("MIG-2")
@pytest.mark.parametrize(
    ("first", "second"), [("ferrolb-{}:1", "ferrolb-{}:2"), ("metallb/{}:v0.16.1", "ferrolb:1")]
)
def test_no_undo_is_offered_without_a_revision_or_with_our_roles(saved, first, second):
    saved.roll_out(1, first)
    saved.roll_out(2, second)
    answer = saved.check("--back")
    assert (answer["status"], answer["code"]) == (1, "noRevision")


@pytest.mark.rule("MIG-2")
def test_way_back_lists_what_would_stop_working(saved):
    saved.roll_out(1, "metallb/{}:v0.16.1")
    saved.roll_out(2, "ferrolb-{}:1")
    saved.container("controller")["args"].append("--lb-class=a,none")
    saved.add(annotated(pool("lan", "10.0.0.0/24"), retired="true", reserve="a/b = 10.0.0.9"))
    answer = saved.check("--back")
    assert (answer["status"], codes_of(answer)) == (0, {"ignoredByMetalLB", "severalClasses"})
    assert '"ferrolb.io/reserve" of IPAddressPool/lan' in str(answer["causes"])
    assert '"ferrolb.io/retired" of IPAddressPool/lan' in str(answer["causes"])
    saved.add(holding("web", "10.0.0.1", "10.0.0.2"))
    answer = saved.check("--back")
    assert (answer["status"], answer["code"]) == (1, "severalAddresses")
    assert "rollout undo" not in str(answer["do"])
    assert "rollout undo" in str(saved.check("--back", "--ignore=severalAddresses")["do"])


@pytest.mark.parametrize("name", ["my-asn-from-label", "source-address-from"])
def test_both_ways_warn_that_metallb_ignores_a_nodes_own_values(saved, name):
    saved.add(annotated(peer_object(), **{name: "lo"}))
    words = f'MetalLB ignores the annotation "ferrolb.io/{name}" of BGPPeer/router'
    assert words in str(saved.check()["causes"])
    saved.roll_out(1, "metallb/{}:v0.16.1")
    saved.roll_out(2, "ferrolb-{}:1")
    answer = saved.check("--back")
    assert (answer["status"], codes_of(answer)) == (0, {"ignoredByMetalLB"})
    assert words in str(answer["causes"])
    assert "its own BGPPeer" in str(answer["do"])


PUBLISHED = {
    "metallb-v0.13.12-native.yaml": "gossipKeyDiffers",
    "metallb-v0.13.12-frr.yaml": "gossipKeyDiffers frrUnused oldDefinition",
    "metallb-v0.1[456].*-native.yaml": "",
    "metallb-v0.1[45].*-frr.yaml": "frrUnused oldDefinition",
    "metallb-v0.1[45].*-frr-k8s.yaml": "oldDefinition",
    "metallb-v0.16.*-frr.yaml": "frrUnused",
    "metallb-v0.16.*-frr-k8s.yaml": "",
    "operator/native.yaml": "managedByOperator",
    "operator/*frr.yaml": "managedByOperator frrUnused",
    "operator/*frr-k8s*.yaml": "managedByOperator",
    "operator/install-*.yaml": "managedByOperator",
    "operator/older/*-speaker.yaml": "frrUnused",
    "operator/older/*-controller.yaml": "",
    "operator/older/*-daemon.yaml": "notFound",
    "operator/frr-k8s-example/*.yaml": "notFound",
}


@pytest.mark.parametrize("pattern", PUBLISHED)
def test_published_manifests_have_exactly_their_obstacles(pattern):
    paths = sorted(FOLDER.glob(pattern)) or pytest.skip(MISSING)
    for path in paths:
        answer = check(path)
        expected = set(PUBLISHED[pattern].split())
        if "speaker" in answer.get("images", ()):
            expected.add("cpuRequest")  # none of MetalLB's speakers requests CPU
        assert codes_of(answer) == expected, path


@pytest.mark.parametrize(("mode", "code"), [("frr-k8s", "works"), ("native", "sameRouter")])
def test_metallbs_own_frr_configurations_matter_only_without_frr_k8s(tmp_path, mode, code):
    objects = published(f"{NEWEST}-{mode}") or pytest.skip(MISSING)
    (tmp_path / "metallb.yaml").write_text(yaml.safe_dump_all(objects))
    (tmp_path / "bgp.yaml").write_text(yaml.safe_dump_all(left_by_metallb("n1")))
    assert check(tmp_path, "--ignore=cpuRequest")["code"] == code


def test_metallb_from_a_mirror_named_after_us_is_not_already_switched(saved):
    saved.images("mirror.example/ferrolb-trial/metallb/{}:v0.16.1")
    assert "can be switched" in saved.check()["verdict"]
