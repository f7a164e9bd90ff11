from ferrolb.model import JsonObject
from ferrolb.sandbox.devserver.apimachinery import SchemaView

COMPONENTS: dict[str, JsonObject] = {
    "Spec": {
        "type": "object",
        "properties": {
            "ports": {
                "type": "array",
                "items": {"allOf": [{"$ref": "#/components/schemas/Port"}], "default": {}},
                "x-kubernetes-list-type": "map",
                "x-kubernetes-list-map-keys": ["port", "protocol"],
                "x-kubernetes-patch-merge-key": "port",
                "x-kubernetes-patch-strategy": "merge,retainKeys",
            },
            "self": {"$ref": "#/components/schemas/Spec"},
            "loop": {"$ref": "#/components/schemas/Loop"},
            "gone": {"$ref": "#/components/schemas/Gone"},
            "any": {"type": "object"},
        },
    },
    "Port": {"type": "object", "properties": {"port": {"type": "integer"}}, "default": 1},
    "Loop": {"$ref": "#/components/schemas/Loop"},
}
ROOT: JsonObject = {
    "type": "object",
    "properties": {"spec": {"allOf": [{"$ref": "#/components/schemas/Spec"}]}},
}


def at(*path):
    view = SchemaView.of(ROOT, COMPONENTS)
    for name in path:
        child = view.items() if name == "[]" else view.property(name)
        assert child is not None
        view = child
    return view


def test_loops_and_missing_targets_are_empty_schemas():
    assert at("spec", "loop").raw == {}
    assert at("spec", "gone").raw == {}
