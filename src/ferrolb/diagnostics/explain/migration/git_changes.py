"""The lines to change in Git, where Flux or Argo CD would undo a command."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain.installers import Source
from ferrolb.diagnostics.explain.migration.deletions import needed_frr_k8s
from ferrolb.diagnostics.explain.migration.switching import has_other_key, to_one_replica
from ferrolb.diagnostics.report import advice
from ferrolb.diagnostics.snapshot import Release, is_ferrolb, release_of_image

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.diagnostics.explain.installers import Installer
    from ferrolb.diagnostics.explain.migration.installed import Migration

_METALLB_CHARTS: Final = "https://metallb.github.io/metallb"
_AS_DEPENDENCY: Final = "if it installs a chart of your own, change only the dependency in that"
_AT_ONCE: Final = "updateStrategy.rollingUpdate.maxUnavailable: 100%"
_TAG_OR_DIGEST: Final = re.compile(r"[:@][^/]*$")
_BUILD_SEPARATOR: Final = re.compile(r"-(?=[0-9a-f]{12}$)")
"""Where an image's tag has `-` for the `+` in the version of an unreleased build."""


def changes_for_switch(migration: Migration, installer: Installer) -> list[str]:
    """Return the changes that replace MetalLB, as comments."""
    if not migration.has_chart_in_git:
        return _commit_advice(installer, _kustomize_images(migration))
    repository, _, tag = migration.image.rpartition(":")
    registry = repository.rpartition("/")[0]
    if registry in {"", "localhost"}:
        registry = "REGISTRY"
    lines = _chart(installer, f"oci://{registry}/ferrolb-charts", _BUILD_SEPARATOR.sub("+", tag))
    lines.append("values: remove controller.image and speaker.image, if they are set")
    if needed_frr_k8s(migration, installer):
        lines.append("values: set frrk8s.enabled: true")
    if any(speaker.is_replaced_at_once for speaker in migration.speakers):
        lines.append(f"values: set speaker.{_AT_ONCE}")
    return _commit_advice(installer, lines)


def changes_for_way_back(
    migration: Migration, installer: Installer, former_images: Sequence[str]
) -> list[str]:
    """Return the changes that restore MetalLB, as comments; its former images may be unknown."""
    release = next(filter(None, map(release_of_image, former_images)), Release())
    if not migration.has_our_roles:
        lines = ["remove the lines that name the images of FerroLB"]
    elif migration.has_chart_in_git:
        lines = _chart(installer, _METALLB_CHARTS, release.version or "VERSION")
        lines.append("values: remove the images of FerroLB, if they are set")
    else:
        lines = [f"replace the manifest of FerroLB by that of {release}"]
    if any(has_other_key(migration, speaker, release) for speaker in migration.speakers):
        lines.append(f"{release} has another gossip key, so give the speakers {_AT_ONCE}")
    commit = _commit_advice(installer, lines)
    if any(map(to_one_replica, migration.controllers)):
        return [advice("in Git, first give the controller replicas: 1, and sync"), *commit]
    return commit


def _chart(installer: Installer, url: str, version: str) -> list[str]:
    if installer.source is Source.APPLICATION:
        return [
            f"spec.source.repoURL: {url.removeprefix('oci://')}",
            "spec.source.chart: metallb",
            f"spec.source.targetRevision: {version}",
            _AS_DEPENDENCY,
        ]
    kind = "oci" if url.startswith("oci://") else "default"
    return [
        f"spec.chart.spec.sourceRef: a HelmRepository with type: {kind} and url: {url}",
        "spec.chart.spec.chart: metallb",
        f"spec.chart.spec.version: {version}",
        _AS_DEPENDENCY,
    ]


def _kustomize_images(migration: Migration) -> list[str]:
    lines = ["images: # in its kustomization.yaml"]
    for workload in migration.workloads:
        if not is_ferrolb(workload.pod.image):
            name, _, tag = migration.image_of(workload.pod.component).rpartition(":")
            lines += [
                f"- name: {_TAG_OR_DIGEST.sub('', workload.pod.image)}",
                f"  newName: {name}",
                f"  newTag: {tag}",
            ]
    return lines


def _commit_advice(installer: Installer, lines: list[str]) -> list[str]:
    heading = advice(f"in Git, change {installer} in one commit:")
    return [heading, *(advice(f"  {line}") for line in lines)]
