"""Recognizes typing mistakes in a line of `spec.addresses`, and suggests the corrected text.

Each correction is a function from text to text. It leaves other text unchanged, so all can be
applied to a line, in the order of `TYPOS`.
"""

from __future__ import annotations

import re
import unicodedata
from dataclasses import dataclass
from ipaddress import IPV4LENGTH, IPV6LENGTH, IPv4Network
from typing import TYPE_CHECKING, Final

from ferrolb.model import BadAddress, parse_address

if TYPE_CHECKING:
    from collections.abc import Callable

_IPV4: Final = r"\d+\.\d+\.\d+\.\d+"
_LETTERS: Final = str.maketrans("OolI", "0011")

_MAX_SWAPPED: Final = 1024
"""In a larger range that ends before it starts, a wrong digit is likelier than swapped ends."""

_ALIKE: Final = {
    "\u3002": ".",
    "\uff61": ".",
    "\u00b7": ".",
    "\u2212": "-",
    "\u2044": "/",
    "\u2215": "/",
}
"""Lookalikes of an address's punctuation that Unicode normalization does not replace."""

_IPV4_OCTETS: Final = 4


@dataclass(frozen=True, slots=True)
class Typo:
    """One kind of typo in a pool's address range: its description and its correction."""

    what: str
    correct: Callable[[str], str]


def plain(text: str) -> str:
    """Replace lookalike Unicode characters by ASCII, and remove invisible ones.

    Runs of white space are collapsed, because patterns are slow on them.
    """
    return re.sub(r"(\s)\s+", r"\1", "".join(_plain_character(char) for char in text))


def odd_characters(text: str) -> str:
    """Describe the first lookalike or invisible character in a text; "" if there is none."""
    odd = [char for char in dict.fromkeys(text) if _plain_character(char) != char]
    if not odd:
        return ""
    meant = _plain_character(odd[0])
    name = f"{unicodedata.name(odd[0], 'control character')} (U+{ord(odd[0]):04X})"
    instead = f' instead of "{meant}"' if meant.strip(' "') else ""
    return f"the character {name}{instead}" + (" and others like it" if odd[1:] else "")


def _plain_character(char: str) -> str:
    if char.isascii():
        return char if char.isprintable() or char.isspace() else ""
    match unicodedata.category(char):
        case "Cf" | "Cc" | "Mn":
            return ""
        case "Zs" | "Zl" | "Zp":
            return " "
        case "Pd":
            return "-"
        case "Pi" | "Pf":
            return '"'
        case "Nd":
            return str(unicodedata.decimal(char))
        case _:
            return _ALIKE.get(char, unicodedata.normalize("NFKC", char))


def _replace(pattern: str, by: str = "") -> Callable[[str], str]:
    compiled = re.compile(pattern, re.ASCII)
    return lambda text: compiled.sub(by, text)


def _prefix_length(text: str) -> str:
    """Write a netmask, or a wildcard mask as routers have it, as a prefix length."""
    found = re.fullmatch(rf"({_IPV4})(?:\s*/\s*|\s+)({_IPV4})", text, re.ASCII)
    if found is None:
        return text
    try:
        length = IPv4Network(f"0.0.0.0/{found[2]}").prefixlen
    except ValueError:
        return text
    return f"{found[1]}/{length}" if length else text


def _strip_leading_zeros(text: str) -> str:
    def shorten(found: re.Match[str]) -> str:
        return ".".join(part.lstrip("0") or "0" for part in found[0].split("."))

    return re.sub(r"(?<!\d)\d+(?:\.\d+)+", shorten, text, flags=re.ASCII)


def _pad_to_four_octets(text: str) -> str:
    """Write `10.1/16` as `10.1.0.0/16`, as long as the prefix covers no part that is missing."""
    found = re.fullmatch(r"(\d+(?:\.\d+){0,2})\.?/(\d{1,2})", text, re.ASCII)
    if found is None:
        return text
    parts = found[1].split(".")
    if int(found[2]) > 8 * len(parts):
        return text
    return ".".join([*parts, *["0"] * (_IPV4_OCTETS - len(parts))]) + f"/{found[2]}"


