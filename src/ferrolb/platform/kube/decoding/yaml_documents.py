"""Reads YAML into JSON values as kubectl does, within limits on nesting and aliases.

libyaml parses the syntax; kubectl's parser is a port of it. The values are built here, because
PyYAML resolves scalars, anchors and merge keys differently, and has no limits.

Other libraries differ too: ryaml and ruamel.yaml for YAML 1.1 take `64512:10` for a number, and
ruamel.yaml for 1.2 takes `yes` for text.
"""

from __future__ import annotations

import base64
import json
import math
import re
from typing import TYPE_CHECKING, Final, NamedTuple

import yaml

from ferrolb.platform.kube.decoding.yaml_scalars import Scalar, resolve_scalar

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ferrolb.model import Json, JsonObject

MAX_DEPTH: Final = 200
"""The deepest nesting accepted, also by aliases. A CRD has about 30 levels."""

_TOO_DEEP: Final = f"nesting beyond the limit of {MAX_DEPTH} levels"

MAX_ALIASED_BYTES: Final = 32 << 20
"""How much aliases may add to one file; nested ones grow exponentially."""

_VALUE_BYTES: Final = 32
"""What each value counts towards that limit besides its text: about its size in memory."""

_SEPARATOR: Final = re.compile(r"^---(.*)\n", re.MULTILINE)

_TAG: Final = "tag:yaml.org,2002:"
_TAGGED_TYPES: Final[dict[str | None, tuple[type, ...]]] = {
    _TAG + "int": (int,),
    _TAG + "float": (int, float),
    _TAG + "bool": (bool,),
    _TAG + "null": (type(None),),
}


class YamlError(ValueError):
    """A file cannot be read: tell the user. Nothing in it quotes the file, which may be secret."""

    def __init__(self, line: int, problem: str = "") -> None:
        super().__init__(problem)
        self.line = line
        """Counted from 1."""
        self.problem = problem
        """Continues "the file has"; empty for a syntax error."""


def decode_text(data: bytes) -> str:
    """Decode UTF-8 or UTF-16 without its byte order mark; like kubectl, replace invalid bytes."""
    return data.decode(json.detect_encoding(data), errors="replace")


def load_yaml(text: str) -> Json:
    """Return a file's first document, as for a kubeconfig, or raise `YamlError`."""
    return _Builder(None).document(text, first_line=1)


def load_yaml_stream(text: str, on_scalar: Callable[[int, str], None] | None = None) -> list[Json]:
    """Return all documents as `kubectl apply -f` reads them, or raise `YamlError`.

    `on_scalar` gets the line and the text of each scalar.
    """
    builder = _Builder(on_scalar)
    return [builder.document(part, first_line=line) for line, part in _split(text)]


def _split(text: str) -> Iterator[tuple[int, str]]:
    """Cut at lines of `---` before parsing, so that each part may have a byte order mark."""
    text += "" if text.endswith("\n") else "\n"
    start, line = 0, 1
    for separator in _SEPARATOR.finditer(text):
        part = text[start : separator.start()]
        if separator[1].partition("#")[0].strip():
            raise YamlError(line + part.count("\n"), "text after the separator ---")
        if part:
            yield line, part
            start, line = separator.end(), line + part.count("\n") + 1
        elif text.startswith("\ufeff", separator.end()):
            raise YamlError(line + 1, "a byte order mark after a --- that ends no document")
    yield line, text[start:]


class _Node(NamedTuple):
    """A value, with its size and its levels of nesting once all aliases are expanded."""

    value: Json
    size_bytes: int
    levels: int = 0
    is_merge_key: bool = False


