"""Whatever a server sends, the client returns or raises `ApiError`, and its next request works.

Each response is written byte for byte to a real TLS connection, as HTTP/1.1 or as HTTP/2.
"""

import gzip
import os
import random
import zlib

import pytest
from tests.integration import scripted_server
from tests.integration.scripted_server import BODY, PATH, VERBS, damaged, outcome, watch
from tests.support.repetitions import IS_LONG, amount

from ferrolb.platform import kube
from ferrolb.platform.kube.api.client import MAX_OBJECT_BYTES

pytestmark = pytest.mark.anyio

server = scripted_server.server


def verbs(draw):
    """Return all verbs in the long profile; otherwise one, and half of the time the watch."""
    return list(VERBS) if IS_LONG else [draw.choice(["watch"] * 5 + list(VERBS))]


@pytest.mark.parametrize("status", [200, 503, *([401, 404, 410, 429] if IS_LONG else [])])
async def test_a_response_that_is_cut_anywhere_is_a_failed_request(server, status):
    draw, whole = random.Random(status), server.encode(status)
    for verb in VERBS:
        found = await server.ask(verb, whole)
        assert found == BODY if status == 200 else found.code == status
    for size in range(len(whole)):
        for verb in verbs(draw):
            found = await server.ask(verb, whole[:size], then_recover=IS_LONG)
            assert isinstance(found, kube.UnreachableError), (verb, whole[:size], found)


async def test_damaged_and_wrongly_compressed_responses(server):
    draw, packed = random.Random(1), gzip.compress(BODY, mtime=0)
    for _ in range(amount(60, long=2000)):
        body = draw.choice([BODY, packed, packed[:20], damaged(packed, draw), zlib.compress(BODY)])
        coding = draw.choice([b"identity", b"gzip", b"gzip", b"deflate", b"br", b"gzip," * 99])
        status = draw.choice([100, 101, 200, 200, 200, 204, 304, 401, 403, 429, 503, 999])
        response = server.encode(status, body, [(b"content-encoding", coding)])
        response = draw.choice([response, damaged(response, draw)])
        found = await server.ask(draw.choice(verbs(draw)), response, then_recover=True)
        assert not isinstance(found, kube.LoginError), response


ODD = {
    "time without a zone": (503, BODY, (b"date", b"Thu, 01 Jan 2026 00:00:00 -0000")),
    "endless year": (503, BODY, (b"date", b"Thu, 01 Jan 99999999999999999999 00:00:00 GMT")),
    "endless wait": (429, BODY, (b"retry-after", b"9" * 400)),
    "endless wait in the Status": (429, b'{"details":{"retryAfterSeconds":1e300}}'),
    "nested Status": (503, b'{"a":' * 10_000),
    "cookie": (503, BODY, (b"set-cookie", b"a=\xff")),
    "redirect": (302, BODY, (b"location", b"https:x")),
    "redirect to a bad name": (302, BODY, (b"location", b"//xn--/")),
}


@pytest.mark.parametrize("name", ODD)
async def test_odd_content_of_a_refusal(server, name):
    status, body, *headers = ODD[name]
    for verb in verbs(random.Random(name)):
        found = await server.ask(verb, server.encode(status, body, headers), then_recover=True)
        assert not isinstance(found, kube.LoginError)
        assert 0 <= found.retry_after_s <= 300


@pytest.mark.parametrize("status", [200, 503])
async def test_a_damaged_tls_record_inside_the_body(server, status):
    record = b"\x17\x03\x03\x00\x20" + bytes(32)
    server.ending = lambda writer: os.write(writer.get_extra_info("socket").fileno(), record)
    for verb in VERBS:
        for size in (5, -8):
            found = await server.ask(verb, server.encode(status)[:size])
            assert type(found) is kube.UnreachableError, (verb, found)


async def test_unfinished_503_body_times_out(server):
    server.response, server.ending = server.encode(503)[:-1], lambda _: None
    async with server.client(request_timeout_s=0.3) as client:
        assert isinstance(await outcome(watch(client)), kube.UnreachableError)


async def test_a_body_that_inflates_beyond_the_limit(server):
    packed = gzip.compress(bytes(MAX_OBJECT_BYTES + 1))
    found = await server.ask("watch", server.encode(503, packed, [(b"content-encoding", b"gzip")]))
    assert "larger than 32 MiB" in found.message


async def test_a_version_or_page_token_that_fits_no_url(server):
    async with server.client() as client:
        page = client.list_page(PATH, kube.ListOptions(continue_from="x" * 70_000))
        write = client.update(kube.SERVICES.path("default", "x" * 70_000), {})
        found = [await outcome(one) for one in (page, write, watch(client, "1" * 70_000))]
    assert set(map(type, found)) == {kube.BadAnswerError}
