"""OpenShift admits the Pods of each documented installation, and no other Pod changes."""

import pytest
import yaml
from tests.deploy.scc_admission import BUILT_IN, EXEMPT_NAMESPACES, chosen, defaults_of, usable_by
from tests.fakes.devserver import run_devserver
from tests.support.examples import blocks
from tests.support.installers import (
    CHART,
    COMPONENTS,
    ROOT,
    Helm,
    changed_values,
    container_of,
    kustomize,
    objects_in,
    of_kind,
    pod_of,
    run,
)
from tests.support.manual import documented

pytestmark = pytest.mark.rule("DEP-5")

OPENSHIFT = "--set=openshift.enabled=true"
OBSERVER = ("--set=observe.enabled=true", "--namespace=ferrolb-observer")
FOR_OPERATOR = ROOT / "deploy/operator-net-admin.yaml"
WAYS = {
    "chart": lambda _: Helm().render(OPENSHIFT),
    "chart, other values": lambda _: Helm().render(OPENSHIFT, values=changed_values()),
    "chart, netAdmin": lambda _: Helm().render(OPENSHIFT, "--set=speaker.netAdmin=true"),
    "chart, observer": lambda _: Helm().render(OPENSHIFT, *OBSERVER),
    "component": lambda folder: kustomize(folder, "openshift"),
    "all components": lambda folder: kustomize(folder, *COMPONENTS),
}
OTHER_PODS = [
    {"hostNetwork": is_on_host, "containers": [{"securityContext": context}]}
    for is_on_host in (False, True)
    for context in (
        {},
        {"runAsNonRoot": True},
        {"runAsUser": 0},
        {"runAsUser": 1000},
        {"capabilities": {"add": ["NET_RAW"]}},
        {"capabilities": {"add": ["SYS_TIME"]}},
    )
]


@pytest.fixture(scope="module", params=WAYS)
def objects(request, tmp_path_factory):
    return WAYS[request.param](tmp_path_factory.mktemp("overlay"))


def pods_in(objects):
    workloads = (*of_kind(objects, "Deployment"), *of_kind(objects, "DaemonSet"))
    assert workloads
    return [one["spec"]["template"]["spec"] for one in workloads]


def is_admitted(pod, objects, *also):
    return chosen(pod, usable_by(pod["serviceAccountName"], objects, *also)) is not None


def changed_pods(objects):
    """Return the Pods of a cluster-admin account that the objects' SCCs would change."""
    after = (*BUILT_IN, *of_kind(objects, "SecurityContextConstraints"))
    return [
        pod
        for pod in OTHER_PODS
        if defaults_of(chosen(pod, BUILT_IN)) != defaults_of(chosen(pod, after))
    ]


def test_every_pod_is_admitted(objects):
    assert all(is_admitted(pod, objects) for pod in pods_in(objects))


def test_the_plain_manifest_is_refused_as_on_openshift():
    plain = objects_in((ROOT / "deploy/ferrolb.yaml").read_text())
    assert not any(is_admitted(pod, plain) for pod in pods_in(plain))


def test_no_other_pod_changes(objects):
    assert changed_pods(objects) == []


def test_our_pods_restrict_themselves(objects):
    for pod in pods_in(objects):
        context = pod["containers"][0]["securityContext"]
        assert context["capabilities"]["drop"] == ["ALL"]
        assert context["allowPrivilegeEscalation"] is False


def test_the_operators_speakers_get_net_admin_by_the_manuals_steps():
    apply, annotate = (
        one.text for one in blocks("docs/openshift.md") if one.heading == "Grant NET_ADMIN"
    )
    assert str(FOR_OPERATOR.relative_to(ROOT)) in apply
    objects = objects_in(FOR_OPERATOR.read_text())
    speaker = pod_of(Helm().render(), "speaker")
    constraints = chosen(speaker, usable_by("speaker", objects))
    assert f'"openshift.io/required-scc": "{constraints["metadata"]["name"]}"' in annotate
    assert defaults_of(constraints) == {"add": ["NET_ADMIN"]}
    assert chosen(speaker, usable_by("controller", objects)) is None
    assert changed_pods(objects) == []


def test_the_observers_manifest_is_admitted_after_the_manuals_step():
    objects = objects_in((ROOT / "deploy/ferrolb-observer.yaml").read_text())
    _, step = documented("observing.md", "On OpenShift")
    granted, _, account, _, namespace = step.removeprefix("oc adm policy add-scc-to-user").split()
    assert objects[f"ServiceAccount/{account}"]["metadata"]["namespace"] == namespace
    assert all(is_admitted(pod, objects, granted) for pod in pods_in(objects))


@pytest.mark.parametrize("namespace", EXEMPT_NAMESPACES)
def test_the_controller_has_a_user_where_openshift_assigns_none(namespace):
    objects = Helm().render(OPENSHIFT, f"--namespace={namespace}")
    assert pod_of(objects, "controller")["securityContext"]["runAsUser"] == 65534


@pytest.mark.parametrize(("level", "user"), [("0", 65534), ("", None)])
def test_a_namespace_with_a_run_level_is_exempt_too(tmp_path, level, user):
    with run_devserver(tmp_path) as server:
        label = ("label", "namespace/metallb-system", f"openshift.io/run-level={level}")
        run("kubectl", *label, KUBECONFIG=str(server.kubeconfig))
        flags = (OPENSHIFT, "--set=speaker.enabled=false,crds.enabled=false")
        helm = Helm(kubeconfig=server.kubeconfig)
        objects = objects_in(helm("template", CHART, "--dry-run=server", *flags))
    assert pod_of(objects, "controller")["securityContext"].get("runAsUser") == user


def test_microshifts_settings_give_a_class_and_use_no_other_namespace(tmp_path):
    values, overlay = (
        yaml.safe_load(one.text)
        for one in blocks("docs/platforms.md")
        if one.heading == "MicroShift"
    )
    by_kustomize = kustomize(tmp_path, "openshift", patches=overlay["patches"])
    for objects in (Helm().render(values=values), by_kustomize):
        for program in ("controller", "speaker"):
            assert "--lb-class=example.org/ferrolb" in container_of(objects, program)["args"]
        assert all(is_admitted(pod, objects) for pod in pods_in(objects))
        namespaces = {one["metadata"].get("namespace") for one in objects.values()}
        assert namespaces == {None, "metallb-system"}
