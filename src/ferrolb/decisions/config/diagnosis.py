"""Why an address or a line of `spec.addresses` cannot be read, and what to write instead.

MetalLB refuses such a line by quoting it; most mistakes cannot be seen in a quote.
"""

from __future__ import annotations

import re
from functools import lru_cache
from ipaddress import IPV4LENGTH, IPV6LENGTH
from itertools import takewhile
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.addresses import BadEntry, parse_entry
from ferrolb.decisions.config.typos import TYPOS, Typo, odd_characters, plain, reversed_span
from ferrolb.model import BadAddress, abbreviate, parse_address, quote

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.model import AddressEntry, IPNetwork

MAX_EXPLAINED_CHARS: Final = 1024
"""Longest line of `spec.addresses` that is searched for typing mistakes, about thirty ranges.

Some twenty patterns scan it.
"""

_SHORT_CHARS: Final = 40
"""Most characters of an invalid address line that an error message quotes."""

_SHOWN: Final = 3
"""Most address ranges that a message lists when one line of `spec.addresses` has several."""

_PLACEHOLDER: Final = re.compile(
    r"\{\{.*?(?:\}\}|$)|\$\{?\w+\}?|\$\(\w+\)|<[^<>]*>|__\w+?__|%\w+%", re.DOTALL
)
_NAME: Final = re.compile(r"(?=.*[g-z])[a-z0-9_]([a-z0-9_.-]*[a-z0-9_])?\.?", re.IGNORECASE)
_DOTTED: Final = re.compile(r"(?<!\d)\d+(?:\.\d+)+", re.ASCII)
_USUAL: Final = "write a prefix like 192.168.1.0/24 or a range like 192.168.1.10-192.168.1.20"
_ONE_ADDRESS: Final = "write an address like 192.168.1.10 or 2001:db8::10"
_NO_VALUE: Final = frozenset({"", "null", "nil", "none", "~", "auto", "dhcp", "true", "false"})
"""What people and templates write for "no particular address"."""


@lru_cache(maxsize=1024)
def explain_line(text: str) -> str:
    """Return why a line of a pool's `spec.addresses` is invalid; "" if no cause is found."""
    if not text.strip():
        return f"it is empty; {_USUAL}"
    if not any(char.isalnum() for char in text):
        return ""
    if len(text) > MAX_EXPLAINED_CHARS:
        return f"it is too long for one entry; {_USUAL}"
    if placeholder := explain_placeholder(text):
        return f"{placeholder}; write an address"
    typed = plain(text)
    if entries := _split_ranges(typed):
        shown = [*entries[:_SHOWN], *(["..."] if len(entries) > _SHOWN else [])]
        return f"it has {len(entries)} entries in one; list each by itself: {', '.join(shown)}"
    typos, corrected = _repair(typed)
    if _is_valid(corrected):
        odd = odd_characters(text)
        wrong = [*([odd] if odd else []), *(typo.what for typo in typos)]
        return f"it has {' and '.join(wrong)}; write {corrected}"
    return _explain_unmendable(typed.strip())


def explain_placeholder(text: str) -> str:
    """Return a sentence about the template placeholder in a text; "" if it has none."""
    found = _PLACEHOLDER.search(text[:MAX_EXPLAINED_CHARS])
    return f"{_shorten(found[0])} is a placeholder that nothing has filled in" if found else ""


def intended_prefixes(line: str) -> list[IPNetwork]:
    """Guess the prefixes that an invalid line of `spec.addresses` means; for messages only."""
    entries = _guess_entries(line) if len(line) <= MAX_EXPLAINED_CHARS else ()
    return [prefix for entry in entries for prefix in entry.prefixes]


def explain_address(text: str, *, is_list: bool = False) -> str:
    """Return why a text is not an address, or with `is_list` not a comma-separated list of them."""
    if len(text) > MAX_EXPLAINED_CHARS:
        return f"it is too long; {_ONE_ADDRESS}"
    return _explain_address(text, is_list=is_list)


@lru_cache(maxsize=1024)
def _explain_address(text: str, *, is_list: bool) -> str:
    if placeholder := explain_placeholder(text):
        return f"{placeholder}; write an address"
    typed = plain(text)
    bare = typed.strip(" \t\r\n\"'`[],;")
    if bare.lower() in _NO_VALUE:
        return f"it contains no address; remove it, or {_ONE_ADDRESS}"
    entries = _guess_entries(text)
    if not entries:
        return _unmendable_address(bare)
    meant = [re.split(r"[-/]", entry.text)[0] for entry in entries]
    if any("-" in entry.text for entry in entries):
        return f"it is a range; write one address, such as {meant[0]}"
    if len(meant) > 1 and not is_list:
        return f"it has {len(meant)} addresses; write only one"
    if len(meant) > len({":" in address for address in meant}):
        return f"it has {len(meant)} addresses; write one, or one IPv4 and one IPv6 address"
    wrong = [odd_characters(text), *_address_typos(typed, is_several=len(meant) > 1)]
    mistakes = " and ".join(dict.fromkeys(filter(None, wrong))) or "a wrong or extra separator"
    return f"it has {mistakes}; write {','.join(meant)}"


