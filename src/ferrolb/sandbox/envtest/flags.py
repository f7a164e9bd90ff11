"""The command lines of the programs, and the names of the files that these share."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import yaml

from ferrolb.platform.pki import ADVERTISED

if TYPE_CHECKING:
    from pathlib import Path

    from ferrolb.sandbox.envtest.options import EnvtestOptions

SERVICE_RANGES: Final = "10.96.0.0/16,fd00:10:96::/112"
"""Cluster addresses, those of the dev API server: the ranges that kubeadm users know."""

SERVICE_NAMES: Final = ("kubernetes.default.svc.cluster.local", "10.96.0.1", "fd00:10:96::1")
"""Names of the API server inside a cluster, besides those that every certificate covers."""

ISSUER: Final = "https://kubernetes.default.svc.cluster.local"
"""The issuer of the tokens of ServiceAccounts, as kubeadm names it."""

MAX_READS: Final = 4000
MAX_WRITES: Final = 2000
"""Requests under way at once, ten times the defaults: measurements are to meet the server's work,
not its queues; the queues themselves (priority and fairness) stay."""

ETCD_SOCKET: Final = "unix://etcd:0"
PEER_SOCKET: Final = "unix://peer:0"
"""Sockets in the working directory, which is ours alone: no port, no certificates. The numbers are
there because etcd wants a port in every address."""

ETCD_DATA: Final = "etcd"
PEOPLE: Final = "people.csv"
"""Token, user, uid, groups of the users that the API server knows."""
SERVER_CERT: Final = "server.crt"
SERVER_KEY: Final = "server.key"
ACCOUNTS_KEY: Final = "service-accounts.key"
CA_CERT: Final = "ca.crt"
MANAGER_KUBECONFIG: Final = "controller-manager.kubeconfig"
SCHEDULER_KUBECONFIG: Final = "scheduler.kubeconfig"
EGRESS: Final = "egress.yaml"
ADMISSION: Final = "admission.yaml"

_CONTROLLER_ALIASES: Final = {
    "endpointslice-controller": "endpointslice",
    "namespace-controller": "namespace",
    "garbage-collector-controller": "garbagecollector",
    "serviceaccount-controller": "serviceaccount",
    "clusterrole-aggregation-controller": "clusterrole-aggregation",
}
"""The default controllers' names before Kubernetes 1.28, which later versions accept too."""


def etcd_argv(options: EnvtestOptions, folder: Path) -> list[str]:
    """Return the command of the store, to be run in `folder`."""
    return [
        str(options.binaries.etcd),
        "--name=ferrolb",
        f"--data-dir={(options.data_dir or folder).absolute() / ETCD_DATA}",
        f"--listen-client-urls={ETCD_SOCKET}",
        f"--advertise-client-urls={ETCD_SOCKET}",
        f"--listen-peer-urls={PEER_SOCKET}",
        f"--initial-advertise-peer-urls={PEER_SOCKET}",
        f"--initial-cluster=ferrolb={PEER_SOCKET}",
        "--log-level=warn",
        # what is gone at the end need not survive a power cut
        *([] if options.data_dir else ["--unsafe-no-fsync"]),
    ]


def api_server_argv(options: EnvtestOptions, folder: Path, *, address: str, port: int) -> list[str]:
    """Return the command of the API server, to be run in `folder`."""
    return [
        str(options.binaries.kube_apiserver),
        f"--etcd-servers={ETCD_SOCKET}",
        f"--bind-address={address}",
        f"--secure-port={port}",
        "--permit-port-sharing",
        # without any it searches a default route, which a network namespace may lack
        f"--advertise-address={ADVERTISED}",
        f"--tls-cert-file={folder / SERVER_CERT}",
        f"--tls-private-key-file={folder / SERVER_KEY}",
        f"--token-auth-file={folder / PEOPLE}",
        f"--service-account-issuer={ISSUER}",
        f"--service-account-key-file={folder / ACCOUNTS_KEY}",
        f"--service-account-signing-key-file={folder / ACCOUNTS_KEY}",
        f"--service-cluster-ip-range={SERVICE_RANGES}",
        "--allow-privileged",
        f"--max-requests-inflight={MAX_READS}",
        f"--max-mutating-requests-inflight={MAX_WRITES}",
        *(_WITHOUT_NODES if options.nodes is None else _with_nodes(folder)),
        *(_strict_admission(folder) if options.has_strict_admission else ()),
    ]


_WITHOUT_NODES: Final = (
    "--authorization-mode=RBAC",
    # the Service `kubernetes` gets no endpoint: there is no pod to use it
    "--endpoint-reconciler-type=none",
    # nothing runs the pods, so they need no tokens
    "--disable-admission-plugins=ServiceAccount",
)


def _with_nodes(folder: Path) -> tuple[str, ...]:
    return (
        "--authorization-mode=Node,RBAC",
        "--enable-admission-plugins=NodeRestriction",
        "--kubelet-preferred-address-types=InternalIP",
        f"--egress-selector-config-file={folder / EGRESS}",
        # no kube-proxy runs beside the API server: webhooks are called by the address of their pod
        "--enable-aggregator-routing",
    )


def _strict_admission(folder: Path) -> tuple[str, ...]:
    plugins = "OwnerReferencesPermissionEnforcement,PodNodeSelector,PodTolerationRestriction"
    return (
        f"--enable-admission-plugins={plugins}",  # repeating this flag adds to the list
        f"--admission-control-config-file={folder / ADMISSION}",
    )


def admission_config() -> str:
    """Return the file that makes `restricted` the default level of Pod Security.

    As on OpenShift, the namespaces `default` and `kube-system` admit any Pod.
    """
    pod_security = {
        "apiVersion": "pod-security.admission.config.k8s.io/v1",
        "kind": "PodSecurityConfiguration",
        "defaults": {"enforce": "restricted"},
        "exemptions": {"namespaces": ["default", "kube-system"]},
    }
    return yaml.safe_dump(
        {
            "apiVersion": "apiserver.config.k8s.io/v1",
            "kind": "AdmissionConfiguration",
            "plugins": [{"name": "PodSecurity", "configuration": pod_security}],
        }
    )


def egress_config(socket: Path) -> str:
    """Return the file that sends the API server's requests to nodes and pods through a proxy."""
    connection = {
        "proxyProtocol": "HTTPConnect",
        "transport": {"uds": {"udsName": str(socket)}},
    }
    return yaml.safe_dump(
        {
            "apiVersion": "apiserver.k8s.io/v1beta1",
            "kind": "EgressSelectorConfiguration",
            "egressSelections": [{"name": "cluster", "connection": connection}],
        }
    )


def scheduler_argv(binary: Path, folder: Path) -> list[str]:
    """Return the command of the scheduler, to be run in `folder`."""
    return [
        str(binary),
        f"--kubeconfig={folder / SCHEDULER_KUBECONFIG}",
        "--leader-elect=false",
        "--secure-port=0",
    ]


def controller_manager_argv(binary: Path, folder: Path, options: EnvtestOptions) -> list[str]:
    """Return the command of the controller manager, to be run in `folder`."""
    names = (_CONTROLLER_ALIASES.get(name, name) for name in options.controllers)
    return [
        str(binary),
        f"--kubeconfig={folder / MANAGER_KUBECONFIG}",
        f"--controllers={','.join(names)}",
        f"--root-ca-file={folder / CA_CERT}",  # which pods are given to know the API server by
        *(["--use-service-account-credentials"] if options.has_strict_admission else []),
        "--leader-elect=false",
        "--secure-port=0",
    ]
