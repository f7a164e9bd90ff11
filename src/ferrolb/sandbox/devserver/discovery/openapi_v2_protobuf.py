"""An OpenAPI v2 document as protobuf, the only encoding in which kubectl takes it.

The messages are those of gnostic's `OpenAPIv2.proto`; only what our documents say is in the tables.
"""

from __future__ import annotations

import json
import struct
from collections.abc import Callable, Mapping
from typing import Final

from ferrolb.model import Json, JsonObject, object_at

type Write = Callable[[int, Json], bytes]
"""Encodes a value as a field of that number, its tag included."""

_VARINT: Final = 0
_DOUBLE: Final = 1
_BYTES: Final = 2

_EXTENSION: Final = "x-"
"""How the names of fields begin that OpenAPI does not know."""


def encode_document(document: JsonObject) -> bytes:
    """Return an OpenAPI v2 document as protobuf."""
    return _encode(document, _DOCUMENT, extensions=16)


def _number(value: int) -> bytes:
    """Return a number that is not negative, seven bits a byte."""
    encoded = bytearray()
    while value > 0x7F:
        encoded.append(value & 0x7F | 0x80)
        value >>= 7
    encoded.append(value)
    return bytes(encoded)


def _field(number: int, content: bytes) -> bytes:
    return _number(number << 3 | _BYTES) + _number(len(content)) + content


def _encode(value: Json, fields: Mapping[str, tuple[int, Write]], *, extensions: int) -> bytes:
    """Return an object as a message; extensions go into the field of that number."""
    parts: list[bytes] = []
    for name, child in object_at(value).items():
        if name in fields:
            number, write = fields[name]
            parts.append(write(number, child))
        elif name.startswith(_EXTENSION):
            parts.append(_field(extensions, _named(name, _any_content(child))))
    return b"".join(parts)


def _named(name: str, content: bytes) -> bytes:
    return _field(1, name.encode()) + _field(2, content)


def _any_content(value: Json) -> bytes:
    # JSON is YAML, as long as characters are written as themselves
    return _field(2, json.dumps(value, ensure_ascii=False).encode())


def _any(number: int, value: Json) -> bytes:
    return _field(number, _any_content(value))


def _text(number: int, value: Json) -> bytes:
    return _field(number, str(value).encode())


def _flag(number: int, value: Json) -> bytes:
    return _number(number << 3 | _VARINT) + (b"\x01" if value else b"\x00")


def _integer(number: int, value: Json) -> bytes:
    whole = int(value) if isinstance(value, (int, float)) else 0
    return _number(number << 3 | _VARINT) + _number(whole & (1 << 64) - 1)


def _decimal(number: int, value: Json) -> bytes:
    real = float(value) if isinstance(value, (int, float)) else 0.0
    return _number(number << 3 | _DOUBLE) + struct.pack("<d", real)


def _each(write: Write) -> Write:
    """Write every entry of a list as a field of its own."""

    def write_each(number: int, value: Json) -> bytes:
        entries = value if isinstance(value, list) else [value]
        return b"".join(write(number, entry) for entry in entries)

    return write_each


def _map(write: Write) -> Write:
    """Write an object as a message that lists its entries, each with its name."""

    def write_map(number: int, value: Json) -> bytes:
        entries = object_at(value).items()
        listed = (_field(1, _field(1, name.encode()) + write(2, child)) for name, child in entries)
        return _field(number, b"".join(listed))

    return write_map


def _message(fields: Mapping[str, tuple[int, Write]], *, extensions: int) -> Write:
    return lambda number, value: _field(number, _encode(value, fields, extensions=extensions))


def _schema(number: int, value: Json) -> bytes:
    return _field(number, _encode(value, _SCHEMA, extensions=31))


def _wrapped(write: Write) -> Write:
    """Write a value as the first field of a message of its own."""
    return lambda number, value: _field(number, write(1, value))


def _additional_properties(number: int, value: Json) -> bytes:
    return _field(number, _flag(2, value) if isinstance(value, bool) else _schema(1, value))


