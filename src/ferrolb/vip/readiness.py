"""Asks the local API server for `/readyz`, and regularly connects as a new client would."""

from __future__ import annotations

import asyncio
import re
import ssl
from http import HTTPStatus
from typing import TYPE_CHECKING, Final, NamedTuple

import h11

from ferrolb.platform.net import listening_addresses
from ferrolb.vip.certificates import end_of_peer, judge_distrust, load_context, refusal
from ferrolb.vip.server import UNREADY_S, Check

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import datetime
    from pathlib import Path

    from ferrolb.vip.options import VipOptions

CHECK_S: Final = 0.5
"""Seconds between an answer and the next request for the API server's `/readyz`."""

CHECKS_PER_CONNECTION: Final = 3
"""An open connection outlasts the server's certificate, and its ability to accept new ones.

These checks take less than `STEADY_S`. So if all certificates expire together, every node has seen
that before the first server counts as failing.
"""

MAX_WAITING: Final = 3
"""The most unanswered requests at a time, each on its own connection.

A second one tells a single late answer from a hung server. Many would burden a busy one.
"""

SERVER_NAME: Final = "kubernetes.default.svc"
"""Every API server's certificate has this name; kubeadm's lacks 127.0.0.1."""

WITHOUT_ETCD: Final = "/readyz?exclude=etcd&exclude=etcd-readiness"
"""Tells at once whether the server is shutting down.

`/readyz` would first wait 2 s for an etcd that has ended with the node, and anonymous users may not
read `/readyz/shutdown`.
"""

_HEADERS: Final = (("Host", SERVER_NAME), ("User-Agent", "ferrolb-vip"))
_READ_BYTES: Final = 16_384
_REFUSED_CLIENT: Final = re.compile(r"ALERT_\w*(CERTIFICATE|UNKNOWN_CA)\w*")
_FAILED_CHECK: Final = re.compile(rb"^\[-\]([\w/-]{1,80}) failed", re.MULTILINE)


class Result(NamedTuple):
    """The result of a readiness check, with the reason and its remedy unless it has passed."""

    check: Check
    problem: str = ""
    certificate_end: datetime | None = None
    """When the server's certificate expires, if this check has verified it."""


async def follow_readiness(
    options: VipOptions,
    report: Callable[[Result], None],
    *,
    target: str = "/readyz",
    pause_s: float = CHECK_S,
) -> None:
    """Poll the local API server's `/readyz` until cancelled, and `report` each result."""
    clients = [_Client(options, target) for _ in range(MAX_WAITING)]
    try:
        while True:
            answered, result = await _first_answer(options, clients, report)
            clients.sort(key=lambda client: client is not answered)
            report(result)
            await asyncio.sleep(pause_s)
    finally:
        for client in clients:
            client.close()


async def _first_answer(
    options: VipOptions, clients: list[_Client], report: Callable[[Result], None]
) -> tuple[_Client, Result]:
    """Ask with the first client. Each time that no answer comes, report it and add another."""
    asking: dict[asyncio.Task[Result], _Client] = {}
    async with asyncio.TaskGroup() as group:
        while True:
            for client in clients[len(asking) :][:1]:
                asking[group.create_task(client.ask(), name="check")] = client
            done, pending = await asyncio.wait(
                asking, timeout=options.api_timeout_s, return_when=asyncio.FIRST_COMPLETED
            )
            if done:
                break
            report(_timeout_result(options))
        for task in pending:
            task.cancel()
    first = done.pop()
    return asking[first], first.result()


