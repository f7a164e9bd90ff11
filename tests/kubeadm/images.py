"""The images that kubeadm asks for, made of the programs that this machine has."""

import re
import shutil
import subprocess
from pathlib import Path

from tests.nodes.conftest import MACHINE

from ferrolb.sandbox.envtest import Binaries
from ferrolb.sandbox.oci import Image, ImageConfig, pack_layer, write_archive

_ENVIRONMENTS = {"etcd": {"ETCD_UNSAFE_NO_FSYNC": "true"}}
"""A node's power loss keeps the machine's page cache, and a shared disk would stall etcd."""


def version_of(binaries: Binaries) -> str:
    """Return the version of Kubernetes that these programs are: `v1.34.3`."""
    assert binaries.kubeadm, "there is no kubeadm: `make test-kubeadm` gets it"
    return _output(binaries.kubeadm, "version", "--output=short").strip()


def write_images(binaries: Binaries, folder: Path) -> Path:
    """Write all but CoreDNS into one archive in `folder`, and return that."""
    programs = {
        "kube-apiserver": [binaries.kube_apiserver],
        "kube-controller-manager": [binaries.kube_controller_manager],
        "kube-scheduler": [binaries.kube_scheduler],
        "kube-proxy": [binaries.kube_proxy, shutil.which("nft")],
        "etcd": [binaries.etcd],
        "pause": [binaries.backend],
    }
    version = f"--kubernetes-version={version_of(binaries)}"
    images = []
    for image in _output(binaries.kubeadm, "config", "images", "list", version).split():
        name = image.rpartition("/")[2].partition(":")[0]
        if name == "coredns":
            continue
        root, (main, *tools) = folder / name, programs[name]
        _add(root, main, name)
        for tool in tools:
            _add(root, tool, Path(tool).name)
        config = ImageConfig(
            architecture=MACHINE,
            entrypoint=[f"/usr/local/bin/{name}"],
            environment=_ENVIRONMENTS.get(name, {}),
        )
        images.append(Image(names=[image], layers=[pack_layer(root, compression=0)], config=config))
        shutil.rmtree(root)
    write_archive(folder / "kubernetes.tar", images)
    return folder / "kubernetes.tar"


def _add(root: Path, program: Path | str, name: str) -> None:
    """Copy a program with its loader and libraries."""
    listed = subprocess.run(["ldd", program], capture_output=True, text=True, check=False).stdout
    with Path(program).open("rb") as file:  # conda-forge's need a loader that ldd does not list
        loader = re.findall(r"/lib\S*/ld-linux\S+?\.so\.\d", file.read(8192).decode("latin-1"))
    libraries = [*loader, *re.findall(r"(/\S+) \(0x", listed)]
    for source, path in [(program, f"/usr/local/bin/{name}"), *((one, one) for one in libraries)]:
        target = root / path.lstrip("/")
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source, target)


def _output(*argv: Path | str) -> str:
    return subprocess.run(argv, stdout=subprocess.PIPE, text=True, check=True).stdout
