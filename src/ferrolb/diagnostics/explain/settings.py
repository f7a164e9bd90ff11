"""The steps that change a setting, in the way that this installation was made."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.installers import CHART_ANNOTATION, Source, installer_of, marks_of
from ferrolb.diagnostics.report import advice, command
from ferrolb.diagnostics.snapshot import read_program_pod
from ferrolb.model import array_at, object_at, text_at

if TYPE_CHECKING:
    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import JsonObject, NodeName


def set_failover_time(snapshot: Snapshot, node: NodeName, time: str, *, has_flag: bool) -> str:
    """Return the step that gives the speakers a failover time; `has_flag`: theirs is a flag."""
    namespace = snapshot.installation.namespace
    deployment = _controller_deployment(snapshot)
    for owner in array_at(deployment, "metadata", "ownerReferences"):
        if text_at(owner, "kind") == "MetalLB":
            ref = kubectl.own_ref(snapshot, "MetalLB", text_at(owner, "name"))
            config: JsonObject = {"annotations": {"ferrolb.io/failover-time": time}}
            return kubectl.patch_spec(ref, {"speakerConfig": config})
    value = f"speaker.failoverTime={time}"
    installer = installer_of(deployment)
    if installer and _is_of_metallbs_chart(deployment):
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
            if CHART_ANNOTATION in marks_of(deployment)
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
    if CHART_ANNOTATION in marks_of(deployment):
        return advice(f"upgrade the release, with {namespace} in the chart value dropDeadEndpoints")
    installation = snapshot.installation
    account = next((pod.account for pod in installation.controllers), "") or "controller"
    return command(
        *("kubectl", "create", "rolebinding", "dead-endpoints", "-n", namespace),
        "--clusterrole=metallb-system:dead-endpoints",
        f"--serviceaccount={installation.namespace}:{account}",
    )


def _controller_deployment(snapshot: Snapshot) -> JsonObject:
    for deployment in snapshot.own("Deployment"):
        if read_program_pod(object_at(deployment, "spec", "template"), is_running=False):
            return deployment
    return {}


def _is_of_metallbs_chart(workload: JsonObject) -> bool:
    marks = marks_of(workload)
    return text_at(marks, "helm.sh/chart").startswith("metallb") and CHART_ANNOTATION not in marks
