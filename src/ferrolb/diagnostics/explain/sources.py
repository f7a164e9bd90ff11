"""Redirects an answer's remedies to the Helm release or Git repository that an object comes from.

Findings write their remedies as kubectl commands, as if people edited objects by hand. This is the
one place that asks who manages each object. Helm 4 applies on the server side, so after a change
by kubectl its next upgrade fails with a conflict; Flux and Argo CD undo the change.
"""

from __future__ import annotations

import json
import re
import shlex
from dataclasses import dataclass, replace
from itertools import groupby
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain.installers import (
    CHART_ANNOTATION,
    Installer,
    Source,
    installer_of,
    marks_of,
)
from ferrolb.diagnostics.report import advice, commented_out, name_some
from ferrolb.model import Namespace, ServiceKey, array_at, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ferrolb.diagnostics.report import Answer
    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import Json, JsonObject

_CHART_LISTS: Final = {
    "IPAddressPool": "pools",
    "L2Advertisement": "advertisements.l2",
    "BGPAdvertisement": "advertisements.bgp",
    "BGPPeer": "peers",
    "BFDProfile": "bfdProfiles",
}
"""The values from which FerroLB's chart makes objects."""

_WORKLOADS: Final = ("Deployment", "DaemonSet")

_KINDS: Final = {
    kind.lower(): kind
    for kind in (
        *_CHART_LISTS,
        *_WORKLOADS,
        *("AddressPool", "Community", "ConfigMap", "Namespace", "ResourceQuota", "Service"),
    )
}
"""The kinds that remedies change for good. A webhook, for example, is only put out of the way."""

_COMMAND: Final = re.compile(r"(?:# )?((?:kubectl|printf) .*)")
_ADVISED_COMMAND: Final = re.compile(r"# (.*?): (kubectl (?:edit|delete) .*)")


@dataclass(frozen=True, slots=True)
class _Change:
    """What one command does to an object that a tool manages."""

    installer: Installer
    subject: str
    place: str
    """Where the object is written, such as `in its values, in the entry lan of pools`."""
    edits: tuple[str, ...]
    is_kept: bool
    """Whether the tool leaves the command's result alone."""

    @property
    def origin(self) -> str:
        return f"{self.subject} comes from {self.installer}"

    @property
    def risk(self) -> str:
        if self.installer.source is Source.HELM:
            return "the next helm upgrade may fail, or undo the change"
        return f"{self.installer} would undo the change"


def for_sources(answer: Answer, snapshot: Snapshot) -> Answer:
    """Return an answer whose remedies say what to change in the sources of managed objects."""

    def redirect_json(finding: Json) -> Json:
        lines = [*map(text_at, array_at(finding, "do"))]
        return object_at(finding) | {"do": [*_redirect(lines, snapshot)]} if lines else finding

    details = answer.details
    if findings := array_at(details, "findings"):
        details = details | {"findings": [*map(redirect_json, findings)]}
    return replace(
        answer,
        do=tuple(_redirect(answer.do, snapshot)),
        causes=tuple(
            replace(cause, do=tuple(_redirect(cause.do, snapshot))) if cause.do else cause
            for cause in answer.causes
        ),
        details=details,
    )


def _redirect(lines: Iterable[str], snapshot: Snapshot) -> Iterator[str]:
    def sort_of(line: str) -> tuple[bool, bool]:
        return _COMMAND.fullmatch(line) is not None, line.startswith("#")

    for (are_commands, _), group in groupby(lines, sort_of):
        if are_commands:
            yield from _redirect_commands([*group], snapshot)
        else:
            for line in group:
                yield from _redirect_advice(line, snapshot)


def _redirect_commands(lines: Sequence[str], snapshot: Snapshot) -> Iterator[str]:
    """Commands in a row work only together, so one that a tool would undo comments out all."""
    found = (each for line in lines for each in _changes(line.removeprefix("# "), snapshot))
    changes = [each for each in found if each.edits]
    for (origin, place), group in groupby(changes, lambda each: (each.origin, each.place)):
        edits = ", and ".join(edit for each in group for edit in each.edits)
        yield advice(f"{origin}. {place[0].upper()}{place[1:]}, {edits}")
    if undone := next((each for each in changes if not each.is_kept), None):
        yield from commented_out(f"if you use kubectl instead, {undone.risk}", *lines)
        return
    if changes:
        yield advice("until then:")
    yield from lines


def _redirect_advice(line: str, snapshot: Snapshot) -> Iterator[str]:
    found = _ADVISED_COMMAND.fullmatch(line)
    changes = _changes(found[2], snapshot) if found else []
    if not (found and changes):
        yield line
        return
    first = changes[0]
    if changes[1:] or "/" not in found[2]:  # the user chooses among all objects of a kind
        yield line
        names = name_some(each.subject for each in changes)
        installers = name_some(dict.fromkeys(str(each.installer) for each in changes))
        yield advice(f"but change {names} in the source of {installers}, or {first.risk}")
        return
    yield advice(", ".join((found[1], *first.edits)) + f": {first.origin}, so do it {first.place}")
    yield advice(f"if you use kubectl instead, {first.risk}")


