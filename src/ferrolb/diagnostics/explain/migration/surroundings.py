"""Finds RBAC roles, webhooks and alerts that hinder a switch from MetalLB to FerroLB."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ferrolb.decisions import admission
from ferrolb.diagnostics.explain.catalogue import Finding, of_migration, of_programs
from ferrolb.diagnostics.explain.migration.installed import ref_to
from ferrolb.diagnostics.explain.migration.switching import patch
from ferrolb.diagnostics.explain.programs import unreached_webhook
from ferrolb.diagnostics.report import command
from ferrolb.model import array_at, text_at
from ferrolb.model.rbac import RULES

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.explain.migration.installed import Migration, Workload
    from ferrolb.model import Json, JsonObject
    from ferrolb.model.rbac import Rule

ROLE_KINDS: Final = ("Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding")

_GONE: Final = re.compile(
    r"\b((?:go|workqueue|controller_runtime|rest_client|certwatcher)_\w+)"
    r"""\s*\{[^{}]{0,500}?(?<!!)=~?\s*["'][^"']{0,100}metallb"""
    r"|\b(metallb_b(?:gp|fd)_\w+)\s*\{[^{}]{0,500}frr-?metrics"
)
"""Matches queries for metrics that FerroLB lacks: those of Go's libraries and of frr-metrics."""


def rights(migration: Migration) -> Iterator[Finding]:
    """Yield findings for missing RBAC permissions that controller or speakers need to start."""
    for workload in migration.workloads:
        program = workload.pod.component
        everywhere = _granted_rules(migration, workload, "ClusterRoleBinding")
        here = everywhere + _granted_rules(migration, workload, "RoleBinding")
        for rule in RULES:
            granted = here if rule.is_namespaced else everywhere
            if rule.program == program and rule.is_essential and not _allows(granted, rule):
                yield of_programs.WOULD_LACK_RIGHT(
                    program=program, resource=rule.resource, fix=_grant(workload, rule)
                )


def _granted_rules(migration: Migration, workload: Workload, binding_kind: str) -> list[Json]:
    def objects(kind: str) -> list[JsonObject]:
        everywhere = list(migration.snapshot.objects.get(kind, ()))
        return everywhere if kind.startswith("Cluster") else migration.snapshot.own(kind)

    return [
        rule
        for binding in objects(binding_kind)
        if any(_includes(subject, workload) for subject in array_at(binding, "subjects"))
        for role in objects(text_at(binding, "roleRef", "kind"))
        if text_at(role, "metadata", "name") == text_at(binding, "roleRef", "name")
        for rule in array_at(role, "rules")
    ]


def _includes(bound: Json, workload: Workload) -> bool:
    namespace = workload.ref.namespace
    account = workload.pod.account or "default"
    if text_at(bound, "kind") == "ServiceAccount":
        return text_at(bound, "name") == account and text_at(bound, "namespace") in {"", namespace}
    return text_at(bound, "name") in {
        "system:authenticated",
        "system:serviceaccounts",
        f"system:serviceaccounts:{namespace}",
        f"system:serviceaccount:{namespace}:{account}",
    }


def _allows(granted: list[Json], rule: Rule) -> bool:
    def has(policy_rule: Json, field: str, value: str) -> bool:
        return any(allowed in ("*", value) for allowed in array_at(policy_rule, field))

    matching = [
        policy_rule
        for policy_rule in granted
        if has(policy_rule, "apiGroups", rule.group)
        and has(policy_rule, "resources", rule.resource)
        and not array_at(policy_rule, "resourceNames")
    ]
    return all(
        any(has(policy_rule, "verbs", verb) for policy_rule in matching) for verb in rule.verbs
    )


def _grant(workload: Workload, rule: Rule) -> tuple[str, str]:
    namespace = workload.ref.namespace
    account = workload.pod.account or "default"
    kind, where = ("role", ["-n", namespace]) if rule.is_namespaced else ("clusterrole", [])
    name = f"ferrolb:{namespace}:{account}:{rule.resource}"
    resource = f"{rule.resource}.{rule.group}".removesuffix(".")
    role = (f"--verb={','.join(rule.verbs)}", f"--resource={resource}")
    binding = (f"--{kind}={name}", f"--serviceaccount={namespace}:{account}")
    return (
        command("kubectl", "create", *where, kind, name, *role),
        command("kubectl", "create", *where, f"{kind}binding", name, *binding),
    )


def webhooks(migration: Migration) -> Iterator[Finding]:
    """Yield findings for admission webhooks that are unreachable or that FerroLB does not serve."""
    if found := unreached_webhook(migration.decisions):
        yield found
    kind = "ValidatingWebhookConfiguration"
    for registration in migration.snapshot.objects.get(kind, ()):
        ref = ref_to(kind, registration)
        # the operator answers them in a Deployment that keeps MetalLB's image
        if ref.name != "metallb-webhook-configuration" or migration.has_operator:
            continue
        for webhook in array_at(registration, "webhooks"):
            name = text_at(webhook, "name")
            path = text_at(webhook, "clientConfig", "service", "path")
            if (
                path
                and path not in admission.RULES
                and text_at(webhook, "failurePolicy") != "Ignore"
            ):
                yield of_migration.WEBHOOK_NOT_SERVED(
                    name=name,
                    fix=patch(ref, {"webhooks": [{"name": name, "failurePolicy": "Ignore"}]}),
                )


def alerts(migration: Migration) -> Iterator[Finding]:
    """Yield PrometheusRules that query series which FerroLB does not have."""
    for prometheus_rule in migration.snapshot.objects.get("PrometheusRule", ()):
        gone = {
            found[1] or f"{found[2]} of frr-metrics"
            for group in array_at(prometheus_rule, "spec", "groups")
            for rule in array_at(group, "rules")
            for found in _GONE.finditer(text_at(rule, "expr"))
            if found[1] or migration.snapshot.installation.bgp_type == "frr"
        }
        if gone:
            ref = ref_to("PrometheusRule", prometheus_rule)
            yield of_migration.ALERT_WITHOUT_METRIC(ref=ref, metrics=sorted(gone))
