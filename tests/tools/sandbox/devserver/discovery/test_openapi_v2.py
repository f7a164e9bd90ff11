import json
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

from ferrolb.sandbox.devserver.discovery.openapi_v2 import swagger_document
from ferrolb.sandbox.devserver.discovery.openapi_v2_protobuf import encode_document

if TYPE_CHECKING:
    from ferrolb.model import JsonObject

VECTOR = json.loads(
    (Path(__file__).parents[4] / "vectors/openapi-v2-protobuf.json").read_text(encoding="utf-8")
)


def converted(schema: Any) -> Any:
    """Return the type `Thing` of a v3 document as v2 has it."""
    components: JsonObject = {"schemas": {"Thing": schema}}
    document = swagger_document([{"paths": {}, "components": components}])
    return cast("Any", document)["definitions"]["Thing"]


def converted_field(schema: Any) -> Any:
    return converted({"type": "object", "properties": {"field": schema}})["properties"]["field"]


def test_embedded_object_has_what_every_object_has():
    embedded = {"type": "object", "x-kubernetes-embedded-resource": True}
    found = converted_field({**embedded, "properties": {"spec": {"type": "object"}}})
    assert set(found["properties"]) == {"apiVersion", "kind", "metadata", "spec"}


def test_document_is_encoded_as_gnostic_does():
    assert encode_document(VECTOR["document"]).hex() == VECTOR["body"]
