"""Parses the files and arguments of `ferrolb plan`: what to apply, delete and drain."""

from __future__ import annotations

import os
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.collect.documents import parse_documents
from ferrolb.diagnostics.collect.groups import group_of, is_typo
from ferrolb.diagnostics.collect.inputs import (
    MAX_INPUT_BYTES,
    build_kustomization,
    read_file,
    read_stream,
    too_large,
)
from ferrolb.diagnostics.collect.source import CollectError
from ferrolb.diagnostics.collect.spelling import did_you_mean
from ferrolb.diagnostics.plan import Target
from ferrolb.model import object_at, quote_short, text_at
from ferrolb.platform import kube

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ferrolb.model import JsonObject

PLANNED: Final = {
    resource.kind: resource
    for resource in (
        kube.SERVICES,
        kube.IP_ADDRESS_POOLS,
        kube.L2_ADVERTISEMENTS,
        kube.BGP_ADVERTISEMENTS,
        kube.BGP_PEERS,
        kube.BFD_PROFILES,
        kube.COMMUNITIES,
        kube.ADDRESS_POOLS,
        kube.NODES,
        kube.NAMESPACES,
        kube.ENDPOINT_SLICES,
    )
}
"""The Kubernetes kinds for which `ferrolb plan` can predict the effect of a change."""

_NAMES: Final = {
    **{
        name: resource
        for resource in PLANNED.values()
        for name in (resource.kind.lower(), resource.plural)
    },
    "svc": kube.SERVICES,
    "pool": kube.IP_ADDRESS_POOLS,
    "peer": kube.BGP_PEERS,
    "no": kube.NODES,
    "ns": kube.NAMESPACES,
}

_OTHER_KINDS: Final = ("MetalLB", "ConfigurationState", "ServiceL2Status", "ServiceBGPStatus")
"""The kinds of the API group metallb.io whose effect is not predicted."""

_SUFFIXES: Final = (".yaml", ".yml", ".json")

