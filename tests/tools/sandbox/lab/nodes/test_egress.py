"""The API server's way into the lab, as it uses it; the namespace is this process's own."""

import asyncio

import pytest

from ferrolb.sandbox.lab.nodes.egress import Egress


async def answered(path, request):
    reader, writer = await asyncio.open_unix_connection(path)
    writer.write(request)
    head = await reader.readuntil(b"\r\n\r\n")
    return head, reader, writer


async def echo(reader, writer):
    writer.write(await reader.readline())
    writer.close()


@pytest.fixture(autouse=True)
def _here(monkeypatch):
    monkeypatch.setattr("ferrolb.sandbox.lab.nodes.egress.inside", lambda _host, work: work())


def test_bytes_pass_both_ways_once_connected(tmp_path):
    async def scenario():
        egress = Egress("router")
        await egress.open(tmp_path / "egress")
        server = await asyncio.start_server(echo, "127.0.0.1", 0)
        port = server.sockets[0].getsockname()[1]
        request = f"CONNECT 127.0.0.1:{port} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"
        head, reader, writer = await answered(tmp_path / "egress", request.encode())
        assert head == b"HTTP/1.1 200 OK\r\n\r\n"
        writer.write(b"hello\n")
        assert await reader.read() == b"hello\n"
        writer.close()
        server.close()
        egress.close()

    asyncio.run(scenario())


@pytest.mark.parametrize(
    "request_line", [b"CONNECT 127.0.0.1:1", b"CONNECT name:80", b"CONNECT", b"GET / x"]
)
def test_what_cannot_be_reached_is_refused_at_once(tmp_path, request_line):
    async def scenario():
        egress = Egress("router")
        await egress.open(tmp_path / "egress")
        head, reader, writer = await answered(tmp_path / "egress", request_line + b"\r\n\r\n")
        assert head.startswith(b"HTTP/1.1 502 ")
        assert await reader.read() == b""
        writer.close()
        egress.close()

    asyncio.run(scenario())
