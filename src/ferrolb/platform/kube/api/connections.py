"""Opens connections to the API server, directly or by a proxy, and sets the TLS server name."""

from __future__ import annotations

import asyncio
import socket
from typing import TYPE_CHECKING, Any, Final, override

import httpx2

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from httpcore2 import AsyncNetworkStream

    from ferrolb.platform.kube.login.access import Access

type _OnEvent = Callable[[str, dict[str, Any]], Awaitable[None]]
"""The HTTP library's trace callback, which gets each step of a request."""

_TCP_OPTIONS: Final = {
    "TCP_KEEPIDLE": 15,
    "TCP_KEEPALIVE": 15,  # macOS's name for it
    "TCP_KEEPINTVL": 5,
    "TCP_KEEPCNT": 3,
    "TCP_USER_TIMEOUT": 30_000,  # only on Linux
}

_KEEPALIVE: Final = (
    (socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1),
    *(
        (socket.IPPROTO_TCP, getattr(socket, name), value)
        for name, value in _TCP_OPTIONS.items()
        if hasattr(socket, name)
    ),
)
"""TCP keep-alive options: the kernel notices a dead server within 30 s, also on an idle watch."""


def new_transport(
    access: Access, *, idle_s: float, on_http2: _OnEvent | None = None
) -> httpx2.AsyncBaseTransport:
    """Return a transport with one connection, closed after `idle_s` without a request.

    If `on_http2` is given, HTTP/2 is offered to the server, and that callback gets the HTTP
    library's trace events, such as the end of the TLS handshake.
    """
    tls = access.current_tls()
    proxy = None
    if access.proxy:
        # as with client-go, a proxy spoken to by TLS is trusted as the server is
        is_https = access.proxy.startswith("https:")
        proxy = httpx2.Proxy(access.proxy, ssl_context=tls if is_https else None)
    transport = _Transport(
        verify=tls or False,
        proxy=proxy,
        trust_env=False,
        http2=on_http2 is not None,
        limits=httpx2.Limits(
            max_connections=1, max_keepalive_connections=1, keepalive_expiry=idle_s
        ),
        socket_options=_KEEPALIVE,
    )
    transport.told = on_http2
    return transport


async def connect_http2(access: Access, *, longest_s: float) -> AsyncNetworkStream | None:
    """Offer HTTP/2 to the server; return the TLS connection if it accepts, else None.

    The HTTP library connects, through a proxy if need be, and is interrupted right after the TLS
    handshake. Its own HTTP/2 is avoided: it sends no PING frames, and a timeout of one response
    aborts all others on the connection.
    """
    if not access.server.startswith("https:"):
        return None

    async def on_event(name: str, info: dict[str, Any]) -> None:
        # a proxy may be spoken to by TLS as well, but over a plain "connection"
        is_server = name.startswith("connection.") != bool(access.proxy)
        if is_server and name.endswith(".start_tls.complete"):
            raise _ConnectedError(info["return_value"])

    transport = new_transport(access, idle_s=0.0, on_http2=on_event)
    limits = httpx2.Timeout(longest_s).as_dict()
    request = httpx2.Request("GET", access.server, extensions={"timeout": limits})
    set_server_name(request, access)
    try:
        await transport.handle_async_request(request)
    except _ConnectedError as connected:
        stream = connected.stream
        if stream.get_extra_info("ssl_object").selected_alpn_protocol() == "h2":
            return stream
        await stream.aclose()
        return None
    await transport.aclose()
    return None


def set_server_name(request: httpx2.Request, access: Access) -> None:
    """Set the name that the server's certificate must have, if it is not the URL's host."""
    if access.tls_server_name:
        request.extensions["sni_hostname"] = access.tls_server_name


class _Transport(httpx2.AsyncHTTPTransport):
    """A transport with one connection, which it closes even if connecting was interrupted.

    The library leaves it open when a request is cancelled during the TLS handshake, and forgets it
    when the transport is closed meanwhile.
    """

    told: _OnEvent | None = None
    _tcp: AsyncNetworkStream | None = None

    @override
    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        request.extensions["trace"] = self._on_event
        try:
            return await super().handle_async_request(request)
        except asyncio.CancelledError:
            await self._hang_up()
            raise

    @override
    async def aclose(self) -> None:
        try:
            await super().aclose()
        finally:
            await self._hang_up()

    async def _hang_up(self) -> None:
        if self._tcp is not None:
            await self._tcp.aclose()

    async def _on_event(self, name: str, info: dict[str, Any]) -> None:
        if name.endswith(".connect_tcp.complete"):
            self._tcp = info["return_value"]
        if self.told is not None:
            await self.told(name, info)


class _ConnectedError(Exception):
    """Aborts the HTTP library's request after the TLS handshake, to take over its connection."""

    def __init__(self, stream: AsyncNetworkStream) -> None:
        super().__init__()
        self.stream = stream