_KUSTOMIZATIONS: Final = ("kustomization.yaml", "kustomization.yml")
"""The file names by which a folder given with `-f` is recognized as a kustomization.

kustomize also accepts the name `Kustomization`. That is left out, because `kubectl apply -f`
ignores files without an extension in a folder.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Intent:
    """The objects to apply or delete, and the nodes to drain, as given to `ferrolb plan`.

    Deletions come first, then the applied objects in their order.
    """

    applied: Sequence[JsonObject] = ()
    deleted: Sequence[Target] = ()
    drained: Sequence[str] = ()
    prunes: bool = False
    """Whether the applied objects are a whole release, whose other objects are deleted last."""
    namespace: str = ""
    """The namespace for objects that name none; empty: the one that kubectl would choose."""


def find_kind(name: str) -> kube.Resource | None:
    """Return the resource for a name such as `svc` or `ipaddresspools.metallb.io`."""
    short, _, group = name.lower().partition(".")
    found = _NAMES.get(short)
    return found if found and group in ("", found.group, f"{found.version}.{found.group}") else None


def parse_target(text: str) -> Target:
    """Parse `KIND/NAME` or `KIND/NAMESPACE/NAME`; raise `CollectError` for anything else."""
    kind, *names = (part.strip() for part in text.split("/"))
    resource = find_kind(kind)
    if resource is None or len(names) not in (1, 1 + resource.namespaced) or not all(names):
        hint = "" if resource else did_you_mean(kind, ((name, name) for name in _NAMES))
        raise CollectError(
            "badArgument",
            f"{quote_short(text)} is not KIND/NAME or KIND/NAMESPACE/NAME "
            f"with one of the kinds {', '.join(PLANNED)}.{hint}",
        )
    return Target(resource.kind, "".join(names[:-1]), names[-1])


def read_applied(
    files: Sequence[str], kustomizations: Sequence[str] = (), *, is_recursive: bool = False
) -> list[JsonObject]:
    """Return the objects of `-f` and `-k`. Nothing is parsed unless all of it is within the limit.

    Raises:
        CollectError: `kubectl apply` would fail, or the input is too large.
    """
    inputs = {
        _label(argument): _contents(argument, is_recursive=is_recursive) for argument in files
    }
    inputs |= {argument: _build_kustomization(Path(argument)) for argument in kustomizations}
    contents: dict[str, list[tuple[str, bytes]]] = {name: [] for name in inputs}
    size = 0
    for name, parts in inputs.items():
        for file, data in parts:
            contents[name].append((file, data))
            size += len(data)
            if size > MAX_INPUT_BYTES:
                raise too_large("The input", MAX_INPUT_BYTES)
    objects = []
    for name, input_files in contents.items():
        found = [obj for file, data in input_files for obj in _parse_and_check(data, file)]
        if not found:
            raise CollectError("badFile", f"{name} has no Kubernetes objects.")
        objects += found
    return objects


def _label(name: str) -> str:
    return "Standard input" if name == "-" else name


def _contents(name: str, *, is_recursive: bool) -> Iterator[tuple[str, bytes]]:
    """Yield name and content of each file that `-f NAME` means."""
    # `os.path`, because the methods of `Path` raise for some unreadable paths
    path = Path(name)
    if name == "-":
        yield _label(name), read_stream(sys.stdin.buffer, _label(name))
    elif name.startswith(("http://", "https://")):
        text = "A plan fetches no URL: pipe the file into `ferrolb plan -f -`."
        raise CollectError("badArgument", text)
    elif path.name in _KUSTOMIZATIONS and os.path.isfile(path):  # noqa: PTH113
        yield from _build_kustomization(path.parent)
    elif any(os.path.isfile(path / file_name) for file_name in _KUSTOMIZATIONS):  # noqa: PTH113
        yield from _build_kustomization(path)
    elif os.path.isdir(path):  # noqa: PTH112
        for file in sorted(path.rglob("*") if is_recursive else path.glob("*")):
            if file.suffix in _SUFFIXES and file.is_file():
                yield str(file), read_file(file)
    else:
        yield name, read_file(path)


def _build_kustomization(path: Path) -> Iterator[tuple[str, bytes]]:
    folder = path.parent if path.name in _KUSTOMIZATIONS else path
    yield f"The kustomization {folder}", build_kustomization(folder)


def _parse_and_check(data: bytes, file: str) -> list[JsonObject]:
    objects = parse_documents(data, file, is_typed=True)
    for number, obj in enumerate(objects, start=1):
        if problem := _problem(obj):
            raise CollectError("badFile", f"{file}: object {number} {problem}.")
    return objects


def _problem(obj: JsonObject) -> str:
    kind, version = text_at(obj, "kind"), text_at(obj, "apiVersion")
    if kind == "Kustomization" and version.startswith("kustomize.config."):
        return "is a Kustomization: name its folder with -k"
    for field in ("name", "namespace"):
        if isinstance(object_at(obj, "metadata").get(field), int | float):
            return f"needs quotes around its metadata.{field}"
    for field in ("kind", "apiVersion", "metadata.name"):
        if not text_at(obj, *field.split(".")):
            return f"has no {field}"
    group = group_of(obj)
    meant = _NAMES.get(kind.strip().lower())
    if meant and (kind, group) != (meant.kind, meant.group) and is_typo(group, meant.group):
        is_known = group.lower() in ("", meant.group)
        unknown = "" if is_known else f"has the unknown API group {quote_short(group)}: it "
        return f"{unknown}needs kind {meant.kind} and apiVersion {meant.api_version}"
    is_misspelt = group == "metallb.io" and kind not in (*PLANNED, *_OTHER_KINDS)
    if is_misspelt or not (kind.isascii() and kind.isalnum()):
        return f"has the unknown kind {quote_short(kind)}"
    return ""
