"""Caches which host has a MAC address, because asking the kernel takes a millisecond."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.platform.clock import now

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.model import MacAddress


MAX_KNOWN: Final = 256
"""MAC addresses remembered at a time: a host can make up any number."""


class MacCache[T]:
    """Caches a lookup by MAC address for up to `keep_s` seconds."""

    def __init__(self, look_up: Callable[[MacAddress], T], *, keep_s: float) -> None:
        self._look_up = look_up
        self._keep_s = keep_s
        self._known: dict[MacAddress, T] = {}
        self._until = float("-inf")

    def get(self, mac: MacAddress) -> T:
        """Return the lookup's result for a MAC address, from the cache if it is recent."""
        if now() >= self._until or len(self._known) >= MAX_KNOWN:
            self._known.clear()
            self._until = now() + self._keep_s
        if mac not in self._known:
            self._known[mac] = self._look_up(mac)
        return self._known[mac]
