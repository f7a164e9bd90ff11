"""MetalLB's manifests, installed with nothing changed but the images of controller and speaker.

`FERROLB_MANIFESTS` may have a folder `operator/` with recordings of what MetalLB's operator
installs, each of which adds a test case. They are not published.
"""

import os
import subprocess
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import yaml
from tests.support.cluster import Kubectl, advertisement, wait_until
from tests.support.metallb_published import FOLDER, read_manifest

from ferrolb.platform.pki import make_authority, make_server_pair

OPERATOR = "install-operator-kubernetes.yaml"
"""What the operator's own installation brings: definitions, roles, and the webhooks' Deployment."""

EXTERNAL = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "frr-k8s-system"}}
"""Where the operator expects an frr-k8s that it does not install."""

SERVICE_CA = make_authority(now=datetime.now(UTC))
"""Stands in for OpenShift's."""

_VARIANTS = (
    "native",
    "frr",
    "frr-k8s",
    "openshift-frr",
    "openshift-frr-k8s-default",
    "openshift-frr-k8s-external",
)
_SERVING_SECRET = "service.beta.openshift.io/serving-cert-secret-name"  # noqa: S105 - a name

_NOT_WITHOUT_OPERATOR = {
    ("Deployment", "metallb-operator-controller-manager"),
    ("ValidatingWebhookConfiguration", "metallb-operator-webhook-configuration"),
}
"""The operator itself, and what it answers: here its objects stand in for it."""


def listed() -> list[str]:
    """Return the names of all manifests that are there, newest first and plain ones first."""
    plain = sorted(FOLDER.glob("metallb-*.yaml"), reverse=True)
    modes = ("native", "frr", "frr-k8s")
    ordered = sorted(plain, key=lambda path: modes.index(path.stem.split("-", 2)[2]))
    operator = [f"operator/{name}.yaml" for name in _VARIANTS]
    return [path.name for path in ordered] + [one for one in operator if (FOLDER / one).exists()]


def objects_of(name: str, images: dict[str, str]) -> list[dict[str, Any]]:
    """Return the objects of a manifest, with `images` by program in place of MetalLB's."""
    if not name.startswith("operator/"):
        found = [*_read(FOLDER / name)]
    else:
        found = [*_operator_objects(), *_read(FOLDER / name)]
        found = [one for one in found if _is_wanted(one) and not is_frr_k8s(one)]
        if "external" in name:
            found.append(EXTERNAL)
        if "openshift" in name:
            found += _as_openshift(found)
    return _with_images(found, images)


def is_frr_k8s(one: dict[str, Any]) -> bool:
    """Return whether an object needs the image of frr-k8s, which the nodes do not have."""
    kinds = {"DaemonSet", "Deployment", "ValidatingWebhookConfiguration"}
    return one["kind"] in kinds and one["metadata"]["name"].startswith(("frr-k8s", "statuscleaner"))


def frr_k8s_namespace(name: str) -> str:
    """Return where the speakers of a manifest write FRRConfigurations."""
    return EXTERNAL["metadata"]["name"] if "external" in name else "metallb-system"


def operator_itself(images: dict[str, str]) -> list[dict[str, Any]]:
    """Return the objects that install the operator, with `images` in its webhooks' Deployment."""
    return _with_images(_operator_objects(), images)


def wait_webhooks(cluster: Kubectl) -> None:
    """Wait until the API server reaches the webhooks; the operator gives them their own Pod."""
    argv = ["kubectl", "create", "--dry-run=server", "-f", "-"]
    probe = yaml.safe_dump(advertisement("probe")).encode()
    env = {**os.environ, **cluster.environment}
    wait_until(
        "the webhooks answer",
        lambda: subprocess.run(argv, input=probe, env=env, check=False).returncode == 0,
    )


def frr_images() -> list[str]:
    """Return the names of FRR's images in all manifests."""
    paths = [FOLDER / name for name in listed()]
    found = {one["image"] for path in paths for obj in _read(path) for one in _containers(obj)}
    return sorted(name for name in found if "/frrouting/frr:" in name)


def _operator_objects() -> list[dict[str, Any]]:
    """Unlike MetalLB's other manifests, this one leaves the namespace's label to its user."""
    objects = [*_read(FOLDER / "operator" / OPERATOR)]
    (namespace,) = (one for one in objects if one["kind"] == "Namespace")
    namespace["metadata"]["labels"]["pod-security.kubernetes.io/enforce"] = "privileged"
    return objects


def _with_images(objects: list[dict[str, Any]], images: dict[str, str]) -> list[dict[str, Any]]:
    for one in objects:
        for container in _containers(one):
            program = container["image"].partition(":")[0].removeprefix("quay.io/metallb/")
            container["image"] = images.get(program, container["image"])
    return objects


def _read(path: Path) -> Iterator[dict[str, Any]]:
    for document in yaml.load_all(read_manifest(path), yaml.CSafeLoader):
        if document:
            yield from document.get("items", [document])


def _is_wanted(one: dict[str, Any]) -> bool:
    # the owner is a MetalLB object, which only the operator admits
    one["metadata"].pop("ownerReferences", None)
    if one["kind"] in {"MetalLB", "ServiceMonitor", "SecurityContextConstraints"}:
        return False  # of kinds that only the operator, or OpenShift, knows
    return (one["kind"], one["metadata"]["name"]) not in _NOT_WITHOUT_OPERATOR


def _as_openshift(objects: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Do OpenShift's part: give Deployments a UID, and return the certificates of Services."""
    secrets = []
    for one in objects:
        if one["kind"] == "Deployment":
            context = one["spec"]["template"]["spec"]["securityContext"]
            context |= {"runAsUser": 1000700000, "runAsGroup": 0, "fsGroup": 1000700000}
            context["seccompProfile"] = {"type": "RuntimeDefault"}
        elif one["kind"] == "Service" and _SERVING_SECRET in one["metadata"].get("annotations", {}):
            secrets.append(_certificate(one["metadata"]))
    return secrets


def _certificate(service: dict[str, Any]) -> dict[str, Any]:
    namespace = service["namespace"]
    host = f"{service['name']}.{namespace}.svc"
    pair = make_server_pair(SERVICE_CA, [host], now=datetime.now(UTC))
    chain = pair.certificate_pem + SERVICE_CA.certificate_pem
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "type": "kubernetes.io/tls",
        "metadata": {"name": service["annotations"][_SERVING_SECRET], "namespace": namespace},
        "stringData": {"tls.crt": chain.decode(), "tls.key": pair.key_pem.decode()},
    }


def _containers(one: dict[str, Any]) -> Iterator[dict[str, Any]]:
    pod = one.get("spec", {}).get("template", {}).get("spec", {})
    yield from pod.get("initContainers", ())
    yield from pod.get("containers", ())
