"""A server's front that speaks HTTP/2 by ALPN, and hands each request on by HTTP/1.1.

Its protocol is the library `h2`, so the client meets another implementation than its own. Faults
happen to all connections that are open: `leave`, `reset`, `freeze`.
"""

import asyncio
import ssl
from contextlib import suppress

import h2.config
import h2.connection
import h2.events
import h2.settings
import httpx2
from hyperframe.frame import GoAwayFrame

MOST = 2**31 - 1


class Http2Front:
    """Use `async with`; `tls` is its own side, `target_tls` the server's behind it."""

    def __init__(
        self,
        target: int,
        tls: ssl.SSLContext,
        *,
        target_tls: ssl.SSLContext | None = None,
        max_streams: int = 100,
    ) -> None:
        tls.set_alpn_protocols(["h2", "http/1.1"])
        self.max_streams = max_streams
        self.connections: list[Connection] = []
        """Those by HTTP/2, also if they have ended."""
        self.asked = 0
        """Requests by HTTP/2."""
        self.garbage = b""
        """What to say in place of HTTP/2."""
        self.early_ends = 0
        """So many connections end before anything is said."""
        self.target_tls = target_tls
        self.target = target
        self._tls = tls
        self._tasks: set[asyncio.Task[None]] = set()
        self.http = httpx2.AsyncClient(
            base_url=f"{'https' if target_tls else 'http'}://127.0.0.1:{target}",
            verify=target_tls or False,
            trust_env=False,
            timeout=None,
            limits=httpx2.Limits(max_connections=None),
        )

    async def __aenter__(self) -> Http2Front:
        self._server = await asyncio.start_server(self._serve, "127.0.0.1", 0, ssl=self._tls)
        self.port = self._server.sockets[0].getsockname()[1]
        return self

    async def __aexit__(self, *_: object) -> None:
        self._server.close()
        for task in self._tasks:
            task.cancel()
        if self._tasks:
            await asyncio.wait(self._tasks)
        await self.http.aclose()

    @property
    def streams(self) -> list[int]:
        """How many requests each connection has open."""
        return [len(connection.tasks) for connection in self.connections]

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._tasks.add(task)
        try:
            if writer.get_extra_info("ssl_object").selected_alpn_protocol() == "h2":
                connection = Connection(self, reader, writer)
                self.connections.append(connection)
                await connection.run()
            else:
                await self._pass_on(reader, writer)
        except OSError, asyncio.CancelledError:
            pass
        finally:
            self._tasks.discard(task)
            writer.transport.abort()

    async def _pass_on(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        far = await asyncio.open_connection("127.0.0.1", self.target, ssl=self.target_tls)
        try:
            await asyncio.gather(_copy(reader, far[1]), _copy(far[0], writer))
        finally:
            far[1].transport.abort()


class Connection:
    """One connection, and the requests on it."""

    def __init__(
        self, front: Http2Front, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        self.tasks: dict[int, asyncio.Task[None]] = {}
        self.pings = 0
        self.has_ended = False
        self.is_frozen = False
        """It takes everything and says nothing."""
        self._front = front
        self._reader = reader
        self._writer = writer
        self._bodies: dict[int, asyncio.Queue[bytes]] = {}
        self._room = asyncio.Event()
        self._h2 = h2.connection.H2Connection(h2.config.H2Configuration(client_side=False))

    def leave(self, last: int = MOST, code: int = 0) -> None:
        """Take no further request; as Go's servers do, go on with those up to `last`.

        With the code of an error, the connection ends.
        """
        # by hand: the library would take none of the rest either
        self._writer.write(GoAwayFrame(last_stream_id=last, error_code=code).serialize())
        if code:
            self._writer.close()

    def fall_silent(self) -> None:
        """Freeze, and send no more of the open responses either."""
        self.is_frozen = True
        for task in self.tasks.values():
            task.cancel()

    def reset(self, code: int) -> None:
        """End every request."""
        for stream, task in list(self.tasks.items()):
            task.cancel()
            self._h2.reset_stream(stream, code)
        self._send()

    async def run(self) -> None:
        if self._front.garbage:
            self._writer.write(self._front.garbage)
            await self._reader.read()
            return
        if self._front.early_ends:
            self._front.early_ends -= 1
            return
        self._h2.initiate_connection()
        limit = {h2.settings.SettingCodes.MAX_CONCURRENT_STREAMS: self._front.max_streams}
        self._h2.update_settings(limit)
        self._send()
        try:
            while data := await self._reader.read(65_536):
                if not self.is_frozen:
                    for event in self._h2.receive_data(data):
                        self._on_event(event)
                    self._send()
        finally:
            self.has_ended = True
            tasks = [*self.tasks.values()]
            for task in tasks:
                task.cancel()
            if tasks:
                await asyncio.wait(tasks)

    def _on_event(self, event: h2.events.Event) -> None:
        match event:
            case h2.events.RequestReceived():
                self._front.asked += 1
                self._bodies[event.stream_id] = asyncio.Queue()
                task = asyncio.create_task(self._ask(event.stream_id, dict(event.headers)))
                self.tasks[event.stream_id] = task
                task.add_done_callback(lambda _: self.tasks.pop(event.stream_id, None))
            case h2.events.DataReceived():
                self._h2.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
                self._bodies[event.stream_id].put_nowait(event.data)
            case h2.events.StreamEnded():
                self._bodies[event.stream_id].put_nowait(b"")
            case h2.events.StreamReset():
                self.tasks[event.stream_id].cancel()
            case h2.events.PingReceived():
                self.pings += 1
            case h2.events.WindowUpdated():
                self._room.set()

    async def _ask(self, stream: int, headers: dict[bytes, bytes]) -> None:
        body = b""
        while piece := await self._bodies[stream].get():
            body += piece
        request = self._front.http.build_request(
            headers[b":method"].decode(),
            headers[b":path"].decode(),
            headers=[(name, value) for name, value in headers.items() if name[:1] != b":"],
            content=body,
        )
        response = await self._front.http.send(request, stream=True)
        try:
            told = [(name.lower(), value) for name, value in response.headers.raw]
            self._h2.send_headers(
                stream,
                [
                    (b":status", str(response.status_code).encode()),
                    *(each for each in told if each[0] != b"transfer-encoding"),
                ],
            )
            self._send()
            with suppress(httpx2.RemoteProtocolError, httpx2.ReadError):
                async for piece in response.aiter_raw():
                    await self._send_data(stream, piece)
                self._h2.end_stream(stream)
                self._send()
                return
            self._h2.reset_stream(stream)
            self._send()
        finally:
            await response.aclose()

    async def _send_data(self, stream: int, data: bytes) -> None:
        while data:
            room = min(self._h2.local_flow_control_window(stream), self._h2.max_outbound_frame_size)
            if room:
                self._h2.send_data(stream, data[:room])
                self._send()
                data = data[room:]
            else:
                self._room.clear()
                await self._room.wait()

    def _send(self) -> None:
        self._writer.write(self._h2.data_to_send())


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while data := await reader.read(65_536):
        writer.write(data)
        await writer.drain()
    writer.close()
