"""Makes a lab with a column's load balancer, the router and the application."""

import json
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Final

from bench import real_nodes
from bench.labs import running_lab
from bench.objects import POOL_NAMESPACE
from bench.planned.builds import Build, pack_server
from bench.planned.columns import COLUMNS, Column
from bench.planned.objects import configuration, services
from bench.planned.router import start_router
from bench.programs import ROOT
from ferrolb.model import JsonObject
from ferrolb.sandbox.lab import Lab, ProxyMode
from ferrolb.sandbox.lab.nodes.disks import DISKS, read_groups

_APPLICATION: Final = Path(__file__).with_name("application.yaml")
_MANUAL_COMPONENTS: Final = ("high-availability",)
_SPEAKER_CPU: Final = "600m"
"""For both products: a node that starts containers shall not starve its speaker."""
_NODE_WEIGHTS: Final = {"cpu.shares": "5120", "cpu.weight": "500"}
"""For cgroup v1 and v2. By default, a whole node weighs as much as one other process."""


@contextmanager
def installed(name: str, build: Build) -> Iterator[Lab]:
    """Run a column's lab until the block ends. Its Services may not be announced yet."""
    column = COLUMNS[name]
    with tempfile.TemporaryDirectory(prefix="ferrolb-bench-") as temporary:
        folder = Path(temporary)
        customized = _customize(column, manifest=build.manifest, folder=folder)
        options = real_nodes.node_options(folder, build.image, pack_server(folder))
        options = replace(options, name=f"bench-{name}", kube_proxy_mode=ProxyMode.IPTABLES)
        with running_lab(options) as lab:
            _weigh_nodes(lab)
            start_router(lab, has_bfd=column.follows_manual)
            real_nodes.kubectl(lab, "apply", "-f", str(_APPLICATION))
            real_nodes.install(lab, customized)
            for objects in (configuration(column), services(column)):
                listed = {"apiVersion": "v1", "kind": "List", "items": list(objects)}
                real_nodes.apply_when_admitted(lab, json.dumps(listed))
            yield lab


def _customize(column: Column, *, manifest: Path, folder: Path) -> Path:
    """Return a manifest with the column's settings, made with the components that users take."""
    shutil.copy(manifest, folder / "base.yaml")
    components = _MANUAL_COMPONENTS if column.follows_manual else ()
    for component in components:
        shutil.copytree(ROOT / "deploy" / "components" / component, folder / component)
    kustomization = {
        "resources": ["base.yaml"],
        "components": components,
        "patches": [{"patch": json.dumps(_speaker_patch(column))}],
    }
    (folder / "kustomization.yaml").write_text(json.dumps(kustomization), encoding="utf-8")
    customized = folder / "customized.yaml"
    real_nodes.run(["kubectl", "kustomize", str(folder), f"--output={customized}"])
    return customized


def _speaker_patch(column: Column) -> JsonObject:
    variables = []
    if column.follows_manual:  # the time of virtual machines, which busy nodes resemble
        variables.append({"name": "FERROLB_FAILOVER_TIME", "value": "3s"})
    if column.cordon_is_maintenance:
        variables.append({"name": "FERROLB_CORDON_IS_MAINTENANCE", "value": "true"})
    container = {
        "name": "speaker",
        "env": variables,
        "resources": {"requests": {"cpu": _SPEAKER_CPU}},
    }
    return {
        "apiVersion": "apps/v1",
        "kind": "DaemonSet",
        "metadata": {"name": "speaker", "namespace": POOL_NAMESPACE},
        "spec": {"template": {"spec": {"containers": [container]}}},
    }


def _weigh_nodes(lab: Lab) -> None:
    for node in lab.status().nodes:
        for group in read_groups(lab.folder / DISKS / node.name):
            for file, weight in _NODE_WEIGHTS.items():
                if (group / file).exists():
                    (group / file).write_text(weight)
