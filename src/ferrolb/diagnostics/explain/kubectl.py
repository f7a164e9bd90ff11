"""The kubectl commands that remedies consist of. None of them is interactive."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.report import advice, command
from ferrolb.model import (
    Json,
    JsonObject,
    LabelSelector,
    NodeName,
    ObjectRef,
    Operator,
    Service,
    object_at,
    text_at,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.diagnostics.snapshot import Snapshot

_HOSTNAME: Final = "kubernetes.io/hostname"


def ref_of(service: Service) -> ObjectRef:
    """Return a Service's kind, namespace and name, for use in a kubectl command."""
    return ObjectRef("Service", *service.key)


def own_ref(snapshot: Snapshot, kind: str, name: str) -> ObjectRef:
    """Return kind, namespace and name for kubectl, of an object in the installation's namespace."""
    return ObjectRef(kind, snapshot.installation.namespace, name)


def run(verb: str, ref: ObjectRef, *words: str) -> str:
    """Return the command line `kubectl VERB KIND/NAME`; in this form no name is read as a flag."""
    # Calico has a BGPPeer too
    kind = ref.kind.lower() + (".metallb.io" if ref.kind == "BGPPeer" else "")
    where = ("-n", ref.namespace) if ref.namespace else ()
    return command("kubectl", verb, *where, f"{kind}/{ref.name}", *words)


def edit(ref: ObjectRef, what: str) -> str:
    """Return a shell comment that advises to make a change by `kubectl edit`."""
    return advice(f"{what}: {run('edit', ref)}")


def patch_spec(ref: ObjectRef, spec: JsonObject) -> str:
    """Return the command that sets fields of `spec`; None removes one."""
    return run("patch", ref, "--type=merge", "-p", _json({"spec": spec}))


def set_field(ref: ObjectRef, path: str, value: Json) -> str:
    """Return the command that sets one field below `spec`, such as `ports/0/targetPort`."""
    operation: JsonObject = {"op": "add", "path": f"/spec/{path}", "value": value}
    return run("patch", ref, "--type=json", "-p", _json([operation]))


def append(ref: ObjectRef, field: str, value: Json) -> str:
    """Return the command that adds an entry to an existing list in `spec`."""
    return set_field(ref, f"{field}/-", value)


def remove_finalizer(ref: ObjectRef, name: str) -> str:
    """Return the command that removes one finalizer of a built-in kind, and keeps the others."""
    patch: JsonObject = {"metadata": {"$deleteFromPrimitiveList/finalizers": [name]}}
    return run("patch", ref, "-p", _json(patch))


def set_metadata(verb: str, ref: ObjectRef, values: Mapping[str, str | None]) -> str:
    """Return `kubectl label` or `kubectl annotate`; None removes a key."""
    words = (f"{key}-" if value is None else f"{key}={value}" for key, value in values.items())
    sets_any = any(value is not None for value in values.values())
    return run(verb, ref, *words, *(["--overwrite"] if sets_any else []))


def create(ref: ObjectRef, model: JsonObject) -> str:
    """Return the command that creates a custom resource with the spec and labels of `model`."""
    metadata: JsonObject = {"name": ref.name, "namespace": ref.namespace}
    if labels := object_at(model, "metadata", "labels"):
        metadata["labels"] = labels
    obj: JsonObject = {
        "apiVersion": text_at(model, "apiVersion") or "metallb.io/v1beta1",
        "kind": ref.kind,
        "metadata": metadata,
        "spec": object_at(model, "spec"),
    }
    return f"{command('printf', '%s', _json(obj))} | kubectl create -f -"


def node_selector(snapshot: Snapshot, nodes: Iterable[NodeName]) -> JsonObject | None:
    """Return an entry of `nodeSelectors` for these nodes; None if one has no host name label."""
    known = snapshot.nodes
    hosts = [known[node].labels.get(_HOSTNAME, "") if node in known else "" for node in nodes]
    requirement: JsonObject = {"key": _HOSTNAME, "operator": "In", "values": [*hosts]}
    return {"matchExpressions": [requirement]} if hosts and all(hosts) else None


def labels_to_add(selectors: Iterable[LabelSelector], labels: Mapping[str, str]) -> dict[str, str]:
    """Return the labels that make one of the selectors match; empty if there are none."""
    for selector in selectors:
        added = {
            requirement.key: next(iter(requirement.values), "true")
            for requirement in selector.requirements
            if requirement.operator in {Operator.IN, Operator.EXISTS}
            and not requirement.matches(labels)
        }
        if selector.matches({**labels, **added}):
            return added
    return {}


def _json(value: Json) -> str:
    return json.dumps(value, separators=(",", ":"))


def inspect_pod(ref: ObjectRef, *, container: str, problem: str) -> str:
    """Return the command that shows why a Pod does not work."""
    if problem == "CrashLoopBackOff":
        return run("logs", ref, "-c", container, "--previous", "--tail=20")
    return run("describe", ref)
