"""`ferrolb envtest` on an older Kubernetes, and what its API server makes of our manifests."""

import json
import os

import pytest
from tests.support.api_server import Kind
from tests.support.cluster import running_cluster, wait_until
from tests.support.installers import COMPONENTS, write_overlay
from tests.support.routing import peer_object

WITHOUT_EVICTION_POLICY = {
    "target": {"kind": "PodDisruptionBudget"},
    "patch": "- {op: remove, path: /spec/unhealthyPodEvictionPolicy}",
}
"""The patch that docs/platforms.md prescribes for 1.25."""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with running_cluster(tmp_path_factory.mktemp("envtest"), kind=Kind.REAL) as up:
        yield up


def version_of(cluster):
    return json.loads(cluster.kubectl("get", "--raw=/version"))["gitVersion"]


def test_envtest_runs_that_version_with_its_controllers(cluster):
    assert version_of(cluster).startswith(f"v{os.environ['FERROLB_KUBERNETES']}")
    wait_until("the default account exists", lambda: cluster.get("serviceaccounts")["items"])


@pytest.mark.parametrize("wrong", ["0s", "1500ms"])
def test_the_definitions_validation_rules_apply(cluster, wrong):
    create = ("create", "--dry-run=server", "-f", "-")
    cluster.kubectl(*create, stdin=json.dumps(peer_object(connectTime="2s")))
    refusal = cluster.kubectl(*create, stdin=json.dumps(peer_object(connectTime=wrong)), ok=False)
    assert "connect time should" in refusal


def test_the_components_have_no_unknown_field(cluster, tmp_path):
    need_other_software = {"prometheus", "frr-k8s", "openshift"}
    components = [name for name in COMPONENTS if name not in need_other_software]
    patches = [WITHOUT_EVICTION_POLICY] if version_of(cluster).startswith("v1.25.") else []
    overlay = write_overlay(tmp_path, *components, patches=patches)
    cluster.kubectl("apply", "--dry-run=server", "--validate=strict", "-k", overlay)
