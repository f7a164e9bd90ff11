"""Parses durations: Go's syntax (`1m30s`) for MetalLB's fields, a looser one for annotations."""

from __future__ import annotations

import re
from decimal import Decimal
from typing import Final

from ferrolb.decisions.config.typos import plain

_UNITS: Final = {
    "ns": 1,
    "us": 10**3,
    "µs": 10**3,
    "μs": 10**3,
    "ms": 10**6,
    "s": 10**9,
    "m": 60 * 10**9,
    "h": 3600 * 10**9,
}
_PART: Final = re.compile(r"(\d+\.?\d*|\.\d+)(ns|us|µs|μs|ms|s|m|h)", re.ASCII)
_LIMIT: Final = 2**63
"""The bound of a Go duration in nanoseconds, a signed 64-bit number: 292 years."""
_MAX_CHARS: Final = 100

SECOND: Final = 10**9

_TYPED_UNITS: Final = _UNITS | {
    word: nanoseconds
    for words, nanoseconds in {
        "msec millisecond milliseconds": _UNITS["ms"],
        "sec secs second seconds": SECOND,
        "min mins minute minutes": _UNITS["m"],
        "hr hrs hour hours": _UNITS["h"],
        "d day days": 24 * _UNITS["h"],
        "w week weeks": 168 * _UNITS["h"],
    }.items()
    for word in words.split()
}
_TYPED_PART: Final = re.compile(r"(\d+\.?\d*|\.\d+)([a-zμ]+)", re.ASCII)


def read_seconds(text: str, *, needs_unit: bool = True) -> float | None:
    """Return the seconds of a time like `1d`, `10 min` or `1h 30m`; None if invalid or negative.

    Without `needs_unit`, a number at the end means seconds.
    """
    text = "".join(plain(text).lower().split()).removeprefix("+")
    if text == "0" or (not needs_unit and text[-1:].isdigit()):
        text += "s"
    if not text or len(text) > _MAX_CHARS or _TYPED_PART.sub("", text):
        return None
    parts = _TYPED_PART.findall(text)
    if any(unit not in _TYPED_UNITS for _, unit in parts):
        return None
    total = sum(int(Decimal(number) * _TYPED_UNITS[unit]) for number, unit in parts)
    return total / SECOND if total < _LIMIT else None


def parse_duration(text: str) -> int | None:
    """Parse a Go duration into nanoseconds; None if it is invalid."""
    sign = -1 if text.startswith("-") else 1
    rest = text[1:] if text[:1] in ("-", "+") else text
    if rest == "0":
        return 0
    if not rest or len(rest) > _MAX_CHARS or _PART.sub("", rest):
        return None
    total = sum(int(Decimal(number) * _UNITS[unit]) for number, unit in _PART.findall(rest))
    return sign * total if total < _LIMIT else None


def format_duration(nanoseconds: int) -> str:
    """Format nanoseconds as a Go duration, such as `1m30s`."""
    if nanoseconds < 0:
        return "-" + format_duration(-nanoseconds)
    for unit in ("ns", "µs", "ms"):
        if 0 < nanoseconds < 1000 * _UNITS[unit]:
            return f"{_format_decimal(nanoseconds, _UNITS[unit])}{unit}"
    minutes, rest = divmod(nanoseconds, _UNITS["m"])
    hours, minutes_left = divmod(minutes, 60)
    seconds = f"{_format_decimal(rest, SECOND)}s"
    if hours:
        return f"{hours}h{minutes_left}m{seconds}"
    return f"{minutes}m{seconds}" if minutes else seconds


def _format_decimal(value: int, unit: int) -> str:
    whole, fraction = divmod(value, unit)
    if not fraction:
        return str(whole)
    digits = len(str(unit)) - 1
    return f"{whole}.{fraction:0{digits}d}".rstrip("0")
