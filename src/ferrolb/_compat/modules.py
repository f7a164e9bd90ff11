"""The import hook that keeps released import paths working after modules have moved.

An old path yields the same module object as the new one, so classes are identical through both.
"""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import find_spec
from typing import TYPE_CHECKING, Final, override

if TYPE_CHECKING:
    from types import ModuleType


def _into(package: str, folder: str, names: str) -> dict[str, str]:
    """Return the moves of modules into a new subfolder of their package."""
    parent = f"{package}." if package else ""
    return {parent + name: f"{parent}{folder}.{name}" for name in names.split()}


def _renamed(package: str, **names: str) -> dict[str, str]:
    """Return `_MOVED` entries for modules renamed within `package`, given as `old="new"`."""
    return {f"{package}.{old}": f"{package}.{new}" for old, new in names.items()}


_MOVED: Final = {
    "_moved": "_compat.modules",
    "answer": "diagnostics.report",
    "converge": "decisions.assign",
    "decisions.announce.claims": "_compat.succession.claims",
    "decisions.announce.rivals": "_compat.succession.rivals",
    "decisions.announce.succession": "_compat.succession.succession",
    "decisions.succession": "_compat.succession",
    "due": "model.deadlines",
    "l2": "protocols.arp_ndp",
    "model.old_names": "_compat.names",
    "protocols.arp_ndp.address_probe": "_compat.succession.address_probe",
    "protocols.arp_ndp.disputes": "decisions.failover.rules",
    "speaker.decision": "decisions.failover.machine",
    "speaker.layer2.deference": "decisions.failover.rules",
    "speaker.layer2.first_use": "decisions.failover.first_use",
    "speaker.layer2.yielding": "decisions.failover.rules",
    "survey": "diagnostics.collect",
    "wire": "protocols.codec",
    **_into("", "controller", "webhook"),
    **_into("", "decisions", "admission announce config election ipam"),
    **_into("", "diagnostics", "compare explain history observer plan snapshot ui"),
    **_into("", "model", "crds rbac"),
    **_into("", "platform", "kube net pki reconcile runtime telemetry"),
    **_into("", "protocols", "bfd bgp gossip http2"),
    **_into("", "sandbox", "demo devserver envtest lab oci"),
    **_into("", "sandbox.devserver", "apimachinery store"),
    **_renamed("cli", goflags="gocommand"),
    **_into("controller", "leader_election", "candidate fence leadership presence term"),
    **_renamed(
        "controller",
        node_addresses="foreign_addresses",
        pool_definition="pools",
        recording="decision_log",
        rivals="status_conflicts",
        state="pools",
        urgency="assigner",
        used_addresses="foreign_addresses",
    ),
    **_renamed(
        "decisions.announce",
        notes="events",
        silence="unannounced",
        usable="decision",
    ),
    **_renamed(
        "decisions.assign",
        giving="allocation",
        judgement="validation",
        notes="events",
        several="address_request",
        wish="address_request",
    ),
    **_renamed("diagnostics.compare", recent="choices"),
    "diagnostics.explain.checks.preflight": "diagnostics.explain.preflight",
    "diagnostics.explain.checks.services": "diagnostics.explain.census",
    "diagnostics.explain.checks.status": "diagnostics.explain.status",
    **_renamed("model", condition="service", takeaway="pool"),
    **_into(
        "platform.kube", "api", "client connections lanes multiplexer rights shared_connection"
    ),
    **_into(
        "platform.kube",
        "decoding",
        "convert frr_node_state objects passwords service_status_objects speaker_objects",
    ),
    **_into(
        "platform.kube",
        "login",
        "access client_tls credentials exec_plugin key_pair kubeconfig oidc proxies",
    ),
    **_into(
        "platform.kube",
        "watch",
        "cache configuration definitions endpoint_index following queue reflector whole",
    ),
    **_into(
        "platform.kube",
        "writers",
        "configuration_state frr_configuration frr_form frr_writer managers own_state "
        "recorder right_events service_status status subjects",
    ),
    **_renamed(
        "platform.kube", l2_status="service_status", l2_status_objects="service_status_objects"
    ),
    "platform.kube.lease": "controller.leader_election.lease_store",
    **_renamed("platform.kube.watch", whole="configuration"),
    **_renamed("platform.net", keepalive="streams"),
    "platform.net.bfd": "platform.bfd",
    "platform.bfd.process": "platform.net.bfd_process",
    "platform.net.bpf": "platform.bpf",
    "platform.net.errors": "platform.net_errors",
    "platform.net.netlink": "platform.netlink",
    "platform.reconcile.leadership": "controller.leader_election.election",
    **_renamed("platform.runtime", readiness="endpoints", silence="unannounced"),
    **_renamed("platform.telemetry", crash_metrics="outage_metrics"),
    **_renamed("protocols.arp_ndp", inquiry="address_probe"),
    **_renamed("protocols.gossip", heralds="urgent_broadcasts", watch="failure_detector"),
    **_renamed("protocols.http2", hpack="headers"),
    **_into(
        "sandbox.lab",
        "judging",
        "capture frames invariants judge observer prober probing sightings watching witness",
    ),
    **_into(
        "sandbox.lab",
        "measuring",
        "asking draining figures measure requesting resting returning scenery stage staging "
        "steadiness",
    ),
    **_into("sandbox.lab", "network", "namespaces relay topology"),
    **_into(
        "sandbox.lab",
        "supervising",
        "access commands control control_server fault_kinds faults launch programs progress "
        "requests supervisor",
    ),
    **_into(
        "sandbox.lab",
        "workloads",
        "backend cluster endpoints kube_proxy kubelet objects population proxy proxy_rules slices "
        "speaker_pods",
    ),
    **_into("speaker", "bgp", "frr_k8s routing"),
    **_into("speaker", "interfaces", "frames handover"),
    **_into("speaker", "layer2", "conflicts first_use services silence yielding"),
    **_into("speaker", "members", "failover membership reunion"),
    **_renamed(
        "speaker",
        bgp_configuration="bgp.configuration",
        bgp_router="bgp.router",
        bgp_status="bgp.status",
        l2_status="service_status",
        l2_status_plan="service_status_plan",
        native_bgp="bgp.native",
        pace="rate_limiter",
        peers="members",
        recording="decision_log",
        wire="interfaces",
    ),
    **_renamed("speaker.layer2", cards="twins", silence="unannounced"),
    **_renamed("speaker.facts", links="interfaces"),
    **_renamed("platform.net", links="interfaces"),
    **_renamed("decisions.election", marks="metadata"),
    **_renamed("speaker.members", reunion="partition_recovery"),
    **_renamed("decisions.config", slips="typos"),
    **_renamed("diagnostics.explain", census="service_counts"),
    **_renamed("diagnostics.ui", strips="usage_bars"),
    **_renamed("platform.kube.api", lanes="connection_pool"),
    **_renamed("platform.runtime", pieces="chunks"),
    **_renamed("protocols.gossip", turns="step_runner"),
    **_renamed("sandbox.envtest", crew="child_processes"),
    **_renamed("sandbox.envtest", workplace="work_directory"),
    **_renamed("speaker.facts", onsets="first_seen"),
    **_renamed("speaker", life="lifecycle"),
    **_renamed("controller", bystander="webhook_only"),
}
"""The new path of each moved module or package, by its old path; both omit `ferrolb.`.

An entry for a package covers its modules too, so write an old path with the current name of its
package. A new path may itself have moved again. A merged module maps to the module that took its
contents. Never reuse an old path for a new module.
"""


