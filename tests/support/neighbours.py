"""The releases whose images FerroLB replaces: MetalLB 0.13 to 0.16, and OpenShift 4.12 to 4.23.

A row has what differs from the row before it. The facts are from MetalLB's manifests, and from the
bundle and chart on the release branches of openshift/metallb-operator. Rights to resources that
FerroLB never asks for are left out. `neighbour_objects.py` turns a row into objects.
"""

from dataclasses import dataclass, replace
from typing import Any, Final, NamedTuple

READ: Final = "get list watch"
ALL: Final = "create delete get list patch update watch"


class Grant(NamedTuple):
    account: str
    scope: str
    """`cluster` or `namespace`."""
    resource: str
    verb: str
    name: str = ""


def grants(account: str, scope: str, resources: str, verbs: str, names: str = "") -> set[Grant]:
    return {
        Grant(account, scope, resource, verb, name)
        for resource in resources.split()
        for verb in verbs.split()
        for name in names.split() or [""]
    }


@dataclass(frozen=True, kw_only=True)
class Neighbour:
    name: str
    version: str
    """In the image's tag, or on OpenShift in the operator's label `olm.owner`."""
    bgp_type: str = "frr"
    port: int
    probe_port: int = 0
    """Of `/healthz` and `/readyz`; metrics then use HTTPS. With 0, probes get `/metrics`."""
    gossip_port: int
    controller_flags: tuple[str, ...] = ()
    speaker_flags: tuple[str, ...] = ()
    knows_pod: tuple[str, ...] = ()
    """The programs that get `METALLB_POD_NAME`."""
    copier: str = "sh"
    """What copies `frr-reloader.sh` and `frr-metrics` out of the image: `sh` or `/cp-tool`."""
    frr_metrics_flags: tuple[str, ...] = ()
    missing: frozenset[str]
    """The CRDs and fields that FerroLB has and this release lacks."""
    rights: frozenset[Grant]
    needs_additions: bool = False
    """Whether the controller waits for a right from `ferrolb migrate additions`."""

    def __str__(self) -> str:
        return self.name

    @property
    def is_openshift(self) -> bool:
        return self.name.startswith("openshift")

    def then(self, name: str, version: str, **changes: Any) -> Neighbour:
        """Return a later row. It `adds` or `drops` CRDs and fields, `gains` or `loses` rights."""
        missing = self.missing.difference(changes.pop("adds", "").split())
        missing = missing.union(changes.pop("drops", "").split())
        rights = self.rights - changes.pop("loses", set()) | changes.pop("gains", set())
        return replace(self, name=name, version=version, missing=missing, rights=rights, **changes)


_CONFIGURATION = "ipaddresspools l2advertisements bgpadvertisements communities bfdprofiles"
_BASE = (
    grants("controller", "cluster", "services", READ)
    | grants("controller", "cluster", "services/status", "update")
    | grants("controller", "cluster", "events", "create patch")
    | grants("controller", "namespace", _CONFIGURATION, READ)
    | grants("controller", "namespace", "bgppeers", "get list")
    | grants("controller", "namespace", "deployments", "get", "controller")
    | grants("controller", "namespace", "secrets", f"create {READ}")
    | grants("speaker", "cluster", "services endpointslices nodes", READ)
    | grants("speaker", "cluster", "events", "create patch")
    | grants("speaker", "namespace", f"{_CONFIGURATION} bgppeers configmaps secrets", READ)
    | grants("speaker", "namespace", "pods", "list")
)
_CRDS = "customresourcedefinitions"
_WEBHOOKS = "validatingwebhookconfigurations"
_SINCE_0_13_10 = (
    grants("controller", "cluster", "namespaces", READ)
    | grants("controller", "cluster", "nodes", "list")
    | grants("controller", "cluster", f"{_CRDS} {_WEBHOOKS}", "list watch")
    | grants("controller", "cluster", _CRDS, ALL, "ipaddresspools.metallb.io bgppeers.metallb.io")
    | grants("controller", "cluster", _WEBHOOKS, ALL, "metallb-webhook-configuration")
    | grants("controller", "namespace", "secrets", ALL)
)
_LEGACY = grants("controller", "namespace", "addresspools", READ)
_LEGACY |= grants("speaker", "namespace", "addresspools", READ)
_REVIEWS = grants("controller", "cluster", "tokenreviews subjectaccessreviews", "create")
_REVIEWS |= grants("speaker", "cluster", "tokenreviews subjectaccessreviews", "create")
_L2_STATUS = grants("speaker", "cluster", "servicel2statuses servicel2statuses/status", ALL)
_L2_STATUS |= grants("speaker", "namespace", "pods", "get")
_BGP_STATUS = grants("speaker", "namespace", "servicebgpstatuses servicebgpstatuses/status", ALL)
_COUNTERS = grants("controller", "namespace", "ipaddresspools/status", "update")
_WATCH_PEERS = grants("controller", "namespace", "bgppeers", "watch")
_POD_LISTER = grants("controller", "namespace", "pods", "get list") | _WATCH_PEERS
_POD_LISTER |= grants("controller", "namespace", "configmaps", READ)