def _wildcard_to_prefix(text: str) -> str:
    """Write `192.168.1.x` as `192.168.1.0/24`."""
    found = re.fullmatch(r"(\d+(?:\.\d+){0,2})((?:\.[xX*])+)(?:/\d+)?", text, re.ASCII)
    if found is None:
        return text
    parts = found[1].split(".")
    anything = found[2].count(".")
    if len(parts) + anything != _IPV4_OCTETS:
        return text
    return f"{found[1]}{'.0' * anything}/{8 * len(parts)}"


def _digits(text: str) -> str:
    """Write the letters O, l and I as the digits that they look like, among digits."""
    if not re.fullmatch(r"(?=.*\d)(?=.*\.)[\dOolI./\s-]+", text, re.ASCII):
        return text
    return text.translate(_LETTERS)


def _complete_range_end(text: str) -> str:
    """Write `192.168.1.10-20` as `192.168.1.10-192.168.1.20`."""
    start, _, end = (part.strip() for part in text.partition("-"))
    if re.fullmatch(_IPV4, start, re.ASCII) and re.fullmatch(r"\.?\d+(\.\d+){0,2}", end, re.ASCII):
        parts = end.lstrip(".").split(".")
        return f"{start}-{'.'.join([*start.split('.')[: _IPV4_OCTETS - len(parts)], *parts])}"
    if "::" in start and re.fullmatch(r":{0,2}[0-9A-Fa-f]{1,4}", end, re.ASCII):
        return f"{start}-{start.rpartition(':')[0]}:{end.lstrip(':')}"
    return text


def reversed_span(text: str) -> int:
    """Return by how many addresses a range ends before it starts; 0 for any other text."""
    left, _, right = text.partition("-")
    start = parse_address(left.strip())
    end = parse_address(right.strip())
    if isinstance(start, BadAddress) or isinstance(end, BadAddress) or start.version != end.version:
        return 0
    return max(int(start) - int(end), 0)


def _swap_reversed_ends(text: str) -> str:
    start, _, end = (part.strip() for part in text.partition("-"))
    may_lack_digit = len(end) < len(start)
    is_swapped = 0 < reversed_span(text) < _MAX_SWAPPED and not may_lack_digit
    return f"{end}-{start}" if is_swapped else text


def _add_host_prefix_length(text: str) -> str:
    if "-" in text or "/" in text:
        return text
    return f"{text}/{IPV6LENGTH if ':' in text else IPV4LENGTH}"


TYPOS: Final = (
    Typo("quotes inside the text", _replace("[\"'`]")),
    Typo("a comment inside the text", _replace(r"\s*#.*")),
    Typo('the "- " of a list inside the text', _replace(r"^\s*-\s+")),
    Typo("a comma or semicolon at the end", _replace(r"[\s,;]*[,;]\s*$")),
    Typo('a "," instead of a "."', _replace(r"(?<=\d),(?=\d)", ".")),
    Typo("a scheme as of a URL", _replace(r"^\s*[A-Za-z][A-Za-z0-9+.]*://")),
    Typo('a "\\" instead of a "/"', _replace(r"\\", "/")),
    Typo("a letter that looks like a digit", _digits),
    Typo("a port", _replace(rf"(?<=\]):\d+|(?<![:\d.])({_IPV4}):\d+", r"\1")),
    Typo("brackets", _replace(r"[\[\](){}]")),
    Typo("a zone", _replace(r"%[^/\s-]*")),
    Typo("a netmask instead of a prefix length", _prefix_length),
    Typo(
        'a "/" between two addresses',
        _replace(rf"^\s*({_IPV4})\s*/\s*(?!255|0)({_IPV4})", r"\1-\2"),
    ),
    Typo('no "-" between its two ends', _replace(r"\s*(?:\.{2,}|~|[-=]+>|\bto\b|_|--+)\s*", "-")),
    Typo("white space at the start", str.lstrip),
    Typo("white space at the end", str.rstrip),
    Typo("white space inside", _replace(r"\s+")),
    Typo("a placeholder for any number", _wildcard_to_prefix),
    Typo("leading zeros", _strip_leading_zeros),
    Typo("an address of fewer than four parts", _pad_to_four_octets),
    Typo("a prefix length in a range", _replace(r"/\d+(?=\s*-)|(-[^-/]+)/\d+\s*$", r"\1")),
    Typo("a range with a shortened end", _complete_range_end),
    Typo("a range that ends before it starts", _swap_reversed_ends),
    Typo("no prefix length", _add_host_prefix_length),
)
"""The known typing mistakes. Order matters: some show only once earlier ones are corrected."""
