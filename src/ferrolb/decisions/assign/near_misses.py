"""Finds lines of `ferrolb.io/reserve` that name no Service, but nearly name one."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.ipam import RuleViolation
from ferrolb.model import PoolRule, quote

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ferrolb.model import PoolSet, ServiceKey

_MIN_LETTERS: Final = 3
"""Shorter names all resemble each other."""


def find_near_misses(pools: PoolSet, services: Collection[ServiceKey]) -> Iterator[RuleViolation]:
    """Yield each unused line that has the wrong namespace for a Service, or a typing error."""
    unused = {key for key in pools.reserved if key not in services}
    namespaces = {key.namespace for key in unused}
    lines = {variant: key for key in sorted(unused) for variant in _variants(key, namespaces)}
    for key in sorted(services) if unused else ():
        if key in pools.reserved:
            continue
        for line in map(lines.get, _variants(key, namespaces)):
            if line is not None and line in unused and not _are_numbered(line.name, key.name):
                unused.remove(line)
                yield RuleViolation(
                    pool=pools.reserved[line].pool,
                    rule=PoolRule.RESERVE,
                    services=(key,),
                    detail=f"a line names {quote(line)}, which is no LoadBalancer Service; if it "
                    f"means {quote(key)}, correct it and create that Service again",
                )


def _variants(key: ServiceKey, namespaces: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yield a name without its namespace, turned round, and without each of its letters.

    Two names have one in common if a letter is missing, wrong, or swapped with the next. So no
    name is compared with every other.
    """
    namespace, name = key
    yield "", name
    yield "", "/".join(sorted(key))
    if namespace in namespaces and len(name) >= _MIN_LETTERS:
        yield from ((namespace, name[:at] + name[at + 1 :]) for at in range(len(name) + 1))


def _are_numbered(name: str, other: str) -> bool:
    """Return whether two names differ only by numbers, as `web-1` and `web-2` do on purpose."""
    return name != other and re.sub(r"\d", "", name) == re.sub(r"\d", "", other)
