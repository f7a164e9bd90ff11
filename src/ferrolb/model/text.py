"""Quoting as MetalLB's messages have it (Go's `%q`), and the shortening of texts and lists."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

_SHORT_CHARS: Final = 128
"""Characters of a user's value that a message repeats; the remedy after it must still fit."""

_SOME: Final = 5
"""Most values that `quote_some` lists."""

_ESCAPES: Final[dict[str, str]] = {
    '"': '\\"',
    "\\": "\\\\",
    "\a": "\\a",
    "\b": "\\b",
    "\f": "\\f",
    "\n": "\\n",
    "\r": "\\r",
    "\t": "\\t",
    "\v": "\\v",
}


def quote(value: object) -> str:
    """Return `str(value)` in double quotes, escaped as Go's `strconv.Quote` does."""
    text = str(value)
    if text.isprintable() and '"' not in text and "\\" not in text:
        return f'"{text}"'
    return '"' + "".join(_escape(char) for char in text) + '"'


def quote_list(values: Iterable[object]) -> str:
    """Return `["a" "b"]`: quoted, separated by one blank, in brackets."""
    return "[" + " ".join(quote(value) for value in values) + "]"


def quote_short(text: str) -> str:
    """Return the text as `quote` does, but only the beginning of a long one."""
    return quote(abbreviate(text, _SHORT_CHARS))


def quote_some(values: Sequence[object]) -> str:
    """Return `"a", "b" and 3 more`: the first few values, and the number of the others."""
    return join_some(values, _SOME, show=quote_short)


def join_some(
    values: Sequence[object], limit: int, *, by: str = ", ", show: Callable[[str], str] = str
) -> str:
    """Return `a, b and 3 more`: the first `limit` values, and the number of the others."""
    text = by.join(show(str(value)) for value in values[:limit])
    return f"{text} and {len(values) - limit} more" if len(values) > limit else text


def abbreviate(text: str, kept: int) -> str:
    """Return the first `kept` characters, followed by three dots if there are more."""
    return text if len(text) <= kept else f"{text[:kept]}..."


def clip(text: str, limit: int) -> str:
    """Return at most `limit` characters, of which the last is an ellipsis if there are more."""
    return text if len(text) <= limit else text[: limit - 1] + "…"


def _escape(char: str) -> str:
    if char in _ESCAPES:
        return _ESCAPES[char]
    if char == " " or char.isprintable():
        return char
    code = ord(char)
    if code < 0x20 or code == 0x7F:
        return f"\\x{code:02x}"
    return f"\\u{code:04x}" if code <= 0xFFFF else f"\\U{code:08x}"


def read_boolean(text: str) -> bool | None:
    """Return what `true`, `yes`, `on`, `1` or their opposites say, in any case; else None."""
    word = text.strip().lower()
    if word in {"true", "t", "yes", "y", "on", "1"}:
        return True
    return False if word in {"false", "f", "no", "n", "off", "0"} else None
