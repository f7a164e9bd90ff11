"""Where the binaries are that a real API server is made of."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Mapping

ASSETS: Final = "KUBEBUILDER_ASSETS"
"""Environment variable that names a folder of ready binaries, as controller authors set it. Usually
it has kube-apiserver and etcd alone."""
DIRECTORY: Final = "FERROLB_ENVTEST_DIR"
"""Environment variable that names the folder that our own build writes to."""
DEFAULT_DIRECTORY: Final = Path("~/.cache/ferrolb/envtest")

_NAMES: Final = (
    "kube-apiserver",
    "etcd",
    "kube-controller-manager",
    "kube-proxy",
    "kube-scheduler",
    "kubelet",
    "kubeadm",
    "backend",
)


class EnvtestError(Exception):
    """The real API server cannot be run here; the text says what to do about it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Binaries:
    """The programs; not every use needs those that may be missing."""

    kube_apiserver: Path
    etcd: Path
    kube_controller_manager: Path | None
    kube_proxy: Path | None
    kube_scheduler: Path | None = None
    kubelet: Path | None = None
    kubeadm: Path | None = None
    backend: Path | None = None
    """What a lab's own image runs; see `scripts/backend`."""


def find_binaries(environment: Mapping[str, str]) -> Binaries:
    """Return the binaries that the environment names, and of our own build what is not there.

    Raises:
        EnvtestError: kube-apiserver or etcd is not there.
    """
    named = (environment.get(ASSETS, ""), environment.get(DIRECTORY, "") or DEFAULT_DIRECTORY)
    folders = [Path(folder).expanduser() for folder in named if folder]
    found = {
        name: path
        for folder in reversed(folders)
        for name in _NAMES
        if (path := folder / name).is_file()
    }
    for name in ("kube-apiserver", "etcd"):
        if name not in found:
            places = " or ".join(map(str, folders))
            raise EnvtestError(f"no {name} in {places}: `make envtest-build` builds it")
    return Binaries(
        kube_apiserver=found["kube-apiserver"],
        etcd=found["etcd"],
        kube_controller_manager=found.get("kube-controller-manager"),
        kube_proxy=found.get("kube-proxy"),
        kube_scheduler=found.get("kube-scheduler"),
        kubelet=found.get("kubelet"),
        kubeadm=found.get("kubeadm"),
        backend=found.get("backend"),
    )