@lru_cache(maxsize=256)
def _guess_entries(text: str) -> tuple[AddressEntry, ...]:
    typed = plain(text)
    items = re.sub(r"(?m)^\s*-\s|[\[\]]", "", typed)
    parsed = map(parse_entry, _split_ranges(items) or [_repair(typed.lstrip(",; "))[1]])
    return tuple(entry for entry in parsed if not isinstance(entry, BadEntry))


def _address_typos(text: str, *, is_several: bool) -> list[str]:
    parts = re.split(r"[,;\s]+", text) if is_several else [text.lstrip(",;")]
    found = [
        typo.what
        for part in parts
        for typo in _repair(part)[0]
        if "prefix length" not in typo.what  # advice for pools, wrong for one address
    ]
    if re.search(r"(?<!/)/\s*\d|\s255\.", text):
        found.append("a prefix length or netmask")
    return found


def _unmendable_address(text: str) -> str:
    parts = (part.strip() for part in text.split(","))
    bad = next((part for part in parts if isinstance(parse_address(part), BadAddress)), text)
    host = re.sub(r"^\w+://|(:\d+)?(/.*)?$", "", bad)
    if _NAME.fullmatch(host):
        return f"{_shorten(host)} is a name, and host names are not resolved; {_ONE_ADDRESS}"
    found = _octet_problem(bad) or _ipv6_group_problem(bad) or "it is not an IP address"
    return f"{found}; {_ONE_ADDRESS}"


def _shorten(text: str) -> str:
    short = abbreviate(text, _SHORT_CHARS)
    return short if short.isprintable() else quote(short)


def _is_valid(text: str) -> bool:
    return not isinstance(parse_entry(text), BadEntry)


def _repair(text: str) -> tuple[list[Typo], str]:
    """Return the typing mistakes in an address range or prefix, and the corrected text."""
    typos, corrected = _apply(TYPOS, text)
    for typo in list(typos):
        others = [other for other in typos if other is not typo]
        if _apply(others, text)[1] == corrected:
            typos = others
    return typos, corrected


def _apply(typos: Sequence[Typo], text: str) -> tuple[list[Typo], str]:
    """Correct typos in an address range until it parses; return those found, and the new text."""
    found: list[Typo] = []
    is_valid = _is_valid(text)
    for typo in typos:
        if is_valid:
            break
        corrected = typo.correct(text)
        if corrected != text:
            found.append(typo)
            text = corrected
            is_valid = _is_valid(corrected)
    return found, "".join(text.split()) if is_valid else text


def _split_ranges(text: str) -> list[str]:
    """Split a line that holds several address ranges into corrected ones; else return none."""
    for separator in (r"[,;\r\n]+", r"[,;\s]+"):
        parts = [part for part in re.split(separator, text) if part.strip()]
        # an address and its netmask are no two entries
        if len(parts) > 1 and not parts[1].startswith("255."):
            corrected = list(takewhile(_is_valid, (_repair(part)[1] for part in parts)))
            if len(corrected) == len(parts):
                return corrected
    return []


def _explain_unmendable(text: str) -> str:
    for complaint in (
        _hostname_problem,
        _octet_problem,
        _range_problem,
        _prefix_length_problem,
        _ipv6_group_problem,
    ):
        if found := complaint(text):
            return found
    return _USUAL


def _hostname_problem(text: str) -> str:
    if not _NAME.fullmatch(text.partition("/")[0]):
        return ""
    return "it is a name, and a pool holds addresses; write the address itself"


def _octet_problem(text: str) -> str:
    for found in _DOTTED.finditer(text):
        parts = found[0].split(".")
        if len(parts) != 4:
            return f"{_shorten(found[0])} has {len(parts)} parts, an IPv4 address has 4"
        if too_large := [part for part in parts if len(part) > 3 or int(part) > 255]:
            return f"{_shorten(found[0])} has the part {_shorten(too_large[0])}, the largest is 255"
    return ""


def _range_problem(text: str) -> str:
    ends = text.split("-")
    if len(ends) > 2:
        return 'it has more than one "-"; list each range by itself'
    if len(ends) == 2 and not all(ends):
        return 'a range has an address on both sides of its "-"'
    if len(ends) == 2 and len({":" in end for end in ends}) == 2:
        return "one end is IPv4 and the other IPv6; list a range of each"
    if span := reversed_span(text):
        return (
            "it has a range that ends before it starts; look for a lost or wrong digit, or swap "
            f"its ends if you mean {span + 1:,} addresses"
        )
    return ""


def _prefix_length_problem(text: str) -> str:
    address, slash, length = text.partition("/")
    longest = IPV6LENGTH if ":" in address else IPV4LENGTH
    if not slash or not _is_valid(f"{address}/{longest}"):
        return ""
    return f"its prefix length is {_shorten(length) or 'missing'}, not a number from 0 to {longest}"


def _ipv6_group_problem(text: str) -> str:
    address = text.partition("/")[0]
    if address.count("::") > 1:
        return 'an IPv6 address has "::" once at most'
    if ":" in address and "::" not in address and address.count(":") != 7:
        return f'it has {address.count(":") + 1} groups, an IPv6 address has 8 or a "::"'
    return ""
