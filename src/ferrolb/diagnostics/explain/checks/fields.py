"""Finds fields of MetalLB's resources that FerroLB's own definitions lack.

After a swap of images the cluster keeps MetalLB's CRDs, which may be of a later release.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import Finding, of_pools
from ferrolb.diagnostics.explain.checks.check import Check
from ferrolb.model import array_at, object_at, text_at
from ferrolb.model.crds import load_crds

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.snapshot import Decisions, Snapshot
    from ferrolb.model import Json, JsonObject


def unimplemented_fields(snapshot: Snapshot) -> Iterator[Finding]:
    """Yield a finding for each object that sets a field which FerroLB does not know."""
    for kind, schemas in _spec_schemas().items():
        for obj in snapshot.own(kind):
            by_version = (_unknown_paths(obj.get("spec"), schema, "spec") for schema in schemas)
            if paths := min(map(frozenset, by_version), key=len):
                ref = kubectl.own_ref(snapshot, kind, text_at(obj, "metadata", "name"))
                yield of_pools.UNIMPLEMENTED_FIELD(ref=ref, paths=sorted(paths))


@cache
def _spec_schemas() -> dict[str, list[JsonObject]]:
    """Return for each kind the schema of `spec` in each version; list items do not name theirs."""
    return {
        text_at(crd, "spec", "names", "kind"): [
            object_at(version, "schema", "openAPIV3Schema", "properties", "spec")
            for version in array_at(crd, "spec", "versions")
        ]
        for crd in load_crds()
    }


def _unknown_paths(value: Json, schema: JsonObject, path: str) -> Iterator[str]:
    """Yield the fields that a schema lacks. False, 0 and empty mean unset, as in Go."""
    for item in array_at(value):
        yield from _unknown_paths(item, object_at(schema, "items"), f"{path}[]")
    known = object_at(schema, "properties")
    if not known:
        return
    for name, part in object_at(value).items():
        if name in known:
            yield from _unknown_paths(part, object_at(known, name), f"{path}.{name}")
        elif part:
            yield f"{path}.{name}"


def _fields(decisions: Decisions) -> Iterator[Finding]:
    return unimplemented_fields(decisions.snapshot)


FIELDS: Final = Check("unimplemented fields", _fields)
