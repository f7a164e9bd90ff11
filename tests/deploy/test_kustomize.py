"""The Kustomize base and its components."""

import json
import shutil
import sys

import pytest
from tests.support.installers import (
    COMPONENTS,
    ROOT,
    container_of,
    environment_of,
    kustomize,
    objects_in,
    of_kind,
    run,
    write_overlay,
)
from tests.support.metallb_published import MISSING, NEWEST, published

pytestmark = pytest.mark.rule("DEP-4")


def test_flat_manifest_equals_the_base(tmp_path):
    flat = objects_in((ROOT / "deploy" / "ferrolb.yaml").read_text())
    assert kustomize(tmp_path, namespace="metallb-system") == flat


def test_components_build_alone_and_together(tmp_path):
    assert {path.name for path in (ROOT / "deploy" / "components").iterdir()} == set(COMPONENTS)
    found = kustomize(tmp_path, *COMPONENTS)
    assert {name for one in COMPONENTS for name in kustomize(tmp_path, one)} == found.keys()
    spec = found["Deployment/controller"]["spec"]
    assert spec["replicas"] == 2
    assert found["PodDisruptionBudget/controller"]["spec"]["selector"] == spec["selector"]
    assert environment_of(found, "speaker")["METALLB_BGP_TYPE"] == "frr-k8s"
    [ingress] = found["NetworkPolicy/controller"]["spec"]["ingress"]
    ports = {one["name"] for one in container_of(found, "controller")["ports"]}
    assert {one["port"] for one in ingress["ports"]} <= ports


@pytest.mark.skipif(not shutil.which("micromamba"), reason="flux comes from conda-forge")
@pytest.mark.parametrize("component", COMPONENTS)
def test_flux_finds_no_variable_to_substitute(tmp_path, component):
    flux = run(ROOT / "scripts" / "fetch_tool.sh", "flux").strip()
    source = {"kind": "GitRepository", "name": "site"}
    kustomization = {
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {"name": "lb", "namespace": "flux-system"},
        "spec": {"sourceRef": source, "postBuild": {"substitute": {"cidr": "192.0.2.0/24"}}},
    }
    (tmp_path / "flux.json").write_text(json.dumps(kustomization))
    built = run(
        *(flux, "build", "kustomization", "lb", "--dry-run", "--strict-substitute"),
        f"--kustomization-file={tmp_path}/flux.json",
        f"--path={write_overlay(tmp_path, component)}",
    )
    found = objects_in(built)
    for name, plain in kustomize(tmp_path, component).items():
        assert found[name] | {"metadata": plain["metadata"]} == plain  # Flux adds labels


def test_another_namespace_reaches_bindings_and_webhooks(tmp_path):
    found = kustomize(tmp_path, "webhooks", "frr-k8s", namespace="lb")
    bindings = of_kind(found, "RoleBinding") + of_kind(found, "ClusterRoleBinding")
    [configuration] = of_kind(found, "ValidatingWebhookConfiguration")
    references = [subject for one in bindings for subject in one["subjects"]]
    references += [one["clientConfig"]["service"] for one in configuration["webhooks"]]
    assert {one["namespace"] for one in references} == {"lb"}


WORKLOADS = {"controller": "Deployment", "speaker": "DaemonSet"}
CONTAINER = "/spec/template/spec/containers/0"


def merge_patch(program, **fields):
    spec = {"template": {"spec": {"containers": [{"name": program, **fields}]}}}
    metadata = {"name": program, "namespace": "metallb-system"}
    patch = {"apiVersion": "apps/v1", "kind": WORKLOADS[program], "metadata": metadata}
    return {"patch": json.dumps(patch | {"spec": spec})}


def json_patch(program, *steps):
    return {"target": {"kind": WORKLOADS[program], "name": program}, "patch": json.dumps(steps)}


@pytest.mark.parametrize("program", WORKLOADS)
def test_patches_of_arguments_and_command_reach_the_program(tmp_path, program):
    """The program has read all its arguments once it complains of the log level."""
    level = "--log-level=patched"
    for patches in (
        [merge_patch(program, args=["--port=7472", level])],
        [
            merge_patch(program, command=[f"/{program}"]),
            json_patch(program, {"op": "replace", "path": f"{CONTAINER}/args/1", "value": level}),
        ],
    ):
        container = container_of(kustomize(tmp_path, patches=patches), program)
        [command] = container["command"]
        script = f"{ROOT}/scripts/image_files{command}"
        assert "level: patched" in run(sys.executable, "-I", script, *container["args"], ok=False)


def test_lists_of_metallbs_base_can_be_extended(tmp_path):
    paths = [f"{CONTAINER}/{name}" for name in ("args", "env", "ports", "volumeMounts")]
    paths.append("/spec/template/spec/volumes")
    steps = [{"op": "copy", "from": f"{path}/0", "path": f"{path}/-"} for path in paths]
    found = kustomize(tmp_path, patches=[json_patch(program, *steps) for program in WORKLOADS])
    assert container_of(found, "speaker")["args"][-1] == "--port=9120"


def paths_of(value, path=""):
    """Yield the JSON pointer of each field, and each name in a list with its place."""
    if isinstance(value, dict | list):
        for key, inner in value.items() if isinstance(value, dict) else enumerate(value):
            if inner is not None:
                yield f"{path}/{key}={inner}" if key == "name" else f"{path}/{key}"
                yield from paths_of(inner, f"{path}/{key}")


@pytest.mark.skipif(not published(f"{NEWEST}-native"), reason=MISSING)
def test_what_a_patch_can_name_in_metallbs_base_is_there(tmp_path):
    ours = kustomize(tmp_path, "webhooks")
    for theirs in published(f"{NEWEST}-native"):
        found = ours[f"{theirs['kind']}/{theirs['metadata']['name']}"]
        if "Role" not in theirs["kind"] and theirs["kind"] != "CustomResourceDefinition":
            assert set(paths_of(theirs)) - set(paths_of(found)) == set(), theirs["kind"]
