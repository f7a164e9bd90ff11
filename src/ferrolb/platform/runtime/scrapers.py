"""Serves metrics only to clients that RBAC authorizes, as MetalLB does since 0.16.

The API server is asked who owns a client's bearer token, and whether that user may `get` the path
`/metrics`. Its answers are cached, because scrapes come every few seconds and should also work
during an outage of the API server.
"""

from __future__ import annotations

import asyncio
import hashlib
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.platform import clock
from ferrolb.platform.kube import ApiError, ForbiddenError, may_get, review_token
from ferrolb.platform.runtime.pages import Page

if TYPE_CHECKING:
    from starlette.types import ASGIApp, Receive, Scope, Send

    from ferrolb.platform.kube import ApiClient

_PATH: Final = "/metrics"

_ALLOWED_S: Final = 60.0
"""How long a scraper's authorization is cached: a revoked right still works for so long."""

_ALLOWED_IN_OUTAGE_S: Final = 300.0
"""How long a cached authorization lasts while the API server is down; metrics matter most then."""

_REFUSED_S: Final = 10.0
"""How long a refusal is cached: a right that was just granted works after this time."""

_MAX_KNOWN: Final = 64
"""The most cached tokens, allowed and refused ones each; the oldest is dropped first."""

_MAX_QUESTIONS: Final = 4
"""The most concurrent token reviews, so that a flood of tokens does not flood the API server."""

_PATIENCE_S: Final = 5.0
"""Time limit for the API server's review of a scraper; Prometheus waits for 10 s."""

_UNAUTHORIZED: Final = Page(
    body=b"Unauthorized", status=401, headers=((b"www-authenticate", b"Bearer"),)
)


@dataclass(frozen=True, slots=True, kw_only=True)
class _CachedReview:
    refusal: Page | None
    """The error response for this scraper; None if it may read."""
    since: float


class ScrapersOnly:
    """ASGI middleware that passes on only the requests of authorized clients."""

    def __init__(self, app: ASGIApp, client: ApiClient) -> None:
        self._app = app
        self._client = client
        self._questions = asyncio.Semaphore(_MAX_QUESTIONS)
        self._allowed: dict[bytes, _CachedReview] = {}
        self._refused: dict[bytes, _CachedReview] = {}
        """The cached refusals of scrapers' tokens, by a hash of the token, the oldest first."""

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass a request on to the application, unless it asks for metrics without the right."""
        refusal = None
        if scope["path"].rstrip("/") == _PATH:
            token = _bearer_token(scope["headers"])
            refusal = await self._judge(token) if token else _UNAUTHORIZED
        if refusal is None:
            await self._app(scope, receive, send)
        else:
            await refusal.send(send)

    async def _judge(self, token: str) -> Page | None:
        """Return the error response for a token, or None if it may read the metrics."""
        key = hashlib.sha256(token.encode()).digest()
        now = clock.now()
        for known, lasting_s in ((self._allowed, _ALLOWED_S), (self._refused, _REFUSED_S)):
            verdict = known.get(key)
            if verdict is not None and now < verdict.since + lasting_s:
                return verdict.refusal
        try:
            async with asyncio.timeout(_PATIENCE_S), self._questions:
                refusal = await self._ask(token)
        except ForbiddenError as error:
            missing = "" if error.right is None else f": {error.right.verb} {error.right.resource}"
            return _unavailable_page(f"this program lacks a right{missing}")
        except ApiError, TimeoutError:
            verdict = self._allowed.get(key)
            if verdict is not None and now < verdict.since + _ALLOWED_IN_OUTAGE_S:
                return None
            return _unavailable_page("the API server does not answer")
        self._allowed.pop(key, None)
        self._refused.pop(key, None)
        _remember(
            self._allowed if refusal is None else self._refused,
            key,
            _CachedReview(refusal=refusal, since=now),
        )
        return refusal

    async def _ask(self, token: str) -> Page | None:
        user = await review_token(self._client, token)
        if user is None:
            return _UNAUTHORIZED
        if await may_get(self._client, user, _PATH):
            return None
        text = f"Authorization denied for user {user.username}: a role must allow get on {_PATH}"
        return Page(body=text.encode(), status=403)


def _remember(known: dict[bytes, _CachedReview], key: bytes, verdict: _CachedReview) -> None:
    if len(known) >= _MAX_KNOWN:
        del known[next(iter(known))]
    known[key] = verdict


def _unavailable_page(reason: str) -> Page:
    return Page(body=f"cannot check if you may read metrics: {reason}".encode(), status=503)


def _bearer_token(headers: list[tuple[bytes, bytes]]) -> str:
    """Return the token of a request, empty if there is none."""
    for name, value in headers:
        scheme, _, token = value.decode("latin-1").partition(" ")
        if name == b"authorization" and scheme.lower() == "bearer":
            return token.strip()
    return ""
