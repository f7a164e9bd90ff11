"""A real API server refuses FerroLB's Pods. The commands say why, and their fix starts the Pods."""

import json
import re
from contextlib import contextmanager

import pytest
from tests.nodes.conftest import MANIFEST, wait_installed
from tests.support.checking import printed
from tests.support.cluster import wait_until
from tests.support.explaining import paste_lines
from tests.support.installers import objects_in

pytestmark = [pytest.mark.alone, pytest.mark.rule("ASK-30", "ASK-31")]

NAMESPACE = "metallb-system"
SYSTEM = f"-n={NAMESPACE}"
ENFORCE = "pod-security.kubernetes.io/enforce"
ADMISSION = "admissionregistration.k8s.io/v1"
NEW_PODS = {
    "apiGroups": [""],
    "apiVersions": ["v1"],
    "operations": ["CREATE"],
    "resources": ["pods"],
}
REFUSALS = {"podRefused", "podSecurity"}


def answer(cluster, command):
    return json.loads(printed(cluster, command, "-ojson"))


def refusal_in(cluster, command):
    """Return the command's answer if it fails for a refusal."""
    found = answer(cluster, command)
    return found if found["severity"] == "error" and found["code"] in REFUSALS else None


def is_refused(cluster, workload):
    """Return whether the API server would refuse a new Pod: it takes up a policy with a delay."""
    template = cluster.get(workload, SYSTEM)["spec"]["template"]
    pod = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "trial"},
        "spec": template["spec"],
    }
    try:
        cluster.kubectl("create", SYSTEM, "--dry-run=server", "-f=-", stdin=json.dumps(pod))
    except AssertionError:
        return True
    return False


def delete_speaker(cluster):
    """Delete n3's speaker, under a new DaemonSet: Kubernetes drops an object's 26th event."""
    cluster.kubectl("delete", SYSTEM, "daemonset/speaker", "--cascade=orphan")
    cluster.apply(objects_in(MANIFEST.read_text())["DaemonSet/speaker"])
    wait_until("new speakers are refused", lambda: is_refused(cluster, "daemonset/speaker"))
    on_n3 = ("-l=component=speaker", "--field-selector=spec.nodeName=n3")
    cluster.kubectl("delete", "pods", SYSTEM, *on_n3)


def told(cluster, cause):
    """Wait until `status` and `preflight` fail and name the cause; return the advised steps."""
    status = wait_until("status names a refusal", lambda: refusal_in(cluster, "status"))
    preflight = refusal_in(cluster, "preflight")
    assert cause in status["verdict"]
    assert cause in preflight["causes"][0]["text"]
    assert preflight["causes"][0]["do"][0] == status["do"][0]
    return status["do"]


def follow(cluster, steps, *, is_loosening=False):
    """Run the steps, and see all Pods start. Commands that loosen a policy are commented out."""
    uncommented = [re.sub("^# (?=kubectl)", "", step) for step in steps]
    assert (uncommented != steps) == is_loosening, steps
    paste_lines(cluster, "\n".join(uncommented))
    wait_installed(cluster)
    assert not refusal_in(cluster, "status")


@contextmanager
def applied(cluster, *objects):
    cluster.apply(*objects)
    try:
        yield
    finally:
        cluster.kubectl("delete", "-f=-", stdin="\n".join(map(json.dumps, objects)))


def quota(**hard):
    metadata = {"name": "team", "namespace": NAMESPACE}
    return {
        "apiVersion": "v1",
        "kind": "ResourceQuota",
        "metadata": metadata,
        "spec": {"hard": hard},
    }


def wait_counted(cluster):
    wait_until(
        "the quota is in force", lambda: cluster.get("quota/team", SYSTEM)["status"].get("used")
    )


def exempt(cluster, ref, path):
    others = {"key": "kubernetes.io/metadata.name", "operator": "NotIn", "values": [NAMESPACE]}
    patch = [{"op": "add", "path": path, "value": {"matchExpressions": [others]}}]
    cluster.kubectl("patch", ref, "--type=json", "-p", json.dumps(patch))


def test_the_clusters_default_of_pod_security(cluster):
    cluster.kubectl("label", "namespace", NAMESPACE, f"{ENFORCE}-")
    try:
        delete_speaker(cluster)
        follow(cluster, told(cluster, 'violates PodSecurity "restricted'), is_loosening=True)
    finally:
        cluster.kubectl("label", "namespace", NAMESPACE, f"{ENFORCE}=privileged", "--overwrite")


