"""The order in which people expect names and addresses: by the value of their numbers."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from ferrolb.model import BadAddress, parse_address

_NUMBER: Final = re.compile(r"([0-9]{1,18})")


@lru_cache(maxsize=8192)  # each node's name is sorted again for each of its Services
def natural(text: str) -> tuple[str | int, ...]:
    """Return a key that sorts `n2` before `n10`."""
    return tuple(int(part) if odd % 2 else part for odd, part in enumerate(_NUMBER.split(text)))


def address_order(address: str) -> tuple[int, int]:
    """Return a key that sorts `10.0.0.8` before `10.0.0.100`, and IPv4 before IPv6."""
    ip = parse_address(address)
    return (0, 0) if isinstance(ip, BadAddress) else (ip.version, int(ip))
