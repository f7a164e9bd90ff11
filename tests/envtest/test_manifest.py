"""What only a real API server judges of the manifest: webhooks, and the security of Pods."""

import json
import re

import pytest
import yaml
from tests.integration.own_manifest import MANIFEST
from tests.support.api_server import wait_served

from ferrolb.model.crds import load_crds

OBJECTS = {
    (one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(MANIFEST.read_text())
}


def test_definitions_of_metallb_lose_their_webhook(api):
    name = "bgppeers.metallb.io"
    service = {"name": "metallb-webhook-service", "namespace": "metallb-system"}
    webhook = {"clientConfig": {"service": service}, "conversionReviewVersions": ["v1"]}
    [theirs] = [one for one in load_crds() if one["metadata"]["name"] == name]
    theirs["spec"]["conversion"] = {"strategy": "Webhook", "webhook": webhook}
    wait_served(api.kubeconfig, name)
    api.kubectl("delete", "crd", name)
    api.kubectl("apply", "-f", "-", stdin=yaml.safe_dump(theirs))
    authority = api.kubectl(
        "config", "view", "--raw", "-o", "jsonpath={..certificate-authority-data}"
    )
    change = {"spec": {"conversion": {"webhook": {"clientConfig": {"caBundle": authority}}}}}
    api.kubectl("patch", "crd", name, "--type=merge", "-p", json.dumps(change))
    api.kubectl("apply", "-f", str(MANIFEST))
    found = api.kubectl.json("get", "crd", name)
    assert found["spec"]["conversion"] == {"strategy": "None"}


@pytest.mark.parametrize(
    ("program", "needed"),
    [
        ("controller", set()),
        (
            "speaker",
            {
                "host namespaces",
                "hostPort",
                "probe or lifecycle host",
                "unrestricted capabilities",
                "runAsNonRoot != true",
                "runAsUser=0",
            },
        ),
    ],
)
def test_pods_ask_for_no_more_than_they_need(api, namespace, program, needed):
    """The strictest Pod Security level lists what it would refuse."""
    api.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/warn=restricted")
    kind = {"controller": "Deployment", "speaker": "DaemonSet"}[program]
    template = OBJECTS[kind, program]["spec"]["template"]
    metadata = {"name": program, "namespace": namespace}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"]}
    done = api.kubectl.run("create", "-f", "-", stdin=yaml.safe_dump(pod))
    assert done.returncode == 0, done.stderr
    found = re.findall(r"(?:: |\), )([^():]+) \(", done.stderr)
    assert set(found) == needed, done.stderr