def _current(path: str) -> str:
    """Return today's path of a module below `ferrolb`."""
    package, _, name = path.rpartition(".")
    if package:
        path = f"{_current(package)}.{name}"
    return _current(_MOVED[path]) if path in _MOVED else path


class _AliasLoader(SourceFileLoader):
    """Loads a moved module when its old path is imported.

    It inherits from `SourceFileLoader` so that `python -m` works with the old path too.
    """

    @override
    def exec_module(self, module: ModuleType) -> None:
        path = _current(self.name.removeprefix("ferrolb."))
        sys.modules[self.name] = import_module(f"ferrolb.{path}")


class MovedFinder:
    """Finds modules by their old paths. It must come first in `sys.meta_path`."""

    def find_spec(self, name: str, _path: object, _target: object = None) -> ModuleSpec | None:
        """Return an alias if `name` has moved, otherwise leave it to the other finders."""
        top, _, path = name.partition(".")
        if top != "ferrolb" or _current(path) == path:
            return None
        new = find_spec(f"ferrolb.{_current(path)}")
        if new is None or new.origin is None:
            return None
        alias = ModuleSpec(name, _AliasLoader(name, new.origin), origin=new.origin)
        alias.submodule_search_locations = new.submodule_search_locations
        alias.has_location = True
        return alias
