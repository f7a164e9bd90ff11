"""The image that Kubernetes' own tests run in their Pods, made of what this machine has."""

import platform
import shutil
import subprocess
from pathlib import Path

from ferrolb.sandbox.oci import Image, ImageConfig, pack_layer, write_archive

NAME = "registry.k8s.io/e2e-test-images/agnhost:2.68.0"
"""What Kubernetes 1.38 asks for."""
TOOLS = ("bash", "curl", "nc.openbsd", "wget")
"""Not busybox's: the tests give options that it does not know."""


def write_agnhost_image(agnhost: Path, archive: Path, *, scratch: Path) -> None:
    """Write it; `agnhost` is Kubernetes' program of that name."""
    root = scratch / "agnhost"
    for folder in ("usr/bin", "etc", "tmp"):
        (root / folder).mkdir(parents=True)
    (root / "bin").symlink_to("usr/bin")
    (root / "tmp").chmod(0o1777)
    shutil.copy(agnhost, root / "agnhost")
    busybox = _find("busybox")
    shutil.copy(busybox, root / "usr/bin/busybox")
    listed = subprocess.run([busybox, "--list"], capture_output=True, text=True, check=True)
    # nor busybox's shell, which runs its own applets whatever the path says
    for applet in {*listed.stdout.split()} - {"busybox", "bash", "curl", "nc", "sh", "wget"}:
        (root / "usr/bin" / applet).symlink_to("busybox")
    for tool in TOOLS:
        _add(root, tool)
    (root / "usr/bin/nc").symlink_to("nc.openbsd")
    (root / "usr/bin/sh").symlink_to("bash")
    (root / "etc/wgetrc").write_text("tries = 1\n")  # of 20, a test of silence lasts minutes
    (root / "etc/passwd").write_text("root:x:0:0:root:/:/bin/sh\n")
    machine = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
    config = ImageConfig(architecture=machine, entrypoint=["/agnhost"], command=["pause"])
    write_archive(archive, [Image(names=[NAME], layers=[pack_layer(root)], config=config)])


def _find(program: str) -> str:
    found = shutil.which(program)
    assert found, f"Kubernetes' tests need {program}: apt-get install netcat-openbsd wget"
    return found


def _add(root: Path, tool: str) -> None:
    """Copy a program and the libraries that it is linked to."""
    path = _find(tool)
    shutil.copy(path, root / "usr/bin" / tool)
    listed = subprocess.run(["ldd", path], capture_output=True, text=True, check=True)
    for library in (word for word in listed.stdout.split() if word.startswith("/")):
        target = root / library.lstrip("/")
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(library, target)
