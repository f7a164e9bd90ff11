import copy

import pytest

from ferrolb.model import JsonObject
from ferrolb.sandbox.devserver.apimachinery import (
    SchemaView,
    custom_resource_schema,
    prune,
)

META = "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"
COMPONENTS: dict[str, JsonObject] = {
    META: {
        "type": "object",
        "properties": {
            "name": {"type": "string"},
            "labels": {"type": "object", "additionalProperties": {"type": "string"}},
            "managedFields": {
                "type": "array",
                "items": {"$ref": "#/components/schemas/Entry"},
            },
        },
    },
    "Entry": {"type": "object", "properties": {"fieldsV1": {"type": "object"}, "list": {}}},
}

PRUNING = [
    ({"properties": {"a": {}}}, {"a": 1}, {"a": 1}, []),
    ({"properties": {"a": {}}}, {"b": 1, "a": 1}, {"a": 1}, ["b"]),
    ({"type": "object"}, {"b": {"c": 1}}, {}, ["b"]),
    (
        {"properties": {"a": {"properties": {"b": {}}}}},
        {"a": {"c": 1, "b": 2}},
        {"a": {"b": 2}},
        ["a.c"],
    ),
    (
        {"properties": {"a": {"type": "array", "items": {"properties": {"b": {}}}}}},
        {"a": [{"b": 1}, {"c": 1}, 5]},
        {"a": [{"b": 1}, {}, 5]},
        ["a[1].c"],
    ),
    ({"properties": {"a": {"type": "array"}}}, {"a": [{"c": 1}]}, {"a": [{}]}, ["a[0].c"]),
    ({"properties": {"a": {"type": "array"}}}, {"a": [[{"c": 1}]]}, {"a": [[{}]]}, ["a[0][0].c"]),
    (
        {"additionalProperties": {"properties": {"b": {}}}},
        {"x": {"b": 1, "c": 1}},
        {"x": {"b": 1}},
        ["x.c"],
    ),
    ({"additionalProperties": True}, {"x": 1, "y": {"z": 1}}, {"x": 1, "y": {}}, ["y.z"]),
    ({"x-kubernetes-preserve-unknown-fields": True}, {"x": {"y": [1]}}, {"x": {"y": [1]}}, []),
    (
        {
            "x-kubernetes-preserve-unknown-fields": True,
            "properties": {"a": {"properties": {"b": {}}}},
        },
        {"a": {"c": 1}, "d": 1},
        {"a": {}, "d": 1},
        ["a.c"],
    ),
    (
        {"properties": {"a": {"type": "array", "x-kubernetes-preserve-unknown-fields": True}}},
        {"a": [{"c": 1}]},
        {"a": [{"c": 1}]},
        [],
    ),
    (
        {"properties": {"a": {"x-kubernetes-embedded-resource": True, "properties": {"s": {}}}}},
        {"a": {"kind": "X", "metadata": {"n": 1}, "s": 1, "t": 1}},
        {"a": {"kind": "X", "metadata": {"n": 1}, "s": 1}},
        ["a.t"],
    ),
]


@pytest.mark.parametrize(("schema", "obj", "expected", "unknown"), PRUNING)
def test_prune(schema, obj, expected, unknown):
    before = copy.deepcopy(obj)
    assert prune(obj, SchemaView.of(schema)) == (expected, unknown)
    assert obj == before


def test_metadata_of_a_custom_resource_is_pruned_by_the_api_s_own_type():
    view = SchemaView.of(
        custom_resource_schema({"type": "object", "properties": {"spec": {"type": "object"}}}),
        COMPONENTS,
    )
    obj: JsonObject = {
        "apiVersion": "v1",
        "kind": "Pool",
        "metadata": {
            "name": None,
            "labels": {"a": "b"},
            "color": 1,
            "managedFields": [{"fieldsV1": {"f:x": {}}, "list": [{"y": 1}], "z": 1}],
        },
        "spec": {},
    }
    pruned, unknown = prune(obj, view)
    assert unknown == ["metadata.color", "metadata.managedFields[0].z"]
    assert pruned["metadata"] == {
        "labels": {"a": "b"},
        "managedFields": [{"fieldsV1": {"f:x": {}}, "list": [{"y": 1}]}],
    }
