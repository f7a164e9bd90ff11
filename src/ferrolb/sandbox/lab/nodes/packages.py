"""What the packages `kubeadm` and `kubelet` put on a machine: the programs and the kubelet's unit.

A node has no systemd. `systemctl.sh` stands in for it, for this one unit.
"""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Final

import yaml

from ferrolb.sandbox.lab.nodes.settings import KUBELET_IN_NAMESPACES

KUBELET_UNIT: Final = ("systemctl", "supervise")
"""The command that keeps the kubelet running on a node, once kubeadm has configured it."""

_SYSTEMCTL: Final = Path(__file__).with_name("systemctl.sh")


def install_packages(disk: Path, *, kubeadm: Path, kubelet: Path) -> None:
    """Install both on a node's disk. They are links in its `bin`, so an upgrade replaces those."""
    (disk / "bin").mkdir()
    for name, program in {"kubeadm": kubeadm, "kubelet": kubelet, "systemctl": _SYSTEMCTL}.items():
        (disk / "bin" / name).symlink_to(program.absolute())
    # the kubelet's settings and static Pods are kubeadm's to write
    shutil.rmtree(disk / "kubelet")
    drop_in = disk / "etc/kubelet.conf.d/lab.conf"
    drop_in.parent.mkdir()
    drop_in.write_text(yaml.safe_dump(KUBELET_IN_NAMESPACES), encoding="utf-8")
