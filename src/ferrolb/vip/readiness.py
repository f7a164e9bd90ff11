"""Asks the local API server for `/readyz`, on one connection for as long as it is ready."""

from __future__ import annotations

import asyncio
import re
import ssl
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.vip.options import VipOptions

CHECK_S: Final = 0.5
"""Seconds between two requests for the API server's `/readyz`."""

SERVER_NAME: Final = "kubernetes.default.svc"
"""Every API server's certificate has this name; kubeadm's lacks 127.0.0.1."""

_REQUEST: Final = (
    f"GET /readyz HTTP/1.1\r\nHost: {SERVER_NAME}\r\nUser-Agent: ferrolb-vip\r\n\r\n".encode()
)
_LENGTH: Final = re.compile(rb"\r\ncontent-length: *(\d{1,4})\r\n", re.IGNORECASE)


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
    except (OSError, EOFError, asyncio.LimitOverrunError):
        host, port = options.api_server
        return f"no API server answers at {host}, port {port}: start it, or set --api-server"
    if status in {"401", "403"}:
        return (
            f"the API server refuses the check with status {status}: unless it is starting, "
            "give --client-cert and --client-key, or allow anonymous requests to /readyz"
        )
    return "" if status == "200" else f"the API server's /readyz has status {status}: see its log"


async def _ask_while_ready(
    options: VipOptions, context: ssl.SSLContext, report: Callable[[str], None]
) -> str:
    """Poll `/readyz` on one connection while it answers 200; return the last HTTP status."""
    async with asyncio.timeout(options.api_timeout_s):
        reader, writer = await asyncio.open_connection(
            *options.api_server, ssl=context, server_hostname=SERVER_NAME
        )
    try:
        while True:
            async with asyncio.timeout(options.api_timeout_s):
                writer.write(_REQUEST)
                head = await reader.readuntil(b"\r\n\r\n")
                status, length = head[9:12].decode("latin-1"), _LENGTH.search(head)
                if status != "200" or length is None or b"\nconnection: close" in head.lower():
                    return status
                await reader.readexactly(int(length[1]))
            report("")
            await asyncio.sleep(CHECK_S)
    finally:
        writer.transport.abort()
