"""Asks the local API server for `/readyz`, on one connection for as long as it is ready."""

from __future__ import annotations

import asyncio
import ssl
from http import HTTPStatus
from typing import TYPE_CHECKING, Final

import h11

from ferrolb.platform.timeouts import timeout

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.vip.options import VipOptions

CHECK_S: Final = 0.5
"""Seconds between two requests for the API server's `/readyz`."""

SERVER_NAME: Final = "kubernetes.default.svc"
"""Every API server's certificate has this name; kubeadm's lacks 127.0.0.1."""

_REQUEST: Final = h11.Request(
    method="GET", target="/readyz", headers=[("Host", SERVER_NAME), ("User-Agent", "ferrolb-vip")]
)
_READ_BYTES: Final = 16_384


async def follow_readiness(options: VipOptions, report: Callable[[str], None]) -> None:
    """Poll the local API server's `/readyz` until cancelled.

    After each check, `report` gets the reason why the server is not ready, or "" if it is.
    """
    while True:
        report(await _next_problem(options, report))
        await asyncio.sleep(CHECK_S)


async def _next_problem(options: VipOptions, report: Callable[[str], None]) -> str:
    """Check the API server on a new connection until that ends; return why it is unready, or "".

    The certificates are read each time: they may be written later, or renewed.
    """
    context, flags = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), f"--ca-file {options.ca_file}"
    try:
        context.load_verify_locations(options.ca_file)
        if options.client_cert:
            flags = "--client-cert and --client-key"
            context.load_cert_chain(options.client_cert, options.client_key, password="")
    except OSError as error:
        return f"cannot load {flags} ({error.strerror}): name the cluster's files, in PEM"
    try:
        status = await _ask_while_ready(options, context, report)
    except ssl.SSLCertVerificationError as error:
        return (
            f"the API server's certificate is not trusted ({error.verify_message}): "
            "name its authority with --ca-file"
        )
    except TimeoutError:
        return f"the API server has not answered within {options.api_timeout_s:g} s"
    except (OSError, h11.RemoteProtocolError):
        host, port = options.api_server
        return f"no API server answers at {host}, port {port}: start it, or set --api-server"
    if status in {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}:
        return (
            f"the API server refuses the check with status {status}: unless it is starting, "
            "give --client-cert and --client-key, or allow anonymous requests to /readyz"
        )
    is_ready = status == HTTPStatus.OK
    return "" if is_ready else f"the API server's /readyz has status {status}: see its log"


async def _ask_while_ready(
    options: VipOptions, context: ssl.SSLContext, report: Callable[[str], None]
) -> int:
    """Poll `/readyz` on one connection while it answers 200; return the last HTTP status."""
    async with timeout(options.api_timeout_s):
        reader, writer = await asyncio.open_connection(
            *options.api_server, ssl=context, server_hostname=SERVER_NAME
        )
    connection = h11.Connection(h11.CLIENT)
    try:
        while True:
            async with timeout(options.api_timeout_s):
                writer.write(connection.send(_REQUEST) + connection.send(h11.EndOfMessage()))
                status = await _read_status(connection, reader)
            if status != HTTPStatus.OK or connection.their_state is not h11.DONE:
                return status
            connection.start_next_cycle()
            report("")
            await asyncio.sleep(CHECK_S)
    finally:
        writer.transport.abort()


async def _read_status(connection: h11.Connection, reader: asyncio.StreamReader) -> int:
    """Read one HTTP response to its end, discard the body, and return the status code."""
    status = 0
    while not isinstance(event := connection.next_event(), h11.EndOfMessage):
        if event is h11.NEED_DATA:
            connection.receive_data(await reader.read(_READ_BYTES))
        elif isinstance(event, h11.Response):
            status = event.status_code
    return status
