"""Parses `ferrolb.io/reserve`, which keeps addresses of a pool for Services by name.

A line is `namespace/name = addresses`; case, spaces, blank lines and comments do not matter. A
Service that is listed repeatedly gets the addresses of all its lines, or as many of a family as its
`address-count` says. An unreadable line keeps its last valid version; without one, its Service
stays pending. An IPv6 address outside the pool gets the pool's prefix, and any other is ignored. If
two pools list a Service, the older one's reservation applies.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.diagnosis import explain_address
from ferrolb.decisions.config.typos import plain
from ferrolb.model import (
    MAX_ADDRESS_COUNT,
    UNKNOWN_NAMESPACE,
    BadAddress,
    PoolRanges,
    Reservation,
    ServiceKey,
    parse_address,
    quote_short,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ferrolb.model import Pool

MAX_RESERVATIONS: Final = 4_000
"""Most Services in one pool's annotation. At 64 bytes a line, they fill the 256 KiB that the API
server allows for an object's annotations."""

_LABEL: Final = r"([a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?)"
_SERVICE: Final = re.compile(rf"{_LABEL}\s?/\s?{_LABEL}")
_ENTRY: Final = re.compile(rf"\b{_SERVICE.pattern}\s?=\s?[0-9a-f]{{1,4}}[.:]")


def read_reservations(
    text: str, last: Sequence[Reservation] = ()
) -> tuple[tuple[Reservation, ...], list[str]]:
    """Parse each line by itself; return the reservations, and an error for each bad line.

    Lines for the same Service add up. The Service of a bad line keeps what it has in `last`, the
    previous result; if it has nothing there, its reservation is marked as unreadable.
    """
    found: dict[ServiceKey, Reservation] = {}
    bad_lines = []
    errors = []
    for number, written in enumerate(text.splitlines(), start=1):
        line = plain(written).partition("#")[0].strip()
        if line and (error := _add_line(line, found)):
            bad_lines.append(line)
            errors.append(f"line {number}: {error}")
    if bad_lines:
        valid = [line for line in last if not line.is_unreadable]
        meant = list(_guess_reservations(bad_lines, valid))
        is_garbage = not found and all(
            line.service.namespace == UNKNOWN_NAMESPACE for line in meant
        )
        found |= {line.service: line for line in (valid if is_garbage and valid else meant)}
    return tuple(found.values()), errors


def write_reservations(lines: Iterable[Reservation]) -> str:
    """Return an annotation with the readable ones of these reservations."""
    return "".join(
        f"{line.service}={','.join(map(str, line.ips))}\n"
        for line in lines
        if not line.is_unreadable
    )


def is_folded(text: str) -> bool:
    """Return whether a comment has swallowed reservations, because YAML has joined the lines.

    A line that is commented out does not count, nor does a note between intact lines.
    """
    lines = [plain(line).lower().partition("#") for line in text.strip().splitlines()]
    # folding leaves a line break only where the YAML has a blank line
    may_be_note = len(lines) > 1 and any(content.strip() for content, _, _ in lines)
    for _, _, comment in lines:
        starts = [found.start() for found in _ENTRY.finditer(comment.lstrip("# "))]
        if len(starts) > 1 or (any(starts) and not may_be_note):
            return True
    return False


def _add_line(line: str, found: dict[ServiceKey, Reservation]) -> str:
    """Add a line's addresses to its Service's; return what is wrong with the line instead."""
    if isinstance(read := _read_line(line), str):
        return read
    key = read.service
    if key not in found and len(found) >= MAX_RESERVATIONS:
        return f"it names more Services than the limit of {MAX_RESERVATIONS}; split the pool"
    ips = tuple(dict.fromkeys((*found.get(key, read).ips, *read.ips)))
    ipv4 = sum(ip.version == 4 for ip in ips)
    if max(ipv4, len(ips) - ipv4) > MAX_ADDRESS_COUNT:
        return (
            f"{key} has more addresses of one family than the limit of {MAX_ADDRESS_COUNT}; "
            "remove some"
        )
    found[key] = Reservation(key, ips)
    return ""


def _guess_reservations(
    bad_lines: Iterable[str], last: Sequence[Reservation]
) -> Iterator[Reservation]:
    """Yield what stands in for bad lines, by the names and addresses that are legible in them."""
    by_service = {line.service: line for line in last}
    by_address = {ip: line for line in last for ip in line.ips}
    for text in bad_lines:
        words = re.findall(r"[\w./:-]+", re.sub(r"\s?/\s?", "/", text.lower()))
        parsed = (parse_address(word.partition("/")[0]) for word in words)
        ips = tuple(ip for ip in parsed if not isinstance(ip, BadAddress))
        names = (_SERVICE.fullmatch(word.partition(":")[0]) for word in words)
        keys = [ServiceKey(*name.groups()) for name in names if name]
        keys = keys or [by_address[ip].service for ip in ips if ip in by_address]
        if not keys and (labels := re.findall(_LABEL, re.split("=|: ", text.lower())[0])):
            keys = [ServiceKey(UNKNOWN_NAMESPACE, labels[-1])]
        for key in keys:
            yield by_service.get(key) or Reservation(key, ips, is_unreadable=True)
            ips = () if key not in by_service else ips  # once is enough to keep them from others


def _read_line(line: str) -> Reservation | str:
    name, _, listed = line.partition("=")
    if "=" in listed:
        return 'it has more than one "="; give each Service a line, in YAML after "|" and not ">"'
    if not (items := re.findall(r"[^\s,;]+", listed)):
        return f"{quote_short(line)} is not of the form namespace/name = address"
    if (service := _SERVICE.fullmatch(name.strip().lower())) is None:
        return f"{quote_short(name.strip())} does not name a Service; write namespace/name"
    ips = []
    for item in dict.fromkeys(items):
        if isinstance(ip := parse_address(item), BadAddress):
            is_range = "-" in item or "/" in item
            cause = "list single addresses, without a length" if is_range else explain_address(item)
            return f"{quote_short(item)}: {cause}"
        ips.append(ip)
    return Reservation(ServiceKey(*service.groups()), tuple(ips))


def locate_reservations(pool: Pool) -> tuple[tuple[Reservation, ...], list[Reservation]]:
    """Return the reservations in effect, and the written addresses that the pool does not have.

    An IPv6 address with another prefix stands for the pool's address with the same last 64 bits.
    """
    ranges = PoolRanges(pool)
    inside = []
    outside = []
    for line in pool.rules.reservations:
        located = {ip: ip if ip in ranges else ranges.renumbered(ip) for ip in line.ips}
        if ips := tuple(dict.fromkeys(ip for ip in located.values() if ip is not None)):
            inside.append(replace(line, ips=ips))
        if missing := tuple(ip for ip, found in located.items() if found is None):
            outside.append(Reservation(line.service, missing))
    return tuple(inside), outside