def _changes(line: str, snapshot: Snapshot) -> list[_Change]:
    """Return what a command of the module `kubectl` does to managed objects."""
    try:
        words = shlex.split(line)
    except ValueError:
        return []
    match words:
        case ["kubectl", verb, "-n", namespace, target, *arguments]:
            pass
        case ["kubectl", verb, target, *arguments]:
            namespace = ""
        case _:
            return []
    written, has_name, name = target.partition("/")
    kind = _KINDS.get(written.partition(".")[0] if has_name else written.removesuffix("s"), "")
    is_trigger = verb == "annotate" and kind in _WORKLOADS  # see `settings.retry_now`
    if verb not in {"edit", "patch", "label", "annotate", "delete"} or is_trigger or not kind:
        return []
    changes = []
    for obj in _objects(snapshot, kind, namespace=namespace, name=name):
        if installer := installer_of(obj):
            own = text_at(obj, "metadata", "name")
            is_entry = kind in _CHART_LISTS and _is_from_chart(snapshot, obj)
            changes.append(
                _Change(
                    installer,
                    subject=f"{namespace}/{own}" if kind == "Service" else f"{kind} {own}",
                    place=f"in its values, at the entry {own} of {_CHART_LISTS[kind]}"
                    if is_entry
                    else _place_in(installer),
                    edits=tuple(_edits(verb, arguments, spec="" if is_entry else "spec.")),
                    is_kept=_is_kept(installer, obj, verb, arguments),
                )
            )
    return changes


def _objects(snapshot: Snapshot, kind: str, *, namespace: str, name: str) -> list[JsonObject]:
    """Return the named object, or without a name all of a kind, as far as they were read."""
    if kind == "Service":
        found = snapshot.service_objects.get(ServiceKey(namespace, name))
        return [found] if found else []
    if kind == "Namespace":
        labels: JsonObject = {**snapshot.namespaces.get(Namespace(name), {})}
        return [{"metadata": {"name": name, "labels": labels}}]
    by_name = {
        text_at(obj, "metadata", "name"): obj
        for obj in snapshot.objects.get(kind, ())
        if text_at(obj, "metadata", "namespace") == namespace
    }
    return [obj for own, obj in by_name.items() if name in {"", own}]


def _is_from_chart(snapshot: Snapshot, obj: JsonObject) -> bool:
    """Return whether FerroLB's chart has made an object. A value can change the chart's name."""

    def chart_of(each: JsonObject) -> str:
        return text_at(each, "metadata", "labels", "app.kubernetes.io/name")

    ours = (each for each in snapshot.own("Deployment") if CHART_ANNOTATION in marks_of(each))
    return chart_of(obj) in {"ferrolb", *map(chart_of, ours)} - {""}


def _place_in(installer: Installer) -> str:
    is_chart = installer.source in {Source.HELM, Source.HELM_RELEASE}
    return "in its values or its chart" if is_chart else "in its source repository"


def _is_kept(installer: Installer, obj: JsonObject, verb: str, arguments: Sequence[str]) -> bool:
    """New labels and annotations stay, except that a Kustomization removes those of kubectl."""
    if verb not in {"label", "annotate"} or installer.source is Source.KUSTOMIZATION:
        return False
    names = (word.partition("=")[0].removesuffix("-") for word in arguments)
    return marks_of(obj).keys().isdisjoint(names)


def _edits(verb: str, arguments: Sequence[str], *, spec: str) -> Iterator[str]:
    """Describe what a command changes; `spec` is what precedes a field's name in the source."""
    if verb == "delete":
        yield "remove it"
    elif verb in {"label", "annotate"}:
        noun = "label" if verb == "label" else "annotation"
        for word in arguments:
            name, has_value, value = word.partition("=")
            if has_value:
                yield f"set the {noun} {name} to {value}"
            elif not word.startswith("--"):
                yield f"remove the {noun} {name.removesuffix('-')}"
    elif verb == "patch":
        patch = json.loads(arguments[-1])
        for operation in array_at(patch):
            path = spec + text_at(operation, "path").removeprefix("/spec/").replace("/", ".")
            value = _words(object_at(operation).get("value"))
            yield f"add {value} to {path[:-2]}" if path.endswith(".-") else f"set {path} to {value}"
        yield from _merged(object_at(patch, "spec"), spec)


def _merged(patch: JsonObject, prefix: str) -> Iterator[str]:
    for name, value in patch.items():
        if isinstance(value, dict):
            yield from _merged(value, f"{prefix}{name}.")
        elif value is None:
            yield f"remove {prefix}{name}"
        else:
            yield f"set {prefix}{name} to {_words(value)}"


def _words(value: Json) -> str:
    """Return a value without quotes and braces, which a shell comment must not have."""
    if isinstance(value, dict):
        return ", ".join(f"{name}: {_words(part)}" for name, part in value.items())
    if isinstance(value, list):
        return f"[{', '.join(map(_words, value))}]"
    return value if isinstance(value, str) else json.dumps(value)
