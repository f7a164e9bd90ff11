"""The steps that change a setting, in the way that this installation was made."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.installers import (
    InstallMethod,
    Source,
    installer_of,
    operator_object_of,
    way_of,
)
from ferrolb.diagnostics.report import advice, command
from ferrolb.diagnostics.snapshot import program_of
from ferrolb.model import text_at

if TYPE_CHECKING:
    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import JsonObject, NodeName, ObjectRef


def set_failover_time(snapshot: Snapshot, node: NodeName, time: str, *, has_flag: bool) -> str:
    """Return the step that gives the speakers a failover time; `has_flag`: theirs is a flag."""
    namespace = snapshot.installation.namespace
    deployment = _controller_deployment(snapshot)
    if owner := operator_object_of(deployment):
        config: JsonObject = {"annotations": {"ferrolb.io/failover-time": time}}
        ref = kubectl.own_ref(snapshot, "MetalLB", owner)
        return kubectl.patch_spec(ref, {"speakerConfig": config})
    value = f"speaker.failoverTime={time}"
    installer = installer_of(deployment)
    if installer and way_of(deployment) is InstallMethod.METALLB_CHART:
        annotation = f"ferrolb.io/failover-time: {time}"
        return advice(f"in the values of {installer}, add {annotation} to speaker.podAnnotations")
    if installer and installer.source is Source.HELM:
        upgrade = command(
            "helm", "upgrade", installer.name, "CHART", "-n", namespace, "-f", "values.yaml"
        )
        return advice(f"set {value} in the file with all your values, and run: {upgrade}")
    if installer:
        setting = (
            value
            if way_of(deployment) is InstallMethod.CHART
            else f"--failover-time={time} on the speakers"
        )
        return advice(f"in the source of {installer}, set {setting}")
    pod = snapshot.installation.speakers.get(node)
    name = (pod.name.rpartition("-")[0] if pod else "") or "speaker"
    if has_flag:
        ref = kubectl.own_ref(snapshot, "DaemonSet", name)
        return kubectl.edit(ref, f"change the flag to --failover-time={time}")
    variable = f"FERROLB_FAILOVER_TIME={time}"
    return command("kubectl", "set", "env", "-n", namespace, f"daemonset/{name}", variable)


def allow_marking(snapshot: Snapshot, namespace: str) -> str:
    """Return the step that grants the rights of `--drop-dead-endpoints` in a namespace."""
    deployment = _controller_deployment(snapshot)
    if way_of(deployment) is InstallMethod.CHART:
        return advice(f"upgrade the release, with {namespace} in the chart value dropDeadEndpoints")
    installation = snapshot.installation
    account = next((pod.account for pod in installation.controllers), "") or "controller"
    return command(
        *("kubectl", "create", "rolebinding", "dead-endpoints", "-n", namespace),
        "--clusterrole=metallb-system:dead-endpoints",
        f"--serviceaccount={installation.namespace}:{account}",
    )


def has_operator(snapshot: Snapshot) -> bool:
    """Return whether MetalLB's operator makes the workloads, as far as they were read."""
    workloads = (_controller_deployment(snapshot), *snapshot.speaker_workloads)
    return any(map(operator_object_of, workloads))


def net_admin_grant(snapshot: Snapshot) -> str:
    """Return what gives the speakers `NET_ADMIN`, as a phrase that follows "by"."""
    if has_operator(snapshot):
        return (
            "deploy/operator-net-admin.yaml: apply that file, and only then add "
            "openshift.io/required-scc: ferrolb-net-admin to speakerConfig.annotations"
        )
    return "the chart's speaker.netAdmin, or the Kustomize component net-admin"


def place_of_setting(workload: JsonObject, value: str, *, by_operator: str) -> str:
    """Return where to set a part of a workload's Pods, given its names in chart and operator."""
    program = program_of(workload)
    match way_of(workload):
        case InstallMethod.OPERATOR:
            return f"{program}Config.{by_operator} of the MetalLB object"
        case InstallMethod.CHART | InstallMethod.METALLB_CHART:
            return f"the chart value {program}.{value}"
        case InstallMethod.MANIFEST:
            return f"the Pod template of {text_at(workload, 'metadata', 'name')}"


def retry_now(workload: ObjectRef, attempt: str) -> tuple[str, ...]:
    """Return the steps that make Kubernetes create a workload's missing Pods at once.

    Any change of the object ends its controller's back-off. Unlike `kubectl rollout restart`, an
    annotation leaves the running Pods alone.
    """
    return (
        advice("Kubernetes can take 17 minutes to try again, unless you run:"),
        kubectl.set_metadata("annotate", workload, {"retried": attempt}),
    )


def _controller_deployment(snapshot: Snapshot) -> JsonObject:
    return next(filter(program_of, snapshot.own("Deployment")), {})