class _Client:
    """Makes readiness checks, and keeps its connection for a few that pass."""

    def __init__(self, options: VipOptions, target: str) -> None:
        self._options = options
        self._get = h11.Request(method="GET", target=target, headers=[*_HEADERS])
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None
        self._http = h11.Connection(h11.CLIENT)
        self._checks_left = 0

    def close(self) -> None:
        if self._streams:
            self._streams[1].transport.abort()
        self._streams = None
        self._http = h11.Connection(h11.CLIENT)

    async def ask(self) -> Result:
        result = _timeout_result(self._options)
        try:
            async with asyncio.timeout(self._options.api_timeout_s + UNREADY_S):
                result = await self._ask_again() or await self._ask_anew()
        except TimeoutError:
            pass
        finally:
            self._checks_left -= 1
            if result.problem or self._checks_left <= 0 or self._http.their_state is not h11.DONE:
                self.close()
        return result

    async def _ask_again(self) -> Result | None:
        """Ask on the kept connection; return None if there is none, or it has ended."""
        if not self._streams:
            return None
        self._http.start_next_cycle()
        try:
            return await self._request(*self._streams)
        except OSError, h11.RemoteProtocolError:
            self.close()
            return None

    async def _ask_anew(self) -> Result:
        """Ask on a new connection. The certificates may have been written or renewed by now."""
        options = self._options
        context, unloaded = load_context(options)
        self._checks_left = CHECKS_PER_CONNECTION
        try:
            self._streams = reader, writer = await asyncio.open_connection(
                *options.api_server, ssl=context, server_hostname=SERVER_NAME
            )
            end = end_of_peer(writer)
            result = (await self._request(reader, writer))._replace(certificate_end=end)
        except (OSError, h11.RemoteProtocolError) as error:
            result = _judge_error(error, options)
        if unloaded and result.check in (Check.PASSED, Check.UNCHECKED):
            result = result._replace(check=Check.UNCHECKED, problem=unloaded)
        return _check_listeners(options) or result

    async def _request(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> Result:
        http = self._http
        status = 0
        body = b""
        writer.write(http.send(self._get) + http.send(h11.EndOfMessage()))
        while not isinstance(event := http.next_event(), h11.EndOfMessage):
            if event is h11.NEED_DATA:
                http.receive_data(await reader.read(_READ_BYTES))
            elif isinstance(event, h11.Response):
                status = event.status_code
            elif isinstance(event, h11.Data):
                body = (body + event.data)[:_READ_BYTES]
        return _judge(status, body, self._options.client_cert)


def _timeout_result(options: VipOptions) -> Result:
    return Result(Check.LATE, f"the API server has not answered within {options.api_timeout_s:g} s")


def _judge_error(error: Exception, options: VipOptions) -> Result:
    if isinstance(error, ssl.SSLCertVerificationError):
        return Result(*judge_distrust(error))
    if isinstance(error, ssl.SSLError) and (alert := _REFUSED_CLIENT.search(str(error))):
        return Result(Check.UNCHECKED, refusal(alert[0], options.client_cert))
    host, port = options.api_server
    return Result(
        Check.DOWN if isinstance(error, ConnectionRefusedError) else Check.FAILED,
        f"no API server answers at {host}, port {port}: start it, or set --api-server",
    )


def _judge(status: int, body: bytes, client_cert: Path | None) -> Result:
    if status == HTTPStatus.OK:
        return Result(Check.PASSED)
    if status in {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}:
        return Result(Check.UNCHECKED, refusal(f"status {status}", client_cert))
    failed = [name.decode() for name in _FAILED_CHECK.findall(body)]
    if "shutdown" in failed:
        return Result(Check.DOWN, "the API server is shutting down")
    cause = f" because of its check {failed[0]}" if failed else ""
    return Result(Check.FAILED, f"the API server's /readyz has status {status}{cause}: see its log")


def _check_listeners(options: VipOptions) -> Result | None:
    """Return a problem if the server's port is open on this node, but not for a virtual IP.

    A connection could test that only on the node that has the address.
    """
    port = options.api_server[1]
    try:
        bound = listening_addresses(port)
    except OSError:
        return None  # `Clients` warns of such a kernel
    for ip in options.addresses if bound else ():
        everywhere = type(ip)(0)
        if bound.isdisjoint((ip, everywhere)):
            return Result(
                Check.DOWN,
                f"the API server listens on port {port} of {', '.join(sorted(map(str, bound)))}, "
                f"but not of {ip}: set its --bind-address to {everywhere}, "
                "or if clients use a proxy's port, name that with --api-server",
            )
    return None