def _parameter(number: int, value: Json) -> bytes:
    """Write a parameter, which is one of three messages by where it stands in a request."""
    place = object_at(value).get("in")
    if place == "body":
        content = _field(1, _encode(value, _BODY_PARAMETER, extensions=6))
    elif place == "path":
        content = _field(2, _field(4, _encode(value, _PATH_PARAMETER, extensions=22)))
    else:
        content = _field(2, _field(3, _encode(value, _QUERY_PARAMETER, extensions=23)))
    return _field(number, _field(1, content))


def _paths(number: int, value: Json) -> bytes:
    entries = object_at(value).items()
    items = (_named(name, _encode(item, _PATH_ITEM, extensions=10)) for name, item in entries)
    return _field(number, b"".join(_field(2, item) for item in items))


def _responses(number: int, value: Json) -> bytes:
    entries = object_at(value).items()
    answers = (
        _named(code, _field(1, _encode(response, _RESPONSE, extensions=5)))
        for code, response in entries
    )
    return _field(number, b"".join(_field(1, answer) for answer in answers))


_SCHEMA: Final[dict[str, tuple[int, Write]]] = {
    "$ref": (1, _text),
    "format": (2, _text),
    "title": (3, _text),
    "description": (4, _text),
    "multipleOf": (6, _decimal),
    "maximum": (7, _decimal),
    "exclusiveMaximum": (8, _flag),
    "minimum": (9, _decimal),
    "exclusiveMinimum": (10, _flag),
    "maxLength": (11, _integer),
    "minLength": (12, _integer),
    "pattern": (13, _text),
    "maxItems": (14, _integer),
    "minItems": (15, _integer),
    "uniqueItems": (16, _flag),
    "maxProperties": (17, _integer),
    "minProperties": (18, _integer),
    "required": (19, _each(_text)),
    "enum": (20, _each(_any)),
    "additionalProperties": (21, _additional_properties),
    "type": (22, _wrapped(_text)),
    "items": (23, _wrapped(_schema)),
    "properties": (25, _map(_schema)),
    "example": (30, _any),
}
_PATH_PARAMETER: Final[dict[str, tuple[int, Write]]] = {
    "required": (1, _flag),
    "in": (2, _text),
    "description": (3, _text),
    "name": (4, _text),
    "type": (5, _text),
    "uniqueItems": (19, _flag),
}
_QUERY_PARAMETER: Final[dict[str, tuple[int, Write]]] = {
    **_PATH_PARAMETER,
    "type": (6, _text),
    "uniqueItems": (20, _flag),
}
_BODY_PARAMETER: Final[dict[str, tuple[int, Write]]] = {
    "description": (1, _text),
    "name": (2, _text),
    "in": (3, _text),
    "required": (4, _flag),
    "schema": (5, _schema),
}
_RESPONSE: Final[dict[str, tuple[int, Write]]] = {
    "description": (1, _text),
    "schema": (2, _wrapped(_schema)),
}
_OPERATION: Final[dict[str, tuple[int, Write]]] = {
    "tags": (1, _each(_text)),
    "description": (3, _text),
    "operationId": (5, _text),
    "produces": (6, _each(_text)),
    "consumes": (7, _each(_text)),
    "parameters": (8, _each(_parameter)),
    "responses": (9, _responses),
}
_operation: Final = _message(_OPERATION, extensions=13)
_PATH_ITEM: Final[dict[str, tuple[int, Write]]] = {
    "get": (2, _operation),
    "put": (3, _operation),
    "post": (4, _operation),
    "delete": (5, _operation),
    "patch": (8, _operation),
    "parameters": (9, _each(_parameter)),
}
_DOCUMENT: Final[dict[str, tuple[int, Write]]] = {
    "swagger": (1, _text),
    "info": (2, _message({"title": (1, _text), "version": (2, _text)}, extensions=7)),
    "paths": (8, _paths),
    "definitions": (9, _map(_schema)),
}
