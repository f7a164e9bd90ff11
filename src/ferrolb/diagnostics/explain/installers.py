"""Which tool has installed an object, as its labels and annotations show."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, StrEnum, auto
from typing import TYPE_CHECKING, Final, override

from ferrolb.model import array_at, object_at, text_at

if TYPE_CHECKING:
    from ferrolb.model import Json, JsonObject

CHART_ANNOTATION: Final = "ferrolb.io/chart"
"""The annotation of workloads from FerroLB's chart, with the name that the chart had."""


class InstallMethod(Enum):
    """What has made a workload. It decides where a user changes the workload's settings."""

    OPERATOR = auto()
    CHART = auto()
    METALLB_CHART = auto()
    MANIFEST = auto()
    """A manifest or a kustomization."""


class Source(StrEnum):
    """The kinds of things that own an installation's objects."""

    HELM_RELEASE = "Flux HelmRelease"
    KUSTOMIZATION = "Flux Kustomization"
    APPLICATION = "Argo CD Application"
    HELM = "Helm release"


_NAMED_BY: Final = {
    "helm.toolkit.fluxcd.io/name": Source.HELM_RELEASE,
    "kustomize.toolkit.fluxcd.io/name": Source.KUSTOMIZATION,
    "argocd.argoproj.io/tracking-id": Source.APPLICATION,
    "argocd.argoproj.io/instance": Source.APPLICATION,
    "meta.helm.sh/release-name": Source.HELM,
}
"""Helm's annotation is last: Flux sets it too, and it stays when Argo CD takes an object over."""

_PROTECTIONS: Final = {
    Source.HELM_RELEASE: "helm.sh/resource-policy=keep",
    Source.KUSTOMIZATION: "kustomize.toolkit.fluxcd.io/prune=disabled",
    Source.APPLICATION: "argocd.argoproj.io/sync-options=Prune=false",
    Source.HELM: "helm.sh/resource-policy=keep",
}


@dataclass(frozen=True, slots=True)
class Installer:
    """A release, Application or Kustomization. It deletes objects that its source no longer has."""

    source: Source
    name: str

    @override
    def __str__(self) -> str:
        return f"the {self.source} {self.name}"

    @property
    def protection(self) -> str:
        """The annotation that prevents an object's deletion, as `NAME=VALUE`."""
        return _PROTECTIONS[self.source]

    def owns(self, obj: Json) -> bool:
        """Return whether it has installed an object."""
        return installer_of(obj) == self

    def may_delete(self, obj: Json) -> bool:
        """Return whether it deletes an object once its source lacks it."""
        name, _, value = self.protection.partition("=")
        options = text_at(marks_of(obj), name).split(",")
        return self.owns(obj) and value not in map(str.strip, options)


def marks_of(obj: Json) -> JsonObject:
    """Return an object's labels and annotations, in one mapping."""
    return object_at(obj, "metadata", "labels") | object_at(obj, "metadata", "annotations")


def installer_of(obj: Json) -> Installer | None:
    """Return what has installed an object; None after a plain `kubectl apply`."""
    marks = marks_of(obj)
    for key, source in _NAMED_BY.items():
        # a tracking id goes on with the object's kind and name
        if name := text_at(marks, key).partition(":")[0]:
            return Installer(source, name)
    return None


def operator_object_of(workload: Json) -> str:
    """Return the name of the `MetalLB` object that owns a workload; "" if there is none."""
    owners = array_at(workload, "metadata", "ownerReferences")
    return next((text_at(one, "name") for one in owners if text_at(one, "kind") == "MetalLB"), "")


def way_of(workload: Json) -> InstallMethod:
    """Return what has made a Deployment or DaemonSet."""
    marks = marks_of(workload)
    if operator_object_of(workload):
        return InstallMethod.OPERATOR
    if CHART_ANNOTATION in marks:
        return InstallMethod.CHART
    is_metallbs = text_at(marks, "helm.sh/chart").startswith("metallb")
    return InstallMethod.METALLB_CHART if is_metallbs else InstallMethod.MANIFEST
