"""The API server's way to kubelets and pods: it runs outside the lab's network."""

from __future__ import annotations

import asyncio
import socket
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.lab.network.namespaces import inside
from ferrolb.sandbox.lab.network.relay import splice

if TYPE_CHECKING:
    from pathlib import Path

_CONNECT_S: Final = 10.0
_MAX_HEAD_BYTES: Final = 4096
"""Of a request; the API server's own has about a hundred."""


class Egress:
    """An HTTP proxy that knows only CONNECT, on a Unix socket; it connects from a host of the lab.

    Kubernetes calls this an egress selector's proxy.
    """

    def __init__(self, host: str) -> None:
        self._host = host
        self._server: asyncio.Server | None = None

    async def open(self, path: Path) -> None:
        """Listen at `path`."""
        self._server = await asyncio.start_unix_server(self._serve, path, limit=_MAX_HEAD_BYTES)

    def close(self) -> None:
        """Take no more requests."""
        if self._server is not None:
            self._server.close()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            async with asyncio.timeout(_CONNECT_S):
                request = await reader.readuntil(b"\r\n\r\n")
                other = await self._connect(request.split(maxsplit=2)[1].decode("ascii"))
        except OSError, TimeoutError, ValueError, IndexError, EOFError, asyncio.LimitOverrunError:
            writer.write(b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n")
            writer.close()
            return
        writer.write(b"HTTP/1.1 200 OK\r\n\r\n")
        await splice((reader, writer), other)

    async def _connect(self, target: str) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        host, _, port = target.rpartition(":")
        address = ip_address(host.strip("[]"))
        family = socket.AF_INET if address.version == 4 else socket.AF_INET6
        # a socket belongs to the namespace it was made in
        opened = inside(self._host, lambda: socket.socket(family, socket.SOCK_STREAM))
        opened.setblocking(False)  # noqa: FBT003 - the standard library's only form
        try:
            await asyncio.get_running_loop().sock_connect(opened, (str(address), int(port)))
        except BaseException:
            opened.close()
            raise
        return await asyncio.open_connection(sock=opened)
