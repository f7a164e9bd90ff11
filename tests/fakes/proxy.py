"""A proxy over loopback: it sends whatever is asked for to one server, and notes the target.

It speaks HTTP, with CONNECT and without, and SOCKS 5. Names of servers need not exist: only the
proxy would look them up.
"""

import asyncio
import ssl
from contextlib import suppress


class FakeProxy:
    """Use `async with FakeProxy(port) as proxy`; `port` is that of the server behind it."""

    def __init__(self, server_port: int, tls: ssl.SSLContext | None = None) -> None:
        self.targets: list[str] = []
        """What clients asked for: host and port, or a URL."""
        self.authorizations: list[str] = []
        self._server_port = server_port
        self._tls = tls
        self._tasks: set[asyncio.Task[None]] = set()
        self.port = 0

    async def __aenter__(self) -> FakeProxy:
        self._server = await asyncio.start_server(self._serve, "127.0.0.1", 0, ssl=self._tls)
        self.port = self._server.sockets[0].getsockname()[1]
        return self

    async def __aexit__(self, *_: object) -> None:
        self._server.close()
        for task in self._tasks:
            task.cancel()
        if self._tasks:
            await asyncio.wait(self._tasks)
        await self._server.wait_closed()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._tasks.add(task)
        there, onward = await asyncio.open_connection("127.0.0.1", self._server_port)
        try:
            first = await reader.readexactly(1)
            if first == b"\x05":
                await self._speak_socks(reader, writer)
            else:
                await self._speak_http(first, reader, writer, onward)
            async with asyncio.TaskGroup() as group:
                group.create_task(_copy(reader, onward))
                group.create_task(_copy(there, writer))
        except* ConnectionError, asyncio.IncompleteReadError, asyncio.CancelledError:
            pass
        finally:
            self._tasks.discard(task)
            for end in (writer, onward):
                end.transport.abort()

    async def _speak_http(
        self,
        first: bytes,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        onward: asyncio.StreamWriter,
    ) -> None:
        head = first + await reader.readuntil(b"\r\n\r\n")
        method, target, _ = head.decode().split(" ", 2)
        self.targets.append(target)
        for line in head.decode().split("\r\n"):
            name, _, value = line.partition(": ")
            if name.lower() == "proxy-authorization":
                self.authorizations.append(value)
        if method == "CONNECT":
            writer.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
        else:
            onward.write(head)

    async def _speak_socks(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        """RFC 1928, without a password."""
        await reader.readexactly((await reader.readexactly(1))[0])
        writer.write(b"\x05\x00")
        _, _, _, kind = await reader.readexactly(4)
        assert kind == 3, "the name is the proxy's to look up"
        name = await reader.readexactly((await reader.readexactly(1))[0])
        port = int.from_bytes(await reader.readexactly(2), "big")
        self.targets.append(f"{name.decode()}:{port}")
        writer.write(b"\x05\x00\x00\x01" + bytes(6))


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with suppress(ConnectionError):
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()
    writer.close()
