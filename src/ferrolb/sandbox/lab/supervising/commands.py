"""What a lab runs: the commands of its programs, as a user or a DaemonSet would give them."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Final

from ferrolb.platform.runtime import DEFAULT_NAMESPACE
from ferrolb.sandbox.lab.errors import LabError
from ferrolb.sandbox.lab.folders import KUBECONFIG_NAME, NODE_KUBECONFIG
from ferrolb.sandbox.lab.machine import WITHOUT_FIRMWARE
from ferrolb.sandbox.lab.network.topology import POD_NETWORKS, NodeHost
from ferrolb.sandbox.lab.nodes.packages import KUBELET_UNIT
from ferrolb.sandbox.lab.options import ApiKind, KubeletKind, LabOptions
from ferrolb.sandbox.lab.ports import reserve_port
from ferrolb.sandbox.lab.supervising.programs import ferrolb_argv
from ferrolb.sandbox.lab.workloads.population import SPEAKER_LABELS, speaker_pod

if TYPE_CHECKING:
    from pathlib import Path

SECRET_FOLDER: Final = "memberlist"  # noqa: S105 - the name of a folder

SERVERS: Final = {ApiKind.DEV: "devserver", ApiKind.REAL: "envtest"}
"""What `ferrolb` calls each API server, and a lab the program."""

FAILOVER_VARIABLE: Final = "FERROLB_FAILOVER_TIME"
"""For `has_fast_failover`. MetalLB's speakers would refuse a flag, but ignore a variable."""

_WITHOUT_NET_ADMIN: Final = ("setpriv", "--bounding-set=-net_admin", "--inh-caps=-net_admin")


class Commands:
    """The commands of one lab."""

    def __init__(self, options: LabOptions, folder: Path) -> None:
        self._options = options
        self._folder = folder

    def server(self) -> tuple[list[str], dict[str, str]]:
        """Return the API server's command and environment."""
        # a fixed port and a folder: a server that is killed comes back as it was
        argv = ferrolb_argv(
            SERVERS[self._options.api],
            f"--listen=127.0.0.1:{reserve_port()}",
            f"--data={self._folder / 'api'}",
            f"--write-kubeconfig={self._folder / KUBECONFIG_NAME}",
        )
        if self._options.api is ApiKind.DEV:
            argv.append(f"--pod-logs={self._folder}")
        elif self._options.has_strict_admission:
            argv.append("--strict-admission")
        # a real one keeps keys in a temporary folder, and the process that would remove that is
        # killed with the supervisor: this way it goes with the lab's own
        if self._options.kubelet is KubeletKind.REAL:
            argv += [f"--node=n{ordinal}" for ordinal in range(1, self._options.nodes + 1)]
            argv.append(f"--node-folder={self._folder}")
        return argv, {"TMPDIR": str(self._folder)}

    def controller(self, probe_port: int) -> list[str]:
        """Return the controller's; it answers probes on that port of the loopback address."""
        return ferrolb_argv(
            "controller",
            f"--kubeconfig={self._folder / KUBECONFIG_NAME}",
            f"--namespace={DEFAULT_NAMESPACE}",
            f"--log-level={self._options.log_level}",
            "--port=0",
            "--health-probe-host=127.0.0.1",
            f"--health-probe-port={probe_port}",
        )

    def speaker(self, node: NodeHost) -> tuple[list[str], dict[str, str]]:
        """Return the speaker's command and environment, as its DaemonSet would give them."""
        labels = ",".join(f"{name}={value}" for name, value in SPEAKER_LABELS.items())
        environment = {
            "METALLB_NODE_NAME": node.name,
            "METALLB_POD_NAME": speaker_pod(node),
            "METALLB_HOST": str(node.ipv4),
            "METALLB_NAMESPACE": DEFAULT_NAMESPACE,
            "METALLB_ML_BIND_ADDR": str(node.ipv4),
            "METALLB_ML_LABELS": labels,
            "METALLB_ML_SECRET_KEY_PATH": str(self._folder / SECRET_FOLDER),
            "KUBECONFIG": str(self._folder / NODE_KUBECONFIG),
            **WITHOUT_FIRMWARE,
        }
        if self._options.has_fast_failover and FAILOVER_VARIABLE not in os.environ:
            environment[FAILOVER_VARIABLE] = "300ms"
        arguments = [
            f"--kubeconfig={self._folder / NODE_KUBECONFIG}",
            f"--namespace={DEFAULT_NAMESPACE}",
            f"--node-name={node.name}",
            f"--pod-name={speaker_pod(node)}",
            f"--ml-bindaddr={node.ipv4}",
            f"--ml-labels={labels}",
            f"--ml-secret-key-path={self._folder / SECRET_FOLDER}",
            f"--log-level={self._options.log_level}",
            *(["--keep-connections"] if self._options.keeps_connections else []),
            *([f"--failover-time={time_s}s"] if (time_s := self._options.failover_time_s) else []),
            *self._options.speaker_arguments,
        ]
        limits = () if self._options.has_net_admin else _WITHOUT_NET_ADMIN
        command = self._options.speaker_command or (*limits, *ferrolb_argv("speaker"))
        return [*command, *arguments], environment

    def kube_proxy(self, node: NodeHost) -> list[str]:
        """Return a node's kube-proxy's, as a cluster's DaemonSet would give it.

        Raises:
            LabError: its path is not set.
        """
        if self._options.kube_proxy_path is None:
            raise LabError("the path of kube-proxy is not set")
        is_dev = self._options.api is ApiKind.DEV
        has_disk = self._options.kubelet is KubeletKind.REAL
        kubeconfig = (
            "/var/lib/kube-proxy/kubeconfig" if has_disk else self._folder / NODE_KUBECONFIG
        )
        return [
            str(self._options.kube_proxy_path),
            f"--proxy-mode={self._options.kube_proxy_mode}",
            f"--kubeconfig={kubeconfig}",
            f"--hostname-override={node.name}",
            f"--cluster-cidr={','.join(map(str, POD_NETWORKS))}",
            "--detect-local-mode=ClusterCIDR",
            # the limits of the machine's connection tracking are not a namespace's to set
            "--conntrack-max-per-core=0",
            "--conntrack-tcp-timeout-established=0",
            "--conntrack-tcp-timeout-close-wait=0",
            "--healthz-bind-address=127.0.0.1:10256",
            "--metrics-bind-address=127.0.0.1:10249",
            # of everything on the machine it would else be the last to go when memory is short
            "--oom-score-adj=0",
            # the development API server speaks JSON alone
            *(["--kube-api-content-type=application/json"] if is_dev else []),
        ]

    def of_real_node(self, node: NodeHost) -> dict[str, list[str]]:
        """Return the commands that a real node runs at its boot, by the programs' names."""
        if self._options.kubeadm_path is not None:
            return {f"kubelet-{node.name}": [*KUBELET_UNIT]}
        return {
            f"kubelet-{node.name}": self.kubelet(node),
            f"kube-proxy-{node.name}": self.kube_proxy(node),
        }

    def kubelet(self, node: NodeHost) -> list[str]:
        """Return the command of a real node's kubelet."""
        return [
            str(self._options.kubelet_path),
            "--config=/var/lib/kubelet/config.yaml",
            "--kubeconfig=/var/lib/kubelet/kubeconfig",
            # before 1.27, the configuration file has no field for it
            "--container-runtime-endpoint=unix:///run/containerd/containerd.sock",
            f"--hostname-override={node.name}",
            f"--node-ip={node.ipv4},{node.ipv6}",
        ]