def _states(controllers_scope: str) -> set[Grant]:
    return (
        grants("controller", controllers_scope, "configurationstates", ALL)
        | grants("controller", controllers_scope, "configurationstates/status", "get patch update")
        | grants("speaker", "cluster", "configurationstates configurationstates/status", ALL)
    )


def _frr_k8s(scope: str) -> set[Grant]:
    return grants("speaker", scope, "frrconfigurations", f"create update {READ}")


_PEER_OPTIONS = "bgppeers.connectTime bgppeers.disableMP bgppeers.dynamicASN"
_SELECTORS = "bgpadvertisements.serviceSelectors l2advertisements.serviceSelectors"
_AFTER_0_13 = f"""
    servicel2statuses servicebgpstatuses configurationstates ipaddresspools.status
    {_PEER_OPTIONS} bgppeers.enableGracefulRestart bgppeers.interface bgppeers.localASN
    bgppeers.dualStackAddressFamily {_SELECTORS} l2advertisements.preferredNodeSelectors
    bgpadvertisements.asPathPrepend
""".split()
_TLS_12 = "--tls-min-version=VersionTLS12"
_OWN_TLS = ("--health-probe-port=7472", "--metrics-cert-dir=/etc/metrics", _TLS_12)
_EXTERNAL = "--frrk8s-namespace=openshift-frr-k8s"

_0_13 = Neighbour(
    name="metallb-0.13",
    version="v0.13.12",
    port=7472,
    gossip_port=7946,
    missing=frozenset(_AFTER_0_13),
    rights=frozenset(_BASE | _SINCE_0_13_10 | _LEGACY),
)
_0_14 = _0_13.then(
    "metallb-0.14",
    "v0.14.9",
    controller_flags=(_TLS_12,),
    knows_pod=("speaker",),
    copier="/cp-tool",
    adds=f"servicel2statuses {_PEER_OPTIONS} bgppeers.enableGracefulRestart",
    drops="addresspools",
    gains=_L2_STATUS,
    loses=_LEGACY,
)
_0_15_2 = _0_14.then(
    "metallb-0.15.2",
    "v0.15.2",
    adds="servicebgpstatuses ipaddresspools.status "
    "bgppeers.interface bgppeers.dualStackAddressFamily",
    gains=_BGP_STATUS | _COUNTERS,
)
_0_15_3 = _0_15_2.then(
    "metallb-0.15.3", "v0.15.3", adds="configurationstates", gains=_states("cluster")
)
_0_16 = _0_15_3.then(
    "metallb-0.16",
    "v0.16.1",
    port=9120,
    probe_port=17472,
    controller_flags=(),
    knows_pod=("controller", "speaker"),
    frr_metrics_flags=("--metrics-bind-address=0.0.0.0",),
    adds=f"{_SELECTORS} bgppeers.localASN",
    gains=_POD_LISTER | _REVIEWS,  # the reviews come with the chart, or the Prometheus manifest
)
_0_16_2 = _0_16.then(
    "metallb-0.16.2",
    "v0.16.2",
    adds="bgpadvertisements.asPathPrepend l2advertisements.preferredNodeSelectors",
)

