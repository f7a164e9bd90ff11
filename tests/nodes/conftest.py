"""One cluster of real nodes for all tests here, with FerroLB installed as its users install it."""

import os
import platform
import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from tests.nodes.traffic import serve_web
from tests.support.lab_cluster import LabCluster, real_options

from ferrolb.sandbox.demo.steps import STEPS
from ferrolb.sandbox.envtest import find_binaries
from ferrolb.sandbox.lab import KubeletKind, Lab, LabOptions

LONG = [
    "test_connections.py",
    "test_dead_endpoints.py",
    "test_defaults.py",
    "test_kubernetes.py",
    "test_publish.py",
    "test_replies.py",
    "test_switch.py",
    "test_trial.py",
    "test_upgrades.py",
]
"""Each has a target of its own."""
collect_ignore_glob = LONG if os.environ.get("FERROLB_TEST_NODES") else ["test_*.py"]
"""`make test-nodes` asks for them: they need root, and programs that take minutes to build."""

ROOT = Path(__file__).parents[2]
MACHINE = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]

IMAGE = Path(os.environ.get("FERROLB_IMAGE") or ROOT / f"dist/ferrolb-{MACHINE}.tar").absolute()
MANIFEST = IMAGE.with_name("ferrolb.yaml")
TAG = re.findall(r" image: \S+:(\S+)", MANIFEST.read_text())[0] if MANIFEST.exists() else "unbuilt"
PROGRAMS = {program: f"localhost/ferrolb-{program}:{TAG}" for program in ("controller", "speaker")}
"""Its images in the places of MetalLB's."""

PATIENCE = "--timeout=170s"
"""How long kubectl waits on a busy machine; a quiet one needs some seconds."""


def node_options(**fields: Any) -> LabOptions:
    """Return the options of a lab with real nodes."""
    binaries = find_binaries(os.environ)
    return real_options(
        kubelet=KubeletKind.REAL,
        kubelet_path=binaries.kubelet,
        backend_path=binaries.backend,
        **fields,
    )


@pytest.fixture(scope="session")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LabCluster]:
    """Three nodes, on which the flat manifest's programs are ready despite strict admission."""
    with running_nodes(tmp_path_factory.mktemp("nodes"), has_strict_admission=True) as up:
        up.kubectl("apply", "-f", str(MANIFEST))
        wait_installed(up)
        yield up


@pytest.fixture(scope="session")
def web(cluster: LabCluster) -> str:
    """Return the address of a Service with a pod on each node."""
    return serve_web(cluster)


@contextmanager
def running_nodes(folder: Path, *images: Path, **fields: Any) -> Iterator[LabCluster]:
    """Start three nodes that have FerroLB's image, and further ones; nothing is installed."""
    options = node_options(name="nodes", root=folder, images=(IMAGE, *images), **fields)
    with Lab.up(options, progress=print) as lab:
        yield LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)


def wait_installed(
    cluster: LabCluster, programs: tuple[str, ...] = ("deployment/controller", "daemonset/speaker")
) -> None:
    """Wait until every Pod of both programs is ready and of the newest template."""
    for program in programs:
        cluster.kubectl("rollout", "status", program, "-n=metallb-system", PATIENCE)


def forget_services(cluster: LabCluster) -> None:
    """Delete the chapter's Services and what was said of them."""
    names = [name for step in STEPS for name, _ in (*step.addresses, *step.refused)]
    cluster.kubectl("delete", "--ignore-not-found", "services", *names)
    cluster.kubectl("delete", "events", "--all")


def restarts(cluster: LabCluster, node: str) -> int:
    """Return how often a node's speaker was started again."""
    pods = cluster.get("pods", "-n=metallb-system", f"--field-selector=spec.nodeName={node}")
    statuses = (one for pod in pods["items"] for one in pod["status"].get("containerStatuses", ()))
    (count,) = (one["restartCount"] for one in statuses if one["name"] == "speaker")
    return count
