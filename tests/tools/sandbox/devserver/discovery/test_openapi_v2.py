import json
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

import pytest

from ferrolb.sandbox.devserver.discovery.openapi_v2 import swagger_document
from ferrolb.sandbox.devserver.discovery.openapi_v2_protobuf import encode_document

if TYPE_CHECKING:
    from ferrolb.model import JsonObject

VECTOR = json.loads(
    (Path(__file__).parents[4] / "vectors/openapi-v2-protobuf.json").read_text(encoding="utf-8")
)
OPEN = {"x-kubernetes-preserve-unknown-fields": True}
IDENTITY = {"x-kubernetes-group-version-kind": [{"group": "example.com", "kind": "Thing"}]}


def converted(schema: Any) -> Any:
    """Return the type `Thing` of a v3 document as v2 has it."""
    components: JsonObject = {"schemas": {"Thing": schema}}
    document = swagger_document([{"paths": {}, "components": components}])
    return cast("Any", document)["definitions"]["Thing"]


def converted_field(schema: Any) -> Any:
    return converted({"type": "object", "properties": {"field": schema}})["properties"]["field"]


@pytest.mark.parametrize(
    ("schema", "field"),
    [
        ({"$ref": "#/components/schemas/X"}, {"$ref": "#/definitions/X"}),
        (
            {"allOf": [{"$ref": "#/components/schemas/X"}], "default": {}, "description": "It."},
            {"$ref": "#/definitions/X", "description": "It."},
        ),
        ({"type": "string", "default": "a", "enum": ["a"]}, {"type": "string", "enum": ["a"]}),
        (
            {"x-kubernetes-int-or-string": True, "anyOf": [{"type": "integer"}]},
            {"x-kubernetes-int-or-string": True},
        ),
        ({"type": "object", "properties": {"a": {}}, **OPEN}, OPEN),
        ({"type": "array", "items": {"type": "string"}, "nullable": True}, {}),
        (
            {"type": "array", "items": {"type": "string", "default": ""}},
            {"type": "array", "items": {"type": "string"}},
        ),
        (
            {"type": "object", "additionalProperties": {"type": "string", "nullable": True}},
            {"type": "object", "additionalProperties": {}},
        ),
        ({"type": "object", "properties": {}}, {"type": "object"}),
    ],
    ids=["reference", "wrapped_reference", "default", "int_or_string", "unknown_fields",
         "nullable", "items", "map", "no_properties"],
)  # fmt: skip
def test_field_as_kubectl_can_check_it(schema, field):
    assert converted_field(schema) == field


def test_field_that_may_be_null_is_not_required():
    fields = {"a": {"type": "string", "nullable": True}, "b": {"type": "string"}}
    schema = {"type": "object", "required": ["a", "b"], "properties": fields}
    assert converted(schema)["required"] == ["b"]


def test_kind_with_unknown_fields_names_none():
    schema = {"type": "object", "properties": {"spec": {}}, **OPEN, **IDENTITY}
    assert converted(schema) == {"type": "object", **IDENTITY}


def test_embedded_object_has_what_every_object_has():
    embedded = {"type": "object", "x-kubernetes-embedded-resource": True}
    found = converted_field({**embedded, "properties": {"spec": {"type": "object"}}})
    assert set(found["properties"]) == {"apiVersion", "kind", "metadata", "spec"}


def test_document_is_encoded_as_gnostic_does():
    assert encode_document(VECTOR["document"]).hex() == VECTOR["body"]


def test_extension_is_yaml_that_keeps_every_character():
    encoded = encode_document({"x-words": {"a": "ä 🦀"}})
    assert encoded.endswith('{"a": "ä 🦀"}'.encode())
