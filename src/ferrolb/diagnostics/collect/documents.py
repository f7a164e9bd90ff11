"""Parses YAML and JSON as people save them, and says what is wrong with a file."""

from __future__ import annotations

import json
import re
import unicodedata
from functools import partial
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.collect.inputs import MAX_INPUT_BYTES
from ferrolb.diagnostics.collect.source import CollectError
from ferrolb.model import array_at, object_at, text_at
from ferrolb.platform.kube import YamlError, decode_text, load_yaml_stream, parse_number

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.model import Json, JsonObject

_NOT_SPACE: Final = re.compile(r"\S")

_LINE_END: Final = re.compile("\r\n|[\n\r\x85\u2028\u2029]")
"""Matches the line breaks that the YAML parser counts (YAML 1.1 section 4.1.4)."""

_ODD: Final = "\xa0\xad\u1680\u2000-\u200f\u202f\u205f\u2060\u3000\ufeff"
"""Unicode characters that look like a space or are invisible, but that YAML reads as letters."""

_FOR_SPACE: Final = re.compile(rf"""[ -]*+(?:"?[\w./-]++"?: *+)??([\t{_ODD}])""")
"""Matches a tab or a space look-alike in the indentation, after a dash, or after a key."""

_COMPRESSED: Final = {
    b"\x1f\x8b": "gzip",
    b"PK\x03\x04": "zip",
    b"BZh9": "bzip2",
    b"\xfd7zXZ": "xz",
    b"\x28\xb5\x2f\xfd": "zstd",
}
"""Compressed formats, by their first bytes."""


def parse_documents(data: bytes, name: str, *, is_typed: bool = False) -> list[JsonObject]:
    """Return the objects in YAML or JSON, with lists flattened; errors call the file `name`.

    Set `is_typed` for handwritten files. It also rejects valid YAML whose meaning is changed by a
    character that only looks like a space.

    Raises:
        CollectError: the data cannot be parsed.
    """
    for magic, method in _COMPRESSED.items():
        if data.startswith(magic):
            raise CollectError("badFile", f"{name} is compressed with {method}: unpack it first.")
    try:
        documents = _parse(decode_text(data), is_typed=is_typed)
    except YamlError as error:
        raise CollectError("badFile", f"{name} {_describe(decode_text(data), error)}.") from error
    except MemoryError:
        raise CollectError("badFile", f"{name} does not fit into the memory.") from None
    return [obj for document in documents for obj in _flatten(document)]


def _describe(text: str, error: YamlError) -> str:
    """Return what is wrong with a file, without its name.

    For a syntax error, name a tab or space lookalike in its line or the one before, because the
    parser may notice such a character one line late.
    """
    if error.problem:
        return f"has {error.problem} (line {error.line})"
    if text.lstrip().startswith("```"):
        return "begins with a Markdown fence: remove the lines with ```"
    found = _odd_spaces(text)
    for line in (error.line, error.line - 1):
        if odd := found.get(line):
            what = f"the character {unicodedata.name(odd, '')} (U+{ord(odd):04X})"
            what = "a tab" if odd == "\t" else what
            return f"has {what} in line {line}: YAML takes only ordinary spaces there"
    return f"is not valid YAML or JSON (line {error.line})"


def _odd_spaces(text: str) -> dict[int, str]:
    """Return by line number the tabs and space look-alikes where YAML may need a space."""
    if not re.search(f"[\t{_ODD}]", text):
        return {}
    matches = enumerate(map(_FOR_SPACE.match, _LINE_END.split(text)), start=1)
    return {line: found[1] for line, found in matches if found}


def _parse(text: str, *, is_typed: bool) -> list[Json]:
    try:
        return _parse_json(text)
    except (ValueError, RecursionError) as error:
        if len(text) > MAX_INPUT_BYTES:  # only JSON may be this large
            raise YamlError(getattr(error, "lineno", 1), "an error in its JSON") from None
    odd_spaces = _odd_spaces(text) if is_typed else {}
    return load_yaml_stream(text, partial(_check_scalar, odd_spaces) if odd_spaces else None)


def _parse_json(text: str) -> list[Json]:
    """Parse one JSON value, or several in a row as jq writes them."""
    documents = []
    end = 0
    decoder = json.JSONDecoder(parse_float=parse_number)
    while start := _NOT_SPACE.search(text, end):
        document, end = decoder.raw_decode(text, start.start())
        documents.append(document)
    return documents


def _check_scalar(odd_spaces: Mapping[int, str], line: int, scalar: str) -> None:
    """Raise `YamlError` if a scalar contains its line's space look-alike."""
    odd = odd_spaces.get(line, "\t")
    if odd != "\t" and odd in scalar:
        raise YamlError(line)


def _flatten(document: Json) -> list[JsonObject]:
    kind = text_at(document, "kind")
    if not kind.endswith("List"):
        return [document] if isinstance(document, dict) else []
    implied: JsonObject = {
        "kind": kind.removesuffix("List"),
        "apiVersion": text_at(document, "apiVersion"),
    }
    return [implied | object_at(item) for item in array_at(document, "items")]
