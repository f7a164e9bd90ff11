"""The CRDs and rights that FerroLB can use, and an older installation of MetalLB lacks."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.model import object_at
from ferrolb.model.rbac import LAST_VALID_NAME, RULES, STATUS_RESOURCES, Program

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ferrolb.diagnostics.explain.migration.installed import Migration
    from ferrolb.model import JsonObject
    from ferrolb.model.rbac import Rule

_RBAC: Final = "rbac.authorization.k8s.io"
_LABELS: Final[JsonObject] = {"ferrolb.io/addition": "true"}
_NAMED_OBJECTS: Final = (("ipaddresspools.metallb.io",), (LAST_VALID_NAME,))
_HELM_OWNER: Final = ("meta.helm.sh/release-name", "meta.helm.sh/release-namespace")


def additions(migration: Migration, crds: Iterable[JsonObject]) -> list[JsonObject]:
    """Return roles, and those status CRDs among `crds` that the cluster lacks.

    The roles come first: a CRD without its rights looks like a broken role. They do not depend on
    what is granted already, so that applying a second output takes nothing away.
    """
    missing = migration.snapshot.undefined.intersection(STATUS_RESOURCES.values())
    return [
        *(obj for program in Program for obj in _roles(migration, program)),
        *(
            _with_helm_ownership(migration, crd)
            for crd in crds
            if object_at(crd, "spec", "names").get("kind") in missing
        ),
    ]


def _added_rules() -> Iterator[Rule]:
    """Yield the rights to report, and those that the controller lacks on OpenShift before 4.14."""
    for rule in RULES:
        if rule.resource.removesuffix("/status") in STATUS_RESOURCES:
            yield rule
        elif rule.program is Program.CONTROLLER:
            if rule.resource in {"namespaces", "nodes"} or rule.names in _NAMED_OBJECTS:
                yield rule
            elif rule.resource == "pods" and "get" in rule.verbs:
                yield rule  # for the annotations that stand for flags
            elif rule.resource == "validatingwebhookconfigurations":
                yield replace(rule, verbs=("list", "watch"))  # only to notice a leftover


def _roles(migration: Migration, program: Program) -> Iterator[JsonObject]:
    namespace = migration.snapshot.installation.namespace
    accounts = {
        workload.pod.account or "default"
        for workload in migration.workloads
        if workload.pod.component == program
    } or {program.value}
    name = f"ferrolb:{namespace}:{program}"
    added = [rule for rule in _added_rules() if rule.program is program]
    for kind, is_namespaced in (("ClusterRole", False), ("Role", True)):
        rules = [rule for rule in added if rule.is_namespaced == is_namespaced]
        if not rules:
            continue
        metadata: JsonObject = {"name": name, "labels": _LABELS}
        if is_namespaced:
            metadata["namespace"] = namespace
        head: JsonObject = {"apiVersion": f"{_RBAC}/v1", "kind": kind, "metadata": metadata}
        yield {**head, "rules": [_policy_rule(rule) for rule in rules]}
        yield {
            **head,
            "kind": f"{kind}Binding",
            "roleRef": {"apiGroup": _RBAC, "kind": kind, "name": name},
            "subjects": [
                {"kind": "ServiceAccount", "name": account, "namespace": namespace}
                for account in sorted(accounts)
            ],
        }


def _policy_rule(rule: Rule) -> JsonObject:
    found: JsonObject = {
        "apiGroups": [rule.group],
        "resources": [rule.resource],
        "verbs": [*rule.verbs],
    }
    if rule.names:
        found["resourceNames"] = [*rule.names]
    return found


def _with_helm_ownership(migration: Migration, crd: JsonObject) -> JsonObject:
    """Give a CRD to the Helm release, if any. Helm refuses a later chart that has it otherwise."""
    marks = migration.workloads[0].marks if migration.workloads else {}
    owner = {key: marks[key] for key in _HELM_OWNER if key in marks}
    if not owner:
        return crd
    metadata = object_at(crd, "metadata")
    labels = object_at(metadata, "labels") | {"app.kubernetes.io/managed-by": "Helm"}
    annotations = object_at(metadata, "annotations") | owner
    return crd | {"metadata": {**metadata, "labels": labels, "annotations": annotations}}
