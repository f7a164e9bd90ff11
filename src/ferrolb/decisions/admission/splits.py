"""Warns of a pool that contains only some of a Service's addresses."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.config import ConfigurationObjects
from ferrolb.decisions.ipam import Allocator
from ferrolb.model import BadAddress, parse_address, quote_some

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.model import Json, ServiceKey


def split_warnings(kind: str, new: Json, assigned: Mapping[ServiceKey, Sequence[str]]) -> list[str]:
    """Return a warning if the object is a pool that has only some of a Service's addresses."""
    objects = ConfigurationObjects.by_kind(lambda wanted: [new] if wanted == kind else ())
    if not (assigned and (objects.pools or objects.legacy_pools)):
        return []
    allocator = Allocator()
    allocator.set_pools(objects.load_pools().pools)
    divided = []
    for key, texts in assigned.items():
        ips = (ip for ip in map(parse_address, texts) if not isinstance(ip, BadAddress))
        if len({allocator.is_uncovered([ip]) for ip in ips}) > 1:
            divided.append(key)
    if not divided:
        return []
    return [
        f"spec.addresses: this pool has only some addresses of {quote_some(sorted(divided))}. A "
        "Service keeps those of one pool and loses the others; `ferrolb plan` shows which"
    ]
