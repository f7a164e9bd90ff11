"""The check of the API server, against a small TLS server."""

import asyncio
from contextlib import closing, suppress
from types import SimpleNamespace

import pytest
from tests.support.tls import pem, serving, signed

from ferrolb.vip.readiness import SERVER_NAME, follow_readiness

AUTHORITY = signed("cluster", is_authority=True)


async def first_report(folder, *, status=200, name=SERVER_NAME, signer=AUTHORITY, ca="ca.crt"):
    async def answer(reader, writer):
        with closing(writer), suppress(OSError, EOFError):
            await reader.readuntil(b"\r\n\r\n")
            writer.write(b"HTTP/1.1 %d X\r\nContent-Length: 2\r\n\r\nok" % status)
        writer.transport.abort()

    (folder / "ca.crt").write_bytes(pem(AUTHORITY[0]))
    context, reports = serving(signed(name, authority=signer), folder), asyncio.Queue()
    async with await asyncio.start_server(answer, "127.0.0.1", 0, ssl=context) as server:
        options = SimpleNamespace(
            api_server=server.sockets[0].getsockname(),
            api_timeout_s=None,
            ca_file=folder / ca,
            client_cert=None,
        )
        task = asyncio.create_task(follow_readiness(options, reports.put_nowait))
        report = await reports.get()
        task.cancel()
    return report


def test_a_ready_server_has_no_problem(tmp_path):
    assert asyncio.run(first_report(tmp_path)) == ""


@pytest.mark.parametrize(
    ("case", "words"),
    [
        ({"status": 500}, "has status 500"),
        ({"status": 401}, "give --client-cert"),
        ({"status": 403}, "give --client-cert"),
        ({"name": "other.example"}, "is not trusted"),
        ({"signer": signed("other", is_authority=True)}, "is not trusted"),
        ({"ca": "none"}, "cannot load --ca-file"),
    ],
)
def test_a_problem_is_named(tmp_path, case, words):
    assert words in asyncio.run(first_report(tmp_path, **case))