def test_a_quota_that_stalls_the_controllers_rollout(cluster):
    with applied(cluster, quota(**{"pods": "3", "limits.memory": "1536Mi"})):
        wait_counted(cluster)
        wait_until("new Pods are refused", lambda: is_refused(cluster, "deployment/controller"))
        cluster.kubectl("rollout", "restart", SYSTEM, "deployment/controller")
        follow(cluster, told(cluster, "exceeded quota: team"), is_loosening=True)


def test_a_missing_account(cluster):
    cluster.kubectl("delete", SYSTEM, "serviceaccount/controller")
    try:
        wait_until("new Pods are refused", lambda: is_refused(cluster, "deployment/controller"))
        cluster.kubectl("delete", "pods", SYSTEM, "-l=component=controller")
        follow(cluster, told(cluster, 'ServiceAccount "controller" does not exist'))
    finally:
        cluster.kubectl("apply", "-f", str(MANIFEST))


def test_a_webhook_without_a_server(cluster):
    webhook = {
        "name": "pods.example.org",
        "clientConfig": {"service": {"namespace": "default", "name": "gone"}},
        "rules": [NEW_PODS],
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    kind = "MutatingWebhookConfiguration"
    configuration = {"apiVersion": ADMISSION, "kind": kind, "metadata": {"name": "gate"}}
    with applied(cluster, configuration | {"webhooks": [webhook]}):
        delete_speaker(cluster)
        steps = told(cluster, 'failed calling webhook "pods.example.org"')
        assert f"exempt the namespace {NAMESPACE} from the webhook pods.example.org" in steps[0]
        exempt(cluster, f"{kind}/gate", "/webhooks/0/namespaceSelector")
        follow(cluster, steps)


@pytest.mark.long
def test_an_admission_policy(cluster):
    kind = "ValidatingAdmissionPolicy"
    policy = {
        "matchConstraints": {"resourceRules": [NEW_PODS]},
        "validations": [{"expression": "!has(object.spec.hostNetwork)"}],
    }
    binding = {"policyName": "no-host", "validationActions": ["Deny"], "matchResources": {}}
    with applied(
        cluster,
        {"apiVersion": ADMISSION, "kind": kind, "metadata": {"name": "no-host"}, "spec": policy},
        {
            "apiVersion": ADMISSION,
            "kind": f"{kind}Binding",
            "metadata": {"name": "all"},
            "spec": binding,
        },
    ):
        delete_speaker(cluster)
        steps = told(cluster, f"{kind} 'no-host'")
        assert f"kubectl edit {kind.lower()}binding/all" in steps[0]
        exempt(cluster, f"{kind}Binding/all", "/spec/matchResources/namespaceSelector")
        follow(cluster, steps)


@pytest.mark.long
def test_a_quota_that_needs_a_cpu_limit(cluster):
    with applied(cluster, quota(**{"pods": "9", "limits.cpu": "9"})):
        wait_counted(cluster)
        delete_speaker(cluster)
        follow(cluster, told(cluster, "must specify limits.cpu"), is_loosening=True)


@pytest.mark.long
def test_a_limit_range(cluster):
    limits = {"limits": [{"type": "Container", "max": {"memory": "256Mi"}}]}
    metadata = {"name": "small", "namespace": NAMESPACE}
    with applied(
        cluster, {"apiVersion": "v1", "kind": "LimitRange", "metadata": metadata, "spec": limits}
    ):
        delete_speaker(cluster)
        steps = told(cluster, "maximum memory usage per Container is 256Mi")
        assert "widen the LimitRange" in steps[0]
    follow(cluster, steps)


@pytest.mark.long
def test_a_deliberate_node_selector_is_no_finding(cluster):
    """Neither is its rollout, although the earlier tests have left events of refusals."""

    def select(value):
        patch = {"spec": {"template": {"spec": {"nodeSelector": {"announces": value}}}}}
        cluster.kubectl("patch", SYSTEM, "daemonset/speaker", "-p", json.dumps(patch))

    def is_rolled_out():
        status = answer(cluster, "status")
        assert not REFUSALS & {finding["code"] for finding in status["findings"]}, status
        speakers = cluster.get("daemonset/speaker", SYSTEM)["status"]
        is_new = speakers.get("updatedNumberScheduled") == speakers["numberReady"] == 2
        return is_new and status["speakers"]["pods"] == 2 and not status["findings"]

    cluster.kubectl("label", "nodes", "n1", "n2", "announces=yes")
    select("yes")
    try:
        wait_until("two speakers run, and status finds nothing", is_rolled_out, deadline_s=170)
        assert answer(cluster, "preflight")["severity"] == "ok"
    finally:
        select(None)
        wait_installed(cluster)
        cluster.kubectl("label", "nodes", "n1", "n2", "announces-")
