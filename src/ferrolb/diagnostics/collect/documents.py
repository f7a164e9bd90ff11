"""Parses YAML and JSON as people save them, and says what is wrong with a file."""

from __future__ import annotations

import json
import re
import unicodedata
from typing import TYPE_CHECKING, Final

import msgspec
import yaml

from ferrolb.diagnostics.collect.inputs import MAX_INPUT_BYTES
from ferrolb.diagnostics.collect.source import SurveyError
from ferrolb.model import array_at, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.model import Json, JsonObject

_LOADER: Final = yaml.CSafeLoader if yaml.__with_libyaml__ else yaml.SafeLoader

_NOT_SPACE: Final = re.compile(r"\S")

_LINE_END: Final = re.compile("\r\n|[\n\r\x85\u2028\u2029]")
"""Matches the line breaks that the YAML parser counts (YAML 1.1 section 4.1.4)."""

_ODD: Final = "\xa0\xad\u1680\u2000-\u200f\u202f\u205f\u2060\u3000"
"""Unicode characters that look like a space or are invisible, but that YAML reads as letters."""

_FOR_SPACE: Final = re.compile(rf"""[ -]*+(?:"?[\w./-]++"?: *+)??([\t{_ODD}])""")
"""Matches a tab or a space look-alike in the indentation, after a dash, or after a key."""

_MAX_DEPTH: Final = 200
"""The deepest YAML nesting accepted. The C loader has no limit; a CRD has about 30 levels."""

_MAX_ALIASED: Final = 1_000_000
"""Values that YAML aliases may add to a file; nested aliases grow exponentially."""


class _OddSpaceError(ValueError):
    """A character that only looks like a space changes the meaning of `line`, counted from 0."""

    def __init__(self, line: int) -> None:
        super().__init__(line)
        self.line = line


def parse_documents(data: bytes, name: str, *, is_typed: bool = False) -> list[JsonObject]:
    """Return the objects in YAML or JSON, with lists flattened; errors call the file `name`.

    Set `is_typed` for handwritten files. It also rejects valid YAML whose meaning is changed by a
    character that only looks like a space.

    Raises:
        SurveyError: the data cannot be parsed.
    """
    try:
        documents = _parse(data, is_typed=is_typed)
    except _OddSpaceError as error:
        raise SurveyError("badFile", _describe(data, name, line=error.line)) from error
    except MemoryError:
        raise SurveyError("badFile", f"{name} does not fit into the memory.") from None
    except (
        yaml.YAMLError,
        ValueError,
        TypeError,
        LookupError,
        AttributeError,
        RecursionError,
    ) as error:
        # PyYAML raises built-in errors for a value that does not fit its tag;
        # the library's text quotes the line, which may hold a password
        mark = getattr(error, "problem_mark", None)
        text = _describe(data, name, line=mark.line if mark else None)
        raise SurveyError("badFile", text) from error
    return [obj for document in documents for obj in _flatten(document)]


def _describe(data: bytes, name: str, *, line: int | None) -> str:
    """Return the message for a syntax error in `line`, counted from 0.

    It names a tab or space lookalike in that line or the one before, because the parser may notice
    such a character one line late.
    """
    if line is None:
        return f"{name} is not valid YAML or JSON."
    if data.lstrip().startswith(b"```"):
        return f"{name} begins with a Markdown fence: remove the lines with ```."
    found = _odd_spaces(data)
    for number in (line, line - 1):
        if odd := found.get(number):
            what = f"the character {unicodedata.name(odd, '')} (U+{ord(odd):04X})"
            return (
                f"{name} has {'a tab' if odd == chr(9) else what} in line {number + 1}: "
                "YAML takes only ordinary spaces there."
            )
    return f"{name} is not valid YAML or JSON (line {line + 1})."


def _odd_spaces(data: bytes) -> dict[int, str]:
    """Return by line number the tabs and space look-alikes where YAML may need a space."""
    text = data.decode(json.detect_encoding(data), errors="replace")
    if not re.search(f"[\t{_ODD}]", text):
        return {}
    matches = enumerate(map(_FOR_SPACE.match, _LINE_END.split(text)))
    return {number: found[1] for number, found in matches if found}


def _parse(data: bytes, *, is_typed: bool) -> list[Json]:
    try:
        return _parse_json(data.decode(json.detect_encoding(data)))
    except ValueError:
        if len(data) > MAX_INPUT_BYTES:  # only JSON may be this large
            raise
        _check_yaml(data, _odd_spaces(data) if is_typed else {})
        documents: list[Json] = msgspec.to_builtins(
            list(yaml.load_all(data, _LOADER)), str_keys=True
        )
        return documents


def _parse_json(text: str) -> list[Json]:
    """Parse one JSON value, or several in a row as jq writes them."""
    documents, end, decoder = [], 0, json.JSONDecoder()
    while start := _NOT_SPACE.search(text, end):
        document, end = decoder.raw_decode(text, start.start())
        documents.append(document)
    return documents


def _check_yaml(data: bytes, odd_spaces: Mapping[int, str]) -> None:
    """Raise `ValueError` for YAML that would be misread, or exhaust the stack or the memory."""
    sizes: dict[str | None, int] = {}
    opened: list[tuple[str | None, int]] = []
    aliased = 0
    for count, event in enumerate(yaml.parse(data, _LOADER)):
        if isinstance(event, yaml.CollectionStartEvent):
            opened.append((event.anchor, count + aliased))
        elif isinstance(event, yaml.CollectionEndEvent):
            anchor, start = opened.pop()
            sizes[anchor] = count + aliased - start
        elif isinstance(event, yaml.AliasEvent):
            aliased += sizes.get(event.anchor, 1)
        elif odd_spaces and isinstance(event, yaml.ScalarEvent) and event.start_mark:
            _check_scalar(event, event.start_mark.line, odd_spaces)
        if len(opened) > _MAX_DEPTH or aliased > _MAX_ALIASED:
            raise ValueError("nested too deeply")


def _check_scalar(event: yaml.ScalarEvent, line: int, odd_spaces: Mapping[int, str]) -> None:
    """Raise `_OddSpaceError` if a YAML scalar contains its line's space look-alike."""
    odd = odd_spaces.get(line, "\t")
    if odd != "\t" and odd in event.value:
        raise _OddSpaceError(line)


def _flatten(document: Json) -> list[JsonObject]:
    kind = text_at(document, "kind")
    if not kind.endswith("List"):
        return [document] if isinstance(document, dict) else []
    implied: JsonObject = {
        "kind": kind.removesuffix("List"),
        "apiVersion": text_at(document, "apiVersion"),
    }
    return [implied | object_at(item) for item in array_at(document, "items")]
