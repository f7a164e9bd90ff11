"""The Kubernetes kinds and selectors that diagnostic commands read, and `gather` saves."""

from __future__ import annotations

from typing import Final

from ferrolb.diagnostics.collect.source import Query
from ferrolb.platform import kube

_RBAC: Final = "rbac.authorization.k8s.io"


def _resource(group: str, kind: str, *, plural: str = "", namespaced: bool = True) -> kube.Resource:
    plural = plural or f"{kind.lower()}s"
    return kube.Resource(group=group, version="v1", plural=plural, kind=kind, namespaced=namespaced)


DAEMON_SETS: Final = _resource("apps", "DaemonSet")
REVISIONS: Final = (_resource("apps", "ReplicaSet"), _resource("apps", "ControllerRevision"))
ROLES: Final = (_resource(_RBAC, "Role"), _resource(_RBAC, "RoleBinding"))
CLUSTER_ROLES: Final = (
    _resource(_RBAC, "ClusterRole", namespaced=False),
    _resource(_RBAC, "ClusterRoleBinding", namespaced=False),
)
PROMETHEUS_RULES: Final = _resource("monitoring.coreos.com", "PrometheusRule")
NETWORK_POLICIES: Final = _resource("networking.k8s.io", "NetworkPolicy", plural="networkpolicies")
SERVICE_CIDRS: Final = _resource("networking.k8s.io", "ServiceCIDR", namespaced=False)

CONFIGURATION: Final = (
    kube.IP_ADDRESS_POOLS,
    kube.ADDRESS_POOLS,
    kube.COMMUNITIES,
    kube.L2_ADVERTISEMENTS,
    kube.BGP_ADVERTISEMENTS,
    kube.BGP_PEERS,
    kube.BFD_PROFILES,
    kube.CONFIGURATION_STATES,
)

OF_CLUSTER: Final = (
    *CONFIGURATION,
    *CLUSTER_ROLES,
    kube.NODES,
    kube.NAMESPACES,
    kube.ENDPOINT_SLICES,
    kube.FRR_CONFIGURATIONS,
    DAEMON_SETS,
    SERVICE_CIDRS,
)
"""The kinds that `gather` saves from all namespaces."""

OF_INSTALLATION: Final = (
    *ROLES,
    *REVISIONS,
    kube.DEPLOYMENTS,
    kube.SERVICE_L2_STATUSES,
    kube.SERVICE_BGP_STATUSES,
)
"""The kinds that `gather` saves only from the installation's namespace."""

PROGRAMS: Final = tuple(
    Query(labels={label: component})
    for label in ("component", "app.kubernetes.io/component")
    for component in ("controller", "speaker")
)
CONTROLLERS: Final = tuple(query for query in PROGRAMS if "controller" in query.labels.values())
KUBE_PROXY: Final = Query(namespace="kube-system", name="kube-proxy")
PEER_DEFINITION: Final = Query(name="bgppeers.metallb.io")


def extras(namespace: str) -> Query:
    """Return the query for the ConfigMap `bgpextras`, which has raw FRR configuration."""
    return Query(namespace=namespace, name="bgpextras").as_list()
