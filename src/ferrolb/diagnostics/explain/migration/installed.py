"""Describes the MetalLB installation to migrate from its workloads, so a manifest is enough."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain.installers import (
    CHART_ANNOTATION,
    Installer,
    Source,
    installer_of,
    marks_of,
)
from ferrolb.diagnostics.snapshot import (
    Decisions,
    Release,
    find_installation,
    is_ferrolb,
    read_program_pod,
    read_release,
    release_of_image,
)
from ferrolb.model import NodeName, ObjectRef, array_at, object_at, text_at

if TYPE_CHECKING:
    from ferrolb.diagnostics.snapshot import ProgramPod, Snapshot
    from ferrolb.model import Json, JsonObject

type FlagParser = Callable[[str, Sequence[str], Mapping[str, str]], tuple[str, list[str]]]
"""A function that tries a container's flags on FerroLB's command-line parser.

It takes program, arguments and variables, and returns the error, if any, and the ignored flags.
"""

STOP_LABEL: Final = "ferrolb.io/switching"
"""A label that no node has. In the speakers' `nodeSelector`, it stops them all."""


def ref_to(kind: str, obj: Json) -> ObjectRef:
    """Return an object's kind, namespace and name; `kind` is given, as list items lack it."""
    return ObjectRef(kind, text_at(obj, "metadata", "namespace"), text_at(obj, "metadata", "name"))


@dataclass(frozen=True, slots=True)
class Workload:
    """The Deployment of a controller, or the DaemonSet of speakers."""

    ref: ObjectRef
    content: JsonObject
    pod: ProgramPod

    @property
    def containers(self) -> list[Json]:
        """All containers, the init containers last."""
        spec = object_at(self.content, "spec", "template", "spec")
        return [*array_at(spec, "containers"), *array_at(spec, "initContainers")]

    @property
    def container(self) -> Json:
        """The container that runs the controller or the speaker."""
        return min(
            self.containers, key=lambda container: text_at(container, "name") != self.pod.component
        )

    @property
    def variables(self) -> dict[str, str]:
        """The controller's or speaker's environment variables that have a literal value."""
        return {
            text_at(variable, "name"): text_at(variable, "value")
            for variable in array_at(self.container, "env")
            if not object_at(variable, "valueFrom")
        }

    @property
    def marks(self) -> JsonObject:
        """The workload's labels and annotations, in one mapping."""
        return marks_of(self.content)

    @property
    def is_replaced_at_once(self) -> bool:
        """Whether a rollout of the DaemonSet stops all its Pods together."""
        strategy = object_at(self.content, "spec", "updateStrategy")
        return text_at(strategy, "rollingUpdate", "maxUnavailable") == "100%"

    @property
    def is_stopped(self) -> bool:
        """Whether the DaemonSet has been taken off all nodes for the switch."""
        return STOP_LABEL in object_at(self.content, "spec", "template", "spec", "nodeSelector")

    @property
    def gossips_during_rollout(self) -> bool:
        """Whether a rollout runs old and new speakers together, with the gossip key from a file.

        MetalLB 0.13 then uses another key than FerroLB, so the two cannot gossip with each other.
        """
        has_key_file = bool(self.variables.get("METALLB_ML_SECRET_KEY_PATH"))
        return has_key_file and not (self.is_replaced_at_once or self.is_stopped)

    @property
    def gossips_unencrypted(self) -> bool:
        """Whether its variables enable the gossip, and name no key."""
        has_gossip = "METALLB_ML_LABELS" in self.variables
        return has_gossip and "METALLB_ML_SECRET_KEY_PATH" not in self.variables

    @property
    def owner(self) -> ObjectRef | None:
        """The MetalLB resource from which the operator creates this workload, if any."""
        for owner in array_at(self.content, "metadata", "ownerReferences"):
            if text_at(owner, "kind") == "MetalLB":
                return ObjectRef("MetalLB", self.ref.namespace, text_at(owner, "name"))
        return None


