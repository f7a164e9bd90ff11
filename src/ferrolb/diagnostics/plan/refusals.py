"""Why the API server would refuse an object: its version, its fields, or the webhooks."""

from __future__ import annotations

from difflib import get_close_matches
from typing import TYPE_CHECKING

from ferrolb.decisions.admission import RULES, AdmissionRequest, convert_review, decide
from ferrolb.diagnostics.plan.applying import RefusedError
from ferrolb.diagnostics.plan.schemas import BUILT_IN, METADATA
from ferrolb.model import array_at, object_at, quote_short, text_at

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.diagnostics.forecast import Step, Target
    from ferrolb.model import Json, JsonObject


def check_fields(written: JsonObject, definition: Json = None) -> None:
    """Raise `RefusedError` for an unknown version or field, or for text that lacks its quotes.

    `definition` is the CustomResourceDefinition; None for one of Kubernetes' own kinds.
    """
    if definition is None:
        _check_object(written, BUILT_IN[text_at(written, "kind")])
        return
    schemas = {
        f"metallb.io/{text_at(version, 'name')}": object_at(version, "schema", "openAPIV3Schema")
        for version in array_at(definition, "spec", "versions")
    }
    if (version := text_at(written, "apiVersion")) not in schemas:
        raise RefusedError(f"apiVersion must be {' or '.join(schemas)}")
    _check_object(written, schemas[version])


def _check_object(written: JsonObject, schema: JsonObject) -> None:
    _check_value(written | {"status": None}, schema, "")
    _check_value(written.get("metadata"), METADATA, "metadata.")


def _check_value(value: Json, schema: JsonObject, path: str) -> None:
    if isinstance(value, int | float) and schema.get("type") == "string":
        kind = "a boolean" if isinstance(value, bool) else "a number"
        raise RefusedError(f"{quote_short(path[:-1])} is read as {kind}: put its value in quotes")
    if isinstance(value, list) and (of_items := object_at(schema, "items")):
        for item in value:
            _check_value(item, of_items, path)
    elif isinstance(value, dict):
        _check_members(value, schema, path)


def _check_members(value: JsonObject, schema: JsonObject, path: str) -> None:
    known = object_at(schema, "properties")
    for name, part in value.items():
        if known and name not in known and part is not None:
            hint = "".join(
                f"; did you mean {similar}?" for similar in get_close_matches(name, known, n=1)
            )
            raise RefusedError(f"unknown field {quote_short(path + name)}{hint}")
        if own := object_at(known, name) or object_at(schema, "additionalProperties"):
            _check_value(part, own, f"{path}{name}.")


def convert_version(written: JsonObject, api_version: str) -> JsonObject:
    """Convert a custom resource to the API version that controller and speakers read."""
    review = convert_review({"request": {"desiredAPIVersion": api_version, "objects": [written]}})
    return object_at(next(iter(array_at(review, "response", "convertedObjects")), written))


def check_webhooks(
    step: Step,
    stored: Mapping[str, Mapping[Target, JsonObject]],
    *,
    registrations: Sequence[Json],
    namespace: str,
) -> None:
    """Raise `RefusedError` if an admission webhook would refuse to apply or delete the object."""
    target = step.target
    paths = {
        text_at(hook, "clientConfig", "service", "path")
        or "/" + text_at(hook, "clientConfig", "url").rpartition("/")[2]
        for registration in registrations
        for hook in array_at(registration, "webhooks")
    }
    for rule in (
        rule for path, rule in RULES.items() if rule.kind == target.kind and path in paths
    ):
        old = stored[target.kind].get(target)
        review = AdmissionRequest(
            uid="",
            operation="DELETE" if step.content is None else "UPDATE" if old else "CREATE",
            namespace=target.namespace,
            name=target.name,
            new=step.content,
            old=old,
        )
        existing = {
            kind: [obj for at, obj in stored[kind].items() if at.namespace in ("", namespace)]
            for kind in (*rule.others, *rule.users)
        }
        if refusals := decide(rule, review, existing, namespace=namespace).refusals:
            raise RefusedError(refusals[0].message.replace("\n", "; "))
