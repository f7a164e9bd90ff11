"""The check of the API server, against a small TLS server."""

import asyncio
import itertools
from contextlib import closing, suppress
from ipaddress import ip_address
from types import SimpleNamespace

import pytest
from tests.support.tls import key_pem, pem, serving, signed

from ferrolb.vip.certificates import expiry_warnings
from ferrolb.vip.readiness import CHECKS_PER_CONNECTION, SERVER_NAME, follow_readiness
from ferrolb.vip.server import Check

AUTHORITY = signed("cluster", is_authority=True)


def response(status=200, rest=b"Content-Length: 2\r\n\r\nok"):
    return b"HTTP/1.1 %d X\r\n%s" % (status, rest)


def failing(*checks):
    body = b"[+]ping ok\n" + b"".join(b"[-]%s failed: reason withheld\n" % name for name in checks)
    return response(500, b"Content-Length: %d\r\n\r\n%s" % (len(body), body))


async def reports_of(
    folder,
    responses=(b"",),
    *,
    name=SERVER_NAME,
    signer=AUTHORITY,
    trusted=AUTHORITY,
    lasts_s=86400,
    ca="ca.crt",
    client_cert=None,
    silent=0,
    count=0,
):
    """Return `count` reports, or one for each response; each connection gets those in order.

    The first `silent` connections get none. Then reports go on until one is not late.
    """
    numbers = itertools.count()

    async def answer(reader, writer):
        with closing(writer), suppress(OSError, EOFError):
            if next(numbers) < silent:
                await reader.read()
            for data in responses:
                await reader.readuntil(b"\r\n\r\n")
                writer.write(data)
        writer.transport.abort()

    (folder / "ca.crt").write_bytes(pem(trusted[0]))
    shown = signed(name, authority=signer, lasts_s=lasts_s)
    context, reports = serving(shown, folder), asyncio.Queue()
    async with await asyncio.start_server(answer, "127.0.0.1", 0, ssl=context) as server:
        options = SimpleNamespace(
            api_server=server.sockets[0].getsockname(),
            addresses=[ip_address("127.0.0.1")],
            api_timeout_s=0.05 if silent else 600.0,
            ca_file=folder / ca,
            client_cert=client_cert,
            client_key=None,
        )
        task = asyncio.create_task(follow_readiness(options, reports.put_nowait, pause_s=0))
        seen = [await reports.get() for _ in range(count or len(responses))]
        while silent and seen[-1].check is Check.LATE:
            seen.append(await reports.get())
        task.cancel()
        await asyncio.wait([task])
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
    assert (first.check, second.check) == (
        Check.PASSED,
        Check.FAILED if is_reused else Check.PASSED,
    )


def test_the_end_of_a_kept_connection_is_no_fault(tmp_path):
    reports = asyncio.run(reports_of(tmp_path, [response()], count=3))
    assert {report.check for report in reports} == {Check.PASSED}


def test_a_late_answer_is_asked_for_on_another_connection(tmp_path):
    first, *_, last = asyncio.run(reports_of(tmp_path, [response()], silent=1))
    assert (first[:2], last.check) == (
        (Check.LATE, "the API server has not answered within 0.05 s"),
        Check.PASSED,
    )


def test_only_a_shutdown_counts_at_once(tmp_path):
    for names, check in {(b"etcd",): Check.FAILED, (b"etcd", b"shutdown"): Check.DOWN}.items():
        assert asyncio.run(reports_of(tmp_path, [failing(*names)]))[0].check is check


@pytest.mark.parametrize(
    ("case", "words"),
    [
        ({"responses": [response(500)]}, "has status 500"),
        ({"responses": [failing(b"etcd-readiness")]}, "because of its check etcd-readiness"),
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
    assert words in asyncio.run(reports_of(tmp_path, **case))[0].problem


def test_a_connection_serves_only_a_few_checks(tmp_path):
    responses = [response()] * CHECKS_PER_CONNECTION + [response(503)]
    assert asyncio.run(reports_of(tmp_path, responses))[-1].check is Check.PASSED


INTERMEDIATE = signed("intermediate", authority=AUTHORITY, is_authority=True)


@pytest.mark.parametrize(
    ("case", "check"),
    [
        ({"signer": INTERMEDIATE, "trusted": INTERMEDIATE}, Check.PASSED),
        ({"trusted": INTERMEDIATE}, Check.UNCHECKED),
        ({"ca": "none"}, Check.UNCHECKED),
        ({"lasts_s": -60}, Check.FAILED),
    ],
)
def test_only_an_expired_certificate_counts_against_the_server(tmp_path, case, check):
    assert asyncio.run(reports_of(tmp_path, [response()], **case))[0].check is check


@pytest.mark.parametrize(("lasts_s", "words"), [(-60, "has expired on"), (600, "its client CA")])
def test_a_refused_client_certificate_is_named_with_the_cause(tmp_path, lasts_s, words):
    certificate, key = signed("client", lasts_s=lasts_s)
    (file := tmp_path / "client.pem").write_bytes(key_pem(key) + pem(certificate))
    (report,) = asyncio.run(reports_of(tmp_path, [response(401)], client_cert=file))
    assert report.check is Check.UNCHECKED
    assert words in report.problem


@pytest.mark.parametrize(("days", "count"), [(29, 1), (31, 0)])
def test_a_warning_comes_30_days_before_the_certificate_expires(tmp_path, days, count):
    (report,) = asyncio.run(reports_of(tmp_path, [response()], lasts_s=days * 86400))
    assert len(expiry_warnings(report.certificate_end)) == count