class Migration:
    """An installation of MetalLB, and the FerroLB image that it is to be switched to."""

    def __init__(self, snapshot: Snapshot, *, image: str, parse: FlagParser) -> None:
        found = _workloads(snapshot)
        running = snapshot.installation
        installation = find_installation(
            [workload.pod for workload in found],
            {},
            namespace=running.namespace if running.is_found or not found else "",
        )
        installation = replace(
            installation,
            controllers=running.controllers,
            speakers=running.speakers,
            others=running.others | installation.others,
        )
        self.snapshot = replace(snapshot, installation=installation)
        self.decisions = Decisions(self.snapshot)
        self.workloads = [
            workload for workload in found if workload.ref.namespace == installation.namespace
        ]
        self.controllers = [
            workload for workload in self.workloads if workload.pod.component == "controller"
        ]
        self.speakers = [
            workload for workload in self.workloads if workload.pod.component == "speaker"
        ]
        self.parse = parse
        self.image = image

    def image_of(self, program: str) -> str:
        """Return the FerroLB image to use for the controller or for the speaker."""
        repository, _, tag = self.image.rpartition(":")
        return f"{repository}-{program}:{tag}"

    def mark(self, name: str) -> str:
        """Return a label or annotation of the controller or the speakers, or ""."""
        values = (text_at(workload.marks, name) for workload in self.workloads)
        return next(filter(None, values), "")

    @cached_property
    def installer(self) -> Installer | None:
        """What has installed the workloads, unless that is kubectl or the operator."""
        found = (installer_of(workload.content) for workload in self.workloads)
        return None if self.has_operator else next(filter(None, found), None)

    @property
    def gitops(self) -> Installer | None:
        """The installer, if it is Flux or Argo CD."""
        is_helm = self.installer is not None and self.installer.source is Source.HELM
        return None if is_helm else self.installer

    @property
    def has_chart_in_git(self) -> bool:
        """Whether Flux or Argo CD installs a chart, which a switch replaces as a whole."""
        source = self.gitops.source if self.gitops else None
        if source is Source.APPLICATION:
            is_rendered = self.mark("app.kubernetes.io/managed-by") == "Helm"
            return is_rendered or bool(self.mark("helm.sh/chart"))
        return source is Source.HELM_RELEASE

    @property
    def has_our_roles(self) -> bool:
        """Whether FerroLB's manifest or chart is installed, and not only its images."""
        images = [workload.pod.image for workload in self.workloads]
        ours = list(filter(is_ferrolb, images))
        # only those have one image for both programs
        is_shared = len(set(ours)) < len(ours)
        return (is_shared or bool(self.mark(CHART_ANNOTATION))) and not self.has_operator

    @cached_property
    def release(self) -> Release:
        """The installed release of MetalLB. OpenShift's images show none, but its operator does."""
        found = []
        for workload in (*self.speakers, *self.controllers):
            if not is_ferrolb(workload.pod.image):
                found.append(release_of_image(workload.pod.image))
                found.append(read_release(text_at(workload.marks, "app.kubernetes.io/version")))
        return next(filter(None, found), read_release(self.olm_owner.partition(".")[2]))

    @property
    def olm_owner(self) -> str:
        """The operator's ClusterServiceVersion, such as `metallb-operator.v4.18.0`, or ""."""
        if not self.has_operator:
            return ""
        return text_at(self.operator, "metadata", "labels", "olm.owner")

    @cached_property
    def operator(self) -> JsonObject | None:
        """The Deployment of MetalLB's operator."""
        for deployment in self.snapshot.own("Deployment"):
            for container in array_at(deployment, "spec", "template", "spec", "containers"):
                if "SPEAKER_IMAGE" in (text_at(env, "name") for env in array_at(container, "env")):
                    return deployment
        return None

    @property
    def has_operator(self) -> bool:
        """Whether MetalLB's operator creates the controller and speaker workloads, or will."""
        return (
            any(workload.owner for workload in self.workloads)
            if self.workloads
            else bool(self.operator)
        )


def _workloads(snapshot: Snapshot) -> list[Workload]:
    found = []
    for kind, program in (("Deployment", "controller"), ("DaemonSet", "speaker")):
        for obj in snapshot.objects.get(kind, ()):
            pod = read_program_pod(object_at(obj, "spec", "template"), is_running=True)
            if pod and pod.component == program and pod.image:
                ref = ref_to(kind, obj)
                pod = replace(pod, namespace=ref.namespace, node=NodeName(ref.name))
                found.append(Workload(ref, obj, pod))
    return list(filter(_is_load_balancer, found))


def _is_load_balancer(workload: Workload) -> bool:
    """Return whether a workload runs MetalLB or FerroLB, and does not merely mention them."""
    names = (text_at(variable, "name") for variable in array_at(workload.container, "env"))
    image = workload.pod.image
    return (
        "metallb" in image
        or is_ferrolb(image)
        or any(name.startswith("METALLB_") for name in names)
    )