class _Builder:
    """Builds the documents of one file. An alias shares its anchor's value, and is not copied."""

    def __init__(self, on_scalar: Callable[[int, str], None] | None) -> None:
        self._on_scalar = on_scalar
        self._aliased_bytes = 0
        self._first_line = 1
        self._events: Iterator[yaml.Event] = iter(())
        self._anchors: dict[str | None, _Node] = {}

    def document(self, text: str, *, first_line: int) -> Json:
        """Return the first document in `text`; None if there is none."""
        data = text.encode()
        self._first_line = first_line
        self._anchors = {}
        self._events = yaml.parse(data, yaml.CSafeLoader)
        try:
            root = next(
                (event for event in self._events if isinstance(event, yaml.NodeEvent)), None
            )
            return None if root is None else self._node(root, 0).value
        except yaml.MarkedYAMLError as error:
            mark = error.problem_mark
            # Newer releases of libyaml read ahead up to a higher limit of their own.
            problem = _TOO_DEEP if "nesting depth" in (error.problem or "") else ""
            raise YamlError(first_line + (mark.line if mark else 0), problem) from None
        except yaml.reader.ReaderError as error:
            line = first_line + data.count(b"\n", 0, error.position)
            raise YamlError(line, "a control character") from None
        except UnicodeDecodeError:  # of an escape in a tag
            raise YamlError(first_line) from None

    def _line(self, event: yaml.Event) -> int:
        return self._first_line + (event.start_mark.line if event.start_mark else 0)

    def _node(self, event: yaml.NodeEvent, depth: int) -> _Node:
        if isinstance(event, yaml.ScalarEvent):
            is_merge_key = event.value == "<<" and (not event.style or event.tag == _TAG + "merge")
            node = _Node(self._scalar(event), _VALUE_BYTES + len(event.value), 0, is_merge_key)
        elif isinstance(event, yaml.AliasEvent):
            return self._alias(event, depth)
        else:
            node = self._collection(event, depth + 1)
        if event.anchor:
            self._anchors[event.anchor] = node
        return node

    def _scalar(self, event: yaml.ScalarEvent) -> Scalar:
        if self._on_scalar is not None:
            self._on_scalar(self._line(event), event.value)
        if event.tag is None:
            value = event.value if event.style else resolve_scalar(event.value)
        else:
            try:
                value = _parse_tagged_scalar(event)
            except ValueError:
                raise YamlError(self._line(event), "a value that does not fit its tag") from None
        if isinstance(value, float) and not math.isfinite(value):
            raise YamlError(self._line(event), ".inf or .nan without quotes")
        return value

    def _alias(self, event: yaml.AliasEvent, depth: int) -> _Node:
        node = self._anchors.get(event.anchor)
        if node is None:
            raise YamlError(self._line(event), "an alias (*) without an earlier anchor (&)")
        self._check_depth(event, depth + node.levels)
        self._aliased_bytes += node.size_bytes
        if self._aliased_bytes > MAX_ALIASED_BYTES:
            problem = f"aliases that expand beyond the limit of {MAX_ALIASED_BYTES >> 20} MiB"
            raise YamlError(self._line(event), problem)
        return node

    def _collection(self, start: yaml.NodeEvent, depth: int) -> _Node:
        self._check_depth(start, depth)
        self._anchors.pop(start.anchor, None)
        parts = []
        while isinstance(event := next(self._events), yaml.NodeEvent):
            parts.append(self._node(event, depth))
        is_mapping = isinstance(start, yaml.MappingStartEvent)
        return _Node(
            self._mapping(start, parts) if is_mapping else [part.value for part in parts],
            _VALUE_BYTES + sum(part.size_bytes for part in parts),
            1 + max((part.levels for part in parts), default=0),
        )

    def _mapping(self, start: yaml.Event, parts: list[_Node]) -> JsonObject:
        """Pair keys and values. The later of two entries wins, even if a merge key brings it."""
        found: JsonObject = {}
        for key, (value, *_) in zip(parts[::2], parts[1::2], strict=True):
            if key.is_merge_key:
                for merged in reversed(value) if isinstance(value, list) else [value]:
                    if not isinstance(merged, dict):
                        raise YamlError(self._line(start), "a merge key (<<) without a mapping")
                    found |= merged
            elif isinstance(key.value, str):
                found[key.value] = value
            elif isinstance(key.value, int | float):
                found[json.dumps(key.value)] = value
            else:
                problem = "a key that is not text, or a template's {{ }}"
                raise YamlError(self._line(start), problem)
        return found

    def _check_depth(self, event: yaml.Event, depth: int) -> None:
        if depth > MAX_DEPTH:
            raise YamlError(self._line(event), _TOO_DEEP)


def _parse_tagged_scalar(event: yaml.ScalarEvent) -> Scalar:
    """Return the value of a scalar with a tag; an unknown tag leaves it text."""
    if event.tag == _TAG + "binary":
        content = base64.b64decode(event.value.replace("\n", ""), validate=True)
        return content.decode(errors="replace")
    if event.tag not in _TAGGED_TYPES:
        return event.value
    value = resolve_scalar(event.value)
    if type(value) not in _TAGGED_TYPES[event.tag]:
        raise ValueError(event.tag)
    return value
