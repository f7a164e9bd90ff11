"""A server that sends the bytes which a test gives it, and ways to damage them."""

import asyncio
import re
import ssl
from contextlib import asynccontextmanager, suppress
from datetime import UTC, datetime

import hpack
import pytest
from hyperframe.frame import DataFrame, Frame, HeadersFrame, SettingsFrame
from tests.support.tls import pem, serving, signed

from ferrolb.platform import kube
from ferrolb.platform.kube.login.access import Access

PATH = kube.SERVICES.path("default")
BODY = b'{"code":1}\n'


async def watch(client, version="1"):
    options = kube.WatchOptions(resource_version=version, timeout_s=600, silence_s=600)
    async with client.stream_watch(PATH, options) as lines:
        return b"".join([line + b"\n" async for line in lines])


VERBS = {
    "watch": watch,
    "get": lambda client: client.get(PATH),
    "list": lambda client: client.list_page(PATH),
    "create": lambda client: client.create(PATH, {}),
    "update": lambda client: client.update(PATH, {}),
    "patch": lambda client: client.patch(PATH, {}),
    "delete": lambda client: client.delete(PATH),
}


async def read_request(reader, writer):
    """Read a whole request; return whether it came by HTTP/2."""
    head = await reader.readuntil(b"\r\n\r\n")
    if not head.startswith(b"PRI"):
        length = re.search(rb"(?i)content-length: (\d+)", head)
        await reader.readexactly(int(length[1]) if length else 0)
        return False
    await reader.readuntil(b"SM\r\n\r\n")
    writer.write(SettingsFrame().serialize())
    while True:
        frame, length = Frame.parse_frame_header(await reader.readexactly(9))
        await reader.readexactly(length)
        if "END_STREAM" in frame.flags:
            return True


class Server:
    """Answers each connection's first request with `response`, and then calls `ending`."""

    def __init__(self, protocol, certificate):
        self.certificate = certificate
        self.is_http2 = protocol == "h2"
        self.response, self.ending, self.access = b"", None, None
        self.connections = set()

    def encode(self, status, body=BODY, headers=(), *, is_http2=None):
        if self.is_http2 if is_http2 is None else is_http2:
            block = hpack.Encoder().encode([(":status", str(status)), *headers])
            frames = [HeadersFrame(1, block, flags=["END_HEADERS"])]
            frames += [DataFrame(1, body[at : at + 16384]) for at in range(0, len(body), 16384)]
            frames[-1].flags.add("END_STREAM")
            return b"".join(frame.serialize() for frame in frames)
        if status == 200:  # as the API server frames it; the others are a balancer's
            framing = b"transfer-encoding:chunked\r\n\r\n%x\r\n%b\r\n0\r\n\r\n" % (len(body), body)
        else:
            framing = b"content-length:%d\r\n\r\n%b" % (len(body), body)
        lines = b"".join(b"%b:%b\r\n" % header for header in headers)
        return b"HTTP/1.1 %d \r\n%b%b" % (status, lines, framing)

    async def serve(self, reader, writer):
        self.connections.add(asyncio.current_task())
        with suppress(OSError, asyncio.IncompleteReadError):
            is_http2 = await read_request(reader, writer)
            writer.write(
                self.encode(200, is_http2=is_http2) if self.response is None else self.response
            )
            if self.ending:
                self.ending(writer)
                await reader.read()
        writer.close()
        with suppress(OSError):
            await writer.wait_closed()

    @asynccontextmanager
    async def client(self, **settings):
        try:
            async with kube.ApiClient(self.access, kube.ClientSettings(**settings)) as client:
                yield client
        finally:
            await asyncio.gather(*self.connections)
            self.connections.clear()

    async def ask(self, verb, response, *, then_recover=False):
        """Return a request's body or its `ApiError`."""
        self.response = response
        async with self.client() as client:
            found = await outcome(VERBS[verb](client))
            assert (client.server_time or datetime.now(UTC)).utcoffset() is not None
            if then_recover:  # the first request may still meet the closed connection
                self.response = self.ending = None
                assert await outcome(client.get(PATH)) == BODY or await client.get(PATH) == BODY
        return found


async def outcome(request):
    try:
        return await request
    except kube.ApiError as error:
        return error


@pytest.fixture(params=["http/1.1", "h2"])
async def server(request, tmp_path):
    shown = signed("127.0.0.1")
    server = Server(request.param, pem(shown[0]))
    context = serving(shown, tmp_path)
    context.set_alpn_protocols([request.param, "http/1.1"])
    trust = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    trust.load_verify_locations(cadata=server.certificate.decode())
    async with await asyncio.start_server(server.serve, "127.0.0.1", 0, ssl=context) as listener:
        port = listener.sockets[0].getsockname()[1]
        server.access = Access(server=f"https://127.0.0.1:{port}", tls=trust)
        yield server


def damaged(data, draw):
    for _ in range(draw.randint(1, 3)):
        at = draw.randrange(len(data))
        data = data[:at] + draw.randbytes(draw.randrange(3)) + data[at + draw.randrange(3) :]
    return data
