"""The ports that kube-proxy serves: its mode, and the `healthCheckNodePort` of Services."""

from __future__ import annotations

import asyncio
import socket
from contextlib import closing, suppress
from functools import partial
from typing import TYPE_CHECKING

from ferrolb.platform.net import PROXY_METRICS_PORT
from ferrolb.platform.telemetry import get_logger
from ferrolb.sandbox.lab.network.namespaces import inside

if TYPE_CHECKING:
    from collections.abc import Mapping


class HealthPorts:
    """One node's ports. Each answers 200 if the node has a ready endpoint, and otherwise 503."""

    def __init__(self, node: str) -> None:
        self._node = node
        self._is_ready: Mapping[int, bool] = {}
        self._servers: dict[int, asyncio.Server] = {}

    async def serve(self, is_ready: Mapping[int, bool]) -> None:
        """Answer so at these ports, and close the others."""
        self._is_ready = is_ready = {**is_ready, PROXY_METRICS_PORT: True}
        for port in self._servers.keys() - is_ready.keys():
            self._servers.pop(port).close()
        for port in is_ready.keys() - self._servers.keys():
            try:
                sock = inside(self._node, partial(_listen, port))
            except OSError as error:
                get_logger().warning("cannot open a health port", port=port, error=str(error))
                continue
            self._servers[port] = await asyncio.start_server(partial(self._answer, port), sock=sock)

    async def _answer(
        self, port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        with closing(writer), suppress(OSError, EOFError, asyncio.LimitOverrunError):
            async with asyncio.timeout(5):
                await reader.readuntil(b"\r\n\r\n")
            status = "200 OK" if self._is_ready.get(port) else "503 Service Unavailable"
            body = "nftables" if port == PROXY_METRICS_PORT else ""
            writer.write(f"HTTP/1.0 {status}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())


def _listen(port: int) -> socket.socket:
    if port == PROXY_METRICS_PORT:
        return socket.create_server(("::1", port), family=socket.AF_INET6)
    return socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True)
