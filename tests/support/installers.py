"""Helm and Kustomize on the project's chart and components."""

import functools
import os
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import yaml

ROOT: Final = Path(__file__).parents[2]
CHART: Final = ROOT / "charts" / "ferrolb"
COMPONENTS: Final = (
    "high-availability",
    "prometheus",
    "network-policies",
    "frr-k8s",
    "webhooks",
    "openshift",
    "no-keep-connections",
    "net-admin",
    "keep-connections",
    "drop-dead-endpoints",
)
FIRST_POOLS: Final = ("--set=crds.preinstall=true", "--take-ownership", "--wait")
"""What the manual prescribes for pools in the first installation."""

Objects = dict[str, Any]
"""By `Kind/name`."""


def run(*command: str | Path, stdin: str = "", ok: bool = True, **environment: str) -> str:
    """Return a command's output; with `ok=False` it must fail, and its error is returned."""
    done = subprocess.run(
        command,
        input=stdin,
        env=os.environ | {"KUBECONFIG": os.devnull} | environment,
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode == 0) is ok, f"{command}: {done.stdout[:2000]}{done.stderr}"
    return done.stdout if ok else done.stderr


@functools.cache
def helm_path(major: int) -> str:
    """Return the program of a major version, which is installed the first time."""
    return run(ROOT / "scripts" / "fetch_tool.sh", f"helm{major}").strip()


@dataclass(frozen=True)
class Helm:
    """One major version of Helm; without a kubeconfig it can only render."""

    major: int = 4
    kubeconfig: Path | None = None

    def __call__(self, *arguments: str | Path, values: Any = None, ok: bool = True) -> str:
        command = [helm_path(self.major), "--namespace=metallb-system", *arguments]
        if values is not None:
            command.append("--values=-")
        cluster = {}
        if self.kubeconfig:
            cache = self.kubeconfig.with_name("helm-cache")
            cluster = {"KUBECONFIG": str(self.kubeconfig), "KUBECACHEDIR": str(cache)}
        return run(*command, stdin=yaml.safe_dump(values), ok=ok, **cluster)

    def render(self, *arguments: str, values: Any = None, release: str = "metallb") -> Objects:
        command = ("template", release, CHART, "--kube-version=1.34.0", *arguments)
        return objects_in(self(*command, values=values))


def write_chart(folder: Path, version: str, image: str, name: str) -> Path:
    """Write the chart as `make image` does; return its folder."""
    code = "import sys, version as v; v.write_chart(v.Path(sys.argv[1]), *sys.argv[2:])"
    run(sys.executable, "-c", code, folder, version, image, name, PYTHONPATH=str(ROOT / "scripts"))
    return folder


def objects_in(text: str) -> Objects:
    """Return the objects of a manifest, which must all differ."""
    listed = [one for one in yaml.load_all(text, Loader=yaml.CSafeLoader) if one]
    found = {f"{one['kind']}/{one['metadata']['name']}": one for one in listed}
    assert len(found) == len(listed)
    return found


def of_kind(objects: Objects, kind: str) -> list[Any]:
    return [one for one in objects.values() if one["kind"] == kind]


def pod_of(objects: Objects, program: str) -> Any:
    """Return the spec of a program's Pods."""
    [workload] = of_kind(objects, {"controller": "Deployment", "speaker": "DaemonSet"}[program])
    return workload["spec"]["template"]["spec"]


def container_of(objects: Objects, program: str) -> Any:
    return pod_of(objects, program)["containers"][0]


def environment_of(objects: Objects, program: str) -> dict[str, str | None]:
    return {one["name"]: one.get("value") for one in container_of(objects, program)["env"]}


def write_overlay(folder: Path, *components: str, **fields: Any) -> str:
    """Write a user's kustomization; return its folder."""
    deploy = os.path.relpath(ROOT / "deploy", folder)
    content = {
        "resources": [f"{deploy}/base"],
        "components": [f"{deploy}/components/{name}" for name in components],
    }
    (folder / "kustomization.yaml").write_text(yaml.safe_dump(content | fields))
    return str(folder)


def kustomize(folder: Path, *components: str, **fields: Any) -> Objects:
    return objects_in(run("kubectl", "kustomize", write_overlay(folder, *components, **fields)))


def changed_values() -> dict[str, Any]:
    """Return values that differ from the defaults wherever they can be combined."""
    return yaml.safe_load((ROOT / "tests" / "deploy" / "changed-values.yaml").read_text())
