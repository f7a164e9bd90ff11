"""Parses `ferrolb.io/reserve`, which keeps addresses of a pool for Services by name."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.diagnosis import explain_address
from ferrolb.decisions.config.slips import plain
from ferrolb.model import (
    MAX_ADDRESS_COUNT,
    BadAddress,
    PoolRanges,
    Reservation,
    ServiceKey,
    parse_address,
    quote_short,
)

if TYPE_CHECKING:
    from ferrolb.model import IPAddress, Pool

MAX_RESERVATIONS: Final = 4_000
"""Most Services in one pool's annotation. At 64 bytes a line, they fill the 256 KiB that the API
server allows for an object's annotations."""

_LABEL: Final = r"([a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?)"
_SERVICE: Final = re.compile(rf"{_LABEL}\s?/\s?{_LABEL}")


def read_reservations(text: str) -> tuple[Reservation, ...] | str:
    """Parse the annotation, or return its first error. Lines for the same Service add up."""
    found: dict[ServiceKey, tuple[IPAddress, ...]] = {}
    for number, written in enumerate(text.splitlines(), start=1):
        if not (line := plain(written).partition("#")[0].strip()):
            continue
        read = _read_line(line)
        if isinstance(read, str):
            return f"line {number}: {read}"
        key = read.service
        ips = found[key] = tuple(dict.fromkeys((*found.get(key, ()), *read.ips)))
        ipv4 = sum(ip.version == 4 for ip in ips)
        if max(ipv4, len(ips) - ipv4) > MAX_ADDRESS_COUNT:
            return (
                f"line {number}: {key} has more addresses of one family than the limit of "
                f"{MAX_ADDRESS_COUNT}; remove some"
            )
        if len(found) > MAX_RESERVATIONS:
            return f"it names more Services than the limit of {MAX_RESERVATIONS}; split the pool"
    return tuple(Reservation(key, ips) for key, ips in found.items())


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
    ranges, inside, outside = PoolRanges(pool), [], []
    for line in pool.rules.reservations:
        located = {ip: ip if ip in ranges else ranges.renumbered(ip) for ip in line.ips}
        if ips := tuple(dict.fromkeys(ip for ip in located.values() if ip is not None)):
            inside.append(Reservation(line.service, ips))
        if missing := tuple(ip for ip, found in located.items() if found is None):
            outside.append(Reservation(line.service, missing))
    return tuple(inside), outside
