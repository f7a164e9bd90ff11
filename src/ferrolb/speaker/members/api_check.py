"""Checks whether this speaker can reach the API server, and so has current cluster data.

The check is needed when a watch fails, or speakers disagree on which node should have an address.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final, Protocol

from ferrolb.platform.kube import NODES, ApiError, ListOptions
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from ferrolb.platform.kube import ApiClient

ANSWER_S: Final = 3.0
"""The timeout of the request that tests whether the API server is reachable.

Watches are too slow for this test: they need half a minute to notice a silent server.
"""

PAUSE_S: Final = 2.0
"""Seconds between two tests of an unreachable API server."""

RESUME_S: Final = 6.0
"""The delay in reporting that the API server is back.

Watches reconnect within 5 s, so they have resumed when the server is reported as reachable.
"""

REST_S: Final = 1.0
"""The least time between two tests of a reachable API server."""


class _Result(Protocol):
    def __call__(self, *, is_reachable: bool) -> None: ...


class ApiCheck:
    """Tests on demand whether the API is reachable; after a failure, until it answers again."""

    def __init__(self, client: ApiClient, result: _Result) -> None:
        self._client = client
        self._result = result
        self._is_asked = asyncio.Event()

    def ask(self) -> None:
        """Schedule a test of whether the API server is reachable."""
        self._is_asked.set()

    async def run(self) -> None:
        """Test the API after each `ask`, and report the result, until cancelled."""
        while await self._is_asked.wait():
            self._is_asked.clear()
            if not await self._is_reachable():
                get_logger().warning("the API cannot be reached: other speakers may take addresses")
                self._result(is_reachable=False)
                while not await self._is_reachable(after_s=PAUSE_S):
                    pass
                await asyncio.sleep(RESUME_S)
            self._result(is_reachable=True)
            await asyncio.sleep(REST_S)

    async def _is_reachable(self, *, after_s: float = 0.0) -> bool:
        await asyncio.sleep(after_s)
        try:
            async with asyncio.timeout(ANSWER_S):
                await self._client.list_page(NODES.path(None), ListOptions(limit=1))
        except ApiError, TimeoutError:
            return False
        return True
