"""Reduces objects to their `kept_fields`, and takes passwords out of log lines."""

from __future__ import annotations

import json
import re
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.assign import meant_annotation
from ferrolb.diagnostics.collect import kept_fields
from ferrolb.diagnostics.collect.intent import PLANNED
from ferrolb.diagnostics.collect.kept_fields import REMOVED, only, own_message
from ferrolb.diagnostics.snapshot import read_program_pod
from ferrolb.model import (
    ANNOTATION_PREFIXES,
    OTHER_ANNOTATIONS,
    OTHER_FINALIZERS,
    SOURCE_RANGES_ANNOTATION,
    array_at,
    object_at,
    text_at,
)
from ferrolb.platform.kube import LIKE_OUR_ANNOTATIONS

if TYPE_CHECKING:
    from ferrolb.diagnostics.snapshot import ProgramPod
    from ferrolb.model import JsonObject

_LAST_APPLIED: Final = "kubectl.kubernetes.io/last-applied-configuration"

_OWN_LINE: Final = re.compile(r'"caller": ?"\w+\.py:')

_OWN_SOURCES: Final = frozenset({"metallb-controller", "metallb-speaker"})

_SELECTABLE: Final = frozenset({"Service", "Node", "Namespace", *kept_fields.OWN_KINDS})
"""Kinds whose labels are all archived, as manifests for `ferrolb plan` may select by any label."""


class Redactor:
    """Strips objects of secrets and of all fields that no command reads, for an archive.

    The order matters. Redact Services and NetworkPolicies before Pods, because a Pod keeps the
    labels that their selectors use. Redact events last, because an event keeps its message if it is
    about a controller or speaker that was seen before.
    """

    def __init__(self) -> None:
        self._labels = {"kubernetes.io/service-name", "olm.owner"}
        self._containers: dict[tuple[str, ...], str] = {}  # the program's, by Pod or workload

    def redact(self, obj: JsonObject) -> JsonObject:
        """Return an object with only the fields that commands read; it must have `kind`."""
        kind = text_at(obj, "kind")
        program = program_in(obj)
        self._note_selectors(obj)
        if program:
            self._containers[_identity(kind, object_at(obj, "metadata"))] = program.container
            keep = kept_fields.of_program(program.container)
        else:
            keep = kept_fields.BY_KIND.get(kind, only())
        kept = object_at(only("apiVersion kind")(obj))
        kept["metadata"] = self._metadata(obj, is_program=program is not None)
        kept |= object_at(keep(obj))
        if kind == "Event" and self._is_own_event(obj):
            kept["message"] = own_message(obj.get("message"))
        return kept

    def _note_selectors(self, obj: JsonObject) -> None:
        if obj.get("kind") == "Service":
            self._labels.update(object_at(obj, "spec", "selector"))
        selector = object_at(obj, "spec", "podSelector")
        self._labels.update(object_at(selector, "matchLabels"))
        self._labels.update(text_at(term, "key") for term in array_at(selector, "matchExpressions"))

    def _metadata(self, obj: JsonObject, *, is_program: bool) -> JsonObject:
        kind = text_at(obj, "kind")
        metadata = object_at(obj, "metadata")
        kept = object_at(kept_fields.METADATA(metadata))
        written = metadata.get("annotations")
        is_frr_k8s = kind == "DaemonSet" and "frr-k8s" in str(metadata)
        is_installed = is_program or is_frr_k8s or kind in {*kept_fields.OWN_KINDS, "Service"}
        marks = kept_fields.INSTALLER_MARKS if is_installed else only()
        if "labels" in metadata:
            kept["labels"] = object_at(marks(metadata["labels"])) | {
                name: value
                for name, value in object_at(metadata, "labels").items()
                if is_program or kind in _SELECTABLE or name in self._labels
            }
        annotations = _annotations_for_us(obj) | object_at(marks(written))
        if is_program:
            annotations |= object_at(kept_fields.WORKLOAD_ANNOTATIONS(written))
        if kind in PLANNED:  # `plan` merges with it, as kubectl does
            with suppress(ValueError, RecursionError):
                applied = object_at(json.loads(text_at(written, _LAST_APPLIED)))
                annotations[_LAST_APPLIED] = json.dumps(self.redact(applied | {"kind": kind}))
        if annotations:
            kept["annotations"] = annotations
        if left := [name for name in array_at(metadata, "finalizers") if name in OTHER_FINALIZERS]:
            kept["finalizers"] = [*left]
        if kind == "Service" and "managedFields" in metadata:
            kept["managedFields"] = kept_fields.STATUS_WRITERS(metadata["managedFields"])
        return kept

    def _is_own_event(self, event: JsonObject) -> bool:
        """Return whether controller or speaker sent an event, or are what it is about."""
        source = text_at(event, "source", "component") or text_at(event, "reportingComponent")
        about = object_at(event, "involvedObject")
        container = self._containers.get(_identity(text_at(about, "kind"), about))
        if text_at(about, "kind") == "DaemonSet" and text_at(about, "name").endswith("speaker"):
            return True  # as `preflight` recognizes it, also without the right to list DaemonSets
        if text_at(about, "kind") == "ReplicaSet" and text_at(event, "reason") == "FailedCreate":
            return container is not None or "controller-" in text_at(about, "name")
        return source in _OWN_SOURCES or (
            container is not None
            and text_at(about, "fieldPath") in {"", f"spec.containers{{{container}}}"}
        )


def redact_line(line: str) -> str:
    """Return a log line without passwords. FerroLB's own lines have none, and stay unchanged."""
    return line if _OWN_LINE.search(line) else own_message(line)


def program_in(obj: JsonObject) -> ProgramPod | None:
    """Describe the controller or speaker that an object runs; None if it runs neither.

    The object is a Pod, or has a Pod template, as a DaemonSet or ControllerRevision does.
    """
    template = object_at(obj.get("data", obj), "spec", "template")
    return read_program_pod(obj if obj.get("kind") == "Pod" else template, is_running=True)


def _identity(kind: str, names: JsonObject) -> tuple[str, ...]:
    return kind, text_at(names, "namespace"), text_at(names, "name")


def _annotations_for_us(obj: JsonObject) -> JsonObject:
    """Return the annotations to archive: ours, also misspelt, and other load balancers' requests.

    If a name resembles ours but is no recognizable misspelling, its value is replaced by `REMOVED`.
    """
    kept: JsonObject = {}
    for name, value in object_at(obj, "metadata", "annotations").items():
        if name in OTHER_ANNOTATIONS or name.lower().startswith(
            (*ANNOTATION_PREFIXES, "ferrolb.io/", SOURCE_RANGES_ANNOTATION)
        ):
            kept[name] = value
        elif LIKE_OUR_ANNOTATIONS.search(name):
            kept[name] = value if meant_annotation(name) else REMOVED
    return kept
