"""Asks the local API server for `/readyz`, on one connection for as long as it is ready."""

from __future__ import annotations

import asyncio
import re
import ssl
from http import HTTPStatus
from typing import TYPE_CHECKING, Final, NamedTuple

import h11

from ferrolb.platform.net import listening_addresses
from ferrolb.platform.timeouts import timeout
from ferrolb.vip.server import UNREADY_S, Check

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.vip.options import VipOptions

CHECK_S: Final = 0.5
"""Seconds between an answer and the next request for the API server's `/readyz`."""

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
_FAILED_CHECK: Final = re.compile(rb"^\[-\]([\w/-]{1,80}) failed", re.MULTILINE)


class Result(NamedTuple):
    """The result of a readiness check, with the reason and its remedy unless it has passed."""

    check: Check
    problem: str = ""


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
            report(_late(options))
        for task in pending:
            task.cancel()
    first = done.pop()
    return asking[first], first.result()


class _Client:
    """Makes readiness checks, and keeps its connection while they pass."""

    def __init__(self, options: VipOptions, target: str) -> None:
        self._options = options
        self._get = h11.Request(method="GET", target=target, headers=[*_HEADERS])
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None
        self._http = h11.Connection(h11.CLIENT)

    def close(self) -> None:
        if self._streams:
            self._streams[1].transport.abort()
        self._streams, self._http = None, h11.Connection(h11.CLIENT)

    async def ask(self) -> Result:
        result = _late(self._options)
        try:
            async with timeout(self._options.api_timeout_s + UNREADY_S):
                result = await self._ask_again() or await self._ask_anew()
        except TimeoutError:
            pass
        finally:
            if result.problem or self._http.their_state is not h11.DONE:
                self.close()
        return result

    async def _ask_again(self) -> Result | None:
        """Ask on the kept connection; return None if there is none, or it has ended."""
        if not self._streams:
            return None
        self._http.start_next_cycle()
        try:
            return await self._request(*self._streams)
        except (OSError, h11.RemoteProtocolError):
            self.close()
            return None

    async def _ask_anew(self) -> Result:
        """Ask on a new connection. The certificates may have been written or renewed by now."""
        options = self._options
        context, flags = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), f"--ca-file {options.ca_file}"
        try:
            context.load_verify_locations(options.ca_file)
            if options.client_cert:
                flags = "--client-cert and --client-key"
                context.load_cert_chain(options.client_cert, options.client_key, password="")
        except OSError as error:
            text = f"cannot load {flags} ({error.strerror}): name the cluster's files, in PEM"
            return Result(Check.FAILED, text)
        try:
            self._streams = await asyncio.open_connection(
                *options.api_server, ssl=context, server_hostname=SERVER_NAME
            )
            result = await self._request(*self._streams)
        except ssl.SSLCertVerificationError as error:
            result = Result(
                Check.FAILED,
                f"the API server's certificate is not trusted ({error.verify_message}): "
                "name its authority with --ca-file",
            )
        except (OSError, h11.RemoteProtocolError) as error:
            host, port = options.api_server
            result = Result(
                Check.DOWN if isinstance(error, ConnectionRefusedError) else Check.FAILED,
                f"no API server answers at {host}, port {port}: start it, or set --api-server",
            )
        return _check_listeners(options) or result

    async def _request(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> Result:
        http, status, body = self._http, 0, b""
        writer.write(http.send(self._get) + http.send(h11.EndOfMessage()))
        while not isinstance(event := http.next_event(), h11.EndOfMessage):
            if event is h11.NEED_DATA:
                http.receive_data(await reader.read(_READ_BYTES))
            elif isinstance(event, h11.Response):
                status = event.status_code
            elif isinstance(event, h11.Data):
                body = (body + event.data)[:_READ_BYTES]
        return _judge(status, body)


def _late(options: VipOptions) -> Result:
    return Result(Check.LATE, f"the API server has not answered within {options.api_timeout_s:g} s")


def _judge(status: int, body: bytes) -> Result:
    if status == HTTPStatus.OK:
        return Result(Check.PASSED)
    if status in {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}:
        return Result(
            Check.FAILED,
            f"the API server refuses the check with status {status}: unless it is starting, "
            "give --client-cert and --client-key, or allow anonymous requests to /readyz",
        )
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
