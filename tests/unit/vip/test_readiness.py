"""The check of the API server, against a small TLS server."""

import asyncio
from contextlib import closing, suppress
from types import SimpleNamespace

import pytest
from tests.support.tls import abort, pem, serving, signed

from ferrolb.vip.readiness import SERVER_NAME, follow_readiness

AUTHORITY = signed("cluster", is_authority=True)


def response(status=200, rest=b"Content-Length: 2\r\n\r\nok"):
    return b"HTTP/1.1 %d X\r\n%s" % (status, rest)


async def reports_of(folder, responses=(b"",), *, name=SERVER_NAME, signer=AUTHORITY, ca="ca.crt"):
    """Return as many reports as there are responses; each connection gets those in order."""

    async def answer(reader, writer):
        with closing(writer), suppress(OSError, EOFError):
            for data in responses:
                await reader.readuntil(b"\r\n\r\n")
                writer.write(data)
        abort(writer)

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
        seen = [await reports.get() for _ in responses]
        task.cancel()
    return seen


@pytest.mark.parametrize(
    ("rest", "is_reused"),
    [
        (b"Content-Length: 2\r\n\r\nok", True),
        (b"Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n", True),
        (b"Connection: close\r\nContent-Length: 2\r\n\r\nok", False),
    ],
)
def test_a_ready_server_is_asked_again_on_the_same_connection(tmp_path, rest, is_reused):
    first, second = asyncio.run(reports_of(tmp_path, [response(200, rest), response(503)]))
    assert first == ""
    assert second == ("the API server's /readyz has status 503: see its log" if is_reused else "")


@pytest.mark.parametrize(
    ("case", "words"),
    [
        ({"responses": [response(500)]}, "has status 500"),
        ({"responses": [response(401)]}, "give --client-cert"),
        ({"responses": [response(403)]}, "give --client-cert"),
        ({"responses": [b""]}, "no API server answers"),
        ({"responses": [response()[:-1]]}, "no API server answers"),
        ({"responses": [b"not HTTP 200\r\n\r\n"]}, "no API server answers"),
        ({"name": "other.example"}, "is not trusted"),
        ({"signer": signed("other", is_authority=True)}, "is not trusted"),
        ({"ca": "none"}, "cannot load --ca-file"),
    ],
)
def test_a_problem_is_named(tmp_path, case, words):
    assert words in asyncio.run(reports_of(tmp_path, **case))[0]