_4_12 = Neighbour(
    name="openshift-4.12",
    version="4.12.0-202301042354",
    port=29150,
    gossip_port=9122,
    controller_flags=("--webhook-mode=disabled", "--cert-service-name=webhook-service"),
    missing=frozenset([*_AFTER_0_13, "bgppeers.vrf", "ipaddresspools.serviceAllocation"]),
    rights=frozenset(_BASE | _LEGACY | _REVIEWS | _WATCH_PEERS),
    needs_additions=True,
)
_4_13 = _4_12.then(
    "openshift-4.13", "v4.13.0", adds="bgppeers.vrf ipaddresspools.serviceAllocation"
)
_4_14 = _4_13.then(
    "openshift-4.14-4.15",
    "v4.14.0",
    gains=_SINCE_0_13_10,
    loses=_WATCH_PEERS,
    needs_additions=False,
)
_4_16 = _4_14.then(
    "openshift-4.16",
    "v4.16.0",
    controller_flags=("--webhook-mode=disabled", _TLS_12),
    speaker_flags=("--host=localhost",),
    frr_metrics_flags=("--host=localhost",),
    adds=_PEER_OPTIONS,
    drops="addresspools",
    gains=_frr_k8s("namespace"),
    loses=_LEGACY,
)
_4_17 = _4_16.then(
    "openshift-4.17-4.18",
    "v4.18.0",
    bgp_type="frr-k8s",
    knows_pod=("speaker",),
    copier="/cp-tool",
    adds="servicel2statuses bgppeers.enableGracefulRestart",
    gains=_L2_STATUS | _frr_k8s("cluster"),
    loses=_frr_k8s("namespace"),
)
_4_19 = _4_17.then(
    "openshift-4.19",
    "v4.19.0",
    speaker_flags=("--host=localhost", _EXTERNAL),
    adds="servicebgpstatuses ipaddresspools.status bgppeers.interface",
    gains=_BGP_STATUS | _COUNTERS,
)
_4_20 = _4_19.then("openshift-4.20", "v4.20.0", adds="bgppeers.dualStackAddressFamily")
_4_21 = _4_20.then(
    "openshift-4.21", "v4.21.0", adds="configurationstates", gains=_states("namespace")
)
_4_22 = _4_21.then("openshift-4.22", "v4.22.0", adds=_SELECTORS)
_4_23 = _4_22.then(
    "openshift-4.23",
    "v5.0.0",
    probe_port=7472,
    controller_flags=("--webhook-mode=disabled", *_OWN_TLS),
    speaker_flags=(_EXTERNAL, *_OWN_TLS),
    knows_pod=("controller", "speaker"),
    frr_metrics_flags=("--metrics-bind-address=0.0.0.0",),
    adds="bgppeers.localASN l2advertisements.preferredNodeSelectors",
    gains=_POD_LISTER,
)

METALLB: Final = (_0_13, _0_14, _0_15_2, _0_15_3, _0_16, _0_16_2)
OPENSHIFT: Final = (_4_12, _4_13, _4_14, _4_16, _4_17, _4_19, _4_20, _4_21, _4_22, _4_23)
CHARTS: Final = (
    replace(_0_15_3, name="chart-0.15-own-port", port=7475),
    replace(_0_16, name="chart-0.16-own-port", port=29150),
)
NEIGHBOURS: Final = (*METALLB, *OPENSHIFT, *CHARTS)
BY_NAME: Final = {row.name: row for row in NEIGHBOURS}
