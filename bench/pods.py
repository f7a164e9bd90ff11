"""The case `pods`: speakers at rest on real nodes, installed as users install them.

The working set includes cached files of the image, which the kernel can reclaim.
"""

import time
from pathlib import Path
from typing import Final

from tests.support.cluster import Kubectl
from tests.support.uninstalling import uninstall

from bench.labs import running_lab
from bench.programs import ROOT, BenchError, has_metallb
from bench.real_nodes import (
    WAIT_S,
    apply_when_admitted,
    build_image,
    install,
    kubectl,
    node_options,
    pack_metallb,
)
from bench.trial import Product, Trial
from bench.usage import container_usage
from ferrolb.sandbox.lab import (
    Lab,
)

_EXAMPLE: Final = "scripts/cluster/web.yaml"
_SETTLE_S: Final = 6
"""A new address is announced repeatedly for 5 s."""
_TOP_S: Final = 20
"""Two periods of the liveness probe."""
_CTR: Final = ("ctr", "--namespace=k8s.io")


def measure(trial: Trial) -> None:
    """Measure what `kubectl top` shows for our speakers, then for MetalLB's on the same nodes."""
    image, ours = build_image(trial.folder)
    trial.record(image_mb=image.stat().st_size / 1e6)
    images, manifests = [image], {Product.FERROLB: ours}
    if has_metallb():
        archive, manifests[Product.METALLB] = pack_metallb(trial.folder)
        images.append(archive)
    with running_lab(node_options(trial.folder, *images)) as lab:
        pods, installed = _Pods(lab), None
        for product, manifest in manifests.items():
            if installed is not None:
                pods.uninstall(installed)
            pods.install(installed := manifest)
            trial.record(product, **pods.top())


class _Pods:
    """FerroLB or MetalLB on a lab's real nodes."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab

    def install(self, manifest: Path) -> None:
        """Install it, then a Service with Pods, as `make cluster` does."""
        install(self._lab, manifest)
        since = time.monotonic()
        apply_when_admitted(self._lab, (ROOT / _EXAMPLE).read_text(encoding="utf-8"))
        path = "jsonpath={.status.loadBalancer.ingress[0].ip}"
        kubectl(self._lab, "wait", "service/web", f"--for={path}", f"--timeout={WAIT_S}s")
        address = kubectl(self._lab, "get", "service/web", "-o", path)
        # a connection begun before kube-proxy has written its rules is lost
        ask = ["curl", "-sS", "--connect-timeout", "0.2", "--retry-delay", "0"]
        while self._lab.exec("client", [*ask, f"http://{address}"]).returncode:
            if time.monotonic() - since > WAIT_S:
                raise BenchError(f"{address} is not reached")

    def uninstall(self, manifest: Path) -> None:
        """Undo `install`."""
        lab, timeout = self._lab, f"--timeout={WAIT_S}s"
        kubectl(lab, "delete", "-f", _EXAMPLE, "--ignore-not-found", timeout)
        cluster = Kubectl(folder=manifest.parent, kubeconfig=lab.kubeconfig)
        uninstall(cluster, manifest.read_text(encoding="utf-8"), timeout=timeout)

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
