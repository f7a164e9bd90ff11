"""An API client that cannot change the cluster, whatever rights it has."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Final, override

from ferrolb.platform.kube import ApiClient

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    import httpx2

    from ferrolb.platform.kube import Access, ApiPath, WatchOptions


class ReadingClient(ApiClient):
    """A Kubernetes API client that sends only GET requests, with one optional exception.

    It may PATCH the URL path `summary`: the ConfigMap in which the observer publishes its results.
    """

    def __init__(self, access: Access, *, summary: ApiPath | None = None) -> None:
        super().__init__(access)
        self._summary = summary
        self.watched: Final[set[ApiPath]] = set()
        """The API server's URL paths on which this client has an open watch."""
        self._opened = asyncio.Event()

    async def next_watch(self) -> None:
        """Wait until this client opens its next watch on the API server."""
        self._opened.clear()
        await self._opened.wait()

    @override
    @asynccontextmanager
    async def stream_watch(
        self, path: ApiPath, options: WatchOptions
    ) -> AsyncIterator[AsyncIterator[bytes]]:
        async with super().stream_watch(path, options) as lines:
            self.watched.add(path)
            self._opened.set()
            try:
                yield lines
            finally:
                self.watched.discard(path)

    @override
    async def _open(self, request: httpx2.Request) -> httpx2.Response:
        method, path = request.method, self._api_path(request)
        if method != "GET" and (method, path) != ("PATCH", self._summary):
            raise PermissionError(f"the observer does not send {method} {path}")
        return await super()._open(request)
