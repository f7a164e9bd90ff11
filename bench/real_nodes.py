"""Installs FerroLB or MetalLB on a lab's real nodes, as users do."""

import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Final

import yaml

from bench.programs import ROOT, BenchError
from ferrolb.cli.lab_options import find_kube_proxy, find_node_programs
from ferrolb.sandbox.lab import (
    ApiKind,
    KubeletKind,
    Lab,
    LabOptions,
    ProxyKind,
)

WAIT_S: Final = 120


def build_image(folder: Path) -> tuple[Path, Path]:
    """Return FerroLB's image and manifest."""
    image = folder / "image.tar"
    run([sys.executable, "scripts/image.py", f"--out={image}"])
    return image, folder / "ferrolb.yaml"


def pack_metallb(folder: Path) -> tuple[Path, Path]:
    """Return MetalLB's images, and a manifest that names them."""
    from tests.nodes import real_metallb  # noqa: PLC0415 - it loads pytest and the tests' fixtures

    if not real_metallb.METALLB_MANIFEST.exists():
        raise BenchError(
            f"no manifest of MetalLB up to {real_metallb.VERSION}: see `make manifests`"
        )
    manifest = folder / "metallb.yaml"
    manifest.write_text(yaml.safe_dump_all(real_metallb.metallb_objects()), encoding="utf-8")
    return real_metallb.write_metallb_images(folder), manifest


def node_options(folder: Path, *images: Path) -> LabOptions:
    """Return the options of three nodes that have these images."""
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


def install(lab: Lab, manifest: Path) -> None:
    """Apply a manifest, and wait until both programs are ready."""
    kubectl(lab, "apply", "-f", str(manifest))
    for program in ("deployment/controller", "daemonset/speaker"):
        kubectl(lab, "rollout", "status", program, "-n=metallb-system", f"--timeout={WAIT_S}s")


def apply_when_admitted(lab: Lab, text: str) -> None:
    """Wait for the webhooks: MetalLB's are reachable only some time after its Pod is ready."""
    until = time.monotonic() + WAIT_S
    while True:
        try:
            kubectl(lab, "apply", "-f-", stdin=text)
        except BenchError as error:
            if "failed calling webhook" not in str(error) or time.monotonic() > until:
                raise
            time.sleep(1)
        else:
            return


def kubectl(lab: Lab, *words: str, stdin: str = "") -> str:
    """Return what kubectl prints."""
    return run(["kubectl", *words], stdin=stdin, KUBECONFIG=str(lab.kubeconfig))


def with_our_programs() -> dict[str, str]:
    """Return the environment, with the virtual environment's programs first in PATH."""
    path = f"{Path(sys.executable).parent}:{os.environ.get('PATH', os.defpath)}"
    return {**os.environ, "PATH": path}


def run(argv: list[str], *, stdin: str = "", **environment: str) -> str:
    """Run a command of this machine's and return what it printed."""
    done = subprocess.run(
        argv,
        env={**with_our_programs(), **environment},
        input=stdin,
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise BenchError(f"{' '.join(argv[:3])}: {done.stderr.strip()}")
    return done.stdout
