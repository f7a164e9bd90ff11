"""Credentials that change over time: a token's file, or the answer of a plugin or provider."""

from __future__ import annotations

import asyncio
import time
from contextlib import contextmanager
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final, override

import httpx2

from ferrolb.platform.kube.decoding.yaml_documents import decode_text
from ferrolb.platform.kube.errors import ConfigError, CredentialsError
from ferrolb.platform.kube.login.client_tls import REREAD_S
from ferrolb.platform.kube.login.kubeconfig import read_small_file
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    import ssl
    from collections.abc import AsyncGenerator, Awaitable, Callable, Generator, Iterator, Sequence
    from pathlib import Path

    from ferrolb.platform.kube.login.client_tls import Certificate
    from ferrolb.platform.kube.login.exec_plugin import Credentials

PLUGIN_REST_S: Final = 5.0
"""The least time between two runs of a credential plugin. Without it, every retry of a watch
would run the plugin while its credentials are refused or seem expired."""

TIME_LIMITS: Final = "ferrolb.time_limits"
"""The key in a request's extensions for its time-outs, which pause while a person logs in."""

_UNAUTHORIZED: Final = 401


class TokenAuth(httpx2.Auth):
    """Authenticates requests with a fixed bearer token."""

    def __init__(self, token: str) -> None:
        self._token = token

    @override
    def auth_flow(self, request: httpx2.Request) -> Generator[httpx2.Request, httpx2.Response]:
        request.headers["authorization"] = _bearer(self._token)
        yield request


class TokenFileAuth(httpx2.Auth):
    """A token in a file that is renewed externally, as kubelet does for every Pod.

    It is read every minute, and at once when the server refuses it.
    """

    def __init__(self, path: Path, *, clock: Callable[[], float] = time.monotonic) -> None:
        self._path = path
        self._clock = clock
        self._token = ""
        self._due = 0.0

    @override
    def auth_flow(self, request: httpx2.Request) -> Generator[httpx2.Request, httpx2.Response]:
        if not self._token or self._clock() >= self._due:
            self._read()
        refused = self._token
        request.headers["authorization"] = _bearer(refused)
        response = yield request
        if response.status_code != _UNAUTHORIZED:
            return
        self._read()
        if self._token != refused:
            request.headers["authorization"] = _bearer(self._token)
            yield request

    def _read(self) -> None:
        self._due = self._clock() + REREAD_S
        try:
            token = decode_text(read_small_file(self._path)).strip()
        except OSError as error:
            if not self._token:
                raise CredentialsError(f"token file {self._path}: {error.strerror}") from error
            # the one we have may still be valid
            get_logger().warning("token not renewed", file=str(self._path), error=error.strerror)
            return
        if not token:
            raise CredentialsError(f"token file {self._path} is empty")
        self._token = token


class PluginAuth(httpx2.Auth):
    """Authenticates with a kubeconfig credential plugin, rerun when its result expires or fails.

    Concurrent requests share one run of the plugin. With `is_attended`, the plugin may wait for a
    person to log in, so the requests' timeouts are paused while it runs.

    `new_context` is called for each request, and must return the same object until a change.
    """

    def __init__(
        self,
        run: Callable[[], Awaitable[Credentials]],
        new_context: Callable[[Certificate | None], ssl.SSLContext] | None,
        *,
        now: Callable[[], datetime] = lambda: datetime.now(UTC),
        is_attended: bool = False,
    ) -> None:
        self._is_attended = is_attended
        self._run = run
        self._new_context = new_context
        self._now = now
        self._credentials: Credentials | None = None
        self._running: asyncio.Task[Credentials] | None = None

    def context(self) -> ssl.SSLContext | None:
        """Return the TLS context for new connections, with the latest client certificate."""
        shown = None if self._credentials is None else self._credentials.certificate
        return None if self._new_context is None else self._new_context(shown)

    async def aclose(self) -> None:
        """End the plugin if it runs."""
        if self._running is not None:
            self._running.cancel()
            await asyncio.wait({self._running})

    @override
    async def async_auth_flow(
        self, request: httpx2.Request
    ) -> AsyncGenerator[httpx2.Request, httpx2.Response]:
        credentials = self._credentials
        limits = request.extensions.get(TIME_LIMITS, ()) if self._is_attended else ()
        if credentials is None or credentials.is_expired(now=self._now()):
            with _pause_timeouts(limits):
                credentials = await self._newer_credentials(credentials)
        _authorize(request, credentials)
        response = yield request
        if response.status_code != _UNAUTHORIZED:
            return
        with _pause_timeouts(limits):
            renewed = await self._newer_credentials(credentials)
        if renewed is not credentials:
            _authorize(request, renewed)
            yield request

    async def _newer_credentials(self, old: Credentials | None) -> Credentials:
        """Return credentials newer than `old`, running the credential plugin if there are none.

        Cancelling the caller does not stop the plugin, because the next request needs its result.
        """
        if self._credentials is not None and self._credentials is not old:
            return self._credentials
        if self._running is None:
            self._running = asyncio.create_task(self._renew(), name="credential plugin")
            self._running.add_done_callback(self._on_done)
        return await asyncio.shield(self._running)

    async def _renew(self) -> Credentials:
        credentials = await self._run()
        if self._new_context is not None:
            try:
                self._new_context(credentials.certificate)
            except ConfigError as error:
                raise CredentialsError(f"the plugin's answer: {error}") from error
        self._credentials = credentials
        return credentials

    def _on_done(self, task: asyncio.Task[Credentials]) -> None:
        if not task.cancelled():
            task.exception()  # now it is retrieved, should no task wait any more
        asyncio.get_running_loop().call_later(PLUGIN_REST_S, self._forget)

    def _forget(self) -> None:
        self._running = None


@contextmanager
def _pause_timeouts(limits: Sequence[asyncio.Timeout]) -> Iterator[None]:
    """Suspend a request's time-outs during the block, in which a person may be logging in."""
    loop = asyncio.get_running_loop()
    left = [
        (limit, when - loop.time())
        for limit in limits
        if (when := limit.when()) and not limit.expired()
    ]
    for limit, _ in left:
        limit.reschedule(None)
    try:
        yield
    finally:
        for limit, left_s in left:
            limit.reschedule(loop.time() + left_s)


def _authorize(request: httpx2.Request, credentials: Credentials) -> None:
    if credentials.token:
        request.headers["authorization"] = _bearer(credentials.token)


def _bearer(token: str) -> str:
    """Return the header's value. The HTTP library would quote an invalid one in its error."""
    value = f"Bearer {token}".strip()
    if not (value.isascii() and value.isprintable()):
        raise CredentialsError(
            "the token has a line break, or another character that none can have"
        )
    return value
