"""Pauses reconciliation after a lost connection, until the controller has listed again.

The API server may have been restored from a backup meanwhile. Services may then hold addresses that
the engine considers free.

A server that vanishes without closing its connection is given up only after 16 to 24 s, but from
10 s on, requests take a new connection and can reach a restored server. So a silent connection
stops writes too. HTTP/1.1 has no pings; there, only a write without an answer shows the silence.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

from ferrolb.platform.kube import ConflictError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ferrolb.platform.kube import ApiClient, Cache, Follower


class Checks:
    """Blocks assignments until the caches have been listed again after a lost connection."""

    def __init__(
        self, client: ApiClient, caches: Sequence[Cache[Any]], on_checked: Callable[[], None]
    ) -> None:
        """Create a gate that blocks assignments while `caches` are relisted after an outage.

        `on_checked` is called once all caches are relisted, before assignments resume.
        """
        self._client = client
        self._caches = caches
        self._on_checked = on_checked
        self._checked = asyncio.Event()
        self._checked.set()
        self._needs_list = asyncio.Event()
        self.losses = 0
        """How often the connection to the API server was lost."""
        for cache in caches:
            cache.subscribe_to_checks(self._update)

    def on_unanswered(self) -> None:
        """Count a write without an answer as a lost connection, unless the watches have done so."""
        if any(cache.is_checked for cache in self._caches):
            self._needs_list.set()
            self._update()

    async def run(self, follower: Follower) -> None:
        """List again after each write without an answer, until cancelled."""
        while await self._needs_list.wait():
            await follower.list_again(self._caches)
            self._needs_list.clear()
            self._update()

    async def wait(self) -> None:
        """Wait until the caches are relisted after a lost API connection; else return at once."""
        while not self._checked.is_set():
            await self._checked.wait()

    def require_unchanged(self, losses: int) -> None:
        """Refuse a write if the API connection is silent, or was lost since it was decided.

        `losses` is the value that `self.losses` had at the time of the decision.

        Raises:
            ConflictError: the decision has to be made again.
        """
        if losses != self.losses:
            raise ConflictError("the connection was lost since this was decided", code=409)
        if self._client.has_silent_connection:
            raise ConflictError("this was decided from watches that are silent", code=409)

    def _update(self) -> None:
        is_listed = not self._needs_list.is_set()
        is_checked = is_listed and all(cache.is_checked for cache in self._caches)
        if is_checked == self._checked.is_set():
            return
        if is_checked:
            self._on_checked()
            self._checked.set()
        else:
            self.losses += 1
            self._checked.clear()
