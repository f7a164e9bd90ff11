"""OpenAPI v2, one document of all that is served, made from the documents of v3.

kubectl reads it to check the items of a `List` (what `kubectl get -o yaml` writes) before it sends
them; before 1.27 it reads it for every object.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.model import array_at, object_at
from ferrolb.sandbox.devserver.discovery.openapi_v2_protobuf import encode_document
from ferrolb.sandbox.devserver.requests.negotiation import MAX_ACCEPT_ENTRIES
from ferrolb.sandbox.devserver.responses.representations import DECODER, ENCODER

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.model import Json, JsonArray, JsonObject
    from ferrolb.sandbox.devserver.discovery.openapi_v3 import OpenApi

_V3_PREFIX: Final = "#/components/schemas/"
_PREFIX: Final = "#/definitions/"

_TEXTS: Final[dict[str, JsonObject]] = {
    "io.k8s.apimachinery.pkg.api.resource.Quantity": {"type": "string"},
    "io.k8s.apimachinery.pkg.util.intstr.IntOrString": {
        "type": "string",
        "format": "int-or-string",
    },
}
"""Types of text or number: v2 has no word for them, and kubectl accepts a number as text."""

_UNSAID: Final = frozenset({"allOf", "anyOf", "default", "nullable", "not", "oneOf"})
"""Words that v2 does not have, and defaults, which a real server leaves out of it."""

_IDENTITY: Final[JsonObject] = {
    "apiVersion": {"type": "string"},
    "kind": {"type": "string"},
    "metadata": {"$ref": f"{_PREFIX}io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"},
}
"""What every object has, also one inside another."""

JSON_MEDIA: Final = "application/json"
PROTOBUF_MEDIA: Final = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"
"""How the answer is called."""
MEDIA_TYPES: Final[Mapping[str, str]] = {
    JSON_MEDIA: JSON_MEDIA,
    "application/com.github.proto-openapi.spec.v2@v1.0+protobuf": PROTOBUF_MEDIA,
    PROTOBUF_MEDIA: PROTOBUF_MEDIA,
}
"""What may be asked for, the first one first, and what the answer is; kubectl asks for the second,
which is no valid media type, and so is not what it gets."""


def answered_media(accept: str) -> str | None:
    """Return the media type that an `Accept` header gets; None: it takes none of them."""
    clauses = [
        (_quality(parameters), media.strip())
        for media, _, parameters in (
            clause.partition(";") for clause in (accept or "*/*").split(",", MAX_ACCEPT_ENTRIES)
        )
    ]
    for _, wanted in sorted(clauses, key=lambda clause: -clause[0]):
        for media, answered in MEDIA_TYPES.items():
            if wanted in (media, "application/*", "*/*"):
                return answered
    return None


def _quality(parameters: str) -> float:
    """Return how much a clause is wanted; as a real server, 1 where it does not say that well."""
    for parameter in parameters.split(";"):
        name, _, value = parameter.partition("=")
        if name.strip() == "q":
            try:
                return float(value)
            except ValueError:
                return 1.0
    return 1.0


class OpenApiV2:
    """Keeps the document in both encodings until what is served changes."""

    def __init__(self, openapi: OpenApi) -> None:
        self._openapi = openapi
        self._made_of: JsonObject = {}
        self._made: dict[str, bytes] = {}

    def content(self, media_type: str) -> bytes:
        """Return the document, as JSON or as protobuf."""
        index = self._openapi.index()
        if index != self._made_of:
            self._made_of, self._made = index, {}
        if not self._made:
            self._made[JSON_MEDIA] = ENCODER.encode(swagger_document(self._openapi.documents()))
        if media_type not in self._made:
            document: JsonObject = DECODER.decode(self._made[JSON_MEDIA])
            self._made[media_type] = encode_document(document)
        return self._made[media_type]


def swagger_document(documents: Iterable[JsonObject]) -> JsonObject:
    """Return one OpenAPI v2 document of what several v3 documents describe."""
    paths: JsonObject = {}
    definitions: JsonObject = {}
    for document in documents:
        for path, item in _objects(document["paths"]):
            paths[path] = _path_item(item)
        for name, schema in _objects(object_at(document["components"])["schemas"]):
            definitions[name] = _TEXTS.get(name) or _definition(schema)
    return {
        "swagger": "2.0",
        "info": {"title": "Kubernetes", "version": "unversioned"},
        "paths": paths,
        "definitions": dict(sorted(definitions.items())),
    }


def _definition(schema: JsonObject) -> JsonObject:
    """Convert a type that has a name.

    A schema that allows unknown fields says nothing else: kubectl would refuse what it does not
    name.
    """
    if schema.get("x-kubernetes-preserve-unknown-fields") is True:
        identity = "x-kubernetes-group-version-kind"
        return {"type": "object", identity: schema.get(identity, [])}
    return _schema(schema)


def _schema(schema: JsonObject) -> JsonObject:
    """Convert a schema; where v2 cannot say what is allowed, anything is."""
    reference = _reference(schema)
    made = {word: value for word, value in schema.items() if word not in _UNSAID}
    if reference:
        return {**made, "$ref": reference.replace(_V3_PREFIX, _PREFIX)}
    is_open = schema.get("x-kubernetes-preserve-unknown-fields") is True
    if is_open or schema.get("nullable"):
        for word in ("items", "properties", "type"):
            made.pop(word, None)
    for word in ("items", "additionalProperties"):
        inner = made.get(word)
        if isinstance(inner, dict):
            made[word] = _schema(inner)
    properties = made.pop("properties", None)
    if isinstance(properties, dict) and properties:
        made["properties"] = {name: _schema(child) for name, child in _objects(properties)}
        if schema.get("x-kubernetes-embedded-resource") is True:
            made["properties"] = {**object_at(made["properties"]), **_IDENTITY}
        _forgive_nulls(made, properties)
    return made


def _reference(schema: JsonObject) -> str:
    """Return the reference of a schema; v3 wraps it if it has sibling keywords."""
    wrapped = schema.get("allOf")
    inner = wrapped[0] if isinstance(wrapped, list) and len(wrapped) == 1 else schema
    found = object_at(inner).get("$ref")
    return found if isinstance(found, str) else ""


def _forgive_nulls(made: JsonObject, properties: JsonObject) -> None:
    """Never require a field that may be null: to kubectl a null is as good as absent."""
    required = made.get("required")
    if isinstance(required, list):
        nullable = {name for name, child in _objects(properties) if child.get("nullable")}
        kept: JsonArray = [name for name in required if name not in nullable]
        made["required"] = kept


def _path_item(item: JsonObject) -> JsonObject:
    made: JsonObject = {}
    for method, operation in item.items():
        if method == "parameters":
            made[method] = _parameters(operation)
        else:
            made[method] = _operation(object_at(operation))
    return made


def _operation(operation: JsonObject) -> JsonObject:
    parameters = _parameters(operation.get("parameters", []))
    consumes: JsonArray = ["*/*"]
    body = operation.get("requestBody")
    if isinstance(body, dict):
        content = object_at(body["content"])
        parameters.insert(0, _body(content, is_required=body.get("required") is True))
        if operation["x-kubernetes-action"] == "patch":
            consumes = [*content]
    responses: JsonObject = {}
    for code, response in _objects(operation["responses"]):
        schema = _content_schema(object_at(response["content"]))
        responses[code] = {"description": response["description"], "schema": schema}
    return {
        **{word: value for word, value in operation.items() if word != "requestBody"},
        "consumes": consumes,
        "produces": [JSON_MEDIA],
        "parameters": parameters,
        "responses": responses,
    }


def _parameters(parameters: Json) -> JsonArray:
    """Convert parameters of path and query: their type stands beside their name."""
    made: JsonArray = []
    for declared in array_at(parameters):
        parameter = object_at(declared)
        rest = {word: value for word, value in parameter.items() if word != "schema"}
        made.append({**rest, **object_at(parameter["schema"])})
    return made


def _body(content: JsonObject, *, is_required: bool) -> JsonObject:
    body: JsonObject = {"name": "body", "in": "body", "schema": _content_schema(content)}
    return {**body, "required": True} if is_required else body


def _content_schema(content: JsonObject) -> JsonObject:
    """Return the schema of a body; it is the same in all its media types."""
    first = next(iter(content.values()))
    return _schema(object_at(object_at(first)["schema"]))


def _objects(value: Json) -> Iterable[tuple[str, JsonObject]]:
    """Return what an object has by name, as far as it is objects."""
    return [(name, child) for name, child in object_at(value).items() if isinstance(child, dict)]
