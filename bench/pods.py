"""The case `pods`: speakers at rest on real nodes, installed as users install them."""

import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Final

from bench.labs import running_lab
from bench.programs import ROOT, BenchError, has_metallb
from bench.trial import Product, Trial
from bench.usage import container_usage
from ferrolb.cli.lab_options import find_kube_proxy, find_node_programs
from ferrolb.sandbox.lab import (
    ApiKind,
    KubeletKind,
    Lab,
    LabOptions,
    ProxyKind,
)

_SYSTEM: Final = "--namespace=metallb-system"
_PROGRAMS: Final = ("deployment/controller", "daemonset/speaker")
_EXAMPLE: Final = "scripts/cluster/web.yaml"
_SETTLE_S: Final = 6
"""A new address is announced repeatedly for 5 s."""
_TOP_S: Final = 20
"""Two periods of the liveness probe."""
_WAIT_S: Final = 120
_CTR: Final = ("ctr", "--namespace=k8s.io")


def measure(trial: Trial) -> None:
    """Measure what `kubectl top` shows for our speakers, then for MetalLB's on the same nodes."""
    image = trial.folder / "image.tar"
    _run([sys.executable, "scripts/image.py", f"--out={image}"])
    trial.record(image_mb=image.stat().st_size / 1e6)
    images, manifests = [image], {Product.FERROLB: trial.folder / "ferrolb.yaml"}
    if has_metallb():
        archive, manifests[Product.METALLB] = _pack_metallb(trial.folder)
        images.append(archive)
    with running_lab(_options(trial.folder, *images)) as lab:
        pods, installed = _Pods(lab), None
        for product, manifest in manifests.items():
            if installed is not None:
                pods.uninstall(installed)
            pods.install(installed := manifest)
            trial.record(product, **pods.top())


def _pack_metallb(folder: Path) -> tuple[Path, Path]:
    """Return MetalLB's images and manifest."""
    from tests.nodes import real_metallb  # noqa: PLC0415 - it loads pytest and the tests' fixtures

    manifest = real_metallb.METALLB_MANIFEST
    if not manifest.exists():
        raise BenchError(f"{manifest} is missing; FERROLB_MANIFESTS names its folder")
    try:
        return real_metallb.write_metallb_images(folder), manifest
    except FileNotFoundError as error:
        raise BenchError(f"FERROLB_METALLB_DIR: {error.filename} is missing") from error


def _options(folder: Path, *images: Path) -> LabOptions:
    kubelet, backend = find_node_programs()
    return LabOptions(
        name="bench-pods",
        root=folder,
        api=ApiKind.REAL,
        kube_proxy=ProxyKind.REAL,
        kube_proxy_path=find_kube_proxy(ApiKind.REAL, ProxyKind.REAL),
        kubelet=KubeletKind.REAL,
        kubelet_path=kubelet,
        backend_path=backend,
        images=images,
    )


class _Pods:
    """FerroLB or MetalLB on a lab's real nodes."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab

    def install(self, manifest: Path) -> None:
        """Install it, then a Service with Pods, as `make cluster` does."""
        since = time.monotonic()
        self._kubectl("apply", "-f", str(manifest))
        self._await_rollout(*_PROGRAMS)
        ready_s = time.monotonic() - since
        self._apply_example(until=since + ready_s + _WAIT_S)
        path = "jsonpath={.status.loadBalancer.ingress[0].ip}"
        self._kubectl("wait", "service/web", f"--for={path}", f"--timeout={_WAIT_S}s")
        address = self._kubectl("get", "service/web", "-o", path)
        # a connection begun before kube-proxy has written its rules is lost
        ask = ["curl", "-sS", "--connect-timeout", "0.2", "--retry-delay", "0"]
        while self._lab.exec("client", [*ask, f"http://{address}"]).returncode:
            if time.monotonic() - since > _WAIT_S:
                raise BenchError(f"{address} is not reached")

    def uninstall(self, manifest: Path) -> None:
        """Undo `install`."""
        for path in (_EXAMPLE, str(manifest)):
            self._kubectl("delete", "-f", path, "--ignore-not-found", f"--timeout={_WAIT_S}s")

    def top(self) -> dict[str, float]:
        """Return the highest CPU share and working set among the speakers' containers."""
        time.sleep(_SETTLE_S)
        speakers = self._processes("speaker")
        before = [container_usage(self._lab, *one) for one in speakers]
        time.sleep(_TOP_S)
        after = [container_usage(self._lab, *one) for one in speakers]
        pairs = zip(before, after, strict=True)
        return {
            "cpu_share": max(100 * (b.cpu_s - a.cpu_s) / (b.at - a.at) for a, b in pairs),
            "working_set_mib": max(one.working_set_mib for one in after),
            "uncached_mib": max(one.uncached_mib for one in after),
        }

    def _apply_example(self, *, until: float) -> None:
        """Wait for the webhooks: MetalLB's are reachable only some time after its Pod is ready."""
        while True:
            try:
                self._kubectl("apply", "-f", _EXAMPLE)
            except BenchError as error:
                if "failed calling webhook" not in str(error) or time.monotonic() > until:
                    raise
                time.sleep(1)
            else:
                return

    def _processes(self, program: str) -> list[tuple[str, int]]:
        """Return the node, and the process there, of each running container of a program."""
        selector = f'labels."io.kubernetes.container.name"=={program}'
        found = []
        for node in self._lab.status().nodes:
            named = self._lab.exec(node.name, [*_CTR, "containers", "list", "-q", selector])
            tasks = self._lab.exec(node.name, [*_CTR, "tasks", "list"])
            for line in tasks.stdout.splitlines():
                container, pid, state = line.split()
                if container in named.stdout.split() and state == "RUNNING":
                    found.append((node.name, int(pid)))
        return found

    def _await_rollout(self, *programs: str) -> None:
        for program in programs:
            self._kubectl("rollout", "status", program, _SYSTEM, f"--timeout={_WAIT_S}s")

    def _kubectl(self, *words: str) -> str:
        return _run(["kubectl", *words], KUBECONFIG=str(self._lab.kubeconfig))


def _run(argv: list[str], **environment: str) -> str:
    """Run a command of this machine's and return what it printed."""
    path = f"{Path(sys.executable).parent}:{os.environ.get('PATH', os.defpath)}"
    done = subprocess.run(
        argv,
        env={**os.environ, "PATH": path, **environment},
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise BenchError(f"{' '.join(argv[:3])}: {done.stderr.strip()}")
    return done.stdout
