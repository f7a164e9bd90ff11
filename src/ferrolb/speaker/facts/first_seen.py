"""Remembers since when something has been observed without interruption."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping


class FirstSeen[K, T]:
    """Given a series of sets of keys, remembers since when each key has been in all of them."""

    def __init__(self) -> None:
        self._since: dict[K, T] = {}

    def observe(self, keys: Iterable[K], now: T) -> Mapping[K, T]:
        """Return since when each of these keys is present, and forget all others."""
        self._since = {key: self._since.get(key, now) for key in keys}
        return self._since
