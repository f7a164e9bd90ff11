"""What an unquoted YAML scalar means to kubectl.

Its rules are those of neither YAML version: `n` and `010` follow 1.1, `64512:10` and `1e3` follow
1.2, and dates stay text. tests/property/test_yaml.py compares them with kubectl itself.
"""

from __future__ import annotations

import math
import re
from typing import Final

type Scalar = str | int | float | bool | None

_WORDS: Final[dict[str, Scalar]] = {
    **dict.fromkeys(
        ("y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON"), True
    ),
    **dict.fromkeys(
        ("n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF"), False
    ),
    **dict.fromkeys(("", "~", "null", "Null", "NULL")),
    **dict.fromkeys((".nan", ".NaN", ".NAN"), math.nan),
    **{
        f"{sign}.{word}": float(sign + word)
        for sign in ("", "+", "-")
        for word in ("inf", "Inf", "INF")
    },
}

_FLAGS: Final = re.IGNORECASE | re.ASCII
_INTEGER: Final = re.compile(
    r"[-+]?(?:0x[\da-f]+|0o[0-7]+|0b[01]+|(?P<octal>0[0-7]*)|[1-9]\d{0,19})", _FLAGS
)
_FLOAT: Final = re.compile(r"[-+]?(?:\.\d++|\d++(?:\.\d*+)?)(?:e[-+]?\d+)?", _FLAGS)
_BETWEEN_DIGITS: Final = re.compile(r"(?<=\d)_(?=\d)")


def resolve_scalar(text: str) -> Scalar:
    """Return the value of an unquoted scalar."""
    if text in _WORDS:
        return _WORDS[text]
    if text[0] not in "+-.0123456789":
        return text
    digits = _BETWEEN_DIGITS.sub("", text) if text[0] == "." else text.replace("_", "")
    if found := _INTEGER.fullmatch(digits):
        whole = int(digits, 8 if found["octal"] else 0)
        if -(2**63) <= whole < (2**63 if text[0] == "+" else 2**64):
            return whole
    if _FLOAT.fullmatch(digits) and math.isfinite(number := parse_number(digits)):
        return number
    return text


def parse_number(text: str) -> int | float:
    """Parse a floating-point number; kubectl sends a whole one, such as `4.2e+09`, as integer."""
    number = float(text)
    return int(number) if number.is_integer() and abs(number) < 2**63 else number
