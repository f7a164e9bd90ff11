"""Removes a manifest's objects from a real cluster, without waiting for the deletion of a CRD.

kube-apiserver gives a deleted CRD a finalizer, deletes the CRD's objects, and then removes the
finalizer. If that job meets a write conflict, it may start again only after five minutes
(`crd_finalizer.go`). The objects also go with their namespace, so that job is not needed here.
"""

import json
import os
import subprocess

import yaml
from tests.support.cluster import Kubectl

_CRD = "CustomResourceDefinition"
_CLEANUP = "customresourcecleanup.apiextensions.k8s.io"
_DELETE = ("delete", "--ignore-not-found", "-f=-")


def uninstall(cluster: Kubectl, manifest: str, *, timeout: str) -> None:
    """Delete all objects of a manifest, which must include the namespace of its custom objects.

    `timeout` is kubectl's flag, for the objects other than CRDs.
    """
    objects = [one for one in yaml.load_all(manifest, yaml.CSafeLoader) if one]
    others = [one for one in objects if one["kind"] != _CRD]
    cluster.kubectl(*_DELETE, "--wait=false", stdin=manifest)
    cluster.kubectl(*_DELETE, timeout, stdin=yaml.safe_dump_all(others))

    names = {one["metadata"]["name"] for one in objects if one["kind"] == _CRD}
    for name in names & _definitions(cluster):
        _remove_finalizer(cluster, name)
    left = names & _definitions(cluster)
    assert not left, left


def _definitions(cluster: Kubectl) -> set[str]:
    lines = cluster.kubectl("get", "customresourcedefinitions", "-o=name").splitlines()
    return {line.partition("/")[2] for line in lines}


def _remove_finalizer(cluster: Kubectl, name: str) -> None:
    """The server deletes the CRD within this request. It may just have done so by itself."""
    patch = [
        {"op": "test", "path": "/metadata/finalizers", "value": [_CLEANUP]},
        {"op": "remove", "path": "/metadata/finalizers"},
    ]
    done = subprocess.run(
        ["kubectl", "patch", "crd", name, "--type=json", "-p", json.dumps(patch)],
        env={**os.environ, **cluster.environment},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0 or "(NotFound)" in done.stderr, done.stderr
